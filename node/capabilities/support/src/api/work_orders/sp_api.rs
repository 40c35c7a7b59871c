//! Work orders in the signed SP API.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::work_orders::{
    CloseRequest, OpenWorkOrderRequest, WorkOrderListResponse, WorkOrderReceiptResponse, WorkOrderResponse,
};
use mpss_domain::support::work_orders::WorkOrderAction;
use mpss_values as values;
use serde::Deserialize;
use utoipa::ToSchema;

use super::actions;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(open, Credential::Sp),
        route!(list, Credential::Sp),
        route!(show, Credential::Sp),
        route!(reply, Credential::Sp),
        route!(attach, Credential::Sp).attachment(),
        route!(download, Credential::Sp),
        route!(close, Credential::Sp),
    ]
}

/// An SP's message to the operator's staff.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkOrderReply)]
struct ReplyRequest {
    /// The text, which may have several lines.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "卡密已于今天 10:00 补发")]
    text: String,
}

/// Open a work order for the SP.
///
/// Signed. The topics `products` and `admission` go to the reviewers, and the others to customer service.
#[utoipa::path(
    post, path = "/v1/sp/work-orders", tag = "sp", operation_id = "sp_open_work_order", request_body = OpenWorkOrderRequest,
    responses((status = 201, description = "Opened", body = WorkOrderReceiptResponse)),
)]
async fn open(api: State<ApiState>, call: ApiRequest) -> HandlerResult {
    super::open(api, call).await
}

/// List the SP's work orders.
///
/// Signed. The newest come first. The list includes other customers' work orders in which staff have asked the SP a
/// question.
#[utoipa::path(
    get, path = "/v1/sp/work-orders", tag = "sp", operation_id = "sp_list_work_orders",
    params(
        ("status" = Option<values::WorkOrderStatus>, Query, description = "Status of a work order", example = "waiting_merchant"),
        ("cursor" = Option<values::WorkOrderId>, Query, description = "The next_cursor of the previous page", example = "K20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of work orders, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of work orders", body = WorkOrderListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["status", "cursor", "limit"])?;
    Box::pin(super::list::page(&api, &call, &query)).await
}

/// Get one of the SP's work orders.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/work-orders/{id}", tag = "sp", operation_id = "sp_get_work_order",
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order", body = WorkOrderResponse)),
)]
async fn show(api: State<ApiState>, call: ApiRequest) -> HandlerResult {
    super::show(api, call).await
}

/// Reply to a work order.
///
/// Signed. A reply to the SP's own work order reopens it if it is solved.
#[utoipa::path(
    post, path = "/v1/sp/work-orders/{id}/replies", tag = "sp", operation_id = "sp_reply_to_work_order",
    request_body = ReplyRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn reply(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let text = super::message("text", &call.json::<ReplyRequest>()?.text)?;
    actions::apply(&api, &call, WorkOrderAction::Reply(text)).await
}

/// Attach a file to one of the SP's work orders.
///
/// Signed. The body is the file, of at most 5 MiB: a PNG, JPEG, GIF, WebP or PDF file, or text in UTF-8.
#[utoipa::path(
    post, path = "/v1/sp/work-orders/{id}/attachments", tag = "sp", operation_id = "sp_attach_to_work_order",
    params(
        ("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001"),
        ("name" = String, Query, description = "The file name", min_length = 1, max_length = 100, example = "receipt.png"),
    ),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn attach(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&["name"])?;
    Box::pin(actions::upload(&api, &call, false)).await
}

/// Download an attachment of one of the SP's work orders.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/work-orders/{id}/attachments/{number}", tag = "sp", operation_id = "sp_get_work_order_attachment",
    params(
        ("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001"),
        ("number" = u32, Path, minimum = 1, maximum = 300, description = "The number of the entry, 1 to 300", example = 2),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
async fn download(api: State<ApiState>, call: ApiRequest) -> HandlerResult {
    super::download(api, call).await
}

/// Close and rate the SP's own work order.
///
/// Signed.
#[utoipa::path(
    post, path = "/v1/sp/work-orders/{id}/close", tag = "sp", operation_id = "sp_close_work_order",
    request_body = CloseRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn close(api: State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::close(api, call).await
}
