//! The handles that the background tasks of a replica share.

use std::sync::Arc;

use tokio::sync::watch;

use crate::group_clock::GroupClock;
use crate::machine::Raft;
use crate::network::link::Link;
use crate::replica_status::ReplicaStatus;

/// A background task's view of its replica.
#[derive(Clone)]
pub(crate) struct TaskContext {
    pub(crate) clock: Arc<GroupClock>,
    pub(crate) link: Arc<Link>,
    pub(crate) raft: Raft,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
}
