//! Log recovery at startup.
//!
//! Sequence numbers increase by one across all segments, so a missing record is detected anywhere except at the very
//! end. There the watermarks decide: each batch is synced before the next is written, and each record states how far
//! the log was synced at that time. Records at or below a watermark must exist. Records above all watermarks belong to
//! the last batch, which may have been torn by a crash or corrupted later. The two cases are indistinguishable, so a
//! log with an invalid last batch is marked *suspect*.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::Disk;
use openraft::Membership;

use super::memory::LogMemory;
use super::record::{self, ALIGNMENT, HEADER_BYTES, Kind, Record};
use super::{base_segment, segment};
use crate::codec;
use crate::errors::StartError;
use crate::stored::{MembershipRow, SegmentStart, SuspectMark};
use crate::types::{Payload, RaftEntry, RaftLogId, RaftPayload, log_id};

/// Upper bound on the size of a segment's start record, in bytes.
const START_BYTES_MAX: u64 = 256;

/// Summary of a segment on disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentRow {
    pub(crate) epoch: u64,
    /// Highest entry index in the segment.
    pub(crate) last_entry: Option<u64>,
    /// Size of the synced records, in bytes.
    pub(crate) bytes: u64,
    /// `true` for a base segment; see [`base_segment`].
    pub(crate) is_base: bool,
}

impl SegmentRow {
    /// Returns the summary of a segment that was just started.
    pub(crate) fn new(active: &segment::ActiveSegment) -> Self {
        Self { epoch: active.epoch, last_entry: None, bytes: active.offset, is_base: false }
    }
}

/// The log as recovered from disk.
#[derive(Debug)]
pub(crate) struct RecoveredLog {
    pub(crate) memory: LogMemory,
    /// The segments, oldest first.
    pub(crate) segments: Vec<SegmentRow>,
    /// Write offset in the last segment; `None` if a new segment must be started.
    pub(crate) offset: Option<u64>,
    pub(crate) next_sequence: u64,
    /// Set if the last batch is torn or corrupt.
    pub(crate) torn: Option<SuspectMark>,
    pub(crate) spares: Vec<u64>,
    /// Descriptions of the records that were corrected in memory and are still damaged on disk.
    pub(crate) corrected: Vec<String>,
}

/// Result of scanning one segment: its records, and whether it ends in a torn write.
struct Scan {
    records: Vec<Record>,
    /// Offset after the last valid record.
    offset: usize,
    /// `true` if a terminator or the end of the file follows.
    clean: bool,
    corrected: Vec<String>,
}

/// Reads a segment's records up to the first that is invalid or out of sequence.
fn scan(bytes: &Bytes, epoch: u64, mut expected: Option<u64>) -> Scan {
    let mut records = Vec::new();
    let mut offset = 0;
    let mut corrected = Vec::new();
    loop {
        let intact = record::take(&bytes.slice(offset..));
        let is_intact = intact.is_some();
        let Some((found, used)) = intact.or_else(|| record::correct(&bytes[offset..], epoch)) else { break };
        if found.header.epoch != epoch || expected.is_some_and(|sequence| sequence != found.header.sequence) {
            break;
        }
        if !is_intact {
            corrected.push(format!("{}: the record at byte {offset} has a flipped bit", segment::segment_name(epoch)));
        }
        expected = Some(found.header.sequence + 1);
        records.push(found);
        offset += used;
    }
    let rest = &bytes[offset..];
    let clean = rest.iter().take(HEADER_BYTES).all(|byte| *byte == 0);
    Scan { records, offset, clean, corrected }
}

/// Returns the valid records of `epoch` anywhere after `offset`.
fn later_records(bytes: &Bytes, epoch: u64, offset: usize, next_sequence: u64) -> Vec<Record> {
    let mut found = Vec::new();
    let mut at = offset.next_multiple_of(ALIGNMENT);
    while at + HEADER_BYTES <= bytes.len() {
        // Comparing the epoch first avoids a checksum at almost every offset.
        if record::claimed_epoch(&bytes[at..]) == Some(epoch)
            && let Some((candidate, used)) = record::take(&bytes.slice(at..))
            && candidate.header.sequence >= next_sequence
        {
            found.push(candidate);
            at += used;
        } else {
            at += ALIGNMENT;
        }
    }
    found
}

fn damaged(epoch: u64, offset: usize, reason: impl Into<String>) -> StartError {
    StartError::Damaged { file: segment::segment_name(epoch), offset: offset as u64, reason: reason.into() }
}

/// Recovers the log in `disk`.
///
/// # Errors
/// [`StartError::Damaged`] if a record that was synced is missing or corrupt.
pub(crate) async fn recover(disk: &Arc<dyn Disk>) -> Result<RecoveredLog, StartError> {
    let names = disk.list().await.map_err(reading)?;
    let spares = names.iter().filter_map(|name| segment::spare_number(name)).collect();
    let mut epochs: Vec<u64> = names.iter().filter_map(|name| segment::segment_epoch(name)).collect();
    epochs.sort_unstable();
    for position in (1..epochs.len()).rev() {
        let start = read_segment(disk, epochs[position], START_BYTES_MAX).await?;
        if scan(&start, epochs[position], None)
            .records
            .first()
            .is_some_and(|first| base_segment::is_start(&first.header))
        {
            epochs.drain(..position);
            break;
        }
    }
    let mut replay = Replay::default();
    let mut segments = Vec::with_capacity(epochs.len());
    let mut end = None;
    for (position, &epoch) in epochs.iter().enumerate() {
        let bytes = read_segment(disk, epoch, u64::MAX).await?;
        let found = scan(&bytes, epoch, replay.next_sequence);
        let Some(first) = found.records.first().filter(|first| first.header.kind == Kind::Start) else {
            // The start record is synced before the file is renamed, so it is corrupt or earlier records are missing.
            let (gap_epoch, gap_offset) = end.unwrap_or((epoch, 0));
            return Err(match record::take(&bytes) {
                Some((start, _)) if start.header.epoch == epoch && position > 0 => damaged(
                    gap_epoch,
                    gap_offset,
                    format!("records up to {} must follow here", start.header.sequence.saturating_sub(1)),
                ),
                _ => damaged(epoch, 0, "the segment has no start"),
            });
        };
        if position == 0 {
            replay.begin(epoch, first)?;
        }
        let mut last_entry = None;
        let mut offset = 0;
        for found in &found.records {
            replay.apply(found).map_err(|reason| damaged(epoch, offset, reason))?;
            if matches!(found.header.kind, Kind::Blank | Kind::Commands | Kind::Membership) {
                last_entry = last_entry.max(Some(found.header.index));
            }
            offset += record::record_bytes(found.payload.len());
        }
        let is_base = base_segment::is_start(&first.header);
        segments.push(SegmentRow { epoch, last_entry, bytes: found.offset as u64, is_base });
        replay.corrected.extend_from_slice(&found.corrected);
        end = Some((epoch, found.offset));
        if position + 1 == epochs.len() {
            return replay.finish(&bytes, epoch, &found, segments, spares);
        }
    }
    let Replay { memory, corrected, .. } = replay;
    Ok(RecoveredLog { memory, segments, offset: None, next_sequence: 1, torn: None, spares, corrected })
}

fn reading(source: io::Error) -> StartError {
    StartError::Io { context: "reading the log".to_owned(), source }
}

async fn read_segment(disk: &Arc<dyn Disk>, epoch: u64, bytes_max: u64) -> Result<Bytes, StartError> {
    let file = disk.open_existing(&segment::segment_name(epoch)).await.map_err(reading)?;
    let length =
        usize::try_from(file.len().await.map_err(reading)?.min(bytes_max)).expect("a segment fits into memory");
    let mut bytes = vec![0; length];
    file.read_at(0, &mut bytes).await.map_err(reading)?;
    Ok(Bytes::from(bytes))
}

/// The log as rebuilt from its records.
#[derive(Default)]
struct Replay {
    memory: LogMemory,
    next_sequence: Option<u64>,
    /// The highest watermark seen.
    durable: u64,
    corrected: Vec<String>,
}

impl Replay {
    /// Initializes the purged and committed ids from the start record of the oldest segment.
    fn begin(&mut self, epoch: u64, start: &Record) -> Result<(), StartError> {
        let start: SegmentStart =
            codec::decode(&start.payload).map_err(|error| damaged(epoch, 0, format!("its start is {error}")))?;
        self.memory.purged = start.purged.map(Into::into);
        self.memory.committed = start.committed.map(Into::into);
        Ok(())
    }

    fn apply(&mut self, found: &Record) -> Result<(), String> {
        let header = &found.header;
        self.next_sequence = Some(header.sequence + 1);
        self.durable = self.durable.max(header.durable);
        let id = log_id(header.term, header.node, header.index);
        match header.kind {
            Kind::Start => Ok(()),
            Kind::Truncate => {
                self.memory.truncate_from(header.index);
                Ok(())
            }
            Kind::Purge => {
                self.memory.purge(id);
                Ok(())
            }
            Kind::Committed => {
                self.memory.committed = self.memory.committed.max(Some(id));
                Ok(())
            }
            Kind::Blank => self.push(id, RaftPayload::Blank),
            Kind::Commands => self.push(id, RaftPayload::Normal(Payload(found.payload.clone()))),
            Kind::Membership => self.push(id, RaftPayload::Membership(membership(&found.payload)?)),
        }
    }

    fn push(&mut self, id: RaftLogId, payload: RaftPayload) -> Result<(), String> {
        // Recycled segments may leave a hole before the first entry, but never after it.
        let follows = self.memory.first_index().is_none()
            || self.memory.last_log_id().is_some_and(|last| last.index + 1 == id.index);
        if !follows {
            return Err(format!("entry {} does not follow the one before it", id.index));
        }
        self.memory.push(RaftEntry { log_id: id, payload });
        Ok(())
    }

    /// Classifies the end of the last segment as clean, torn or corrupt.
    fn finish(
        mut self,
        bytes: &Bytes,
        epoch: u64,
        end: &Scan,
        segments: Vec<SegmentRow>,
        spares: Vec<u64>,
    ) -> Result<RecoveredLog, StartError> {
        let next_sequence = self.next_sequence.expect("a segment has a start record");
        let later = later_records(bytes, epoch, end.offset, next_sequence);
        let durable = later.iter().map(|found| found.header.durable).fold(self.durable, u64::max);
        let durable = if is_planted(Mutant::TornTailTruncated) { 0 } else { durable };
        if durable >= next_sequence {
            let reason = format!("record {next_sequence} cannot be read, and the log was synced up to {durable}");
            return Err(damaged(epoch, end.offset, reason));
        }
        if let Some(purged) = self.memory.purged {
            self.memory.purge(purged);
        }
        let first_needed = self.memory.purged.map_or(0, |purged| purged.index + 1);
        if self.memory.first_index().is_some_and(|first| first != first_needed) {
            return Err(damaged(segments[0].epoch, 0, format!("entry {first_needed} is missing")));
        }
        // The committed id may be ahead of the entries that survived a torn write.
        self.memory.committed = self.memory.committed.min(self.memory.last_log_id());
        let is_partial = end.records.last().is_some_and(|last| last.header.left > 0);
        let torn = (!end.clean || is_partial || !later.is_empty()).then(|| SuspectMark {
            segment: segment::segment_name(epoch),
            offset: end.offset as u64,
            last_log_id: self.memory.last_log_id().map(Into::into),
        });
        // A crash never shortens a file, so more than the last batch may be missing.
        let is_cut = end.records.first().is_some_and(|start| (bytes.len() as u64) < start.header.index);
        if is_cut && (torn.is_some() || bytes.len() < end.offset + HEADER_BYTES) {
            return Err(damaged(epoch, end.offset, "the file is truncated"));
        }
        // A shortened file is not appended to, so that a later torn write is not taken for the truncation.
        let offset = (torn.is_none() && !is_cut).then_some(end.offset as u64);
        Ok(RecoveredLog {
            memory: self.memory,
            segments,
            offset,
            next_sequence,
            torn,
            spares,
            corrected: self.corrected,
        })
    }
}

/// Decodes the payload of a membership entry.
pub(crate) fn membership(payload: &[u8]) -> Result<Membership<u64, crate::Member>, String> {
    let row: MembershipRow = codec::decode(payload).map_err(|error| error.to_string())?;
    row.to_raft().ok_or_else(|| "a voter is not a member".to_owned())
}

/// Decodes `bytes` as a segment of `epoch` and returns the number of valid records. For fuzzing: no input may cause a
/// panic.
#[must_use]
pub fn fuzz_segment(bytes: &[u8], epoch: u64) -> usize {
    let bytes = Bytes::copy_from_slice(bytes);
    let found = scan(&bytes, epoch, None);
    let next = found.records.last().map_or(0, |last| last.header.sequence.saturating_add(1));
    let later = later_records(&bytes, epoch, found.offset, next);
    let mut replay = Replay::default();
    for record in found.records.iter().chain(&later) {
        if replay.apply(record).is_err() {
            break;
        }
    }
    found.records.len()
}
