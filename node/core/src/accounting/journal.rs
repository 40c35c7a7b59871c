//! Reads clearing entries, CDRs and CDR file headers from this replica's journal, in constant memory.
//!
//! The state determines which record numbers exist. A read skips and counts the records in an accepted loss, and fails
//! at any other gap. Functions that take a [`JournalStore`] block, and need a journal that has caught up with that
//! state; [`read`] waits for that and for repairs, and runs them from async code.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use mpss_cluster::StreamStop;
use mpss_cluster::journal::{JournalError as StoreError, JournalLoss, JournalStore};
use mpss_domain::accounting::cdrs::{Cdr, CdrFile};
use mpss_domain::accounting::clearing::ClearingEntry;
use mpss_domain::accounting::clearing::memos::Memo;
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
    /// A record has not arrived yet, or is being repaired.
    #[error("this node's journal does not have a record yet")]
    Behind,
    /// No replica has a record.
    #[error("a record of the journal is lost on every replica")]
    Lost,
    /// The journal store failed.
    #[error("the journal cannot be read here: {0}")]
    Unreadable(String),
}

impl From<JournalError> for RequestError {
    fn from(error: JournalError) -> Self {
        if error == JournalError::Lost { Self::RecordLost } else { Self::Unavailable(error.to_string()) }
    }
}

impl From<StoreError> for JournalError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Missing => Self::Behind,
            StoreError::Lost => Self::Lost,
            StoreError::Io(error) => Self::Unreadable(error.to_string()),
        }
    }
}

/// Runs `work` on a separate thread. If a record is missing, runs it again each time the journal grows.
///
/// # Errors
/// [`RequestError::Unavailable`] if the record does not arrive within 5 s or the journal cannot be read;
/// [`RequestError::RecordLost`] if it is lost.
pub async fn read<R: Send + 'static>(
    context: &Context,
    work: impl Fn(&JournalStore) -> Result<R, JournalError> + Clone + Send + 'static,
) -> Result<R, RequestError> {
    read_at(context, context.replica.read(State::index), work).await
}

/// Like [`read`], for records up to log entry `index`. A busy journal always lags behind the current state.
///
/// # Errors
/// Same as [`read`].
pub async fn read_at<R: Send + 'static>(
    context: &Context,
    index: u64,
    work: impl Fn(&JournalStore) -> Result<R, JournalError> + Clone + Send + 'static,
) -> Result<R, RequestError> {
    let mut growth = context.replica.journal_store().watch();
    let mut timeout = context.env.clock.sleep(WAIT_TIMEOUT);
    loop {
        growth.borrow_and_update();
        let (journal, work) = (context.replica.journal_store().clone(), work.clone());
        // In a journal that lags, a record that is not written yet would look like part of an earlier loss.
        if journal.cursor() >= index {
            match context.on_thread("journal", move || work(&journal)).await? {
                Err(JournalError::Behind) => {}
                found => return Ok(found?),
            }
        }
        tokio::select! {
            biased;
            () = &mut timeout => return Err(JournalError::Behind.into()),
            changed = growth.changed() => changed.map_err(|_| JournalError::Behind)?,
        }
    }
}

/// Waits until this replica's journal has caught up with its current state.
pub(super) async fn catch_up(context: &Context) -> Result<(), RequestError> {
    read(context, |_| Ok(())).await
}

/// Calls `each` for the records of `stream` in `numbers`, in ascending order. Returns the number of records that were
/// skipped because they are in an accepted loss. Blocks.
///
/// # Errors
/// [`JournalError`] if another record is unreadable. `each` may already have been called for earlier records.
pub fn for_each_record(
    journal: &JournalStore,
    stream: u64,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(JournalRecord),
) -> Result<u64, JournalError> {
    let ((mut next, last), mut lost) = (numbers.into_inner(), 0);
    while next <= last {
        let wanted = CHUNK_RECORDS.min(last - next + 1);
        let part = journal.stream_part(stream, next, wanted as usize)?;
        match part.stop {
            StreamStop::Limit | StreamStop::EndAfterLoss { .. } => {}
            StreamStop::End { .. } | StreamStop::Gap => return Err(JournalError::Behind),
            StreamStop::Lost => return Err(JournalError::Lost),
        }
        lost += wanted - part.records.len() as u64;
        part.records.into_iter().for_each(&mut each);
        next += wanted;
    }
    Ok(lost)
}

/// Returns record `number` of `stream`, or `None` if it was never written. Blocks.
///
/// # Errors
/// [`JournalError`] if the record may be in a gap, including an accepted loss.
pub fn record(journal: &JournalStore, stream: u64, number: u64) -> Result<Option<JournalBody>, JournalError> {
    let mut part = journal.stream_part(stream, number, 1)?;
    match (part.records.pop(), part.stop) {
        (Some(record), _) => Ok(Some(record.body)),
        (None, StreamStop::End { .. }) => Ok(None),
        (None, StreamStop::Gap) => Err(JournalError::Behind),
        (None, _) => Err(JournalError::Lost),
    }
}

/// Calls `each` with the log time and contents of a counterparty's clearing entries in `numbers`.
/// Returns the number of lost ones. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn for_each_entry(
    journal: &JournalStore,
    counterparty: &Counterparty,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, ClearingEntry),
) -> Result<u64, JournalError> {
    for_each_record(journal, counterparty.key().0, numbers, |record| {
        if let JournalBody::Cleared(line) = record.body {
            each(record.at, *line);
        }
    })
}

/// Calls `each` with the log time and contents of the CDRs in `numbers`.
/// Returns the number of lost ones. Blocks.
///
/// # Errors
/// Same as [`for_each_record`].
pub fn for_each_cdr(
    journal: &JournalStore,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, Cdr),
) -> Result<u64, JournalError> {
    for_each_record(journal, CDRS, numbers, |record| {
        if let JournalBody::Charged(cdr) = record.body {
            each(record.at, *cdr);
        }
    })
}

/// Returns the header of a closed CDR file, regardless of its age. Blocks.
///
/// # Errors
/// Same as [`record`].
pub fn cdr_file(journal: &JournalStore, number: u64) -> Result<CdrFile, JournalError> {
    match record(journal, CDR_FILES, number)? {
        Some(JournalBody::CdrFileClosed(file)) => Ok(*file),
        _ => Err(JournalError::Behind),
    }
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
    let numbers = numbers_in(journal, stream, last, &(days.start().start()..days.end().next().start()))?;
    Ok(numbers.start..=numbers.end - 1)
}

/// Like [`numbers_of_days`], for any period. Lost records at either end are included if they may belong to it.
pub(crate) fn numbers_in(
    journal: &JournalStore,
    stream: u64,
    last: u64,
    period: &Range<LogTime>,
) -> Result<Range<u64>, JournalError> {
    let (gaps, health) = (journal.gaps(), journal.health());
    let (start, end) = (boundary(journal, stream, last, period.start)?, boundary(journal, stream, last, period.end)?);
    if !(start.is_empty() && end.is_empty()) && (health.missing_bytes > 0 || journal.gaps() != gaps) {
        return Err(JournalError::Behind);
    }
    let is_dated = |gap: &Range<u64>| health.losses.iter().any(|loss| loss.range.offsets.contains(&gap.start));
    let is_intact = gaps.iter().all(is_dated) && !health.losses.iter().any(|loss| overlaps(loss, period));
    Ok(if is_intact { start.end..end.start.max(start.end) } else { start.start..end.end })
}

/// Returns `true` if some of the lost records may have been written in `period`.
pub(super) fn overlaps(loss: &JournalLoss, period: &Range<LogTime>) -> bool {
    loss.range.previous.is_none_or(|(_, at)| at < period.end)
        && loss.range.next.is_none_or(|(_, at)| at >= period.start)
}

/// Returns the numbers after the last readable record before `time`, up to the next readable one or `last + 1`.
fn boundary(journal: &JournalStore, stream: u64, last: u64, time: LogTime) -> Result<Range<u64>, JournalError> {
    let mut low = 1;
    let mut high = last + 1;
    let mut readable = last + 1;
    while low < high {
        let middle = low + (high - low) / 2;
        match journal.first_intact(stream, middle..high)? {
            Some((number, at)) if at < time => low = number + 1,
            Some((number, _)) => (high, readable) = (middle, number),
            None => high = middle,
        }
    }
    Ok(low..readable)
}

/// Returns the number of a counterparty's last clearing entry, or 0 if it has none.
#[must_use]
pub fn last_entry(state: &State, counterparty: &Counterparty) -> u64 {
    state.party(counterparty).map_or(0, |party| party.last_entry)
}

/// Removes the first 1,024 of `numbers`, and returns these memos with their log times, except those in an accepted loss.
///
/// # Errors
/// Same as [`read`].
pub async fn next_memos(
    context: &Context,
    counterparty: &Counterparty,
    numbers: &mut RangeInclusive<u64>,
) -> Result<Vec<(LogTime, Memo)>, RequestError> {
    let stream = counterparty.memo_stream();
    let first = *numbers.start();
    let end = *numbers.end();
    let last = end.min(first + CHUNK_RECORDS - 1);
    *numbers = last + 1..=end;
    read(context, move |journal| {
        let mut memos = Vec::new();
        for_each_record(journal, stream, first..=last, |record| {
            if let JournalBody::MemoIssued(_, memo) = record.body {
                memos.push((record.at, *memo));
            }
        })?;
        Ok(memos)
    })
    .await
}

/// An async reader that returns a counterparty's clearing entries in chunks.
pub struct EntryReader {
    pub(super) context: Context,
    counterparty: Counterparty,
    numbers: RangeInclusive<u64>,
    days: Option<RangeInclusive<BusinessDay>>,
    /// A log index by which all the entries were written.
    index: u64,
    /// Number of entries skipped so far because they are in an accepted loss.
    pub lost: u64,
}

impl EntryReader {
    /// Creates a reader for the entries in `numbers`.
    #[must_use]
    pub fn numbered(context: &Context, counterparty: &Counterparty, numbers: RangeInclusive<u64>) -> Self {
        Self {
            context: context.clone(),
            counterparty: counterparty.clone(),
            numbers,
            days: None,
            index: context.replica.read(State::index),
            lost: 0,
        }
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

    /// Returns the number of remaining entries that are in an accepted loss. Reads nothing if the journal has no gap.
    ///
    /// # Errors
    /// Same as [`read`].
    pub async fn count_lost(&self) -> Result<u64, RequestError> {
        if self.context.replica.journal_store().gaps().is_empty() {
            return Ok(0);
        }
        let (stream, numbers) = (self.counterparty.key().0, self.numbers.clone());
        read_at(&self.context, self.index, move |journal| for_each_record(journal, stream, numbers.clone(), drop)).await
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
        let (mut lines, lost) = read_at(&self.context, self.index, move |journal| {
            let mut lines = Vec::new();
            for_each_entry(journal, &counterparty, first..=last, |at, line| lines.push((at, line)))
                .map(|lost| (lines, lost))
        })
        .await?;
        lines.retain(|(_, line)| self.days.as_ref().is_none_or(|days| days.contains(&line.day)));
        self.lost += lost;
        self.numbers = last + 1..=end;
        Ok(Some(lines))
    }
}

impl std::fmt::Debug for EntryReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EntryReader").field("numbers", &self.numbers).finish_non_exhaustive()
    }
}
