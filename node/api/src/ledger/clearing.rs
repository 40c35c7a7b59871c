//! A province's postings against other provinces: the detail behind `due_to:` and `due_from:` in its trial balance.

use axum::extract::State;
use mpss_cluster::journal::JournalError;
use mpss_core::amount::Yuan;
use mpss_domain::accounting::balancing::Difference;
use mpss_domain::ledger::LedgerAccount;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{JournalRecord, LogTime, ProvinceId};
use mpss_http::validation::field::{self, AsString};
use mpss_http::{ErrorCode, Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::accounts::statement::{describe_reason, journal_cursor};
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(list, BooksRead)]
}

/// The number of journal records scanned for one page.
const RECORDS_MAX: usize = 5_000;

/// A page of postings against other provinces.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ClearingPostingPage)]
pub(crate) struct PostingPage {
    /// The postings, oldest first. A page may be empty although more follow.
    postings: Vec<ClearingPosting>,
    /// The cursor of the next page. At the end of the journal it points to future postings.
    #[schema(example = "7864320")]
    next_cursor: String,
    /// The log index up to which the pages so far are complete. Continue until it reaches `log_index` of the trial
    /// balance.
    log_index: u64,
}

/// One posting against another province.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ClearingPosting)]
pub(crate) struct ClearingPosting {
    /// Log time of the entry that booked it (RFC 3339), by the clock of this province.
    #[schema(value_type = String, format = DateTime)]
    at: AsString<LogTime>,
    /// The other province.
    #[schema(value_type = String, example = "51")]
    province: AsString<ProvinceId>,
    /// The order, transfer or award, or `positions:DAY`; the other province books it under the same reference.
    #[schema(example = "O20260101120000000-44-00001")]
    reference: String,
    /// Change of the claim on the other province, in yuan; negative for a debt.
    #[schema(value_type = String, example = "-12.30")]
    amount: Yuan,
    /// The log entry that booked it.
    log_index: u64,
}

impl ClearingPosting {
    /// Returns the record's posting against another province, if any.
    fn of(state: &mpss_domain::State, record: &JournalRecord) -> Option<Self> {
        let JournalBody::Posted { reason, postings, .. } = &record.body else { return None };
        let (province, amount) = postings.iter().find_map(|(account, amount)| match account {
            LedgerAccount::DueTo(province) | LedgerAccount::DueFrom(province) => Some((*province, *amount)),
            _ => None,
        })?;
        let reference = match *reason {
            PostingReason::Positions(day) => Some(format!("positions:{day}")),
            // A repair corresponds to the other province's posting under the original event's reference.
            PostingReason::Parked(id) => {
                Some(state.difference(id).and_then(repaired).unwrap_or_else(|| id.to_string()))
            }
            _ => describe_reason(reason)?.1,
        };
        Some(Self {
            at: AsString(record.at),
            province: AsString(province),
            reference: reference?,
            amount: Yuan(amount),
            log_index: record.position.index(),
        })
    }
}

/// List postings against other provinces.
///
/// For each reference, the amounts in this province and in the other one sum to zero once nothing is in flight.
#[utoipa::path(
    get, path = "/v1/clearing-postings", tag = "operation", operation_id = "list_clearing_postings",
    params(
        ("from" = Option<String>, Query, format = DateTime, description = "Not before this time (RFC 3339)", example = "2026-01-01T00:00:00+08:00"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
    ),
    responses((status = 200, description = "A page", body = PostingPage)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["from", "cursor"])?;
    let from = query.get("from").map(|text| field::time("from", text)).transpose()?.unwrap_or(LogTime(0));
    let journal = api.context.replica.journal_store();
    let first = match journal_cursor(&query)? {
        Some(cursor) => cursor,
        None => journal.position_before(from).map_err(unavailable)?,
    };
    let page = journal.page(first, RECORDS_MAX).map_err(unavailable)?;
    let state = api.context.replica.read(mpss_domain::State::clone);
    Ok(response::found(&PostingPage {
        postings: page
            .records
            .iter()
            .filter(|record| record.at >= from)
            .filter_map(|record| ClearingPosting::of(&state, record))
            .collect(),
        next_cursor: page.next.number().to_string(),
        log_index: page.next.index().saturating_sub(1),
    }))
}

fn repaired(difference: &Difference) -> Option<String> {
    let side = difference.ours.as_ref().or(difference.theirs.as_ref())?;
    Some(difference.order.map_or_else(|| side.our_id.clone(), |order| order.to_string()))
}

fn unavailable(error: JournalError) -> Problem {
    Problem::detailed(ErrorCode::Unavailable, error.to_string())
}
