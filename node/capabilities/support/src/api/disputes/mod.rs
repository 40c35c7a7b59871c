//! Disputes (争议): the endpoints for buyers, staff and the users of SPs. `signed` has the same for an SP's server.

mod actions;
mod render;
mod signed;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::support::Bilingual;
use mpss_client::support::disputes::{
    DisputeDecisionRequest, DisputeEntryRequest, DisputeListResponse, DisputeReceiptResponse, DisputeResponse,
    OpenDisputeRequest, OrderDisputesResponse,
};
use mpss_core::request_error::RequestError;
use mpss_domain::command::{DecideDispute, OpenDispute};
use mpss_domain::{Command, DisputeId, OrderId, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use self::render::Reader;
use crate::api::work_orders::message;

pub(crate) fn routes() -> Vec<Route> {
    let mut all = vec![
        route!(open, DisputeOpen).forward_by_id::<OrderId>().delegated().free_text(),
        route!(of_order, DisputeRead).forward_by_id::<OrderId>().delegated().free_text(),
        route!(list, DisputeRead).delegated().free_text(),
        route!(show, DisputeRead).forward_by_id::<DisputeId>().delegated().free_text(),
        route!(add_entry, DisputeAnswer).forward_by_id::<DisputeId>().delegated().free_text(),
        route!(attach, DisputeAnswer).forward_by_id::<DisputeId>().delegated().attachment().free_text(),
        route!(download, DisputeRead).forward_by_id::<DisputeId>().delegated().unmasked(),
        route!(decide, DisputeDecide).forward_by_id::<DisputeId>().delegated().free_text(),
    ];
    all.extend(signed::routes());
    all
}

/// Dispute an order (争议).
///
/// For the buyer, or staff on the buyer's behalf, while the order can be refunded. Unless the SP answers within the
/// policy's working days, the buyer is refunded.
#[utoipa::path(
    post, path = "/v1/orders/{id}/disputes", tag = "support", operation_id = "open_dispute",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = OpenDisputeRequest,
    responses((status = 201, description = "Opened", body = DisputeReceiptResponse)),
)]
async fn open(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let order = call.id::<OrderId>()?;
    let body = call.json::<OpenDisputeRequest>()?;
    let command = OpenDispute {
        order,
        amount: field::optional("amount", &body.amount)?,
        reason: field::parse("reason", &body.reason)?,
        text: message("text", &body.text)?,
    };
    let (reply, receipt) =
        actions::propose(&api, call.request(key, &body), Command::OpenDispute(Box::new(command))).await?;
    Ok(response::created(&receipt, &reply, &format!("/v1/disputes/{}", receipt.dispute_id)))
}

/// List the disputes about an order.
///
/// Also says how much the buyer can claim now, or why the order cannot be disputed.
#[utoipa::path(
    get, path = "/v1/orders/{id}/disputes", tag = "support", operation_id = "list_order_disputes",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    responses((status = 200, description = "The disputes", body = OrderDisputesResponse)),
)]
async fn of_order(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (order, reader) = (call.id::<OrderId>()?, Reader::of(&call)?);
    let read = |state: &ProvinceState| {
        state.order(order)?;
        let disputable = state.disputable(order);
        Some(OrderDisputesResponse {
            disputes: state.disputes_of_order(order).map(|row| render::summary(state, row, reader)).collect(),
            disputable: disputable.ok().map(Into::into),
            obstacle: disputable.err().map(|refusal| Bilingual::new(refusal.message_zh(), refusal.message_en())),
        })
    };
    let found = api.context.replica.read_with_cold(&[order.into()], read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or_else(|| Problem::refused(Refusal::OrderNotFound).for_path_resource())?))
}

/// List disputes.
///
/// Lists those about this province's orders that the caller may read, newest first.
#[utoipa::path(
    get, path = "/v1/disputes", tag = "support", operation_id = "list_disputes",
    params(
        ("view" = Option<values::DisputeView>, Query, description = "`open` (the default), `to_decide`, `overdue` or `all`", example = "open"),
        ("everywhere" = Option<bool>, Query, description = "For customer-service staff: also ask the other provinces"),
        ("cursor" = Option<values::DisputeId>, Query, description = "The cursor from the previous page", example = "E20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 100, description = "Maximum number of disputes, 1 to 100; default 50"),
    ),
    responses((status = 200, description = "A page of disputes", body = DisputeListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["view", "everywhere", "cursor", "limit"])?;
    actions::list(&api, &call, query).await
}

/// Read a dispute.
#[utoipa::path(
    get, path = "/v1/disputes/{id}", tag = "support", operation_id = "get_dispute",
    params(("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001")),
    responses((status = 200, description = "The dispute with its history", body = DisputeResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::show(&api, &call)
}

/// Answer, accept, withdraw, comment on or appeal a dispute.
///
/// The users of an SP represent it, and customer-service staff represent the buyer. Staff can withdraw a dispute only
/// after their own identity check of the buyer.
#[utoipa::path(
    post, path = "/v1/disputes/{id}/entries", tag = "support", operation_id = "add_dispute_entry",
    params(("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001")),
    request_body = DisputeEntryRequest,
    responses((status = 200, description = "Recorded", body = DisputeReceiptResponse)),
)]
async fn add_entry(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::add_entry(&api, &call).await
}

/// Attach evidence to a dispute.
///
/// Each party can attach ten files of up to 5 MiB until the dispute is closed. Both parties can read them.
#[utoipa::path(
    post, path = "/v1/disputes/{id}/attachments", tag = "support", operation_id = "attach_to_dispute",
    params(
        ("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001"),
        ("name" = String, Query, description = "The file name", example = "receipt.png"),
    ),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "Attached", body = DisputeReceiptResponse)),
)]
async fn attach(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::attach(&api, &call).await
}

/// Download evidence of a dispute.
#[utoipa::path(
    get, path = "/v1/disputes/{id}/attachments/{number}", tag = "support", operation_id = "get_dispute_attachment",
    params(
        ("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001"),
        ("number" = u32, Path, minimum = 1, maximum = 20, description = "The position among the files, 1 to 20", example = 1),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
async fn download(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    actions::download(&api, &call).await
}

/// Decide a dispute or its appeal.
///
/// For the second line. It needs a checker from the policy's disputed amount, and if it awards less than was refunded.
#[utoipa::path(
    post, path = "/v1/disputes/{id}/decision", tag = "support", operation_id = "decide_dispute",
    params(("id" = values::DisputeId, Path, description = "The dispute", example = "E20260101120000000-44-00001")),
    request_body = DisputeDecisionRequest,
    responses(
        (status = 200, description = "Decided", body = OperationResult),
        (status = 202, description = "Pending approval by a second user; nothing has changed yet", body = OperationResult),
    ),
)]
async fn decide(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<DisputeDecisionRequest>()?);
    let command = DecideDispute {
        dispute: call.id()?,
        version: field::within("version", body.version, 1..=1_000)?,
        amount: field::parse("amount", &body.amount)?,
        reason: message("text", &body.text)?,
    };
    submit(&api, call.request(key, &body), Command::DecideDispute(Box::new(command)), None).await
}
