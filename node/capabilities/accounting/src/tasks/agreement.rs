//! The form of an agreement (accounting 4.1).

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::Resolution;
use mpss_domain::accounting::fees::channel::PRICED_KINDS;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::accounting::terms::Authority;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, State};
use mpss_pages::builder::PageBuilder;
use mpss_pages::form::Fields;
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::FormError;
use mpss_pages::task::input::{self, Input};
use mpss_pages::task::{Options, Scope, Task};
use serde_json::{Value, json};

use super::{fees, invalid, read, schedule};
use crate::pages::agreements::{has_agreement, next_agreement_change};
use crate::pages::upload::{layout_label, layouts};
use crate::pickers::counterparties;

pub(super) fn task() -> Task {
    let first_day = schedule::inputs(
        "不填则自今日起适用；此前没有任何协议的，也适用于以往日期。",
        "If empty, the terms apply from today. If no agreement has applied yet, they also cover past days.",
    );
    Task::new("set_agreement", "修改协议", "Edit agreement")
        .subject(input::choice("counterparty", "签约方", "Counterparty", counterparties(has_agreement)))
        .edits_state(Permission::AccountingRead, current_terms)
        .preface(|page, scope| {
            explain_origin(page, scope);
            add_grade_proposal(page, scope);
        })
        // Accepting the defaults is a change if there is no agreement.
        .inputs([input::fixed("is_agreed", json!(true)).local()])
        .inputs([settlement(), limits(), channel_fees(), files(), differences(), invoices()])
        .inputs(first_day)
        .finish(|body, scope| {
            check_channel_fees(body, scope)?;
            schedule::complete_day(body, scope)?;
            schedule::check_replacement(body, scope)
        })
}

/// Returns the terms of the link's day, or else of today, with their origin.
fn current_terms(state: &State, link: &Fields) -> Option<Value> {
    let party: Counterparty = link.get("counterparty").parse().ok()?;
    let today = state.open_day();
    let day = schedule::shown_day(link, today);
    let current = state.agreement_on(&party, day);
    let mut terms = state.agreement_draft(&party, day).to_json();
    terms["is_agreed"] = current.is_some().into();
    terms["is_inherited"] = current.is_some_and(|terms| terms.counterparty != party).into();
    schedule::mark(&mut terms, day > today, next_agreement_change(state, &party, day));
    Some(terms)
}

fn explain_origin(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let Scope { lang, current, .. } = *scope;
    if current["is_agreed"] == false {
        page.note(lang.t(
            "尚未签订协议。以下为默认条款，请按合同核对后提交。",
            "There is no agreement yet. Check these default terms against the contract.",
        ));
    } else if current["is_inherited"] == true {
        page.note(lang.t(
            "目前沿用通用协议，以下为其条款。修改后即成为单独协议：未改动的条款保持原值，此后不再随通用协议变化。",
            "These are the terms of the default agreement. A change makes them an agreement of its own, which keeps the other terms and no longer follows the default one.",
        ));
    }
    schedule::explain(page, scope, "set_agreement", "counterparty");
}

/// States the terms that a merchant's risk grade proposes, unless they are active.
fn add_grade_proposal(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let Ok(Counterparty::Sp(sp)) = scope.link.get("counterparty").parse() else { return };
    let proposal = scope.request.read_local(Permission::SpRead, |state| {
        let grade = state.grade_of(sp)? as usize;
        let proposed = &state.compliance_policy().merchants.proposed_terms;
        let agreed = state.terms_on(&Counterparty::Sp(sp), state.open_day()).settle;
        let terms = (proposed.reserve_ppm[grade], proposed.reserve_days[grade], proposed.delay_days[grade]);
        (terms != (agreed.reserve_ppm, agreed.reserve_days, agreed.delay_days)).then_some(terms)
    });
    let Some((ppm, days, delay)) = proposal else { return };
    let rate = mpss_pages::layout::per_cent(ppm.into());
    page.note(&scope.lang.t(
        format!("按该商户的风险等级，建议风险准备金比例 {rate}、留存期 {days} 天、付款账期 T+{delay}。如采纳，请在下方填写。"),
        format!("The risk grade proposes a reserve of {rate} for {days} days, and settlement at T+{delay}. To adopt that, enter it below."),
    ));
}

/// Returns the condition that a term `applies` to the form's counterparty.
fn party(applies: fn(&Counterparty) -> bool) -> impl Fn(&Scope<'_>) -> bool + Send + Sync + 'static {
    move |scope| scope.link.get("counterparty").parse().is_ok_and(|party| applies(&party))
}

const fn is_merchant(party: &Counterparty) -> bool {
    matches!(party, Counterparty::Sp(_) | Counterparty::EverySp)
}

const fn is_class(party: &Counterparty) -> bool {
    matches!(party, Counterparty::EverySp | Counterparty::EveryAgent)
}

const fn is_province(party: &Counterparty) -> bool {
    matches!(party, Counterparty::Province(_))
}

const fn has_periods(party: &Counterparty) -> bool {
    party.is_settled() || is_class(party)
}

fn days(name: &str, zh: &str, en: &str) -> Input {
    input::number(name, zh, en).unit("天", "days")
}

fn registration_number(name: &str, zh: &str, en: &str) -> Input {
    let text = input::text(name, zh, en).cleared_as(json!(""));
    text.rule("请填写不超过 32 位的字母或数字。", "Enter at most 32 letters or digits.")
}

fn labelled<T: Labelled>(all: impl IntoIterator<Item = T>, name: fn(T) -> &'static str) -> Options {
    Options::fixed(all.into_iter().map(|value| (name(value), value.labels().0, value.labels().1)))
}

fn settlement() -> Input {
    let periods = [("daily", "按日", "Daily"), ("weekly", "按周", "Weekly"), ("monthly", "按月", "Monthly")];
    let weekday = input::choice("settle.day", "每周截止日", "Last day of each week", Options::weekdays()).hint(
        "截止日不是付款日：账期为 T+1 时，周一截止则周二付款，周日截止则周一付款。",
        "This is not the day of payment. With T+1, a week that ends on Monday is paid on Tuesday.",
    );
    let date = input::number("settle.day", "每月截止日", "Last day of each month").range(1..=31).hint(
        "填 1 至 31；当月没有该日的，截止于月末。截止后按账期付款。",
        "From 1 to 31. A shorter month ends on its last day. Payment follows after the payment terms.",
    );
    let period = input::choice("settle.period", "结算周期", "Settlement period", Options::fixed(periods))
        .when(["weekly"], [weekday.initial(json!(7))])
        .when(["monthly"], [date.initial(json!(31))]);
    let inputs = [
        period.shown_if(party(has_periods)),
        input::number("settle.delay_days", "付款账期", "Payment terms")
            .unit("工作日", "working days")
            .prefix("T+")
            .range(0..=366)
            .hint("周期截止后第几个工作日付款，1 即 T+1。", "Counted from the end of the period; 1 is T+1."),
        input::yes_no("settle.automatic", "自动生成结算单", "Automatic settlement").shown_if(party(has_periods)),
        input::yuan("settle.payout_min_fen", "起付额", "Minimum payout")
            .hint("不足此金额的，结转下期。", "A smaller amount is carried forward.")
            .shown_if(party(has_periods)),
        input::percent("settle.reserve_ppm", "风险准备金比例", "Reserve rate").shown_if(party(is_merchant)),
        days("settle.reserve_days", "风险准备金留存期", "Reserve holding period").shown_if(party(is_merchant)),
    ];
    input::group("结算", "Settlement", inputs).shown_if(party(|party| !party.is_custody()))
}

fn limits() -> Input {
    let can_owe = |party: &Counterparty| {
        is_merchant(party) || is_class(party) || is_province(party) || matches!(party, Counterparty::Agent(_))
    };
    let inputs = [
        input::yuan("approval_from_fen", "复核起点金额", "Approval threshold").hint(
            "结算或调账达到此金额须由他人复核；填 0 则每笔都须复核。",
            "Settlements and adjustments from this amount need a checker; with 0, all do.",
        ),
        input::yuan("exposure_limit_fen", "欠款上限", "Exposure limit")
            .blank("按本省策略", "As in the policy")
            .shown_if(party(can_owe)),
        days("settle.debt_days", "欠款告警期限", "Alarm for a debt after").shown_if(party(is_merchant)),
    ];
    input::group("复核与限额", "Approval and limits", inputs)
}

/// Returns the inputs of a tariff whose fields begin with `prefix`.
fn tariff(prefix: &str) -> [Input; 4] {
    let amount =
        |name: &str, zh, en| input::yuan(format!("{prefix}{name}"), zh, en).range(0..=Money::REQUEST_MAX.as_fen());
    [
        input::percent(format!("{prefix}ppm"), "费率", "Rate"),
        amount("fixed_fen", "每笔固定费用", "Fixed fee").initial(json!(0)),
        amount("min_fen", "每笔最低", "Minimum fee").initial(json!(0)),
        amount("max_fen", "每笔封顶", "Maximum fee").blank("不封顶", "No maximum"),
    ]
}

fn channel_fees() -> Input {
    let kinds = labelled(PRICED_KINDS.iter().copied(), |kind| kind.name());
    let kind = input::choice("kind", "交易类型", "Type of transaction", kinds);
    let others = [
        fees::refund_fee("channel_fees.refund_fee").initial(json!("returned")),
        input::yes_no("channel_fees.itemized", "对账文件逐笔列出手续费", "Their files list each fee")
            .initial(json!(true)),
        input::yuan("channel_fees.tolerance_fen", "每笔手续费允许误差", "Tolerance for a fee").initial(json!(0)),
        input::rows("channel_fees.kinds", "单独计价", "Separate tariff", [kind].into_iter().chain(tariff("")))
            .keyed_by("kind")
            .optional()
            .hint(
                "撤销、冲正和退款填退还的手续费，退单填处理费。",
                "For a void, a reversal or a refund, enter the fee returned; for a chargeback, its handling fee.",
            ),
    ];
    let inputs = tariff("channel_fees.").into_iter().chain(others);
    let plan = input::switch("channel_fees", "按约定费率计提并核对", "Accrue and check agreed fees", inputs).hint(
        "选“否”则以对方文件所列手续费为准，不作核对。",
        "If not, the fees in their files are accepted unchecked.",
    );
    input::group("渠道手续费", "Channel fees", [plan]).shown_if(party(Counterparty::is_channel))
}

fn check_channel_fees(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let plan = &body["channel_fees"];
    if let Some(rule) = fees::cap_fault(scope.lang, plan) {
        return Err(invalid("channel_fees.max_fen", rule));
    }
    let mut tariffs = plan["kinds"].as_object().into_iter().flat_map(|kinds| kinds.values());
    let fault = tariffs.find_map(|tariff| fees::cap_fault(scope.lang, tariff));
    fault.map_or(Ok(()), |rule| Err(invalid("channel_fees.kinds", rule)))
}

fn files() -> Input {
    let formats = Options::new(|scope| read(scope, |state| Some(layouts(state, scope.lang))).unwrap_or_default())
        .only(|_, name| !name.ends_with("_disputes"))
        .labelled_by(|scope, name| Some(layout_label(scope.lang, name).to_owned()));
    let authorities = labelled([Authority::Theirs, Authority::Ours], |authority| authority.name());
    let inputs = [
        input::choice("layout", "对账文件格式", "File format", formats),
        input::time_of_day("their_cut", "对方日切时间", "Their cut-off time"),
        input::time_of_day("file_due", "次日送达时限", "File due on the next day")
            .blank("无须提供文件", "No file needed"),
        input::choice("authority", "对账基准", "System of record", authorities)
            .shown_if(party(|party| !is_province(party))),
        input::text("payer", "来款户名", "Name as a payer")
            .cleared_as(json!(""))
            .hint(
                "对方在存管银行对账单上的名称，用于自动认款。",
                "As in the custody statement, to apply their payments.",
            )
            .shown_if(party(|party| !is_class(party) && !party.is_custody())),
        registration_number("merchant_number", "我方在该渠道的商户号", "Our merchant number")
            .shown_if(party(Counterparty::is_channel)),
    ];
    input::advanced("对账文件与来款", "Files and payments", inputs)
}

fn differences() -> Input {
    let classes = Class::ALL.iter().copied().filter(|class| !matches!(class, Class::Matched | Class::Waiting));
    let resolutions = Resolution::ALL.iter().copied().filter(|resolution| !resolution.always_needs_approval());
    let rule = [
        input::choice("class", "差错类型", "Type", labelled(classes, |class| class.name())),
        input::choice("", "处理方式", "Resolution", labelled(resolutions, |resolution| resolution.name())),
    ];
    let inputs = [
        input::yuan("tolerance_fen", "每笔金额允许误差", "Tolerance for an amount"),
        input::number("wait_files", "缺失交易的等待文件数", "A missing record waits for").unit("份", "more files"),
        input::percent("differences_max_ppm", "差错率上限", "Maximum difference rate").hint(
            "差错多于 100 笔且超过此比例的文件不入账。",
            "Nothing is posted from a file with more than 100 differences and a higher rate.",
        ),
        input::yes_no("park", "差错自动挂账", "Post differences to suspense")
            .hint("仅在以对方为准时适用。", "Applies only if their records prevail."),
        days("suspense_days", "挂账告警期限", "Alarm for suspense after"),
        input::yuan("write_off_auto_fen", "自动核销上限", "Automatic write-off limit"),
        input::yuan("auto_max_fen", "自动处理上限", "Automatic resolution limit"),
        input::rows("auto", "自动处理规则", "Automatic resolution", rule).keyed_by("class").optional(),
        input::yes_no("pays_late_acceptance", "逾期受理的订单仍予结算", "Late acceptances are paid")
            .hint("仅供处理差错时参考。", "Only shown to staff who resolve a difference.")
            .shown_if(party(is_merchant)),
    ];
    input::advanced("差错处理", "Differences", inputs)
}

fn invoices() -> Input {
    let inputs = [
        input::text("invoice_name", "发票抬头", "Name on invoices").cleared_as(json!("")),
        registration_number("tax_id", "纳税人识别号", "Taxpayer number"),
    ];
    input::advanced("开票信息", "Invoices", inputs).shown_if(party(|party| !is_class(party)))
}
