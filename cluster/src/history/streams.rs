//! Records that are numbered in a stream, read in the order of their numbers.

use mpss_domain::{JournalRecord, RecordPosition};

use super::row::{RowCursor, RowKey};
use super::store::JournalStore;
use super::{History, HistoryError};

/// Places read from the index at once.
const READ_PLACES: usize = 4_096;

/// Consecutive records of a stream.
#[derive(Debug)]
pub struct StreamPart {
    /// From the number that was asked for on, without a hole.
    pub records: Vec<JournalRecord>,
    /// Tells the end of the stream from a full page or a gap.
    pub stop: StreamStop,
}

/// Why a [`StreamPart`] ends. After `End` and `Gap`, [`History::watch`] tells when to read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamStop {
    /// As many records were read as were asked for.
    Limit,
    /// The stream ends here for now.
    End {
        /// No log entry up to this one holds the next record. The state may be some entries ahead.
        entry: u64,
    },
    /// The next record is, or may be, among those that this replica is still fetching from the others.
    Gap,
}

impl History {
    /// Records of one stream behind number `after`, in the order of their numbers, at most `limit`: without a gap
    /// between any two, nor before the first. Where a record is not here yet the answer ends, so whatever replica
    /// is asked, it is a piece of the same sequence.
    ///
    /// # Errors
    /// See [`HistoryError`].
    pub fn stream(&self, stream: u64, after: u64, limit: usize) -> Result<Vec<JournalRecord>, HistoryError> {
        after.checked_add(1).map_or(Ok(Vec::new()), |from| self.consecutive(stream, from, limit))
    }

    /// At most `limit` records of one stream from number `from` on, and why there are no more. Numbers begin at 1. Blocks;
    /// [`crate::Replica::read_stream`] does not.
    ///
    /// # Errors
    /// See [`HistoryError`].
    pub fn stream_part(&self, stream: u64, from: u64, limit: usize) -> Result<StreamPart, HistoryError> {
        let from = from.max(1);
        // Taken first: what is stored while the stream is read may or may not be seen.
        let before = self.inner.progress.lock().clone();
        let records = self.noted(self.consecutive(stream, from, limit))?;
        if records.len() == limit {
            return Ok(StreamPart { records, stop: StreamStop::Limit });
        }
        // The next record comes behind the one before it, so gaps before that one do not matter.
        let previous = from - 1 + records.len() as u64;
        let place = self.inner.store.stream_from(stream, previous, 1)?.pop().filter(|place| place.number == previous);
        let since = place.map_or(0, |place| RecordPosition::from_number(place.position).index());
        // Looked at again, because a damaged store may have been exchanged for an empty one meanwhile.
        let gap = before.first_gap_from(since).or_else(|| self.inner.progress.lock().first_gap_from(since));
        let stop = if gap.is_some() { StreamStop::Gap } else { StreamStop::End { entry: before.cursor } };
        Ok(StreamPart { records, stop })
    }

    fn consecutive(&self, stream: u64, from: u64, limit: usize) -> Result<Vec<JournalRecord>, HistoryError> {
        let mut found = Vec::new();
        let mut row = None;
        while found.len() < limit {
            let Some(next) = from.checked_add(found.len() as u64) else { break };
            let wanted = READ_PLACES.min(limit - found.len());
            let places = self.inner.store.stream_from(stream, next, wanted)?;
            for (place, number) in places.iter().zip(next..=u64::MAX) {
                if place.number != number {
                    return Ok(found);
                }
                found.push(self.record_at(RecordPosition::from_number(place.position), &mut row)?);
            }
            if places.len() < wanted {
                break;
            }
        }
        Ok(found)
    }

    /// Neighbours in a stream are often neighbours in the journal: a row is fetched and decoded once for all of them.
    fn record_at(&self, position: RecordPosition, row: &mut Option<RowCursor>) -> Result<JournalRecord, HistoryError> {
        if let Some(row) = row
            && let Some(record) = row.advance_to(position)?
        {
            return Ok(record);
        }
        let missing = || HistoryError::Missing(position);
        let held = self.inner.store.last_at_or_before(RowKey::of(position))?.ok_or_else(missing)?;
        row.insert(RowCursor::new(held)?).advance_to(position)?.ok_or_else(missing)
    }
}
