//! The ordered key-value store of the journal's index: sled, or a map on a disk without a file system.
//!
//! When sled's recovery meets a damaged message, it silently skips the rest of that segment and keeps later writes. A
//! reader would take the missing entries for the end of a stream. So each value ends with a *stamp*, and a store is
//! used only if its stamps account for every write up to the newest.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{Clock, Disk};
use parking_lot::{Mutex, RwLock};

/// Directory of the index. Each rebuild uses a new numbered subdirectory, because sled's background threads keep
/// writing to a dropped store for a while.
const INDEX_DIR: &str = "journal/index";
/// Size of sled's page cache, in bytes.
const CACHE_BYTES: u64 = 32 << 20;
/// Number of keys from which a store is too large to check at startup. The scrub finds its missing entries instead.
const CHECKED_KEYS_MAX: usize = 1 << 20;
/// Name of sled's data file, which it locks while it is open.
const DATA_FILE: &str = "db";
/// Time to wait for a dropped store to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
// Too many open files in the system and in the process. The standard library has no `ErrorKind` for them.
const ENFILE: i32 = 23;
const EMFILE: i32 = 24;

/// A kind of entry and two big-endian numbers.
pub(super) type Key = [u8; 17];
type Map = Arc<RwLock<BTreeMap<Key, Vec<u8>>>>;

/// Returns `false` if a new index would fail in the same way: the disk is full, too many files are open, or the store
/// is locked.
pub(super) fn is_corruption(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull, WouldBlock};
    !matches!(error.kind(), StorageFull | QuotaExceeded | WouldBlock)
        && !matches!(error.raw_os_error(), Some(ENFILE | EMFILE))
}

/// Runs `work` and converts a panic into an error, because sled panics on some kinds of corruption.
fn guarded<R>(work: impl FnOnce() -> sled::Result<R>) -> io::Result<R> {
    Ok(catch_unwind(AssertUnwindSafe(work)).map_err(|_| io::Error::other("sled panicked"))??)
}

/// An ordered key-value store. After a crash it holds a prefix of its writes.
pub(super) enum Tree {
    Sled(SledTree),
    Memory(Map),
}

/// The suffix of a value in sled.
struct Stamp {
    /// Number of writes to the store, including the one that stored this value.
    store_writes: u64,
    /// Number of those that were to this key.
    key_writes: u32,
}

impl Stamp {
    fn after(&self, value: &[u8]) -> Vec<u8> {
        [value, &self.store_writes.to_le_bytes()[..], &self.key_writes.to_le_bytes()[..]].concat()
    }

    fn split(stored: &[u8]) -> io::Result<(&[u8], Self)> {
        let missing = || io::Error::other("a value has no stamp");
        let (rest, key) = stored.split_last_chunk::<4>().ok_or_else(missing)?;
        let (value, store) = rest.split_last_chunk::<8>().ok_or_else(missing)?;
        Ok((value, Self { store_writes: u64::from_le_bytes(*store), key_writes: u32::from_le_bytes(*key) }))
    }
}

/// An open sled store.
pub(super) struct SledTree {
    /// `None` only while it is dropped.
    db: Option<sled::Db>,
    file: File,
    /// Number of writes so far. Locked during a write, so that sled logs the stamps in order.
    writes: Mutex<u64>,
}

impl SledTree {
    fn open(path: &Path) -> io::Result<Self> {
        // sled takes a snapshot that it did not finish writing for its newest, and reports corruption.
        for entry in fs::read_dir(path).into_iter().flatten().flatten() {
            if entry.path().extension().is_some_and(|extension| extension == "generating") {
                fs::remove_file(entry.path())?;
            }
        }
        // The feeder decides when to flush.
        let db = guarded(|| sled::Config::new().path(path).cache_capacity(CACHE_BYTES).flush_every_ms(None).open())?;
        let tree = Self { db: Some(db), file: File::open(path.join(DATA_FILE))?, writes: Mutex::new(0) };
        let mut keys = 0;
        let mut expected = 0_u64;
        let mut found = 0_u64;
        tree.with(|db| {
            for value in db.iter().values().take(CHECKED_KEYS_MAX) {
                keys += 1;
                let stamp = Stamp::split(&value?)?.1;
                expected = expected.max(stamp.store_writes);
                found += u64::from(stamp.key_writes);
            }
            Ok(())
        })?;
        if keys < CHECKED_KEYS_MAX && found != expected {
            return Err(io::Error::other(format!("sled has recovered {found} of {expected} writes")));
        }
        *tree.writes.lock() = expected;
        Ok(tree)
    }

    fn insert(&self, key: Key, value: &[u8]) -> io::Result<()> {
        let mut writes = self.writes.lock();
        let mut stamp = Stamp { store_writes: *writes + 1, key_writes: 1 };
        self.with(|db| {
            let conflict = db.compare_and_swap(key, None::<&[u8]>, Some(stamp.after(value)))?.err();
            if let Some(stored) = conflict.and_then(|conflict| conflict.current) {
                stamp.key_writes += Stamp::split(&stored)?.1.key_writes;
                db.insert(key, stamp.after(value))?;
            }
            Ok(())
        })?;
        *writes += 1;
        Ok(())
    }

    fn with<R>(&self, work: impl FnOnce(&sled::Db) -> sled::Result<R>) -> io::Result<R> {
        guarded(|| work(self.db.as_ref().expect("not dropped yet")))
    }
}

impl Drop for SledTree {
    fn drop(&mut self) {
        let _ = catch_unwind(AssertUnwindSafe(|| drop(self.db.take())));
    }
}

/// Returns the highest number of a subdirectory of `dir`, or 0.
fn newest_generation(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).max().unwrap_or(0)
}

/// Returns the slot for the map that a simulated disk keeps across restarts, if it keeps one.
fn kept_map(disk: &dyn Disk) -> Arc<RwLock<Map>> {
    let new = || Box::new(Arc::<RwLock<Map>>::default()) as _;
    disk.store_substitute().and_then(|slot| slot.get_or_init(new).downcast_ref().cloned()).unwrap_or_default()
}

impl Tree {
    /// Opens the store of the data directory `disk`. Waits until it is unlocked, because sled closes its file some time
    /// after the last handle is dropped.
    pub(super) async fn open(disk: &dyn Disk, clock: &dyn Clock) -> io::Result<Self> {
        let Some(dir) = disk.path().map(|root| root.join(INDEX_DIR)) else {
            return Ok(Self::Memory(kept_map(disk).read().clone()));
        };
        let path = dir.join(newest_generation(&dir).to_string());
        let is_locked = |file: File| matches!(file.try_lock(), Err(TryLockError::WouldBlock));
        let until = clock.monotonic() + CLOSE_TIMEOUT;
        while File::open(path.join(DATA_FILE)).is_ok_and(is_locked) {
            if clock.monotonic() >= until {
                return Err(io::Error::new(io::ErrorKind::WouldBlock, "the index is locked by another process"));
            }
            clock.sleep(POLL_INTERVAL).await;
        }
        SledTree::open(&path).map(Self::Sled)
    }

    /// Replaces the store of `disk` with an empty one.
    pub(super) fn create(disk: &dyn Disk) -> io::Result<Self> {
        let Some(dir) = disk.path().map(|root| root.join(INDEX_DIR)) else {
            let map = Map::default();
            *kept_map(disk).write() = map.clone();
            return Ok(Self::Memory(map));
        };
        Self::create_in(&dir)
    }

    /// Opens the newest store in `dir`, without waiting for its lock.
    pub(super) fn open_in(dir: &Path) -> io::Result<Self> {
        SledTree::open(&dir.join(newest_generation(dir).to_string())).map(Self::Sled)
    }

    /// Replaces the stores in `dir` with an empty one.
    pub(super) fn create_in(dir: &Path) -> io::Result<Self> {
        let generation = newest_generation(dir) + 1;
        let path = dir.join(generation.to_string());
        // Created first, so that the next start does not open a partly removed store.
        fs::create_dir_all(&path)?;
        for older in 0..generation {
            let _ = fs::remove_dir_all(dir.join(older.to_string()));
        }
        SledTree::open(&path).map(Self::Sled)
    }

    pub(super) fn insert(&self, entries: Vec<(Key, Vec<u8>)>) -> io::Result<()> {
        match self {
            Self::Sled(sled) => entries.into_iter().try_for_each(|(key, value)| sled.insert(key, &value)),
            Self::Memory(map) => {
                map.write().extend(entries);
                Ok(())
            }
        }
    }

    /// Returns the value of the last key in `keys`.
    pub(super) fn last(&self, keys: RangeInclusive<Key>) -> io::Result<Option<Vec<u8>>> {
        match self {
            Self::Sled(sled) => {
                let Some((_, stored)) = sled.with(|db| db.range(keys).next_back().transpose())? else {
                    return Ok(None);
                };
                Ok(Some(Stamp::split(&stored)?.0.to_vec()))
            }
            Self::Memory(map) => Ok(map.read().range(keys).next_back().map(|(_, value)| value.clone())),
        }
    }

    /// Calls `each` with the keys and values in `keys`, in ascending order, while it returns `true`.
    pub(super) fn visit(
        &self,
        keys: RangeInclusive<Key>,
        mut each: impl FnMut(&[u8], &[u8]) -> bool,
    ) -> io::Result<()> {
        match self {
            Self::Sled(sled) => sled.with(|db| {
                for entry in db.range(keys) {
                    let (key, stored) = entry?;
                    if !each(&key, Stamp::split(&stored)?.0) {
                        break;
                    }
                }
                Ok(())
            }),
            Self::Memory(map) => {
                let _ = map.read().range(keys).all(|(key, value)| each(key, value));
                Ok(())
            }
        }
    }

    /// Makes all writes durable.
    pub(super) fn flush(&self) -> io::Result<()> {
        let Self::Sled(sled) = self else { return Ok(()) };
        if sled.file.metadata()?.nlink() == 0 {
            return Err(io::Error::other("its file was deleted"));
        }
        sled.with(|db| db.flush())?;
        // sled's flush stops at the device cache, and a rebuild after a power failure could take hours.
        sled.file.sync_data()
    }
}
