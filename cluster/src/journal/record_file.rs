//! Reads the bytes of one record file, plain or archived, as far as they are readable.
//!
//! An archived file (accounting 8.3) is compressed in independent blocks, so offsets do not change and damage stays
//! within a block. The last block includes the overhang of the last frame.
//!
//! ```text
//!  start of each block, end of the last (8 bytes each) │ block │ block │ …      block: 64 KiB, deflated
//! ```

use std::io::{self, Read};
use std::ops::Range;
use std::sync::Arc;

use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use futures::FutureExt;
use mpss_domain::ProvinceId;
use mpss_runtime::{BoxFuture, DiskFile};

use super::frame::{FILE_BYTES_MIN, RECORD_BYTES_MAX};

const BLOCK_BYTES: usize = FILE_BYTES_MIN as usize;
/// Unit in which a device fails to read, in bytes.
const SECTOR_BYTES: usize = 4 << 10;

/// Returns the result of a disk operation other than a file sync; see [`mpss_runtime::disk`].
pub(super) fn ready<T>(operation: BoxFuture<'_, T>) -> T {
    operation.now_or_never().expect("only a file sync can be pending")
}

/// An open record file.
#[derive(Clone)]
pub(super) struct RecordFile {
    pub(super) file: Arc<dyn DiskFile>,
    /// The journal offsets that the file covers.
    pub(super) range: Range<u64>,
    pub(super) province: ProvinceId,
    pub(super) is_archived: bool,
}

impl RecordFile {
    /// Returns at least `length` bytes from byte `at` of the uncompressed file, or fewer at its end. Unreadable bytes
    /// are returned as zeros, so they cost only the frames that contain them.
    pub(super) fn read(&self, at: usize, length: usize) -> io::Result<Vec<u8>> {
        if !self.is_archived {
            return self.read_raw(at, length);
        }
        let block_of = |at: usize| (at / BLOCK_BYTES).min(self.blocks() - 1);
        let mut bytes = Vec::new();
        for block in block_of(at)..=block_of(at + length.saturating_sub(1)) {
            bytes.extend(self.inflate(block)?);
        }
        bytes.drain(..bytes.len().min(at - block_of(at) * BLOCK_BYTES));
        Ok(bytes)
    }

    fn read_raw(&self, at: usize, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length.min((ready(self.file.len())? as usize).saturating_sub(at))];
        if !bytes.is_empty() && ready(self.file.read_at(at as u64, &mut bytes)).is_err() {
            let mut done = 0;
            while done < bytes.len() {
                let end = ((at + done + 1).next_multiple_of(SECTOR_BYTES) - at).min(bytes.len());
                if ready(self.file.read_at((at + done) as u64, &mut bytes[done..end])).is_err() {
                    bytes[done..end].fill(0);
                }
                done = end;
            }
        }
        Ok(bytes)
    }

    fn blocks(&self) -> usize {
        (self.range.end - self.range.start) as usize / BLOCK_BYTES
    }

    fn block_bytes_max(&self, block: usize) -> usize {
        if block + 1 == self.blocks() { 2 * BLOCK_BYTES + RECORD_BYTES_MAX } else { BLOCK_BYTES }
    }

    fn inflate(&self, block: usize) -> io::Result<Vec<u8>> {
        let (mut plain, bytes_max) = (Vec::with_capacity(BLOCK_BYTES), self.block_bytes_max(block));
        if let [start, end] = self.read_raw(8 * block, 16)?.as_chunks().0 {
            let [start, end] = [start, end].map(|bound| u64::from_le_bytes(*bound) as usize);
            let deflated = self.read_raw(start, end.saturating_sub(start).min(2 * bytes_max))?;
            // The frames before the damage are still usable.
            let _ = DeflateDecoder::new(&deflated[..]).take(bytes_max as u64).read_to_end(&mut plain);
        }
        plain.resize(plain.len().max(BLOCK_BYTES), 0);
        Ok(plain)
    }

    /// Writes this plain file to the empty file `to` in the archive format, and syncs it.
    pub(super) async fn compress(&self, to: &dyn DiskFile) -> io::Result<()> {
        let mut end = 8 * (self.blocks() as u64 + 1);
        let mut bounds = end.to_le_bytes().to_vec();
        for block in 0..self.blocks() {
            let (plain, mut deflated) = (self.read(block * BLOCK_BYTES, self.block_bytes_max(block))?, Vec::new());
            DeflateEncoder::new(&plain[..], Compression::default()).read_to_end(&mut deflated)?;
            to.write_at(end, &deflated).await?;
            end += deflated.len() as u64;
            bounds.extend(end.to_le_bytes());
        }
        to.write_at(0, &bounds).await?;
        to.sync().await
    }
}
