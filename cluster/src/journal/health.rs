//! Reports of missing and lost journal records.

use std::fmt;
use std::ops::Range;

use mpss_domain::{LogTime, RecordPosition};

use super::files::{RecordFiles, file_name};
use super::frame::Frame;

/// The condition of a replica's journal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JournalHealth {
    /// Size of the journal before compression, in bytes.
    pub bytes: u64,
    /// Bytes that are still to be repaired, copied or indexed. Excludes confirmed and accepted losses.
    pub missing_bytes: u64,
    /// The gaps that this replica has failed to fill, in ascending order. It keeps trying.
    pub losses: Vec<JournalLoss>,
}

/// A gap that no responding replica can fill.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalLoss {
    /// The lost records.
    pub range: JournalRange,
    /// Replicas that may still have the records: they did not respond, lag behind, or failed to read or store them. The
    /// loss is *confirmed* if this is empty.
    pub unanswered: Vec<u64>,
    /// `true` if operators have accepted the loss. Sequential reads then skip it.
    pub is_accepted: bool,
    /// Wall time at which this process first reported the loss, in ms since the Unix epoch.
    pub since_ms: u64,
}

/// Consecutive journal records, described by their offsets and their intact neighbours.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalRange {
    /// Byte offsets; the same on every replica.
    pub offsets: Range<u64>,
    /// Position and log time of the record before the range, if there is one.
    pub previous: Option<(RecordPosition, LogTime)>,
    /// Position and log time of the record after the range, if there is one.
    pub next: Option<(RecordPosition, LogTime)>,
}

impl JournalRange {
    /// Reads the neighbours of `offsets`. Blocks.
    pub(crate) fn describe(files: &RecordFiles, offsets: Range<u64>) -> Self {
        let place = |frame: Option<Frame>, pick: fn(Range<u64>) -> Option<u64>| {
            let frame = frame?;
            Some((RecordPosition::from_number(pick(frame.positions().ok()?)?), frame.decrypt(files.cipher()).ok()?.at))
        };
        let [before, after] = files.neighbours(&offsets).unwrap_or_default();
        let (previous, next) = (place(before, Iterator::max), place(after, Iterator::min));
        Self { offsets, previous, next }
    }
}

impl fmt::Display for JournalRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Range { start, end } = self.offsets;
        write!(f, "offsets {start}..{end} ({} bytes, from file {})", end - start, file_name(start))?;
        for (word, neighbour) in [("after", self.previous), ("before", self.next)] {
            if let Some((position, at)) = neighbour {
                write!(f, ", {word} record {} of entry {} at {at}", position.offset(), position.index())?;
            }
        }
        Ok(())
    }
}
