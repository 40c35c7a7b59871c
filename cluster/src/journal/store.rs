//! The journal of a running replica: its record files, its index and its gaps.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use mpss_domain::ProvinceId;
use mpss_mutants::mutant;
use mpss_runtime::{Clock, Disk};
use parking_lot::Mutex;
use rangemap::RangeSet;
use tokio::sync::watch;

use super::files::{RecordFiles, file_name};
use super::frame::{Extent, Frame};
use super::health::{JournalHealth, JournalLoss, JournalRange};
use super::index::{Index, IndexEntries};
use super::progress::{JournalEnd, Progress, bytes_in, covers};
use super::reader::Scan;
use super::tree::{self, Tree};
use crate::codec::CodecError;

/// An error from reading the journal.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// A file cannot be opened, or an intact record cannot be decoded.
    #[error("the journal cannot be read: {0}")]
    Io(#[from] io::Error),
    /// A record is not written yet, or is being repaired. [`JournalStore::watch`] signals when to read again.
    #[error("a record is not in this replica's journal yet")]
    Missing,
    /// A record is in a confirmed or accepted loss; see [`JournalStore::health`].
    #[error("a record of the journal is lost on every replica")]
    Lost,
}

impl From<CodecError> for JournalError {
    fn from(error: CodecError) -> Self {
        Self::Io(io::Error::other(error))
    }
}

/// The prospects of a gap, from settled to open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum GapKind {
    Accepted,
    Lost,
    Missing,
}

impl GapKind {
    pub(super) fn error(self) -> JournalError {
        if self == Self::Missing { JournalError::Missing } else { JournalError::Lost }
    }
}

/// A consistent view of the journal. A read uses one view throughout, and ignores records beyond its end.
#[derive(Clone)]
pub(super) struct View {
    pub(super) index: Arc<Index>,
    pub(super) progress: Progress,
    /// The losses that the filler reported last.
    pub(super) losses: Vec<JournalLoss>,
    /// Offsets of the confirmed losses among them.
    pub(super) lost: RangeSet<u64>,
    /// Offsets of the losses that operators have accepted.
    pub(super) accepted: RangeSet<u64>,
}

impl View {
    pub(super) fn kind_of(&self, gap: &Range<u64>) -> GapKind {
        let kind = |part| if covers(&self.lost, &part) { GapKind::Lost } else { GapKind::Missing };
        self.accepted.gaps(gap).map(kind).max().unwrap_or(GapKind::Accepted)
    }

    /// Returns the least settled kind of the unindexed gaps that overlap `range`.
    pub(super) fn unindexed_in(&self, range: Range<u64>) -> Option<GapKind> {
        self.progress.unindexed.overlapping(range).map(|gap| self.kind_of(gap)).max()
    }
}

/// The journal of one replica. Cheap to clone; reads block.
#[derive(Clone)]
pub struct JournalStore {
    inner: Arc<Inner>,
}

struct Inner {
    disk: Arc<dyn Disk>,
    files: RecordFiles,
    applied_before_start: u64,
    backup: OnceLock<RecordFiles>,
    view: Mutex<Arc<View>>,
    changed: watch::Sender<u64>,
    records_read: AtomicU64,
}

impl std::fmt::Debug for JournalStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JournalStore").field("end", &self.end()).finish_non_exhaustive()
    }
}

impl JournalStore {
    /// Opens the journal of the data directory `disk` as of the current snapshot, which ends at `end`. Later records
    /// may not have been synced; the log replay writes them again. Changes no record file.
    pub(crate) async fn open(
        disk: &Arc<dyn Disk>,
        clock: &dyn Clock,
        province: ProvinceId,
        end: JournalEnd,
    ) -> io::Result<Self> {
        let files = RecordFiles::open(disk, province)?;
        let applied_before_start = files.synced().await.map_or(0, |synced| synced.entry);
        let opened = Tree::open(disk.as_ref(), clock).await.map(Index::new);
        let (mut progress, index) = match opened.and_then(|index| Ok((index.progress()?, index))) {
            Err(error) if tree::is_corruption(&error) => {
                tracing::warn!(%error, "the journal's index is damaged; rebuilding it from the record files");
                (Progress::default(), Index::new(Tree::create(disk.as_ref())?))
            }
            opened => opened?,
        };
        mutant!(JournalIndexNotRebuilt, progress.end = end);
        progress.move_end(end);
        let (losses, lost, accepted) = Default::default();
        let view = Mutex::new(Arc::new(View { index: Arc::new(index), progress, losses, lost, accepted }));
        let changed = watch::Sender::new(end.entry);
        Ok(Self {
            inner: Arc::new(Inner {
                disk: disk.clone(),
                files,
                applied_before_start,
                backup: OnceLock::new(),
                view,
                changed,
                records_read: AtomicU64::new(0),
            }),
        })
    }

    /// Returns the index of the last log entry that the journal has processed.
    #[must_use]
    pub fn cursor(&self) -> u64 {
        self.end().entry
    }

    /// Returns the number of records that reads have decoded since the start.
    #[must_use]
    pub fn records_read(&self) -> u64 {
        self.inner.records_read.load(Ordering::Relaxed)
    }

    pub(super) fn count_read(&self, records: usize) {
        self.inner.records_read.fetch_add(records as u64, Ordering::Relaxed);
    }

    /// Returns the ranges of offsets that are known to be unreadable, including losses.
    #[must_use]
    pub fn gaps(&self) -> Vec<Range<u64>> {
        self.view().progress.gaps.iter().cloned().collect()
    }

    /// Returns the size of the journal and what is missing from it.
    #[must_use]
    pub fn health(&self) -> JournalHealth {
        let view = self.view();
        let (gaps, settled) = (&view.progress.gaps, &view.lost | &view.accepted);
        let current = |loss: &JournalLoss| JournalLoss {
            is_accepted: covers(&view.accepted, &loss.range.offsets),
            ..loss.clone()
        };
        JournalHealth {
            bytes: view.progress.end.offset,
            missing_bytes: bytes_in(gaps.iter().flat_map(|gap| settled.gaps(gap))),
            losses: view.losses.iter().filter(|loss| gaps.overlaps(&loss.range.offsets)).map(current).collect(),
        }
    }

    /// Returns a receiver that holds the cursor, and is notified when the cursor, a gap or a loss changes.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.inner.changed.subscribe()
    }

    pub(crate) fn end(&self) -> JournalEnd {
        self.view().progress.end
    }

    /// Returns the highest log index that an earlier process is known to have applied, which is therefore committed.
    pub(crate) fn applied_before_start(&self) -> u64 {
        self.inner.applied_before_start
    }

    /// Lets the filler also copy records from this replica's own backup.
    pub(crate) fn set_backup(&self, files: RecordFiles) {
        let _ = self.inner.backup.set(files);
    }

    pub(super) fn backup(&self) -> Option<&RecordFiles> {
        self.inner.backup.get()
    }

    pub(super) fn disk(&self) -> &dyn Disk {
        self.inner.disk.as_ref()
    }

    pub(super) fn files(&self) -> &RecordFiles {
        &self.inner.files
    }

    pub(super) fn view(&self) -> Arc<View> {
        self.inner.view.lock().clone()
    }

    pub(super) fn update(&self, change: impl FnOnce(&mut View)) {
        let entry = {
            let mut view = self.inner.view.lock();
            change(Arc::make_mut(&mut view));
            view.progress.end.entry
        };
        // Sent after unlocking, because a receiver may read the view while it borrows the channel.
        self.inner.changed.send_modify(|cursor| *cursor = entry.max(*cursor));
    }

    /// Reads the first part of `range` from the record files, up to the end of the journal, and has any damage
    /// repaired. `range` must start and end at frame boundaries. Needs no index.
    pub(crate) fn scan(&self, range: Range<u64>) -> io::Result<Scan> {
        let scan = self.files().scan(range.start..range.end.min(self.end().offset))?;
        scan.damaged.iter().for_each(|range| self.note_damage(range));
        Ok(scan)
    }

    /// Turns `range` into a gap. The bytes stay in the file until the filler has a verified copy to write over them.
    pub(super) fn note_damage(&self, range: &Range<u64>) {
        if !covers(&self.view().progress.gaps, range) {
            tracing::warn!(offsets = ?range, file = file_name(range.start), "records of the journal are damaged");
            self.update(|view| view.progress.gaps.insert(range.clone()));
        }
    }

    /// Durably notes that `gap` is reported as a loss, unless the loss is accepted.
    pub(super) fn note_reported(&self, gap: &Range<u64>) -> io::Result<()> {
        let view = self.view();
        if covers(&view.progress.reported, gap) || covers(&view.accepted, gap) {
            return Ok(());
        }
        self.update(|view| view.progress.reported.insert(gap.clone()));
        self.save_index()
    }

    /// Reports the losses of the previous process as unconfirmed, until the replicas `unanswered` are asked again.
    pub(super) fn recall_losses(&self, unanswered: &[u64], since_ms: u64) {
        let loss = |gap: &Range<u64>| JournalLoss {
            range: JournalRange::describe(self.files(), gap.clone()),
            unanswered: unanswered.to_vec(),
            is_accepted: false,
            since_ms,
        };
        let losses: Vec<JournalLoss> = self.view().progress.reported.iter().map(loss).collect();
        self.update(|view| view.losses = losses);
    }

    /// Runs `work` on the index of `view`. Returns `None`, and has the index rebuilt, if it is corrupt.
    pub(super) fn with_index<R>(
        &self,
        view: &View,
        work: impl FnOnce(&Index) -> io::Result<R>,
    ) -> io::Result<Option<R>> {
        if view.index.is_corrupt.load(Ordering::Relaxed) {
            return Ok(None);
        }
        match work(&view.index) {
            Err(error) if tree::is_corruption(&error) => {
                tracing::warn!(%error, "the journal's index is damaged; rebuilding it from the record files");
                view.index.is_corrupt.store(true, Ordering::Relaxed);
                self.update(|_| {});
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Replaces the index with an empty one. The filler rebuilds it while the replica runs.
    ///
    /// # Errors
    /// Fails if the new index cannot be created.
    pub fn discard_index(&self) -> io::Result<()> {
        self.view().index.is_corrupt.store(true, Ordering::Relaxed);
        let index = Arc::new(Index::new(Tree::create(self.inner.disk.as_ref())?));
        self.update(|view| {
            let end = std::mem::take(&mut view.progress).end;
            view.progress.move_end(end);
            view.index = index;
        });
        Ok(())
    }

    /// Makes the index and the list of gaps durable.
    pub(super) fn save_index(&self) -> io::Result<()> {
        let view = self.view();
        self.with_index(&view, |index| index.save(&view.progress)).map(drop)
    }

    /// Stores those of `frames` that are in a gap, and returns the ranges among them that had been found damaged.
    /// `is_in_place` says that the frames were read from this journal's own files.
    pub(super) async fn fill(&self, mut frames: Vec<Frame>, is_in_place: bool) -> io::Result<RangeSet<u64>> {
        let view = self.view();
        frames.retain(|frame| covers(&view.progress.gaps, &(frame.offset..frame.end())));
        let (mut entries, mut repaired) = (IndexEntries::default(), RangeSet::new());
        let Some(first) = frames.first() else { return Ok(repaired) };
        for frame in &frames {
            if view.progress.unindexed.contains(&frame.offset) {
                entries.add_frame(frame, self.files().cipher())?;
            } else {
                repaired.insert(frame.offset..frame.end());
            }
        }
        let (mut writer, extents) = (self.files().writer(), Extent::join(&frames));
        if is_in_place {
            writer.adopt(first.offset)?;
        } else {
            writer.write(&extents).await?;
        }
        writer.sync().await?;
        if self.with_index(&view, |index| index.insert(entries))?.is_some() {
            self.update(|view| extents.iter().for_each(|extent| view.progress.close(extent.range())));
        }
        Ok(repaired)
    }
}
