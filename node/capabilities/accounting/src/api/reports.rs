//! Reports as CSV (accounting 7.1).

use std::sync::Arc;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_core::accounting::ledger::period::{Period, PeriodUnit};
use mpss_core::accounting::reports::{ALL_ACCOUNTS, REPORTS, Report, Scope};
use mpss_domain::Refusal;
use mpss_domain::base::time::IdError;
use mpss_http::query::Query;
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;
use utoipa::openapi::{ObjectBuilder, RefOr, Schema, Type};

use super::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked()]
}

/// Get a report.
///
/// Covers the responding node's province. A report whose data is no longer kept is refused as `period_not_retained`.
#[utoipa::path(
    get, path = "/v1/reports/{name}", tag = "accounting", operation_id = "get_report",
    params(
        ("name" = inline(ReportName), Path, example = "fees", description = "The report"),
        ("from" = Option<values::Day>, Query, description = "The first day; defaults to `to`", example = "2026-11-23"),
        ("to" = Option<values::Day>, Query, description = "The last day; defaults to today", example = "2026-11-24"),
        ("period" = Option<String>, Query, pattern = "^[0-9]{4}(-[0-9]{2}){0,2}$", description = "A year, month or day, in place of `from` and `to`", example = "2026-11"),
        ("by" = Option<values::PeriodUnit>, Query, description = "For the trial balance: separate rows for each `day`, `month` or `year`", example = "day"),
        ("account" = Option<String>, Query, description = "Required for the journal: an account of the trial balance, its name up to the colon, or `*` for all", example = "suspense"),
    ),
    responses((status = 200, description = "The report", body = String, content_type = "text/csv")),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["from", "to", "period", "by", "account"])?;
    let report = Report::named(call.param("name")).ok_or_else(|| {
        let names: Vec<_> = REPORTS.iter().map(|report| report.name).collect();
        Problem::field(ErrorCode::InvalidChoice, "name", format!("must be one of: {}", names.join(", ")))
    })?;
    for (parameter, only) in [("account", "journal"), ("by", "trial-balance")] {
        if query.get(parameter).is_some() && report.name != only {
            return Err(Problem::field(ErrorCode::ConflictingFields, parameter, format!("applies only to {only}")));
        }
    }
    let account = if report.name == "journal" { query.required("account")? } else { ALL_ACCOUNTS }.to_owned();
    let (unit, state) = (unit(&query)?, Arc::new(rows::newest(&api).await?));
    let Period { from, to } = period(&query, &state)?;
    if account != ALL_ACCOUNTS && !state.is_ledger_account(&account) {
        return Err(Problem::refused(Refusal::LedgerAccountUnknown).with_field("account"));
    }
    let parts = Box::pin(report.csv(&api.context, state, Scope { from, to, account, unit })).await?;
    download::csv(&format!("{}-{}-{from}-{to}", report.name, api.here()), parts).await
}

/// Parses `period`, or `from` and `to`. Returns the days up to today.
pub(super) fn period(query: &Query, state: &mpss_domain::State) -> Result<Period, Problem> {
    let (from, to) = (rows::optional(query, "from", rows::day)?, rows::optional(query, "to", rows::day)?);
    let period = match query.get("period") {
        Some(_) if from.or(to).is_some() => {
            return Err(Problem::field(ErrorCode::ConflictingFields, "period", "give either period, or from and to"));
        }
        Some(text) => text
            .parse::<Period>()
            .map_err(|IdError(reason)| Problem::field(ErrorCode::InvalidTime, "period", reason))?,
        None => {
            let to = to.unwrap_or(state.open_day());
            Period { from: from.unwrap_or(to), to }
        }
    };
    Ok(period.elapsed(state)?)
}

/// Parses `by`.
pub(super) fn unit(query: &Query) -> Result<Option<PeriodUnit>, Problem> {
    Ok(query.value::<values::PeriodUnit>("by")?.map(|unit| match unit {
        values::PeriodUnit::Day => PeriodUnit::Day,
        values::PeriodUnit::Month => PeriodUnit::Month,
        values::PeriodUnit::Year => PeriodUnit::Year,
    }))
}

/// The schema of the names of [`REPORTS`].
struct ReportName;

impl utoipa::ToSchema for ReportName {}

impl utoipa::PartialSchema for ReportName {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(REPORTS.iter().map(|report| report.name)))
            .into()
    }
}
