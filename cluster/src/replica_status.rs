//! A replica's role and its view of the Raft group.

use std::collections::BTreeMap;

use crate::member::Member;

/// Role of a replica in its Raft group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Appends and replicates log entries.
    Leader,
    /// Receives entries from the leader and votes.
    Follower,
    /// Is requesting votes.
    Candidate,
    /// Receives entries from the leader but does not vote.
    Learner,
    /// Has stopped permanently.
    Stopped,
}

/// A replica's view of its group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// Node id of this replica.
    pub node: u64,
    /// Current role.
    pub role: Role,
    /// Current Raft term.
    pub term: u64,
    /// Node id of the current leader, if known.
    pub leader: Option<u64>,
    /// Index of the last entry in the log.
    pub last_log: u64,
    /// Index of the last entry known to be committed.
    pub committed: u64,
    /// Index of the last applied entry.
    pub applied: u64,
    /// Index of the last entry in the newest snapshot.
    pub snapshot: u64,
    /// Index of the oldest entry that is not purged.
    pub first_log: u64,
    /// The voters, by node id.
    pub voters: BTreeMap<u64, Member>,
    /// The learners, by node id.
    pub learners: BTreeMap<u64, Member>,
    /// Index of the last entry that each replica is known to have. Empty except on the leader.
    pub replicated: BTreeMap<u64, u64>,
}

impl ReplicaStatus {
    /// Number of committed entries that a replica may lack and still count as up to date.
    pub const LAG_MAX: u64 = 1_000;

    /// Returns the number of committed entries that replica `node` lacks, or `None` except on the leader.
    #[must_use]
    pub fn lag_of(&self, node: u64) -> Option<u64> {
        self.replicated.get(&node).map(|index| self.committed.saturating_sub(*index))
    }

    /// Returns the addresses of voter or learner `node`.
    #[must_use]
    pub fn member(&self, node: u64) -> Option<&Member> {
        self.voters.get(&node).or_else(|| self.learners.get(&node))
    }

    /// Returns all voters and learners except this replica.
    pub(crate) fn others(&self) -> BTreeMap<u64, Member> {
        let all = self.voters.iter().chain(&self.learners);
        all.filter(|(node, _)| **node != self.node).map(|(node, member)| (*node, member.clone())).collect()
    }
}
