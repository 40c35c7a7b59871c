//! Receives a snapshot from the leader, chunk by chunk in order, into a temporary file.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_runtime::DiskFile;
use tokio::sync::Mutex;

use super::file::{self, SnapshotFile};
use super::head;
use super::store::{RECEIVING, SnapshotStore};
use crate::bulk_file::BulkFile;
use crate::disk_space::DiskGuard;
use crate::stored::VoteRow;

/// Position of a chunk in its snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ChunkPosition {
    /// Vote of the sending leader.
    pub(crate) vote: VoteRow,
    /// Id that distinguishes successive transfers.
    pub(crate) transfer: u64,
    pub(crate) offset: u64,
    pub(crate) file_bytes: u64,
}

/// Result of receiving a chunk.
#[expect(clippy::large_enum_variant, reason = "one is made for each chunk of a megabyte and taken apart at once")]
pub(crate) enum ChunkResult {
    /// More chunks are expected.
    Continue,
    /// The sender must restart from offset 0.
    Restart,
    /// The snapshot is complete and verified.
    Complete(SnapshotFile),
}

struct Transfer {
    name: String,
    vote: VoteRow,
    transfer: u64,
    file: Arc<dyn DiskFile>,
    received: u64,
}

/// Receiver of snapshot chunks.
pub(crate) struct Receiver {
    store: Arc<SnapshotStore>,
    current: Mutex<Option<Transfer>>,
    received: AtomicU64,
}

impl Receiver {
    pub(crate) fn new(store: Arc<SnapshotStore>) -> Self {
        Self { store, current: Mutex::new(None), received: AtomicU64::new(0) }
    }

    /// Like [`Self::take`], but abandons the transfer with [`io::ErrorKind::StorageFull`] if the rest of the snapshot
    /// does not fit on the disk.
    pub(crate) async fn take_if_fits(
        &self,
        position: ChunkPosition,
        bytes: &[u8],
        disk_guard: &DiskGuard,
    ) -> io::Result<ChunkResult> {
        let needed_bytes = position.file_bytes.saturating_sub(position.offset);
        if needed_bytes <= disk_guard.snapshot_room(&self.store.disk).await {
            return self.take(position, bytes).await;
        }
        tracing::error!(
            needed_bytes,
            "the leader's snapshot does not fit on the disk: free space or enlarge the volume"
        );
        let abandoned = self.current.lock().await.take();
        if let Some(abandoned) = abandoned {
            self.store.disk.remove(&abandoned.name).await?;
            self.store.disk.sync_dir().await?;
        }
        Err(io::ErrorKind::StorageFull.into())
    }

    /// Writes one chunk. Blocks.
    pub(crate) async fn take(&self, position: ChunkPosition, bytes: &[u8]) -> io::Result<ChunkResult> {
        let mut current = self.current.lock().await;
        if position.offset == 0 {
            if let Some(before) = current.take() {
                self.store.disk.remove(&before.name).await?;
            }
            // Use a unique name: the previous file may still be being installed.
            let name = format!("{RECEIVING}{}", self.received.fetch_add(1, Ordering::Relaxed));
            let file = BulkFile::of(self.store.disk.open(&name).await?);
            *current = Some(Transfer { name, vote: position.vote, transfer: position.transfer, file, received: 0 });
        }
        let Some(transfer) = current.as_mut().filter(|transfer| {
            transfer.vote == position.vote
                && transfer.transfer == position.transfer
                && transfer.received == position.offset
        }) else {
            return Ok(ChunkResult::Restart);
        };
        transfer.file.write_at(position.offset, bytes).await?;
        transfer.received += bytes.len() as u64;
        if transfer.received < position.file_bytes {
            return Ok(ChunkResult::Continue);
        }
        transfer.file.sync().await?;
        let name = current.take().expect("it is the current one").name;
        // A corrupt file is requested again and never loaded.
        let checked = async {
            let snapshot = file::open(&self.store.disk, &name, self.store.supported_versions).await?;
            file::verify(&self.store.disk, &snapshot).await?;
            Ok::<_, io::Error>(snapshot)
        };
        match checked.await {
            Ok(snapshot) => Ok(ChunkResult::Complete(snapshot)),
            // A retry would get the same version.
            Err(error) if head::is_other_version(&error) => Err(error),
            Err(error) => {
                tracing::warn!(%error, "a snapshot arrived damaged");
                self.store.disk.remove(&name).await?;
                Ok(ChunkResult::Restart)
            }
        }
    }
}
