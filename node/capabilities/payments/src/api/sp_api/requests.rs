//! Lookup of an SP's earlier request by its idempotency key, for an SP that timed out and does not know the outcome.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::request_error::RequestError;
use mpss_domain::Outcome;
use mpss_domain::cold::ColdRef;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::SpRequestStatus;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, Credential::Sp)]
}

/// Result of an earlier request.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpRequest)]
pub(crate) struct SpRequestResult {
    /// The SP's request id.
    #[schema(example = "c2b7-0017")]
    request_id: String,
    /// Result of an SP's earlier request. A request that was never received returns 404.
    status: SpRequestStatus,
    /// The error code, if the request was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "refund_exceeds_paid")]
    refused_because: Option<&'static str>,
    /// The order that the request created or changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    order_id: Option<values::OrderId>,
    /// The refund that the request created.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund_id: Option<values::RefundId>,
    /// The award that the request created.
    #[serde(skip_serializing_if = "Option::is_none")]
    award_id: Option<values::AwardId>,
    /// Position of the decision in the province's log.
    log_index: u64,
}

/// Get the result of an earlier request.
///
/// Looks up the SP's idempotency key, within the duplicate detection window. Signed.
#[utoipa::path(
    get, path = "/v1/sp/requests/{id}", tag = "sp", operation_id = "sp_get_request",
    params(("id" = String, Path, pattern = "^[!-~]{1,64}$", description = "The SP's request id, percent-encoded", example = "c2b7-0017")),
    responses((status = 200, description = "Result of the request", body = SpRequestResult)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    call.query(&[])?;
    let text = call.param("id");
    let key = RequestKey::parse(text.as_bytes())?.of_sp(sp);
    let names = [ColdRef::Request(key.number())];
    let reply = api.context.replica.read_with_cold(&names, |state| state.reply_to(key.number())).await;
    let reply = reply.map_err(RequestError::from)?;
    let reply = reply.ok_or_else(|| Problem::new(ErrorCode::RequestNotFound))?;
    let mut body = SpRequestResult {
        request_id: text.to_owned(),
        status: SpRequestStatus::Done,
        refused_because: None,
        order_id: None,
        refund_id: None,
        award_id: None,
        log_index: reply.index,
    };
    match reply.outcome {
        Outcome::Refused(refusal) => {
            (body.status, body.refused_because) = (SpRequestStatus::Refused, Some(refusal.code()))
        }
        Outcome::OrderDeclined(order, refusal) => {
            (body.status, body.refused_because) = (SpRequestStatus::Refused, Some(refusal.code()));
            body.order_id = Some(order.into());
        }
        Outcome::Order(order) => body.order_id = Some(order.into()),
        Outcome::Refund(order, refund) => {
            (body.order_id, body.refund_id) = (Some(order.into()), Some(refund.into()));
        }
        Outcome::Award(award) => body.award_id = Some(award.into()),
        _ => {}
    }
    Ok(response::found(&body))
}
