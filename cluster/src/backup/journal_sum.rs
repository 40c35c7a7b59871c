//! Ties the record files of a backup to its manifest. A lost group and its successor have files of the same names, and
//! the frames of either pass their checksums in both backups.

use mpss_mutants::mutant;
use rangemap::RangeSet;
use serde::{Deserialize, Serialize};

use crate::journal::frame::Frame;

/// Describes a sum that differs.
pub(super) const FOREIGN: &str = "journal/records has records of another group";

/// The sum of the checksums of a set of frames, in any order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct JournalSum {
    offsets: RangeSet<u64>,
    sum: u64,
}

impl JournalSum {
    /// Adds the frames that are not included yet.
    pub(super) fn add(&mut self, frames: &[Frame]) {
        for frame in frames {
            if !self.offsets.contains(&frame.offset) {
                self.offsets.insert(frame.offset..frame.end());
                self.sum = self.sum.wrapping_add(u64::from(frame.checksum()));
            }
        }
    }

    /// Adds the frames at the offsets of `listed`.
    pub(super) fn add_listed(&mut self, mut frames: Vec<Frame>, listed: &Self) {
        frames.retain(|frame| listed.offsets.contains(&frame.offset));
        self.add(&frames);
    }

    /// Returns `true` if all offsets of `listed` were read, and held other frames.
    pub(super) fn contradicts(&self, listed: &Self) -> bool {
        mutant!(ForeignRecordsAccepted, return false);
        self.sum != listed.sum && listed.offsets.iter().all(|range| self.offsets.gaps(range).next().is_none())
    }
}
