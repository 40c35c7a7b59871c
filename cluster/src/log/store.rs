//! Implementation of openraft's log storage interface.

use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::Disk;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{mpsc, oneshot};

use super::memory::LogMemory;
use super::recovery::{self, SegmentRow};
use super::segment::{self, ActiveSegment};
use super::vote_file::VoteFile;
use super::writer::{self, Item, Position, Spares, Writer};
use super::{base_segment, newest_segment, suspect_mark};
use crate::errors::StartError;
use crate::fatal::Fatal;
use crate::raft_runtime::{NodeScope, Thread};
use crate::stored::{SegmentStart, SuspectMark, VoteRow};
use crate::types::{RaftEntry, RaftLogId, RaftMembership, RaftVote, Types};

/// Capacity of the writer's queue, in items.
const QUEUE_ITEMS_MAX: usize = 4_096;
/// Maximum size of the entries in one replication message, in bytes. A single larger entry is still sent.
pub(crate) const REPLICATE_BYTES_MAX: u64 = 2 << 20;

/// Handle to the Raft log. Cheap to clone; clones share the log.
#[derive(Clone)]
pub(crate) struct LogStore {
    memory: Arc<RwLock<LogMemory>>,
    queue: mpsc::Sender<Item>,
    failed: Arc<AtomicBool>,
}

/// A recovered log whose writer has not started yet.
pub(crate) struct OpenedLog {
    pub(crate) store: LogStore,
    pub(crate) suspect_log: Option<SuspectMark>,
    pub(crate) writer: Writer,
    queue: mpsc::Receiver<Item>,
    spare_requests: mpsc::Receiver<()>,
}

impl LogStore {
    /// Recovers the log in `disk` and prepares its writer.
    ///
    /// # Errors
    /// [`StartError`] if the disk fails or the log is corrupt.
    pub(crate) async fn open(disk: Arc<dyn Disk>, segment_bytes: u64, fatal: Fatal) -> Result<OpenedLog, StartError> {
        let io = |source| StartError::Io { context: "opening the log".to_owned(), source };
        // A killed process may not have synced the name of the newest segment or of the suspect mark.
        disk.sync_dir().await.map_err(io)?;
        let (votes, vote) = VoteFile::open(&disk).await?;
        let mut recovered = recovery::recover(&disk).await?;
        newest_segment::check(&disk, recovered.segments.last().map_or(0, |row| row.epoch)).await?;
        let mut suspect_log = suspect_mark::read(&disk).await?;
        if let Some(torn) = recovered.torn.take()
            && vote.is_some()
            && suspect_log.is_none()
            && !is_planted(Mutant::TornTailTruncated)
        {
            // A replica that never voted never acknowledged an entry, so its torn tail is harmless.
            tracing::warn!(segment = torn.segment, offset = torn.offset, "the last batch of the log is bad");
            suspect_mark::set(&disk, &torn).await.map_err(io)?;
            suspect_log = Some(torn);
        }
        for what in &recovered.corrected {
            tracing::warn!(%what, "a flipped bit was corrected");
        }
        recovered.memory.vote = vote.map(Into::into);
        let spares = Arc::new(Mutex::new(Spares::new(std::mem::take(&mut recovered.spares))));
        let mut segments = std::collections::VecDeque::from(recovered.segments);
        let last_epoch = segments.back().map_or(0, |row| row.epoch);
        let start = SegmentStart {
            purged: recovered.memory.purged.map(Into::into),
            committed: recovered.memory.committed.map(Into::into),
        };
        let mut next_sequence = recovered.next_sequence;
        let active = match recovered.offset {
            Some(offset) => {
                let file = disk.open(&segment::segment_name(last_epoch)).await.map_err(io)?;
                // Writes of a crashed process may be only in the page cache; they are relied on from here on.
                file.sync().await.map_err(io)?;
                let size = file.len().await.map_err(io)?;
                ActiveSegment { epoch: last_epoch, file, offset, size }
            }
            None => {
                if last_epoch > 0 {
                    let file = disk.open(&segment::segment_name(last_epoch)).await.map_err(io)?;
                    file.sync().await.map_err(io)?;
                }
                let durable = next_sequence - 1;
                let at = Position { epoch: last_epoch + 1, sequence: next_sequence, durable };
                let active = writer::begin(&disk, &spares, segment_bytes, at, &start).await.map_err(io)?;
                next_sequence += 1;
                segments.push_back(SegmentRow::new(&active));
                active
            }
        };
        newest_segment::note(&disk, active.epoch).await.map_err(io)?;
        base_segment::remove_replaced(&disk, segments[0].epoch).await.map_err(io)?;
        let (queue, items) = mpsc::channel(QUEUE_ITEMS_MAX);
        let (make_spare, spare_requests) = mpsc::channel(1);
        let failed = Arc::new(AtomicBool::new(false));
        let writer = Writer {
            disk,
            segment_bytes,
            votes,
            vote,
            active,
            segments,
            spares,
            make_spare,
            next_sequence,
            durable: next_sequence - 1,
            purged: recovered.memory.purged,
            committed: recovered.memory.committed,
            committed_pending: false,
            failed: failed.clone(),
            fatal,
            sync_times: None,
        };
        let store = Self { memory: Arc::new(RwLock::new(recovered.memory)), queue, failed };
        Ok(OpenedLog { store, suspect_log, writer, queue: items, spare_requests })
    }

    async fn send(&self, item: Item) -> io::Result<()> {
        self.queue.send(item).await.map_err(|_| io::Error::other("the log has stopped"))
    }

    /// Changes the log in memory and queues the resulting item in one step, so that the memory always equals the
    /// result of the queued items.
    async fn change(&self, change: impl FnOnce(&mut LogMemory) -> Item + Send) -> io::Result<()> {
        let permit = self.queue.reserve().await.map_err(|_| io::Error::other("the log has stopped"))?;
        let mut memory = self.memory.write();
        permit.send(change(&mut memory));
        Ok(())
    }

    /// Returns the segments in use, oldest first; none if the log has stopped.
    pub(crate) async fn segments(&self) -> Vec<SegmentRow> {
        let (done, listed) = oneshot::channel();
        let _ = self.send(Item::Segments { done }).await;
        listed.await.unwrap_or_default()
    }

    /// Replaces all segments with the entries in memory.
    pub(crate) async fn rewrite(&self) -> io::Result<()> {
        let (done, rewritten) = oneshot::channel();
        self.change(|memory| Item::Rewrite { log: Box::new(memory.clone()), done }).await?;
        rewritten.await.map_err(|_| io::Error::other("the log has stopped"))?
    }

    /// Rewrites the vote and the epoch of the newest segment if they are damaged, and returns `true` if one was.
    pub(crate) async fn repair_metadata(&self) -> io::Result<bool> {
        let (done, repaired) = oneshot::channel();
        self.send(Item::RepairMetadata { done }).await?;
        repaired.await.map_err(|_| io::Error::other("the log has stopped"))?
    }

    /// Returns the id of the last purged entry.
    pub(crate) fn last_purged(&self) -> Option<RaftLogId> {
        self.memory.read().purged
    }

    /// Waits until everything written so far is durable.
    pub(crate) async fn flush(&self) -> io::Result<()> {
        let (done, flushed) = oneshot::channel();
        self.send(Item::Flush { done }).await?;
        flushed.await.map_err(|_| io::Error::other("the log has stopped"))?
    }

    /// Waits until the write in progress has ended. Unlike [`Self::flush`], it causes no I/O.
    pub(crate) async fn ping(&self) {
        let (done, received) = oneshot::channel();
        let _ = self.send(Item::Ping { done }).await;
        let _ = received.await;
    }

    /// Stops the writer and waits for it to finish.
    pub(crate) async fn close(&self) {
        let (done, closed) = oneshot::channel();
        if self.send(Item::Close { done }).await.is_ok() {
            let _ = closed.await;
        }
    }

    /// Returns the membership of the last membership entry.
    pub(crate) fn last_membership(&self) -> Option<RaftMembership> {
        self.memory.read().last_membership()
    }

    /// Returns the highest index that can be purged while keeping the newest `bytes` of entries.
    pub(crate) fn index_before_newest(&self, bytes: u64) -> Option<u64> {
        self.memory.read().index_before_newest(bytes)
    }

    /// Returns the index of the entry with which the oldest entries exceed `bytes`.
    pub(crate) fn index_after_oldest(&self, bytes: u64) -> Option<u64> {
        self.memory.read().index_after_oldest(bytes)
    }

    /// Returns the approximate size of the entries in memory, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.memory.read().bytes()
    }

    /// Returns the entries in `range`, which must be applied, limited to `bytes_max` but at least one.
    pub(crate) fn applied(&self, range: std::ops::RangeInclusive<u64>, bytes_max: u64) -> Vec<RaftEntry> {
        self.memory.read().range(range, bytes_max)
    }

    /// Returns the index of the oldest entry that is not purged.
    pub(crate) fn first_index(&self) -> Option<u64> {
        self.memory.read().first_index()
    }

    /// Returns the id of the last entry, which may not be durable yet.
    pub(crate) fn last_log_id(&self) -> Option<RaftLogId> {
        self.memory.read().last_log_id()
    }

    /// Returns the last saved vote.
    pub(crate) fn vote(&self) -> Option<RaftVote> {
        self.memory.read().vote
    }

    /// Returns `true` if the log holds entries from a leader but the vote is missing.
    pub(crate) fn has_lost_vote(&self) -> bool {
        let memory = self.memory.read();
        memory.vote.is_none() && memory.last_log_id().is_some_and(|last| last.leader_id.term > 0)
    }

    /// Returns `true` if the log has never had an entry or a vote.
    pub(crate) fn is_pristine(&self) -> bool {
        let memory = self.memory.read();
        memory.last_log_id().is_none() && memory.vote.is_none()
    }
}

impl OpenedLog {
    /// Marks the log as suspect, and returns `true`, if it ends before entry `applied`. Zeros that replace whole writes
    /// look like a clean end. A crash can have the same result, because an entry may be applied before it is synced.
    pub(crate) async fn suspect_if_before(&mut self, applied: u64) -> io::Result<bool> {
        let last = self.store.last_log_id();
        let is_short = last.map_or(0, |last| last.index) < applied && !is_planted(Mutant::TornTailTruncated);
        if is_short && self.suspect_log.is_none() {
            let (segment, offset) = (segment::segment_name(self.writer.active.epoch), self.writer.active.offset);
            tracing::warn!(segment, offset, applied, "the log ends before an entry that was applied");
            let mark = SuspectMark { segment, offset, last_log_id: last.map(Into::into) };
            suspect_mark::set(&self.writer.disk, &mark).await?;
            self.suspect_log = Some(mark);
        }
        Ok(is_short)
    }

    /// Starts the writer tasks.
    pub(crate) fn start(self, scope: &Arc<NodeScope>) -> LogStore {
        let (disk, spares) = (self.writer.disk.clone(), self.writer.spares.clone());
        let spare_task = writer::make_spares(disk, spares, self.writer.segment_bytes, self.spare_requests);
        // Both end by themselves once the log is closed.
        scope.essential("log spares", Thread::Own, spare_task).detach();
        scope.essential("log writer", Thread::Own, self.writer.run(self.queue)).detach();
        self.store
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        Ok(self.memory.read().range(range, u64::MAX))
    }

    async fn read_vote(&mut self) -> Result<Option<RaftVote>, io::Error> {
        Ok(self.vote())
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<RaftEntry>, io::Error> {
        Ok(self.memory.read().range(start..end, REPLICATE_BYTES_MAX))
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, io::Error> {
        let memory = self.memory.read();
        Ok(LogState { last_purged_log_id: memory.purged, last_log_id: memory.last_log_id() })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> Result<(), io::Error> {
        let (done, saved) = oneshot::channel();
        self.send(Item::Vote { vote: VoteRow::from(vote), done }).await?;
        saved.await.map_err(|_| io::Error::other("the log has stopped"))??;
        self.memory.write().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> Result<(), io::Error> {
        if let Some(upto) = committed {
            self.memory.write().committed = Some(upto);
            self.send(Item::Committed { upto }).await?;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<RaftLogId>, io::Error> {
        Ok(self.memory.read().committed)
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        if self.failed.load(Ordering::Acquire) {
            return Err(io::Error::other("the log has failed before"));
        }
        let entries: Vec<RaftEntry> = entries.into_iter().collect();
        // The entries are readable on return and durable when the callback fires.
        self.change(move |memory| {
            for entry in &entries {
                memory.push(entry.clone());
            }
            Item::Append { entries, done: callback }
        })
        .await
    }

    async fn truncate_after(&mut self, last_log_id: Option<RaftLogId>) -> Result<(), io::Error> {
        let index = last_log_id.map_or(0, |last| last.index + 1);
        self.change(move |memory| {
            memory.truncate_from(index);
            Item::Truncate { index }
        })
        .await
    }

    async fn purge(&mut self, upto: RaftLogId) -> Result<(), io::Error> {
        self.change(move |memory| {
            memory.purge(upto);
            Item::Purge { upto }
        })
        .await
    }
}
