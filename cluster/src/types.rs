//! Type configuration of openraft.

use std::fmt;

use bytes::Bytes;
use mpss_domain::Reply;
use openraft::impls::leader_id_adv::LeaderId;
use openraft::{EntryPayload, LogId, Vote};

use crate::Member;
use crate::raft_runtime::NodeRuntime;

openraft::declare_raft_types!(
    /// openraft's type parameters for a province's group.
    pub(crate) Types:
        D = Payload,
        R = Replies,
        NodeId = u64,
        Node = Member,
        AsyncRuntime = NodeRuntime,
);

/// Id of the leader that created an entry. Ordered by term, then by node id, so that two candidates in one term never
/// block each other.
pub(crate) type RaftLeader = LeaderId<u64, u64>;
pub(crate) type RaftLogId = LogId<RaftLeader>;
pub(crate) type RaftVote = Vote<RaftLeader>;
pub(crate) type RaftPayload = EntryPayload<Payload, RaftMembership>;
pub(crate) type RaftEntry = openraft::Entry<RaftLeader, RaftPayload>;
pub(crate) type RaftMembership = openraft::Membership<u64, Member>;
pub(crate) type StoredMembership = openraft::StoredMembership<RaftLeader, RaftMembership>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<RaftLeader, RaftMembership>;
pub(crate) type RaftSnapshot<D> = openraft::Snapshot<RaftLeader, RaftMembership, D>;

/// The commands of one log entry, encoded once by the proposer and shared by the log, the network and the state
/// machine.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Payload(pub(crate) Bytes);

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Commands contain subscriber data, which must not appear in logs.
        write!(f, "{} bytes", self.0.len())
    }
}

/// The replies to the commands of an entry, in order.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Replies(pub(crate) Vec<Reply>);

/// Creates a log id.
pub(crate) fn log_id(term: u64, node: u64, index: u64) -> RaftLogId {
    RaftLogId::new(RaftLeader { term, node_id: node }, index)
}
