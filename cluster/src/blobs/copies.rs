//! Replication of blobs between replicas.
//!
//! ```text
//!  holder ─ hold request ───────────▶ receiver
//!         ◀─ part request (offset) ─           one part at a time, so that Raft messages can interleave
//!         ◀─ held ──────────────────           hash checked, synced, renamed
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::sync::mpsc;

use super::BlobId;
use super::dir::{self, TempFile};
use super::messages::{HoldRequest, HoldResponse, PartRequest, PartResponse};
use super::{BLOB_BYTES_MAX, BlobError, BlobStore, Check};
use crate::Member;
use crate::network::wire::Kind;
use crate::replica_status::Role;

/// Timeout for fetching one part, and base timeout of a hold request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Minimum transfer rate assumed for the timeout of a hold request.
const BYTES_PER_SECOND_MIN: u64 = 2 << 20;

impl BlobStore {
    /// Replicates a blob and returns once a majority of the voters has synced it, after which the log may refer to it
    /// (accounting 3.4). Works on any replica. The remaining replicas, including learners, keep copying in the
    /// background.
    ///
    /// # Errors
    /// [`BlobError::NoMajority`] if too many voters are unreachable or out of space; otherwise as for [`Self::open`].
    pub async fn replicate(&self, id: BlobId) -> Result<(), BlobError> {
        let bytes = self.obtain(id, Check::Once, None).await?.bytes();
        let deadline = TIMEOUT + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN);
        let others = self.others();
        let (held, mut holding) = mpsc::channel(others.len().max(1));
        for (node, member) in others {
            let request =
                self.link.call::<_, HoldResponse>(node, &member, Kind::BlobHold, &HoldRequest { id }, deadline);
            let held = held.clone();
            self.scope.spawn("blob copy", async move {
                match request.await {
                    // The receiver is dropped once there is a majority.
                    Ok(HoldResponse::Held) => drop(held.try_send(node)),
                    response => {
                        tracing::warn!(node, blob = dir::name(id), ?response, "a replica has not stored a blob")
                    }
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
                return Err(BlobError::NoMajority {
                    holders: voters.intersection(&holders).count(),
                    voters: voters.len(),
                });
            };
            holders.insert(node);
        }
    }

    /// Returns the voters; during a membership change, both the old and the new set.
    fn voters(&self) -> Vec<BTreeSet<u64>> {
        self.raft.metrics().borrow_watched().membership_config.membership().get_joint_config().clone()
    }

    pub(super) fn others(&self) -> BTreeMap<u64, Member> {
        self.status.borrow().others()
    }

    /// Fetches a blob from the first replica that has a valid copy. Blocks.
    pub(super) async fn fetch(&self, id: BlobId, holder: Option<u64>) -> Result<(), BlobError> {
        let mut others = Vec::from_iter(self.others());
        others.sort_by_key(|(node, _)| Some(*node) != holder);
        for (node, member) in others {
            let mut file = self.store.begin(id).await?;
            let written = self.fetch_from(node, &member, id, &mut file).await;
            if self.store.conclude(file, written, id).await? {
                return Ok(());
            }
        }
        Err(BlobError::Missing)
    }

    /// Appends as much of the blob as replica `node` sends; the caller checks completeness by the hash. Returns only
    /// local errors.
    pub(super) async fn fetch_from(
        &self,
        node: u64,
        member: &Member,
        id: BlobId,
        to: &mut TempFile,
    ) -> Result<(), BlobError> {
        loop {
            if self.status.borrow().role == Role::Stopped {
                return Err(BlobError::Stopped);
            }
            let request = PartRequest { id, offset: to.bytes };
            let response = self.link.call(node, member, Kind::BlobPart, &request, TIMEOUT).await;
            let Ok(PartResponse::Part { blob_bytes, bytes }) = response else { return Ok(()) };
            let end = to.bytes + bytes.len() as u64;
            if bytes.is_empty() || end > blob_bytes || blob_bytes > BLOB_BYTES_MAX {
                return Ok(());
            }
            self.store.check_free_space(blob_bytes - to.bytes).await?;
            self.store.append(to, &bytes).await?;
            if end == blob_bytes {
                return Ok(());
            }
        }
    }

    /// Handles the request of replica `from` to hold a blob.
    pub(crate) async fn hold(&self, from: u64, request: HoldRequest) -> HoldResponse {
        match self.obtain(request.id, Check::Once, Some(from)).await {
            Ok(_) => HoldResponse::Held,
            Err(BlobError::DiskFull) => HoldResponse::DiskFull,
            Err(error) => {
                tracing::warn!(blob = dir::name(request.id), ?error, "a blob could not be stored");
                HoldResponse::Failed
            }
        }
    }

    /// Handles another replica's request for a part of a blob.
    pub(crate) async fn part(&self, request: PartRequest) -> PartResponse {
        let store = self.store.clone();
        let read = self.on_disk(async move {
            let copy = store.copy_of(request.id).await?.ok_or(BlobError::Missing)?;
            Ok(PartResponse::Part { blob_bytes: copy.bytes(), bytes: copy.part(request.offset).await? })
        });
        read.await.unwrap_or(PartResponse::Missing)
    }
}

/// Returns `true` if `holders` are a majority of every voter set, and `false` if no voters are known yet.
fn is_majority(holders: &BTreeSet<u64>, voters: &[BTreeSet<u64>]) -> bool {
    !voters.is_empty() && voters.iter().all(|voters| voters.intersection(holders).count() * 2 > voters.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joint_membership_needs_majority_of_both_sets() {
        let changing = [BTreeSet::from([1, 2, 3]), BTreeSet::from([3, 4, 5])];
        assert!(!is_majority(&BTreeSet::from([1, 2, 3]), &changing));
        assert!(is_majority(&BTreeSet::from([2, 3, 4]), &changing));
        assert!(!is_majority(&BTreeSet::from([1, 9]), &[BTreeSet::from([1, 2])]), "half, and a learner");
        assert!(!is_majority(&BTreeSet::from([1]), &[]));
    }
}
