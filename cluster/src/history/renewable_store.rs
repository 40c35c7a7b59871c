//! A store that can be exchanged while it is read. sled panics over some damage instead of telling of it, so every use of a
//! store goes through here, and a panic is told like any other damage.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use parking_lot::RwLock;
use tokio::sync::watch;

use super::row::{Row, RowKey};
use super::store::{JournalStore, StoreError, StreamPlace, WriteBatch};

/// The store in use.
pub(crate) struct RenewableStore {
    now: RwLock<Arc<dyn JournalStore>>,
    damaged: watch::Sender<bool>,
}

/// Runs work that a damaged store may end by a panic.
pub(crate) fn guarded<R>(work: impl FnOnce() -> Result<R, StoreError>) -> Result<R, StoreError> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or(Err(StoreError::Panicked))
}

impl RenewableStore {
    pub(crate) fn new(store: Box<dyn JournalStore>) -> Self {
        Self { now: RwLock::new(store.into()), damaged: watch::Sender::new(false) }
    }

    /// Uses another store from now on.
    pub(crate) fn renew(&self, store: Box<dyn JournalStore>) {
        let before = std::mem::replace(&mut *self.now.write(), store.into());
        // A damaged one may panic once more while it is closed.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(before)));
        self.damaged.send_replace(false);
    }

    /// True from the first damage on until the store is renewed.
    pub(crate) fn damaged(&self) -> watch::Receiver<bool> {
        self.damaged.subscribe()
    }

    /// Notes an error that was met while the store's rows were read.
    pub(crate) fn note(&self, error: &StoreError) {
        if !error.is_no_damage() {
            self.damaged.send_replace(true);
        }
    }

    fn ask<R>(&self, work: impl FnOnce(&dyn JournalStore) -> Result<R, StoreError>) -> Result<R, StoreError> {
        let store = self.now.read().clone();
        guarded(|| work(store.as_ref())).inspect_err(|error| self.note(error))
    }
}

impl JournalStore for RenewableStore {
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        self.ask(|store| store.write(batch))
    }

    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError> {
        self.ask(|store| store.last_at_or_before(key))
    }

    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError> {
        self.ask(|store| store.rows_from(key, limit))
    }

    fn day(&self, day: u32) -> Result<Option<u64>, StoreError> {
        self.ask(|store| store.day(day))
    }

    fn stream_from(&self, stream: u64, number: u64, limit: usize) -> Result<Vec<StreamPlace>, StoreError> {
        self.ask(|store| store.stream_from(stream, number, limit))
    }

    fn archive_one(&self, key: RowKey) -> Result<bool, StoreError> {
        self.ask(|store| store.archive_one(key))
    }

    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError> {
        self.ask(|store| store.progress())
    }

    fn flush(&self) -> Result<(), StoreError> {
        self.ask(|store| store.flush())
    }
}
