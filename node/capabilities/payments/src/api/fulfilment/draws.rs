//! Lottery draws (期次) and their closing times.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::DrawRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::DrawId;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::{Command, LogTime, ProductId, Refusal, State as ProvinceState, command};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{Input, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(set, DrawSet | DrawReopen).forward_by_id::<ProductId>().unmasked(),
        route!(show, CatalogueRead).forward_by_id::<ProductId>(),
        route!(cancel, DrawCancel).forward_by_id::<ProductId>().unmasked(),
    ]
}

/// A draw.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Draw)]
pub(crate) struct DrawResponse {
    /// The lottery.
    product_id: values::ProductId,
    /// The SP's id of the draw.
    draw_id: values::DrawId,
    /// The time from which bets are refused.
    closes_at: Timestamp,
    /// The time of cancellation, after which all bets are refunded.
    #[serde(skip_serializing_if = "Option::is_none")]
    cancelled_at: Option<Timestamp>,
    /// The log index at which this was read.
    log_index: u64,
}

fn body(product: ProductId, draw: Draw, cancelled_at: Option<LogTime>, log_index: u64) -> DrawResponse {
    DrawResponse {
        product_id: product.into(),
        draw_id: draw.id.into(),
        closes_at: draw.closes_at.into(),
        cancelled_at: cancelled_at.map(Into::into),
        log_index,
    }
}

/// Open a lottery draw (期次).
///
/// New bets belong to this draw until it closes. Sending the same draw again changes its closing time; a later
/// time needs approval.
#[utoipa::path(
    put, path = "/v1/products/{id}/draw", tag = "catalogue", operation_id = "set_draw",
    params(("id" = values::ProductId, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    request_body = DrawRequest,
    responses((status = 200, description = "Open", body = DrawResponse)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    let input: DrawRequest = call.json()?;
    let draw =
        Draw { id: field::parse("draw_id", &input.draw_id)?, closes_at: field::parse("closes_at", &input.closes_at)? };
    let command = Command::SetDraw(command::SetDraw { product, draw });
    let reply = api.propose(call.request(key, &input), command).await.map_err(attribute_error)?;
    Ok(response::changed(StatusCode::OK, &body(product, draw, None, reply.index), &reply))
}

fn attribute_error(problem: Problem) -> Problem {
    if problem.code() == "draw_in_past" { problem.with_field("closes_at") } else { problem.for_path_resource() }
}

/// Cancellation of a draw.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CancelDraw)]
pub(crate) struct CancelDrawRequest {
    /// The SP's id of the draw, which may be open or closed.
    draw_id: Input<values::DrawId>,
}

/// A draw that was cancelled.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CancelledDraw)]
pub(crate) struct CancelledDrawResponse {
    /// The lottery.
    product_id: values::ProductId,
    /// The SP's id of the draw.
    draw_id: values::DrawId,
    /// Position in the province's log.
    log_index: u64,
}

/// Cancel a lottery draw.
///
/// New bets are refused, and all bets without an award are refunded within seconds. After a draw has closed, this is
/// the only way to return a stake.
#[utoipa::path(
    post, path = "/v1/products/{id}/draw/cancel", tag = "catalogue", operation_id = "cancel_draw",
    params(("id" = values::ProductId, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    request_body = CancelDrawRequest,
    responses((status = 200, description = "Cancelled", body = CancelledDrawResponse)),
)]
pub(crate) async fn cancel(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    let input: CancelDrawRequest = call.json()?;
    let draw: DrawId = field::parse("draw_id", &input.draw_id)?;
    let command = Command::CancelDraw(command::CancelDraw { product, draw });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let body = CancelledDrawResponse { product_id: product.into(), draw_id: draw.into(), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Get the latest draw of a lottery.
///
/// It may have closed.
#[utoipa::path(
    get, path = "/v1/products/{id}/draw", tag = "catalogue", operation_id = "get_draw",
    params(("id" = values::ProductId, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "The draw", body = DrawResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let product: ProductId = call.id()?;
    let read = |state: &ProvinceState| {
        state.product(product).ok_or(Refusal::ProductNotFound)?;
        let draw = state.draw_of_product(product);
        let record = draw.and_then(|draw| state.draw_record(product, draw.id));
        let cancelled_at = record.and_then(|record| record.cancelled.as_ref()).map(|cancelled| cancelled.at);
        Ok((draw, cancelled_at, state.index()))
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (draw, cancelled_at, index) =
        found.map_err(|refusal: Refusal| Problem::refused(refusal).for_path_resource())?;
    let draw = draw.ok_or_else(|| Problem::new(mpss_http::ErrorCode::DrawNotFound).for_path_resource())?;
    Ok(response::found(&body(product, draw, cancelled_at, index)))
}
