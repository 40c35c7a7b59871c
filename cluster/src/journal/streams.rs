//! Reads the records of a stream in the order of their sequence numbers.

use std::ops::Range;

use mpss_domain::{JournalRecord, LogTime};

use super::cursor::Cursor;
use super::store::{GapKind, JournalError, JournalStore};

/// Number of offsets read from the index at once.
const READ_SLOTS: u64 = 4_096;

/// Records of a stream, in the order of their numbers.
#[derive(Debug)]
pub struct StreamPart {
    /// The records from the requested number up to `next`, except those in an accepted loss.
    pub records: Vec<JournalRecord>,
    /// The first number that was neither read nor skipped.
    pub next: u64,
    /// The reason why no more records were returned.
    pub stop: StreamStop,
}

/// The reason why a [`StreamPart`] ends. [`JournalStore::watch`] signals when to read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamStop {
    /// All requested numbers were read or skipped.
    Limit,
    /// The current end of the stream was reached.
    End {
        /// Log index up to which no entry holds the next record. The state may be a few entries ahead.
        entry: u64,
    },
    /// The last intact record was reached, and an accepted loss follows it.
    EndAfterLoss {
        /// Log index up to which all further records of the stream, if there are any, are in that loss.
        entry: u64,
    },
    /// The next record may be in a gap that this replica is still filling.
    Gap,
    /// The next record, if there is one, is in a confirmed loss that operators have not accepted.
    Lost,
}

impl JournalStore {
    /// Returns the number and log time of the first readable record of a stream in `numbers`, skipping all gaps.
    ///
    /// # Errors
    /// [`JournalError`] if the index or a file is unreadable.
    pub fn first_intact(&self, stream: u64, numbers: Range<u64>) -> Result<Option<(u64, LogTime)>, JournalError> {
        let mut cursor = Cursor::new(self);
        let mut next = numbers.start;
        let mut limit = 1;
        while next < numbers.end {
            let slots = cursor.slots(stream, next, limit)?;
            (next, limit) = (slots.last().map_or(numbers.end, |slot| slot.number + 1), READ_SLOTS as usize);
            for slot in slots.into_iter().take_while(|slot| slot.number < numbers.end) {
                if let Ok(record) = cursor.record_of(slot)? {
                    return Ok(Some((slot.number, record.at)));
                }
            }
        }
        Ok(None)
    }

    /// Returns the records of a stream with the `limit` numbers from `from` on. Numbers start at 1. The result ends
    /// before the first missing record, so every replica returns a prefix of the same sequence.
    ///
    /// # Errors
    /// [`JournalError`] if the index or a file is unreadable.
    pub fn stream_part(&self, stream: u64, from: u64, limit: usize) -> Result<StreamPart, JournalError> {
        let mut cursor = Cursor::new(self);
        let mut records = Vec::new();
        let mut next = from.max(1);
        let end = cursor.view.progress.end;
        let until = next.saturating_add(limit as u64);
        let mut slots = Vec::new().into_iter();
        let gap = loop {
            if next == until {
                return Ok(StreamPart { records, next, stop: StreamStop::Limit });
            }
            if slots.len() == 0 {
                slots = cursor.slots(stream, next, READ_SLOTS.min(until - next) as usize)?.into_iter();
            }
            match slots.as_slice().first().copied() {
                Some(slot) if slot.number == next => {
                    match cursor.record_of(slot)? {
                        Ok(record) => records.push(record),
                        Err(GapKind::Accepted) => {}
                        Err(gap) => break Some(gap),
                    }
                    slots.next();
                    next += 1;
                }
                _ if cursor.view.progress.unindexed.is_empty() => break None,
                later => {
                    // If the record exists, it lies between its neighbours in the stream.
                    let previous = cursor.slots(stream, next - 1, 1)?.pop().filter(|slot| slot.number < next);
                    let between = previous.map_or(0, |slot| slot.offset)..later.map_or(end.offset, |slot| slot.offset);
                    match (cursor.view.unindexed_in(between), later) {
                        (Some(GapKind::Accepted), Some(later)) => next = later.number.min(until),
                        (gap, _) => break gap,
                    }
                }
            }
        };
        let stop = match gap {
            None => StreamStop::End { entry: end.entry },
            Some(GapKind::Accepted) => StreamStop::EndAfterLoss { entry: end.entry },
            Some(GapKind::Lost) => StreamStop::Lost,
            Some(GapKind::Missing) => StreamStop::Gap,
        };
        Ok(StreamPart { records, next, stop })
    }
}
