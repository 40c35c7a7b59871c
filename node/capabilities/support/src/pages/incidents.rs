//! Refunds of many orders with one approval.

use axum::http::header::LOCATION;
use mpss_api::ApiProblem;
use mpss_api::access::masking::mask_text;
use mpss_client::Request;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::support::order_actions::{RefundIncidentRequest, incident, refund_incident};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::notation::plain_id;
use mpss_domain::staff::Permission;
use mpss_domain::{Command, OrderId};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{INCIDENTS, ORDERS, PENDING_APPROVALS};
use mpss_values::{ApprovalStatus, IncidentOrderStatus};

pub(super) fn pages() -> Vec<Page> {
    vec![Page::at(INCIDENTS).get(new).post(submit), Page::at("/service/incidents/{id}").get(show)]
}

async fn new(request: PageRequest) -> PageResult {
    request.require_staff(Permission::IncidentRefund)?;
    render(&request, None).await
}

/// Renders the form, and the incidents of the last week that the user has requested or may approve.
async fn render(request: &PageRequest, problem: Option<ApiProblem>) -> PageResult {
    let (mut page, form) = (PageBuilder::named(request, INCIDENTS), &request.form);
    page.layout.keep_request_id(form, problem.as_ref());
    page.hint(request.t(
        "同一事件影响的订单（同一受理省，最多 500 笔）只需复核一次。不能退款的订单不影响其他订单。",
        "One approval covers up to 500 orders of one incident and one serving province. An order that cannot be refunded does not block the others.",
    ));
    let orders = Field::text_area("order_ids", request.t("订单号（每行一个）", "Order numbers, one per line"));
    let each = request.t("每笔退款金额（元），不填则全额退款", "Amount per order (yuan); empty for a full refund");
    let reason = Field::text("reason", request.t("事件说明", "Description of the incident"));
    page.form(
        Form::post(INCIDENTS)
            .vertical()
            .field(orders.value(form.get("order_ids")).required())
            .field(Field::input("amount", each, "inputmode=decimal autocomplete=off").value(form.get("amount")))
            .field(reason.value(form.get("reason")).required())
            .button(request.t("提交复核", "Request approval")),
    );
    let state = request.or_error_page(request.read(Permission::IncidentRefund).await)?;
    let mut rows = Vec::new();
    for row in state.approval_requests() {
        let is_own =
            request.principal.as_ref().is_some_and(|user| user.name == row.maker || user.has_any(&row.approvers));
        if is_own && let Some(Command::RefundIncident(command)) = row.command() {
            let name = Cell::text(mask_text(&command.note)).link(format!("{INCIDENTS}/{}", row.id)).caption(row.id);
            rows.push([
                name,
                Cell::count(command.refunds.len()),
                Cell::text(row.maker),
                Cell::time(row.id.issued_at()),
            ]);
        }
    }
    let headings =
        request.t(["事件", "订单数", "发起人", "发起时间"], ["Incident", "Orders", "Requested by", "Requested at"]);
    let table = Table::new(headings).with_rows(rows.into_iter().rev());
    page.section(request.t("最近一周的批量退款", "Incidents of the last week"), table);
    let error =
        problem.as_ref().map(|problem| match order_ids(request).iter().find(|id| id.parse::<OrderId>().is_err()) {
            Some(id) => {
                let text = request.t(format!("“{id}”不是订单号。"), format!("“{id}” is not an order number."));
                FormError::new("order_ids", &text, &problem.code)
            }
            None => FormError::of(problem, request.lang),
        });
    Ok(page.render_with(status_of(problem.as_ref()), error))
}

/// Returns the ids in the form, as pasted from a spreadsheet or a message.
fn order_ids(request: &PageRequest) -> Vec<String> {
    let text = plain_id(request.form.get("order_ids"));
    let ids = text.split(|letter: char| letter.is_whitespace() || ",、;".contains(letter));
    ids.filter(|id| !id.is_empty()).map(str::to_owned).collect()
}

async fn submit(request: PageRequest) -> PageResult {
    request.require_staff(Permission::IncidentRefund)?;
    let body = RefundIncidentRequest {
        order_ids: order_ids(&request).into_iter().map(Into::into).collect(),
        amount: request.form.non_empty("amount").map(Into::into),
        reason: request.form.get("reason").to_owned(),
    };
    let key = request.or_error_page(request.idempotency_key(request.staff_name().unwrap_or_default()))?;
    let next = request.api().download(refund_incident(&body).with_key(key)).await.map(|response| {
        let location = response.headers().get(LOCATION).and_then(|path| path.to_str().ok());
        // A form that is sent again after its approval gets no location.
        let id = location.and_then(|path| path.strip_prefix("/v1/approvals/"));
        id.map_or_else(|| INCIDENTS.to_owned(), |id| format!("{INCIDENTS}/{id}"))
    });
    match next {
        Ok(path) => Ok(request.redirect(&path)),
        Err(problem) => render(&request, Some(problem)).await,
    }
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::OrderRead)?;
    let (api, id) = (request.api(), request.id());
    let found = request.or_error_page(api.call(incident(id)).await)?;
    let approval = request.or_error_page(api.call(Request::<ApprovalResponse>::at("GET", &["approvals", id])).await)?;
    let title = request.t("批量退款", "Incident refund");
    let mut page = PageBuilder::new(&request, title, &format!("{INCIDENTS}/{}", encoded(id)));
    page.status(
        match approval.status {
            ApprovalStatus::Waiting => request.t(
                "等待复核，尚未退款。下表为此刻通过复核的结果。",
                "Awaiting approval; nothing is refunded yet. The list shows what an approval would do now.",
            ),
            ApprovalStatus::Done => request.t("已通过复核。", "Approved."),
            ApprovalStatus::Rejected => {
                request.t("申请已被驳回或撤回，未退款。", "Rejected or withdrawn; nothing was refunded.")
            }
            ApprovalStatus::Expired => request.t("申请已过期，未退款。", "Expired; nothing was refunded."),
            _ => request.t("复核时已没有可退款的订单。", "No order could be refunded at the time of the approval."),
        }
        .to_owned(),
    );
    if approval.status == ApprovalStatus::Waiting {
        page.button(request.t("前往复核", "Go to the approval"), format!("{PENDING_APPROVALS}?id={}", encoded(id)));
    }
    let refused = found.orders.iter().filter(|order| order.refusal.is_some()).count();
    page.figures(vec![
        (request.t("订单数", "Orders"), Cell::count(found.orders.len())),
        (request.t("不能退款", "Refused"), Cell::count(refused)),
        (request.t("退款合计", "Total refund"), Cell::yuan(found.amount)),
    ]);
    page.facts(vec![
        (request.t("事件说明", "Incident"), Cell::text(&found.reason)),
        (request.t("发起人", "Requested by"), Cell::text(&found.maker)),
        (request.t("复核人", "Decided by"), Cell::maybe(approval.checker)),
    ]);
    let headings = request.t(["订单", "买家", "金额", "结果"], ["Order", "Buyer", "Amount", "Result"]);
    let table = page.listing(Table::new(headings), found.orders, |order| {
        let result = match order.status {
            IncidentOrderStatus::Waiting => request.t("可以退款", "Refundable"),
            IncidentOrderStatus::Pending => request.t("归属省处理中", "In progress at the home province"),
            IncidentOrderStatus::Refunded => request.t("已退款", "Refunded"),
            IncidentOrderStatus::Refused => request.t("不能退款", "Refused"),
            _ => request.t("未退款", "Not refunded"),
        };
        let reason = order.text.as_ref().map_or("", |text| in_language(&request, text));
        let link = order.msisdn.is_some().then(|| format!("{ORDERS}/{}", order.order_id));
        [
            Cell::text(&order.order_id).link_if(link).caption(order.title.as_deref().unwrap_or_default()),
            Cell::maybe(order.msisdn.as_ref()),
            Cell::yuan(order.amount),
            Cell::text(result).highlighted(order.refusal.is_some()).caption(reason),
        ]
    });
    page.table(table);
    Ok(page.render(None))
}
