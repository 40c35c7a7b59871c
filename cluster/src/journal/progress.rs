//! The parts of the journal that a replica has.

use std::ops::Range;

use rangemap::RangeSet;
use serde::{Deserialize, Serialize};

/// The end of the journal after a log entry; the same on every replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JournalEnd {
    /// Index of the log entry.
    pub(crate) entry: u64,
    /// Offset of the next record.
    pub(crate) offset: u64,
}

/// The end of a replica's journal and the gaps before it. All ranges start and end at frame boundaries.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) end: JournalEnd,
    /// Offsets whose records are damaged, not copied yet or not indexed yet.
    pub(crate) gaps: RangeSet<u64>,
    /// The part of `gaps` that the index does not cover. It may hold records of any stream.
    pub(crate) unindexed: RangeSet<u64>,
    /// The part of `gaps` that was reported as a loss and is not accepted. A restart reports it again at once.
    pub(crate) reported: RangeSet<u64>,
    /// Offset at which the scrub continues after a restart.
    pub(crate) scrubbed: u64,
}

impl Progress {
    /// Moves the end in either direction without writing records. Skipped offsets become a gap.
    pub(crate) fn move_end(&mut self, end: JournalEnd) {
        if self.end.offset < end.offset {
            self.gaps.insert(self.end.offset..end.offset);
            self.unindexed.insert(self.end.offset..end.offset);
        }
        self.close(end.offset..u64::MAX);
        self.scrubbed = self.scrubbed.min(end.offset);
        self.end = end;
    }

    /// Removes `range` from the gaps.
    pub(super) fn close(&mut self, range: Range<u64>) {
        if !range.is_empty() {
            self.gaps.remove(range.clone());
            self.reported.remove(range.clone());
            self.unindexed.remove(range);
        }
    }
}

/// Returns `true` if all of `range` is in `set`.
pub(super) fn covers(set: &RangeSet<u64>, range: &Range<u64>) -> bool {
    set.gaps(range).next().is_none()
}

/// Returns the total length of `ranges`, in bytes.
pub(super) fn bytes_in(ranges: impl Iterator<Item = Range<u64>>) -> u64 {
    ranges.map(|range| range.end - range.start).sum()
}
