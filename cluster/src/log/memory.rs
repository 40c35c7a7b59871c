//! The in-memory part of the Raft log: every entry since the last purge, for replication and for `apply`.

use std::collections::VecDeque;
use std::ops::{Bound, RangeBounds};

use crate::types::{RaftEntry, RaftLogId, RaftMembership, RaftPayload, RaftVote};

/// Approximate size of an entry without its payload, in bytes.
const ENTRY_OVERHEAD_BYTES: u64 = 96;

/// The memory that a replica's log takes, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogSize {
    /// The size now.
    pub bytes: u64,
    /// The growth after the last snapshot at which the next one is due.
    pub bytes_max: u64,
}

/// The log entries and the metadata that openraft stores with them.
#[derive(Debug, Clone, Default)]
pub(crate) struct LogMemory {
    entries: VecDeque<RaftEntry>,
    bytes: u64,
    pub(crate) purged: Option<RaftLogId>,
    pub(crate) vote: Option<RaftVote>,
    pub(crate) committed: Option<RaftLogId>,
}

pub(crate) fn entry_bytes(entry: &RaftEntry) -> u64 {
    let payload = match &entry.payload {
        RaftPayload::Normal(payload) => payload.0.len() as u64,
        RaftPayload::Blank | RaftPayload::Membership(_) => 0,
    };
    payload + ENTRY_OVERHEAD_BYTES
}

impl LogMemory {
    /// Returns the id of the last entry, or of the last purged entry if the log is empty.
    pub(crate) fn last_log_id(&self) -> Option<RaftLogId> {
        self.entries.back().map(|entry| entry.log_id).or(self.purged)
    }

    pub(crate) fn entries(&self) -> &VecDeque<RaftEntry> {
        &self.entries
    }

    /// Returns the approximate size of the entries, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns `true` if `id` is that of an entry or of the last purged entry.
    pub(crate) fn contains(&self, id: RaftLogId) -> bool {
        self.purged == Some(id) || self.entries.iter().any(|entry| entry.log_id == id)
    }

    pub(crate) fn first_index(&self) -> Option<u64> {
        self.entries.front().map(|entry| entry.log_id.index)
    }

    pub(crate) fn last_membership(&self) -> Option<RaftMembership> {
        self.entries.iter().rev().find_map(|entry| match &entry.payload {
            RaftPayload::Membership(membership) => Some(membership.clone()),
            RaftPayload::Blank | RaftPayload::Normal(_) => None,
        })
    }

    /// Appends an entry.
    pub(crate) fn push(&mut self, entry: RaftEntry) {
        self.bytes += entry_bytes(&entry);
        self.entries.push_back(entry);
    }

    /// Removes the entries from `index` on.
    pub(crate) fn truncate_from(&mut self, index: u64) {
        while self.entries.back().is_some_and(|entry| entry.log_id.index >= index) {
            let entry = self.entries.pop_back().expect("there is one at the back");
            self.bytes -= entry_bytes(&entry);
        }
    }

    /// Removes the entries up to and including `log_id`.
    pub(crate) fn purge(&mut self, log_id: RaftLogId) {
        if self.purged < Some(log_id) {
            self.purged = Some(log_id);
        }
        while self.entries.front().is_some_and(|entry| entry.log_id.index <= log_id.index) {
            let entry = self.entries.pop_front().expect("there is one at the front");
            self.bytes -= entry_bytes(&entry);
        }
    }

    /// Returns the entries in `range`, in order, limited to `bytes_max` but at least one.
    pub(crate) fn range(&self, range: impl RangeBounds<u64>, bytes_max: u64) -> Vec<RaftEntry> {
        let Some(first) = self.first_index() else { return Vec::new() };
        let from = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index + 1,
            Bound::Unbounded => 0,
        };
        let until = match range.end_bound() {
            Bound::Included(index) => index + 1,
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        let skip = usize::try_from(from.saturating_sub(first)).unwrap_or(usize::MAX);
        let mut bytes = 0;
        let mut found = Vec::new();
        for entry in self.entries.iter().skip(skip) {
            if entry.log_id.index >= until {
                break;
            }
            bytes += entry_bytes(entry);
            if !found.is_empty() && bytes > bytes_max {
                break;
            }
            found.push(entry.clone());
        }
        found
    }

    /// Returns the highest index that can be purged while keeping the newest `bytes` of entries.
    pub(crate) fn index_before_newest(&self, bytes: u64) -> Option<u64> {
        let mut kept = 0;
        for entry in self.entries.iter().rev() {
            kept += entry_bytes(entry);
            if kept > bytes {
                return Some(entry.log_id.index);
            }
        }
        None
    }

    /// Returns the index of the entry with which the oldest entries exceed `bytes`.
    pub(crate) fn index_after_oldest(&self, bytes: u64) -> Option<u64> {
        let mut passed = 0;
        let found = self.entries.iter().find(|entry| {
            passed += entry_bytes(entry);
            passed > bytes
        });
        found.map(|entry| entry.log_id.index)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::types::{Payload, log_id};

    fn filled(indexes: std::ops::Range<u64>) -> LogMemory {
        let mut memory = LogMemory::default();
        for index in indexes {
            let payload = RaftPayload::Normal(Payload(Bytes::from(vec![0; 904])));
            memory.push(RaftEntry { log_id: log_id(1, 1, index), payload });
        }
        memory
    }

    fn indexes(entries: &[RaftEntry]) -> Vec<u64> {
        entries.iter().map(|entry| entry.log_id.index).collect()
    }

    #[test]
    fn range_respects_byte_limit_but_returns_at_least_one_entry() {
        let memory = filled(5..15);
        assert_eq!(indexes(&memory.range(7..10, u64::MAX)), [7, 8, 9]);
        assert_eq!(indexes(&memory.range(0..6, u64::MAX)), [5]);
        assert_eq!(indexes(&memory.range(13.., u64::MAX)), [13, 14]);
        assert_eq!(indexes(&memory.range(7..15, 2_500)), [7, 8]);
        assert_eq!(indexes(&memory.range(7..15, 1)), [7]);
        assert!(memory.range(15..20, u64::MAX).is_empty());
    }

    #[test]
    fn truncate_and_purge_update_byte_count() {
        let mut memory = filled(0..10);
        memory.truncate_from(8);
        memory.purge(log_id(1, 1, 2));
        assert_eq!((memory.first_index(), memory.last_log_id().map(|id| id.index)), (Some(3), Some(7)));
        assert_eq!(memory.bytes, 5_000);
        assert_eq!(memory.index_before_newest(2_000), Some(5));
        assert_eq!(memory.index_before_newest(5_000), None);
        assert_eq!([2_000, 5_000].map(|bytes| memory.index_after_oldest(bytes)), [Some(5), None]);
        memory.purge(log_id(2, 1, 30));
        assert_eq!((memory.first_index(), memory.last_log_id(), memory.bytes), (None, Some(log_id(2, 1, 30)), 0));
    }
}
