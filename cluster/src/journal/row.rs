//! Rows of the journal store: the records of one entry, split into chunks of limited size.

use bytes::Bytes;
use mpss_domain::{JournalRecord, RecordPosition};
use serde::{Deserialize, Serialize};

use super::store::{StoreError, StreamSlot};
use crate::codec;

/// Maximum size of a row that holds more than one record, in bytes.
const ROW_BYTES_MAX: usize = 32 << 10;
/// Upper estimate of the size of a typical record, in bytes.
const RECORD_BYTES_USUAL: usize = 128;

/// Key of a row: the position of its first record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RowKey(u64);

impl RowKey {
    pub(crate) fn of(position: RecordPosition) -> Self {
        Self(position.number())
    }

    pub(crate) fn first_of(index: u64) -> Self {
        Self::of(RecordPosition::new(index, 0))
    }

    pub(crate) fn from_number(number: u64) -> Self {
        Self(number)
    }

    pub(crate) fn number(self) -> u64 {
        self.0
    }

    pub(crate) fn index(self) -> u64 {
        RecordPosition::from_number(self.0).index()
    }

    pub(crate) fn next(self) -> Option<Self> {
        self.0.checked_add(1).map(Self)
    }
}

/// Consecutive encoded records of one entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) key: RowKey,
    pub(crate) value: Bytes,
    /// Offset of each record in `value`, two bytes each; empty if unknown. Not sent between replicas.
    pub(crate) starts: Bytes,
}

impl Row {
    pub(crate) const fn new(key: RowKey, value: Bytes) -> Self {
        Self { key, value, starts: Bytes::new() }
    }

    pub(crate) fn records(&self) -> Result<Vec<JournalRecord>, StoreError> {
        decode_rows(&self.value)
    }

    /// Decodes the records and fills in their offsets.
    pub(crate) fn index(&mut self) -> Result<Vec<JournalRecord>, StoreError> {
        let records = self.records()?;
        if let [again] = &rows_of(&records)[..]
            && again.value == self.value
        {
            self.starts = again.starts.clone();
        }
        Ok(records)
    }
}

/// Cursor that decodes the records of a row on demand.
pub(crate) struct RowCursor {
    row: Row,
    /// Offset of the next record to decode.
    next: usize,
}

impl RowCursor {
    pub(crate) fn new(row: Row) -> Result<Self, StoreError> {
        let ((version, _records), next) = codec::decode_part::<(u8, u64)>(&row.value)?;
        if version != codec::FORMAT_VERSION {
            return Err(codec::CodecError::Version { found: version }.into());
        }
        Ok(Self { row, next })
    }

    /// Returns the record at `position`, if it is in the remainder of the row.
    pub(crate) fn advance_to(&mut self, position: RecordPosition) -> Result<Option<JournalRecord>, StoreError> {
        let Row { key, value, starts } = &self.row;
        let Some(ordinal) = position.number().checked_sub(key.0).filter(|_| key.index() == position.index()) else {
            return Ok(None);
        };
        if !starts.is_empty() {
            let Some(start) = starts.as_chunks().0.get(ordinal as usize) else { return Ok(None) };
            self.next = u16::from_le_bytes(*start).into();
        }
        while let Some(rest) = value.get(self.next..).filter(|rest| !rest.is_empty()) {
            let (record, used) = codec::decode_part::<JournalRecord>(rest)?;
            self.next += used;
            if record.position == position {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }
}

/// Decodes the records of one row.
pub(crate) fn decode_rows(value: &[u8]) -> Result<Vec<JournalRecord>, StoreError> {
    Ok(codec::decode(value)?)
}

/// Splits the records of one entry into rows.
pub(crate) fn rows_of(records: &[JournalRecord]) -> Vec<Row> {
    let (mut rows, mut from) = (Vec::new(), 0);
    let mut encoded = Vec::with_capacity(ROW_BYTES_MAX.min(records.len() * RECORD_BYTES_USUAL));
    let mut starts = Vec::with_capacity(records.len());
    for (ordinal, record) in records.iter().enumerate() {
        let mut start = encoded.len();
        codec::encode_onto(record, &mut encoded);
        if encoded.len() > ROW_BYTES_MAX && start > 0 {
            rows.push(row(&records[from], &encoded[..start], &starts));
            encoded.drain(..start);
            starts.clear();
            (from, start) = (ordinal, 0);
        }
        starts.push(start);
    }
    if !starts.is_empty() {
        rows.push(row(&records[from], &encoded, &starts));
    }
    rows
}

fn row(first: &JournalRecord, encoded: &[u8], starts: &[usize]) -> Row {
    let head = codec::encode(&(starts.len() as u64));
    let mut bytes = Vec::with_capacity(head.len() + encoded.len() + 2 * starts.len());
    bytes.extend_from_slice(&head);
    bytes.extend_from_slice(encoded);
    // No record starts after ROW_BYTES_MAX, so the offsets fit in 16 bits.
    bytes.extend(starts.iter().flat_map(|start| ((head.len() + start) as u16).to_le_bytes()));
    let mut value = Bytes::from(bytes);
    let starts = value.split_off(head.len() + encoded.len());
    Row { key: RowKey::of(first.position), value, starts }
}

/// The records of one entry, encoded for the store.
#[derive(Debug)]
pub(crate) struct EncodedEntry {
    pub(crate) index: u64,
    pub(crate) rows: Vec<Row>,
    pub(crate) days: Vec<(u32, u64)>,
    pub(crate) streams: Vec<StreamSlot>,
}

impl EncodedEntry {
    pub(crate) fn of(index: u64, records: &[JournalRecord]) -> Self {
        let mut entry = Self { index, rows: rows_of(records), days: Vec::new(), streams: Vec::new() };
        note_days(records, &mut entry.days);
        note_streams(records, &mut entry.streams);
        entry
    }
}

/// Appends the positions of those `records` that belong to a stream.
pub(crate) fn note_streams(records: &[JournalRecord], streams: &mut Vec<StreamSlot>) {
    for record in records {
        if let Some((stream, number)) = record.body.stream() {
            streams.push(StreamSlot { stream, number, position: record.position.number() });
        }
    }
}

/// Appends the first position of each business day in `records`.
pub(crate) fn note_days(records: &[JournalRecord], days: &mut Vec<(u32, u64)>) {
    for record in records {
        let day = record.at.business_day().0;
        if days.last().is_none_or(|(last, _)| *last != day) {
            days.push((day, record.position.number()));
        }
    }
}
