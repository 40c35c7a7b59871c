//! Reads clearing entries, CDRs and CDR file headers from this replica's journal, in constant memory.
//!
//! The state determines which record numbers exist. A read returns all requested records or fails. Functions that take
//! a [`JournalStore`] block; [`read`] runs them from async code and waits for records that have not arrived yet.

use std::ops::RangeInclusive;
use std::time::Duration;

use mpss_cluster::journal::JournalStore;
use mpss_domain::accounting::cdrs::{Cdr, CdrFile};
use mpss_domain::accounting::clearing::ClearingEntry;
use mpss_domain::accounting::{CDR_FILES, CDRS, Counterparty};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, JournalRecord, LogTime, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Number of records read at a time.
const CHUNK_RECORDS: u64 = 1_024;
/// Timeout for records that are committed but not yet in this replica's journal.
const WAIT_TIMEOUT: Duration = Duration::from_secs(5);

/// An error reading journal records.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JournalError {
    /// The record with this number has not arrived yet, or is in a gap that is being refilled.
    #[error("this node's journal does not have record {0} yet")]
    Behind(u64),
    /// The journal store failed.
    #[error("the journal cannot be read here: {0}")]
    Unreadable(String),
}

impl From<JournalError> for RequestError {
    fn from(error: JournalError) -> Self {
        Self::Unavailable(error.to_string())
    }
}

/// Runs `work` on a separate thread. If a record is missing, runs it again each time the journal grows.
///
/// # Errors
/// [`RequestError::Unavailable`] if the record does not arrive within 5 s or the journal cannot be read.
pub async fn read<R: Send + 'static>(
    context: &Context,
    work: impl Fn(&JournalStore) -> Result<R, JournalError> + Clone + Send + 'static,
) -> Result<R, RequestError> {
    let mut growth = context.replica.journal_store().watch();
    let mut timeout = context.env.clock.sleep(WAIT_TIMEOUT);
    loop {
        growth.borrow_and_update();
        let (journal, work) = (context.replica.journal_store().clone(), work.clone());
        let missing = match context.on_thread("journal", move || work(&journal)).await? {
            Err(missing @ JournalError::Behind(_)) => missing,
            found => return Ok(found?),
        };
        tokio::select! {
            biased;
            () = &mut timeout => return Err(missing.into()),
            changed = growth.changed() => changed.map_err(|_| missing)?,
        }
    }
}

/// Waits until this replica's journal has record `number` of `stream`. Does not wait if `number` is 0.
///
/// # Errors
/// Same as [`read`].
pub async fn wait_for(context: &Context, stream: u64, number: u64) -> Result<(), RequestError> {
    read(context, move |journal| for_each_record(journal, stream, number.max(1)..=number, drop)).await
}

/// Calls `each` for the records of `stream` in `numbers`, in ascending order. Blocks.
///
/// # Errors
/// [`JournalError`] if a record is missing or unreadable. `each` may already have been called for earlier records.
pub fn for_each_record(
    journal: &JournalStore,
    stream: u64,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(JournalRecord),
) -> Result<(), JournalError> {
    let (mut next, last) = numbers.into_inner();
    while next <= last {
        let wanted = CHUNK_RECORDS.min(last - next + 1);
        let part = journal.stream_part(stream, next, wanted as usize);
        let records = part.map_err(|error| JournalError::Unreadable(error.to_string()))?.records;
        if (records.len() as u64) < wanted {
            return Err(JournalError::Behind(next + records.len() as u64));
        }
        records.into_iter().for_each(&mut each);
        next += wanted;
    }
    Ok(())
}

/// Calls `each` with the log time and contents of a counterparty's clearing entries in `numbers`. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn for_each_entry(
    journal: &JournalStore,
    counterparty: &Counterparty,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, ClearingEntry),
) -> Result<(), JournalError> {
    for_each_record(journal, counterparty.key().0, numbers, |record| {
        if let JournalBody::Cleared(line) = record.body {
            each(record.at, *line);
        }
    })
}

/// Calls `each` with the log time and contents of the CDRs in `numbers`. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn for_each_cdr(
    journal: &JournalStore,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, Cdr),
) -> Result<(), JournalError> {
    for_each_record(journal, CDRS, numbers, |record| {
        if let JournalBody::Charged(cdr) = record.body {
            each(record.at, *cdr);
        }
    })
}

/// Returns the header of a closed CDR file, regardless of its age. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn cdr_file(journal: &JournalStore, number: u64) -> Result<CdrFile, JournalError> {
    let mut found = None;
    for_each_record(journal, CDR_FILES, number..=number, |record| {
        if let JournalBody::CdrFileClosed(file) = record.body {
            found = Some(*file);
        }
    })?;
    found.ok_or(JournalError::Behind(number))
}

/// Returns the range, within `1..=last`, of the records of `stream` written on `days`. The range may be empty. Uses
/// binary search, because a stream is ordered by log time. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn numbers_of_days(
    journal: &JournalStore,
    stream: u64,
    last: u64,
    days: &RangeInclusive<BusinessDay>,
) -> Result<RangeInclusive<u64>, JournalError> {
    let first_from = |time| first_number_from(journal, stream, last, time);
    Ok(first_from(days.start().start())?..=first_from(days.end().next().start())? - 1)
}

/// Returns the number of the first record of `stream` at or after `time`, or `last + 1` if there is none. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn first_number_from(journal: &JournalStore, stream: u64, last: u64, time: LogTime) -> Result<u64, JournalError> {
    let (mut low, mut high) = (1, last + 1);
    while low < high {
        let middle = low + (high - low) / 2;
        for_each_record(journal, stream, middle..=middle, |record| {
            (low, high) = if record.at < time { (middle + 1, high) } else { (low, middle) };
        })?;
    }
    Ok(low)
}

/// Returns the number of a counterparty's last clearing entry, or 0 if it has none.
#[must_use]
pub fn last_entry(state: &State, counterparty: &Counterparty) -> u64 {
    state.party(counterparty).map_or(0, |party| party.last_entry)
}

/// An async reader that returns a counterparty's clearing entries in chunks.
pub struct EntryReader {
    pub(super) context: Context,
    counterparty: Counterparty,
    numbers: RangeInclusive<u64>,
    days: Option<RangeInclusive<BusinessDay>>,
}

impl EntryReader {
    /// Creates a reader for the entries in `numbers`.
    #[must_use]
    pub fn numbered(context: &Context, counterparty: &Counterparty, numbers: RangeInclusive<u64>) -> Self {
        Self { context: context.clone(), counterparty: counterparty.clone(), numbers, days: None }
    }

    /// Creates a reader for the entries whose `day` is in `days`, as of this replica's current state.
    ///
    /// # Errors
    /// Same as [`read`].
    pub async fn of_days(
        context: &Context,
        counterparty: &Counterparty,
        days: RangeInclusive<BusinessDay>,
    ) -> Result<Self, RequestError> {
        let (stream, last) = (counterparty.key().0, context.replica.read(|state| last_entry(state, counterparty)));
        let mut written_on = days.clone();
        let mut earliest = u64::MAX;
        if let Counterparty::Province(peer) = *counterparty {
            // The responding province assigns the day. Its clock may be ahead, and its response may arrive arbitrarily
            // late.
            context.replica.read(|state| {
                written_on = BusinessDay(days.start().0.saturating_sub(1))..=state.open_day();
                let known =
                    state.pair_days().filter(|(of, day, sums)| *of == peer && days.contains(day) && sums.entries.0 > 0);
                earliest = known.map(|(.., sums)| sums.entries.0).min().unwrap_or(u64::MAX);
            });
        }
        let numbers = read(context, move |journal| numbers_of_days(journal, stream, last, &written_on)).await?;
        Ok(Self {
            days: Some(days),
            ..Self::numbered(context, counterparty, earliest.min(*numbers.start())..=*numbers.end())
        })
    }

    /// Returns the next chunk of up to 1,024 entries with their log times, or `None` at the end. A chunk may be empty.
    ///
    /// # Errors
    /// Same as [`read`].
    pub async fn next_part(&mut self) -> Result<Option<Vec<(LogTime, ClearingEntry)>>, RequestError> {
        if self.numbers.is_empty() {
            return Ok(None);
        }
        let (first, end) = (*self.numbers.start(), *self.numbers.end());
        let (last, counterparty) = (end.min(first + CHUNK_RECORDS - 1), self.counterparty.clone());
        let mut lines = read(&self.context, move |journal| {
            let mut lines = Vec::new();
            for_each_entry(journal, &counterparty, first..=last, |at, line| lines.push((at, line))).map(|()| lines)
        })
        .await?;
        lines.retain(|(_, line)| self.days.as_ref().is_none_or(|days| days.contains(&line.day)));
        self.numbers = last + 1..=end;
        Ok(Some(lines))
    }
}

impl std::fmt::Debug for EntryReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EntryReader").field("numbers", &self.numbers).finish_non_exhaustive()
    }
}
