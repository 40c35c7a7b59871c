//! Loss reports, identity checks, password resets and unlocks, as sections of the subscriber's page.

use mpss_api::ApiProblem;
use mpss_client::support::recovery::RecoveryResponse;
use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, State};
use mpss_pages::builder::{Cell, PageBuilder, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::routes::{HELP, WORK_ORDERS};
use mpss_values::Timestamp;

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

/// Adds, for agents of the home province, a button for each step that is possible now.
pub fn add_tasks(page: &mut PageBuilder<'_>, msisdn: Msisdn, status: &RecoveryResponse) {
    let request = page.request;
    let lang = page.layout.lang;
    if request.read_local(Permission::IdentityCheck, |state| state.subscriber(msisdn).map(drop)).is_none() {
        return;
    }
    let check = status.identity_check.as_ref().filter(|check| Some(check.agent.as_str()) == request.staff_name());
    let is_lost = status.loss_report.is_some();
    let tasks = [
        ("check_identity", true),
        ("report_loss", !is_lost),
        ("lift_loss_report", check.is_some() && is_lost),
        ("reset_password", check.is_some()),
        ("unlock_password", check.is_some() && status.password_locked_until.is_some()),
        ("verify_in_person", check.is_some_and(|check| check.outlet.is_some())),
    ];
    let number = msisdn.to_string();
    let back = page.layout.here.clone();
    let possible = tasks.into_iter().filter(|(_, is_possible)| *is_possible);
    let mut links: Vec<_> =
        possible.filter_map(|(task, _)| request.task_link(task, &back, &[("msisdn", &number)])).collect();
    links.push((lang.t("新建工单", "New work order"), format!("{WORK_ORDERS}/new?msisdn={number}")));
    links.push((
        lang.t("冻结、解冻或销户", "Freeze, unfreeze or close"),
        format!("{HELP}/freeze-or-close-for-a-caller"),
    ));
    page.card("everyday", |page| {
        page.heading(lang.t("办理业务", "Tasks"));
        page.button_row(|page| links.into_iter().for_each(|(name, url)| page.links(vec![Cell::text(name).link(url)])));
        if check.is_none() {
            page.hint(lang.t(
                "重置密码、解锁密码、解除挂失和面对面实名核验，在核验身份通过后出现。",
                "After the identity check, you can also reset or unlock the password, lift a loss report, or verify in person.",
            ));
        }
    });
}

/// Adds the state of a subscriber's recovery.
pub fn add_status(page: &mut PageBuilder<'_>, status: &Result<RecoveryResponse, ApiProblem>) {
    let lang = page.layout.lang;
    page.heading(lang.t("挂失与密码", "Lost phone and password"));
    match status {
        Ok(status) => page.facts(facts(lang, status)),
        Err(problem) => page.warning(lang.t(problem.detail_zh.as_str(), problem.detail.as_str())),
    }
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
