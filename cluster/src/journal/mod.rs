//! Journal store: all journal records, kept on every replica and written in order from applied entries. It is derived
//! from the log, never affects the state, and is rebuilt from the log or from another replica if lost.
//!
//! ```text
//!  apply ─▶ bounded queue ─▶ feeder ─▶ store (sled; a map in the simulator)
//!                                        ▲
//!  another replica ◀─ requests gaps ─ filler
//! ```
//!
//! A gap is a range of entries whose records are missing locally, such as those before the snapshot from which a
//! replica started or caught up. Gaps are filled from other replicas.

pub(crate) mod archive;
mod cold;
pub(crate) mod feeder;
pub(crate) mod filler;
pub(crate) mod memory_store;
pub(crate) mod opening;
pub(crate) mod pages;
pub(crate) mod progress;
pub(crate) mod renewable_store;
pub(crate) mod row;
mod row_files;
pub(crate) mod sled_store;
pub(crate) mod store;
pub(crate) mod streams;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use mpss_domain::{BusinessDay, JournalRecord, RecordPosition};
use parking_lot::Mutex;
use tokio::sync::watch;

use progress::Progress;
use renewable_store::RenewableStore;
use row::{EncodedEntry, Row, RowCursor, RowKey};
use store::{JournalBackend, StoreError, WriteBatch};

/// Number of rows read from the store at once.
const READ_ROWS: usize = 64;

/// The journal store of one replica, used for statements and timelines. Cheap to clone.
#[derive(Clone)]
pub struct JournalStore {
    inner: Arc<Inner>,
}

struct Inner {
    store: RenewableStore,
    progress: Mutex<Progress>,
    /// Notified when the progress changes.
    changed: watch::Sender<u64>,
}

/// An error from reading the journal store.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The store failed.
    #[error("the journal store failed")]
    Store(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The record is missing: not written yet, or lost and being fetched again.
    #[error("record {0:?} is not in this replica's journal yet")]
    Missing(RecordPosition),
}

impl JournalError {
    /// Returns `true` if the error does not indicate corruption, for example a full disk or a locked store.
    pub(crate) fn leaves_data_intact(&self) -> bool {
        let Self::Store(source) = self else { return false };
        source.downcast_ref().is_some_and(StoreError::leaves_data_intact)
    }
}

impl From<StoreError> for JournalError {
    fn from(error: StoreError) -> Self {
        Self::Store(Box::new(error))
    }
}

impl std::fmt::Debug for JournalStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JournalStore").field("cursor", &self.cursor()).finish_non_exhaustive()
    }
}

impl JournalStore {
    /// Returns the record at `position`.
    ///
    /// # Errors
    /// [`JournalError::Missing`] if the record is not stored; [`JournalError::Store`] if the store fails.
    pub fn get(&self, position: RecordPosition) -> Result<JournalRecord, JournalError> {
        self.track_corruption(self.read(position))
    }

    fn read(&self, position: RecordPosition) -> Result<JournalRecord, JournalError> {
        let missing = || JournalError::Missing(position);
        let row = self.inner.store.last_at_or_before(RowKey::of(position))?.ok_or_else(missing)?;
        RowCursor::new(row)?.advance_to(position)?.ok_or_else(missing)
    }

    /// Returns up to `limit` records of one account's chain, newest first, starting at `newest`.
    ///
    /// # Errors
    /// [`JournalError::Missing`] if the chain runs into a gap; [`JournalError::Store`] if the store fails.
    pub fn chain(&self, newest: Option<RecordPosition>, limit: usize) -> Result<Vec<JournalRecord>, JournalError> {
        let mut found: Vec<JournalRecord> = Vec::new();
        let mut next = newest;
        while let Some(position) = next.filter(|_| found.len() < limit) {
            let record = self.get(position)?;
            // Follow only backward links, so that the loop terminates.
            next = record.previous.filter(|previous| *previous < position);
            found.push(record);
        }
        Ok(found)
    }

    /// Returns up to `limit` records from `from` on, oldest first, stopping at the next gap.
    ///
    /// # Errors
    /// [`JournalError::Missing`] if `from` is in a gap; [`JournalError::Store`] if the store fails.
    pub fn range(&self, from: RecordPosition, limit: usize) -> Result<Vec<JournalRecord>, JournalError> {
        let gap = self.inner.progress.lock().first_gap_from(from.index());
        if gap.is_some_and(|(after, _)| after < from.index()) {
            return Err(JournalError::Missing(from));
        }
        let end = gap.map_or(u64::MAX, |(after, _)| after);
        let mut found = Vec::new();
        // `from` may be inside a row that begins before it.
        let mut key = match self.inner.store.last_at_or_before(RowKey::of(from))? {
            Some(row) if row.key.index() == from.index() => row.key,
            _ => RowKey::of(from),
        };
        'rows: loop {
            let rows = self.inner.store.rows_from(key, READ_ROWS)?;
            let Some(last) = rows.last().map(|row| row.key) else { break };
            for row in &rows {
                if row.key.index() > end {
                    break 'rows;
                }
                for record in row.records()? {
                    if found.len() == limit {
                        break 'rows;
                    }
                    if record.position >= from {
                        found.push(record);
                    }
                }
            }
            let Some(next) = last.next() else { break };
            key = next;
        }
        Ok(found)
    }

    /// Returns the position of the first record of a business day, if any.
    ///
    /// # Errors
    /// [`JournalError::Store`] if the store fails.
    pub fn first_of_day(&self, day: BusinessDay) -> Result<Option<RecordPosition>, JournalError> {
        Ok(self.inner.store.day(day.0)?.map(RecordPosition::from_number))
    }

    /// Returns the index of the last log entry that the store has processed.
    #[must_use]
    pub fn cursor(&self) -> u64 {
        self.inner.progress.lock().cursor
    }

    /// Returns the ranges `(after, upto]` of log entries up to [`Self::cursor`] whose records are missing.
    #[must_use]
    pub fn gaps(&self) -> Vec<(u64, u64)> {
        self.inner.progress.lock().gaps.clone()
    }

    /// Returns the number of log entries in [`Self::gaps`].
    #[must_use]
    pub fn missing_entries(&self) -> u64 {
        self.inner.progress.lock().gaps.iter().map(|(after, upto)| upto - after).sum()
    }

    /// Returns a receiver that holds the cursor and is notified when [`Self::cursor`] or [`Self::gaps`] changes.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.inner.changed.subscribe()
    }

    pub(crate) fn open(store: Box<dyn JournalBackend>) -> Result<Self, JournalError> {
        let store = RenewableStore::new(store);
        let progress = match store.progress()? {
            Some(bytes) => crate::codec::decode(&bytes).map_err(StoreError::from)?,
            None => Progress::default(),
        };
        let changed = watch::Sender::new(progress.cursor);
        Ok(Self { inner: Arc::new(Inner { store, progress: Mutex::new(progress), changed }) })
    }

    /// Returns a receiver that holds `true` from the detection of corruption until the store is replaced.
    pub(crate) fn damaged(&self) -> watch::Receiver<bool> {
        self.inner.store.damaged()
    }

    /// Switches to an empty store. All entries so far become a gap, which other replicas fill.
    pub(crate) fn reset(&self, store: Box<dyn JournalBackend>) -> Result<(), StoreError> {
        let mut progress = self.inner.progress.lock();
        let mut next = Progress::default();
        next.jump(progress.cursor);
        self.inner.store.renew(store);
        self.inner.store.write(WriteBatch { progress: crate::codec::encode(&next), ..WriteBatch::default() })?;
        *progress = next;
        self.inner.changed.send_modify(|_| {});
        Ok(())
    }

    /// Marks the store as corrupt if `read` failed because of corruption, including an undecodable row.
    fn track_corruption<R>(&self, read: Result<R, JournalError>) -> Result<R, JournalError> {
        if let Err(JournalError::Store(source)) = &read
            && let Some(error) = source.downcast_ref::<StoreError>()
        {
            self.inner.store.note(error);
        }
        read
    }

    /// Stores the records of `entries`, in order. Entries already stored are skipped; entries in a gap fill it.
    pub(crate) fn record(&self, entries: &[(u64, Vec<JournalRecord>)]) -> Result<(), StoreError> {
        self.record_encoded(entries.iter().map(|(index, records)| EncodedEntry::of(*index, records)).collect())
    }

    fn record_encoded(&self, entries: Vec<EncodedEntry>) -> Result<(), StoreError> {
        self.change(|progress, batch| {
            for entry in entries.into_iter().filter(|entry| progress.take(entry.index)) {
                batch.rows.extend(entry.rows);
                batch.days.extend(entry.days);
                batch.streams.extend(entry.streams);
            }
            batch.days.dedup_by_key(|(day, _)| *day);
        })
    }

    /// Records that the state jumped to `index`. The skipped entries become a gap.
    pub(crate) fn jump(&self, index: u64) -> Result<(), StoreError> {
        self.change(|progress, _| progress.jump(index))
    }

    /// Fills all or part of a gap. `rows` must be all rows of the entries in `(after, upto]`.
    pub(crate) fn fill(&self, after: u64, upto: u64, mut rows: Vec<Row>) -> Result<(), StoreError> {
        let (mut days, mut streams) = (Vec::new(), Vec::new());
        for row in &mut rows {
            let records = row.index()?;
            row::note_days(&records, &mut days);
            row::note_streams(&records, &mut streams);
        }
        self.change(|progress, batch| {
            // An entry stored in the meantime is already indexed, possibly in a longer run under the same first number.
            streams.retain(|slot| progress.lacks(RecordPosition::from_number(slot.position).index()));
            progress.take_all(after, upto);
            batch.rows = rows;
            batch.days = days;
            batch.streams = streams;
        })
    }

    /// Returns the first gapless part of `(after, upto]` that this replica has: its range and its rows.
    pub(crate) fn part(&self, after: u64, upto: u64, bytes_max: usize) -> Result<(u64, u64, Vec<Row>), StoreError> {
        let Some((after, mut upto)) = self.inner.progress.lock().complete_part(after, upto) else {
            return Ok((after, after, Vec::new()));
        };
        let mut rows: Vec<Row> = Vec::new();
        let mut bytes = 0;
        let mut key = RowKey::first_of(after + 1);
        'rows: loop {
            let read = self.inner.store.rows_from(key, READ_ROWS)?;
            let Some(last) = read.last().map(|row| row.key) else { break };
            for row in read {
                if row.key.index() > upto {
                    break 'rows;
                }
                bytes += row.value.len();
                // Never split an entry.
                let begins = rows.last().is_none_or(|last| last.key.index() != row.key.index());
                if bytes > bytes_max && begins && !rows.is_empty() {
                    upto = row.key.index() - 1;
                    break 'rows;
                }
                rows.push(row);
            }
            let Some(next) = last.next() else { break };
            key = next;
        }
        Ok((after, upto, rows))
    }

    pub(crate) fn flush(&self) -> Result<(), StoreError> {
        self.inner.store.flush()
    }

    fn change(&self, change: impl FnOnce(&mut Progress, &mut WriteBatch)) -> Result<(), StoreError> {
        // The lock is held during the write so that the stored progress never regresses.
        let mut progress = self.inner.progress.lock();
        let mut next = progress.clone();
        let mut batch = WriteBatch::default();
        change(&mut next, &mut batch);
        if next == *progress && batch.rows.is_empty() {
            return Ok(());
        }
        batch.progress = crate::codec::encode(&next);
        self.inner.store.write(batch)?;
        self.inner.changed.send_replace(next.cursor);
        *progress = next;
        Ok(())
    }
}
