//! The journal as the source of cold rows.

use mpss_domain::cold::{ColdJournal, ColdRecord, NotOnDisk};
use mpss_domain::state::journal::JournalBody;

use super::cursor::Cursor;
use super::store::{GapKind, JournalStore};

impl ColdJournal for JournalStore {
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk> {
        let mut cursor = Cursor::new(self);
        let Some(slot) = cursor.slots(stream, number, 1).map_err(|_| NotOnDisk)?.pop() else { return Ok(None) };
        let Ok(Ok(record)) = cursor.record_of(slot) else { return Err(NotOnDisk) };
        Ok(match record.body {
            JournalBody::Cold(record) => Some(*record),
            _ => None,
        })
    }

    // A damaged record that is in the index fails only the reads that need it.
    fn is_whole(&self, _first: u64, last: u64) -> bool {
        let view = self.view();
        view.progress.end.entry >= last && view.unindexed_in(0..u64::MAX).is_none_or(|gap| gap == GapKind::Accepted)
    }
}
