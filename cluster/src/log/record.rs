//! Record format of log segments.
//!
//! ```text
//!  0 length u32 │ 4 crc32c u32 │ 8 epoch u64 │ 16 sequence u64 │ 24 durable u64
//! 32 index u64 │ 40 term u64 │ 48 node u64 │ 56 kind u8 │ 57 hash u24 │ 60 left u32 │ 64 payload, padded to 8 bytes
//! ```
//!
//! The checksum covers all other fields. `epoch` identifies the segment, so a stale record in a recycled file is never
//! mistaken for a new one. `durable` is a watermark: the sequence number of the last record known to be synced when
//! this one was written. An unreadable record at or below some watermark is corruption; one above all watermarks may be
//! a torn write. `left` counts the records that follow in the same write, so a torn write is detected even if it ends
//! between two records. `hash` is independent of the checksum and confirms the correction of a flipped bit.

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::bit_flip;

/// Size of the header, in bytes.
pub(crate) const HEADER_BYTES: usize = 64;
/// Zeros written after the last record of each write, to distinguish the end of the log from stale bytes in a recycled
/// file.
pub(crate) const TERMINATOR: [u8; HEADER_BYTES] = [0; HEADER_BYTES];
/// Alignment of records, in bytes.
pub(crate) const ALIGNMENT: usize = 8;

/// Record type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// An entry without commands.
    Blank = 1,
    /// An entry with commands.
    Commands = 2,
    /// A membership change.
    Membership = 3,
    /// Entries from `index` on are removed.
    Truncate = 4,
    /// Entries up to and including `index` are purged.
    Purge = 5,
    /// Entries up to and including `index` are committed.
    Committed = 6,
    /// First record of a segment. `index` is the allocated size of the file in bytes, or 0 if it is not preallocated.
    Start = 7,
}

impl Kind {
    fn from_byte(byte: u8) -> Option<Self> {
        Some(match byte {
            1 => Self::Blank,
            2 => Self::Commands,
            3 => Self::Membership,
            4 => Self::Truncate,
            5 => Self::Purge,
            6 => Self::Committed,
            7 => Self::Start,
            _ => return None,
        })
    }
}

/// Header of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) epoch: u64,
    pub(crate) sequence: u64,
    pub(crate) durable: u64,
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) node: u64,
    pub(crate) kind: Kind,
    pub(crate) left: u32,
}

/// A decoded record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) header: Header,
    pub(crate) payload: Bytes,
}

/// Returns the size of a record with `payload` bytes, including header and padding.
pub(crate) const fn record_bytes(payload: usize) -> usize {
    (HEADER_BYTES + payload).next_multiple_of(ALIGNMENT)
}

/// Appends an encoded record to `buffer`.
pub(crate) fn put(buffer: &mut Vec<u8>, header: &Header, payload: &[u8]) {
    let start = buffer.len();
    let length = u32::try_from(payload.len()).expect("a payload is bounded by the size of an entry");
    buffer.extend_from_slice(&length.to_le_bytes());
    buffer.extend_from_slice(&[0; 4]);
    for number in [header.epoch, header.sequence, header.durable, header.index, header.term, header.node] {
        buffer.extend_from_slice(&number.to_le_bytes());
    }
    buffer.extend_from_slice(&[header.kind as u8, 0, 0, 0]);
    buffer.extend_from_slice(&header.left.to_le_bytes());
    buffer.extend_from_slice(payload);
    buffer.resize(start + record_bytes(payload.len()), 0);
    let hash = hash(&buffer[start..]);
    buffer[start + 57..start + 60].copy_from_slice(&hash);
    let checksum = checksum(&buffer[start..]);
    buffer[start + 4..start + 8].copy_from_slice(&checksum.to_le_bytes());
}

pub(crate) fn checksum(record: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&record[..4]), &record[8..])
}

fn hash(record: &[u8]) -> [u8; 3] {
    let [low, middle, high, ..] = xxh3_64_with_seed(&record[60..], xxh3_64(&record[8..57])).to_le_bytes();
    [low, middle, high]
}

fn number(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
}

/// Returns the epoch field of the record at the start of `bytes`, without validating it.
pub(crate) fn claimed_epoch(bytes: &[u8]) -> Option<u64> {
    (bytes.len() >= HEADER_BYTES).then(|| number(bytes, 8))
}

/// Returns the size that the record at the start of `bytes` claims to have, without validating it.
pub(crate) fn claimed_bytes(bytes: &[u8]) -> Option<usize> {
    Some(record_bytes(u32::from_le_bytes(*bytes.first_chunk()?) as usize))
}

/// Like [`take`], for a record of `epoch` in which one bit is flipped.
pub(crate) fn correct(bytes: &[u8], epoch: u64) -> Option<(Record, usize)> {
    if (claimed_epoch(bytes)? ^ epoch).count_ones() > 1 || bytes.starts_with(&TERMINATOR) {
        return None;
    }
    let claimed = u32::from_le_bytes(bytes[..4].try_into().expect("four bytes"));
    let stored = u32::from_le_bytes(bytes[4..8].try_into().expect("four bytes"));
    bit_flip::lengths(claimed).find_map(|length| {
        let mut record = bytes.get(..record_bytes(length as usize))?.to_vec();
        record[..4].copy_from_slice(&length.to_le_bytes());
        let computed = checksum(&record);
        let is_right =
            computed == stored || (length == claimed && bit_flip::correct(&mut record[8..], computed, stored));
        if !is_right || record[57..60] != hash(&record) {
            return None;
        }
        let right = checksum(&record);
        record[4..8].copy_from_slice(&right.to_le_bytes());
        take(&Bytes::from(record))
    })
}

/// Decodes the record at the start of `bytes` and returns it with its size, or `None` if it is incomplete or invalid.
pub(crate) fn take(bytes: &Bytes) -> Option<(Record, usize)> {
    if bytes.len() < HEADER_BYTES {
        return None;
    }
    let length = u32::from_le_bytes(bytes[..4].try_into().expect("four bytes")) as usize;
    let total = record_bytes(length);
    if total > bytes.len() {
        return None;
    }
    let stored = u32::from_le_bytes(bytes[4..8].try_into().expect("four bytes"));
    if stored != checksum(&bytes[..total]) {
        return None;
    }
    let header = Header {
        epoch: number(bytes, 8),
        sequence: number(bytes, 16),
        durable: number(bytes, 24),
        index: number(bytes, 32),
        term: number(bytes, 40),
        node: number(bytes, 48),
        kind: Kind::from_byte(bytes[56])?,
        left: u32::from_le_bytes(bytes[60..64].try_into().expect("four bytes")),
    };
    Some((Record { header, payload: bytes.slice(HEADER_BYTES..HEADER_BYTES + length) }, total))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(payload: &[u8]) -> (Header, Vec<u8>) {
        let header =
            Header { epoch: 3, sequence: 9, durable: 8, index: 5, term: 2, node: 1, kind: Kind::Commands, left: 6 };
        let mut bytes = Vec::new();
        put(&mut bytes, &header, payload);
        (header, bytes)
    }

    #[test]
    fn record_round_trips() {
        for size in [0, 1, 7, 8, 9, 100] {
            let payload = vec![0xa5; size];
            let (header, bytes) = sample(&payload);
            let (record, used) = take(&Bytes::from(bytes.clone())).expect("whole");
            assert_eq!((record.header, used), (header, bytes.len()));
            assert_eq!(record.payload, payload);
            assert_eq!(bytes.len() % ALIGNMENT, 0);
        }
    }

    #[test]
    fn flipped_bit_or_truncation_invalidates_record() {
        let (_, bytes) = sample(b"thirteen byte");
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(take(&Bytes::from(flipped)).is_none(), "bit {bit}");
        }
        for cut in 0..bytes.len() {
            assert!(take(&Bytes::copy_from_slice(&bytes[..cut])).is_none(), "cut at {cut}");
        }
    }

    #[test]
    fn one_flipped_bit_is_corrected_and_two_are_not() {
        let (_, bytes) = sample(b"thirteen byte");
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(correct(&flipped, 3), take(&Bytes::from(bytes.clone())), "bit {bit}");
            flipped[(bit / 8 + 5) % bytes.len()] ^= 1;
            assert_eq!(correct(&flipped, 3), None, "bit {bit}");
        }
    }

    #[test]
    fn damage_that_looks_like_one_flipped_bit_is_not_corrected() {
        let (_, mut bytes) = sample(b"thirteen byte");
        bytes[64..68].fill(0);
        let matching = checksum(&bytes);
        bytes[4..8].copy_from_slice(&matching.to_le_bytes());
        bytes[70] ^= 1;
        assert_eq!(correct(&bytes, 3), None);
    }

    #[test]
    fn terminator_is_not_a_record() {
        assert!(take(&Bytes::from_static(&TERMINATOR)).is_none());
    }

    #[test]
    fn record_layout_matches_golden_bytes() {
        let (_, bytes) = sample(b"fen");
        assert_eq!(
            hex(&bytes),
            "03000000bdee8363030000000000000009000000000000000800000000000000\
             050000000000000002000000000000000100000000000000020116b406000000\
             66656e0000000000"
        );
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }
}
