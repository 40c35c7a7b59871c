//! Coverage of client money by the custody account (备付金, accounting 6.5).

use axum::extract::State;
use mpss_domain::Money;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

use super::days::{day_in_path, missing_day, view};
use crate::access::{Route, route};
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DayRead).unmasked()]
}

/// Client money at a day cut, and its coverage.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Custody)]
struct CustodyResponse {
    /// The date in China.
    #[schema(example = "2026-11-23")]
    day: String,
    /// Money held for clients, in fen.
    client_fen: i64,
    /// Closing balance of the day's statement; `null` without one.
    balance_fen: Option<i64>,
    /// Money that counterparties have collected for us and that is not overdue, in fen.
    due_fen: i64,
    /// Result of the check against the balance alone: `passed`, `failed`, or `unknown` without a statement.
    #[schema(example = "passed")]
    strict: &'static str,
    /// Result of the check against the balance plus `due_fen`.
    #[schema(example = "passed")]
    with_due: &'static str,
    /// The 50 largest receivables, overdue ones first.
    receivables: Vec<Receivable>,
}

/// Money that a counterparty has not paid in yet.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyReceivable)]
struct Receivable {
    /// The party that has collected the money and not paid it in yet.
    #[schema(example = "bank")]
    counterparty: String,
    /// Amount in fen.
    fen: i64,
    /// Day of the oldest unpaid entry.
    #[schema(example = "2026-11-23")]
    since: String,
    /// Whether its due date has passed.
    overdue: bool,
}

/// Get the custody figures of a day.
///
/// Refused as `day_open` until the day is cut.
#[utoipa::path(
    get, path = "/v1/custody/{day}", tag = "accounting", operation_id = "get_custody",
    params(("day" = String, Path, format = Date, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The figures", body = CustodyResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    let custody =
        state.custody(day).ok_or_else(|| missing_day(&state, day, "the day is unknown or no longer retained"))?;
    let receivables = custody.money.receivables.iter().map(|row| Receivable {
        counterparty: row.counterparty.to_string(),
        fen: row.amount.as_fen(),
        since: row.since.to_string(),
        overdue: row.overdue,
    });
    Ok(response::found(&CustodyResponse {
        day: day.to_string(),
        client_fen: custody.money.client.as_fen(),
        balance_fen: custody.balance.map(Money::as_fen),
        due_fen: custody.money.due.as_fen(),
        strict: custody.strict.name(),
        with_due: custody.with_due.name(),
        receivables: receivables.collect(),
    }))
}
