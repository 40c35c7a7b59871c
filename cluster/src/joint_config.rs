//! The joint configuration, through which Raft changes the voters. It needs a majority of the old voters and one of the
//! new, and it remains in place if the leader dies or the request is cancelled before the second step.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;

use crate::machine::Raft;
use crate::task_context::TaskContext;
use crate::versions::PeerVersions;

/// Delay before the next attempt. Raft refuses the second step until the first is committed.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Returns the new voters if the group is in the joint configuration.
pub(crate) fn pending_voters(raft: &Raft) -> Option<BTreeSet<u64>> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    match metrics.membership_config.membership().get_joint_config().as_slice() {
        [_, .., target] => Some(target.clone()),
        _ => None,
    }
}

/// Task with which the leader completes an interrupted change of voters, and removes the former voters.
#[derive(Clone)]
pub(crate) struct ChangeCompleter {
    pub(crate) replica: TaskContext,
    pub(crate) peer_versions: Arc<PeerVersions>,
    pub(crate) propose_timeout: Duration,
}

impl ChangeCompleter {
    pub(crate) async fn run(self) {
        // Unlike the status, these metrics do not change with every entry.
        let mut metrics = self.replica.raft.server_metrics();
        loop {
            let is_due = {
                let seen = metrics.borrow_watched();
                seen.state == ServerState::Leader && seen.membership_config.membership().get_joint_config().len() > 1
            };
            if is_due {
                self.attempt().await;
                self.replica.clock.sleep(RETRY_INTERVAL).await;
            } else if metrics.changed().await.is_err() {
                return;
            }
        }
    }

    async fn attempt(&self) {
        // A change that is still running holds the lock, and completes itself.
        let _changing = self.peer_versions.changing.lock().await;
        let Some(voters) = pending_voters(&self.replica.raft) else { return };
        tokio::select! {
            biased;
            changed = self.replica.raft.change_membership(voters.clone(), false) => if changed.is_ok() {
                tracing::info!(?voters, "an interrupted change of voters was completed");
            },
            () = self.replica.clock.sleep(self.propose_timeout) => {}
        }
    }
}
