//! Deliberate bugs of backup and restore. The simulator takes no backups, so the tests of this crate detect them.
//! Compiled only with the feature `mutants`.

use std::cell::Cell;

/// A deliberate bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// A log file ends at its last intact entry, whatever the manifest lists.
    LogDamageTakenForEnd,
    /// The journal ends at its last intact record, whatever the manifest lists.
    JournalDamageTakenForEnd,
    /// A damaged snapshot is skipped and not reported.
    SnapshotDamageIgnored,
    /// The contents of blobs are not checked.
    BlobsNotVerified,
    /// Entries after the end in the manifest are not read.
    UnlistedEntriesIgnored,
    /// The journal is not compared with its checksum in the manifest.
    ForeignRecordsAccepted,
    /// A point outside the backup is taken for the nearest one.
    OutsidePointAccepted,
    /// A restore tolerates every loss.
    RejectedSourceRestored,
    /// A restore does not replay the log into a gap of the journal.
    GapNotReplayed,
    /// The journal is not copied to the backup.
    JournalNotCopied,
    /// The scrub skips the backup.
    NotScrubbed,
    /// Snapshots and log files are pruned although a gap of the journal needs them.
    NeededLogPruned,
}

thread_local! {
    static PLANTED: Cell<Option<Mutant>> = const { Cell::new(None) };
}

impl Mutant {
    /// Enables this mutant on the current thread, so that the other tests of the process are not affected.
    pub fn plant(self) {
        PLANTED.set(Some(self));
    }

    pub(super) fn is_planted(self) -> bool {
        PLANTED.get() == Some(self)
    }
}
