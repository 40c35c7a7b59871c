//! Rebuilds the state and the journal records from a snapshot and the subsequent log.

use std::io;
use std::panic::AssertUnwindSafe;

use mpss_domain::{LogTime, State, StateVersion};
use mpss_mutants::mutant;
use rangemap::RangeSet;

use super::error::BackupError;
use super::position::{BackupPosition, LogEnd, OnProgress, Point};
use super::source::{Entries, Source};
use crate::fatal::describe_panic;
use crate::journal::files::{RecordFiles, RecordWriter};
use crate::journal::frame::{Extent, Frame, FrameEncoder};
use crate::snapshot::file::{self, SnapshotFile};
use crate::stored::LogIdRow;
use crate::supported_versions::SupportedVersions;

/// A state and the entries that follow it.
pub(super) struct Replay {
    pub(super) state: Box<State>,
    pub(super) last: LogIdRow,
    pub(super) encoder: FrameEncoder,
    entries: Entries,
    /// `true` once an entry after the target time has been seen.
    is_past_time: bool,
}

impl Replay {
    async fn start(source: &Source, base: Option<&SnapshotFile>) -> Result<Self, BackupError> {
        let state = match base {
            Some(snapshot) => Box::pin(file::load(&snapshot.disk, snapshot))
                .await
                .map_err(|error| BackupError::Damaged { file: snapshot.name.clone(), reason: error.to_string() })?,
            None => State::new(source.identity.province),
        };
        let last = base.and_then(|snapshot| snapshot.head.last_log_id);
        Ok(Self {
            state: Box::new(state),
            last: last.unwrap_or(LogIdRow { term: 0, node: 0, index: 0 }),
            encoder: FrameEncoder::at(
                source.identity.province,
                source.disk.cipher(),
                base.map_or(0, |snapshot| snapshot.head.journal_offset),
            ),
            entries: source.entries(last.map_or(0, |last| last.index + 1)),
            is_past_time: false,
        })
    }

    /// Starts from the newest snapshot at or before `to`, or else from the empty state.
    pub(super) async fn before(source: &Source, to: Point) -> Result<Self, BackupError> {
        for snapshot in source.snapshots.iter().rev() {
            if !matches!(to, Point::Entry(upto) if snapshot.head.journal_end().entry > upto) {
                let replay = Self::start(source, Some(snapshot)).await?;
                if !matches!(to, Point::Time(upto) if replay.state.now() > upto) {
                    return Ok(replay);
                }
            }
        }
        Self::start(source, None).await
    }

    /// Applies the next entry and returns its records. Returns `None` if it is missing or after `to`; the replay has
    /// then ended.
    pub(super) async fn step(
        &mut self,
        to: Point,
        on_progress: &mut OnProgress<'_>,
    ) -> Result<Option<Vec<Frame>>, BackupError> {
        if matches!(to, Point::Entry(upto) if self.last.index >= upto) {
            return Ok(None);
        }
        let Some((id, batch)) = self.entries.next().await? else { return Ok(None) };
        let index = id.index;
        if let Some(batch) = batch {
            if matches!(to, Point::Time(upto) if batch.at > upto) {
                self.is_past_time = true;
                return Ok(None);
            }
            if let Some(version) = batch.raises_to().filter(|version| *version > StateVersion::NEWEST) {
                let reason = SupportedVersions::everything()
                    .unsupported_message(&format!("the log requires {version}"), version);
                return Err(BackupError::Incompatible(reason));
            }
            let applied = std::panic::catch_unwind(AssertUnwindSafe(|| self.state.apply(index, &batch)));
            let applied = applied
                .map_err(|panic| BackupError::Incompatible(describe_panic(&self.state, index, &batch, &*panic)))?;
            if applied.diverged.is_some() {
                return Err(corrupt_state(format!("the state differs from the group's at entry {index}")));
            }
            self.encoder.key_version = self.entries.key_version;
            self.encoder.push(&applied.journal);
        }
        self.last = id;
        on_progress(&format!("replaying entry {index}"));
        Ok(Some(self.encoder.take().into_iter().flat_map(|extent| extent.into_frames(self.encoder.province)).collect()))
    }

    /// Returns `true` if the state is known to be the one at `to`.
    pub(super) fn has_reached(&self, source: &Source, to: Point) -> bool {
        mutant!(OutsidePointAccepted, return true);
        let now = self.state.now();
        match to {
            Point::Newest => source.last_entry == Some(self.last.index),
            // A state without a log time cannot be fenced.
            Point::Entry(index) => now > LogTime(0) && index == self.last.index,
            Point::Time(at) => now > LogTime(0) && (self.is_past_time || now == at),
        }
    }

    /// Returns `true` if the state has applied an entry after `point`.
    pub(super) fn is_after(&self, point: Point) -> bool {
        match point {
            Point::Newest => false,
            Point::Entry(index) => self.last.index > index,
            Point::Time(at) => self.state.now() > at,
        }
    }

    pub(super) fn position(&self) -> BackupPosition {
        BackupPosition::by(&self.state, self.last.index)
    }
}

pub(super) fn corrupt_state(reason: String) -> BackupError {
    BackupError::Damaged { file: "the state".to_owned(), reason }
}

/// Returns the end of the entries that follow the newest intact snapshot, without applying them.
pub(super) async fn log_end(source: &Source) -> Result<LogEnd, BackupError> {
    let Replay { state, last, mut entries, .. } = Replay::before(source, Point::Newest).await?;
    let mut end = LogEnd { term: last.term, entry: last.index, at: state.now(), written: source.last_entry };
    while let Some((id, batch)) = entries.next().await? {
        end = LogEnd { term: id.term, entry: id.index, at: batch.map_or(end.at, |batch| batch.at.max(end.at)), ..end };
    }
    Ok(end)
}

/// Describes the points to which `source` can be replayed.
pub(super) async fn describe_points(source: &Source) -> Result<String, BackupError> {
    let (mut spans, mut end) = (Vec::new(), 0);
    for base in source.bases() {
        if base.as_ref().is_some_and(|snapshot| snapshot.head.journal_end().entry <= end) {
            continue;
        }
        let mut replay = Replay::start(source, base.as_ref()).await?;
        let mut at = replay.state.now();
        end = replay.last.index;
        let mut first = base.is_some().then_some((end, at));
        while let Some((id, batch)) = replay.entries.next().await? {
            end = id.index;
            if let Some(batch) = batch {
                at = at.max(batch.at);
                first.get_or_insert((end, at));
            }
        }
        spans.extend(first.map(|(start, since)| format!("entries {start} to {end} ({since} to {at})")));
    }
    Ok(if spans.is_empty() { "it has no restore point".to_owned() } else { format!("it has {}", spans.join(" and ")) })
}

/// Journal records that are wanted, and the files to write them to.
pub(crate) struct Refill {
    /// The offsets that have not been found yet.
    pub(crate) missing: RangeSet<u64>,
    /// `None` for a dry run.
    pub(crate) writer: Option<RecordWriter>,
}

impl Refill {
    /// Takes the records that are intact in `from`.
    pub(crate) async fn copy(
        &mut self,
        from: &RecordFiles,
        on_progress: &mut OnProgress<'_>,
    ) -> Result<(), BackupError> {
        for mut rest in self.missing.clone() {
            while !rest.is_empty() {
                on_progress(&format!("copying the journal: offset {} of {}", rest.start, rest.end));
                let scan = from.scan(rest.clone()).map_err(BackupError::io("reading the journal"))?;
                rest.start = scan.end;
                self.store(scan.frames).await?;
            }
        }
        self.sync().await
    }

    /// Takes the records that the log of `source` produces up to `to`, each from the newest snapshot before it.
    pub(crate) async fn replay(
        &mut self,
        source: &Source,
        to: Point,
        on_progress: &mut OnProgress<'_>,
    ) -> Result<(), BackupError> {
        mutant!(GapNotReplayed if self.writer.is_some(), return Ok(()));
        let mut end = u64::MAX;
        for base in source.bases().into_iter().rev() {
            let start = base.as_ref().map_or(0, |snapshot| snapshot.head.journal_offset);
            if self.lacks(start, end) {
                let mut replay = Replay::start(source, base.as_ref()).await?;
                while self.lacks(replay.encoder.end(), end) {
                    let Some(frames) = replay.step(to, on_progress).await? else { break };
                    self.store(frames).await?;
                }
            }
            end = start;
        }
        self.sync().await
    }

    fn lacks(&self, start: u64, end: u64) -> bool {
        start < end && self.missing.overlaps(&(start..end))
    }

    async fn store(&mut self, mut frames: Vec<Frame>) -> Result<(), BackupError> {
        frames.retain(|frame| self.missing.gaps(&(frame.offset..frame.end())).next().is_none());
        let extents = Extent::join(&frames);
        if let Some(writer) = &mut self.writer {
            writer.write(&extents).await.map_err(write_failed)?;
        }
        extents.iter().for_each(|extent| self.missing.remove(extent.range()));
        Ok(())
    }

    async fn sync(&mut self) -> Result<(), BackupError> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.sync().await.map_err(write_failed)
    }
}

fn write_failed(error: io::Error) -> BackupError {
    BackupError::io("writing the journal")(error)
}
