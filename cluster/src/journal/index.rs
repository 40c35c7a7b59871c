//! The index of the journal: offsets by record position and by stream number. It is derived from the record files, and
//! is rebuilt from them after any sign of corruption.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use mpss_domain::{JournalRecord, RecordPosition};
use mpss_runtime::disk_cipher::DiskCipher;
use parking_lot::Mutex;

use super::frame::Frame;
use super::progress::Progress;
use super::tree::{Key, Tree};
use crate::codec;

const POSITION: u8 = b'r';
const STREAM: u8 = b's';
const PROGRESS: u8 = b'p';
/// Distance between records whose position is indexed, in bytes. A reader scans from the nearest one.
const POSITION_INTERVAL: u64 = 16 << 10;
/// Maximum number of offsets under one key. sled copies a whole node per insert, and every event of every SP has a
/// stream number, so a run of consecutive numbers is stored under the first.
const RUN_MAX: usize = 64;
/// Number of slots that are gathered in memory, so that the runs of each stream are long.
pub(super) const RECENT_SLOTS_MAX: usize = 32_768;
/// Number of low bits of a stored slot that hold the ordinal. A frame has at most 512 records.
const ORDINAL_BITS: u32 = 10;

pub(super) fn key(kind: u8, high: u64, low: u64) -> Key {
    let mut key = [kind; 17];
    key[1..9].copy_from_slice(&high.to_be_bytes());
    key[9..].copy_from_slice(&low.to_be_bytes());
    key
}

fn last_number(bytes: &[u8]) -> u64 {
    bytes.last_chunk().map_or(0, |number| u64::from_be_bytes(*number))
}

/// The place of a numbered record of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StreamSlot {
    pub(super) stream: u64,
    pub(super) number: u64,
    /// Offset of the record's frame.
    pub(super) offset: u64,
    /// Number of records before it in that frame.
    pub(super) ordinal: u16,
}

/// The index entries of some records.
#[derive(Default)]
pub(super) struct IndexEntries {
    positions: Vec<(RecordPosition, u64)>,
    slots: Vec<StreamSlot>,
}

impl IndexEntries {
    /// Adds the entries of the frame that has the offsets `frame` and holds `records`.
    pub(super) fn add(&mut self, records: &[JournalRecord], frame: Range<u64>) {
        if frame.start.next_multiple_of(POSITION_INTERVAL) < frame.end {
            self.positions.extend(records.first().map(|first| (first.position, frame.start)));
        }
        for (ordinal, record) in (0..=u16::MAX).zip(records) {
            if let Some((stream, number)) = record.body.stream() {
                self.slots.push(StreamSlot { stream, number, offset: frame.start, ordinal });
            }
        }
    }

    /// Adds the entries of a stored frame.
    pub(super) fn add_frame(&mut self, frame: &Frame, cipher: &DiskCipher) -> io::Result<()> {
        let records = frame.decrypt(cipher).and_then(|records| records.all()).map_err(io::Error::other)?;
        self.add(&records, frame.offset..frame.end());
        Ok(())
    }
}

/// Splits sorted slots into runs of consecutive numbers of one stream.
fn runs(slots: &[StreamSlot]) -> impl Iterator<Item = &[StreamSlot]> {
    slots.chunk_by(|one, next| (one.stream, one.number + 1) == (next.stream, next.number))
}

/// An open index.
pub(super) struct Index {
    tree: Tree,
    /// The slots that are not in `tree` yet, by stream and number. The saved progress covers none of them.
    recent: Mutex<BTreeMap<(u64, u64), StreamSlot>>,
    /// Set when the index is found corrupt. The filler then replaces it.
    pub(super) is_corrupt: AtomicBool,
}

impl Index {
    pub(super) fn new(tree: Tree) -> Self {
        Self { tree, recent: Mutex::default(), is_corrupt: AtomicBool::new(false) }
    }

    pub(super) fn insert(&self, entries: IndexEntries) -> io::Result<()> {
        let position = |(position, offset): &(RecordPosition, u64)| {
            (key(POSITION, 0, position.number()), offset.to_be_bytes().to_vec())
        };
        self.tree.insert(entries.positions.iter().map(position).collect())?;
        self.recent.lock().extend(entries.slots.into_iter().map(|slot| ((slot.stream, slot.number), slot)));
        self.store_recent(RECENT_SLOTS_MAX)
    }

    /// Moves the recent slots to the tree if there are at least `slots_min`.
    fn store_recent(&self, slots_min: usize) -> io::Result<()> {
        let mut recent = self.recent.lock();
        if recent.len() >= slots_min {
            let slots: Vec<StreamSlot> = recent.values().copied().collect();
            let place = |slot: &StreamSlot| ((slot.offset << ORDINAL_BITS) | u64::from(slot.ordinal)).to_be_bytes();
            let mut pairs = Vec::new();
            for run in runs(&slots).flat_map(|run| run.chunks(RUN_MAX)) {
                let first = key(STREAM, run[0].stream, run[0].number);
                let places: Vec<u8> = run.iter().flat_map(place).collect();
                // A gap that is filled again after a crash must not shorten a run that continues beyond the gap.
                if self.tree.last(first..=first)?.is_none_or(|stored| !stored.starts_with(&places)) {
                    pairs.push((first, places));
                }
            }
            self.tree.insert(pairs)?;
            recent.clear();
        }
        Ok(())
    }

    /// Fails unless the index has all of `entries`.
    pub(super) fn verify(&self, mut entries: IndexEntries) -> io::Result<()> {
        let lacks = |offset| Err(io::Error::other(format!("the record at offset {offset} has no entry")));
        for (position, offset) in &entries.positions {
            if self.offset_before(*position)? != *offset {
                return lacks(*offset);
            }
        }
        entries.slots.sort_unstable();
        for run in runs(&entries.slots) {
            let stored = self.slots(run[0].stream, run[0].number, run.len())?;
            if !stored.iter().map(|slot| slot.number).eq(run.iter().map(|slot| slot.number)) {
                return lacks(run[0].offset);
            }
        }
        Ok(())
    }

    /// Returns the offset of a frame at or shortly before `position`.
    pub(super) fn offset_before(&self, position: RecordPosition) -> io::Result<u64> {
        let value = self.tree.last(key(POSITION, 0, 0)..=key(POSITION, 0, position.number()))?;
        Ok(value.map_or(0, |value| last_number(&value)))
    }

    /// Returns up to `limit` slots of a stream from number `from` on, in ascending order. Numbers may be missing.
    pub(super) fn slots(&self, stream: u64, from: u64, limit: usize) -> io::Result<Vec<StreamSlot>> {
        // Slots only move from memory to the tree, so this order misses none.
        let mut all: Vec<StreamSlot> =
            self.recent.lock().range((stream, from)..=(stream, u64::MAX)).take(limit).map(|(_, slot)| *slot).collect();
        let first_run = from.saturating_sub(RUN_MAX as u64 - 1);
        let (mut slots, mut next) = (Vec::new(), from);
        self.tree.visit(key(STREAM, stream, first_run)..=key(STREAM, stream, u64::MAX), |key, offsets| {
            for (number, place) in (last_number(key)..=u64::MAX).zip(offsets.chunks(size_of::<u64>())) {
                // Runs written again after a restart may overlap the earlier ones.
                if number >= next && slots.len() < limit {
                    let place = last_number(place);
                    let (offset, ordinal) = (place >> ORDINAL_BITS, (place % (1 << ORDINAL_BITS)) as u16);
                    slots.push(StreamSlot { stream, number, offset, ordinal });
                    next = number.saturating_add(1);
                }
            }
            slots.len() < limit
        })?;
        all.append(&mut slots);
        all.sort_by_key(|slot| slot.number);
        all.dedup_by_key(|slot| slot.number);
        all.truncate(limit);
        Ok(all)
    }

    pub(super) fn progress(&self) -> io::Result<Progress> {
        let stored = self.tree.last(key(PROGRESS, 0, 0)..=key(PROGRESS, 0, 0))?;
        stored.map_or_else(|| Ok(Progress::default()), |bytes| codec::decode(&bytes).map_err(io::Error::other))
    }

    /// Makes `progress` and all earlier entries durable.
    pub(super) fn save(&self, progress: &Progress) -> io::Result<()> {
        self.store_recent(0)?;
        self.tree.insert(vec![(key(PROGRESS, 0, 0), codec::encode(progress))])?;
        self.tree.flush()
    }
}
