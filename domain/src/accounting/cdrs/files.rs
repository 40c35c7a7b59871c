//! Closing of CDR files (accounting 1.4), and their status afterwards.

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounting::alarms;
use crate::accounting::cdrs::{CdrFile, CdrFileRow, CloseReason, LAYOUT, RECORD_BYTES_MAX, RenderedDigest};
use crate::alarms::AlarmCode;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::restore::SkippedNumbers;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

impl State {
    /// Returns the number of the last CDR, written or skipped, or 0 if there is none.
    #[must_use]
    pub fn last_cdr(&self) -> u64 {
        self.accounting.cdrs.last
    }

    /// Returns the number of the last closed CDR file, or 0 if there is none.
    #[must_use]
    pub fn last_cdr_file(&self) -> u64 {
        self.accounting.cdrs.last_file.0
    }

    /// Returns the number of the last CDR file pushed to billing.
    #[must_use]
    pub fn last_cdr_file_pushed(&self) -> u64 {
        self.accounting.cdrs.pushed
    }

    /// Returns the CDR numbers that restores have skipped.
    #[must_use]
    pub fn skipped_cdrs(&self) -> &SkippedNumbers {
        &self.restore.cdrs
    }

    /// Returns the CDR file numbers that restores have skipped.
    #[must_use]
    pub fn skipped_cdr_files(&self) -> &SkippedNumbers {
        &self.restore.cdr_files
    }

    /// Returns a CDR file of the last 400 days.
    #[must_use]
    pub fn cdr_file(&self, number: u64) -> Option<&CdrFileRow> {
        self.accounting.cdrs.files.get(&number)
    }

    /// Returns the CDR files with numbers greater than `after`, in ascending order.
    pub fn cdr_files_after(&self, after: u64) -> impl Iterator<Item = &CdrFileRow> {
        self.accounting.cdrs.files.iter_from(after.saturating_add(1)).map(|(_, row)| row)
    }
}

/// Returns the log time at which the open file reaches its age limit.
pub(crate) fn file_due(state: &State) -> Option<LogTime> {
    let (rows, policy) = (&state.accounting.cdrs, state.accounting_policy());
    match rows.open {
        Some((first, _)) => Some(first.plus_ms(policy.open_ms_max)),
        None if state.province.is_national() => None,
        None => policy.empty_every_open_ms.map(|ms| rows.last_file.1.plus_ms(ms)),
    }
}

/// Closes the open file if it is full.
pub(crate) fn close_if_full(state: &mut State) {
    let (records, policy) = (state.accounting.cdrs.last - state.accounting.cdrs.filed, state.accounting_policy());
    if records >= u64::from(policy.records_max) {
        close_file(state, CloseReason::Records);
    } else if records >= policy.bytes_max / RECORD_BYTES_MAX as u64 {
        close_file(state, CloseReason::Size);
    }
}

/// Closes the open file, even if it is empty, and returns its number.
pub(crate) fn close_file(state: &mut State, reason: CloseReason) -> u64 {
    let rows = &mut state.accounting.cdrs;
    let mut number = rows.last_file.0 + 1;
    mutant!(CdrFileNumberTwice if number > 2 && reason == CloseReason::DayCut, number -= 1);
    let file = CdrFile {
        number,
        province: state.province,
        day: state.accounting.days.open.day,
        first: rows.filed + 1,
        records: rows.last - rows.filed,
        reason,
        times: rows.open.take(),
        layout: LAYOUT,
    };
    (rows.filed, rows.last_file) = (rows.last, (number, state.now));
    rows.files.insert(number, CdrFileRow { file, closed_at: state.now, rendered: None, receipt: None });
    state.entry.record(None, JournalBody::CdrFileClosed(Box::new(file)));
    number
}

/// Command to close the open CDR file now.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CloseCdrFile;

impl StaffCommand for CloseCdrFile {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::CdrClose, "cdr-files")
    }
}

/// Closes the open CDR file on request.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`] on the national platform, which writes no CDR files.
pub(crate) fn close_manually(state: &mut State, _: &CloseCdrFile) -> Result<Outcome, Refusal> {
    if state.province.is_national() {
        return Err(Refusal::CdrFileNotFound);
    }
    Ok(Outcome::CdrFile(close_file(state, CloseReason::Manual)))
}

/// Command that records the digests of CDR files and the progress of their push.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCdrFiles {
    /// The rendered files, by number.
    pub rendered: Vec<(u64, RenderedDigest)>,
    /// Number of the last file that billing acknowledged by HTTP; 0 means no update.
    pub pushed: u64,
}

/// Records the progress; idempotent. The first digest of a file is kept, and a different one raises an alarm.
pub(crate) fn record_files(state: &mut State, command: &RecordCdrFiles) -> Outcome {
    state.entry.digest.feed(command);
    for &(number, rendered) in &command.rendered {
        let Some(row) = state.accounting.cdrs.files.get_mut(&number) else { continue };
        if *row.rendered.get_or_insert(rendered) != rendered {
            alarms::raised::raise(state, AlarmCode::ResultDiffers, format!("CDR file {number}"));
        }
    }
    let rows = &mut state.accounting.cdrs;
    rows.pushed = rows.pushed.max(command.pushed.min(rows.last_file.0));
    Outcome::Done
}
