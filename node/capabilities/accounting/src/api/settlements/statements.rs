//! Statements of settlements, days and months, as CSV (accounting 5.5).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_core::accounting::monthly_statement;
use mpss_core::accounting::statements::Statement;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{BusinessDay, Refusal, SettlementId, SpId};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show, AccountingRead | SpOwn).forward_by_id::<SettlementId>().unmasked(),
        route!(show_day, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
        route!(show_sp_month, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
        route!(show_month, AccountingRead).unmasked(),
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

/// A counterparty's statement of the month that the path names.
pub(super) async fn of_month(api: &ApiState, call: &ApiRequest, counterparty: Counterparty) -> HandlerResult {
    call.query(&[])?;
    let first_day: BusinessDay = format!("{}-01", call.param("month")).parse().map_err(|_| {
        Problem::field(ErrorCode::InvalidTime, "month", "a month is written as 2026-11")
            .in_chinese("请输入月份，如 2026-11")
    })?;
    let state = rows::newest(api).await?;
    state.check_counterparty(&counterparty).map_err(Problem::not_found)?;
    // A mistyped name must not look like a month without business.
    let is_known = matches!(counterparty, Counterparty::Sp(_))
        || state.party(&counterparty).is_some()
        || !state.agreement_versions(&counterparty).is_empty();
    if !counterparty.is_settled() || !is_known {
        return Err(Problem::not_found(Refusal::NoAgreement));
    }
    let parts = Box::pin(monthly_statement::csv(&api.context, &state, &counterparty, first_day)).await?;
    download::csv(&format!("statement-{}", first_day.month()), parts).await
}

/// Get the statement of a settlement.
///
/// Lists every entry, then the reserve and carried amounts, then `total`. The column `net_fen` sums to the payout.
#[utoipa::path(
    get, path = "/v1/settlements/{id}/statement", tag = "accounting", operation_id = "get_settlement_statement",
    params(("id" = values::SettlementId, Path, description = "The settlement", example = "N20260101120000000-44-00001")),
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
        ("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001"),
        ("day" = values::Day, Path, description = "An accounting day that is cut", example = "2026-11-23"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_day(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (sp, _): (SpId, _) = (call.id()?, call.query(&[])?);
    of_day(&api, &call, sp).await
}

/// Get an SP's statement of a month.
///
/// In Chinese and in yuan, for a spreadsheet: opening balance, entries, payments, closing balance, and the VAT
/// in the fees. The current month is provisional: it ends on the last day that is cut, and has no VAT.
#[utoipa::path(
    get, path = "/v1/sps/{id}/monthly-statements/{month}", tag = "accounting", operation_id = "get_sp_monthly_statement",
    params(
        ("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001"),
        ("month" = values::Month, Path, description = "A calendar month of which a day is cut", example = "2026-11"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_sp_month(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    of_month(&api, &call, Counterparty::Sp(call.id()?)).await
}

/// Get a channel's or agent's statement of a month.
///
/// In Chinese and in yuan, for a spreadsheet: opening balance, entries, payments, closing balance, and the VAT
/// in the fees. The current month is provisional: it ends on the last day that is cut, and has no VAT.
#[utoipa::path(
    get, path = "/v1/agreements/{counterparty}/monthly-statements/{month}", tag = "accounting", operation_id = "get_monthly_statement",
    params(
        ("counterparty" = values::Counterparty, Path, description = "The counterparty, such as `bank` or `sp:ID`", example = "bank"),
        ("month" = values::Month, Path, description = "A calendar month of which a day is cut", example = "2026-11"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_month(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    of_month(&api, &call, field::id("counterparty", call.param("counterparty"))?).await
}
