//! Progress of the snapshots that a leader sends to other replicas.

use std::collections::BTreeMap;

use parking_lot::Mutex;

/// Progress of a snapshot that is being sent to a replica. The replica loads it after it has received all of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotProgress {
    /// Size of the snapshot, in bytes.
    pub total_bytes: u64,
    /// Number of bytes that the replica has received.
    pub received_bytes: u64,
    /// Number of bytes that the replica has loaded into memory.
    pub loaded_bytes: u64,
}

/// The transfers that their receivers have responded to, by the receiver's node id and the id of the transfer.
#[derive(Debug, Default)]
pub(crate) struct Transfers(Mutex<BTreeMap<(u64, u64), SnapshotProgress>>);

impl Transfers {
    /// Returns the progress of the newest transfer to `node`.
    pub(crate) fn to(&self, node: u64) -> Option<SnapshotProgress> {
        self.0.lock().range((node, 0)..=(node, u64::MAX)).next_back().map(|(_, progress)| *progress)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Returns the handle of a new transfer. Dropping it ends the transfer.
    pub(crate) fn begin(&self, node: u64, transfer: u64) -> TransferGuard<'_> {
        TransferGuard { transfers: self, key: (node, transfer) }
    }
}

/// The handle of one transfer.
pub(crate) struct TransferGuard<'a> {
    transfers: &'a Transfers,
    key: (u64, u64),
}

impl TransferGuard<'_> {
    pub(crate) fn report(&self, progress: SnapshotProgress) {
        self.transfers.0.lock().insert(self.key, progress);
    }
}

impl Drop for TransferGuard<'_> {
    fn drop(&mut self) {
        self.transfers.0.lock().remove(&self.key);
    }
}
