//! A replica's role and its view of the Raft group.

use std::collections::BTreeMap;

use crate::member::Member;

/// Role of a replica in its Raft group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Orders the log.
    Leader,
    /// Follows.
    Follower,
    /// Asks to lead.
    Candidate,
    /// Follows without a vote.
    Learner,
    /// Has stopped.
    Stopped,
}

/// A replica's view of its group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// Its number.
    pub node: u64,
    /// Its role.
    pub role: Role,
    /// Current Raft term.
    pub term: u64,
    /// The current leader, as far as it knows.
    pub leader: Option<u64>,
    /// Last log entry it has.
    pub last_log: u64,
    /// Last log entry known to be on a quorum.
    pub committed: u64,
    /// Last log entry applied.
    pub applied: u64,
    /// Last log entry in its newest snapshot.
    pub snapshot: u64,
    /// Oldest log entry it still has.
    pub first_log: u64,
    /// The voters, and the learners.
    pub voters: BTreeMap<u64, Member>,
    /// Replicas that follow without a vote.
    pub learners: BTreeMap<u64, Member>,
    /// On the leader: last log entry each replica is known to have.
    pub replicated: BTreeMap<u64, u64>,
}

impl ReplicaStatus {
    /// A replica of the group.
    #[must_use]
    pub fn member(&self, node: u64) -> Option<&Member> {
        self.voters.get(&node).or_else(|| self.learners.get(&node))
    }

    /// The other replicas of the group, with a vote or without.
    pub(crate) fn others(&self) -> BTreeMap<u64, Member> {
        let all = self.voters.iter().chain(&self.learners);
        all.filter(|(node, _)| **node != self.node).map(|(node, member)| (*node, member.clone())).collect()
    }
}
