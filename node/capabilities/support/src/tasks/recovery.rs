//! An agent's tasks for a caller: the identity check, loss reports, the payment password and the real-name tier.

use mpss_domain::staff::Permission;
use mpss_domain::support::recovery::RecoveryStatus;
use mpss_domain::{Msisdn, State};
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::task::input::{choice, day, group, hidden, month, phone, secret, text, yuan};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::{Tier, TopUpMethod};
use serde_json::json;

pub(super) fn tasks() -> Vec<Task> {
    vec![
        check_identity(),
        task("report_loss", "挂失", "Report the loss")
            .warning(
                "立即冻结该号码的全部账户并短信通知用户，无需核验身份。解除时须核验身份并经复核。",
                "Freezes all accounts of this number at once and sends it an SMS. No identity check is needed now; lifting it needs one, and a checker.",
            )
            .inputs([phone("caller_number", "来电号码", "Caller's number")
                .optional()
                .hint("固定电话或隐藏号码请留空。", "Leave it empty for a fixed line or a withheld number.")])
            .submit("确认挂失", "Report the loss")
            .done("已挂失，该号码的全部账户已冻结。", "The loss is reported, and all accounts are frozen."),
        task("lift_loss_report", "申请解除挂失", "Request to lift the report")
            .intro("银行或用户本人设置的冻结不受影响。", "Freezes by the bank or the subscriber remain."),
        task("reset_password", "申请重置密码", "Request a password reset").intro(
            "复核通过后，验证码发送至用户手机，由用户在门户自行设置新密码。切勿索要验证码或密码。",
            "The approval sends a code to the phone, and the subscriber sets the password on the portal. Never ask for either.",
        ),
        task("unlock_password", "申请解锁密码", "Request an unlock")
            .intro("每天限一次，解锁后支付暂时受限。", "Works once a day, and restricts payments for a time."),
        verify_in_person(),
        task("record_tier", "变更实名等级", "Change the real-name tier")
            .intro(
                "新等级的限额立即生效，用户会收到短信。",
                "The limits of the new tier apply at once, and the subscriber gets an SMS.",
            )
            .edits_state(Permission::SubscriberRead, |state, link| {
                let subscriber = state.subscriber(link.get("msisdn").parse().ok()?)?;
                Some(json!({ "tier": Tier::from(subscriber.tier) }))
            })
            .inputs([choice("tier", "实名等级", "Real-name tier", Options::of::<Tier>())])
            .done("实名等级已变更。", "The tier was changed."),
    ]
}

/// Starts a task about the subscriber of the link, whose number is shown masked.
fn task(operation: &'static str, zh: &str, en: &str) -> Task {
    Task::new(operation, zh, en).inputs([hidden("msisdn")]).preface(add_number)
}

fn number(scope: &Scope<'_>) -> Option<Msisdn> {
    Msisdn::parse_lenient(scope.link.get("msisdn"))
}

fn add_number(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let masked = number(scope).map(|msisdn| msisdn.masked());
    page.facts(vec![(scope.lang.t("用户", "Subscriber"), Cell::maybe(masked))]);
}

fn status(scope: &Scope<'_>) -> Option<RecoveryStatus> {
    let read = |state: &State| state.recovery_status(number(scope)?, state.now());
    scope.request.read_local(Permission::IdentityCheck, read)
}

fn check_identity() -> Task {
    let id_document = secret("id_document_end", "证件号码后四位", "Last four characters of the ID document")
        .optional()
        .hint("重置密码、解锁或解除挂失时必须回答。", "A reset, an unlock or lifting a loss report needs this answer.")
        .shown_if(|scope| status(scope).is_some_and(|status| status.has_id_document));
    let top_up = [
        choice("last_top_up.method", "充值方式", "Method", Options::of::<TopUpMethod>()).optional(),
        day("last_top_up.day", "充值日期", "Day of the top-up").optional(),
    ];
    let order = [
        day("recent_order.day", "下单日期", "Day of the order").optional(),
        yuan("recent_order.amount", "订单金额", "Amount").optional(),
        text("order_id", "或订单号", "Or its order number").optional(),
    ];
    let outlet = text("outlet", "营业厅名称", "Name of the outlet").optional().hint(
        "仅限本人持证到场时填写，算作答对一题。未实名的用户重置密码须本人到场。",
        "Only for a customer who shows an ID document in person, which counts as one answer. Without a verified identity, a reset needs a visit.",
    );
    task("check_identity", "核验身份", "Check identity")
        .intro(
            "请用户回答至少两个问题，照其所说填写，全部正确方可通过。不要提示，也不要读出用户页面的信息。",
            "Ask at least two questions, and enter the answers as given; all must be right. Give no hints, and read nothing aloud from the subscriber's page.",
        )
        .preface(|page, scope| {
            add_number(page, scope);
            let Some(failures) = status(scope).map(|status| status.identity_failures).filter(|count| *count > 0) else {
                return;
            };
            let max = scope.request.policies(|policies| policies.service().identity_failures_max);
            page.note(&scope.lang.t(
                format!("今日电话核验已失败 {failures} 次，累计 {max} 次将锁定至今日24时，其间只能到营业厅办理。系统不提示哪一项有误。"),
                format!("Failed checks by phone today: {failures} of {max}. At the limit, only an outlet can check until midnight. The wrong answer is never named."),
            ));
        })
        .inputs([
            id_document,
            month("opening_month", "开户月份", "Month of opening").optional().hint("年份和月份，如 2026-12。", "A year and a month, such as 2026-12."),
            group("最近一次充值", "The last top-up", top_up),
            group("30 天内的任意一笔订单", "An order of the last 30 days", order),
            group("本人到营业厅", "In person", [outlet]),
        ])
        .submit("核验", "Check")
        .done("身份核验已通过。", "The identity check has passed.")
}

fn verify_in_person() -> Task {
    task("verify_in_person", "申请面对面实名核验", "Request in-person verification")
        .intro(
            "请核对证件原件与本人，并照原件填写。复核通过后，该客户名下的号码均升为完整实名（Ⅲ类）。",
            "Compare the original document with the customer, and copy its details. The approval gives all the person's numbers the highest tier.",
        )
        .inputs([
            secret("full_name", "姓名", "Name"),
            secret("id_number", "证件号码", "ID number").hint(
                "外国护照及港澳台居民通行证，请在号码前加三位国家或地区代码和冒号，如 HKG:H12345678。",
                "For a foreign passport or a travel permit, begin with the three-letter code of the country or region, as in HKG:H12345678.",
            ),
            day("valid_until", "有效期至", "Valid until").blank("长期有效", "No expiry"),
        ])
}
