//! Reconciliation runs (对账批次, accounting 3.4): the results of matching a counterparty's file for one day.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_client::{ImportedFileInfo, MatchProgress, RunResponse};
use mpss_core::accounting::local_state::Phase;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::{ImportedFile, Run, RunStatus};
use mpss_domain::base::ids::RunId;
use mpss_domain::{LogTime, Money, Refusal, State as ProvinceState};
use mpss_http::prefer::preference_applied;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::MatchPhase;
use serde::Serialize;
use utoipa::ToSchema;

use super::uploads::day_of;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, AccountingRead).unmasked(), route!(show, AccountingRead).unmasked()]
}

/// Default and maximum page size.
const PAGE: (usize, usize) = (200, 1_000);

/// A page of runs.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationPage)]
struct RunPage {
    /// Runs, oldest first.
    runs: Vec<RunResponse>,
    /// Value of `after` for the next page; null on the last page. A page that has one may be short or empty.
    next_after: Option<String>,
}

fn describe_file((file, at, by): &(ImportedFile, LogTime, String)) -> ImportedFileInfo {
    ImportedFileInfo {
        sha256: hex::encode(file.sha256),
        lines: file.lines,
        sum_fen: file.sum.as_fen(),
        layout: file.layout.to_string(),
        by: by.clone(),
        imported_at: at.into(),
    }
}

fn describe_run(api: &ApiState, state: &ProvinceState, run: &Run) -> RunResponse {
    let (status, lines) = (status_of(api, state, run), run.file().map_or(0, |file| file.lines));
    let progress = match (api.context.accounting.progress_of(run.id), status) {
        (_, RunStatus::Matched | RunStatus::Differs | RunStatus::Closed) => {
            MatchProgress { phase: MatchPhase::Done, done: lines, of: lines }
        }
        (Some(progress), _) => {
            let phase = match progress.phase {
                Phase::Reading => MatchPhase::Reading,
                Phase::Matching => MatchPhase::Matching,
                Phase::Recording => MatchPhase::Recording,
            };
            MatchProgress { phase, done: progress.done, of: progress.of }
        }
        (None, _) => MatchProgress { phase: MatchPhase::Waiting, done: 0, of: lines },
    };
    let (counts, result) = (state.run_counts(run), run.result.as_deref());
    RunResponse {
        run_id: run.id.into(),
        counterparty: (&run.counterparty).into(),
        day: run.day.into(),
        version: run.files.len(),
        status: status.into(),
        file: run.files.last().map(describe_file),
        dispute_file: run.dispute_files.last().map(describe_file),
        fees_fen: result.map_or(0, |result| result.fees.as_fen()),
        excess_fees_fen: result.map_or(0, |result| result.excess_fees.as_fen()),
        counts: counts.iter().map(|(class, count)| (class.name().to_owned(), count.lines)).collect(),
        sums_fen: counts.iter().map(|(class, count)| (class.name().to_owned(), count.sum.as_fen())).collect(),
        progress,
        posted: state.differences_of(run.id).any(|row| row.parked != Money::ZERO),
        parked_fen: state.differences_of(run.id).map(|row| row.item).sum::<Money>().as_fen(),
        no_agreement: result.is_some_and(|result| result.no_agreement),
        too_many_differences: result.is_some_and(|result| result.flooded),
        incomplete: result.and_then(|result| result.incomplete.then_some(true)),
    }
}

fn status_of(api: &ApiState, state: &ProvinceState, run: &Run) -> RunStatus {
    let is_read =
        || api.context.accounting.progress_of(run.id).is_some_and(|progress| progress.phase == Phase::Reading);
    match state.run_status(run) {
        RunStatus::Matching if is_read() => RunStatus::Reading,
        status => status,
    }
}

/// List reconciliation runs (对账批次).
#[utoipa::path(
    get, path = "/v1/reconciliations", tag = "accounting", operation_id = "list_reconciliations",
    params(
        ("day" = Option<values::Day>, Query, description = "Filter by day", example = "2026-11-23"),
        ("counterparty" = Option<values::Counterparty>, Query, description = "Filter by counterparty, such as `bank`", example = "bank"),
        ("status" = Option<values::RunStatus>, Query, description = "Status of a reconciliation run", example = "differs"),
        ("after" = Option<values::RunId>, Query, description = "Only runs after this one", example = "X20261124020000000-44-00001"),
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000, description = "Page size, 1 to 1000; default 200"),
    ),
    responses((status = 200, description = "A page", body = RunPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["day", "counterparty", "status", "after", "limit"])?;
    let day = query.get("day").map(day_of).transpose()?;
    let party: Option<Counterparty> =
        query.get("counterparty").map(|text| field::id("counterparty", text)).transpose()?;
    let status = query.value::<values::RunStatus>("status")?;
    let after: Option<RunId> = query.get("after").map(|text| field::id("after", text)).transpose()?;
    let limit = query.limit("limit", PAGE.0, PAGE.1)?;

    // Scan a copy, so that `apply` does not wait.
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    let indexed: Option<Vec<&Run>> = match (&party, day) {
        (Some(party), _) => Some(state.runs_of(party).collect()),
        (None, day) => day.map(|day| state.runs_of_days(day..=day)),
    };
    let rows: Box<dyn Iterator<Item = &Run>> = if let Some(mut runs) = indexed {
        runs.retain(|run| after < Some(run.id));
        runs.sort_by_key(|run| run.id);
        Box::new(runs.into_iter())
    } else {
        Box::new(state.runs_after(after))
    };
    let is_wanted = |run: &&Run| {
        day.is_none_or(|day| day == run.day)
            && party.as_ref().is_none_or(|party| *party == run.counterparty)
            && status.is_none_or(|status| status == status_of(&api, &state, run))
    };
    let (page, next_after) = cursor::scan_page(rows, limit, is_wanted, |run| run.id.to_string());
    let runs = page.into_iter().map(|run| describe_run(&api, &state, run)).collect();
    Ok(response::found(&RunPage { runs, next_after }))
}

/// Get a reconciliation run.
#[utoipa::path(
    get, path = "/v1/reconciliations/{run_id}", tag = "accounting", operation_id = "get_reconciliation",
    params(
        ("run_id" = values::RunId, Path, description = "Run id", example = "X20261124020000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N seconds (60 at most) until all runs of its counterparty are matched"),
    ),
    responses((status = 200, description = "The run", body = RunResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (id, context): (RunId, _) = (field::id("run_id", call.param("run_id"))?, &api.context);
    let missing = || Problem::refused(Refusal::RunNotFound).for_path_resource();
    let party = context.replica.read_linearizable(|state| Some(state.run(id)?.counterparty.clone())).await;
    let party = party.map_err(RequestError::from)?.ok_or_else(missing)?;
    let wait = call.begin_wait(&api);
    if let Some((wait, _)) = wait {
        // A file changes the results of the adjacent days, which are matched again after it.
        context
            .replica
            .wait_for(wait, move |state| state.runs_of(&party).all(|run| !state.is_to_match(run)).then_some(()))
            .await;
    }
    let state = context.replica.read(ProvinceState::clone);
    let run = state.run(id).ok_or_else(missing)?;
    let mut response = response::found(&describe_run(&api, &state, run));
    if let Some((wait, _)) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}
