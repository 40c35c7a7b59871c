//! Snapshot directory of a replica: the current snapshot, and possibly one being written.
//!
//! A large snapshot that is replaced is kept as a spare, which the next one overwrites. Removing it would free
//! gigabytes at once, and the resulting `discard` requests would stall the log's syncs for seconds.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use mpss_domain::{ProvinceId, State};
use mpss_runtime::Disk;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::file::{self, SnapshotFile};
use super::{damage, head};
use crate::errors::StartError;
use crate::stored::{LogIdRow, SnapshotHead};
use crate::supported_versions::SupportedVersions;

const PREFIX: &str = "snapshot-";
/// Name of a snapshot that is being built from the local state.
const BUILDING: &str = "building";
/// Name of the file that the next snapshot overwrites.
const SPARE: &str = "spare";
/// Minimum size of a snapshot that is kept as a spare, in bytes.
const SPARE_BYTES_MIN: u64 = 8 << 20;
/// Name prefix of a snapshot that is being received from the leader.
pub(crate) const RECEIVING: &str = "receiving-";

/// The snapshot directory.
pub(crate) struct SnapshotStore {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) supported_versions: SupportedVersions,
    current: Mutex<Option<SnapshotFile>>,
    spare: Mutex<Option<SnapshotFile>>,
    /// Serializes writing and publishing.
    writing: tokio::sync::Mutex<()>,
    /// Signalled whenever the current snapshot is replaced.
    pub(crate) published: watch::Sender<()>,
    /// Signalled when a transfer fails in a way that suggests damage to the current snapshot.
    pub(crate) send_failed: Arc<Notify>,
    /// Number of bytes of the received snapshot that have been loaded.
    pub(crate) loaded_bytes: Arc<AtomicU64>,
}

/// Returns the file name of the snapshot whose last entry is `last`.
pub(crate) fn name(last: Option<LogIdRow>) -> String {
    let last = last.unwrap_or(LogIdRow { term: 0, node: 0, index: 0 });
    format!("{PREFIX}{:016x}-{:016x}-{:016x}", last.index, last.term, last.node)
}

/// Parses the id of a snapshot's last entry from its file name. Returns `None` for other files.
pub(crate) fn parse_name(name: &str) -> Option<LogIdRow> {
    let mut numbers = name.strip_prefix(PREFIX)?.split('-').map(|hex| u64::from_str_radix(hex, 16).ok());
    let index = numbers.next()??;
    let term = numbers.next()??;
    let node = numbers.next()??;
    numbers.next().is_none().then_some(LogIdRow { term, node, index })
}

impl SnapshotStore {
    fn new(disk: Arc<dyn Disk>, supported_versions: SupportedVersions, current: Option<SnapshotFile>) -> Self {
        Self {
            disk,
            supported_versions,
            current: Mutex::new(current),
            spare: Mutex::default(),
            writing: tokio::sync::Mutex::default(),
            published: watch::Sender::new(()),
            send_failed: Arc::default(),
            loaded_bytes: Arc::default(),
        }
    }

    /// Opens the directory, removes temporary files and loads the newest snapshot.
    ///
    /// # Errors
    /// [`StartError::Damaged`] if the newest snapshot is unreadable, because the log before it may be purged.
    /// [`StartError::Foreign`] if it is of another province or an unsupported state version.
    pub(crate) async fn open(
        disk: Arc<dyn Disk>,
        province: ProvinceId,
        supported_versions: SupportedVersions,
    ) -> Result<(Self, Option<State>), StartError> {
        let io = |source| StartError::Io { context: "opening the snapshots".to_owned(), source };
        let mut names = disk.list().await.map_err(io)?;
        for leftover in names.iter().filter(|name| !name.starts_with(PREFIX)) {
            disk.remove(leftover).await.map_err(io)?;
        }
        // A killed process may not have synced the name of the newest snapshot, which replaces the older ones below.
        disk.sync_dir().await.map_err(io)?;
        names.retain(|name| name.starts_with(PREFIX));
        let Some(newest) = names.pop() else {
            return Ok((Self::new(disk, supported_versions, None), None));
        };
        let damaged = |error: io::Error| {
            if head::is_other_version(&error) {
                return StartError::Foreign(format!("{newest} cannot be used: {error}"));
            }
            StartError::Damaged { file: newest.clone(), offset: 0, reason: error.to_string() }
        };
        let snapshot = file::open(&disk, &newest, supported_versions).await.map_err(damaged)?;
        if snapshot.head.province != province {
            return Err(StartError::Foreign(format!("{newest} is of another province")));
        }
        tracing::info!(snapshot = newest, bytes = snapshot.bytes(), "loading the snapshot");
        let state = file::load(&disk, &snapshot).await.map_err(damaged)?;
        // Older snapshots are removed only now, so that an operator still has them if the newest is corrupt.
        for older in names {
            disk.remove(&older).await.map_err(io)?;
        }
        disk.sync_dir().await.map_err(io)?;
        Ok((Self::new(disk, supported_versions, Some(snapshot)), Some(state)))
    }

    /// Like [`Self::open`], but corrects flipped bits in the newest snapshot if its digest confirms the result.
    pub(crate) async fn open_correcting(
        disk: Arc<dyn Disk>,
        province: ProvinceId,
        supported_versions: SupportedVersions,
    ) -> Result<(Self, Option<State>), StartError> {
        let (file, offset, reason) = match Box::pin(Self::open(disk.clone(), province, supported_versions)).await {
            Err(StartError::Damaged { file, offset, reason }) => (file, offset, reason),
            other => return other,
        };
        let examined = damage::examine(&disk, &file, None).await;
        let Some(found) = examined.ok().filter(|found| !found.is_intact()) else {
            return Err(StartError::Damaged { file, offset, reason });
        };
        found
            .correct(&disk, &file)
            .await
            .map_err(|source| StartError::Io { context: format!("correcting {file}"), source })?;
        tracing::warn!(what = %file, "a flipped bit was corrected");
        Box::pin(Self::open(disk, province, supported_versions)).await
    }

    /// Waits until a snapshot that is being written has been published.
    pub(crate) async fn wait_until_idle(&self) {
        drop(self.writing.lock().await);
    }

    /// Returns `true` while a snapshot is being written or published.
    pub(crate) fn is_writing(&self) -> bool {
        self.writing.try_lock().is_err()
    }

    /// Returns `percent` percent of the current snapshot's size, in bytes, or 0 if there is none.
    pub(crate) fn share_of_current(&self, percent: u64) -> u64 {
        self.current.lock().as_ref().map_or(0, |current| current.bytes().saturating_mul(percent) / 100)
    }

    /// Returns the current snapshot.
    pub(crate) fn current(&self) -> Option<SnapshotFile> {
        self.current.lock().clone()
    }

    /// Returns the size of the spare, in bytes, which the next snapshot can use without more disk space.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.spare.lock().as_ref().map_or(0, |spare| spare.head.content_bytes)
    }

    /// Writes `state` as a snapshot and makes it current, unless a newer one exists.
    pub(crate) async fn build(&self, state: &State, head: SnapshotHead) -> io::Result<SnapshotFile> {
        let _writing = self.writing.lock().await;
        // Another handle to the spare means that it is still being sent to a replica or to the backup.
        let is_unused = self.spare.lock().take().is_some_and(|spare| Arc::strong_count(&spare.file) == 1);
        let built = file::write(&self.disk, if is_unused { SPARE } else { BUILDING }, state, head).await?;
        self.publish(built).await
    }

    /// Makes a received snapshot current, unless a newer one exists.
    pub(crate) async fn accept(&self, received: SnapshotFile) -> io::Result<SnapshotFile> {
        let _writing = self.writing.lock().await;
        // A received snapshot is already in this directory; one from another store is copied.
        let staged = if Arc::ptr_eq(&received.disk, &self.disk) {
            received
        } else {
            file::copy(&self.disk, RECEIVING, &received, self.supported_versions).await?
        };
        self.publish(staged).await
    }

    async fn publish(&self, staged: SnapshotFile) -> io::Result<SnapshotFile> {
        let before = self.current();
        if let Some(before) = &before {
            if before.name == staged.name {
                return Ok(staged);
            }
            // Never replace a newer snapshot with an older one: the log between them may be purged.
            if before.head.last_log_id.map(|id| id.index) > staged.head.last_log_id.map(|id| id.index) {
                self.disk.remove(&staged.name).await?;
                return Ok(before.clone());
            }
        }
        let target = name(staged.head.last_log_id);
        self.disk.rename(&staged.name, &target).await?;
        self.disk.sync_dir().await?;
        let published = SnapshotFile { name: target.clone(), ..staged };
        *self.current.lock() = Some(published.clone());
        self.published.send_replace(());
        if let Some(before) = before
            && before.name != target
            && self.disk.list().await?.contains(&before.name)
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
