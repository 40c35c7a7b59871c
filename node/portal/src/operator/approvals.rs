//! Queue of pending approval requests (maker-checker).

use mpss_accounting::pages::approval::{changed_term, deadline, describe};
use mpss_accounting::pages::days;
use mpss_api::ApiProblem;
use mpss_api::delegation::MISSING_PROVINCES;
use mpss_client::Request;
use mpss_client::approvals::ApprovalResponse;
use mpss_corporate::pages::staff::approval as corporate;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::admission::AdmissionStatus;
use mpss_domain::staff::{Permission, Role};
use mpss_domain::{ApprovalId, Money, State};
use mpss_http::ErrorCode;
use mpss_pages::approval::{Description, about, request_title, subject_names};
use mpss_pages::builder::{Cell, Form, PageBuilder, Table};
use mpss_pages::console::{Console, selected_ids};
use mpss_pages::labelled;
use mpss_pages::labels::{any_role, label};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{APPLICATIONS, PENDING_APPROVALS, WORK_ORDERS};
use mpss_values::{ApprovalStatus, ProvinceId, Timestamp};
use serde::de::IgnoredAny;
use serde_json::json;

use super::approval_orders::{self, OrderFacts};
use crate::change_cells;

/// Maximum size of a page of the queue, in bytes.
const PAGE_BYTES_MAX: usize = 16 << 20;

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

/// Returns the request named by `?id=` if it is pending and the user may read it, and otherwise a page of the queue,
/// with the codes of the provinces that did not respond.
async fn pending(request: &PageRequest) -> Result<(Vec<ApprovalResponse>, Vec<ProvinceId>), ApiProblem> {
    if let Some(id) = request.query.non_empty("id") {
        let found = request.api().call(Request::<ApprovalResponse>::at("GET", &["approvals", id])).await;
        if let Ok(approval) = found
            && approval.status == ApprovalStatus::Waiting
        {
            return Ok((vec![approval], Vec::new()));
        }
    }
    let after = request.query.non_empty("after").map(|after| ("after", after));
    let list = Request::get("/v1/approvals?everywhere=true").query(after.as_slice());
    let (parts, body) = request.api().download(list).await?.into_parts();
    let missing = parts.headers.get(MISSING_PROVINCES).and_then(|codes| codes.to_str().ok());
    let missing = missing.into_iter().flat_map(|codes| codes.split(',')).filter_map(|code| code.parse().ok()).collect();
    let body = axum::body::to_bytes(body, PAGE_BYTES_MAX).await.unwrap_or_default();
    Ok((serde_json::from_slice(&body).map_err(|_| ErrorCode::Internal)?, missing))
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.staff_name().ok_or_else(|| request.not_signed_in())?;
    let (approvals, missing) = request.or_error_page(pending(request).await)?;
    let decided: Option<ApprovalResponse> = match request.query.non_empty("decided") {
        Some(id) => request.or_error_page(request.api().call(Request::at("GET", &["approvals", id])).await)?,
        None => None,
    };
    let mut page = PageBuilder::new(request, request.t("待复核", "Pending approvals"), PENDING_APPROVALS);
    if let Some(approval) = decided {
        let status = match approval.status {
            ApprovalStatus::Done => label(request.lang, "approved"),
            ApprovalStatus::Rejected if approval.checker.as_ref() == Some(&approval.maker) => {
                request.t("已撤回", "Withdrawn")
            }
            _ => label(request.lang, approval.status.name()),
        };
        let parts = [status.to_owned(), title(request, &approval).to_owned()];
        page.status(parts.into_iter().chain(subject_names(request, &approval)).collect::<Vec<_>>().join(" · "));
        if let Some(code) = approval.approver_code {
            page.figures(vec![(request.t("激活码", "Activation code"), Cell::text(code))]);
            page.hint(request.t(
                "请将此激活码直接告知被邀请人，切勿告知发起人。",
                "Give this code directly to the invited user, never to the requester.",
            ));
        }
    }
    if let [approval] = approvals.as_slice()
        && request.query.get("id") == approval.approval_id.to_string()
        && is_own(request, approval)
    {
        let checkers = checkers(request, approval);
        page.status(request.t(
            format!("已提交，通过复核后生效。复核人：{checkers}。"),
            format!("Submitted. It takes effect on approval. Checker: {checkers}."),
        ));
    }
    page.missing_provinces(&missing);
    add_waiting_applications(&mut page);
    if approvals.is_empty() {
        page.empty_state(request.t("暂无待您复核的事项。", "Nothing is awaiting your approval."));
    }
    let console = Console::open(request, Permission::AccountingRead).await.ok();
    let orders = Box::pin(approval_orders::read(request, &approvals)).await;
    for (approval, order) in approvals.iter().zip(orders) {
        page.card(&approval.approval_id, |page| add_request(console.as_ref(), page, approval, order));
    }
    // The form carries the ids, so that requests made after rendering are not approved.
    let (ids, amounts): (Vec<_>, Vec<[Money; 2]>) = approvals
        .iter()
        .filter(|approval| approval.refusal.is_none())
        .filter_map(|approval| Some((&approval.approval_id, finance_amount(&console.as_ref()?.state, approval)?)))
        .unzip();
    if ids.len() > 1 {
        let sum = |part: usize| Cell::yuan(amounts.iter().map(|parts| parts[part]).sum::<Money>()).plain_text();
        let count = ids.len();
        let total = sum(0);
        let fees = sum(1);
        let label = request.t(
            format!("通过本页全部 {count} 项调账和结算单，合计 {total}，另有手续费 {fees}"),
            format!("Approve all {count} adjustments and settlements on this page: {total}, and {fees} in fees"),
        );
        page.form(Form::post(PENDING_APPROVALS).hidden("id", ids).approving(&label));
    }
    if let Some(last) = approvals.get(ApprovalResponse::PAGE - 1) {
        page.links(vec![
            Cell::text(request.t("下一页", "Next")).link(format!("{PENDING_APPROVALS}?after={}", last.approval_id)),
        ]);
    }
    Ok(page.render(problem))
}

/// Links to the merchants' applications that the user may review. They are not approval requests, but reviewers look
/// for them here.
fn add_waiting_applications(page: &mut PageBuilder<'_>) {
    let request = page.request;
    if !request.can(Permission::SpAdmit) {
        return;
    }
    let waiting = |state: &State| {
        let in_review = state.sp_applications().filter(|row| row.status == AdmissionStatus::InReview);
        Some(in_review.filter(|row| request.staff_name() != Some(&row.by)).count())
    };
    if let Some(count) = request.read_local(Permission::ProductRead, waiting).filter(|count| *count > 0) {
        let text = request.t(
            format!("有 {count} 份商户入驻申请待您审核 →"),
            format!("Merchant applications that await your review: {count} →"),
        );
        page.links(vec![Cell::text(text).link(APPLICATIONS)]);
    }
}

fn title<'a>(request: &PageRequest, approval: &'a ApprovalResponse) -> &'a str {
    corporate::repair_title(request.lang, approval).unwrap_or_else(|| request_title(request, approval))
}

/// Returns the maker's name, and the maker's province unless that is the request's.
fn maker(approval: &ApprovalResponse) -> (&str, Option<&str>) {
    approval.maker.split_once('@').map_or((approval.maker.as_str(), None), |(name, province)| (name, Some(province)))
}

/// Returns `true` if the signed-in user has made the request.
fn is_own(request: &PageRequest, approval: &ApprovalResponse) -> bool {
    let (name, delegating) = maker(approval);
    let province = delegating.map_or_else(|| approval.approval_id.value().province(), |code| code.parse().ok());
    request.staff_name() == Some(name) && province == Some(request.portal.province())
}

/// Says who can approve a request.
fn checkers(request: &PageRequest, approval: &ApprovalResponse) -> String {
    let is_approver = |role: &Role| approval.approvers.iter().any(|approver| approver.name() == role.name());
    let roles: Vec<_> = Role::ALL.into_iter().filter(is_approver).collect();
    let names = any_role(request.lang, &roles);
    let (Some(delegating), Some(province)) = (maker(approval).1, approval.approval_id.value().province()) else {
        return names;
    };
    // The maker's colleagues cannot approve a request in another province.
    let province = request.province_name(&province.to_string());
    let is_platform = delegating.parse().is_ok_and(mpss_domain::ProvinceId::is_national);
    if roles.contains(&Role::Service2) && !is_platform {
        request.t(
            format!("{province}的{names}（该省二线客服由全国平台承担时，由全国平台复核）"),
            format!("{names}, of {province} or of the national platform if that is its second line"),
        )
    } else {
        request.t(format!("{province}的{names}"), format!("{names}, of {province}"))
    }
}

/// Returns the label of a ledger account for a user who may not read accounting data.
fn account_label(request: &PageRequest, name: &str) -> String {
    match name.split_once(':') {
        Some((kind, owner)) => {
            format!("{} · {}", labelled::account(kind, request.lang), mpss_pages::subjects::name(request, owner))
        }
        None => labelled::account(name, request.lang).to_owned(),
    }
}

/// Returns the amount and the fees of the adjustment or settlement that awaits this approval, without signs.
fn finance_amount(state: &State, approval: &ApprovalResponse) -> Option<[Money; 2]> {
    let id = approval.about.first()?;
    // The format of the subject proves nothing: for other permissions it can be a name that the maker chose.
    match Permission::from_name(&approval.permission)? {
        Permission::ReconAdjust => Some([state.adjustment(id.parse().ok()?)?.fen(), Money::ZERO]),
        Permission::SettlementCreate => {
            state.settlement(id.parse().ok()?).map(|row| [row.payout + row.expected, row.sums.fees.abs()])
        }
        _ => None,
    }
}

/// Names the merchant or the lottery that a request is about; `None` for any other request.
fn describe_merchant(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    use Permission::{DrawCancel, DrawReopen, PoolIn, PoolOut, SpGrade, SpKeySet, SpResume, SpWebhook};
    let id = approval.about.first()?;
    let permission = Permission::from_name(&approval.permission)?;
    request.read_local(Permission::SpRead, |state| {
        let mut facts = Vec::new();
        let name = match permission {
            SpResume | SpWebhook | SpKeySet | SpGrade | PoolIn | PoolOut => state.sp(id.parse().ok()?)?.name.clone(),
            DrawReopen | DrawCancel => {
                // The draw is not among the changes of a new closing time.
                let case = state.approval_request(approval.approval_id.value())?.case(state);
                facts.push((request.t("期号", "Draw number"), Cell::maybe(case.before["draw_id"].as_str())));
                let terms = state.product(id.parse().ok()?)?.terms();
                format!("{} · {}", state.sp(terms.sp)?.name, terms.title)
            }
            _ => return None,
        };
        Some(Description { subject: Cell::text(name).caption(about(approval)), facts, ..Description::default() })
    })
}

/// Describes a request to connect or remove a province; `None` for any other.
fn describe_province(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    let change = |field: &str| approval.changes.iter().find(|change| change.field == field);
    let effect = |zh, en| (request.t("影响", "Effect"), Cell::text(request.t(zh, en)));
    let facts = match Permission::from_name(&approval.permission)? {
        Permission::ProvinceConnect => vec![
            (request.t("断开原因", "Disconnected because"), Cell::maybe(change("reason").map(|row| &row.before))),
            effect("恢复受理与该省之间的新业务。", "New business with this province resumes."),
        ],
        Permission::ProvinceRemove => vec![
            (request.t("最近轧账日", "Last certified day"), Cell::maybe(change("certified_day").map(|row| &row.after))),
            effect("该省未完成的退款和清算随之停止。", "The province's open refunds and clearing stop."),
        ],
        _ => return None,
    };
    let code = approval.about.first()?.strip_prefix("province:")?;
    let subject = Cell::text(format!("{code} {}", request.province_name(code)));
    Some(Description { subject, facts, ..Description::default() })
}

/// Adds one approval request: its changes, postings and SMS messages, and the decision forms. There is a `console` if
/// the user may read accounting data.
fn add_request(
    console: Option<&Console<'_>>,
    page: &mut PageBuilder<'_>,
    approval: &ApprovalResponse,
    order: Option<OrderFacts>,
) {
    let request = page.request;
    page.heading(title(request, approval));
    let plain = || {
        let named =
            order.map(|order| order.describe(request, approval)).or_else(|| describe_merchant(request, approval));
        named.unwrap_or_else(|| Description { subject: Cell::text(about(approval)), ..Description::default() })
    };
    let complete = corporate::describe(request, approval)
        .or_else(|| mpss_compliance::pages::describe_request(request, approval))
        .or_else(|| crate::admission::describe_renewal(request, approval))
        .or_else(|| describe_province(request, approval));
    // Those descriptions have all changes.
    let changes: &[_] = if complete.is_some() { &[] } else { approval.changes.as_slice() };
    let Description { subject, facts: details, tables, covered } =
        complete.or_else(|| describe(console?, approval)).unwrap_or_else(plain);
    let requested_at = approval.approval_id.parse::<ApprovalId>().ok().map(IssuedId::issued_at);
    let province = approval.approval_id.value().province();
    let province = province.filter(|province| *province != request.portal.province());
    let work_order = approval.work_order_id.as_ref().map(|id| Cell::text(id).link(format!("{WORK_ORDERS}/{id}")));
    let maker = match maker(approval) {
        ("node", None) => request.t("系统自动发起", "The system").to_owned(),
        (name, None) => name.to_owned(),
        (name, Some(code)) => {
            let province = request.province_name(code);
            request.t(format!("{name}（{province}）"), format!("{name} ({province})"))
        }
    };
    let mut facts = vec![
        (request.t("所在省", "Province"), Cell::maybe(province.map(|code| request.province_name(&code.to_string())))),
        (request.t("工单", "Work order"), work_order.unwrap_or_default()),
        (request.t("发起人", "Requested by"), Cell::text(maker)),
        (request.t("发起时间", "Requested at"), requested_at.map(Cell::time).unwrap_or_default()),
        (request.t("事由", "Reason"), Cell::text(&approval.reason)),
        (request.t("操作对象", "Subject"), subject),
    ];
    facts.extend(details);
    for posting in &approval.postings {
        let side = if posting.amount.0.is_negative() { request.t("贷", "Credit") } else { request.t("借", "Debit") };
        let account = console.map_or_else(
            || account_label(request, &posting.account),
            |console| days::account(console, &posting.account),
        );
        facts.push((side, Cell::yuan(posting.amount.0.abs()).caption(account)));
    }
    facts.extend(approval.sms.iter().map(|text| (request.t("短信", "SMS"), Cell::text(text))));
    facts.push((request.t("复核人", "Checker"), Cell::text(checkers(request, approval))));
    let lapse = request.t("北京时间，逾期未复核则申请作废", "China time. The request lapses after that");
    let first_day = console.and_then(|console| deadline(console, approval)).map(Timestamp::from);
    let expiry = approval.expires_at.map(|at| first_day.map_or(at, |start| start.min(at)));
    facts.extend(expiry.map(|at| (request.t("复核截止", "Decide by"), Cell::time(at).caption(lapse))));
    facts.push((request.t("申请编号", "Approval ID"), Cell::text(&approval.approval_id)));
    if approval.permission == Permission::IncidentRefund.rule().name {
        let link = Cell::text(request.t("查看每笔订单及其结果", "See each order and its result"));
        facts.push((
            request.t("订单", "Orders"),
            link.link(format!("{}/{}", mpss_pages::routes::INCIDENTS, approval.approval_id)),
        ));
    }
    page.facts(facts);
    for (heading, table) in tables {
        page.section(heading, table);
    }
    let mut changes = request.describe_approval(approval.approval_id.value(), &approval.permission, changes);
    changes.retain(|(change, _)| !covered.contains(&change.field.as_str()));
    changes.retain(|(change, _)| !change_cells::is_technical(&approval.permission, change));
    if !changes.is_empty() {
        let is_agreement = approval.permission == Permission::AgreementSet.rule().name;
        let rows = changes.into_iter().map(|(change, declared)| {
            let [name, before, after] = declared.unwrap_or_else(|| match console.filter(|_| is_agreement) {
                Some(console) => changed_term(console, approval, &change),
                None => change_cells::cells(request.lang, &approval.permission, &change),
            });
            // The first day of the old terms does not change.
            [name, if is_agreement && change.field == "valid_from" { Cell::default() } else { before }, after]
        });
        page.table(Table::of_changes(request.lang, rows));
    }

    let action = format!("{PENDING_APPROVALS}/{}", approval.approval_id);
    if let Some(code) = &approval.refusal {
        // The general message also mentions uploaded files, which concern only settlements.
        let own = request
            .t("发起人不能复核自己的操作，请由他人复核。", "You made this request, so another user must approve it.");
        page.refusal(code, (code == "decided_by_maker" && is_own(request, approval)).then_some(own));
    }
    page.button_row(|page| {
        if approval.refusal.is_none() {
            page.form(Form::post(&action).approving(request.t("通过", "Approve")));
        }
        if is_own(request, approval) {
            let effect = request.t("撤回后本申请作废，可重新提交。", "The request ends. You can submit a new one.");
            page.form(Form::post(&action).confirm(request.t("撤回", "Withdraw"), effect));
        } else if approval.refusal.as_deref() != Some("not_permitted") {
            page.form(Form::rejection(request.lang, &action));
        }
    });
}

pub(super) async fn decide(request: PageRequest) -> PageResult {
    let key =
        request.or_error_page(request.idempotency_key(request.staff_name().ok_or_else(|| request.not_signed_in())?))?;
    let body =
        json!({ "approved": request.form.get("decision") == "approve", "reason": request.form.non_empty("reason") });
    match request
        .api()
        .call(Request::at("POST", &["approvals", request.id(), "decision"]).with_key(key).json(body))
        .await
    {
        Ok(IgnoredAny) => Ok(request.redirect(&format!("{PENDING_APPROVALS}?decided={}", request.id()))),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

/// Approves each listed request independently. A refusal does not block the others; the first one is shown.
pub(super) async fn approve_all(request: PageRequest) -> PageResult {
    let name = request.staff_name().ok_or_else(|| request.not_signed_in())?;
    let (body, mut first_refusal) = (json!({ "approved": true }), None);
    for id in request.or_error_page(selected_ids(&request))? {
        let key = request.or_error_page(request.idempotency_key(&format!("{name} {id}")))?;
        let call = Request::<IgnoredAny>::at("POST", &["approvals", id, "decision"]).with_key(key).json(&body);
        let result = request.api().call(call).await;
        first_refusal = first_refusal.or(result.err());
    }
    match first_refusal {
        None => Ok(request.redirect(PENDING_APPROVALS)),
        Some(problem) => render(&request, Some(&problem)).await,
    }
}
