//! Reads lines, charging records and the headers of CDR files from this replica's journal, in constant memory.
//!
//! The state says which numbers there are. A read gives all of them or fails: it is never short. The functions that take a
//! [`History`] block, and are for long work; [`read`] runs them from async code and waits for what has not arrived yet.

use std::ops::RangeInclusive;
use std::time::Duration;

use mpss_cluster::history::History;
use mpss_domain::accounting::cdrs::{Cdr, CdrFile};
use mpss_domain::accounting::lines::ClearingLine;
use mpss_domain::accounting::{CDR_FILES, CDRS, Counterparty};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, JournalRecord, LogTime, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Records that are held at once.
const PART: u64 = 1_024;
/// Time to wait for records that are decided, and not in this replica's journal yet.
const WAIT: Duration = Duration::from_secs(5);

/// Why records can not be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JournalError {
    /// The record of this number has not arrived yet, or is in a gap that is being refilled.
    #[error("this node's journal does not have record {0} yet")]
    NotYet(u64),
    /// The store has failed.
    #[error("the journal cannot be read here: {0}")]
    Unreadable(String),
}

impl From<JournalError> for RequestError {
    fn from(error: JournalError) -> Self {
        Self::Unavailable(error.to_string())
    }
}

/// Runs `work` on a thread of its own, and again whenever the journal has grown while it lacks a record.
///
/// # Errors
/// [`RequestError::Unavailable`] when the record does not come within seconds, or the journal can not be read.
pub async fn read<R: Send + 'static>(
    context: &Context,
    work: impl Fn(&History) -> Result<R, JournalError> + Clone + Send + 'static,
) -> Result<R, RequestError> {
    let mut fed = context.replica.history().watch();
    let mut over = context.seams.clock.sleep(WAIT);
    loop {
        fed.borrow_and_update();
        let (history, work) = (context.replica.history().clone(), work.clone());
        let lacking = match context.on_thread("journal", move || work(&history)).await? {
            Err(lacking @ JournalError::NotYet(_)) => lacking,
            found => return Ok(found?),
        };
        tokio::select! {
            biased;
            () = &mut over => return Err(lacking.into()),
            changed = fed.changed() => changed.map_err(|_| lacking)?,
        }
    }
}

/// Waits until this replica's journal has record `number` of `stream`, so that long work finds it; 0 is always there.
///
/// # Errors
/// As [`read`].
pub async fn wait_for(context: &Context, stream: u64, number: u64) -> Result<(), RequestError> {
    read(context, move |history| each_record(history, stream, number.max(1)..=number, drop)).await
}

/// Hands over the records of `stream` with these numbers, ascending. Blocks.
///
/// # Errors
/// See [`JournalError`]; some may have been handed over by then.
pub fn each_record(
    history: &History,
    stream: u64,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(JournalRecord),
) -> Result<(), JournalError> {
    let (mut next, last) = numbers.into_inner();
    while next <= last {
        let wanted = PART.min(last - next + 1);
        let part = history.stream_part(stream, next, wanted as usize);
        let records = part.map_err(|error| JournalError::Unreadable(error.to_string()))?.records;
        if (records.len() as u64) < wanted {
            return Err(JournalError::NotYet(next + records.len() as u64));
        }
        records.into_iter().for_each(&mut each);
        next += wanted;
    }
    Ok(())
}

/// Hands over a counterparty's lines with these numbers, each with its log time. Blocks.
///
/// # Errors
/// As [`each_record`].
pub fn each_line(
    history: &History,
    counterparty: &Counterparty,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, ClearingLine),
) -> Result<(), JournalError> {
    each_record(history, counterparty.key().0, numbers, |record| {
        if let JournalBody::Cleared(line) = record.body {
            each(record.at, *line);
        }
    })
}

/// Hands over the charging records with these numbers, each with its log time. Blocks.
///
/// # Errors
/// As [`each_record`].
pub fn each_cdr(
    history: &History,
    numbers: RangeInclusive<u64>,
    mut each: impl FnMut(LogTime, Cdr),
) -> Result<(), JournalError> {
    each_record(history, CDRS, numbers, |record| {
        if let JournalBody::Charged(cdr) = record.body {
            each(record.at, *cdr);
        }
    })
}

/// The header of a closed CDR file, however old. Blocks.
///
/// # Errors
/// As [`each_record`].
pub fn cdr_file(history: &History, number: u64) -> Result<CdrFile, JournalError> {
    let mut found = None;
    each_record(history, CDR_FILES, number..=number, |record| {
        if let JournalBody::CdrFileClosed(file) = record.body {
            found = Some(*file);
        }
    })?;
    found.ok_or(JournalError::NotYet(number))
}

/// The numbers, of 1 to `last`, of the records of `stream` that were written on `days`; empty without any. A stream is in
/// the order of log time, so this takes a few dozen reads. Blocks.
///
/// # Errors
/// As [`each_record`].
pub fn numbers_of_days(
    history: &History,
    stream: u64,
    last: u64,
    days: &RangeInclusive<BusinessDay>,
) -> Result<RangeInclusive<u64>, JournalError> {
    let first_from = |time| first_number_from(history, stream, last, time);
    Ok(first_from(days.start().start())?..=first_from(days.end().next().start())? - 1)
}

/// The number of the first record of `stream` from `time` on; `last + 1` when none up to `last` is. Blocks.
///
/// # Errors
/// As [`each_record`].
pub fn first_number_from(history: &History, stream: u64, last: u64, time: LogTime) -> Result<u64, JournalError> {
    let (mut low, mut high) = (1, last + 1);
    while low < high {
        let middle = low + (high - low) / 2;
        each_record(history, stream, middle..=middle, |record| {
            (low, high) = if record.at < time { (middle + 1, high) } else { (low, middle) };
        })?;
    }
    Ok(low)
}

/// Number of a counterparty's last line; 0 without any.
#[must_use]
pub fn last_line(state: &State, counterparty: &Counterparty) -> u64 {
    state.party(counterparty).map_or(0, |party| party.last_line)
}

/// A counterparty's lines, read part by part from async code.
pub struct Lines {
    pub(super) context: Context,
    counterparty: Counterparty,
    numbers: RangeInclusive<u64>,
    days: Option<RangeInclusive<BusinessDay>>,
}

impl Lines {
    /// The lines with these numbers.
    #[must_use]
    pub fn numbered(context: &Context, counterparty: &Counterparty, numbers: RangeInclusive<u64>) -> Self {
        Self { context: context.clone(), counterparty: counterparty.clone(), numbers, days: None }
    }

    /// The lines whose `day` is one of `days`, as far as this replica's state knows them now.
    ///
    /// # Errors
    /// As [`read`].
    pub async fn of_days(
        context: &Context,
        counterparty: &Counterparty,
        days: RangeInclusive<BusinessDay>,
    ) -> Result<Self, RequestError> {
        let (stream, last) = (counterparty.key().0, context.replica.read(|state| last_line(state, counterparty)));
        let mut written_on = days.clone();
        let mut earliest = u64::MAX;
        if let Counterparty::Province(peer) = *counterparty {
            // The asked province names the day: its clock may be ahead, and its answer may come any time later.
            context.replica.read(|state| {
                written_on = BusinessDay(days.start().0.saturating_sub(1))..=state.open_day();
                let known =
                    state.pair_days().filter(|(of, day, sums)| *of == peer && days.contains(day) && sums.lines.0 > 0);
                earliest = known.map(|(.., sums)| sums.lines.0).min().unwrap_or(u64::MAX);
            });
        }
        let numbers = read(context, move |history| numbers_of_days(history, stream, last, &written_on)).await?;
        Ok(Self {
            days: Some(days),
            ..Self::numbered(context, counterparty, earliest.min(*numbers.start())..=*numbers.end())
        })
    }

    /// The next thousand, ascending, each with its log time; `None` behind the last. A part may be empty.
    ///
    /// # Errors
    /// As [`read`].
    pub async fn next_part(&mut self) -> Result<Option<Vec<(LogTime, ClearingLine)>>, RequestError> {
        if self.numbers.is_empty() {
            return Ok(None);
        }
        let (first, end) = (*self.numbers.start(), *self.numbers.end());
        let (last, counterparty) = (end.min(first + PART - 1), self.counterparty.clone());
        let mut lines = read(&self.context, move |history| {
            let mut lines = Vec::new();
            each_line(history, &counterparty, first..=last, |at, line| lines.push((at, line))).map(|()| lines)
        })
        .await?;
        lines.retain(|(_, line)| self.days.as_ref().is_none_or(|days| days.contains(&line.day)));
        self.numbers = last + 1..=end;
        Ok(Some(lines))
    }
}

impl std::fmt::Debug for Lines {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lines").field("numbers", &self.numbers).finish_non_exhaustive()
    }
}
