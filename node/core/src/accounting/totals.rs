//! Reads the daily totals of a period: the journal for each day that has ended, and the state for the open day.

use std::ops::RangeInclusive;

use mpss_cluster::StreamStop;
use mpss_cluster::journal::JournalStore;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::statistics::totals::{DAY_TOTALS, DayTotals, Total, TotalKey};
use mpss_domain::{BusinessDay, RecordPosition, State};

use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

/// Calls `each` with the totals of `days` as of `state`, and the day on which their records were written. Returns `true`
/// if the totals of a day may be in an accepted loss.
///
/// # Errors
/// Same as [`journal::read`]. `each` may already have been called for earlier days.
pub async fn for_each(
    context: &Context,
    state: &State,
    days: RangeInclusive<BusinessDay>,
    each: &mut (dyn FnMut(BusinessDay, TotalKey, Total) + Send),
) -> Result<bool, RequestError> {
    let today = state.open_day();
    let mut is_incomplete = false;
    for day in (days.start().0.max(state.first_ledger_day().0)..today.0.min(days.end().0 + 1)).map(BusinessDay) {
        let totals = journal::read_at(context, state.index(), move |journal| of_day(journal, day)).await?;
        is_incomplete |= totals.is_none();
        totals.into_iter().flatten().for_each(|(key, total)| each(day, key, total));
    }
    if days.contains(&today) {
        state.open_totals().for_each(|(key, total)| each(today, *key, *total));
    }
    Ok(is_incomplete)
}

/// Returns the totals of a day that is cut, or `None` if they may be in an accepted loss. Blocks.
fn of_day(journal: &JournalStore, day: BusinessDay) -> Result<Option<Vec<(TotalKey, Total)>>, JournalError> {
    let mut part = journal.stream_part(DAY_TOTALS, day.0.into(), 1)?;
    match (part.records.pop().map(|record| (record.position, record.body)), part.stop) {
        (Some((position, JournalBody::DayTotalled(first))), _) => with_later_parts(journal, position, *first),
        (_, StreamStop::End { .. }) => Ok(Some(Vec::new())),
        (_, StreamStop::Limit | StreamStop::EndAfterLoss { .. }) => Ok(None),
        (_, StreamStop::Gap) => Err(JournalError::Behind),
        (_, StreamStop::Lost) => Err(JournalError::Lost),
    }
}

/// Returns the totals of `first`, which is at `position`, and of the parts after it, or `None` if one is lost. Blocks.
fn with_later_parts(
    journal: &JournalStore,
    position: RecordPosition,
    first: DayTotals,
) -> Result<Option<Vec<(TotalKey, Total)>>, JournalError> {
    let mut totals = first.totals;
    for later in first.part.later_positions(position) {
        match journal.get(later).map(|record| record.body).map_err(JournalError::from) {
            Ok(JournalBody::DayTotalled(part)) => totals.extend(part.totals),
            Ok(_) => return Err(JournalError::Unreadable(format!("another record replaces totals of {}", first.day))),
            Err(JournalError::Lost) => return Ok(None),
            Err(error) => return Err(error),
        }
    }
    Ok(Some(totals))
}
