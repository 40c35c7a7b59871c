//! Fee sweeps (手续费结转, accounting 5.9).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::command::SweepFees;
use mpss_domain::{Command, Money};
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values::{Day, SweepConstraint};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(limits, AccountingRead).unmasked(), route!(sweep, FeeSweep)]
}

/// The limits of a fee sweep.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SweepLimits)]
struct SweepLimitsResponse {
    /// Income less costs and earlier sweeps, in fen; may be negative.
    earned_fen: i64,
    /// The company's own money in custody, in fen; 0 without recent, reconciled statements.
    surplus_fen: i64,
    /// Largest amount that can be swept, in fen.
    available_fen: i64,
    /// What limits a transfer of income to own funds.
    limited_by: SweepConstraint,
    /// The reason why no more is available, and the remedy.
    explanation: &'static str,
    /// The parts of `surplus_fen`; absent without recent, reconciled statements.
    #[serde(skip_serializing_if = "Option::is_none")]
    calculation: Option<SurplusCalculation>,
}

/// The surplus in fen: the balance and the money in transit, less the other amounts.
#[derive(Debug, Serialize, ToSchema)]
struct SurplusCalculation {
    /// Newest day for which statements confirm every balance.
    day: Day,
    /// Custody balance at the end of that day.
    balance_fen: i64,
    /// Client money at that time, including unpaid sweeps.
    client_fen: i64,
    /// Receivables that count as cover; none is overdue.
    in_transit_fen: i64,
    /// Net fees of the days whose money is in transit.
    uncollected_fees_fen: i64,
    /// Later sweeps, withdrawals and costs, and returned sweeps.
    spent_since_fen: i64,
}

/// Get the limits of a fee sweep.
#[utoipa::path(
    get, path = "/v1/fee-sweeps/limits", tag = "accounting", operation_id = "get_fee_sweep_limits",
    responses((status = 200, description = "The limits", body = SweepLimitsResponse)),
)]
async fn limits(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let current = rows::newest(&api).await?.sweep_limits();
    Ok(response::found(&SweepLimitsResponse {
        earned_fen: current.earned.as_fen(),
        surplus_fen: current.surplus.as_fen(),
        available_fen: current.available().as_fen(),
        limited_by: current.constraint().into(),
        explanation: current.constraint().explain().1,
        calculation: current.calculation.ok().map(|surplus| SurplusCalculation {
            day: surplus.day.into(),
            balance_fen: surplus.balance.as_fen(),
            client_fen: surplus.client.as_fen(),
            in_transit_fen: surplus.in_transit.as_fen(),
            uncollected_fees_fen: surplus.uncollected_fees.as_fen(),
            spent_since_fen: surplus.spent_since.as_fen(),
        }),
    }))
}

/// A request to transfer earned fees out of custody.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SweepFees)]
struct SweepFeesRequest {
    /// Amount in fen.
    #[schema(minimum = 1, maximum = 1000000000_u64, example = 714)]
    amount_fen: i64,
}

/// Sweep fee income.
///
/// After approval, the sweep is a settlement of the counterparty `own_funds`, and is instructed like any payout.
#[utoipa::path(
    post, path = "/v1/fee-sweeps", tag = "accounting", operation_id = "sweep_fees",
    request_body = SweepFeesRequest, responses(),
)]
async fn sweep(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    let request = call.json::<SweepFeesRequest>()?;
    let amount = Money::fen(field::within("amount_fen", request.amount_fen, 1..=Money::REQUEST_MAX.as_fen())?);
    mpss_api::submit::submit(&api, call.request(key, &request), Command::SweepFees(SweepFees { amount }), None).await
}
