//! Journal store with its index in sled and its rows in separate files. Records lost to a power failure since the last
//! flush are written again from the log.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;

use mpss_runtime::Clock;

use super::row::{Row, RowKey};
use super::row_files::{FILE_BYTES, RowFiles};
use super::store::{JournalBackend, StoreError, StreamSlot, WriteBatch};

const ROW: u8 = b'r';
const DAY: u8 = b'd';
const STREAM: u8 = b's';
const PROGRESS: &[u8] = b"progress";
/// Maximum number of stream positions under one sled key.
const RUN_MAX: usize = 64;
/// Size of sled's page cache, in bytes.
const CACHE_BYTES: u64 = 32 << 20;
/// Name of the file that sled locks while it is open.
const LOCK_FILE: &str = "db";
/// Name of the directory of row files.
const FILES: &str = "rows";
/// Time to wait for a dropped store to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A journal store backed by sled.
pub(crate) struct SledStore {
    tree: sled::Db,
    /// sled's data file, opened for syncing.
    tree_file: File,
    files: RowFiles,
}

impl SledStore {
    /// Opens the store, waiting until it is unlocked. sled closes its file on background threads some time after the
    /// last handle is dropped.
    ///
    /// # Errors
    /// [`StoreError::Held`] if the store stays locked, or the error from sled.
    pub(crate) async fn open(path: &Path, clock: &dyn Clock) -> Result<Self, StoreError> {
        let until = clock.monotonic() + CLOSE_TIMEOUT;
        while is_locked(path)? {
            if clock.monotonic() >= until {
                return Err(StoreError::Held);
            }
            clock.sleep(POLL_INTERVAL).await;
        }
        super::renewable_store::guarded(|| Self::open_now(path))
    }

    fn open_now(path: &Path) -> Result<Self, StoreError> {
        let tree = sled::Config::new()
            .path(path)
            .cache_capacity(CACHE_BYTES)
            // The feeder decides when to flush.
            .flush_every_ms(None)
            .open()?;
        Ok(Self {
            tree,
            tree_file: File::open(path.join(LOCK_FILE))?,
            files: RowFiles::new(path.join(FILES), FILE_BYTES),
        })
    }

    fn row(&self, (key, stored): (sled::IVec, sled::IVec)) -> Result<Row, StoreError> {
        self.files.row(RowKey::from_number(number(key.get(1..).unwrap_or_default())?), &stored)
    }
}

/// Returns `true` if the file is locked. The probing lock is released on return.
fn is_locked(path: &Path) -> Result<bool, StoreError> {
    let file = match File::open(path.join(LOCK_FILE)) {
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
    // Big endian, so that keys sort numerically.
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

impl JournalBackend for SledStore {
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
        // sled copies a whole node per insert, and every event of every SP has a stream number. So the positions of a
        // run of consecutive numbers are stored as one value under the first number.
        let mut slots = batch.streams;
        slots.sort_unstable_by_key(|slot| (slot.stream, slot.number));
        for gapless in slots.chunk_by(|one, next| (one.stream, one.number + 1) == (next.stream, next.number)) {
            for run in gapless.chunks(RUN_MAX) {
                let value: Vec<u8> = run.iter().flat_map(|slot| slot.position.to_be_bytes()).collect();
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

    fn stream_from(&self, stream: u64, number_from: u64, limit: usize) -> Result<Vec<StreamSlot>, StoreError> {
        // The run that contains `number_from` starts no earlier than this.
        let first_run = number_from.saturating_sub(RUN_MAX as u64 - 1);
        let runs = stream_key(stream, first_run)..=stream_key(stream, u64::MAX);
        let (mut slots, mut next) = (Vec::new(), number_from);
        for run in self.tree.range(runs) {
            let (key, value) = run?;
            let first = number(key.get(9..).unwrap_or_default())?;
            for (at, position) in (first..).zip(value.chunks(size_of::<u64>())) {
                // Runs copied from another replica may overlap runs written locally.
                if at < next {
                    continue;
                }
                if slots.len() == limit {
                    return Ok(slots);
                }
                slots.push(StreamSlot { stream, number: at, position: number(position)? });
                next = at + 1;
            }
        }
        Ok(slots)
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
        // sled's flush stops at the device cache. The log is purged after this, leaving the only copy of cold rows
        // here.
        Ok(self.tree_file.sync_data()?)
    }
}
