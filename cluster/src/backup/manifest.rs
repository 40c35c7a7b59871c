//! The list of what a backup holds durably. Listed data that cannot be read is damage; unlisted data is
//! an unfinished write.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use mpss_mutants::{Mutant, is_planted, mutant};
use mpss_runtime::Disk;
use rangemap::RangeSet;
use serde::{Deserialize, Serialize};

use super::files::{self, LogFile, LogReader};
use super::journal_sum::JournalSum;
use crate::snapshot::store;
use crate::stored::{Identity, LogIdRow};

/// Contents of the file `manifest`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(super) identity: Identity,
    /// The journal offset of each snapshot, by its last entry.
    pub(super) snapshots: BTreeMap<LogIdRow, u64>,
    /// The log files, by their first entry. Entries may be absent between two files if a snapshot includes them.
    pub(super) logs: BTreeMap<u64, LogFile>,
    /// The offsets of the copied journal records.
    pub(super) journal: RangeSet<u64>,
    /// Covers every record that was ever copied.
    pub(super) journal_sum: JournalSum,
    /// The time at which each snapshot was copied, in ms since the Unix epoch; absent if the manifest was inferred.
    pub(super) copied_at_ms: BTreeMap<LogIdRow, u64>,
}

impl Manifest {
    /// Lists the snapshots and log files of a directory without a manifest. Their true end is unknown.
    pub(super) async fn infer(disk: &Arc<dyn Disk>, identity: Identity) -> io::Result<Self> {
        let mut manifest = Self {
            identity,
            snapshots: BTreeMap::new(),
            logs: BTreeMap::new(),
            journal: RangeSet::new(),
            journal_sum: JournalSum::default(),
            copied_at_ms: BTreeMap::new(),
        };
        for name in disk.list().await? {
            if let Some(first) = files::log_first(&name) {
                let mut reader = LogReader::open(disk, LogFile { first, next: u64::MAX, bytes: u64::MAX }).await?;
                while reader.next().await.is_some() {}
                manifest.put_log(reader.seen);
            } else if let Some(last) = store::parse_name(&name) {
                match files::open_snapshot(disk, &name).await {
                    Ok(snapshot) => _ = manifest.snapshots.insert(last, snapshot.head.journal_offset),
                    Err(error) if files::is_damage(&error) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(manifest)
    }

    /// Adds the intact entries after the listed end. They were applied, and there may be many: in a copy of a backup
    /// that was in use, the manifest can be older than the log files.
    pub(super) async fn with_unlisted_entries(mut self, disk: &Arc<dyn Disk>) -> io::Result<Self> {
        mutant!(UnlistedEntriesIgnored, return Ok(self));
        let open = self.open_log();
        for name in disk.list().await? {
            let Some(first) = files::log_first(&name).filter(|first| *first >= open.first) else { continue };
            let listed = if first == open.first { open } else { LogFile::empty(first) };
            let found = listed.extended(disk).await?;
            if found != listed {
                self.put_log(found);
            }
        }
        Ok(self)
    }

    /// Adds or updates a log file. Only the last one may be empty.
    pub(super) fn put_log(&mut self, log: LogFile) {
        self.logs.insert(log.first, log);
        let open = self.open_log();
        self.logs.retain(|_, log| log.bytes > 0 || *log == open);
    }

    /// Returns the log file that is appended to.
    pub(super) fn open_log(&self) -> LogFile {
        self.logs.values().next_back().copied().unwrap_or(LogFile::empty(0))
    }

    pub(super) fn last_entry(&self) -> Option<u64> {
        self.open_log().next.checked_sub(1).max(self.snapshots.keys().next_back().map(|last| last.index))
    }

    /// Returns the first journal offset that is neither copied nor `accepted` as lost, and that a replay may produce.
    pub(super) fn replay_needed_from(&self, accepted: &RangeSet<u64>) -> u64 {
        let oldest = self.snapshots.values().next().filter(|_| !self.logs.contains_key(&0)).copied().unwrap_or(0);
        (&self.journal | accepted).get(&oldest).map_or(oldest, |copied| copied.end)
    }

    /// Returns the size of the log that was copied after the newest regular snapshot, in bytes. The `requested` one does
    /// not count, or frequent requests would prevent every regular snapshot, and with it the pruning.
    pub(super) fn log_bytes_since_snapshot(&self, requested: Option<u64>) -> u64 {
        let first = self.snapshots.keys().rfind(|last| Some(last.index) != requested).map_or(0, |last| last.index + 1);
        self.logs.range(first..).map(|(_, log)| log.bytes).sum()
    }

    /// Returns the number of the newest snapshots that are needed to restore any point since `since_ms`.
    pub(super) fn snapshots_covering(&self, since_ms: u64) -> usize {
        let is_later = |last: &&LogIdRow| self.copied_at_ms.get(*last).is_none_or(|at_ms| *at_ms > since_ms);
        self.snapshots.keys().rev().take_while(is_later).count() + 1
    }

    /// Unlists the oldest snapshots beyond `retained` and the log files before the rest, unless a replay needs them.
    pub(super) fn prune(&mut self, retained: usize, accepted: &RangeSet<u64>) {
        let needed = self.replay_needed_from(accepted);
        let needed = if is_planted(Mutant::NeededLogPruned) { u64::MAX } else { needed };
        let mut candidates = self.snapshots.iter().rev().skip(retained.saturating_sub(1));
        let Some((&oldest, _)) = candidates.find(|(_, offset)| **offset <= needed) else { return };
        self.snapshots.retain(|last, _| *last >= oldest);
        self.copied_at_ms.retain(|last, _| self.snapshots.contains_key(last));
        let open = self.open_log();
        self.logs.retain(|_, log| log.next > oldest.index + 1 || *log == open);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "(3, 4)")]
    fn needed_log_pruned_is_detected() {
        Mutant::NeededLogPruned.plant();
        pruning_keeps_what_replays_a_journal_gap();
    }

    /// Returns a manifest with snapshots at the entries 9, 19 and 29, a byte of log around each, and two journal gaps.
    fn manifest() -> Manifest {
        let identity = Identity {
            province: mpss_domain::ProvinceId::new(44).expect("a province"),
            node: 1,
            disk: 1,
            key_check: 0,
        };
        Manifest {
            identity,
            snapshots: [9, 19, 29].map(|index| (LogIdRow { term: 1, node: 1, index }, index * 100)).into(),
            logs: [0, 10, 20, 30].map(|first| (first, LogFile { first, next: first + 10, bytes: 1 })).into(),
            journal: [0..100, 200..2_000, 2_100..4_000].into_iter().collect(),
            journal_sum: JournalSum::default(),
            copied_at_ms: BTreeMap::new(),
        }
    }

    #[test]
    fn requested_snapshot_does_not_delay_the_next_regular_one() {
        assert_eq!(
            [None, Some(19), Some(29)].map(|requested| manifest().log_bytes_since_snapshot(requested)),
            [1, 1, 2]
        );
    }

    #[test]
    fn pruning_keeps_what_replays_a_journal_gap() {
        let mut manifest = manifest();
        let mut accepted = RangeSet::new();
        for (gap, kept) in [(5_000..5_001, (3, 4)), (100..200, (2, 2)), (2_000..2_100, (1, 1))] {
            accepted.insert(gap);
            manifest.prune(1, &accepted);
            assert_eq!((manifest.snapshots.len(), manifest.logs.len()), kept);
        }
    }
}
