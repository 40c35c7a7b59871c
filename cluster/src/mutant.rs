//! Deliberate replication bugs that the simulator must detect. Compiled only with the feature `mutants`.

use std::sync::OnceLock;

/// A deliberate bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// The log acknowledges entries before they are synced.
    AckBeforeSync,
    /// A vote is written but not synced.
    VoteNotSynced,
    /// An unreadable log tail is silently dropped, even if it is known to have been synced or may have been
    /// acknowledged.
    TornTailTruncated,
    /// A restarted leader resumes its old term without an election.
    LeaderRestored,
    /// A leader serves reads without confirming its leadership.
    LeaseReadByDeposedLeader,
    /// A state loaded from a snapshot has lost its request deduplication table.
    SnapshotOmitsRequests,
    /// A replica timestamps entries with its local clock and ignores the group's clock.
    OwnClockTrusted,
    /// Incarnations are not checked, so a cloned or rolled-back data directory is accepted.
    IncarnationsNotCompared,
    /// A leader that receives no responses does not step aside.
    IsolatedLeaderStays,
    /// The sender's node id in an envelope is not checked against its certificate.
    ClaimedReplicaTrusted,
    /// A node that is not a member of the group is served like a member.
    NonMemberServed,
    /// A journal record is used although its checksum does not match.
    JournalChecksumIgnored,
    /// A damaged journal record makes the rest of its file unreadable.
    JournalDamageEndsFile,
    /// The log is purged although the journal records that it produced are not synced.
    JournalNotSynced,
    /// A gap of the journal is requested from only one other replica.
    JournalRepairAsksOneReplica,
    /// A gap of the journal that no replica can fill is not reported.
    JournalLossNotReported,
    /// The scrub reads only the newest file of the journal.
    JournalScrubSkipsOldFiles,
    /// A lost index of the journal is taken for complete.
    JournalIndexNotRebuilt,
    /// The scrub does not rewrite a damaged log.
    LogNotScrubbed,
    /// The scrub does not replace a damaged snapshot.
    SnapshotNotScrubbed,
    /// The scrub does not rewrite damaged metadata files.
    MetadataNotScrubbed,
    /// The scrub does not replace damaged or missing blobs.
    BlobsNotScrubbed,
    /// A single flipped bit in the log, a snapshot or a metadata file is not corrected at startup.
    BitNotCorrected,
    /// Writes are accepted until the disk is full.
    DiskReserveIgnored,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 24] = [
        Self::AckBeforeSync,
        Self::VoteNotSynced,
        Self::TornTailTruncated,
        Self::LeaderRestored,
        Self::LeaseReadByDeposedLeader,
        Self::SnapshotOmitsRequests,
        Self::OwnClockTrusted,
        Self::IncarnationsNotCompared,
        Self::IsolatedLeaderStays,
        Self::ClaimedReplicaTrusted,
        Self::NonMemberServed,
        Self::JournalChecksumIgnored,
        Self::JournalDamageEndsFile,
        Self::JournalNotSynced,
        Self::JournalRepairAsksOneReplica,
        Self::JournalLossNotReported,
        Self::JournalScrubSkipsOldFiles,
        Self::JournalIndexNotRebuilt,
        Self::LogNotScrubbed,
        Self::SnapshotNotScrubbed,
        Self::MetadataNotScrubbed,
        Self::BlobsNotScrubbed,
        Self::BitNotCorrected,
        Self::DiskReserveIgnored,
    ];

    /// Returns the name used on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::AckBeforeSync => "ack-before-sync",
            Self::VoteNotSynced => "vote-not-synced",
            Self::TornTailTruncated => "torn-tail-truncated",
            Self::LeaderRestored => "leader-restored",
            Self::LeaseReadByDeposedLeader => "lease-read-by-deposed-leader",
            Self::SnapshotOmitsRequests => "snapshot-omits-requests",
            Self::OwnClockTrusted => "own-clock-trusted",
            Self::IncarnationsNotCompared => "incarnations-not-compared",
            Self::IsolatedLeaderStays => "isolated-leader-stays",
            Self::ClaimedReplicaTrusted => "claimed-replica-trusted",
            Self::NonMemberServed => "non-member-served",
            Self::JournalChecksumIgnored => "journal-checksum-ignored",
            Self::JournalDamageEndsFile => "journal-damage-ends-file",
            Self::JournalNotSynced => "journal-not-synced",
            Self::JournalRepairAsksOneReplica => "journal-repair-asks-one-replica",
            Self::JournalLossNotReported => "journal-loss-not-reported",
            Self::JournalScrubSkipsOldFiles => "journal-scrub-skips-old-files",
            Self::JournalIndexNotRebuilt => "journal-index-not-rebuilt",
            Self::LogNotScrubbed => "log-not-scrubbed",
            Self::SnapshotNotScrubbed => "snapshot-not-scrubbed",
            Self::MetadataNotScrubbed => "metadata-not-scrubbed",
            Self::BlobsNotScrubbed => "blobs-not-scrubbed",
            Self::BitNotCorrected => "bit-not-corrected",
            Self::DiskReserveIgnored => "disk-reserve-ignored",
        }
    }

    /// Returns `true` if this mutant is enabled.
    #[must_use]
    pub fn is_planted(self) -> bool {
        PLANTED.get() == Some(&self)
    }
}

static PLANTED: OnceLock<Mutant> = OnceLock::new();

/// Enables a mutant in every replica of this process. Only the first call has an effect.
pub fn plant(mutant: Mutant) {
    let _ = PLANTED.set(mutant);
}
