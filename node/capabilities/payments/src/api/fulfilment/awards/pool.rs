//! Prize pools, from which an SP's prizes are paid.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::MovePoolRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::{Command, Outcome, Refusal, SpId, command};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{PoolDirection, Yuan};
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, AwardRead).forward_by_id::<SpId>(), route!(move_money, PoolIn | PoolOut).forward_by_id::<SpId>()]
}

/// A prize pool.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PrizePool)]
pub(crate) struct PoolResponse {
    /// The SP that owns the pool.
    sp_id: values::SpId,
    /// Balance of the prize pool, in yuan.
    balance: Yuan,
    /// The log index at which this was read.
    log_index: u64,
}

/// Fund an SP's prize pool, or withdraw from it.
#[utoipa::path(
    post, path = "/v1/sps/{id}/prize-pool", tag = "awards", operation_id = "move_prize_pool",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = MovePoolRequest,
    responses((status = 200, description = "The new balance", body = PoolResponse)),
)]
pub(crate) async fn move_money(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, sp): (_, SpId) = (call.key()?, call.id()?);
    let input: MovePoolRequest = call.json()?;
    let amount = field::parse("amount", &input.amount)?;
    let out = field::parse("direction", &input.direction)? == PoolDirection::Out;
    let command = Command::FundPool(command::FundPool { sp, amount, out });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let Outcome::Pool { balance, .. } = reply.outcome else { return Err(unexpected(&reply)) };
    let body = PoolResponse { sp_id: sp.into(), balance: Yuan(balance), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Get the balance of an SP's prize pool.
#[utoipa::path(
    get, path = "/v1/sps/{id}/prize-pool", tag = "awards", operation_id = "get_prize_pool",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The pool", body = PoolResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let sp: SpId = call.id()?;
    let read = |state: &mpss_domain::State| {
        state.sp(sp).map(|_| PoolResponse {
            sp_id: sp.into(),
            balance: Yuan(state.prize_pool(sp)),
            log_index: state.index(),
        })
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or_else(|| Problem::refused(Refusal::SpNotFound).for_path_resource())?))
}
