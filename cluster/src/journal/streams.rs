//! Reads the records of a stream in the order of their sequence numbers.

use mpss_domain::{JournalRecord, RecordPosition};

use super::row::{RowCursor, RowKey};
use super::store::JournalBackend;
use super::{JournalError, JournalStore};

/// Number of positions read from the index at once.
const READ_SLOTS: usize = 4_096;

/// Consecutive records of a stream.
#[derive(Debug)]
pub struct StreamPart {
    /// The records from the requested number on, without a gap.
    pub records: Vec<JournalRecord>,
    /// The reason why no more records were returned.
    pub stop: StreamStop,
}

/// The reason why a [`StreamPart`] ends. After `End` and `Gap`, [`JournalStore::watch`] signals when to read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamStop {
    /// The requested number of records was read.
    Limit,
    /// The current end of the stream was reached.
    End {
        /// Log index up to which no entry holds the next record. The state may be a few entries ahead.
        entry: u64,
    },
    /// The next record may be in a range that this replica is still fetching from other replicas.
    Gap,
}

impl JournalStore {
    /// Returns up to `limit` consecutive records of a stream, starting at number `after + 1`. The result ends before
    /// the first missing record, so every replica returns a prefix of the same sequence.
    ///
    /// # Errors
    /// [`JournalError`] if the store fails or an indexed record is missing.
    pub fn stream(&self, stream: u64, after: u64, limit: usize) -> Result<Vec<JournalRecord>, JournalError> {
        after.checked_add(1).map_or(Ok(Vec::new()), |from| self.consecutive(stream, from, limit))
    }

    /// Returns up to `limit` records of a stream from number `from` on, and the reason why the result ends. Numbers
    /// start at 1. Blocks.
    ///
    /// # Errors
    /// [`JournalError`] if the store fails or an indexed record is missing.
    pub fn stream_part(&self, stream: u64, from: u64, limit: usize) -> Result<StreamPart, JournalError> {
        let from = from.max(1);
        // Read the progress first: records stored while the stream is read may or may not be visible.
        let before = self.inner.progress.lock().clone();
        let records = self.track_corruption(self.consecutive(stream, from, limit))?;
        if records.len() == limit {
            return Ok(StreamPart { records, stop: StreamStop::Limit });
        }
        // The next record follows the previous one in the log, so earlier gaps do not matter.
        let previous = from - 1 + records.len() as u64;
        let slot = self.inner.store.stream_from(stream, previous, 1)?.pop().filter(|slot| slot.number == previous);
        let since = slot.map_or(0, |slot| RecordPosition::from_number(slot.position).index());
        // Check again: a corrupt store may have been replaced by an empty one in the meantime.
        let gap = before.first_gap_from(since).or_else(|| self.inner.progress.lock().first_gap_from(since));
        let stop = if gap.is_some() { StreamStop::Gap } else { StreamStop::End { entry: before.cursor } };
        Ok(StreamPart { records, stop })
    }

    fn consecutive(&self, stream: u64, from: u64, limit: usize) -> Result<Vec<JournalRecord>, JournalError> {
        let mut found = Vec::new();
        let mut row = None;
        while found.len() < limit {
            let Some(next) = from.checked_add(found.len() as u64) else { break };
            let wanted = READ_SLOTS.min(limit - found.len());
            let slots = self.inner.store.stream_from(stream, next, wanted)?;
            for (slot, number) in slots.iter().zip(next..=u64::MAX) {
                if slot.number != number {
                    return Ok(found);
                }
                found.push(self.record_at(RecordPosition::from_number(slot.position), &mut row)?);
            }
            if slots.len() < wanted {
                break;
            }
        }
        Ok(found)
    }

    /// Reads a record, reusing the cached `row` if possible: neighbours in a stream often share a row.
    fn record_at(&self, position: RecordPosition, row: &mut Option<RowCursor>) -> Result<JournalRecord, JournalError> {
        if let Some(row) = row
            && let Some(record) = row.advance_to(position)?
        {
            return Ok(record);
        }
        let missing = || JournalError::Missing(position);
        let held = self.inner.store.last_at_or_before(RowKey::of(position))?.ok_or_else(missing)?;
        row.insert(RowCursor::new(held)?).advance_to(position)?.ok_or_else(missing)
    }
}
