//! A journal store that can be replaced while in use. sled panics on some kinds of corruption instead of returning an
//! error, so all access goes through this wrapper, which reports a panic as corruption.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use parking_lot::RwLock;
use tokio::sync::watch;

use super::row::{Row, RowKey};
use super::store::{JournalBackend, StoreError, StreamSlot, WriteBatch};

/// Wrapper around the current store.
pub(crate) struct RenewableStore {
    current: RwLock<Arc<dyn JournalBackend>>,
    damaged: watch::Sender<bool>,
}

/// Runs `work` and converts a panic into [`StoreError::Panicked`].
pub(crate) fn guarded<R>(work: impl FnOnce() -> Result<R, StoreError>) -> Result<R, StoreError> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or(Err(StoreError::Panicked))
}

impl RenewableStore {
    pub(crate) fn new(store: Box<dyn JournalBackend>) -> Self {
        Self { current: RwLock::new(store.into()), damaged: watch::Sender::new(false) }
    }

    /// Replaces the store.
    pub(crate) fn renew(&self, store: Box<dyn JournalBackend>) {
        let before = std::mem::replace(&mut *self.current.write(), store.into());
        // A corrupt store may panic again when it is dropped.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(before)));
        self.damaged.send_replace(false);
    }

    /// Returns a receiver that holds `true` from the detection of corruption until the store is replaced.
    pub(crate) fn damaged(&self) -> watch::Receiver<bool> {
        self.damaged.subscribe()
    }

    /// Marks the store as corrupt if `error` indicates corruption.
    pub(crate) fn note(&self, error: &StoreError) {
        if !error.leaves_data_intact() {
            self.damaged.send_replace(true);
        }
    }

    fn with_store<R>(&self, work: impl FnOnce(&dyn JournalBackend) -> Result<R, StoreError>) -> Result<R, StoreError> {
        let store = self.current.read().clone();
        guarded(|| work(store.as_ref())).inspect_err(|error| self.note(error))
    }
}

impl JournalBackend for RenewableStore {
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        self.with_store(|store| store.write(batch))
    }

    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError> {
        self.with_store(|store| store.last_at_or_before(key))
    }

    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError> {
        self.with_store(|store| store.rows_from(key, limit))
    }

    fn day(&self, day: u32) -> Result<Option<u64>, StoreError> {
        self.with_store(|store| store.day(day))
    }

    fn stream_from(&self, stream: u64, number: u64, limit: usize) -> Result<Vec<StreamSlot>, StoreError> {
        self.with_store(|store| store.stream_from(stream, number, limit))
    }

    fn archive_one(&self, key: RowKey) -> Result<bool, StoreError> {
        self.with_store(|store| store.archive_one(key))
    }

    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError> {
        self.with_store(|store| store.progress())
    }

    fn flush(&self) -> Result<(), StoreError> {
        self.with_store(|store| store.flush())
    }
}
