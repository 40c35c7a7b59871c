//! Reads a paper, for code that knows `std::io` and nothing of seams.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;

use futures::FutureExt;
use mpss_runtime::DiskFile;
use sha2::{Digest, Sha256};

use super::PaperId;

/// Bytes read, written or sent at once. A Raft message waits behind one such part of each transfer at most.
pub(super) const PART_BYTES: usize = 256 << 10;

/// The bytes of a paper. Reading blocks and is not buffered, so it belongs into long work. A clone has a position of its
/// own.
#[derive(Clone)]
pub struct PaperReader {
    file: Arc<dyn DiskFile>,
    bytes: u64,
    position: u64,
}

impl PaperReader {
    pub(super) fn new(file: Arc<dyn DiskFile>, bytes: u64) -> Self {
        Self { file, bytes, position: 0 }
    }

    pub(super) async fn whole(file: Arc<dyn DiskFile>) -> io::Result<Self> {
        let bytes = file.len().await?;
        Ok(Self::new(file, bytes))
    }

    /// Length of the paper in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// How many of `wanted` bytes there are from `offset` on.
    fn available(&self, offset: u64, wanted: usize) -> usize {
        usize::try_from(self.bytes.saturating_sub(offset)).map_or(wanted, |left| left.min(wanted))
    }

    /// The part that begins at `offset`; empty at the end.
    pub(super) async fn part(&self, offset: u64) -> io::Result<Vec<u8>> {
        let mut part = vec![0; self.available(offset, PART_BYTES)];
        if !part.is_empty() {
            self.file.read_at(offset, &mut part).await?;
        }
        Ok(part)
    }

    /// False also for a copy that can not be read: another one helps against both.
    pub(crate) async fn has_hash(&self, id: PaperId) -> bool {
        let mut hash = Sha256::new();
        for offset in (0..self.bytes).step_by(PART_BYTES) {
            let Ok(part) = self.part(offset).await else { return false };
            hash.update(&part);
        }
        PaperId::from(hash.finalize()) == id
    }
}

impl Read for PaperReader {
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

impl Seek for PaperReader {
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

impl std::fmt::Debug for PaperReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PaperReader").field("bytes", &self.bytes).field("position", &self.position).finish()
    }
}
