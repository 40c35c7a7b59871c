//! `std::io` adapter for reading a blob.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;

use futures::FutureExt;
use mpss_runtime::DiskFile;
use sha2::{Digest, Sha256};

use super::BlobId;
use crate::scrub::ScrubPass;

/// Size of one read, write or transfer, in bytes. A Raft message waits for at most one such part per transfer.
pub(super) const PART_BYTES: usize = 256 << 10;

/// A reader of a blob. Reads are blocking and unbuffered, so use it on a blocking thread. Each clone has its own
/// position.
#[derive(Clone)]
pub struct BlobReader {
    file: Arc<dyn DiskFile>,
    bytes: u64,
    position: u64,
}

impl BlobReader {
    pub(super) fn new(file: Arc<dyn DiskFile>, bytes: u64) -> Self {
        Self { file, bytes, position: 0 }
    }

    pub(super) async fn whole(file: Arc<dyn DiskFile>) -> io::Result<Self> {
        let bytes = file.len().await?;
        Ok(Self::new(file, bytes))
    }

    /// Returns the length of the blob, in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns how many of `wanted` bytes are available from `offset` on.
    fn available(&self, offset: u64, wanted: usize) -> usize {
        usize::try_from(self.bytes.saturating_sub(offset)).map_or(wanted, |left| left.min(wanted))
    }

    /// Reads the part that starts at `offset`; it is empty at the end of the blob.
    pub(super) async fn part(&self, offset: u64) -> io::Result<Vec<u8>> {
        let mut part = vec![0; self.available(offset, PART_BYTES)];
        if !part.is_empty() {
            self.file.read_at(offset, &mut part).await?;
        }
        Ok(part)
    }

    /// Returns `true` if the contents hash to `id`. An unreadable copy counts as a mismatch, as the remedy is the same.
    pub(crate) async fn has_hash(&self, id: BlobId) -> bool {
        self.has_hash_paced(id, None).await
    }

    /// Like [`Self::has_hash`], but reads at the rate of `pass` if there is one.
    pub(crate) async fn has_hash_paced(&self, id: BlobId, pass: Option<&ScrubPass>) -> bool {
        let mut hash = Sha256::new();
        for offset in (0..self.bytes).step_by(PART_BYTES) {
            let Ok(part) = self.part(offset).await else { return false };
            hash.update(&part);
            if let Some(pass) = pass {
                pass.pace(part.len() as u64).await;
            }
        }
        BlobId::from(hash.finalize()) == id
    }
}

impl Read for BlobReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.available(self.position, buffer.len());
        if length > 0 {
            let read = self.file.read_at(self.position, &mut buffer[..length]).now_or_never();
            read.ok_or(io::ErrorKind::WouldBlock)??;
            self.position += length as u64;
        }
        Ok(length)
    }
}

impl Seek for BlobReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(step) => self.bytes.checked_add_signed(step),
            SeekFrom::Current(step) => self.position.checked_add_signed(step),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

impl std::fmt::Debug for BlobReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BlobReader").field("bytes", &self.bytes).field("position", &self.position).finish()
    }
}
