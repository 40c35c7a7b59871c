//! Paginated reads of the whole journal from a given time on.

use mpss_domain::{JournalRecord, LogTime, RecordPosition};

use super::row::RowKey;
use super::store::JournalBackend;
use super::{JournalError, JournalStore};

/// Consecutive records of the journal.
#[derive(Debug)]
pub struct JournalPage {
    /// The records, oldest first.
    pub records: Vec<JournalRecord>,
    /// Start of the next page, even if no record is there yet. No record before this position was skipped.
    pub next: RecordPosition,
}

impl JournalStore {
    /// Returns up to `limit` records from `from` on.
    ///
    /// # Errors
    /// [`JournalError::Missing`] if `from` is in a gap; [`JournalError::Store`] if the store fails.
    pub fn page(&self, from: RecordPosition, limit: usize) -> Result<JournalPage, JournalError> {
        // Read the progress first: records stored while the page is read may or may not be visible.
        let stored = {
            let progress = self.inner.progress.lock();
            progress.first_gap_from(from.index()).map_or(progress.cursor, |(after, _)| after)
        };
        let mut records = self.track_corruption(self.range(from, limit + 1))?;
        records.retain(|record| record.position.index() <= stored);
        let next = match records.get(limit) {
            Some(record) => record.position,
            None => from.max(RecordPosition::new(stored + 1, 0)),
        };
        records.truncate(limit);
        Ok(JournalPage { records, next })
    }

    /// Returns a position shortly before the first record with log time `at` or later. If that record may be in a gap,
    /// reading from the position runs into the gap.
    ///
    /// # Errors
    /// [`JournalError::Store`] if the store fails.
    pub fn position_before(&self, at: LogTime) -> Result<RecordPosition, JournalError> {
        // Log time is monotonic, so the journal is sorted by it.
        let (mut before, mut behind) = (0, self.cursor() + 1);
        while behind - before > 1 {
            let middle = before.midpoint(behind);
            match self.first_stored_from(middle)? {
                Some(record) if record.at < at => before = middle,
                _ => behind = middle,
            }
        }
        Ok(RecordPosition::new(before, 0))
    }

    /// Returns the first stored record of entry `index` or later, ignoring gaps.
    fn first_stored_from(&self, index: u64) -> Result<Option<JournalRecord>, JournalError> {
        let rows = self.inner.store.rows_from(RowKey::first_of(index), 1)?;
        let Some(row) = rows.first() else { return Ok(None) };
        Ok(self.track_corruption(row.records().map_err(JournalError::from))?.into_iter().next())
    }
}
