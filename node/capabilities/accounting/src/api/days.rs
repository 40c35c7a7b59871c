//! Accounting days with their checks and certificates (accounting 6.2, 6.4).

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::accounting::journal;
use mpss_core::accounting::ledger::balances;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::certificate_stream;
use mpss_domain::accounting::days::{Check, Day, DayStatus};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, Refusal};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{DayCheckId, ProvinceId};
use serde::Serialize;
use utoipa::ToSchema;

use super::positions::PairPosition;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, DayRead), route!(show, DayRead), route!(certificate, DayRead).unmasked()]
}

/// Status of an accounting day.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountingDayHead)]
struct DaySummary {
    /// The date in China.
    day: values::Day,
    /// Progress of the close of a business day. A day whose check fails stays `cut`.
    status: values::DayStatus,
    /// Index of its first log entry.
    first_index: u64,
    /// Index of its last log entry so far; less than `first_index` if it has none.
    last_index: u64,
    /// Checks K1 to K9; empty until the day is checked.
    checks: Vec<CheckResult>,
    /// SHA-256 of its certificate's payload, in hex.
    certificate_sha256: Option<String>,
}

/// One of the checks at the cut.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DayCheck)]
struct CheckResult {
    /// Check of the close of a business day.
    id: DayCheckId,
    /// Whether the check passes for every account.
    ok: bool,
    /// Figure according to the books, of the first failing account if there is one. K8 counts records, K9 overdue
    /// items.
    #[schema(value_type = i64)]
    books_fen: i128,
    /// The figure that it is compared with.
    #[schema(value_type = i64)]
    other_fen: i128,
    /// The failing or in-flight items; may be empty.
    detail: String,
}

/// An accounting day.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountingDay)]
struct DayResponse {
    #[serde(flatten)]
    summary: DaySummary,
    /// Trial balance at the cut, or now for the open day.
    accounts: Vec<AccountTotals>,
    /// The positions with other provinces that were posted with it.
    positions: Vec<PairPosition>,
    /// Provinces whose positions are deferred to a later day.
    deferred: Vec<String>,
    /// The first 1 000 events that only one of this province and a responding province had recorded.
    disagreements: Vec<Disagreement>,
}

/// One account at a cut.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DayAccount)]
struct AccountTotals {
    /// Its name in the trial balance.
    #[schema(example = "due_to:51")]
    account: String,
    /// Debit turnover since the beginning.
    #[schema(value_type = i64)]
    debit_fen: i128,
    /// Credit turnover since the beginning.
    #[schema(value_type = i64)]
    credit_fen: i128,
    /// Debit less credit.
    #[schema(value_type = i64)]
    balance_fen: i128,
}

/// An event on which two provinces have disagreed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DayDisagreement)]
struct Disagreement {
    /// The responding province.
    province: ProvinceId,
    /// The province that had recorded it, its kind, id and amount, and its resolution.
    detail: String,
}

/// The retained accounting days.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountingDays)]
struct DaysResponse {
    /// The open day, then the last 400, newest first.
    days: Vec<DaySummary>,
}

impl DaySummary {
    fn of(row: &Day) -> Self {
        let check = |check: &Check| CheckResult {
            id: format!("K{}", check.number).parse().expect("an open enumeration accepts any short name"),
            ok: check.ok,
            books_fen: check.books,
            other_fen: check.other,
            detail: check.detail.clone(),
        };
        Self {
            day: row.cut.day.into(),
            status: row.status.into(),
            first_index: row.cut.entries.0,
            last_index: row.cut.entries.1,
            checks: row.report.iter().flat_map(|report| &report.checks).map(check).collect(),
            certificate_sha256: row.certificate.map(hex::encode),
        }
    }

    fn open(state: &mpss_domain::State) -> Self {
        Self {
            day: state.open_day().into(),
            status: DayStatus::Open.into(),
            first_index: state.open_day_first_entry(),
            last_index: state.index(),
            checks: Vec::new(),
            certificate_sha256: None,
        }
    }
}

/// List accounting days.
#[utoipa::path(
    get, path = "/v1/accounting/days", tag = "accounting", operation_id = "list_accounting_days",
    responses((status = 200, description = "The days", body = DaysResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let state = view(&api, &call).await?;
    let mut days: Vec<_> = state.days().map(DaySummary::of).chain([DaySummary::open(&state)]).collect();
    days.reverse();
    Ok(response::found(&DaysResponse { days }))
}

/// Get an accounting day.
///
/// Returns the day of the responding node's province. A day that has not begun is refused as `day_open`.
#[utoipa::path(
    get, path = "/v1/accounting/days/{day}", tag = "accounting", operation_id = "get_accounting_day",
    params(("day" = values::Day, Path, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The day", body = DayResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    let row = state.day(day);
    let summary = if day == state.open_day() { Some(DaySummary::open(&state)) } else { row.map(DaySummary::of) };
    let summary = summary.ok_or_else(|| {
        missing_day(&state, day, "the day is unknown or no longer retained; use /v1/reports/trial-balance")
    })?;
    let accounts = balances::at(&api.context, &state, day).await?.into_iter().map(|line| AccountTotals {
        account: line.name,
        debit_fen: line.debit,
        credit_fen: line.credit,
        balance_fen: line.debit - line.credit,
    });
    let disagreements = row.iter().flat_map(|row| &row.disagreements);
    Ok(response::found(&DayResponse {
        summary,
        accounts: accounts.collect(),
        positions: row.iter().flat_map(|row| &row.positions).map(PairPosition::of).collect(),
        deferred: row.iter().flat_map(|row| &row.deferred).map(ToString::to_string).collect(),
        disagreements: disagreements
            .map(|(peer, detail)| Disagreement { province: peer.into(), detail: detail.clone() })
            .collect(),
    }))
}

/// Get the certificate of a day.
///
/// A JWS (RFC 7515) in general JSON serialisation, signed with `EdDSA` by the key in `GET /v1/keys` and countersigned
/// by the national platform. Its bytes never change. 404 until the day is certified. `mpss finance verify-close` checks it
/// offline.
#[utoipa::path(
    get, path = "/v1/accounting/days/{day}/certificate", tag = "accounting", operation_id = "get_day_certificate",
    params(("day" = values::Day, Path, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The JWS", body = Object, content_type = "application/json")),
)]
async fn certificate(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    // The journal retains certificates longer than the state retains days.
    let may_exist = state.day(day).map_or(day < state.open_day(), |row| row.status == DayStatus::Certified);
    let found = match may_exist {
        true => {
            journal::read(&api.context, move |journal| journal::record(journal, certificate_stream(day), 1)).await?
        }
        false => None,
    };
    match found {
        Some(JournalBody::DayCertified(_, jws)) => Ok(([(CONTENT_TYPE, "application/json")], jws).into_response()),
        _ => Err(missing_day(&state, day, "the day is not certified")),
    }
}

/// Rejects query parameters and returns the state by a linearizable read.
pub(super) async fn view(api: &ApiState, call: &ApiRequest) -> Result<mpss_domain::State, Problem> {
    call.query(&[])?;
    Ok(api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?)
}

pub(super) fn day_in_path(call: &ApiRequest) -> Result<BusinessDay, Problem> {
    call.param("day").parse().map_err(|_| Problem::field(ErrorCode::InvalidTime, "day", "a date such as 2026-11-23"))
}

/// Returns `day_open` for a day that is not cut yet, and otherwise a 404.
pub(super) fn missing_day(state: &mpss_domain::State, day: BusinessDay, reason: &'static str) -> Problem {
    if day >= state.open_day() {
        Problem::refused(Refusal::DayOpen)
    } else {
        Problem::detailed(ErrorCode::UnknownRoute, reason)
    }
}
