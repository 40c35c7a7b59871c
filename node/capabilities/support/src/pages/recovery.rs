//! Loss reports, identity checks, password resets and unlocks, as a section of the subscriber's page. Its forms submit
//! the generated operations, which also show their refusals, except those of an identity check.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::support::recovery::{RecoveryResponse, recovery};
use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, State};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::WORK_ORDERS;
use mpss_values::Timestamp;

/// The operation whose refusals [`refused_check`] shows.
pub const CHECK_IDENTITY: &str = "check_identity";

/// Tells an agent of the subscriber's home province whether the agent has verified the caller.
pub fn add_caller_status(page: &mut PageBuilder<'_>, msisdn: Msisdn) {
    let request = page.request;
    let Some(agent) = request.principal.as_ref().filter(|_| request.can(Permission::IdentityCheck)) else { return };
    let read = |state: &State| {
        state.subscriber(msisdn).map(|_| state.identity_proof(msisdn, agent.name, state.now()).map(|it| it.until))
    };
    let Some(until) = request.read_local(Permission::IdentityCheck, read) else { return };
    match until.map(|until| china_time(until, 16)) {
        Some(until) => page.note(&request.t(
            format!("您已核验来电人身份，有效至 {until}。再次来电须重新核验。"),
            format!("You have verified the caller, until {until}. A new call needs a new check."),
        )),
        None => page.note(request.t(
            "来电人身份尚未核验。在用户页面核验之前，只能应其要求办理挂失，不得告知账户或订单信息。",
            "The caller is not verified. Until the check on the subscriber's page, disclose nothing, and do nothing for the caller but report a loss.",
        )),
    }
}

/// Adds the state of a subscriber's recovery and, for agents of the home province, the steps that are possible now.
pub async fn subscriber_section(request: &PageRequest, page: &mut PageBuilder<'_>, msisdn: &str) {
    let lang = request.lang;
    page.heading(lang.t("挂失与密码", "Lost phone and password"));
    let status = match request.api().call(recovery(msisdn)).await {
        Ok(status) => status,
        Err(problem) => return page.warning(lang.t(problem.detail_zh.as_str(), problem.detail.as_str())),
    };
    page.facts(facts(lang, &status));
    let at_home = |state: &State| state.subscriber(msisdn.parse().ok()?).map(drop);
    if request.read_local(Permission::IdentityCheck, at_home).is_none() {
        return;
    }
    let back = page.layout.here.clone();
    let form = |operation: &str| request.row_action(operation, &back, &[("msisdn", msisdn)]);

    if let Some(form) = form("report_loss").filter(|_| status.loss_report.is_none()) {
        let caller = Field::input("caller_number", lang.t("来电号码", "Caller's number"), "type=tel autocomplete=off");
        let help = lang.t("固定电话或隐藏号码请留空。", "Leave it empty for a fixed line or a withheld number.");
        let effect = lang.t(
            "立即冻结该号码的全部账户并短信通知用户，无需核验身份。解除时须核验身份并经复核。",
            "Freezes all accounts of this number at once and sends it an SMS. No identity check is needed now; lifting it needs one, and a checker.",
        );
        page.form(form.field(caller.help(help)).confirm(lang.t("挂失", "Report the loss"), effect));
    }
    let check = status.identity_check.as_ref().filter(|check| Some(check.agent.as_str()) == request.staff_name());
    if let Some(check) = check {
        let steps = [
            (
                form("lift_loss_report").filter(|_| status.loss_report.is_some()),
                lang.t("申请解除挂失", "Request to lift the report"),
                lang.t("银行或用户本人设置的冻结不受影响。", "Freezes by the bank or the subscriber remain."),
            ),
            (
                form("reset_password"),
                lang.t("申请重置密码", "Request a password reset"),
                lang.t(
                    "复核通过后，验证码发送至用户手机，由用户在门户自行设置新密码。切勿索要验证码或密码。",
                    "The approval sends a code to the phone, and the subscriber sets the password on the portal. Never ask for either.",
                ),
            ),
            (
                form("unlock_password").filter(|_| status.password_locked_until.is_some()),
                lang.t("申请解锁密码", "Request an unlock"),
                lang.t("每天限一次，解锁后支付暂时受限。", "Works once a day, and restricts payments for a time."),
            ),
            (
                form("verify_in_person").filter(|_| check.outlet.is_some()).map(|form| with_document(lang, form)),
                lang.t("申请面对面实名核验", "Request in-person verification"),
                lang.t(
                    "请核对证件原件与本人，并照原件填写。外国护照及港澳台居民通行证，请在号码前加三位国家或地区代码和冒号，如 HKG:H12345678。复核通过后，该客户名下的号码均升为完整实名（Ⅲ类）。",
                    "Compare the original document with the customer, and copy its details. For a foreign passport or a travel permit, begin the number with the three-letter code of the country or region, as in HKG:H12345678. The approval gives all the person's numbers the highest tier.",
                ),
            ),
        ];
        for (form, title, effect) in steps {
            let reason = Field::text("purpose", lang.t("事由（供复核人参考）", "Reason, for the checker"));
            if let Some(form) = form {
                page.form(form.field(reason).confirm(title, effect));
            }
        }
    }
    if let Some(form) = form(CHECK_IDENTITY) {
        page.form(identity_form(request, form, &status));
    }
}

/// Returns the questions again with `problem`, for an agent who came from the page `back`. Returns `None` if the submitted
/// number cannot be read.
pub async fn refused_check(request: &PageRequest, back: &str, problem: &ApiProblem) -> Option<Response> {
    let (lang, number) = (request.lang, request.form.get("msisdn"));
    let masked = number.parse::<Msisdn>().ok()?.masked();
    let status = request.api().call(recovery(number)).await.ok()?;
    let form = request.row_action(CHECK_IDENTITY, back, &[("msisdn", number)])?;
    let max = request.policies(|policies| policies.service().identity_failures_max);
    let failures = status.identity_failures;
    let mut page = PageBuilder::new(request, &format!("{} {masked}", lang.t("核验身份", "Check identity")), back);
    page.quiet_button(lang.t("← 返回", "← Back"), back);
    page.note(&lang.t(
        format!("今日电话核验已失败 {failures} 次，累计 {max} 次将锁定至今日24时，其间只能到营业厅办理。系统不提示哪一项有误。"),
        format!("Failed checks by phone today: {failures} of {max}. At the limit, only an outlet can check until midnight. The wrong answer is never named."),
    ));
    page.form(identity_form(request, form, &status));
    Some(page.render(Some(problem)))
}

/// Adds the fields of an ID document.
fn with_document(lang: Lang, form: Form) -> Form {
    let private = "maxlength=50 autocomplete=off spellcheck=false";
    form.field(Field::input("full_name", lang.t("姓名", "Name"), private).required())
        .field(Field::input("id_number", lang.t("证件号码", "ID number"), private).required())
        .field(Field::day("valid_until", lang.t("有效期至（长期有效请留空）", "Valid until (empty if permanent)")))
}

fn id_document_field(lang: Lang) -> Field {
    let label = lang.t("证件号码后四位", "Last four characters of the ID document");
    Field::input("id_document_end", label, "maxlength=4 autocomplete=off spellcheck=false")
}

/// Adds the questions to `form`. It keeps the submitted answers, except for the ID document, which staff pages never show.
fn identity_form(request: &PageRequest, form: Form, status: &RecoveryResponse) -> Form {
    let lang = request.lang;
    let input = |name: &'static str, zh: &'static str, en: &'static str, attributes: &'static str| {
        Field::input(name, lang.t(zh, en), attributes).value(request.form.get(name))
    };
    let methods = ["", "cash", "recharge_card", "bank_card"].map(|method| (method, label(lang, method)));
    let method = Field::select("last_top_up.method", lang.t("最近一次充值：方式", "Last top-up: method"), methods);
    let sum = "class=sum inputmode=decimal autocomplete=off";
    let day = "type=date";
    let text = "maxlength=200";
    let id_document = status.id_document_recorded.then(|| id_document_field(lang));
    let fields = id_document.into_iter().chain([
        input("opening_month", "开户月份", "Month of opening", "type=month placeholder=2026-01"),
        method.value(request.form.get("last_top_up.method")),
        input("last_top_up.day", "最近一次充值：日期", "Last top-up: day", day),
        input("recent_order.day", "30天内的订单：日期", "An order of the last 30 days: day", day),
        input("recent_order.amount", "该订单的金额（元）", "Its amount (yuan)", sum),
        input("order_id", "或该订单的订单号", "Or its order number", text),
        input("outlet", "营业厅（仅限本人持证到场）", "Outlet (only in person, with an ID document)", text),
    ]);
    let how = lang.t(
        "请用户回答至少两个问题，照其所说填写，全部正确方可通过。不要提示，也不要读出本页的信息。",
        "Ask at least two questions, and enter the answers as given; all must be right. Give no hints, and read nothing aloud from this page.",
    );
    fields.fold(form.vertical(), Form::field).collapsed(lang.t("核验身份", "Check identity"), how)
}

fn facts(lang: Lang, status: &RecoveryResponse) -> Vec<(&'static str, Cell)> {
    let time = |at: Option<Timestamp>| at.map_or_else(Cell::default, Cell::time);
    let loss = status.loss_report.as_ref().map(|report| {
        let sim = match report.sim_replaced {
            true => lang.t("已换卡", "SIM replaced"),
            false => lang.t("尚未换卡，短信可能被他人收到", "SIM not replaced; the thief may receive SMS"),
        };
        let cell = Cell::time(report.at).link(format!("{WORK_ORDERS}/{}", report.work_order_id));
        let caller = report.caller_number.as_ref().map(|number| format!(" · {number}")).unwrap_or_default();
        cell.caption(format!("{}{caller} · {sim}", report.agent))
    });
    let check = status.identity_check.as_ref().map(|check| {
        let questions = check.questions.iter().map(|question| question.label(lang));
        let parts: Vec<&str> =
            [check.agent.as_str()].into_iter().chain(questions).chain(check.outlet.as_deref()).collect();
        Cell::time(check.valid_until).caption(parts.join(" · "))
    });
    let failures = match (status.identity_checks_locked, status.identity_failures) {
        (true, _) => Cell::badge(
            lang.t("已锁定至今日24时，可到营业厅办理", "Locked until midnight, except in person"),
            Tone::Bad,
        ),
        (false, 0) => Cell::default(),
        (false, failures) => Cell::text(failures),
    };
    let id_document = match &status.id_document_valid_from {
        Some(from) => Cell::time(from).caption(lang.t("证件已变更，届时方可用于核验", "Replaced; valid from then")),
        None if status.id_document_recorded => {
            Cell::text(lang.t("重置密码须核验后四位", "A reset needs its last four characters"))
        }
        None => Cell::text(lang.t("无，重置密码须本人到营业厅", "None; a reset needs a visit")),
    };
    vec![
        (lang.t("挂失", "Reported lost"), loss.unwrap_or_default()),
        (lang.t("密码锁定至", "Password locked until"), time(status.password_locked_until)),
        (lang.t("支付受限至", "Payments restricted until"), time(status.restricted_until)),
        (lang.t("仅限本人到场重置，至", "Reset only in person until"), time(status.in_person_until)),
        (lang.t("实名证件", "ID document"), id_document),
        (lang.t("今日核验失败", "Failed checks today"), failures),
        (lang.t("身份已核验，有效至", "Identity checked, valid until"), check.unwrap_or_default()),
        (lang.t("验证码已发送，有效至", "Code sent, valid until"), time(status.code_valid_until)),
    ]
}
