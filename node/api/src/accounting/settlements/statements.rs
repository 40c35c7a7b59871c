//! Statements of settlements and of days, as CSV (accounting 5.5).

use axum::extract::State;
use mpss_core::accounting::statements::Statement;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{Refusal, SettlementId, SpId};
use mpss_http::Problem;

use crate::access::{Route, route};
use crate::accounting::{download, rows};
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show, AccountingRead | SpOwn).forward_by_id::<SettlementId>().unmasked(),
        route!(show_day, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
    ]
}

/// Returns the statement of settlement `id`. An SP as `reader` gets only its own.
pub(super) async fn of_settlement(api: &ApiState, id: SettlementId, reader: Option<SpId>) -> HandlerResult {
    let state = rows::newest(api).await?;
    let row = super::found(&state, id)?;
    if reader.is_some_and(|sp| row.counterparty != Counterparty::Sp(sp)) {
        return Err(Problem::not_found(Refusal::SettlementNotFound));
    }
    download::csv(&format!("statement-{id}"), Statement::of_settlement(&state, row).csv(&api.context)).await
}

/// An SP's statement of the day that the path names.
pub(super) async fn of_day(api: &ApiState, call: &ApiRequest, sp: SpId) -> HandlerResult {
    let (day, counterparty) = (rows::day("day", call.param("day"))?, Counterparty::Sp(sp));
    let state = rows::newest(api).await?;
    state.check_counterparty(&counterparty).map_err(Problem::not_found)?;
    // A partial statement would be mistaken for a complete one.
    if day >= state.open_day() {
        return Err(Refusal::DayOpen.into());
    }
    let statement = Statement::of_day(&api.context, &state, &counterparty, day).await?;
    download::csv(&format!("statement-{sp}-{day}"), statement.csv(&api.context)).await
}

/// Get the statement of a settlement.
///
/// Lists every entry, then the reserve and carried amounts, then `total`. The column `net_fen` sums to the payout.
#[utoipa::path(
    get, path = "/v1/settlements/{id}/statement", tag = "accounting", operation_id = "get_settlement_statement",
    params(("id" = String, Path, description = "The settlement", example = "N20260101120000000-44-00001")),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (SettlementId, _) = (call.id()?, call.query(&[])?);
    of_settlement(&api, id, None).await
}

/// Get an SP's statement of a day.
#[utoipa::path(
    get, path = "/v1/sps/{id}/statements/{day}", tag = "accounting", operation_id = "get_day_statement",
    params(
        ("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001"),
        ("day" = String, Path, format = Date, description = "An accounting day that is cut", example = "2026-11-23"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_day(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (sp, _): (SpId, _) = (call.id()?, call.query(&[])?);
    of_day(&api, &call, sp).await
}
