//! The snapshots of one replica: one that counts, perhaps one being written.
//!
//! A large snapshot that is replaced stays as a spare, and the next is written over it. Removing it would free gigabytes at once, and a
//! device that is told of free blocks (`discard`) holds up the syncs of the log for seconds.

use std::io;
use std::sync::Arc;

use mpss_domain::{ProvinceId, State};
use mpss_runtime::Disk;
use parking_lot::Mutex;

use super::file::{self, SnapshotFile};
use super::head;
use crate::errors::StartError;
use crate::executes::Executes;
use crate::stored::{LogIdRow, SnapshotHead};

const PREFIX: &str = "snapshot-";
/// A snapshot that is being built from this replica's state.
const BUILDING: &str = "building";
/// The file that the next snapshot is written over.
const SPARE: &str = "spare";
/// Smaller snapshots are removed, in bytes.
const SPARE_BYTES_MIN: u64 = 8 << 20;
/// A snapshot that is coming from the leader.
pub(crate) const RECEIVING: &str = "receiving-";

/// The folder of snapshots.
pub(crate) struct SnapshotStore {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) executes: Executes,
    current: Mutex<Option<SnapshotFile>>,
    spare: Mutex<Option<SnapshotFile>>,
    /// One file is written and published at a time.
    writing: tokio::sync::Mutex<()>,
}

/// Name of the snapshot with this last entry.
pub(crate) fn name(last: Option<LogIdRow>) -> String {
    let last = last.unwrap_or(LogIdRow { term: 0, node: 0, index: 0 });
    format!("{PREFIX}{:016x}-{:016x}-{:016x}", last.index, last.term, last.node)
}

/// The last entry in the snapshot of this name; `None` when it is no snapshot's name.
pub(crate) fn place_of(name: &str) -> Option<LogIdRow> {
    let mut numbers = name.strip_prefix(PREFIX)?.split('-').map(|hex| u64::from_str_radix(hex, 16).ok());
    let (index, term, node) = (numbers.next()??, numbers.next()??, numbers.next()??);
    numbers.next().is_none().then_some(LogIdRow { term, node, index })
}

impl SnapshotStore {
    fn new(disk: Arc<dyn Disk>, executes: Executes, current: Option<SnapshotFile>) -> Self {
        Self {
            disk,
            executes,
            current: Mutex::new(current),
            spare: Mutex::default(),
            writing: tokio::sync::Mutex::default(),
        }
    }

    /// Opens the folder, removes what was left unfinished, and loads the newest snapshot.
    ///
    /// # Errors
    /// [`StartError::Damaged`] when the newest snapshot can not be read: the log before it is gone.
    /// [`StartError::Foreign`] when it is of another province, or of a version not executed here.
    pub(crate) async fn open(
        disk: Arc<dyn Disk>,
        province: ProvinceId,
        executes: Executes,
    ) -> Result<(Self, Option<State>), StartError> {
        let io = |source| StartError::Io { what: "opening the snapshots".to_owned(), source };
        let mut names = disk.list().await.map_err(io)?;
        for leftover in names.iter().filter(|name| !name.starts_with(PREFIX)) {
            disk.remove(leftover).await.map_err(io)?;
        }
        names.retain(|name| name.starts_with(PREFIX));
        let Some(newest) = names.pop() else {
            return Ok((Self::new(disk, executes, None), None));
        };
        let damaged = |error: io::Error| {
            if head::is_other_version(&error) {
                return StartError::Foreign(format!("{newest} cannot be used: {error}"));
            }
            StartError::Damaged { file: newest.clone(), offset: 0, what: error.to_string() }
        };
        let snapshot = file::open(&disk, &newest, executes).await.map_err(damaged)?;
        if snapshot.head.province != province {
            return Err(StartError::Foreign(format!("{newest} is of another province")));
        }
        let state = file::load(&disk, &snapshot).await.map_err(damaged)?;
        // Older ones stay until here: they are what an operator would look at after damage.
        for older in names {
            disk.remove(&older).await.map_err(io)?;
        }
        disk.sync_dir().await.map_err(io)?;
        Ok((Self::new(disk, executes, Some(snapshot)), Some(state)))
    }

    /// The snapshot that counts.
    pub(crate) fn current(&self) -> Option<SnapshotFile> {
        self.current.lock().clone()
    }

    /// Bytes of the next snapshot that need no more room on the disk.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.spare.lock().as_ref().map_or(0, |spare| spare.head.content_bytes)
    }

    /// Writes `state` as a snapshot and makes it the one that counts, unless a newer one is there.
    pub(crate) async fn build(&self, state: &State, head: SnapshotHead) -> io::Result<SnapshotFile> {
        let _writing = self.writing.lock().await;
        // Whoever still has it open is sending it to a replica, or to the backup.
        let is_unread = self.spare.lock().take().is_some_and(|spare| Arc::strong_count(&spare.file) == 1);
        let built = file::write(&self.disk, if is_unread { SPARE } else { BUILDING }, state, head).await?;
        self.publish(built).await
    }

    /// Makes a received snapshot the one that counts, unless a newer one is there.
    pub(crate) async fn accept(&self, received: SnapshotFile) -> io::Result<SnapshotFile> {
        let _writing = self.writing.lock().await;
        // What was received is in this folder; what was made by another store is copied.
        let beside = if Arc::ptr_eq(&received.disk, &self.disk) {
            received
        } else {
            file::copy(&self.disk, RECEIVING, &received, self.executes).await?
        };
        self.publish(beside).await
    }

    async fn publish(&self, beside: SnapshotFile) -> io::Result<SnapshotFile> {
        let before = self.current();
        if let Some(before) = &before {
            if before.name == beside.name {
                return Ok(beside);
            }
            // Never replace newer by older: the log between them may be gone.
            if before.head.last_log_id.map(|id| id.index) > beside.head.last_log_id.map(|id| id.index) {
                self.disk.remove(&beside.name).await?;
                return Ok(before.clone());
            }
        }
        let target = name(beside.head.last_log_id);
        self.disk.rename(&beside.name, &target).await?;
        self.disk.sync_dir().await?;
        let published = SnapshotFile { name: target.clone(), ..beside };
        *self.current.lock() = Some(published.clone());
        if let Some(before) = before
            && before.name != target
        {
            if before.head.content_bytes < SPARE_BYTES_MIN {
                self.disk.remove(&before.name).await?;
                self.disk.sync_dir().await?;
            } else {
                self.disk.rename(&before.name, SPARE).await?;
                self.disk.sync_dir().await?;
                *self.spare.lock() = Some(before);
            }
        }
        Ok(published)
    }
}
