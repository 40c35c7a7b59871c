//! An SP's requests about its own orders: query, delivery result, reversal, refund.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api_types::RefundOrderRequest;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{OrderId, Reply};
use mpss_domain::{Outcome, Refusal, Verb, command};
use mpss_http::prefer::wait_preferred;
use mpss_http::validation::amount::amount;
use mpss_http::validation::json::Str;
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::order_response::{SpOrderBody, SpOrderFound};
use super::own_key;
use crate::access::credential::Credential;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::{ApiParts, ApiState};
use crate::errors::{of_path, unexpected};
use crate::orders::order_response::RefundPart;
use crate::orders::{DeliveryAsk, preference_applied};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(show, Credential::Sp),
        route!(reverse, Credential::Sp),
        route!(refund, Credential::Sp),
        route!(deliver, Credential::Sp),
    ]
}

impl ApiParts {
    /// Returns the order that `reply` changed, as its SP sees it.
    pub(super) async fn sp_order_of(&self, reply: &Reply, id: OrderId) -> Result<SpOrderFound, Problem> {
        self.after_reply(reply, id, |state| SpOrderFound::find(state, id)).await
    }

    async fn sp_order_changed(&self, reply: &Reply, id: OrderId) -> Answer {
        let found = self.sp_order_of(reply, id).await?;
        Ok(response::changed(StatusCode::OK, &found.as_of(reply.index), reply))
    }
}

/// Get an order of the SP.
///
/// With `Prefer: wait=N` the request waits up to N seconds for a final status. Signed.
#[utoipa::path(
    get, path = "/v1/sp/orders/{id}", tag = "sp", operation_id = "sp_show_order",
    params(
        ("id" = String, Path, description = "The order", example = "O20260101120000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The order", body = SpOrderBody)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let sp = call.sp()?;
    call.query(&[])?;
    let id = api.own_order(sp, &call).await?;
    let wait = wait_preferred(call.headers());
    let look = |state: &mpss_domain::State| SpOrderFound::find(state, id);
    let found = api.now_or_final(id, wait.unwrap_or_default(), look, SpOrderFound::is_final).await?;
    let (found, index) = found.ok_or_else(|| Problem::refused(Refusal::OrderNotFound).of_path())?;
    let mut response = response::found(&found.now(index));
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

/// An SP's request to reverse an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpReverseOrder)]
pub(crate) struct SpReversalAsk<'a> {
    /// The reason, for the record.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 200, example = "sold out")]
    reason: Str<'a>,
}

/// Reverse an order of the SP (冲正).
///
/// Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/reversal", tag = "sp", operation_id = "sp_reverse_order",
    params(("id" = String, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = SpReversalAsk<'_>,
    responses((status = 200, description = "Reversed, or in progress (`reversing`)", body = SpOrderBody)),
)]
pub(crate) async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let ask: SpReversalAsk<'_> = call.json()?;
    let note = text::text("reason", ask.reason.as_str(), text::REASON_CHARS_MAX)?;
    let id = api.own_order(sp, &call).await?;
    let request = call.request(key, &ask);
    let reply = api.serving.reverse_order(request, id, ReversalReason::SpAsked, note).await.map_err(of_path)?;
    api.sp_order_changed(&reply, id).await
}

/// A refund and its order.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpRefund)]
pub(crate) struct SpRefundBody {
    /// The refund.
    #[serde(flatten)]
    refund: RefundPart,
    /// The order.
    order: SpOrderBody,
    /// Position in the serving province's log.
    log_index: u64,
}

/// Refund an order of the SP (退款).
///
/// Refunds all or part of the amount to the account that paid. Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/refunds", tag = "sp", operation_id = "sp_refund_order",
    params(("id" = String, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = RefundOrderRequest<'_>,
    responses((status = 201, description = "Refunded, or in progress (`pending`)", body = SpRefundBody)),
)]
pub(crate) async fn refund(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let ask: RefundOrderRequest<'_> = call.json()?;
    let money = amount("amount", ask.amount.as_str())?;
    let note = text::text("reason", ask.reason.as_str(), text::REASON_CHARS_MAX)?;
    let id = api.own_order(sp, &call).await?;
    let reply = api.serving.refund_order(call.request(key, &ask), id, money, note).await.map_err(of_path)?;
    let Outcome::Refund(_, refund) = reply.outcome else { return Err(unexpected(&reply)) };
    let refund = api.order_of(&reply, id).await?.refund(refund, reply.index).ok_or_else(|| unexpected(&reply))?;
    let order = api.sp_order_of(&reply, id).await?.as_of(reply.index);
    Ok(response::changed(StatusCode::CREATED, &SpRefundBody { refund, order, log_index: reply.index }, &reply))
}

/// Report the delivery result of an order.
///
/// For a delivery requested by webhook or in the event feed. A late result has no effect. Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/delivery", tag = "sp", operation_id = "sp_record_delivery",
    params(("id" = String, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = DeliveryAsk<'_>,
    responses((status = 200, description = "Recorded; `status` has the result", body = SpOrderBody)),
)]
pub(crate) async fn deliver(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let ask: DeliveryAsk<'_> = call.json()?;
    let accepted = field::choice("result", ask.result.as_str(), &[("accepted", true), ("refused", false)])?;
    if let Some(reason) = &ask.reason {
        text::text("reason", reason.as_str(), text::REASON_CHARS_MAX)?;
    }
    let id = api.own_order(sp, &call).await?;
    let answers = vec![(id, accepted)];
    let reply =
        api.propose(call.request(key, &ask), Verb::RecordDeliveries(command::RecordDeliveries { answers })).await?;
    api.sp_order_changed(&reply, id).await
}
