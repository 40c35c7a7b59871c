//! File formats of a backup directory.
//!
//! ```text
//!  backup                     identity of the replica that owns the backup
//!  snapshot-INDEX-TERM-NODE   state after that entry, in the replica's snapshot format
//!  log-INDEX                  entries from that index on, as checksummed log records
//!  journal-AFTER-UPTO         journal of the entries in (AFTER, UPTO], in checksummed parts
//!  blobs/SHA-256              blobs, in the replica's layout
//! ```

use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use mpss_runtime::{Disk, DiskFile};

use crate::codec;
use crate::framed_file;
use crate::log::record::{self, Header, Kind, Record};
use crate::stored::{JournalPart, MembershipRow};
use crate::types::{RaftEntry, RaftPayload};

pub(super) const IDENTITY: &str = "backup";
/// Temporary name of a file that is being written.
pub(super) const UNFINISHED: &str = "unfinished";
const LOG: &str = "log-";
const JOURNAL: &str = "journal-";
/// Read chunk size, in bytes.
const READ_BYTES: usize = 4 << 20;
/// Maximum record size, in bytes.
const RECORD_BYTES_MAX: usize = 64 << 20;

pub(super) fn log_name(first: u64) -> String {
    format!("{LOG}{first:016x}")
}

/// Parses the index of the first entry from a log file name.
pub(super) fn log_first(name: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_prefix(LOG)?, 16).ok()
}

pub(super) fn journal_name(after: u64, upto: u64) -> String {
    format!("{JOURNAL}{after:016x}-{upto:016x}")
}

pub(super) fn journal_range(name: &str) -> Option<(u64, u64)> {
    let (after, upto) = name.strip_prefix(JOURNAL)?.split_once('-')?;
    Some((u64::from_str_radix(after, 16).ok()?, u64::from_str_radix(upto, 16).ok()?))
}

/// Returns the parts of the range `(after, upto]` that `ranges` do not cover. All ranges exclude their start.
pub(super) fn holes(ranges: impl IntoIterator<Item = (u64, u64)>, mut after: u64, upto: u64) -> Vec<(u64, u64)> {
    let mut ranges: Vec<_> = ranges.into_iter().chain([(upto, upto)]).collect();
    ranges.sort_unstable();
    let mut holes = Vec::new();
    for (from, to) in ranges {
        if after < from.min(upto) {
            holes.push((after, from.min(upto)));
        }
        after = after.max(to);
    }
    holes
}

/// The log file that is being appended to.
pub(super) struct LogFile {
    file: Arc<dyn DiskFile>,
    first: u64,
    offset: u64,
    next_record: u64,
}

impl LogFile {
    pub(super) async fn create(disk: &Arc<dyn Disk>, first: u64) -> io::Result<Self> {
        let file = disk.open(&log_name(first)).await?;
        file.set_len(0).await?;
        disk.sync_dir().await?;
        Ok(Self { file, first, offset: 0, next_record: 0 })
    }

    /// Reopens a log file for appending after its last complete record.
    pub(super) async fn reopen(disk: &Arc<dyn Disk>, read: &LogReader) -> io::Result<Self> {
        let file = disk.open(&log_name(read.first)).await?;
        file.set_len(read.valid_bytes).await?;
        Ok(Self { file, first: read.first, offset: read.valid_bytes, next_record: read.next_record })
    }

    /// Appends `entries` and syncs the file.
    pub(super) async fn append(&mut self, entries: &[RaftEntry]) -> io::Result<()> {
        let mut buffer = Vec::new();
        for (entry, sequence) in entries.iter().zip(self.next_record..) {
            let (kind, payload) = match &entry.payload {
                RaftPayload::Blank => (Kind::Blank, Bytes::new()),
                RaftPayload::Normal(payload) => (Kind::Commands, payload.0.clone()),
                RaftPayload::Membership(membership) => {
                    (Kind::Membership, codec::encode(&MembershipRow::from(membership)).into())
                }
            };
            let id = entry.log_id;
            let header = Header {
                epoch: self.first,
                sequence,
                durable: 0,
                index: id.index,
                term: id.leader_id.term,
                node: id.leader_id.node_id,
                kind,
                left: 0,
            };
            record::put(&mut buffer, &header, &payload);
        }
        self.file.write_at(self.offset, &buffer).await?;
        self.file.sync().await?;
        self.offset += buffer.len() as u64;
        self.next_record += entries.len() as u64;
        Ok(())
    }
}

/// Sequential reader of a log file.
pub(super) struct LogReader {
    file: Arc<dyn DiskFile>,
    pub(super) first: u64,
    file_bytes: u64,
    read_bytes: u64,
    buffer: Bytes,
    valid_bytes: u64,
    next_record: u64,
}

impl LogReader {
    pub(super) async fn open(disk: &Arc<dyn Disk>, first: u64) -> io::Result<Self> {
        let file = disk.open(&log_name(first)).await?;
        let file_bytes = file.len().await?;
        let (read_bytes, buffer, valid_bytes, next_record) = Default::default();
        Ok(Self { file, first, file_bytes, read_bytes, buffer, valid_bytes, next_record })
    }

    /// Returns the next record, or `None` after the last complete one.
    pub(super) async fn next(&mut self) -> io::Result<Option<Record>> {
        loop {
            if let Some((record, bytes)) = record::take(&self.buffer) {
                if (record.header.epoch, record.header.sequence) != (self.first, self.next_record) {
                    return Ok(None);
                }
                self.buffer.advance(bytes);
                self.valid_bytes += bytes as u64;
                self.next_record += 1;
                return Ok(Some(record));
            }
            let left = self.file_bytes - self.read_bytes;
            if left == 0 || self.buffer.len() > RECORD_BYTES_MAX {
                return Ok(None);
            }
            // The buffer doubles while a record is longer than the chunk size.
            let step = usize::try_from(left).unwrap_or(usize::MAX).min(READ_BYTES.max(self.buffer.len()));
            let mut bytes = vec![0; self.buffer.len() + step];
            bytes[..self.buffer.len()].copy_from_slice(&self.buffer);
            self.file.read_at(self.read_bytes, &mut bytes[self.buffer.len()..]).await?;
            self.read_bytes += step as u64;
            self.buffer = bytes.into();
        }
    }

    /// Returns the end offset of the last complete record if more bytes follow it.
    pub(super) fn torn_at(&self) -> Option<u64> {
        (self.valid_bytes < self.file_bytes).then_some(self.valid_bytes)
    }
}

/// Sequential reader of the parts of a journal file.
pub(super) struct JournalReader {
    bytes: Bytes,
}

impl JournalReader {
    pub(super) async fn open(disk: &Arc<dyn Disk>, name: &str) -> io::Result<Self> {
        let file = disk.open(name).await?;
        let mut bytes = vec![0; usize::try_from(file.len().await?).expect("a part of the journal fits into memory")];
        file.read_at(0, &mut bytes).await?;
        Ok(Self { bytes: bytes.into() })
    }

    /// Returns the next part, or a description of the corruption if it cannot be decoded.
    pub(super) fn next(&mut self) -> Result<Option<JournalPart>, String> {
        if self.bytes.is_empty() {
            return Ok(None);
        }
        let part = framed_file::unframe(&self.bytes)?;
        self.bytes.advance(framed_file::framed_bytes(&self.bytes)?);
        Ok(Some(part))
    }
}
