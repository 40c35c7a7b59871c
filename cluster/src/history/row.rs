//! Rows: the records of one entry, in pieces of bounded size.

use bytes::{Buf, Bytes};
use mpss_domain::{JournalRecord, RecordPosition};
use serde::{Deserialize, Serialize};

use super::store::{StoreError, StreamPlace};
use crate::codec;

/// Largest value, in bytes, when it holds more than one record.
const ROW_BYTES_MAX: usize = 32 << 10;
/// More than most records take, in bytes.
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

/// One row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) key: RowKey,
    pub(crate) value: Bytes,
}

impl Row {
    pub(crate) fn records(&self) -> Result<Vec<JournalRecord>, StoreError> {
        decode_rows(&self.value)
    }
}

/// Decodes a row from its front, no further than is asked for.
pub(crate) struct RowCursor {
    index: u64,
    rest: Bytes,
}

impl RowCursor {
    pub(crate) fn new(row: Row) -> Result<Self, StoreError> {
        let ((version, _records), used) = codec::decode_part::<(u8, u64)>(&row.value)?;
        if version != codec::FORMAT_VERSION {
            return Err(codec::CodecError::Version { found: version }.into());
        }
        Ok(Self { index: row.key.index(), rest: row.value.slice(used..) })
    }

    /// The record at `position`, when it is among those not passed yet.
    pub(crate) fn advance_to(&mut self, position: RecordPosition) -> Result<Option<JournalRecord>, StoreError> {
        while self.index == position.index() && !self.rest.is_empty() {
            let (record, used) = codec::decode_part::<JournalRecord>(&self.rest)?;
            self.rest.advance(used);
            if record.position == position {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }
}

/// Reads the records of one row.
pub(crate) fn decode_rows(value: &[u8]) -> Result<Vec<JournalRecord>, StoreError> {
    Ok(codec::decode(value)?)
}

/// Cuts the records of one entry into rows.
pub(crate) fn rows_of(records: &[JournalRecord]) -> Vec<Row> {
    let (mut rows, mut from) = (Vec::new(), 0);
    let mut encoded = Vec::with_capacity(ROW_BYTES_MAX.min(records.len() * RECORD_BYTES_USUAL));
    for (place, record) in records.iter().enumerate() {
        let before = encoded.len();
        codec::encode_onto(record, &mut encoded);
        if encoded.len() > ROW_BYTES_MAX && before > 0 {
            rows.push(row(&records[from..place], &encoded[..before]));
            encoded.drain(..before);
            from = place;
        }
    }
    if !encoded.is_empty() {
        rows.push(row(&records[from..], &encoded));
    }
    rows
}

fn row(records: &[JournalRecord], encoded: &[u8]) -> Row {
    let mut value = codec::encode(&(records.len() as u64));
    value.extend_from_slice(encoded);
    Row { key: RowKey::of(records[0].position), value: Bytes::from(value) }
}

/// Adds where those of `records` stand that are numbered in a stream.
pub(crate) fn note_streams(records: &[JournalRecord], streams: &mut Vec<StreamPlace>) {
    for record in records {
        if let Some((stream, number)) = record.body.stream() {
            streams.push(StreamPlace { stream, number, position: record.position.number() });
        }
    }
}

/// Adds the first position of each business day among `records`.
pub(crate) fn note_days(records: &[JournalRecord], days: &mut Vec<(u32, u64)>) {
    for record in records {
        let day = record.at.business_day().0;
        if days.last().is_none_or(|(last, _)| *last != day) {
            days.push((day, record.position.number()));
        }
    }
}
