//! The console's page of one work order, for staff and for a merchant. It offers the actions that the API allows.

use mpss_api::ApiProblem;
use mpss_client::support::work_orders as api;
use mpss_client::support::work_orders::{WorkOrderHandling, WorkOrderResponse};
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, State, WorkOrderId};
use mpss_http::validation::text;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::notice;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{DISPUTES, MERCHANTS, ORDERS, RISK_CASES, SP_SUPPORT, SUBSCRIBERS, WORK_ORDERS};
use mpss_pages::task::input::merchant;
use mpss_pages::work_orders::{self, OPERATION, RATINGS, allows};
use mpss_values::{
    EscalationReason, PhoneNumber, WorkOrderActionKind, WorkOrderCustomer, WorkOrderKind, WorkOrderStatus,
};

/// The form field with the reason for which the assignee needs the subscriber's number.
const CONTACT: &str = "contact";

/// The actions that take a text, each with its name and its effect in Chinese and English.
static TEXT_ACTIONS: [(WorkOrderActionKind, [&str; 2], [&str; 2]); 9] = [
    (WorkOrderActionKind::Note, ["内部备注", "仅内部可见"], ["Internal note", "Only staff see it"]),
    (
        WorkOrderActionKind::Reply,
        ["答复客户", "客户可见，用户会收到短信"],
        ["Reply", "The customer sees it; a subscriber gets an SMS"],
    ),
    (
        WorkOrderActionKind::AskCustomer,
        ["询问客户", "发给客户并等待回复"],
        ["Ask the customer", "A reply that waits for an answer"],
    ),
    (
        WorkOrderActionKind::AskMerchant,
        ["询问商户", "商户只能看到这段往来"],
        ["Ask the merchant", "The merchant sees only this exchange"],
    ),
    (
        WorkOrderActionKind::RecordCall,
        ["记录通话", "仅内部可见，视为已答复、已回电"],
        ["Record a call", "Internal; counts as reply and call-back"],
    ),
    (
        WorkOrderActionKind::Answer,
        ["二线意见", "交回一线，由一线答复客户"],
        ["Answer the escalation", "The first line tells the customer"],
    ),
    (
        WorkOrderActionKind::Return,
        ["退回一线", "写明缺少的材料，只能退回一次"],
        ["Return it", "Say what is missing; possible only once"],
    ),
    (
        WorkOrderActionKind::Move,
        ["转交", "在客服与审核员之间转交"],
        ["Move it", "Between customer service and the reviewers"],
    ),
    (
        WorkOrderActionKind::Solve,
        ["解决", "客户可见处理结果，可提出异议"],
        ["Solve it", "The customer sees the resolution and can object"],
    ),
];

/// Returns the user's name and the path of the user's list. Staff and merchants each get only their own pages.
pub(crate) fn authorize(request: &PageRequest) -> Result<(String, &'static str), ErrorPage> {
    if request.is_for_merchants {
        return Ok((request.require_merchant()?.0, SP_SUPPORT));
    }
    request.require_staff(Permission::WorkOrderRead)?;
    Ok((request.staff_name().unwrap_or_default().to_owned(), WORK_ORDERS))
}

pub(crate) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

pub(crate) async fn submit(mut request: PageRequest) -> PageResult {
    let (user, list) = authorize(&request)?;
    let result = work_orders::submit(&mut request, &user).await;
    match (result, request.form.get(OPERATION)) {
        // The user may no longer be able to read it.
        (Ok(()), "move" | "answer" | "return") => Ok(request.redirect(&notice::link(list, "work_order_passed_on"))),
        (Ok(()), _) => Ok(request.redirect(&format!("{list}/{}", request.id()))),
        (Err(problem), _) => render(&request, Some(&problem)).await,
    }
}

pub(crate) async fn download(request: PageRequest) -> PageResult {
    authorize(&request)?;
    work_orders::download(&request).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (lang, (_, list)) = (request.lang, authorize(request)?);
    let mut row = request.or_error_page(request.api_for_display().call(api::work_order(request.id())).await)?;
    if row.kind == WorkOrderKind::RiskCase {
        return Ok(request.redirect(&format!("{RISK_CASES}/{}", row.work_order_id)));
    }
    if request.form.non_empty(CONTACT).is_some() && is_contact(request, &row) {
        row.msisdn = request.or_error_page(contact_number(request).await)?.or(row.msisdn);
    }
    let path = format!("{list}/{}", row.work_order_id);
    let title = format!("{}{}{}", lang.t("工单", "Work order"), lang.t("：", ": "), row.kind.label(lang));
    let mut page = PageBuilder::new(request, &title, &path);
    let mut facts = work_orders::facts(request, &row);
    if let Some(handling) = &row.handling {
        handling.overdue.iter().for_each(|deadline| page.warning(deadline.label(lang)));
        facts.extend(staff_facts(request, &row, handling));
    } else {
        let order = row.order_id.as_ref().map(|id| Cell::text(id).link(format!("/sp/orders/{id}")));
        facts.push((lang.t("订单", "Order"), order.unwrap_or_default()));
    }
    page.facts(facts);
    // The SP's province does not store this work order, so the platform opens another one there.
    let may_ask = request.portal.province().is_national()
        && allows(&row, WorkOrderActionKind::Answer)
        && !allows(&row, WorkOrderActionKind::AskMerchant);
    if may_ask && let Some(order) = &row.order_id {
        let form = format!("{WORK_ORDERS}/new?kind=merchant&topic=orders&order={}", mpss_http::percent::encoded(order));
        page.links(vec![
            Cell::text(lang.t("向商户核实（新建工单）", "Ask the merchant in a new work order")).link(form),
        ]);
    }
    page.button_row(|page| add_buttons(page, &row, &path));
    page.heading(lang.t("处理记录", "History"));
    page.history(work_orders::history(lang, &row, &path));
    add_forms(&mut page, &row, &path);
    Ok(page.render(problem))
}

/// Returns `true` if the user is the contact for an open work order of a subscriber.
fn is_contact(request: &PageRequest, row: &WorkOrderResponse) -> bool {
    let assignee = row.handling.as_ref().and_then(|handling| handling.assignee.as_deref());
    row.customer == WorkOrderCustomer::Subscriber
        && allows(row, WorkOrderActionKind::RecordCall)
        && assignee == request.staff_name()
}

/// Returns the number of the work order of the path, unless it has a new owner. The audit log records the disclosure.
async fn contact_number(request: &PageRequest) -> Result<Option<PhoneNumber>, ApiProblem> {
    let id = request.id().parse::<WorkOrderId>().ok();
    let find = move |state: &State| {
        let msisdn = state.work_order(id?)?.msisdn?;
        state.work_orders_of(msisdn).any(|row| Some(row.id) == id).then_some(msisdn)
    };
    let Some(msisdn) = find(&*request.read(Permission::WorkOrderHandle).await?) else { return Ok(None) };
    let reason = text::unmasking_reason(CONTACT, request.form.get(CONTACT))?;
    let (action, about) = (Permission::Unmask.rule().name.to_owned(), vec![request.id().to_owned()]);
    let actor = request.principal.as_ref().map(ToString::to_string).unwrap_or_default();
    let event = AuditEvent { action, actor, about, customer: Some(msisdn), reason, refused: None, work_order: id };
    request.portal.api.staff().audit_before(event).await?;
    Ok(Some(msisdn.into()))
}

fn staff_facts(
    request: &PageRequest,
    row: &WorkOrderResponse,
    handling: &WorkOrderHandling,
) -> Vec<(&'static str, Cell)> {
    let lang = request.lang;
    // The linked pages record the work order in the audit log.
    let linked = |id: Option<&str>, pages: &str, permission: Permission| {
        let link = |id: &str| format!("{pages}/{id}?work_order={}", row.work_order_id);
        Cell::maybe(id).link_if(id.filter(|id| request.can(permission) && !id.contains('*')).map(link))
    };
    let merchant = match (&row.sp_name, &row.sp_id) {
        (Some(name), Some(id)) if request.can(Permission::ProductRead) => {
            Cell::text(name).link(format!("{MERCHANTS}/{id}"))
        }
        (name, id) => Cell::maybe(name.as_deref().or(id.as_deref())),
    };
    let reason = |reason: Option<EscalationReason>| Cell::maybe(reason.map(|reason| reason.label(lang)));
    vec![
        (lang.t("手机号码", "Phone number"), linked(row.msisdn.as_deref(), SUBSCRIBERS, Permission::SubscriberRead)),
        (lang.t("订单", "Order"), linked(row.order_id.as_deref(), ORDERS, Permission::OrderRead)),
        (lang.t("争议", "Dispute"), linked(row.dispute_id.as_deref(), DISPUTES, Permission::DisputeRead)),
        (lang.t("商户", "Merchant"), merchant),
        (lang.t("受理省", "Province"), Cell::text(request.province_name(&row.province))),
        (lang.t("来源", "Source"), Cell::text(row.channel.label(lang))),
        (lang.t("当前环节", "Team"), Cell::text(handling.queue.label(lang))),
        (lang.t("处理人", "Assignee"), Cell::maybe(handling.assignee.as_ref())),
        (lang.t("升级原因", "Escalated because"), reason(handling.escalation_reason)),
        (lang.t("建议升级", "Consider escalating"), reason(handling.suggested_escalation)),
        (lang.t("接单时限", "Pick-up by"), handling.pick_up_due.map(Cell::time).unwrap_or_default()),
        (lang.t("二线处理人", "Second-line assignee"), Cell::maybe(handling.second_line_assignee.as_ref())),
    ]
}

fn action_form(path: &str, operation: &str) -> Form {
    Form::post(format!("{path}/actions")).hidden(OPERATION, [operation])
}

/// Adds the actions that need no input.
fn add_buttons(page: &mut PageBuilder<'_>, row: &WorkOrderResponse, path: &str) {
    let request = page.request;
    let Some(handling) = &row.handling else { return };
    if allows(row, WorkOrderActionKind::PickUp) {
        page.form(action_form(path, "pick_up").button(request.t("二线接单", "Pick up")));
    }
    if allows(row, WorkOrderActionKind::Assign) && handling.assignee.as_deref() != request.staff_name() {
        page.form(action_form(path, "assign").button(request.t("由我处理", "Assign to me")));
    }
    if is_contact(request, row) && row.msisdn.as_ref().is_some_and(|number| number.parse::<Msisdn>().is_err()) {
        let reason =
            Field::text(CONTACT, request.t("联系事由（至少四个字）", "Reason for the contact, in a few words"))
                .required();
        let audited =
            request.t("本次查看及事由将记入审计日志。", "The audit log will record this view and your reason.");
        page.form(
            Form::post(path).field(reason).confirm(request.t("查看联系号码", "Show the contact number"), audited),
        );
    }
    page.unmask_form();
}

fn add_forms(page: &mut PageBuilder<'_>, row: &WorkOrderResponse, path: &str) {
    let (request, lang) = (page.request, page.request.lang);
    let area = |name: &'static str, label| Field::text_area(name, label).value(request.form.get(name)).required();
    let input = |name: &'static str, label| Field::text(name, label).value(request.form.get(name));
    if let Some(form) = text_form(lang, row, path, request.form.get(OPERATION)) {
        page.form(form.field(area("text", lang.t("内容", "Text"))).vertical().button(lang.t("提交", "Submit")));
    }
    if allows(row, WorkOrderActionKind::Attach) {
        let mut form = Form::post(format!("{path}/upload")).hidden(OPERATION, ["attach"]);
        if row.handling.is_some() {
            form = form.field(Field::checkbox("internal", lang.t("仅内部可见", "Only staff see it")).value("true"));
        }
        page.form(form.field(Field::file(work_orders::file_label(lang))).quiet(lang.t("上传", "Upload")));
    }
    if allows(row, WorkOrderActionKind::Close) {
        let rating = Field::select("rating", lang.t("服务评价", "Rating"), RATINGS.options(lang));
        let label = if row.status == WorkOrderStatus::Closed {
            lang.t("提交评价", "Rate")
        } else {
            lang.t("关闭工单", "Close")
        };
        page.form(action_form(path, "close").field(rating).quiet(label));
    }
    if allows(row, WorkOrderActionKind::Assign) {
        let assignee = work_orders::assignee().field(request, &request.form).required();
        page.heading(lang.t("转派给同事", "Assign to a colleague"));
        page.form(action_form(path, "assign").field(assignee).quiet(lang.t("转派", "Assign")));
    }
    if allows(row, WorkOrderActionKind::Link) {
        page.heading(lang.t("关联订单或商户", "Link an order or a merchant"));
        if row.customer == WorkOrderCustomer::Subscriber && allows(row, WorkOrderActionKind::Escalate) {
            page.hint(lang.t(
                "投诉或退款申请关联外省销售的订单后，将自动升级至二线。",
                "Linking an order that another province sold escalates a complaint or a refund request.",
            ));
        }
        let form = action_form(path, "link").field(input("order", lang.t("订单号", "Order ID")));
        page.form(form.field(merchant("sp").optional().field(request, &request.form)).quiet(lang.t("关联", "Link")));
    }
    if allows(row, WorkOrderActionKind::Escalate) {
        let suggested = row.handling.as_ref().and_then(|handling| handling.suggested_escalation);
        let options = [("", "—")].into_iter().chain(EscalationReason::options(lang));
        let cause = Field::select("cause", lang.t("升级原因", "Reason"), options).required();
        let form = action_form(path, "escalate")
            .field(cause.value(
                request.form.non_empty("cause").or(suggested.as_ref().map(EscalationReason::name)).unwrap_or_default(),
            ))
            .field(area("wanted", lang.t("客户诉求", "What the customer wants")))
            .field(area("checked", lang.t("已核实情况", "What you have checked")));
        page.heading(lang.t("升级至二线", "Escalate to the second line"));
        page.form(form.vertical().quiet(lang.t("升级", "Escalate")));
    }
}

/// Starts the form for a text. Staff choose its effect each time, so that no note reaches the customer by default.
fn text_form(lang: Lang, row: &WorkOrderResponse, path: &str, chosen: &str) -> Option<Form> {
    if row.handling.is_none() {
        return allows(row, WorkOrderActionKind::Reply).then(|| action_form(path, "reply"));
    }
    let allowed = TEXT_ACTIONS.iter().filter(|(action, ..)| allows(row, *action));
    let options: Vec<_> =
        allowed.map(|(action, zh, en)| (action.name(), lang.t(zh, en)[0], lang.t(zh, en)[1])).collect();
    let has_options = !options.is_empty();
    let operation = Field::radio(OPERATION, lang.t("处理方式", "Action"), options).value(chosen);
    has_options.then(|| Form::post(format!("{path}/actions")).field(operation))
}
