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
use crate::stored::{LogIdRow, VoteRow};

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
    /// The snapshot is complete, and awaits [`Receiver::verify`].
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
        let name = current.take().expect("it is the current one").name;
        self.store.loaded_bytes.store(0, Ordering::Relaxed);
        let opened = file::open(&self.store.disk, &name, self.store.supported_versions).await;
        Ok(self.discard_if_damaged(&name, opened).await?.map_or(ChunkResult::Restart, ChunkResult::Complete))
    }

    /// Syncs a complete snapshot and verifies its checksums. Returns `None` if it was damaged and is removed. Blocks.
    pub(crate) async fn verify(&self, snapshot: SnapshotFile) -> io::Result<Option<SnapshotFile>> {
        snapshot.file.sync().await?;
        let verified = file::verify(&self.store.disk, &snapshot).await;
        Ok(self.discard_if_damaged(&snapshot.name, verified).await?.map(|()| snapshot))
    }

    /// Returns the number of bytes of the last complete snapshot that have been loaded.
    pub(crate) fn loaded_bytes(&self) -> u64 {
        self.store.loaded_bytes.load(Ordering::Relaxed)
    }

    /// Returns `true` if this replica's current snapshot ends with the entry `last`.
    pub(crate) fn has_snapshot(&self, last: Option<LogIdRow>) -> bool {
        self.store.current().is_some_and(|current| current.head.last_log_id == last)
    }

    /// Removes the file `name` if its check has failed. A corrupt file is requested again and never loaded.
    async fn discard_if_damaged<T>(&self, name: &str, checked: io::Result<T>) -> io::Result<Option<T>> {
        match checked {
            Ok(value) => Ok(Some(value)),
            // A retry would get the same version.
            Err(error) if head::is_other_version(&error) => Err(error),
            Err(error) => {
                tracing::warn!(%error, "a snapshot arrived damaged");
                self.store.disk.remove(name).await?;
                Ok(None)
            }
        }
    }
}
