//! Writes every CDR file, in order, to the replica's output directory, if billing can read it (accounting 1.5).
//!
//! Progress is stored in the directory itself, in `.written`. A file that a collector removes is therefore not written
//! again, and a new or deleted directory receives all files from the first.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use mpss_cluster::journal::JournalLoss;
use mpss_domain::State;
use mpss_domain::accounting::cdrs::RenderedDigest;
use mpss_domain::alarms::AlarmCode;
use mpss_mutants::mutant;
use mpss_runtime::Disk;

use super::dir::CdrDir;
use super::file_io::{self, on_disk};
use crate::actors::worker::{Changes, RETRY};
use crate::context::Context;
use crate::request_error::RequestError;

const MARKER: &str = ".written";
const MARKER_BYTES_MAX: u64 = 1 << 20;
/// Poll interval while there is no new file.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of most recent files that are verified at startup, if they are still in the directory.
const COMPARED_AT_START: u64 = 100;

/// An error after which the writer retries.
#[derive(Debug, thiserror::Error)]
enum WriteError {
    #[error(transparent)]
    Disk(#[from] io::Error),
    #[error(transparent)]
    Journal(#[from] RequestError),
}

/// The contents of `.written`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Marker {
    /// Number of the last file written to the directory.
    written: u64,
    /// Files whose name is occupied by different contents. Each is written once the conflicting file is removed.
    differing: BTreeSet<u64>,
    /// Files with lost records. Each is written once the loss is accepted or repaired.
    postponed: BTreeSet<u64>,
}

impl Marker {
    /// Parses the marker. A malformed marker counts as missing, which is safe: existing files are only compared.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut lines = std::str::from_utf8(bytes).ok()?.lines();
        let mut marker = Self { written: lines.next()?.parse().ok()?, ..Self::default() };
        for line in lines {
            match line.strip_prefix("postponed ") {
                Some(number) => marker.postponed.insert(number.parse().ok()?),
                None => marker.differing.insert(line.parse().ok()?),
            };
        }
        Some(marker)
    }

    fn to_text(&self) -> String {
        let numbers = [&self.written].into_iter().chain(&self.differing).map(|number| format!("{number}\n"));
        numbers.chain(self.postponed.iter().map(|number| format!("postponed {number}\n"))).collect()
    }
}

/// Returns `true` if the writer has written file `number` to `dir`, and has not reported a conflict for it.
pub(super) async fn has_written(dir: &dyn Disk, number: u64) -> io::Result<bool> {
    let marker = file_io::read(dir, MARKER, MARKER_BYTES_MAX).await?.and_then(|bytes| Marker::parse(&bytes));
    Ok(marker.is_some_and(|marker| number <= marker.written && !marker.differing.contains(&number)))
}

struct Writer {
    context: Context,
    has_compared: bool,
    /// The journal's losses when the postponed files were last tried.
    tried_losses: Option<Vec<JournalLoss>>,
    /// The Raft term in which the last file was written. Only a mutant needs it.
    term: Option<u64>,
}

pub(in crate::accounting) async fn run_writer(context: Context) {
    let (clock, mut changes) = (context.env.clock.clone(), Changes::of(&context));
    let mut writer = Writer { context: context.clone(), has_compared: false, tried_losses: None, term: None };
    loop {
        let last = context.replica.read(State::last_cdr_file);
        let result = writer.catch_up(last).await;
        let failure = match &result {
            // A directory that is deleted during a write is recreated by the next attempt.
            Err(WriteError::Disk(error)) if error.kind() != io::ErrorKind::NotFound => Some(error.to_string()),
            _ => None,
        };
        context.alarms.report_part(AlarmCode::DiskFailed, "CDR directory", failure);
        if let Err(error) = result {
            tracing::info!(%error, "cannot write CDR files; retrying");
            clock.sleep(RETRY).await;
            continue;
        }
        let next_poll = clock.monotonic() + POLL_INTERVAL;
        while context.replica.read(State::last_cdr_file) == last && clock.monotonic() < next_poll {
            changes.next_within(next_poll.saturating_sub(clock.monotonic())).await;
        }
    }
}

impl Writer {
    /// Writes all missing files up to number `last`.
    async fn catch_up(&mut self, last: u64) -> Result<(), WriteError> {
        let context = self.context.clone();
        let dir = CdrDir::open(&context).await?;
        let disk = dir.disk.clone();
        let stored = on_disk(&context, async move { file_io::read(&*disk, MARKER, MARKER_BYTES_MAX).await }).await?;
        let mut stored = stored.and_then(|bytes| Marker::parse(&bytes)).unwrap_or_default();
        let mut marker = stored.clone();
        let skipped = context.replica.read(|state| state.skipped_cdr_files().clone());
        marker.differing.retain(|number| !skipped.contains(*number));
        marker.postponed.retain(|number| !skipped.contains(*number));
        if marker.written > last {
            // Either this replica is behind, or the province was restored and has not skipped these numbers yet.
            let newest = context.replica.read_linearizable(State::last_cdr_file).await.map_err(RequestError::from)?;
            marker.written = marker.written.min(newest);
            marker.differing.retain(|number| *number <= newest);
            marker.postponed.retain(|number| *number <= newest);
        }
        if !self.has_compared {
            for number in marker.written.saturating_sub(COMPARED_AT_START) + 1..=marker.written {
                if self.matches_rendered(&dir, number).await? == Some(false) {
                    marker.differing.insert(number);
                }
            }
        }
        for number in marker.differing.clone() {
            if self.matches_rendered(&dir, number).await? != Some(false) {
                self.write_and_mark(&dir, number, &mut marker).await?;
            }
        }
        let losses = Some(context.replica.journal_store().health().losses);
        if self.tried_losses != losses {
            for number in marker.postponed.clone() {
                self.write_and_mark(&dir, number, &mut marker).await?;
            }
        }
        loop {
            let named = |number: &u64| format!("file {number}");
            context.alarms.report_part(AlarmCode::CdrFileDiffers, "CDR directory", marker.differing.iter().map(named));
            if marker != stored {
                let dir = dir.clone();
                let text = marker.to_text();
                let before = stored.written;
                on_disk(&context, async move {
                    // A directory that was emptied in the meantime must not be marked as up to date.
                    if before > 0 {
                        dir.disk.open_existing(MARKER).await?;
                    }
                    file_io::put_with_mode(&*dir.disk, MARKER, text.as_bytes(), dir.mode()).await
                })
                .await?;
                stored = marker.clone();
            }
            self.has_compared = true;
            self.tried_losses.clone_from(&losses);
            if marker.written >= last {
                return Ok(());
            }
            marker.written = skipped.first_from(marker.written + 1);
            self.write_and_mark(&dir, marker.written, &mut marker).await?;
        }
    }

    /// Writes a file, or notes in `marker` why it must be written later.
    async fn write_and_mark(&mut self, dir: &CdrDir, number: u64, marker: &mut Marker) -> Result<(), WriteError> {
        marker.differing.remove(&number);
        marker.postponed.remove(&number);
        let pending = match self.write(dir, number).await {
            Ok(true) => return Ok(()),
            Ok(false) => &mut marker.differing,
            Err(WriteError::Journal(RequestError::RecordLost)) => &mut marker.postponed,
            Err(error) => return Err(error),
        };
        pending.insert(number);
        Ok(())
    }

    /// Returns whether the file on disk has the expected contents, or `None` if it is missing or they are unknown.
    async fn matches_rendered(&self, dir: &CdrDir, number: u64) -> Result<Option<bool>, WriteError> {
        let context = &self.context;
        let Some(file) = context.replica.read(|state| Some(state.cdr_file(number)?.file)) else {
            return Ok(None);
        };
        let (expected, lost) = match super::current_digest(context, file).await {
            Err(RequestError::RecordLost) => return Ok(None),
            digest => digest?,
        };
        let (dir, name) = (dir.clone(), super::name(&file, lost));
        let found = async move {
            Ok(dir.read(&name, number, expected.bytes).await?.map(|bytes| RenderedDigest::of(&bytes) == expected))
        };
        Ok(on_disk(context, found).await?)
    }

    /// Writes a file. Returns `false` if a file of that name exists with different contents.
    async fn write(&mut self, dir: &CdrDir, number: u64) -> Result<bool, WriteError> {
        let super::RenderedFile { file, mut bytes, lost, .. } =
            super::rendered_in_background(&self.context, number).await?;
        mutant!(CdrLostAtLeaderChange, bytes = self.mutant_drop_record(file.records, bytes));
        let dir = dir.clone();
        let name = super::name(&file, lost);
        let suffix = self.context.settings.accounting.cdr_done_suffix.clone();
        let written = on_disk(&self.context, async move {
            match dir.read(&name, number, bytes.len() as u64).await? {
                Some(found) if found != bytes => return Ok(false),
                Some(_) => {}
                None => dir.put(&name, number, &bytes).await?,
            }
            if !suffix.is_empty() {
                let done = dir.stored_name(&name) + &suffix;
                file_io::put_with_mode(&*dir.disk, &done, &[], dir.mode()).await?;
            }
            Ok(true)
        });
        Ok(written.await?)
    }

    /// Drops the first record of the first non-empty file after a leader change.
    fn mutant_drop_record(&mut self, records: u64, bytes: bytes::Bytes) -> bytes::Bytes {
        let term = self.context.replica.watch().borrow().term;
        if records == 0 || self.term.replace(term).is_none_or(|before| before == term) {
            return bytes;
        }
        let lines = bytes.split_inclusive(|byte| *byte == b'\n').enumerate();
        lines.filter(|(index, _)| *index != 1).flat_map(|(_, line)| line.iter().copied()).collect()
    }
}
