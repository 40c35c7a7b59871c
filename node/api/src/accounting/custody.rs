//! Client money against the custody account (备付金, accounting 6.5).

use axum::extract::State;
use mpss_domain::Money;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

use super::days::{day_in_path, not_there, view};
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DayRead).unmasked()]
}

/// Client money at a cut, and its cover.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Custody)]
struct CustodyBody {
    /// The date in China.
    #[schema(example = "2026-11-23")]
    day: String,
    /// What we hold for others.
    client_fen: i64,
    /// Closing balance of the day's statement; `null` without one.
    balance_fen: Option<i64>,
    /// What counterparties have collected for us and is not overdue.
    due_fen: i64,
    /// By the balance alone: `passed`, `failed`, or `unknown` without a statement.
    #[schema(example = "passed")]
    strict: &'static str,
    /// The same, counting `due_fen`.
    #[schema(example = "passed")]
    with_due: &'static str,
    /// The fifty largest, the overdue ones first.
    receivables: Vec<ReceivableBody>,
}

/// Money that a counterparty has not paid in yet.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyReceivable)]
struct ReceivableBody {
    /// The party that has collected the money and not paid it in yet.
    #[schema(example = "bank")]
    counterparty: String,
    /// The amount.
    fen: i64,
    /// The oldest day of it.
    #[schema(example = "2026-11-23")]
    since: String,
    /// True when its day of payment is over.
    overdue: bool,
}

/// Get the custody figures of a day.
///
/// Refused as `day_open` until the day is cut.
#[utoipa::path(
    get, path = "/v1/custody/{day}", tag = "accounting", operation_id = "show_custody",
    params(("day" = String, Path, format = Date, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The figures", body = CustodyBody)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    let custody = state.custody(day).ok_or_else(|| not_there(&state, day, "no such day is kept"))?;
    let receivables = custody.money.receivables.iter().map(|row| ReceivableBody {
        counterparty: row.counterparty.to_string(),
        fen: row.amount.as_fen(),
        since: row.since.to_string(),
        overdue: row.overdue,
    });
    Ok(response::found(&CustodyBody {
        day: day.to_string(),
        client_fen: custody.money.client.as_fen(),
        balance_fen: custody.balance.map(Money::as_fen),
        due_fen: custody.money.due.as_fen(),
        strict: custody.strict.name(),
        with_due: custody.with_due.name(),
        receivables: receivables.collect(),
    }))
}
