//! The journal as the source of cold rows.

use std::ops::RangeInclusive;

use mpss_domain::cold::{ColdJournal, ColdRecord, NotOnDisk};
use mpss_domain::state::journal::JournalBody;

use super::cursor::Cursor;
use super::store::{GapKind, JournalStore};

/// Number of index entries read at once.
const READ_SLOTS: usize = 64;

fn not_on_disk(gap: GapKind) -> NotOnDisk {
    if gap == GapKind::Missing { NotOnDisk::Missing } else { NotOnDisk::Lost }
}

impl ColdJournal for JournalStore {
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk> {
        let mut cursor = Cursor::new(self);
        let Some(slot) = cursor.slots(stream, number, 1).map_err(|_| NotOnDisk::Missing)?.pop() else {
            return Ok(None);
        };
        let record = cursor.record_of(slot).map_err(|_| NotOnDisk::Missing)?;
        // The wanted record may be an earlier one that is still to be indexed.
        let record =
            record.map_err(|gap| not_on_disk(cursor.view.unindexed_in(0..slot.offset + 1).unwrap_or(gap).max(gap)))?;
        Ok(match record.body {
            JournalBody::Cold(record) => Some(*record),
            _ => None,
        })
    }

    fn numbers(&self, stream: u64, range: RangeInclusive<u64>) -> Result<Vec<u64>, NotOnDisk> {
        let cursor = Cursor::new(self);
        let mut numbers = Vec::new();
        let mut from = *range.start();
        loop {
            let slots = cursor.slots(stream, from, READ_SLOTS).map_err(|_| NotOnDisk::Missing)?;
            numbers.extend(slots.iter().map(|slot| slot.number).filter(|number| range.contains(number)));
            match slots.get(READ_SLOTS - 1) {
                Some(slot) if slot.number < *range.end() => from = slot.number + 1,
                _ => return Ok(numbers),
            }
        }
    }

    // A damaged record that is in the index fails only the reads that need it.
    fn index_gap(&self, last: u64) -> Option<NotOnDisk> {
        let view = self.view();
        if view.progress.end.entry < last {
            Some(NotOnDisk::Missing)
        } else {
            view.unindexed_in(0..u64::MAX).map(not_on_disk)
        }
    }
}
