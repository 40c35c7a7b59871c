//! Log segments: fixed-size files that are preallocated with zeros and recycled, so that a sync never has to update the
//! file length.

use std::io;
use std::sync::Arc;

use mpss_runtime::{Disk, DiskFile};

use super::record::{self, Header, Kind, TERMINATOR};
use crate::codec;
use crate::stored::SegmentStart;

const SEGMENT_PREFIX: &str = "segment-";
const SEGMENT_SUFFIX: &str = ".log";
const SPARE_PREFIX: &str = "spare-";
/// Bytes zeroed by one write.
const ZERO_BYTES: usize = 1 << 20;
/// Free space, in segments, below which new segments are short.
const FREE_SEGMENTS_MIN: u64 = 3;
/// Divisor of the configured size that gives the size of a short segment; the next constant is its minimum, in bytes.
const SHORT_DIVISOR: u64 = 32;
const SHORT_BYTES_MIN: u64 = 4_096;

pub(crate) fn segment_name(epoch: u64) -> String {
    format!("{SEGMENT_PREFIX}{epoch:016x}{SEGMENT_SUFFIX}")
}

/// Parses the epoch from a segment's file name. Returns `None` for other files.
pub(crate) fn segment_epoch(name: &str) -> Option<u64> {
    let hex = name.strip_prefix(SEGMENT_PREFIX)?.strip_suffix(SEGMENT_SUFFIX)?;
    (hex.len() == 16).then(|| u64::from_str_radix(hex, 16).ok())?
}

pub(crate) fn spare_name(number: u64) -> String {
    format!("{SPARE_PREFIX}{number:016x}")
}

pub(crate) fn spare_number(name: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_prefix(SPARE_PREFIX)?, 16).ok()
}

/// The segment that is being written.
pub(crate) struct ActiveSegment {
    pub(crate) epoch: u64,
    pub(crate) file: Arc<dyn DiskFile>,
    /// Offset at which the next record is written, in bytes.
    pub(crate) offset: u64,
    /// Allocated size of the file, in bytes.
    pub(crate) size: u64,
}

/// Returns `true` if `disk` has the space to keep a file of `segment_bytes` that is not needed yet.
pub(crate) async fn has_room(disk: &Arc<dyn Disk>, segment_bytes: u64) -> bool {
    disk.free_bytes().await.unwrap_or(u64::MAX) / FREE_SEGMENTS_MIN >= segment_bytes
}

/// Creates the spare file `name`, or leaves nothing behind. On a nearly full disk the file is short, so that the log
/// does not take the disk reserve in one step.
pub(crate) async fn allocate(disk: &Arc<dyn Disk>, name: &str, segment_bytes: u64) -> io::Result<()> {
    let short_bytes = (segment_bytes / SHORT_DIVISOR).max(SHORT_BYTES_MIN).min(segment_bytes);
    let bytes = if has_room(disk, segment_bytes).await { segment_bytes } else { short_bytes };
    let result = zero(disk, name, bytes).await;
    if result.is_err() {
        let _ = disk.remove(name).await;
    }
    result
}

/// Creates and syncs a file of `bytes` zeros. Does not sync the directory.
pub(crate) async fn zero(disk: &Arc<dyn Disk>, name: &str, bytes: u64) -> io::Result<()> {
    let file = disk.open(name).await?;
    let zeros = vec![0_u8; ZERO_BYTES];
    let mut offset = 0;
    while offset < bytes {
        let step = (bytes - offset).min(ZERO_BYTES as u64);
        file.write_at(offset, &zeros[..usize::try_from(step).expect("at most ZERO_BYTES")]).await?;
        offset += step;
    }
    file.sync().await
}

/// Turns the file `spare` into the segment of `epoch`, with a start record numbered `sequence`. The record is synced
/// before the rename, so a segment without one is corrupt.
pub(crate) async fn activate(
    disk: &Arc<dyn Disk>,
    spare: &str,
    epoch: u64,
    sequence: u64,
    durable: u64,
    start: &SegmentStart,
) -> io::Result<ActiveSegment> {
    let file = disk.open(spare).await?;
    let mut bytes = Vec::new();
    let index = file.len().await?;
    let header = Header { epoch, sequence, durable, index, term: 0, node: 0, kind: Kind::Start, left: 0 };
    record::put(&mut bytes, &header, &codec::encode(start));
    let offset = bytes.len() as u64;
    bytes.extend_from_slice(&TERMINATOR);
    file.write_at(0, &bytes).await?;
    file.sync().await?;
    disk.rename(spare, &segment_name(epoch)).await?;
    disk.sync_dir().await?;
    let size = file.len().await?;
    Ok(ActiveSegment { epoch, file, offset, size })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segment_names_sort_by_epoch() {
        assert_eq!(segment_epoch(&segment_name(0xab_cdef)), Some(0xab_cdef));
        assert!(segment_name(9) < segment_name(10) && segment_name(255) < segment_name(256));
        for other in ["segment-1.log", "segment-000000000000000g.log", "spare-1", "vote", "segment-0000000000000001"] {
            assert_eq!(segment_epoch(other), None, "{other}");
        }
        assert_eq!(spare_number(&spare_name(7)), Some(7));
    }
}
