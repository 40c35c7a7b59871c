//! An SP's own settlements and statements, on the signed SP API (accounting 5.5).

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::Counterparty;
use mpss_values as values;

use super::{ListParameters, SettlementPage, statements};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, Credential::Sp),
        route!(show, Credential::Sp),
        route!(show_day, Credential::Sp),
        route!(show_month, Credential::Sp),
    ]
}

/// List the SP's settlements.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/settlements", tag = "sp", operation_id = "sp_list_settlements", params(ListParameters),
    responses((status = 200, description = "A page", body = SettlementPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let counterparty = Counterparty::Sp(call.sp()?);
    super::page(&api, &call, &call.query(&["status", "cursor", "limit"])?, Some(counterparty)).await
}

/// Get the statement of a settlement of the SP.
///
/// Signed. The column `net_fen` sums to the payout, which is the last line.
#[utoipa::path(
    get, path = "/v1/sp/settlements/{id}/statement", tag = "sp", operation_id = "sp_get_settlement_statement",
    params(("id" = values::SettlementId, Path, description = "The settlement", example = "N20260101120000000-44-00001")),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (sp, _) = (call.sp()?, call.query(&[])?);
    statements::of_settlement(&api, call.id()?, Some(sp)).await
}

/// Get the SP's statement of a day.
///
/// Signed. Refused with `day_open` until the day is cut.
#[utoipa::path(
    get, path = "/v1/sp/statements/{day}", tag = "sp", operation_id = "sp_get_day_statement",
    params(("day" = values::Day, Path, description = "The accounting day, China time", example = "2026-11-23")),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_day(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (sp, _) = (call.sp()?, call.query(&[])?);
    statements::of_day(&api, &call, sp).await
}

/// Get the SP's statement of a month.
///
/// Signed. In Chinese and in yuan, for a spreadsheet: opening balance, entries, payments, closing balance, and the VAT
/// in the fees. The current month is provisional: it ends on the last day that is cut, and has no VAT.
#[utoipa::path(
    get, path = "/v1/sp/monthly-statements/{month}", tag = "sp", operation_id = "sp_get_monthly_statement",
    params(
        ("month" = values::Month, Path, description = "A calendar month of which a day is cut", example = "2026-11"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_month(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    statements::of_month(&api, &call, Counterparty::Sp(call.sp()?)).await
}
