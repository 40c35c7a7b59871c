//! Incremental syncing of large files that are written alongside the log: snapshots, blobs and backups.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_runtime::{BoxFuture, DiskFile};

/// Bytes written between syncs.
pub(crate) const SYNC_BYTES: u64 = 2 << 20;

/// A file that is synced every [`SYNC_BYTES`]. Syncing a gigabyte at once would stall the log's syncs, and so every
/// purchase.
pub(crate) struct BulkFile {
    file: Arc<dyn DiskFile>,
    unsynced_bytes: AtomicU64,
}

impl BulkFile {
    pub(crate) fn of(file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        Arc::new(Self { file, unsynced_bytes: AtomicU64::new(0) })
    }
}

impl DiskFile for BulkFile {
    fn len(&self) -> BoxFuture<'_, io::Result<u64>> {
        self.file.len()
    }

    fn read_at<'a>(&'a self, offset: u64, buffer: &'a mut [u8]) -> BoxFuture<'a, io::Result<()>> {
        self.file.read_at(offset, buffer)
    }

    fn write_at<'a>(&'a self, offset: u64, bytes: &'a [u8]) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            self.file.write_at(offset, bytes).await?;
            let written = bytes.len() as u64;
            if self.unsynced_bytes.fetch_add(written, Ordering::Relaxed) + written >= SYNC_BYTES {
                self.sync().await?;
            }
            Ok(())
        })
    }

    fn set_len(&self, bytes: u64) -> BoxFuture<'_, io::Result<()>> {
        self.file.set_len(bytes)
    }

    fn sync(&self) -> BoxFuture<'_, io::Result<()>> {
        self.unsynced_bytes.store(0, Ordering::Relaxed);
        self.file.sync()
    }
}
