//! Continuous backup of a replica. The log, the journal and the blobs each have a task, so that none waits for another.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mpss_mutants::mutant;
use mpss_runtime::{Clock, Disk};
use rangemap::RangeSet;
use tokio::sync::{Mutex, OnceCell, watch};

use super::files::{self, LogFile};
use super::manifest::Manifest;
use super::progress::BackupProgress;
use crate::blobs::dir::{self, BlobDir};
use crate::blobs::{BlobId, BlobStore};
use crate::framed_file;
use crate::journal::JournalStore;
use crate::journal::files::RecordFiles;
use crate::journal::frame::Extent;
use crate::log::store::LogStore;
use crate::raft_runtime::NodeScope;
use crate::replica_status::{ReplicaStatus, Role};
use crate::snapshot::file::{self, SnapshotFile};
use crate::snapshot::store::{self, SnapshotStore};
use crate::stored::{Identity, LogIdRow};
use crate::supported_versions::SupportedVersions;

/// Poll interval for applied entries that no caller waits for. This much is lost at worst if the whole group is lost.
const INTERVAL: Duration = Duration::from_secs(1);
/// Backoff after an error.
const BACKOFF: Duration = Duration::from_secs(10);
/// Maximum size of the entries in one write, in bytes.
const WRITE_BYTES: u64 = 8 << 20;
/// The backup waits for this many times the log growth that the replica's own snapshots wait for.
const LOG_GROWTH_FACTOR: u64 = 3;
/// Number of snapshots that are not pruned because of their age, so that a damaged one has a substitute.
const SNAPSHOTS_MIN: usize = 2;

/// Location and retention of a replica's backup.
#[derive(Clone)]
pub struct BackupOptions {
    /// Backup directory, used by this replica only and preferably on another machine.
    pub disk: Arc<dyn Disk>,
    /// Minimum interval between snapshot copies. The log and the journal are copied every second.
    pub snapshot_interval: Duration,
    /// Maximum number of snapshots to keep. Fewer are kept if they cover this number of intervals. A point before the
    /// oldest snapshot cannot be restored.
    pub snapshots_retained: usize,
}

/// The data that one task copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    /// The log and the snapshots.
    Log,
    Journal,
    Blobs,
}

/// A backup directory that is known to belong to this replica.
pub(crate) struct Target {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) records: RecordFiles,
    pub(super) blobs: BlobDir,
    pub(super) manifest: Mutex<Manifest>,
    pub(super) blob_list: Mutex<BTreeSet<BlobId>>,
    /// Held while log files or snapshots are written or removed.
    pub(super) log_lock: Mutex<()>,
}

impl Target {
    pub(super) async fn manifest(&self) -> Manifest {
        self.manifest.lock().await.clone()
    }

    /// Changes the manifest durably. Data must be durable before it is listed, and unlisted before it is removed.
    pub(super) async fn commit(&self, change: impl FnOnce(&mut Manifest) + Send) -> io::Result<()> {
        let mut current = self.manifest.lock().await;
        let mut changed = current.clone();
        change(&mut changed);
        if changed != *current {
            framed_file::write(&self.disk, files::MANIFEST, &changed).await?;
            *current = changed;
        }
        Ok(())
    }

    /// Removes the snapshots and log files that the manifest does not list.
    pub(super) async fn remove_unlisted(&self) -> io::Result<()> {
        let manifest = self.manifest().await;
        for name in self.disk.list().await? {
            if store::parse_name(&name).is_some_and(|last| !manifest.snapshots.contains_key(&last))
                || files::log_first(&name).is_some_and(|first| !manifest.logs.contains_key(&first))
            {
                self.disk.remove(&name).await?;
            }
        }
        self.disk.sync_dir().await
    }
}

/// State of the tasks that write the backup.
pub(crate) struct BackupWriter {
    pub(crate) options: BackupOptions,
    /// [`crate::ReplicaOptions::snapshot_log_percent`].
    pub(crate) snapshot_log_percent: u64,
    pub(crate) identity: Identity,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) journal_store: JournalStore,
    pub(crate) blobs: BlobStore,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) progress: Arc<parking_lot::Mutex<BackupProgress>>,
    pub(crate) target: OnceCell<Target>,
    /// The error of each task whose last round failed.
    pub(crate) failures: watch::Sender<BTreeMap<Part, String>>,
}

impl BackupWriter {
    /// Copies `part` until the replica stops.
    pub(crate) async fn run(self: Arc<Self>, part: Part) {
        let (mut snapshot_at, mut kept) = (self.clock.monotonic(), self.blobs.store().kept());
        while self.is_running() {
            let result = Box::pin(self.catch_up(part, &mut snapshot_at)).await;
            self.record_round(part, result.is_ok());
            let is_news = self.failures.send_if_modified(|failures| match &result {
                Ok(()) => failures.remove(&part).is_some(),
                Err(error) => failures.insert(part, error.to_string()).is_none(),
            });
            match &result {
                Ok(()) if is_news => tracing::info!(?part, "the backup has resumed"),
                Err(error) if is_news => tracing::error!(?part, %error, "the backup failed; retrying every 10 s"),
                _ => {}
            }
            match part {
                _ if result.is_err() => self.clock.sleep(BACKOFF).await,
                Part::Log => self.until_log_is_due().await,
                Part::Journal => self.clock.sleep(INTERVAL).await,
                // The sender lives as long as `self`.
                Part::Blobs => _ = kept.changed().await,
            }
        }
    }

    /// Waits for [`INTERVAL`], or until a caller waits for an applied entry that the backup lacks.
    async fn until_log_is_due(&self) {
        let reached = *self.progress.lock().reached.borrow();
        let mut awaited = self.progress.lock().awaited.subscribe();
        let mut status = self.status.clone();
        let is_awaited = async {
            // The status, which limits the copy, is published later than the state that the caller has read.
            awaited.wait_for(|index| *index > reached).await.is_ok()
                && status.wait_for(|status| status.applied > reached).await.is_ok()
        };
        tokio::select! {
            biased;
            true = is_awaited => {}
            () = self.clock.sleep(INTERVAL) => {}
        }
    }

    fn record_round(&self, part: Part, is_ok: bool) {
        let mut progress = self.progress.lock();
        match part {
            _ if !is_ok => progress.errors += 1,
            Part::Log => progress.log_copied_at = Some(self.clock.monotonic()),
            Part::Journal => progress.journal_copied_at = Some(self.clock.monotonic()),
            Part::Blobs => {}
        }
    }

    fn is_running(&self) -> bool {
        self.status.borrow().role != Role::Stopped
    }

    async fn catch_up(&self, part: Part, snapshot_at: &mut Duration) -> io::Result<()> {
        let target = self.target.get_or_try_init(|| self.claim()).await?;
        match part {
            Part::Log => {
                let _guard = target.log_lock.lock().await;
                self.copy_log(target).await?;
                self.rotate(target, snapshot_at).await?;
                self.complete_request(target).await
            }
            Part::Journal => self.copy_journal(target, 0..self.journal_store.end().offset).await,
            Part::Blobs => {
                let mut result = Ok(());
                for id in self.blobs.store().list().await? {
                    let is_listed = target.blob_list.lock().await.contains(&id);
                    if !is_listed {
                        // A failure of one blob does not stop the others.
                        result = result.and(self.copy_blob(target, id).await);
                    }
                }
                result
            }
        }
    }

    /// Opens the directory unless it belongs to another replica, and writes its metadata.
    async fn claim(&self) -> io::Result<Target> {
        let disk = &self.options.disk;
        let manifest = files::read_value::<Manifest>(disk, files::MANIFEST).await?;
        let owner = files::read_value::<Identity>(disk, files::IDENTITY).await?;
        let owners = [owner, manifest.as_ref().map(|manifest| manifest.identity)];
        if let Some(found) = owners.into_iter().flatten().find(|found| *found != self.identity) {
            return Err(io::Error::other(format!(
                "the directory has the backup of replica {} of province {}, or of an earlier replica with that number",
                found.node,
                found.province.code()
            )));
        }
        let manifest = match manifest {
            Some(manifest) => manifest,
            None => Manifest::infer(disk, self.identity).await?,
        };
        if owners == [None, None] && manifest.last_entry().is_some() {
            return Err(io::Error::other("the directory has a backup of an unknown replica; move its files aside"));
        }
        let blob_list: BTreeSet<BlobId> = files::read_value(disk, files::BLOB_LIST).await?.unwrap_or_default();
        let (records, blobs) = (RecordFiles::open(disk, self.identity.province)?, BlobDir::open(disk, 0).await?);
        self.journal_store.set_backup(records.clone());
        framed_file::write(disk, files::BLOB_LIST, &blob_list).await?;
        framed_file::write(disk, files::MANIFEST, &manifest).await?;
        framed_file::write(disk, files::IDENTITY, &self.identity).await?;
        let (manifest, blob_list) = (Mutex::new(manifest), Mutex::new(blob_list));
        Ok(Target { disk: disk.clone(), records, blobs, manifest, blob_list, log_lock: Mutex::new(()) })
    }

    /// Copies the applied entries. Continues from the current snapshot if the replica's log no longer has them.
    async fn copy_log(&self, target: &Target) -> io::Result<()> {
        // The initial membership entry may be absent until something has been applied.
        if self.status.borrow().applied == 0 {
            return Ok(());
        }
        let mut log = target.manifest().await.open_log();
        while let Some(purged) = self.append_applied(target, log).await? {
            let missing = io::Error::other(format!("the log no longer has entry {purged}"));
            let (last, snapshot) = self.current_snapshot().filter(|(last, _)| last.index >= purged).ok_or(missing)?;
            self.copy_snapshot(target, last, &snapshot).await?;
            log = LogFile::empty(last.index + 1);
        }
        Ok(())
    }

    /// Appends the applied entries to `log` and lists it. Returns the first entry that the replica no longer has.
    async fn append_applied(&self, target: &Target, mut log: LogFile) -> io::Result<Option<u64>> {
        let applied = self.status.borrow().applied;
        let is_complete = self.extend(&mut log, applied + 1).await?;
        target.commit(|manifest| manifest.put_log(log)).await?;
        if !is_complete {
            return Ok(Some(log.next));
        }
        self.progress.lock().reached.send_replace(log.next - 1);
        Ok(None)
    }

    /// Appends the entries before index `next` to `log`. Returns `false` if the replica lacks one or has not applied it.
    pub(super) async fn extend(&self, log: &mut LogFile, next: u64) -> io::Result<bool> {
        let end = next.min(self.status.borrow().applied + 1);
        while log.next < end {
            let entries = self.log.applied(log.next..=end - 1, WRITE_BYTES);
            if entries.first().is_none_or(|first| first.log_id.index != log.next) {
                break;
            }
            log.append(&self.options.disk, &entries).await?;
        }
        Ok(log.next >= next)
    }

    pub(super) fn current_snapshot(&self) -> Option<(LogIdRow, SnapshotFile)> {
        let snapshot = self.snapshots.current()?;
        Some((snapshot.head.last_log_id?, snapshot))
    }

    /// Copies a new snapshot if one is due, starts a new log file and prunes.
    async fn rotate(&self, target: &Target, snapshot_at: &mut Duration) -> io::Result<()> {
        let (now, manifest) = (self.clock.monotonic(), target.manifest().await);
        let (next, newest) = (manifest.open_log().next, manifest.snapshots.keys().next_back().copied());
        let log_bytes_min = self.snapshots.share_of_current(self.snapshot_log_percent * LOG_GROWTH_FACTOR);
        let log_bytes = manifest.log_bytes_since_snapshot(self.progress.lock().requested_snapshot);
        let is_due = newest.is_none()
            || (now.saturating_sub(*snapshot_at) >= self.options.snapshot_interval && log_bytes >= log_bytes_min);
        let requested = self.progress.lock().requested_entry;
        let is_requested = newest.is_some_and(|newest| newest.index < requested);
        if let Some((last, snapshot)) = self.current_snapshot()
            && (is_due || (is_requested && last.index >= requested))
            && newest < Some(last)
            && last.index < next
        {
            self.copy_snapshot_beside_log(target, last, &snapshot).await?;
            // A requested snapshot is kept in addition and replaces the previous one, so that requests can neither erase
            // the older restore points nor fill the volume.
            let (replaced, additional) = {
                let mut progress = self.progress.lock();
                let replaced = if is_due { None } else { progress.requested_snapshot.replace(last.index) };
                (replaced, progress.requested_snapshot)
            };
            if is_due {
                *snapshot_at = now;
            }
            let accepted = self.accepted_losses();
            let change = |manifest: &mut Manifest| {
                manifest.put_log(LogFile::empty(manifest.open_log().next));
                // The log replays from the oldest snapshot, which therefore only pruning may remove.
                let oldest = manifest.snapshots.keys().next().copied();
                manifest.snapshots.retain(|kept, _| Some(kept.index) != replaced || Some(*kept) == oldest);
                let has_additional = manifest.snapshots.keys().any(|kept| Some(kept.index) == additional);
                manifest.prune(self.retained(manifest) + usize::from(has_additional), &accepted);
            };
            target.commit(change).await?;
            target.remove_unlisted().await?;
        }
        Ok(())
    }

    /// Returns the number of snapshots to keep. Large ones are copied rarely, and the maximum would keep years of log.
    fn retained(&self, manifest: &Manifest) -> usize {
        let BackupOptions { snapshot_interval, snapshots_retained, .. } = self.options;
        let period_ms = u64::try_from(snapshot_interval.as_millis() * snapshots_retained as u128).unwrap_or(u64::MAX);
        let covering = manifest.snapshots_covering(self.clock.wall_ms().saturating_sub(period_ms));
        covering.max(SNAPSHOTS_MIN).min(snapshots_retained)
    }

    /// Marks the open request as served once its snapshot, the journal before that snapshot and all blobs are listed.
    async fn complete_request(&self, target: &Target) -> io::Result<()> {
        let (requested, served) = {
            let progress = self.progress.lock();
            (progress.requested_entry, progress.served_entry)
        };
        if served >= requested {
            return Ok(());
        }
        let manifest = target.manifest().await;
        let Some((last, &offset)) = manifest.snapshots.iter().next_back() else { return Ok(()) };
        let copied = &manifest.journal | &self.accepted_losses();
        let has_journal = offset == 0 || copied.get(&0).is_some_and(|range| range.end >= offset);
        if last.index >= requested && has_journal {
            let blobs = self.blobs.store().list().await?;
            let listed = target.blob_list.lock().await;
            if blobs.into_iter().all(|id| listed.contains(&id)) {
                self.progress.lock().served_entry = last.index;
            }
        }
        Ok(())
    }

    pub(super) fn accepted_losses(&self) -> RangeSet<u64> {
        let losses = self.journal_store.health().losses;
        losses.into_iter().filter(|loss| loss.is_accepted).map(|loss| loss.range.offsets).collect()
    }

    pub(super) async fn copy_snapshot(
        &self,
        target: &Target,
        last: LogIdRow,
        snapshot: &SnapshotFile,
    ) -> io::Result<()> {
        write_snapshot(target.disk.clone(), last, snapshot.clone(), self.snapshots.supported_versions).await?;
        self.list_snapshot(target, last, snapshot).await
    }

    /// Like [`Self::copy_snapshot`], but keeps copying the log, because a large snapshot takes minutes.
    async fn copy_snapshot_beside_log(
        &self,
        target: &Target,
        last: LogIdRow,
        snapshot: &SnapshotFile,
    ) -> io::Result<()> {
        let work = write_snapshot(target.disk.clone(), last, snapshot.clone(), self.snapshots.supported_versions);
        let mut writing = Box::pin(self.scope.on_dedicated("backup snapshot", work));
        let mut is_current = true;
        let written = loop {
            tokio::select! {
                biased;
                written = &mut writing => break written,
                () = self.until_log_is_due(), if is_current => {}
                () = self.clock.sleep(INTERVAL), if !is_current => {}
            }
            // The next round reports an error. Returning now would leave the copy running.
            let log = target.manifest().await.open_log();
            is_current = matches!(self.append_applied(target, log).await, Ok(None));
            if is_current {
                self.record_round(Part::Log, true);
            }
        };
        written.unwrap_or_else(|| Err(io::Error::other("this replica is ending")))?;
        self.list_snapshot(target, last, snapshot).await
    }

    async fn list_snapshot(&self, target: &Target, last: LogIdRow, snapshot: &SnapshotFile) -> io::Result<()> {
        let change = |manifest: &mut Manifest| {
            manifest.snapshots.insert(last, snapshot.head.journal_offset);
            manifest.copied_at_ms.insert(last, self.clock.wall_ms());
        };
        target.commit(change).await
    }

    /// Copies the records in `range` that the backup lacks and the replica has.
    pub(super) async fn copy_journal(&self, target: &Target, range: Range<u64>) -> io::Result<()> {
        mutant!(JournalNotCopied, return Ok(()));
        let mut skipped = target.manifest().await.journal;
        skipped.extend(self.journal_store.gaps());
        let (wanted, mut writer) = (skipped.gaps(&range).collect::<Vec<_>>(), target.records.writer());
        for mut rest in wanted {
            while rest.start < rest.end.min(self.journal_store.end().offset) && self.is_running() {
                let scan = self.journal_store.scan(rest.clone())?;
                let extents = Extent::join(&scan.frames);
                writer.write(&extents).await?;
                writer.sync().await?;
                let change = |manifest: &mut Manifest| {
                    manifest.journal.extend(extents.iter().map(Extent::range));
                    manifest.journal_sum.add(&scan.frames);
                };
                target.commit(change).await?;
                rest.start = scan.end;
            }
        }
        Ok(())
    }

    pub(super) async fn copy_blob(&self, target: &Target, id: BlobId) -> io::Result<()> {
        let blob = self.blobs.open(id).await.map_err(io::Error::other)?;
        if !target.blobs.copy_in(id, &blob).await.map_err(io::Error::other)? {
            return Err(io::Error::other(format!("the replica's blob {} is damaged", dir::name(id))));
        }
        let mut current = target.blob_list.lock().await;
        let mut changed = current.clone();
        changed.insert(id);
        framed_file::write(&target.disk, files::BLOB_LIST, &changed).await?;
        *current = changed;
        Ok(())
    }
}

/// Writes and verifies a copy of `snapshot` on `disk`, without listing it. Blocks.
async fn write_snapshot(
    disk: Arc<dyn Disk>,
    last: LogIdRow,
    snapshot: SnapshotFile,
    supported_versions: SupportedVersions,
) -> io::Result<()> {
    let copied = file::copy(&disk, files::UNFINISHED, &snapshot, supported_versions).await?;
    file::verify(&disk, &copied).await?;
    disk.rename(files::UNFINISHED, &store::name(Some(last))).await?;
    disk.sync_dir().await
}
