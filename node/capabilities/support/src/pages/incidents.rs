//! Refunds of many orders with one approval.

use std::collections::BTreeSet;

use axum::http::header::LOCATION;
use mpss_api::ApiProblem;
use mpss_api::access::masking::mask_text;
use mpss_client::Request;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::support::order_actions::{RefundIncidentRequest, incident, refund_incident};
use mpss_client::support::order_list::list_orders;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::notation::plain_id;
use mpss_domain::command::RefundIncident;
use mpss_domain::staff::Permission;
use mpss_domain::{Command, Money, OrderId};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{INCIDENTS, ORDERS, PENDING_APPROVALS};
use mpss_values::{ApprovalStatus, IncidentOrderStatus};

use crate::order_list::FILTERS;

/// The field and parameter with the URL of the next orders that match.
const MORE: &str = "more";

pub(super) fn pages() -> Vec<Page> {
    vec![Page::at(INCIDENTS).get(new).post(submit), Page::at("/service/incidents/{id}").get(show)]
}

async fn new(request: PageRequest) -> PageResult {
    request.require_staff(Permission::IncidentRefund)?;
    let is_selection = request.query.non_empty("id").or(request.query.non_empty("matching")).is_some();
    if !is_selection {
        return render(&request, None).await;
    }
    let (ids, more) = request.or_error_page(selection(&request).await)?;
    render_selection(&request, &ids, more.as_deref(), None).await
}

/// Returns the orders that were ticked in the list, or the next that match its filters and, if more match, their URL.
async fn selection(request: &PageRequest) -> Result<(Vec<OrderId>, Option<String>), ApiProblem> {
    if request.query.non_empty("matching").is_none() {
        return Ok((request.query.all("id").iter().filter_map(|id| id.parse().ok()).collect(), None));
    }
    let given = |name: &&'static str| Some((*name, request.query.non_empty(name)?));
    let mut query: Vec<_> = FILTERS.iter().chain(&["cursor"]).filter_map(given).collect();
    if request.query.non_empty("status").is_none() {
        query.push(("status", "succeeded"));
    }
    let limit = RefundIncident::ORDERS_MAX.to_string();
    let list = request.api().call(list_orders(&query).query(&[("limit", &limit)])).await?;
    let ids = list.rows.iter().filter_map(|row| Some(row.order_id.as_ref()?.value()));
    Ok((ids.collect(), list.next_cursor.map(|cursor| request.link(INCIDENTS, &[("cursor", &cursor)]))))
}

/// Shows the number and the sum of those of `ids` that can be refunded, and the form that requests their refund. `more`
/// is the URL of the next orders that match.
async fn render_selection(
    request: &PageRequest,
    ids: &[OrderId],
    more: Option<&str>,
    problem: Option<ApiProblem>,
) -> PageResult {
    let ids: BTreeSet<OrderId> = ids.iter().copied().take(RefundIncident::ORDERS_MAX).collect();
    let records = request.or_error_page(request.read(Permission::OrderRead).await)?;
    let state = records.with_evicted(ids.iter().map(|id| (*id).into()).collect()).await;
    let state = request.or_error_page(state.map_err(ApiProblem::from))?;
    let refund = |id: &OrderId| Some((state.order(*id)?, state.full_refund(*id, state.now()).ok()?));
    let refunds: Vec<_> = ids.iter().rev().filter_map(refund).collect();
    let mut page = PageBuilder::new(request, request.t("批量退款", "Incident refund"), INCIDENTS);
    page.layout.keep_request_id(&request.form, problem.as_ref());
    page.figures(vec![
        (request.t("可退款订单", "Orders to refund"), Cell::count(refunds.len())),
        (request.t("全额退款合计", "Total of full refunds"), Cell::yuan(refunds.iter().map(|it| it.1).sum::<Money>())),
        (request.t("不能退款，已排除", "Not refundable, left out"), Cell::count(ids.len() - refunds.len())),
    ]);
    if let Some(more) = more {
        page.note(request.t(
            "还有更多符合条件的订单。每次申请最多 500 笔，提交后可继续申请下一批。",
            "More orders match. A request has at most 500; after this one you can continue with the next.",
        ));
        page.quiet_button(request.t("跳到下一批", "Skip to the next orders"), more);
    }
    if refunds.is_empty() {
        page.empty_state(request.t("所选订单都不能退款。", "None of these orders can be refunded."));
        return Ok(page.render(problem.as_ref()));
    }
    let listed: Vec<_> = refunds.iter().map(|(order, _)| order.id.to_string()).collect();
    let form = Form::post(INCIDENTS).hidden("order_ids", [listed.join(" ")]).hidden("selected", ["true"]);
    page.form(
        with_terms(request, form.hidden(MORE, more)).vertical().button(request.t("提交复核", "Request approval")),
    );
    let headings =
        request.t(["订单", "商户", "下单时间", "可退金额"], ["Order", "Merchant", "Placed at", "Refundable"]);
    page.table(Table::new(headings).with_rows(refunds.iter().map(|(order, amount)| {
        let title = state.terms_of(order).map_or("", |terms| &terms.title);
        [
            Cell::text(title).link(format!("{ORDERS}/{}", order.id)).caption(order.id),
            Cell::maybe(state.sp(order.sp).map(|sp| &sp.name)),
            Cell::time(order.id.issued_at()),
            Cell::yuan(*amount),
        ]
    })));
    Ok(page.render(problem.as_ref()))
}

/// Adds the fields for the reason and the amount.
fn with_terms(request: &PageRequest, form: Form) -> Form {
    let reason = Field::text("reason", request.t("事件说明", "Description of the incident"));
    let each = request.t("每笔退款金额（元），不填则全额退款", "Amount per order (yuan); empty for a full refund");
    form.field(reason.value(request.form.get("reason")).required())
        .field(Field::input("amount", each, "inputmode=decimal autocomplete=off").value(request.form.get("amount")))
}

/// Renders the form, and the incidents of the last week that the user has requested or may approve.
async fn render(request: &PageRequest, problem: Option<ApiProblem>) -> PageResult {
    let mut page = PageBuilder::new(request, request.t("批量退款", "Incident refunds"), INCIDENTS);
    let form = &request.form;
    page.layout.keep_request_id(form, problem.as_ref());
    page.hint(request.t(
        "同一事件影响的订单（同一受理省，最多 500 笔）只需复核一次。不能退款的订单不影响其他订单。",
        "One approval covers up to 500 orders of one incident and one serving province. An order that cannot be refunded does not block the others.",
    ));
    page.paragraph(request.t(
        "请在订单列表中筛选出受影响的订单，再勾选订单，或选择全部符合条件的订单。",
        "Filter the list of orders, and then tick the affected orders or take all that match.",
    ));
    page.button(request.t("选择订单", "Select orders"), format!("{ORDERS}?status=succeeded"));
    let orders = Field::text_area("order_ids", request.t("订单号（每行一个）", "Order numbers, one per line"));
    let pasted = Form::post(INCIDENTS).vertical().field(orders.value(form.get("order_ids")).required());
    page.heading(request.t("其他省的订单，或已有订单号清单", "Orders of another province, or a list of order numbers"));
    page.form(with_terms(request, pasted).button(request.t("提交复核", "Request approval")));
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
        Ok(path) => {
            let more = request.form.local_path(MORE).map(|more| format!("?{MORE}={}", encoded(more)));
            Ok(request.redirect(&(path + &more.unwrap_or_default())))
        }
        Err(problem) if request.form.non_empty("selected").is_some() => {
            let ids: Vec<_> = order_ids(&request).iter().filter_map(|id| id.parse().ok()).collect();
            render_selection(&request, &ids, request.form.local_path(MORE), Some(problem)).await
        }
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
    if let Some(more) = request.query.local_path(MORE) {
        page.button(request.t("继续申请下一批", "Continue with the next orders"), more);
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
