//! Files of a backup.
//!
//! ```text
//!  backup                     whose it is
//!  snapshot-INDEX-TERM-NODE   the state after that entry, as the replica keeps it
//!  log-INDEX                  the entries from that one on, each a record as in the log, with its checksum
//!  history-AFTER-UPTO         the journal of the entries in between, in sealed parts
//!  papers/SHA-256             the papers, as the replica keeps them
//! ```

use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use mpss_runtime::{Disk, DiskFile};

use crate::codec;
use crate::log::record::{self, Header, Kind, Record};
use crate::sealed_file;
use crate::stored::{HistoryPart, MembershipRow};
use crate::types::{RaftEntry, RaftPayload};

pub(super) const IDENTITY: &str = "backup";
/// A file that is being written and has no name of its own yet.
pub(super) const UNFINISHED: &str = "unfinished";
const LOG: &str = "log-";
const HISTORY: &str = "history-";
/// Bytes read at once.
const READ_BYTES: usize = 4 << 20;
/// No record is longer.
const RECORD_BYTES_MAX: usize = 64 << 20;

pub(super) fn log_name(first: u64) -> String {
    format!("{LOG}{first:016x}")
}

/// Index of the first entry in the log file of this name.
pub(super) fn log_first(name: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_prefix(LOG)?, 16).ok()
}

pub(super) fn history_name(after: u64, upto: u64) -> String {
    format!("{HISTORY}{after:016x}-{upto:016x}")
}

pub(super) fn history_range(name: &str) -> Option<(u64, u64)> {
    let (after, upto) = name.strip_prefix(HISTORY)?.split_once('-')?;
    Some((u64::from_str_radix(after, 16).ok()?, u64::from_str_radix(upto, 16).ok()?))
}

/// The ranges of the entries behind `after` up to `upto` that none of `ranges` has, each likewise as after and up to.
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

/// The log file that grows.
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

    /// Goes on behind the last whole record.
    pub(super) async fn reopen(disk: &Arc<dyn Disk>, read: &LogReader) -> io::Result<Self> {
        let file = disk.open(&log_name(read.first)).await?;
        file.set_len(read.good_bytes).await?;
        Ok(Self { file, first: read.first, offset: read.good_bytes, next_record: read.next_record })
    }

    /// Durable when this returns.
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

/// Reads a log file from its beginning.
pub(super) struct LogReader {
    file: Arc<dyn DiskFile>,
    pub(super) first: u64,
    file_bytes: u64,
    read_bytes: u64,
    buffer: Bytes,
    good_bytes: u64,
    next_record: u64,
}

impl LogReader {
    pub(super) async fn open(disk: &Arc<dyn Disk>, first: u64) -> io::Result<Self> {
        let file = disk.open(&log_name(first)).await?;
        let file_bytes = file.len().await?;
        let (read_bytes, buffer, good_bytes, next_record) = Default::default();
        Ok(Self { file, first, file_bytes, read_bytes, buffer, good_bytes, next_record })
    }

    /// The next record; `None` behind the last one that is whole.
    pub(super) async fn next(&mut self) -> io::Result<Option<Record>> {
        loop {
            if let Some((record, bytes)) = record::take(&self.buffer) {
                if (record.header.epoch, record.header.sequence) != (self.first, self.next_record) {
                    return Ok(None);
                }
                self.buffer.advance(bytes);
                self.good_bytes += bytes as u64;
                self.next_record += 1;
                return Ok(Some(record));
            }
            let left = self.file_bytes - self.read_bytes;
            if left == 0 || self.buffer.len() > RECORD_BYTES_MAX {
                return Ok(None);
            }
            // A record that is longer than what is read at once doubles it.
            let step = usize::try_from(left).unwrap_or(usize::MAX).min(READ_BYTES.max(self.buffer.len()));
            let mut bytes = vec![0; self.buffer.len() + step];
            bytes[..self.buffer.len()].copy_from_slice(&self.buffer);
            self.file.read_at(self.read_bytes, &mut bytes[self.buffer.len()..]).await?;
            self.read_bytes += step as u64;
            self.buffer = bytes.into();
        }
    }

    /// Where the last whole record ends, when there is something behind it.
    pub(super) fn torn_at(&self) -> Option<u64> {
        (self.good_bytes < self.file_bytes).then_some(self.good_bytes)
    }
}

/// Reads a history file part by part.
pub(super) struct HistoryReader {
    bytes: Bytes,
}

impl HistoryReader {
    pub(super) async fn open(disk: &Arc<dyn Disk>, name: &str) -> io::Result<Self> {
        let file = disk.open(name).await?;
        let mut bytes = vec![0; usize::try_from(file.len().await?).expect("a part of the history fits into memory")];
        file.read_at(0, &mut bytes).await?;
        Ok(Self { bytes: bytes.into() })
    }

    /// The next part; what is wrong with it when it can not be read.
    pub(super) fn next(&mut self) -> Result<Option<HistoryPart>, String> {
        if self.bytes.is_empty() {
            return Ok(None);
        }
        let part = sealed_file::unseal(&self.bytes)?;
        self.bytes.advance(sealed_file::sealed_bytes(&self.bytes)?);
        Ok(Some(part))
    }
}
