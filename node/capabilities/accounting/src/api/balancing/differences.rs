//! Reconciliation differences, with both sides' entries (accounting 3.5).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_core::accounting::differences::{Filter, resolutions_of};
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Resolution, Side};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::{DifferenceId, Msisdn, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead).forward_by_id::<DifferenceId>().unmasked(),
    ]
}

/// A difference between our books and a counterparty's (差错).
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Difference)]
struct DifferenceResponse<'a> {
    /// Id of the difference.
    #[schema(example = "D20260101120000000-44-00001")]
    difference_id: String,
    /// The counterparty.
    #[schema(example = "bank")]
    counterparty: String,
    /// Day of the file that revealed it, or of the call.
    #[schema(format = Date, example = "2026-11-23")]
    day: String,
    /// The run that last reported it.
    run_id: Option<String>,
    /// Its class, such as `theirs_only` (长款), `ours_only` (短款), `amount_differs` or `in_doubt`.
    #[schema(example = "theirs_only")]
    class: &'static str,
    /// `open`, `proposed`, `decided`, `needs_review` or `gone`.
    #[schema(example = "open")]
    status: &'static str,
    /// Our entry; null if we have none.
    ours: Option<DifferenceSide<'a>>,
    /// The counterparty's entry; null if it has none.
    theirs: Option<DifferenceSide<'a>>,
    /// The counterparty's amount less ours, in fen.
    fen: i64,
    /// Amount currently in suspense, in fen; positive for a credit.
    item_fen: i64,
    /// Time at which it was found.
    #[schema(format = DateTime)]
    since: String,
    /// Age in accounting days.
    age_days: u32,
    /// Outcome of a call in doubt: `unknown`, `done`, `not_done`, `declined` or `disputed`.
    #[schema(example = "unknown")]
    doubt_outcome: &'static str,
    /// The order concerned; its timeline is at /v1/orders/{id}.
    order_id: Option<String>,
    /// The subscriber concerned.
    #[schema(example = "189****5678")]
    msisdn_masked: Option<String>,
    /// The SP concerned.
    sp_id: Option<String>,
    /// The newest adjustment that resolves it.
    adjustment_id: Option<String>,
    /// Due date of a claim.
    #[schema(format = Date)]
    claim_due: Option<String>,
    /// For an unapplied entry of a custody statement, the normal way to clear it.
    #[serde(skip_serializing_if = "Option::is_none")]
    advice: Option<&'static str>,
    /// The resolutions that an adjustment can currently use. Cash application is not an adjustment.
    possible_resolutions: Vec<&'static str>,
    /// For an entry of a custody statement, the path to POST its allocations to. Prefer that to a write-off;
    /// /v1/open-items lists what it can pay.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "/v1/statement-entries/D20260101120000000-44-00001/allocations")]
    cash_application: Option<String>,
}

/// One side's entry.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DifferenceSide)]
struct DifferenceSide<'a> {
    /// Position among our entries, or line number in their file; 0 if there is none.
    line: u64,
    /// Kind, as written.
    kind: &'a str,
    /// Our id as written; may be empty.
    our_id: &'a str,
    /// Their id; may be empty.
    their_id: &'a str,
    /// Time according to this side.
    time: Option<String>,
    /// Amount in fen.
    amount_fen: i64,
    /// Fee in fen.
    fee_fen: i64,
    /// Status as written, or the phase of a call.
    status: &'a str,
    /// Day according to this side.
    day: Option<String>,
    /// Why it is unreadable or rejected, or a statement's remittance text; may be empty.
    note: &'a str,
}

impl<'a> DifferenceSide<'a> {
    fn of(side: &'a Side) -> Self {
        Self {
            line: side.line,
            kind: &side.kind,
            our_id: &side.our_id,
            their_id: &side.their_id,
            time: side.time.map(|time| mpss_formats::china_time(time).to_string()),
            amount_fen: side.amount.as_fen(),
            fee_fen: side.fee.as_fen(),
            status: &side.status,
            day: side.day.map(|day| day.to_string()),
            note: &side.note,
        }
    }
}

impl<'a> DifferenceResponse<'a> {
    fn of(state: &ProvinceState, row: &'a Difference) -> Self {
        Self {
            difference_id: row.id.to_string(),
            counterparty: row.counterparty.to_string(),
            day: row.day.to_string(),
            run_id: row.run.map(|id| id.to_string()),
            class: row.class.name(),
            status: row.status.name(),
            ours: row.ours.as_deref().map(DifferenceSide::of),
            theirs: row.theirs.as_deref().map(DifferenceSide::of),
            fen: row.fen.as_fen(),
            item_fen: row.item.as_fen(),
            since: row.since.to_string(),
            age_days: row.age_days(state.open_day()),
            doubt_outcome: row.doubt_outcome.name(),
            order_id: row.order.map(|id| id.to_string()),
            msisdn_masked: row.msisdn.map(Msisdn::masked),
            sp_id: row.sp.map(|id| id.to_string()),
            adjustment_id: row.adjustment.map(|id| id.to_string()),
            claim_due: row.claim_due.map(|day| day.to_string()),
advice: (state.statement_entry(row.id).is_some() && row.fen.as_fen() != 0 && !row.status.is_final()).then_some(
"Apply this entry: POST to cash_application. Return it if it is not ours. Write off only as a last resort.",
),
            possible_resolutions: resolutions_of(state, row).into_iter().map(Resolution::name).collect(),
            cash_application: state
                .statement_entry(row.id)
                .map(|entry| format!("/v1/statement-entries/{}/allocations", entry.id)),
        }
    }
}

/// A page of differences.
#[derive(Debug, Serialize, ToSchema)]
struct DifferencePage<'a> {
    /// Differences, oldest first.
    differences: Vec<DifferenceResponse<'a>>,
    /// Number of differences on all pages.
    total: usize,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List differences.
///
/// The CSV is not paged and has the empty columns `resolution` and `note`. Fill them in and send it to `/v1/difference-files`.
#[utoipa::path(
    get, path = "/v1/differences", tag = "accounting", operation_id = "list_differences",
    params(
        ("run_id" = Option<String>, Query, description = "Filter by run", example = "X20260101120000000-44-00001"),
        ("class" = Option<String>, Query, example = "theirs_only", description = "Filter by class: `unreadable`, `repeated_line`, `chargeback`, `unknown_order`, `undone_here`, `late_acceptance`, `theirs_only`, `status_differs`, `amount_differs`, `fee_differs`, `wrong_day`, `matched`, `waiting`, `ours_only`, `in_doubt` or `billing_rejected`; `matched` is a difference within the tolerance"),
        ("status" = Option<String>, Query, description = "Filter by status: `open`, `proposed`, `decided`, `needs_review` or `gone`", example = "open"),
        ("counterparty" = Option<String>, Query, description = "Filter by counterparty", example = "bank"),
        ("day" = Option<String>, Query, format = Date, description = "Filter by day", example = "2026-11-23"),
        ("format" = Option<String>, Query, description = "`json` or `csv`; defaults to the Accept header", example = "json"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page", example = "D20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "A page, or the file", content((DifferencePage<'_> = "application/json"), (String = "text/csv")))),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["run_id", "class", "status", "counterparty", "day", "format", "cursor", "limit"])?;
    let status = |name, value: &str| rows::by_name(name, value, &DifferenceStatus::ALL, DifferenceStatus::name);
    let filter = Filter {
        run: rows::optional(&query, "run_id", field::id)?,
        class: rows::optional(&query, "class", |name, value| rows::by_name(name, value, &Class::ALL, Class::name))?,
        status: rows::optional(&query, "status", status)?,
        counterparty: rows::optional(&query, "counterparty", field::id)?,
        day: rows::optional(&query, "day", rows::day)?,
    };
    let is_csv =
        rows::optional(&query, "format", |name, value| field::choice(name, value, &[("json", false), ("csv", true)]))?;
    let state = rows::newest(&api).await?;
    if filter.run.is_some_and(|run| state.run(run).is_none()) {
        return Err(Problem::refused(Refusal::RunNotFound).with_field("run_id"));
    }
    let all = filter.select(&state);
    let (page, next_cursor) = rows::page(&query, all.iter(), |row| row.id)?;
    if is_csv.unwrap_or_else(|| download::accepts_only(&call, "text/csv")) {
        return download::csv("differences", filter.csv(state.clone())).await;
    }
    let differences = page.into_iter().map(|row| DifferenceResponse::of(&state, row)).collect();
    Ok(response::found(&DifferencePage { differences, total: all.len(), next_cursor }))
}

/// Get a difference.
#[utoipa::path(
    get, path = "/v1/differences/{id}", tag = "accounting", operation_id = "get_difference",
    params(("id" = String, Path, description = "The difference", example = "D20260101120000000-44-00001")),
    responses((status = 200, description = "The difference", body = DifferenceResponse<'_>)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (DifferenceId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    let row = state.difference(id).ok_or_else(|| Problem::not_found(Refusal::DifferenceNotFound))?;
    Ok(response::found(&DifferenceResponse::of(&state, row)))
}
