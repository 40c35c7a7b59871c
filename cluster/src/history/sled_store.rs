//! Rows by their keys in sled, their bytes in files beside it. What a power cut takes since the last flush is fed again from the log.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;

use mpss_runtime::Clock;

use super::row::{Row, RowKey};
use super::row_files::{FILE_BYTES, RowFiles};
use super::store::{JournalStore, StoreError, StreamPlace, WriteBatch};

const ROW: u8 = b'r';
const DAY: u8 = b'd';
const STREAM: u8 = b's';
const PROGRESS: &[u8] = b"progress";
/// Numbers of a stream in one row at most.
const RUN_MAX: usize = 64;
/// Memory for sled's pages, in bytes.
const CACHE_BYTES: u64 = 32 << 20;
/// The file sled locks as long as it is open.
const LOCKED: &str = "db";
/// The folder of the files of rows.
const FILES: &str = "rows";
/// Timeout for closing a store that was dropped.
const CLOSING: Duration = Duration::from_secs(10);
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// A store in sled.
pub(crate) struct SledStore {
    tree: sled::Db,
    /// sled's own file, to sync it.
    tree_file: File,
    files: RowFiles,
}

impl SledStore {
    /// Opens the store once nobody has it open any more. sled closes its file from threads of its own some
    /// time after the last handle is gone, so one that was just let go may still be there.
    ///
    /// # Errors
    /// [`StoreError::Held`] when it stays open; what sled says.
    pub(crate) async fn open(path: &Path, clock: &dyn Clock) -> Result<Self, StoreError> {
        let until = clock.monotonic() + CLOSING;
        while is_held(path)? {
            if clock.monotonic() >= until {
                return Err(StoreError::Held);
            }
            clock.sleep(LOOK_AGAIN).await;
        }
        super::renewable_store::guarded(|| Self::open_now(path))
    }

    fn open_now(path: &Path) -> Result<Self, StoreError> {
        let tree = sled::Config::new()
            .path(path)
            .cache_capacity(CACHE_BYTES)
            // Flushed by the feeder, which knows when.
            .flush_every_ms(None)
            .open()?;
        Ok(Self { tree, tree_file: File::open(path.join(LOCKED))?, files: RowFiles::new(path.join(FILES), FILE_BYTES) })
    }

    fn row(&self, (key, stored): (sled::IVec, sled::IVec)) -> Result<Row, StoreError> {
        self.files.row(RowKey::from_number(number(key.get(1..).unwrap_or_default())?), &stored)
    }
}

/// True while the file is locked. The lock this takes to see it is gone on return.
fn is_held(path: &Path) -> Result<bool, StoreError> {
    let file = match File::open(path.join(LOCKED)) {
        Ok(file) => file,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(StoreError::Sled(sled::Error::Io(error))),
    };
    match file.try_lock() {
        Ok(()) => Ok(false),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(StoreError::Sled(sled::Error::Io(error))),
    }
}

fn row_key(key: RowKey) -> [u8; 9] {
    // Big endian, so that bytes sort as numbers do.
    let mut bytes = [ROW; 9];
    bytes[1..].copy_from_slice(&key.number().to_be_bytes());
    bytes
}

fn day_key(day: u32) -> [u8; 5] {
    let mut bytes = [DAY; 5];
    bytes[1..].copy_from_slice(&day.to_be_bytes());
    bytes
}

fn stream_key(stream: u64, number: u64) -> [u8; 17] {
    let mut bytes = [STREAM; 17];
    bytes[1..9].copy_from_slice(&stream.to_be_bytes());
    bytes[9..].copy_from_slice(&number.to_be_bytes());
    bytes
}

fn number(bytes: &[u8]) -> Result<u64, StoreError> {
    Ok(u64::from_be_bytes(bytes.try_into().map_err(|_| StoreError::Key(bytes.len()))?))
}

impl JournalStore for SledStore {
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        let mut all = sled::Batch::default();
        let stored = self.files.append(&batch.rows)?;
        for (row, stored) in batch.rows.iter().zip(stored) {
            all.insert(&row_key(row.key), stored);
        }
        for (day, position) in batch.days {
            if self.day(day)?.is_none_or(|first| position < first) {
                all.insert(&day_key(day), &position.to_be_bytes());
            }
        }
        // sled copies a whole node for each row that it takes in, and every event of every SP is numbered: so a row holds
        // all places of a run of numbers, one behind the other, under the first of them.
        let mut places = batch.streams;
        places.sort_unstable_by_key(|place| (place.stream, place.number));
        for gapless in places.chunk_by(|one, next| (one.stream, one.number + 1) == (next.stream, next.number)) {
            for run in gapless.chunks(RUN_MAX) {
                let value: Vec<u8> = run.iter().flat_map(|place| place.position.to_be_bytes()).collect();
                all.insert(&stream_key(run[0].stream, run[0].number), value);
            }
        }
        all.insert(PROGRESS, batch.progress);
        Ok(self.tree.apply_batch(all)?)
    }

    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError> {
        let rows = row_key(RowKey::from_number(0))..=row_key(key);
        self.tree.range(rows).next_back().map(|found| self.row(found?)).transpose()
    }

    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError> {
        let rows = row_key(key)..=row_key(RowKey::from_number(u64::MAX));
        self.tree.range(rows).take(limit).map(|found| self.row(found?)).collect()
    }

    fn day(&self, day: u32) -> Result<Option<u64>, StoreError> {
        self.tree.get(day_key(day))?.map(|value| number(&value)).transpose()
    }

    fn stream_from(&self, stream: u64, number_from: u64, limit: usize) -> Result<Vec<StreamPlace>, StoreError> {
        // The run that holds the first number begins so far before it at most.
        let first_run = number_from.saturating_sub(RUN_MAX as u64 - 1);
        let runs = stream_key(stream, first_run)..=stream_key(stream, u64::MAX);
        let (mut places, mut next) = (Vec::new(), number_from);
        for run in self.tree.range(runs) {
            let (key, value) = run?;
            let first = number(key.get(9..).unwrap_or_default())?;
            for (at, position) in (first..).zip(value.chunks(size_of::<u64>())) {
                // What was copied from another replica may overlap with what was fed here.
                if at < next {
                    continue;
                }
                if places.len() == limit {
                    return Ok(places);
                }
                places.push(StreamPlace { stream, number: at, position: number(position)? });
                next = at + 1;
            }
        }
        Ok(places)
    }

    fn archive_one(&self, key: RowKey) -> Result<bool, StoreError> {
        let row = self.tree.range(row_key(RowKey::from_number(0))..=row_key(key)).next_back().transpose()?;
        row.map_or(Ok(false), |(_, stored)| self.files.archive_one_before(&stored))
    }

    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.tree.get(PROGRESS)?.map(|value| value.to_vec()))
    }

    fn flush(&self) -> Result<(), StoreError> {
        self.tree.flush()?;
        // sled's flush stops at the device's cache. The log is let go after this, and cold rows are nowhere else.
        Ok(self.tree_file.sync_data()?)
    }
}
