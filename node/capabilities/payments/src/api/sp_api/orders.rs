//! An SP's requests about its own orders: query, delivery result, reversal, refund.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_client::{RefundOrderRequest, RefundSummary, SpReversalRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::cold::NaturalKey;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{Command, OrderId, Outcome, Refusal, Reply, command};
use mpss_http::prefer::preference_applied;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::DeliveryResult;
use serde::Serialize;
use utoipa::ToSchema;

use super::order_response::{SpOrderResponse, SpOrderSnapshot};
use super::own_key;
use crate::api::orders::refusals::OrderStep;
use crate::api::orders::{DeliveryRequest, after_reply, now_or_final, order_of};
use crate::api::sp_api::own_order;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(find, Credential::Sp),
        route!(show, Credential::Sp),
        route!(reverse, Credential::Sp),
        route!(refund, Credential::Sp),
        route!(deliver, Credential::Sp),
    ]
}

/// Returns the order that `reply` changed, as its SP sees it.
pub(super) async fn sp_order_of(api: &ApiParts, reply: &Reply, id: OrderId) -> Result<SpOrderSnapshot, Problem> {
    after_reply(api, reply, id, |state| SpOrderSnapshot::find(state, id)).await
}

async fn sp_order_changed(api: &ApiParts, reply: &Reply, id: OrderId) -> HandlerResult {
    let found = sp_order_of(api, reply, id).await?;
    Ok(response::changed(StatusCode::OK, &found.as_of(reply.index), reply))
}

/// Get an order of the SP.
///
/// With `Prefer: wait=N` the request waits up to N seconds for `reserved` or a final status. Signed.
#[utoipa::path(
    get, path = "/v1/sp/orders/{id}", tag = "sp", operation_id = "sp_get_order",
    params(
        ("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for `reserved` or a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The order", body = SpOrderResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    call.query(&[])?;
    let id = own_order(&api, sp, &call).await?;
    respond_with_order(&api, &call, id).await
}

/// Find an order of the SP by its reference (商户订单号).
///
/// Finds the order for the retention period of orders, by default 90 days. After a charge without a response, 404 does
/// not rule out that the request is still on its way: repeat the charge instead. `Prefer: wait=N` waits until an
/// order that exists is `reserved` or final. Signed.
#[utoipa::path(
    get, path = "/v1/sp/orders", tag = "sp", operation_id = "sp_find_order",
    params(
        ("reference" = values::OrderReference, Query, description = "The SP's own number for the order", example = "SO-20260101-0042"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for `reserved` or a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The order", body = SpOrderResponse)),
)]
pub(crate) async fn find(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let query = call.query(&["reference"])?;
    let missing = || Problem::field(ErrorCode::MissingField, "reference", "this parameter is required");
    let reference = field::id("reference", query.get("reference").ok_or_else(missing)?)?;
    let read = |state: &mpss_domain::State| state.order_by_reference(sp, reference).map(|order| order.id);
    // The signature check has already made a linearizable read.
    let found = api.context.replica.read_with_cold(&[NaturalKey::Reference(sp, reference).into()], read).await;
    let id = found.map_err(RequestError::from)?.ok_or_else(|| Problem::not_found(Refusal::OrderNotFound))?;
    respond_with_order(&api, &call, id).await
}

/// Returns the response to a query for one of the caller's own orders.
async fn respond_with_order(api: &ApiState, call: &ApiRequest, id: OrderId) -> HandlerResult {
    let (wait, _slots) = call.begin_wait(api).unzip();
    let read = move |state: &mpss_domain::State| SpOrderSnapshot::find(state, id);
    let found = now_or_final(api, id, wait.unwrap_or_default(), read, SpOrderSnapshot::ends_wait).await?;
    let (found, index) = found.ok_or_else(|| Problem::refused(Refusal::OrderNotFound).for_path_resource())?;
    let mut response = response::found(&found.now(&api.context, index)?);
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

/// Reverse an order of the SP (冲正).
///
/// Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/reversal", tag = "sp", operation_id = "sp_reverse_order",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = SpReversalRequest<'_>,
    responses((status = 200, description = "Reversed, or in progress (`reversing`)", body = SpOrderResponse)),
)]
pub(crate) async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: SpReversalRequest<'_> = call.json()?;
    let note = text::text("reason", input.reason.as_str(), text::REASON_CHARS_MAX)?;
    let id = own_order(&api, sp, &call).await?;
    let request = call.request(key, &input);
    let reversed = api.serving.reverse_order(request, id, ReversalReason::SpRequested, note).await;
    let reply = OrderStep::Return.explain(&api, id, reversed).await?;
    sp_order_changed(&api, &reply, id).await
}

/// A refund and its order.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpRefund)]
pub(crate) struct SpRefundResponse {
    /// The refund.
    #[serde(flatten)]
    refund: RefundSummary,
    /// The order.
    order: SpOrderResponse,
    /// Position in the serving province's log.
    log_index: u64,
}

/// Refund an order of the SP (退款).
///
/// Refunds all or part of the amount to the account that paid. Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/refunds", tag = "sp", operation_id = "sp_refund_order",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = RefundOrderRequest<'_>,
    responses((status = 201, description = "Refunded, in progress (`pending`) or `held`", body = SpRefundResponse)),
)]
pub(crate) async fn refund(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: RefundOrderRequest<'_> = call.json()?;
    let money = field::parse("amount", &input.amount)?;
    let note = text::text("reason", input.reason.as_str(), text::REASON_CHARS_MAX)?;
    let id = own_order(&api, sp, &call).await?;
    let refunded = api.serving.refund_order(call.request(key, &input), id, money, note).await;
    let reply = OrderStep::Return.explain(&api, id, refunded).await?;
    let Outcome::Refund(_, refund) = reply.outcome else { return Err(unexpected(&reply)) };
    let refund = order_of(&api, &reply, id).await?.refund(refund, reply.index).ok_or_else(|| unexpected(&reply))?;
    let order = sp_order_of(&api, &reply, id).await?.as_of(reply.index);
    Ok(response::changed(StatusCode::CREATED, &SpRefundResponse { refund, order, log_index: reply.index }, &reply))
}

/// Report the delivery result of an order.
///
/// For a delivery requested by webhook or in the event feed. A late result has no effect. Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/delivery", tag = "sp", operation_id = "sp_record_delivery",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = DeliveryRequest<'_>,
    responses((status = 200, description = "Recorded; `status` has the result", body = SpOrderResponse)),
)]
pub(crate) async fn deliver(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: DeliveryRequest<'_> = call.json()?;
    let accepted = field::parse("result", &input.result)? == DeliveryResult::Accepted;
    if let Some(reason) = &input.reason {
        text::text("reason", reason.as_str(), text::REASON_CHARS_MAX)?;
    }
    let id = own_order(&api, sp, &call).await?;
    let results = vec![(id, accepted)];
    let reply = api
        .propose(call.request(key, &input), Command::RecordDeliveries(command::RecordDeliveries { responses: results }))
        .await?;
    sp_order_changed(&api, &reply, id).await
}
