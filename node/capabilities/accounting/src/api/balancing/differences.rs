//! Reconciliation differences, with both sides' entries (accounting 3.5).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::download;
use mpss_core::accounting::differences::{Filter, resolutions_of};
use mpss_domain::accounting::balancing::{Difference, Side};
use mpss_domain::{DifferenceId, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{
    AdjustmentId, ChinaTimestamp, Counterparty, Day, DifferenceClass, DoubtOutcome, MaskedNumber, OrderId, RunId, SpId,
    Timestamp,
};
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
    difference_id: values::DifferenceId,
    /// The counterparty.
    counterparty: Counterparty,
    /// Day of the file that revealed it, or of the call.
    day: Day,
    /// The run that last reported it.
    run_id: Option<RunId>,
    /// Its class, such as `theirs_only` (长款), `ours_only` (短款), `amount_differs` or `in_doubt`.
    class: DifferenceClass,
    /// Status of a difference.
    status: values::DifferenceStatus,
    /// Our entry; null if we have none.
    ours: Option<DifferenceSide<'a>>,
    /// The counterparty's entry; null if it has none.
    theirs: Option<DifferenceSide<'a>>,
    /// The counterparty's amount less ours, in fen.
    fen: i64,
    /// Amount currently in suspense, in fen; positive for a credit.
    item_fen: i64,
    /// Time at which it was found.
    since: Timestamp,
    /// Age in accounting days.
    age_days: u32,
    /// Outcome of a call in doubt.
    doubt_outcome: DoubtOutcome,
    /// The order concerned; its timeline is at /v1/orders/{id}.
    order_id: Option<OrderId>,
    /// The subscriber concerned.
    msisdn_masked: Option<MaskedNumber>,
    /// The SP concerned.
    sp_id: Option<SpId>,
    /// The newest adjustment that resolves it.
    adjustment_id: Option<AdjustmentId>,
    /// Due date of a claim.
    claim_due: Option<Day>,
    /// For an unapplied entry of a custody statement, the normal way to clear it.
    #[serde(skip_serializing_if = "Option::is_none")]
    advice: Option<&'static str>,
    /// The resolutions that an adjustment can currently use. Cash application is not an adjustment.
    possible_resolutions: Vec<values::Resolution>,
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
    time: Option<ChinaTimestamp>,
    /// Amount in fen.
    amount_fen: i64,
    /// Fee in fen.
    fee_fen: i64,
    /// Status as written, or the phase of a call.
    status: &'a str,
    /// Day according to this side.
    day: Option<Day>,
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
            time: side.time.map(ChinaTimestamp),
            amount_fen: side.amount.as_fen(),
            fee_fen: side.fee.as_fen(),
            status: &side.status,
            day: side.day.map(Into::into),
            note: &side.note,
        }
    }
}

impl<'a> DifferenceResponse<'a> {
    fn of(state: &ProvinceState, row: &'a Difference) -> Self {
        Self {
            difference_id: row.id.into(),
            counterparty: (&row.counterparty).into(),
            day: row.day.into(),
            run_id: row.run.map(Into::into),
            class: row.class.into(),
            status: row.status.into(),
            ours: row.ours.as_deref().map(DifferenceSide::of),
            theirs: row.theirs.as_deref().map(DifferenceSide::of),
            fen: row.fen.as_fen(),
            item_fen: row.item.as_fen(),
            since: row.since.into(),
            age_days: row.age_days(state.open_day()),
            doubt_outcome: row.doubt_outcome.into(),
            order_id: row.order.map(Into::into),
            msisdn_masked: state.subscriber_of_difference(row).map(MaskedNumber::from),
            sp_id: row.sp.map(Into::into),
            adjustment_id: row.adjustment.map(Into::into),
            claim_due: row.claim_due.map(Into::into),
advice: (state.statement_entry(row.id).is_some() && row.fen.as_fen() != 0 && !row.status.is_final()).then_some(
"Apply this entry: POST to cash_application. Return it if it is not ours. Write off only as a last resort.",
),
            possible_resolutions: resolutions_of(state, row).into_iter().map(Into::into).collect(),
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
    /// Number of differences on all pages; null if that takes reading more than 100 000.
    total: Option<usize>,
    /// Cursor of the next page; absent on the last one. A page that has a cursor may be short or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List differences.
///
/// The CSV is not paged and has the empty columns `resolution` and `note`. Fill them in and send it to `/v1/difference-files`.
#[utoipa::path(
    get, path = "/v1/differences", tag = "accounting", operation_id = "list_differences",
    params(
        ("run_id" = Option<values::RunId>, Query, description = "Filter by run", example = "X20260101120000000-44-00001"),
        ("class" = Option<values::DifferenceClass>, Query, example = "theirs_only", description = "Filter by class; `matched` is a difference within the tolerance"),
        ("status" = Option<values::DifferenceStatus>, Query, description = "Filter by status", example = "open"),
        ("counterparty" = Option<values::Counterparty>, Query, description = "Filter by counterparty", example = "bank"),
        ("day" = Option<values::Day>, Query, description = "Filter by day", example = "2026-11-23"),
        ("format" = Option<values::ResponseFormat>, Query, description = "Format of a response; defaults to the Accept header", example = "json"),
        ("cursor" = Option<values::DifferenceId>, Query, description = "`next_cursor` of the previous page", example = "D20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "A page, or the file", content((DifferencePage<'_> = "application/json"), (String = "text/csv")))),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["run_id", "class", "status", "counterparty", "day", "format", "cursor", "limit"])?;
    let filter = Filter {
        run: rows::optional(&query, "run_id", field::id)?,
        class: query.value::<DifferenceClass>("class")?,
        status: query.value::<values::DifferenceStatus>("status")?,
        counterparty: rows::optional(&query, "counterparty", field::id)?,
        day: rows::optional(&query, "day", rows::day)?,
        is_unresolved: false,
    };
    let is_csv = query.value::<values::ResponseFormat>("format")?.map(|format| format == values::ResponseFormat::Csv);
    let state = rows::newest(&api).await?;
    if filter.run.is_some_and(|run| state.run(run).is_none()) {
        return Err(Problem::refused(Refusal::RunNotFound).with_field("run_id"));
    }
    let is_wanted = |row: &&Difference| filter.matches(row);
    let (page, next_cursor) =
        cursor::filtered_page(&query, |after| filter.candidates(&state, after), is_wanted, |row| row.id)?;
    if is_csv.unwrap_or_else(|| download::accepts_only(&call, "text/csv")) {
        return download::csv("differences", filter.csv(state.clone())).await;
    }
    let differences = page.into_iter().map(|row| DifferenceResponse::of(&state, row)).collect();
    let total = cursor::scan_count(filter.candidates(&state, None), is_wanted);
    Ok(response::found(&DifferencePage { differences, total, next_cursor }))
}

/// Get a difference.
#[utoipa::path(
    get, path = "/v1/differences/{id}", tag = "accounting", operation_id = "get_difference",
    params(("id" = values::DifferenceId, Path, description = "The difference", example = "D20260101120000000-44-00001")),
    responses((status = 200, description = "The difference", body = DifferenceResponse<'_>)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (DifferenceId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    let row = state.difference(id).ok_or_else(|| Problem::not_found(Refusal::DifferenceNotFound))?;
    Ok(response::found(&DifferenceResponse::of(&state, row)))
}
