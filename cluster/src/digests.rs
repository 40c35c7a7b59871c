//! Which replica is wrong when one computes something else: bad memory, or a program that is not deterministic.
//!
//! ```text
//!  leader ─ your digest after entry n? ─▶ every other voter
//!     most have the leader's      it goes into the log, and whoever has another stops there
//!     most have another one       the leader is wrong: it hands over, and stops
//!     neither, and all have said  nobody knows better: the leader's counts
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use mpss_runtime::Clock;
use tokio::sync::watch;

use crate::Member;
use crate::group_clock::GroupClock;
use crate::machine::Raft;
use crate::network::link::Link;
use crate::network::wire::{DigestAnswer, DigestAsked, Kind};
use crate::replica_status::{ReplicaStatus, Role};

/// Verdict of the group on the leader's digest.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It counts.
    Right,
    /// Most of the group has another one.
    Wrong {
        /// The digest of the others.
        theirs: u128,
        /// One of them.
        node: u64,
    },
    /// Too few have answered.
    Open,
}

/// Judges `ours` by what the other voters have said so far.
fn judge(voters: usize, ours: u128, said: &BTreeMap<u64, u128>) -> Verdict {
    let most = voters / 2 + 1;
    let count = |digest: u128| said.values().filter(|other| **other == digest).count();
    if count(ours) + 1 >= most {
        return Verdict::Right;
    }
    if let Some((node, theirs)) = said.iter().find(|(_, theirs)| **theirs != ours && count(**theirs) >= most) {
        return Verdict::Wrong { theirs: *theirs, node: *node };
    }
    if said.len() + 1 == voters { Verdict::Right } else { Verdict::Open }
}

/// The leader's part.
pub(crate) struct DigestVote {
    pub(crate) clock: Arc<GroupClock>,
    pub(crate) link: Arc<Link>,
    pub(crate) raft: Raft,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) ask_deadline: Duration,
}

impl DigestVote {
    /// Asks the group what it has after `index`, where this replica has `ours`.
    pub(crate) async fn ask(&self, index: u64, ours: u128) -> Verdict {
        let (voters, others): (usize, Vec<(u64, Member)>) = {
            let status = self.status.borrow();
            let others = status.voters.iter().filter(|(node, _)| **node != status.node);
            (status.voters.len(), others.map(|(node, member)| (*node, member.clone())).collect())
        };
        let mut answers: FuturesUnordered<_> = others
            .iter()
            .map(|(node, member)| async move { (*node, self.ask_one(*node, member, index).await) })
            .collect();
        let mut said = BTreeMap::new();
        loop {
            let verdict = judge(voters, ours, &said);
            if verdict != Verdict::Open {
                return verdict;
            }
            match answers.next().await {
                Some((node, Some(digest))) => drop(said.insert(node, digest)),
                Some((_, None)) => {}
                None => return Verdict::Open,
            }
        }
    }

    async fn ask_one(&self, node: u64, member: &Member, index: u64) -> Option<u128> {
        let asked = DigestAsked { index };
        self.link.ask::<_, DigestAnswer>(node, member, Kind::Digest, &asked, self.ask_deadline).await.ok()?.digest
    }

    /// This replica is wrong and leads: another one goes on, and this one must not.
    pub(crate) async fn give_up(&self, (index, ours): (u64, u128), (node, theirs): (u64, u128)) {
        tracing::error!(index, node, "most of the group has computed something else; the lead is handed over");
        let _ = self.raft.trigger().transfer_leader(node).await;
        let mut status = self.status.clone();
        tokio::select! {
            biased;
            _ = status.wait_for(|status| status.role != Role::Leader) => {}
            () = self.clock.sleep(self.ask_deadline) => {}
        }
        self.link.fatal.report(format!(
            "diverged from most of the group at entry {index}: {theirs:032x} there, {ours:032x} here; replace this \
             machine's memory and disk before it joins again, with a new number"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_of_the_group_decides_who_is_wrong() {
        let said = |digests: &[u128]| (2..).zip(digests.iter().copied()).collect::<BTreeMap<u64, u128>>();
        let wrong = Verdict::Wrong { theirs: 7, node: 2 };
        for (voters, digests, expected) in [
            (1, &[][..], Verdict::Right),
            (3, &[], Verdict::Open),
            (3, &[1], Verdict::Right),
            (3, &[7], Verdict::Open),
            (3, &[7, 1], Verdict::Right),
            (3, &[7, 7], wrong),
            (3, &[7, 8], Verdict::Right),
            (5, &[7, 7, 1], Verdict::Open),
            (5, &[7, 7, 1, 1], Verdict::Right),
            (5, &[7, 7, 7], Verdict::Wrong { theirs: 7, node: 2 }),
            (2, &[7], Verdict::Right),
        ] {
            assert_eq!(judge(voters, 1, &said(digests)), expected, "{digests:?} of {voters}");
        }
    }
}
