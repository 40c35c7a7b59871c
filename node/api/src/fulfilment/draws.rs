//! Lottery draws (期次) and their closing times (product specification §3).

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::DrawId;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::{LogTime, ProductId, Refusal, State as ProvinceState, Verb, command};
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::json::Str;
use mpss_http::{Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(set, DrawSet).forward_by_id::<ProductId>().unmasked(),
        route!(show, CatalogueRead).forward_by_id::<ProductId>(),
        route!(cancel, DrawCancel).forward_by_id::<ProductId>().unmasked(),
    ]
}

/// A request to open a draw.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetDraw)]
pub(crate) struct DrawAsk<'a> {
    /// The SP's id of the draw.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "26130")]
    draw_id: Str<'a>,
    /// The time from which bets are refused.
    #[serde(borrow)]
    #[schema(value_type = String, format = DateTime)]
    closes_at: Str<'a>,
}

/// A draw.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Draw)]
pub(crate) struct DrawBody {
    /// The lottery.
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    product_id: Shown<ProductId>,
    /// The SP's id of the draw.
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "26130")]
    draw_id: Shown<DrawId>,
    /// The time from which bets are refused.
    #[schema(value_type = String, format = DateTime)]
    closes_at: Shown<LogTime>,
    /// The time of cancellation, after which all bets are refunded.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    cancelled_at: Option<Shown<LogTime>>,
    /// The log index at which this was read.
    log_index: u64,
}

fn body(product: ProductId, draw: Draw, cancelled_at: Option<LogTime>, log_index: u64) -> DrawBody {
    DrawBody {
        product_id: Shown(product),
        draw_id: Shown(draw.id),
        closes_at: Shown(draw.closes_at),
        cancelled_at: cancelled_at.map(Shown),
        log_index,
    }
}

/// Open a lottery draw (期次).
///
/// New bets belong to this draw until it closes. Sending the same draw again changes its closing time.
#[utoipa::path(
    put, path = "/v1/products/{id}/draw", tag = "catalogue", operation_id = "set_draw",
    params(("id" = String, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    request_body = DrawAsk<'_>,
    responses((status = 200, description = "Open", body = DrawBody)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    let ask: DrawAsk<'_> = call.json()?;
    let draw = Draw {
        id: field::id("draw_id", ask.draw_id.as_str())?,
        closes_at: field::time("closes_at", ask.closes_at.as_str())?,
    };
    let verb = Verb::SetDraw(command::SetDraw { product, draw });
    let reply = api.propose(call.request(key, &ask), verb).await.map_err(of_part)?;
    Ok(response::changed(StatusCode::OK, &body(product, draw, None, reply.index), &reply))
}

fn of_part(problem: Problem) -> Problem {
    if problem.code() == "draw_in_past" { problem.blaming("closes_at") } else { problem.of_path() }
}

/// Cancellation of a draw.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CancelDraw)]
pub(crate) struct CancelAsk<'a> {
    /// The SP's id of the draw, which may be open or closed.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "26130")]
    draw_id: Str<'a>,
}

/// A draw that was cancelled.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CancelledDraw)]
pub(crate) struct CancelledBody {
    /// The lottery.
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    product_id: Shown<ProductId>,
    /// The SP's id of the draw.
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "26130")]
    draw_id: Shown<DrawId>,
    /// Position in the province's log.
    log_index: u64,
}

/// Cancel a lottery draw.
///
/// New bets are refused, and all bets without an award are refunded within seconds. After a draw has closed, this is
/// the only way to return a stake.
#[utoipa::path(
    post, path = "/v1/products/{id}/draw/cancel", tag = "catalogue", operation_id = "cancel_draw",
    params(("id" = String, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    request_body = CancelAsk<'_>,
    responses((status = 200, description = "Cancelled", body = CancelledBody)),
)]
pub(crate) async fn cancel(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, product): (_, ProductId) = (call.key()?, call.id()?);
    let ask: CancelAsk<'_> = call.json()?;
    let draw: DrawId = field::id("draw_id", ask.draw_id.as_str())?;
    let verb = Verb::CancelDraw(command::CancelDraw { product, draw });
    let reply = api.propose(call.request(key, &ask), verb).await.map_err(Problem::of_path)?;
    let body = CancelledBody { product_id: Shown(product), draw_id: Shown(draw), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Get the latest draw of a lottery.
///
/// It may have closed.
#[utoipa::path(
    get, path = "/v1/products/{id}/draw", tag = "catalogue", operation_id = "show_draw",
    params(("id" = String, Path, description = "The lottery", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "The draw", body = DrawBody)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let product: ProductId = call.id()?;
    let look = |state: &ProvinceState| {
        state.product(product).ok_or(Refusal::ProductNotFound)?;
        let draw = state.draw_of_product(product);
        let record = draw.and_then(|draw| state.draw_record(product, draw.id));
        let cancelled_at = record.and_then(|record| record.cancelled.as_ref()).map(|cancelled| cancelled.at);
        Ok((draw, cancelled_at, state.index()))
    };
    let found = api.context.replica.read_linearizable(look).await.map_err(RequestError::from)?;
    let (draw, cancelled_at, index) = found.map_err(|refusal: Refusal| Problem::refused(refusal).of_path())?;
    let draw = draw.ok_or_else(|| Problem::edge(mpss_http::EdgeCode::DrawNotFound).of_path())?;
    Ok(response::found(&body(product, draw, cancelled_at, index)))
}
