//! Majority vote on state digests, to find the replica that has diverged (faulty memory or nondeterministic code).
//!
//! ```text
//!  leader ─ digest after entry n? ─▶ every other voter
//!     majority agrees with the leader     the digest is logged; a replica with a different one stops there
//!     majority agrees on another digest   the leader has diverged: it transfers leadership and stops
//!     no majority, all have responded     the leader's digest is used
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use mpss_runtime::Clock;

use crate::Member;
use crate::fatal::DIVERGED;
use crate::network::wire::{DigestRequest, DigestResponse, Kind};
use crate::replica_status::Role;
use crate::task_context::TaskContext;

/// Result of the vote on the leader's digest.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DigestResult {
    /// The leader's digest is accepted.
    Right,
    /// A majority has a different digest.
    Wrong {
        /// The majority's digest.
        theirs: u128,
        /// A replica of that majority.
        node: u64,
    },
    /// Too few voters have responded.
    Open,
}

/// Compares `ours` with the digests that the other voters have reported so far.
fn tally(voters: usize, ours: u128, reported: &BTreeMap<u64, u128>) -> DigestResult {
    let majority = voters / 2 + 1;
    let count = |digest: u128| reported.values().filter(|other| **other == digest).count();
    if count(ours) + 1 >= majority {
        return DigestResult::Right;
    }
    if let Some((node, theirs)) = reported.iter().find(|(_, theirs)| **theirs != ours && count(**theirs) >= majority) {
        return DigestResult::Wrong { theirs: *theirs, node: *node };
    }
    if reported.len() + 1 == voters { DigestResult::Right } else { DigestResult::Open }
}

/// The leader's side of the vote.
#[derive(Clone)]
pub(crate) struct DigestVote {
    pub(crate) replica: TaskContext,
    pub(crate) rpc_timeout: Duration,
}

impl DigestVote {
    /// Queries the other voters for their digest after entry `index` and compares them with `ours`.
    pub(crate) async fn collect(&self, index: u64, ours: u128) -> DigestResult {
        let (voters, others): (usize, Vec<(u64, Member)>) = {
            let status = self.replica.status.borrow();
            let others = status.voters.iter().filter(|(node, _)| **node != status.node);
            (status.voters.len(), others.map(|(node, member)| (*node, member.clone())).collect())
        };
        let mut responses: FuturesUnordered<_> = others
            .iter()
            .map(|(node, member)| async move { (*node, self.query_voter(*node, member, index).await) })
            .collect();
        let mut reported = BTreeMap::new();
        loop {
            let result = tally(voters, ours, &reported);
            if result != DigestResult::Open {
                return result;
            }
            match responses.next().await {
                Some((node, Some(digest))) => drop(reported.insert(node, digest)),
                Some((_, None)) => {}
                None => return DigestResult::Open,
            }
        }
    }

    async fn query_voter(&self, node: u64, member: &Member, index: u64) -> Option<u128> {
        let request = DigestRequest { index };
        self.replica
            .link
            .call::<_, DigestResponse>(node, member, Kind::Digest, &request, self.rpc_timeout)
            .await
            .ok()?
            .digest
    }

    /// Transfers leadership and stops this replica, which has diverged.
    pub(crate) async fn step_down_and_stop(&self, (index, ours): (u64, u128), (node, theirs): (u64, u128)) {
        tracing::error!(index, node, "this leader's state differs from the majority's; transferring leadership");
        let _ = self.replica.raft.trigger().transfer_leader(node).await;
        let mut status = self.replica.status.clone();
        tokio::select! {
            biased;
            _ = status.wait_for(|status| status.role != Role::Leader) => {}
            () = self.replica.clock.sleep(self.rpc_timeout) => {}
        }
        self.replica.link.fatal.report(format!(
            "{DIVERGED} most of the group at entry {index}: {theirs:032x} there, {ours:032x} here; replace this \
             machine's memory and disk before it joins again, with a new number"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn majority_determines_diverged_replica() {
        let reported = |digests: &[u128]| (2..).zip(digests.iter().copied()).collect::<BTreeMap<u64, u128>>();
        let wrong = DigestResult::Wrong { theirs: 7, node: 2 };
        for (voters, digests, expected) in [
            (1, &[][..], DigestResult::Right),
            (3, &[], DigestResult::Open),
            (3, &[1], DigestResult::Right),
            (3, &[7], DigestResult::Open),
            (3, &[7, 1], DigestResult::Right),
            (3, &[7, 7], wrong),
            (3, &[7, 8], DigestResult::Right),
            (5, &[7, 7, 1], DigestResult::Open),
            (5, &[7, 7, 1, 1], DigestResult::Right),
            (5, &[7, 7, 7], DigestResult::Wrong { theirs: 7, node: 2 }),
            (2, &[7], DigestResult::Right),
        ] {
            assert_eq!(tally(voters, 1, &reported(digests)), expected, "{digests:?} of {voters}");
        }
    }
}
