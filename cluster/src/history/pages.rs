//! The whole journal, page by page, from a moment on.

use mpss_domain::{JournalRecord, LogTime, RecordPosition};

use super::row::RowKey;
use super::store::JournalStore;
use super::{History, HistoryError};

/// Consecutive records of the journal.
#[derive(Debug)]
pub struct JournalPage {
    /// Oldest first.
    pub records: Vec<JournalRecord>,
    /// Where the next page begins, also when nothing is there yet. No record before it was left out.
    pub next: RecordPosition,
}

impl History {
    /// At most `limit` records from `from` on.
    ///
    /// # Errors
    /// See [`HistoryError`]; `Missing` when `from` lies in a gap.
    pub fn page(&self, from: RecordPosition, limit: usize) -> Result<JournalPage, HistoryError> {
        // Taken first: what is stored while the page is read may or may not be on it.
        let stored = {
            let progress = self.inner.progress.lock();
            progress.first_gap_from(from.index()).map_or(progress.cursor, |(after, _)| after)
        };
        let mut records = self.noted(self.range(from, limit + 1))?;
        records.retain(|record| record.position.index() <= stored);
        let next = match records.get(limit) {
            Some(record) => record.position,
            None => from.max(RecordPosition::new(stored + 1, 0)),
        };
        records.truncate(limit);
        Ok(JournalPage { records, next })
    }

    /// A position before every record of log time `at` or later, and close to the first of them. Where that one may lie in a
    /// gap, reading on from the position meets the gap.
    ///
    /// # Errors
    /// [`HistoryError::Store`].
    pub fn position_before(&self, at: LogTime) -> Result<RecordPosition, HistoryError> {
        // Log time never goes back, so the journal is sorted by it.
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

    /// The first record of entry `index` or a later one, whatever gaps are between.
    fn first_stored_from(&self, index: u64) -> Result<Option<JournalRecord>, HistoryError> {
        let rows = self.inner.store.rows_from(RowKey::first_of(index), 1)?;
        let Some(row) = rows.first() else { return Ok(None) };
        Ok(self.noted(row.records().map_err(HistoryError::from))?.into_iter().next())
    }
}
