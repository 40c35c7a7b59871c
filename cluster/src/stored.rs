//! On-disk formats. They use this crate's own types because openraft's change between releases.

use std::collections::BTreeMap;

use mpss_domain::{ProvinceId, StateVersion};
use serde::{Deserialize, Serialize};

use crate::Member;
use crate::journal::progress::JournalEnd;
use crate::types::{RaftLogId, RaftMembership, RaftVote, StoredMembership, log_id};

/// Log id: index and leader of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LogIdRow {
    pub(crate) term: u64,
    pub(crate) node: u64,
    pub(crate) index: u64,
}

impl From<RaftLogId> for LogIdRow {
    fn from(id: RaftLogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<LogIdRow> for RaftLogId {
    fn from(row: LogIdRow) -> Self {
        log_id(row.term, row.node, row.index)
    }
}

/// A Raft vote: the leader that a replica follows or the candidate that it votes for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteRow {
    pub(crate) term: u64,
    pub(crate) node: u64,
    /// `true` if a quorum has granted the vote.
    pub(crate) committed: bool,
}

impl From<&RaftVote> for VoteRow {
    fn from(vote: &RaftVote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteRow> for RaftVote {
    fn from(row: VoteRow) -> Self {
        let leader_id = crate::types::RaftLeader { term: row.term, node_id: row.node };
        Self { leader_id, committed: row.committed }
    }
}

/// Membership of the group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MembershipRow {
    /// One set of voters, or two during a membership change.
    pub(crate) voters: Vec<Vec<u64>>,
    /// All members, including learners.
    pub(crate) members: BTreeMap<u64, Member>,
}

impl From<&RaftMembership> for MembershipRow {
    fn from(membership: &RaftMembership) -> Self {
        Self {
            voters: membership.get_joint_config().iter().map(|set| set.iter().copied().collect()).collect(),
            members: membership.nodes().map(|(node, member)| (*node, member.clone())).collect(),
        }
    }
}

impl MembershipRow {
    /// Converts to openraft's type. Returns `None` if a voter is not a member.
    pub(crate) fn to_raft(&self) -> Option<RaftMembership> {
        let voters = self.voters.iter().map(|set| set.iter().copied().collect()).collect();
        if self.members.is_empty() && self.voters.iter().all(Vec::is_empty) {
            return Some(RaftMembership::default());
        }
        RaftMembership::new(voters, self.members.clone()).ok()
    }
}

/// The active membership and the id of the entry that set it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredMembershipRow {
    pub(crate) log_id: Option<LogIdRow>,
    pub(crate) membership: MembershipRow,
}

impl From<&StoredMembership> for StoredMembershipRow {
    fn from(stored: &StoredMembership) -> Self {
        Self { log_id: stored.log_id().map(Into::into), membership: stored.membership().into() }
    }
}

impl StoredMembershipRow {
    /// Converts to openraft's type. Returns `None` if a voter is not a member.
    pub(crate) fn to_raft(&self) -> Option<StoredMembership> {
        Some(StoredMembership::new(self.log_id.map(Into::into), self.membership.to_raft()?))
    }
}

/// Payload of a segment's first record: the purged and committed ids at the time the segment was started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SegmentStart {
    pub(crate) purged: Option<LogIdRow>,
    pub(crate) committed: Option<LogIdRow>,
}

/// Header of a snapshot file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotHead {
    /// The active state version. It must remain the first field: see [`crate::snapshot::head`].
    pub(crate) state_version: StateVersion,
    pub(crate) province: ProvinceId,
    pub(crate) last_log_id: Option<LogIdRow>,
    pub(crate) membership: StoredMembershipRow,
    /// Size of the encoded state without chunk framing, in bytes.
    pub(crate) content_bytes: u64,
    /// xxh3-128 of the encoded state.
    pub(crate) content_digest: u128,
    /// Running digest of the state.
    pub(crate) state_digest: u128,
    /// Offset after the journal records of all entries in the snapshot.
    pub(crate) journal_offset: u64,
}

impl SnapshotHead {
    pub(crate) fn journal_end(&self) -> JournalEnd {
        JournalEnd { entry: self.last_log_id.map_or(0, |last| last.index), offset: self.journal_offset }
    }
}

/// Identity of a data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) province: ProvinceId,
    pub(crate) node: u64,
    /// Disk id, drawn at random on first use. A wiped disk gets a different one.
    pub(crate) disk: u64,
    /// [`mpss_runtime::DiskCipher::key_check`] of the data, so that a wrong key is not taken for damage.
    pub(crate) key_check: u64,
}

impl Identity {
    /// Returns the reason why a cipher with this `key_check` cannot be used for the directory, if there is one.
    pub(crate) fn key_mismatch(self, key_check: u64) -> Option<&'static str> {
        (self.key_check != key_check).then_some(match (self.key_check, key_check) {
            (0, _) => "disk.key is set, but the directory was created without it",
            (_, 0) => "the directory is encrypted, and disk.key is not set",
            _ => "the directory is encrypted with another disk.key",
        })
    }
}

/// The group id, and the disk id first seen for each other replica.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownDisks {
    /// Group id, derived from the initial members; 0 if not known yet.
    pub(crate) group: u64,
    pub(crate) disks: BTreeMap<u64, u64>,
}

/// This replica's incarnation ids, oldest first, and the newest known incarnation of each peer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownIncarnations {
    pub(crate) own: Vec<u64>,
    pub(crate) others: BTreeMap<u64, KnownIncarnation>,
}

/// An incarnation of another replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownIncarnation {
    pub(crate) incarnation: u64,
    /// Highest applied index that the replica has reported.
    pub(crate) reached: u64,
}

/// Marker of a suspect log: its last batch was torn or corrupt, so any number of acknowledged entries may be missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SuspectMark {
    pub(crate) segment: String,
    pub(crate) offset: u64,
    /// Id of the last readable entry.
    pub(crate) last_log_id: Option<LogIdRow>,
}
