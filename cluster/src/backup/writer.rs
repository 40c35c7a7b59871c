//! Continuous backup of a replica: copies the log as it is applied, and periodically a snapshot with the journal up to
//! it.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use tokio::sync::watch;

use super::BackupOptions;
use super::files::{self, LogFile, LogReader};
use crate::bulk_file::BulkFile;
use crate::framed_file;
use crate::journal::JournalStore;
use crate::log::store::LogStore;
use crate::replica_status::{ReplicaStatus, Role};
use crate::snapshot::file::{self, SnapshotFile};
use crate::snapshot::store::{self, SnapshotStore};
use crate::stored::{Identity, JournalPart};

/// Poll interval for applied entries. This much is lost at worst if the whole group is lost.
const INTERVAL: Duration = Duration::from_secs(1);
/// Backoff after an error.
const BACKOFF: Duration = Duration::from_secs(10);
/// Maximum size of the entries in one write, in bytes.
const WRITE_BYTES: u64 = 8 << 20;
/// Target size of the journal rows in one part, in bytes.
const JOURNAL_BYTES: usize = 512 << 10;
/// Size at which a journal file is closed, in bytes. Each file is read into memory whole.
const JOURNAL_FILE_BYTES: u64 = 64 << 20;

/// Background task that writes the backup.
pub(crate) struct BackupWriter {
    pub(crate) options: BackupOptions,
    pub(crate) identity: Identity,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) journal_store: JournalStore,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    /// Index of the last entry in the backup.
    pub(crate) reached: watch::Sender<u64>,
}

/// The log file that is being appended to, and the index of its next entry.
struct OpenLog {
    file: LogFile,
    next: u64,
    snapshot_at: Duration,
}

impl BackupWriter {
    /// Runs until the replica stops.
    pub(crate) async fn run(self) {
        let mut open = None;
        let mut is_behind = false;
        while self.status.borrow().role != Role::Stopped {
            let result = self.catch_up(&mut open).await;
            if let Err(error) = &result {
                open = None;
                if !is_behind {
                    tracing::error!(%error, "the backup failed; retrying every 10 s");
                }
            } else if is_behind {
                tracing::info!("the backup has resumed");
            }
            is_behind = result.is_err();
            self.clock.sleep(if is_behind { BACKOFF } else { INTERVAL }).await;
        }
    }

    async fn catch_up(&self, open: &mut Option<OpenLog>) -> io::Result<()> {
        if open.is_none() {
            *open = Some(self.begin().await?);
        }
        let open = open.as_mut().expect("just opened");
        let now = self.clock.monotonic();
        if now.saturating_sub(open.snapshot_at) >= self.options.snapshot_interval
            && let Some(snapshot) = self.snapshots.current()
            && self.newest_snapshot().await? < snapshot.head.last_log_id.map(|last| last.index)
        {
            open.snapshot_at = now;
            self.copy(&snapshot).await?;
            open.file = LogFile::create(&self.options.disk, open.next).await?;
            self.prune().await?;
        }
        let applied = self.status.borrow().applied;
        // The initial membership entry may be absent until something has been applied.
        while applied > 0 && open.next <= applied {
            let entries = self.log.applied(open.next..=applied, WRITE_BYTES);
            if entries.first().is_none_or(|first| first.log_id.index != open.next) {
                return Err(io::Error::other(format!("the log no longer has entry {}", open.next)));
            }
            open.file.append(&entries).await?;
            open.next += entries.len() as u64;
            self.reached.send_replace(open.next - 1);
        }
        Ok(())
    }

    /// Resumes at the end of the backup, or starts from the current snapshot.
    async fn begin(&self) -> io::Result<OpenLog> {
        let disk = &self.options.disk;
        match framed_file::read::<Identity>(disk, files::IDENTITY).await.map_err(io::Error::other)? {
            Some(found) if found != self.identity => {
                return Err(io::Error::other(format!(
                    "the directory has the backup of replica {} of province {}, or of an earlier replica with that number",
                    found.node,
                    found.province.code()
                )));
            }
            Some(_) => {}
            None => framed_file::write(disk, files::IDENTITY, &self.identity).await?,
        }
        let snapshot_at = self.clock.monotonic();
        let first = self.log.first_index();
        if let Some(last) = self.logs().await?.last() {
            let mut read = LogReader::open(disk, *last).await?;
            let mut next = *last;
            while let Some(record) = read.next().await? {
                next = record.header.index + 1;
            }
            if first.is_some_and(|first| first <= next) {
                return Ok(OpenLog { file: LogFile::reopen(disk, &read).await?, next, snapshot_at });
            }
        }
        let next = match self.snapshots.current() {
            Some(snapshot) => {
                self.copy(&snapshot).await?;
                snapshot.head.last_log_id.map_or(0, |last| last.index + 1)
            }
            None if first.is_none_or(|first| first == 0) => 0,
            None => return Err(io::Error::other("there is no snapshot yet")),
        };
        Ok(OpenLog { file: LogFile::create(disk, next).await?, next, snapshot_at })
    }

    async fn logs(&self) -> io::Result<Vec<u64>> {
        Ok(self.options.disk.list().await?.iter().filter_map(|name| files::log_first(name)).collect())
    }

    async fn newest_snapshot(&self) -> io::Result<Option<u64>> {
        let names = self.options.disk.list().await?;
        Ok(names.iter().filter_map(|name| store::parse_name(name)).map(|last| last.index).max())
    }

    /// Copies a snapshot, and the journal up to it.
    async fn copy(&self, snapshot: &SnapshotFile) -> io::Result<()> {
        let disk = &self.options.disk;
        let upto = snapshot.head.last_log_id.map_or(0, |last| last.index);
        self.copy_journal(upto).await?;
        let copied = file::copy(disk, files::UNFINISHED, snapshot, self.snapshots.supported_versions).await?;
        file::verify(disk, &copied).await?;
        disk.rename(files::UNFINISHED, &snapshot.name).await?;
        disk.sync_dir().await
    }

    /// Copies the journal ranges that the backup lacks and this replica has. A new replica may have gaps for a long
    /// time.
    async fn copy_journal(&self, upto: u64) -> io::Result<()> {
        let names = self.options.disk.list().await?;
        for (mut after, upto) in files::holes(names.iter().filter_map(|name| files::journal_range(name)), 0, upto) {
            while let Some(copied) = self.copy_journal_file(after, upto).await? {
                after = copied;
            }
        }
        Ok(())
    }

    /// Writes one gapless file and returns the index of its last entry, or `None` if the range has nothing to copy.
    async fn copy_journal_file(&self, after: u64, upto: u64) -> io::Result<Option<u64>> {
        let read = |after| self.journal_store.part(after, upto, JOURNAL_BYTES).map_err(io::Error::other);
        let (begin, mut to, mut rows) = read(after)?;
        if begin >= to {
            return Ok(None);
        }
        let disk = &self.options.disk;
        let file = BulkFile::of(disk.open(files::UNFINISHED).await?);
        file.set_len(0).await?;
        let (mut from, mut end, mut offset) = (begin, begin, 0);
        while from == end && from < to && offset < JOURNAL_FILE_BYTES {
            let stored = rows.into_iter().map(|row| (row.key.number(), row.value.to_vec())).collect();
            let part = framed_file::frame(&JournalPart { after: from, upto: to, rows: stored });
            file.write_at(offset, &part).await?;
            (offset, end) = (offset + part.len() as u64, to);
            (from, to, rows) = read(end)?;
        }
        file.sync().await?;
        disk.rename(files::UNFINISHED, &files::journal_name(begin, end)).await?;
        disk.sync_dir().await?;
        Ok(Some(end))
    }

    /// Removes the oldest snapshots beyond `snapshots_retained`, and the log files that precede the remaining ones.
    async fn prune(&self) -> io::Result<()> {
        let disk = &self.options.disk;
        let names = disk.list().await?;
        let mut snapshots: Vec<_> =
            names.iter().filter_map(|name| Some((store::parse_name(name)?.index, name))).collect();
        snapshots.sort_unstable();
        let surplus = snapshots.len().saturating_sub(self.options.snapshots_retained.max(1));
        let Some((oldest, _)) = snapshots.get(surplus).filter(|_| snapshots.len() >= self.options.snapshots_retained)
        else {
            return Ok(());
        };
        for (_, name) in &snapshots[..surplus] {
            disk.remove(name).await?;
        }
        for neighbours in self.logs().await?.windows(2) {
            if neighbours[1] <= oldest + 1 {
                disk.remove(&files::log_name(neighbours[0])).await?;
            }
        }
        disk.sync_dir().await
    }
}
