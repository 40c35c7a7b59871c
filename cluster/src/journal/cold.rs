//! The journal store as the source of cold rows.

use mpss_domain::RecordPosition;
use mpss_domain::cold::{ColdJournal, ColdRecord, NotOnDisk};
use mpss_domain::state::journal::JournalBody;

use super::JournalStore;
use super::store::JournalBackend;

impl ColdJournal for JournalStore {
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk> {
        let Some(slot) = self.inner.store.stream_from(stream, number, 1).map_err(|_| NotOnDisk)?.pop() else {
            return Ok(None);
        };
        Ok(match self.get(RecordPosition::from_number(slot.position)).map_err(|_| NotOnDisk)?.body {
            JournalBody::Cold(record) => Some(*record),
            _ => None,
        })
    }

    fn is_whole(&self, first: u64, last: u64) -> bool {
        let progress = self.inner.progress.lock();
        progress.cursor >= last && progress.first_gap_from(first).is_none()
    }
}
