//! Copies of a paper on the other replicas.
//!
//! ```text
//!  has it ─ hold this ──────────────▶ lacks it
//!         ◀─ the part at offset … ──           one part at a time, so that Raft's messages pass in between
//!         ◀─ held ──────────────────           hash checked, synced, renamed
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::sync::mpsc;

use super::PaperId;
use super::messages::{HoldAnswer, HoldAsked, PartAnswer, PartAsked};
use super::shelf::{self, Unfinished};
use super::{Check, PAPER_BYTES_MAX, PaperError, Papers};
use crate::Member;
use crate::network::wire::Kind;
use crate::replica_status::Role;

/// Time for one part to arrive, and for a replica to hold a small paper.
const DEADLINE: Duration = Duration::from_secs(10);
/// The slowest copying that is waited for.
const BYTES_PER_SECOND_MIN: u64 = 2 << 20;

impl Papers {
    /// Returns once a majority of the voters has the paper synced, so that the log may name it (accounting 3.4). Works on
    /// any replica. The remaining replicas, learners too, go on copying afterwards.
    ///
    /// # Errors
    /// [`PaperError::NoMajority`] when too many are out of reach or have no room; otherwise
    /// as [`Self::open`].
    pub async fn replicate(&self, id: PaperId) -> Result<(), PaperError> {
        let bytes = self.obtain(id, Check::Once, None).await?.bytes();
        let deadline = DEADLINE + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN);
        let others = self.others();
        let (held, mut holding) = mpsc::channel(others.len().max(1));
        for (node, member) in others {
            let asked = self.link.ask::<_, HoldAnswer>(node, &member, Kind::PaperHold, &HoldAsked { id }, deadline);
            let held = held.clone();
            self.scope.spawn("paper copy", async move {
                match asked.await {
                    // Nobody listens any more once there is a majority.
                    Ok(HoldAnswer::Held) => drop(held.try_send(node)),
                    answer => tracing::warn!(node, paper = shelf::name(id), ?answer, "a replica has not taken a paper"),
                }
            });
        }
        drop(held);
        let mut holders = BTreeSet::from([self.link.node]);
        loop {
            let voters = self.voters();
            if is_majority(&holders, &voters) {
                return Ok(());
            }
            let Some(node) = holding.recv().await else {
                let voters: BTreeSet<u64> = voters.into_iter().flatten().collect();
                return Err(PaperError::NoMajority {
                    holders: voters.intersection(&holders).count(),
                    voters: voters.len(),
                });
            };
            holders.insert(node);
        }
    }

    /// The voters; while they are being changed, those before and those after.
    fn voters(&self) -> Vec<BTreeSet<u64>> {
        self.raft.metrics().borrow_watched().membership_config.membership().get_joint_config().clone()
    }

    fn others(&self) -> BTreeMap<u64, Member> {
        self.status.borrow().others()
    }

    /// Fetches a paper from the first replica whose copy is sound. Blocks.
    pub(super) async fn fetch(&self, id: PaperId, holder: Option<u64>) -> Result<(), PaperError> {
        let mut others = Vec::from_iter(self.others());
        others.sort_by_key(|(node, _)| Some(*node) != holder);
        for (node, member) in others {
            let mut file = self.shelf.begin().await?;
            let written = self.fetch_from(node, &member, id, &mut file).await;
            if self.shelf.conclude(file, written, id).await? {
                return Ok(());
            }
        }
        Err(PaperError::Missing)
    }

    /// Writes as much as replica `node` gives; the hash tells whether that was all. Errors are this replica's own.
    async fn fetch_from(&self, node: u64, member: &Member, id: PaperId, to: &mut Unfinished) -> Result<(), PaperError> {
        loop {
            if self.status.borrow().role == Role::Stopped {
                return Err(PaperError::Stopped);
            }
            let asked = PartAsked { id, offset: to.bytes };
            let answer = self.link.ask(node, member, Kind::PaperPart, &asked, DEADLINE).await;
            let Ok(PartAnswer::Part { paper_bytes, bytes }) = answer else { return Ok(()) };
            let end = to.bytes + bytes.len() as u64;
            if bytes.is_empty() || end > paper_bytes || paper_bytes > PAPER_BYTES_MAX {
                return Ok(());
            }
            self.shelf.check_room(paper_bytes - to.bytes).await?;
            self.shelf.append(to, &bytes).await?;
            if end == paper_bytes {
                return Ok(());
            }
        }
    }

    /// Replica `from` asks this one to hold a paper.
    pub(crate) async fn hold(&self, from: u64, asked: HoldAsked) -> HoldAnswer {
        match self.obtain(asked.id, Check::Once, Some(from)).await {
            Ok(_) => HoldAnswer::Held,
            Err(PaperError::DiskFull) => HoldAnswer::DiskFull,
            Err(error) => {
                tracing::warn!(paper = shelf::name(asked.id), ?error, "a paper could not be taken");
                HoldAnswer::Failed
            }
        }
    }

    /// Another replica asks for a part of a paper.
    pub(crate) async fn part(&self, asked: PartAsked) -> PartAnswer {
        let shelf = self.shelf.clone();
        let read = self.on_disk(async move {
            let copy = shelf.copy_of(asked.id).await?.ok_or(PaperError::Missing)?;
            Ok(PartAnswer::Part { paper_bytes: copy.bytes(), bytes: copy.part(asked.offset).await? })
        });
        read.await.unwrap_or(PartAnswer::Missing)
    }
}

/// A replica that waits to be added knows no voters, and is no majority of them.
fn is_majority(holders: &BTreeSet<u64>, voters: &[BTreeSet<u64>]) -> bool {
    !voters.is_empty() && voters.iter().all(|voters| voters.intersection(holders).count() * 2 > voters.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn while_voters_change_both_the_old_and_the_new_need_a_majority() {
        let changing = [BTreeSet::from([1, 2, 3]), BTreeSet::from([3, 4, 5])];
        assert!(!is_majority(&BTreeSet::from([1, 2, 3]), &changing));
        assert!(is_majority(&BTreeSet::from([2, 3, 4]), &changing));
        assert!(!is_majority(&BTreeSet::from([1, 9]), &[BTreeSet::from([1, 2])]), "half, and a learner");
        assert!(!is_majority(&BTreeSet::from([1]), &[]));
    }
}
