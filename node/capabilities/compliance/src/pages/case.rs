//! The page of one risk case: what was seen, the measures and decisions that are possible, the evidence and the history.

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_client::compliance::blocklist::{self, AddBlocklistEntryRequest};
use mpss_client::compliance::risk::{self, RiskCaseResponse, RiskEvidence};
use mpss_client::support::work_orders::{WorkOrderResponse, work_order};
use mpss_domain::compliance::blocklist::{BlocklistEntry, BlocklistMode, BlocklistStatus, BlocklistTarget};
use mpss_domain::compliance::risk::RiskSubject;
use mpss_domain::staff::Permission;
use mpss_domain::{OrderId, State};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BLOCKLIST, ORDERS, REGULATOR_REPORTS, RISK_CASES, RISK_RULES, SEARCH, SUBSCRIBERS};
use mpss_pages::work_orders::{self, OPERATION, allows};
use mpss_values as values;
use mpss_values::{RiskCaseStatus, Timestamp, WorkOrderActionKind};

use crate::pages::{cases, forms};

/// The name of an action, then its label and its effect in Chinese and in English.
type Action = (&'static str, [&'static str; 2], [&'static str; 2]);

const MEASURES: [Action; 6] = [
    (
        "freeze",
        [
            "冻结账户",
            "立即冻结该客户的全部账户，含今后开立的账户，并在黑名单中生成为期十年的条目。不通知客户；解冻须经复核。",
        ],
        [
            "Freeze accounts",
            "Freezes all accounts of the customer at once, including later ones, with a blocklist entry for ten years. The customer is not told. Unfreezing needs a checker.",
        ],
    ),
    (
        "unfreeze",
        ["解除冻结", "复核通过后生效。银行冻结和挂失不受影响。"],
        ["Unfreeze accounts", "Needs a checker. A freeze by the bank and a loss report remain."],
    ),
    (
        "suspend",
        ["暂停商户", "该商户立即停止销售，可在商户页面恢复。"],
        ["Suspend merchant", "The merchant stops selling at once. It is resumed on the merchant's page."],
    ),
    (
        "block",
        ["加入黑名单", "复核通过后生效，不通知当事人。客服能看到原因，请勿写入姓名或事件详情。"],
        [
            "Add to blocklist",
            "Needs a checker. The subject is not told. Customer service can read the reason, so leave out names and details of the case.",
        ],
    ),
    (
        "ignore",
        ["暂时忽略", "复核通过后，期限内不再对该对象生成任何风险事件。本事件仍须认定。"],
        [
            "Ignore for a time",
            "Needs a checker. No rule then opens a case about the subject. This case still needs a decision.",
        ],
    ),
    (
        "stop_ignoring",
        ["恢复监测", "复核通过后，重新对该对象生成风险事件。"],
        ["Stop ignoring", "Needs a checker. The rules then open cases about the subject again."],
    ),
];

const DECISIONS: [Action; 3] = [
    (
        "confirm",
        ["确认风险", "认定后不能更改。客户的自动限额或商户的风险等级可能因此下调；之后仍可登记报告。"],
        [
            "Confirm risk",
            "This is final, and may lower the customer's automatic limit or the merchant's grade. The case can still be reported.",
        ],
    ),
    (
        "report",
        ["登记报告", "请先在监管机构的系统中提交可疑交易报告，再填写回执编号。复核通过后生效，同时视为确认风险。"],
        [
            "Record report",
            "File the report in the regulator's system first, and enter its receipt number. Needs a checker, and also confirms the risk.",
        ],
    ),
    (
        "false_alarm",
        ["认定误报", "认定后不能更改。已采取的措施不会自动解除。"],
        ["False alarm", "This is final. Measures that were taken remain until they are lifted."],
    ),
];

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/compliance/cases/{id}").get(show).post(show),
        Page::at("/compliance/cases/{id}/history").post(add_entry),
        Page::at("/compliance/cases/{id}/upload").upload(add_entry),
        Page::at("/compliance/cases/{id}/file").get(download),
        Page::at("/compliance/cases/{id}/{action}").post(submit_action),
    ]
}

async fn show(request: PageRequest) -> PageResult {
    Box::pin(render(&request, None)).await
}

async fn download(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    work_orders::download(&request).await
}

/// Adds a note or an attachment, or assigns the case.
async fn add_entry(mut request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseHandle)?;
    let user = request.staff_name().unwrap_or_default().to_owned();
    let result = work_orders::submit(&mut request, &user).await;
    match result {
        Ok(()) => Ok(request.redirect(&format!("{RISK_CASES}/{}", request.id()))),
        Err(problem) => Box::pin(render(&request, Some(&problem))).await,
    }
}

async fn submit_action(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseHandle)?;
    let (id, form) = (request.id(), &request.form);
    let reason = form.get("reason");
    let (call, done) = match request.path.rsplit('/').next().unwrap_or_default() {
        "freeze" => (risk::measure(id, "freeze", reason), "case_frozen"),
        "unfreeze" => (risk::measure(id, "unfreeze", reason), "change_saved"),
        "suspend" => (risk::measure(id, "suspend", reason), "suspend_sp"),
        "block" => (block(&request).ok_or_else(|| request.not_found())?, "change_saved"),
        // The API rejects the substitute for a text that is not a number.
        "ignore" => (risk::ignore(id, form.get("days").parse().unwrap_or(u8::MAX), reason), "change_saved"),
        "stop_ignoring" => (risk::ignore(id, 0, reason), "change_saved"),
        "confirm" => (risk::decide(id, "confirmed", reason), "case_decided"),
        "false_alarm" => (risk::decide(id, "false_alarm", reason), "case_decided"),
        "report" => (risk::report(id, form.get("receipt_number"), reason), "case_decided"),
        _ => return Err(request.not_found().into()),
    };
    let back = format!("{RISK_CASES}/{id}");
    match forms::submit(&request, call, &back, done).await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => Box::pin(render(&request, Some(&problem))).await,
    }
}

/// Returns the request that puts the subject of the case on the blocklist, or `None` if it cannot be named any more.
/// The subject comes from the state, because the API masks its number.
fn block(request: &PageRequest) -> Option<Request> {
    let (user, id) = (request.principal.as_deref()?, request.id().parse().ok()?);
    let entry = |state: &State| {
        let case = state.visible_risk_case(user, id)?;
        let mut body = AddBlocklistEntryRequest {
            mode: request.form.get("mode").into(),
            days: request.form.get("days").parse().unwrap_or(0),
            reason: request.form.get("reason").to_owned(),
            case_id: Some(request.id().into()),
            ..AddBlocklistEntryRequest::default()
        };
        match case.subject {
            RiskSubject::Number(_) if state.risk_numbers(case).is_empty() => return None,
            RiskSubject::Number(msisdn) => body.msisdn = Some(msisdn.to_string().into()),
            RiskSubject::Person(key) => body.customer_code = Some(state.person(key)?.code.to_string()),
            RiskSubject::Sp(sp) => body.sp_id = Some(state.sp(sp)?.id.to_string().into()),
        }
        Some(body)
    };
    request.read_local(Permission::BlocklistSet, entry).map(|body| blocklist::add(&body))
}

/// Returns the number of an active entry that blocks the subject of the case. An entry that only alerts, or that is
/// about a card, does not count.
fn blocking_entry(request: &PageRequest) -> Option<u64> {
    let (user, id) = (request.principal.as_deref()?, request.id().parse().ok()?);
    request.read_local(Permission::BlocklistRead, |state: &State| {
        let target = match state.visible_risk_case(user, id)?.subject {
            RiskSubject::Number(msisdn) => BlocklistTarget::Number(msisdn),
            RiskSubject::Person(key) => BlocklistTarget::Person(state.person(key)?.code),
            RiskSubject::Sp(sp) => BlocklistTarget::Sp(sp),
        };
        let blocks = |entry: &&BlocklistEntry| {
            entry.status(state.now()) == BlocklistStatus::Active
                && entry.mode != BlocklistMode::Alert
                && !matches!(entry.target, BlocklistTarget::Card(_))
                && state.may_see_blocklist_entry(user, entry)
        };
        state.blocklist_of(target).into_iter().find(blocks).map(|entry| entry.number)
    })
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    let lang = request.lang;
    let case = request.or_error_page(request.api_for_display().call(risk::risk_case(request.id())).await)?;
    let history = request.api().call(work_order(&case.case_id)).await;
    let mut approvals = forms::pending(request).await;
    approvals.retain(|approval| approval.about.contains(&case.case_id.to_string()));

    let title = format!("{}{}", lang.t("风险事件：", "Risk case: "), case.pattern.label(lang));
    let mut page = PageBuilder::new(request, &title, &format!("{RISK_CASES}/{}", case.case_id));
    page.quiet_button(lang.t("← 待认定的事件", "← Open cases"), RISK_CASES);
    page.card("case", |page| {
        page.lead(in_language(request, &case.summary));
        page.facts(facts(request, &case));
    });
    forms::add_pending(&mut page, &approvals);
    page.section(lang.t("交易证据", "Evidence"), evidence(request, &case.evidence));
    page.unmask_form();

    let is_pending = |permission| approvals.iter().any(|approval| forms::needs(approval, permission));
    let mut actions: Vec<&str> = case.actions.iter().map(String::as_str).collect();
    actions.retain(|action| *action != "report" || !is_pending(Permission::RiskCaseReport));
    let is_confirmed = matches!(case.status, RiskCaseStatus::Confirmed | RiskCaseStatus::Reported);
    actions.retain(|action| *action != "ignore" || !is_confirmed);
    let may_block = request.can(Permission::BlocklistSet) && !is_pending(Permission::BlocklistSet);
    if let Some(entry) = blocking_entry(request) {
        let text = lang.t(
            format!("该对象已列入黑名单（条目 {entry}）"),
            format!("The subject is on the blocklist (entry {entry})"),
        );
        page.links(vec![Cell::text(text).link(format!("{BLOCKLIST}/{entry}"))]);
    } else if may_block && case.status != RiskCaseStatus::FalseAlarm && block(request).is_some() {
        actions.push("block");
    }
    add_actions(&mut page, lang.t("管控措施", "Measures"), &MEASURES, &actions);
    add_actions(&mut page, lang.t("认定", "Decision"), &DECISIONS, &actions);
    if case.status == RiskCaseStatus::Reported {
        let text = lang.t(
            "本事件将列入认定当月的监管报表",
            "The regulatory report for the month of the decision will list this case",
        );
        page.links(vec![Cell::text(text).link(REGULATOR_REPORTS)]);
    }

    if !case.other_case_ids.is_empty() {
        page.heading(lang.t("该对象的其他风险事件", "Other cases about the subject"));
        page.links(case.other_case_ids.iter().map(|id| Cell::text(id).link(format!("{RISK_CASES}/{id}"))).collect());
    }
    page.heading(lang.t("处理记录", "History"));
    match &history {
        Ok(row) => add_history(&mut page, row),
        Err(problem) => page.warning(lang.t(problem.detail_zh.as_str(), problem.detail.as_str())),
    }
    Ok(page.render(problem))
}

fn facts(request: &PageRequest, case: &RiskCaseResponse) -> Vec<(&'static str, Cell)> {
    let (lang, subject) = (request.lang, &case.subject);
    let time = |at: Option<Timestamp>| at.map_or_else(Cell::default, Cell::time);
    let mut facts = vec![
        (lang.t("状态", "Status"), case.status.badge(lang)),
        (lang.t("认定时限", "Decide by"), cases::deadline(request, case)),
        (lang.t("对象", "Subject"), cases::subject(request, subject)),
    ];
    facts.extend(subject.customer_code.as_deref().and_then(|code| crate::pages::identity::link(request, code)));
    // The URL of a subscriber's page has the full number.
    facts.extend(subject.numbers.iter().filter(|number| !number.contains('*')).map(|number| {
        (lang.t("用户页面", "Subscriber's page"), Cell::text(number).link(format!("{SUBSCRIBERS}/{number}")))
    }));
    if case.actions.iter().any(|action| action == "unfreeze") {
        facts.push((lang.t("账户", "Accounts"), Cell::badge(lang.t("已冻结", "Frozen"), Tone::Bad)));
    }
    let party = [("sp_id", subject.sp_id.as_deref()), ("customer_code", subject.customer_code.as_deref())];
    let entries = party.into_iter().find_map(|(name, id)| Some(format!("{BLOCKLIST}?{name}={}", id?)));
    let entries = entries.map(|link| Cell::text(lang.t("查看该对象的条目", "See the subject's entries")).link(link));
    let hits = lang.t(format!("共命中 {} 次", case.hits), format!("Hits: {}", case.hits));
    facts.extend([
        (lang.t("黑名单", "Blocklist"), entries.unwrap_or_default()),
        (lang.t("暂时忽略至", "Ignored until"), time(case.ignored_until)),
        (lang.t("监测规则", "Rule"), Cell::text(case.pattern.label(lang)).link(RISK_RULES)),
        (lang.t("最近命中", "Last hit"), Cell::time(case.last_hit_at).caption(hits)),
        (lang.t("处理人", "Assignee"), Cell::maybe(case.assignee.as_ref())),
        (lang.t("认定时间", "Decided"), time(case.decided_at)),
        (lang.t("监管回执编号", "Regulator's receipt"), Cell::maybe(case.receipt_number.as_ref())),
        (lang.t("事件编号", "Case ID"), Cell::text(&case.case_id)),
    ]);
    facts
}

/// Adds a heading and a collapsed form for each of `all` that is `possible`, unless none is.
fn add_actions(page: &mut PageBuilder<'_>, heading: &str, all: &[Action], possible: &[&str]) {
    let (request, lang) = (page.request, page.layout.lang);
    let mut forms = Vec::new();
    for &(action, zh, en) in all.iter().filter(|(action, ..)| possible.contains(action)) {
        let path = format!("{}/{action}", page.layout.here);
        let is_submitted = request.path == path;
        let value = |name: &str, default: &str| if is_submitted { request.form.get(name) } else { default }.to_owned();
        let days = |attributes: &'static str, default: &str| {
            Field::input("days", lang.t("有效期（天）", "Valid for (days)"), attributes).value(value("days", default))
        };
        let mut fields = match action {
            "block" => vec![
                Field::select("mode", lang.t("限制方式", "Mode"), values::BlocklistMode::options(lang))
                    .value(value("mode", "both")),
                days("type=number min=1 max=3650", "180"),
            ],
            "ignore" => vec![days("type=number min=1 max=90", "30")],
            "report" => {
                let label = lang.t("监管回执编号", "Regulator's receipt number");
                vec![Field::input("receipt_number", label, "maxlength=64").value(value("receipt_number", ""))]
            }
            _ => Vec::new(),
        };
        fields.push(Field::text("reason", lang.t("理由", "Reason")).value(value("reason", "")));
        let form = fields.into_iter().map(Field::required).fold(Form::post(path), Form::field);
        let [label, effect] = lang.t(zh, en);
        forms.push(form.confirm(label, effect));
    }
    if !forms.is_empty() {
        page.heading(heading);
        page.button_row(|page| forms.into_iter().for_each(|form| page.form(form)));
    }
}

/// Returns the positions of the evidence whose other number has an active blocklist entry, if there is any.
fn listed_counterparties(request: &PageRequest) -> Option<Vec<usize>> {
    let user = request.principal.as_deref()?;
    let id = request.id().parse().ok()?;
    request.read_local(Permission::BlocklistRead, |state: &State| {
        let is_listed = |msisdn| {
            state.blocklist_of(BlocklistTarget::Number(msisdn)).into_iter().any(|entry| {
                entry.status(state.now()) == BlocklistStatus::Active && state.may_see_blocklist_entry(user, entry)
            })
        };
        let evidence = state.visible_risk_case(user, id)?.evidence.iter().enumerate();
        let listed = evidence.filter(|(_, row)| row.other.is_some_and(is_listed)).map(|(index, _)| index);
        Some(listed.collect::<Vec<_>>()).filter(|listed| !listed.is_empty())
    })
}

fn evidence(request: &PageRequest, transactions: &[RiskEvidence]) -> Table {
    let lang = request.lang;
    let listed = listed_counterparties(request).unwrap_or_default();
    let rows = transactions.iter().enumerate().map(|(index, row)| {
        let link = row.reference.as_ref().map(|id| match id.parse::<OrderId>() {
            Ok(_) => format!("{ORDERS}/{id}"),
            Err(_) => format!("{SEARCH}?for={id}"),
        });
        let seller = row.sp_id.as_deref().map(|id| {
            let name = |state: &State| Some(state.sp(id.parse().ok()?)?.name.clone());
            cases::merchant(id, request.read_local(Permission::SpRead, name).as_deref())
        });
        let kind = Cell::text(row.kind.label(lang)).link_if(link);
        let mark = if listed.contains(&index) { lang.t("已在黑名单中", "On the blocklist") } else { "" };
        [
            kind.caption(row.reference.as_deref().unwrap_or_default()),
            Cell::time(row.at),
            Cell::maybe(row.msisdn.as_ref()),
            seller.unwrap_or_else(|| Cell::maybe(row.other_msisdn.as_ref()).caption(mark)),
            Cell::yuan(row.amount),
        ]
    });
    let headings = lang
        .t(["交易", "时间", "号码", "交易对方", "金额"], ["Transaction", "Time", "Number", "Counterparty", "Amount"]);
    Table::new(headings).with_rows(rows)
}

/// Adds the history of the case's work order, and the forms that extend it.
fn add_history(page: &mut PageBuilder<'_>, row: &WorkOrderResponse) {
    let request = page.request;
    let lang = page.layout.lang;
    let path = page.layout.here.clone();
    let form = |operation: &str| Form::post(format!("{path}/history")).hidden(OPERATION, [operation]);
    page.history(work_orders::history(lang, row, &path));
    if allows(row, WorkOrderActionKind::Note) {
        let text = Field::text_area("text", lang.t("调查记录", "Note")).value(request.form.get("text")).required();
        page.form(form("note").field(text).vertical().quiet(lang.t("保存记录", "Save note")));
    }
    if allows(row, WorkOrderActionKind::Attach) {
        let upload = Form::post(format!("{path}/upload")).hidden(OPERATION, ["attach"]).hidden("internal", [true]);
        page.form(upload.field(Field::file(work_orders::file_label(lang))).quiet(lang.t("上传", "Upload")));
    }
    if allows(row, WorkOrderActionKind::Assign) {
        let assignee = work_orders::assignee().blank("由我处理", "Myself").field(request, &request.form);
        page.form(form("assign").field(assignee).quiet(lang.t("指派", "Assign")));
    }
}
