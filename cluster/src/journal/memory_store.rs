//! In-memory journal store, for disks without a file system. Lost when the process exits, unless the disk retains it.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_runtime::Disk;
use mpss_runtime::disk::StoreSubstitute;
use parking_lot::RwLock;

use super::row::{Row, RowKey};
use super::store::{JournalBackend, StoreError, StreamSlot, WriteBatch};

/// A journal store backed by ordered maps.
#[derive(Clone, Default)]
pub(crate) struct MemoryStore {
    tables: Arc<RwLock<Tables>>,
}

impl MemoryStore {
    /// Returns the store that `disk` retains, or a new one.
    pub(crate) fn on(disk: &dyn Disk) -> Self {
        let kept = |slot: StoreSubstitute| slot.get_or_init(|| Box::new(Self::default())).downcast_ref().cloned();
        disk.store_substitute().and_then(kept).unwrap_or_default()
    }
}

#[derive(Default)]
struct Tables {
    rows: BTreeMap<RowKey, Row>,
    days: BTreeMap<u32, u64>,
    /// Position by stream and sequence number.
    streams: BTreeMap<(u64, u64), u64>,
    progress: Option<Vec<u8>>,
}

impl JournalBackend for MemoryStore {
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        let mut tables = self.tables.write();
        tables.rows.extend(batch.rows.into_iter().map(|row| (row.key, row)));
        for (day, position) in batch.days {
            let first = tables.days.entry(day).or_insert(position);
            *first = (*first).min(position);
        }
        let slots = batch.streams.into_iter().map(|slot| ((slot.stream, slot.number), slot.position));
        tables.streams.extend(slots);
        tables.progress = Some(batch.progress);
        Ok(())
    }

    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError> {
        let tables = self.tables.read();
        Ok(tables.rows.range(..=key).next_back().map(|(_, row)| row.clone()))
    }

    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError> {
        let tables = self.tables.read();
        let rows = tables.rows.range(key..).take(limit);
        Ok(rows.map(|(_, row)| row.clone()).collect())
    }

    fn day(&self, day: u32) -> Result<Option<u64>, StoreError> {
        Ok(self.tables.read().days.get(&day).copied())
    }

    fn stream_from(&self, stream: u64, number: u64, limit: usize) -> Result<Vec<StreamSlot>, StoreError> {
        let tables = self.tables.read();
        let slots = tables.streams.range((stream, number)..=(stream, u64::MAX)).take(limit);
        Ok(slots
            .map(|((stream, number), position)| StreamSlot { stream: *stream, number: *number, position: *position })
            .collect())
    }

    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.tables.read().progress.clone())
    }

    fn flush(&self) -> Result<(), StoreError> {
        Ok(())
    }
}
