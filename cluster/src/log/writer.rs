//! The single task that writes the log.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_mutants::mutant;
use mpss_runtime::Disk;
use openraft::storage::IOFlushed;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::memory::LogMemory;
use super::record::{self, Header, Kind, TERMINATOR};
use super::recovery::SegmentRow;
use super::segment::{self, ActiveSegment};
use super::vote_file::VoteFile;
use super::{base_segment, newest_segment};
use crate::fatal::Fatal;
use crate::stored::{MembershipRow, SegmentStart, VoteRow};
use crate::types::{RaftEntry, RaftLogId, RaftPayload, Types, log_id};
use crate::{codec, framed_file};

/// Target size of one write, in bytes; exceeded by at most one item.
const WRITE_BYTES_MAX: u64 = 4 << 20;
/// Maximum number of recycled segments kept as spares.
const SPARES_MAX: usize = 2;

/// Work queued for the log writer.
pub(crate) enum Item {
    /// Appends entries and signals when they are durable.
    Append { entries: Vec<RaftEntry>, done: IOFlushed<Types> },
    /// Saves a vote and signals when it is durable.
    Vote { vote: VoteRow, done: oneshot::Sender<io::Result<()>> },
    /// Removes the entries from `index` on.
    Truncate { index: u64 },
    /// Purges the entries up to and including `upto`.
    Purge { upto: RaftLogId },
    /// Records the committed id. Written with the next batch, without a sync of its own.
    Committed { upto: RaftLogId },
    /// Signals when all earlier items are durable.
    Flush { done: oneshot::Sender<io::Result<()>> },
    /// Signals as soon as the writer receives it.
    Ping { done: oneshot::Sender<()> },
    /// Reports the segments in use.
    Segments { done: oneshot::Sender<Vec<SegmentRow>> },
    /// Replaces all segments with `log`, which is the result of all earlier items.
    Rewrite { log: Box<LogMemory>, done: oneshot::Sender<io::Result<()>> },
    /// Rewrites the vote and the epoch of the newest segment if they are damaged, and reports whether one was.
    RepairMetadata { done: oneshot::Sender<io::Result<bool>> },
    /// Writes the remaining items and stops the writer.
    Close { done: oneshot::Sender<()> },
}

/// Completion to signal once a write is durable.
enum Completion {
    Append(IOFlushed<Types>),
    Flush(oneshot::Sender<io::Result<()>>),
}

impl Completion {
    fn complete(self, result: io::Result<()>) {
        match self {
            Self::Append(done) => done.io_completed(result),
            // The requester may have stopped waiting.
            Self::Flush(done) => drop(done.send(result)),
        }
    }
}

/// Pool of spare segment files.
#[derive(Default)]
pub(crate) struct Spares {
    ready: VecDeque<u64>,
    next_number: u64,
}

impl Spares {
    pub(crate) fn new(ready: Vec<u64>) -> Self {
        let next_number = ready.iter().max().map_or(0, |number| number + 1);
        Self { ready: ready.into(), next_number }
    }

    fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number - 1
    }
}

/// State of the log writer.
pub(crate) struct Writer {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) segment_bytes: u64,
    pub(crate) votes: VoteFile,
    /// The last saved vote.
    pub(crate) vote: Option<VoteRow>,
    pub(crate) active: ActiveSegment,
    /// All segments, oldest first; the last is the active one.
    pub(crate) segments: VecDeque<SegmentRow>,
    pub(crate) spares: Arc<Mutex<Spares>>,
    /// Requests the creation of a spare segment.
    pub(crate) make_spare: mpsc::Sender<()>,
    pub(crate) next_sequence: u64,
    /// Sequence number of the last record known to be synced.
    pub(crate) durable: u64,
    pub(crate) purged: Option<RaftLogId>,
    pub(crate) committed: Option<RaftLogId>,
    /// `true` if `committed` has not been written yet.
    pub(crate) committed_pending: bool,
    pub(crate) failed: Arc<AtomicBool>,
    pub(crate) fatal: Fatal,
    pub(crate) sync_times: Option<Arc<super::sync_times::SyncTimes>>,
}

impl Writer {
    /// Processes the queue until it is closed.
    pub(crate) async fn run(mut self, mut queue: mpsc::Receiver<Item>) {
        let mut items = Vec::new();
        let mut closed = None;
        while closed.is_none()
            && let Some(first) = queue.recv().await
        {
            let mut bytes = item_bytes(&first);
            items.push(first);
            // No batching delay: the next batch accumulates during the current sync.
            while bytes < WRITE_BYTES_MAX
                && let Ok(item) = queue.try_recv()
            {
                bytes += item_bytes(&item);
                items.push(item);
            }
            closed = self.serve(&mut items).await;
        }
        // A clean shutdown also saves the committed id.
        if self.committed_pending && !self.failed.load(Ordering::Acquire) {
            let _ = self.write(Vec::new()).await;
        }
        // Close the files before signalling, so that the caller can reopen the log.
        drop(self);
        if let Some(closed) = closed {
            let _ = closed.send(());
        }
    }

    /// Processes the dequeued items. Returns the sender to notify if one of them was a close request.
    async fn serve(&mut self, items: &mut Vec<Item>) -> Option<oneshot::Sender<()>> {
        let mut batch = Vec::new();
        let mut closed = None;
        for item in items.drain(..) {
            match item {
                Item::Vote { vote, done } => {
                    // Items queued before the vote must be durable before it.
                    self.flush(std::mem::take(&mut batch)).await;
                    let result = self.save_vote(vote).await;
                    // The requester may have stopped waiting.
                    let _ = done.send(result);
                }
                Item::Ping { done } => drop(done.send(())),
                Item::Segments { done } => drop(done.send(self.segments.iter().cloned().collect())),
                Item::Rewrite { log, done } => {
                    self.flush(std::mem::take(&mut batch)).await;
                    let _ = done.send(self.rewrite(&log).await);
                }
                Item::RepairMetadata { done } => drop(done.send(self.repair_metadata().await)),
                Item::Close { done } => closed = Some(done),
                other => batch.push(other),
            }
        }
        self.flush(batch).await;
        closed
    }

    async fn save_vote(&mut self, vote: VoteRow) -> io::Result<()> {
        if self.failed.load(Ordering::Acquire) {
            return Err(stopped());
        }
        self.vote = Some(vote);
        let result = self.votes.write(vote).await;
        result.map_err(|error| self.fail("saving the vote", error))
    }

    async fn rewrite(&mut self, log: &LogMemory) -> io::Result<()> {
        if self.failed.load(Ordering::Acquire) {
            return Err(stopped());
        }
        if self.disk.free_bytes().await? < log.bytes() + self.segment_bytes {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let (base, durable) = base_segment::stage(&self.disk, self.active.epoch + 1, log).await?;
        let published = base_segment::publish(&self.disk, base.epoch).await;
        published.map_err(|error| self.fail("writing the log", error))?;
        let last_entry = log.last_log_id().map(|last| last.index);
        self.segments = VecDeque::from([SegmentRow { last_entry, is_base: true, ..SegmentRow::new(&base) }]);
        (self.active, self.durable, self.next_sequence) = (base, durable, durable + 1);
        // The next write needs a new segment.
        let _ = self.make_spare.try_send(());
        Ok(())
    }

    async fn repair_metadata(&mut self) -> io::Result<bool> {
        if self.failed.load(Ordering::Acquire) {
            return Err(stopped());
        }
        let mut was_damaged = false;
        if let Some(vote) = self.vote
            && !(VoteFile::is_intact(&self.disk).await && VoteFile::peek(&self.disk).await == Some(vote))
        {
            // After a failure, later votes might go to a file that no longer has this name.
            let replaced = VoteFile::replace(&self.disk, vote).await;
            self.votes = replaced.map_err(|error| self.fail("saving the vote", error))?;
            was_damaged = true;
        }
        Ok(framed_file::repair(&self.disk, newest_segment::FILE, &self.active.epoch).await? || was_damaged)
    }

    /// Writes and syncs a batch, signals its completions in order, then recycles purged segments.
    async fn flush(&mut self, batch: Vec<Item>) {
        if batch.is_empty() {
            return;
        }
        let purges = batch.iter().any(|item| matches!(item, Item::Purge { .. }));
        let mut waiting = Vec::new();
        let mut records = Vec::new();
        for item in batch {
            match item {
                Item::Append { entries, done } => {
                    records.extend(entries.into_iter().map(PendingRecord::Entry));
                    waiting.push(Completion::Append(done));
                }
                Item::Truncate { index } => records.push(PendingRecord::Truncate(index)),
                Item::Purge { upto } => {
                    self.purged = self.purged.max(Some(upto));
                    records.push(PendingRecord::Purge(upto));
                }
                Item::Committed { upto } => {
                    self.committed = self.committed.max(Some(upto));
                    self.committed_pending = true;
                }
                Item::Flush { done } => waiting.push(Completion::Flush(done)),
                Item::Vote { .. }
                | Item::Ping { .. }
                | Item::Segments { .. }
                | Item::Rewrite { .. }
                | Item::RepairMetadata { .. }
                | Item::Close { .. } => unreachable!("handled by the caller"),
            }
        }
        mutant!(AckBeforeSync, waiting.drain(..).for_each(|done| done.complete(Ok(()))));
        let result = if self.failed.load(Ordering::Acquire) {
            Err(stopped())
        } else if records.is_empty() && waiting.is_empty() {
            // A committed id alone is written with the next batch.
            return;
        } else {
            self.write(records).await.map_err(|error| self.fail("writing the log", error))
        };
        let failed = result.as_ref().err().map(|error| (error.kind(), error.to_string()));
        for done in waiting {
            done.complete(failed.clone().map_or(Ok(()), |(kind, detail)| Err(io::Error::new(kind, detail))));
        }
        if purges
            && result.is_ok()
            && let Err(error) = self.recycle_segments().await
        {
            self.fail("recycling log segments", error);
        }
    }

    /// Makes `pending` durable with one write and one sync.
    async fn write(&mut self, mut pending: Vec<PendingRecord>) -> io::Result<()> {
        if self.committed_pending
            && let Some(committed) = self.committed
        {
            pending.push(PendingRecord::Committed(committed));
            self.committed_pending = false;
        }
        if pending.is_empty() {
            return Ok(());
        }
        let payloads: Vec<Option<Vec<u8>>> = pending.iter().map(PendingRecord::encoded).collect();
        let bytes: usize = pending
            .iter()
            .zip(&payloads)
            .map(|(item, encoded)| record::record_bytes(encoded.as_deref().unwrap_or_else(|| item.raw()).len()))
            .sum();
        self.ensure_capacity(bytes as u64).await?;
        let mut buffer = Vec::with_capacity(bytes + TERMINATOR.len());
        let mut last_entry = None;
        for (position, (item, encoded)) in pending.iter().zip(&payloads).enumerate() {
            let (kind, id) = item.head();
            let header = Header {
                epoch: self.active.epoch,
                sequence: self.next_sequence,
                durable: self.durable,
                index: id.index,
                term: id.leader_id.term,
                node: id.leader_id.node_id,
                kind,
                left: u32::try_from(pending.len() - 1 - position).expect("a write has few records"),
            };
            self.next_sequence += 1;
            record::put(&mut buffer, &header, encoded.as_deref().unwrap_or_else(|| item.raw()));
            if matches!(item, PendingRecord::Entry(_)) {
                last_entry = last_entry.max(Some(id.index));
            }
        }
        assert_eq!(buffer.len(), bytes, "a write fills exactly the space reserved for it");
        buffer.extend_from_slice(&TERMINATOR);
        self.active.file.write_at(self.active.offset, &buffer).await?;
        let timed = self.sync_times.as_ref().map(|times| (times, times.clock.monotonic()));
        self.active.file.sync().await?;
        if let Some((times, started)) = timed {
            times.record(started);
        }
        // Only now may the batch be acknowledged and covered by the next batch's watermark.
        self.durable = self.next_sequence - 1;
        self.active.offset += bytes as u64;
        let row = self.segments.back_mut().expect("the active segment is listed");
        row.last_entry = row.last_entry.max(last_entry);
        row.bytes = self.active.offset;
        if self.active.offset > self.active.size / 2 && self.spares.lock().ready.is_empty() {
            // If the channel is full, a request is already pending.
            let _ = self.make_spare.try_send(());
        }
        Ok(())
    }

    /// Starts a new segment if `bytes` do not fit into the active one.
    async fn ensure_capacity(&mut self, bytes: u64) -> io::Result<()> {
        let needed = self.active.offset + bytes + TERMINATOR.len() as u64;
        if needed <= self.active.size {
            return Ok(());
        }
        let start = SegmentStart { purged: self.purged.map(Into::into), committed: self.committed.map(Into::into) };
        let at = Position { epoch: self.active.epoch + 1, sequence: self.next_sequence, durable: self.durable };
        self.active = begin(&self.disk, &self.spares, self.segment_bytes, at, &start).await?;
        newest_segment::note(&self.disk, self.active.epoch).await?;
        self.durable = self.next_sequence;
        self.next_sequence += 1;
        self.segments.push_back(SegmentRow::new(&self.active));
        Ok(())
    }

    /// Recycles or removes the segments whose entries are all purged. Proceeds one at a time from the oldest, so that a
    /// crash never leaves a hole between segments. A nearly full disk gets back the space of the spares too.
    async fn recycle_segments(&mut self) -> io::Result<()> {
        let Some(purged) = self.purged else { return Ok(()) };
        let has_room = segment::has_room(&self.disk, self.segment_bytes).await;
        if !has_room {
            let unused = std::mem::take(&mut self.spares.lock().ready);
            for number in unused {
                match self.disk.remove(&segment::spare_name(number)).await {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    other => other?,
                }
                self.disk.sync_dir().await?;
            }
        }
        while self.segments.len() > 1 && self.segments[0].last_entry.is_none_or(|last| last <= purged.index) {
            let oldest = self.segments.pop_front().expect("there are two");
            let name = segment::segment_name(oldest.epoch);
            let is_reusable = has_room && self.disk.open(&name).await?.len().await? >= self.segment_bytes;
            let spare = {
                let mut spares = self.spares.lock();
                (is_reusable && !oldest.is_base && spares.ready.len() < SPARES_MAX).then(|| spares.number())
            };
            let recycled = match spare {
                Some(number) => self.disk.rename(&name, &segment::spare_name(number)).await,
                None => self.disk.remove(&name).await,
            };
            match recycled {
                // The file was lost, and is no longer needed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                other => other?,
            }
            self.disk.sync_dir().await?;
            if let Some(number) = spare {
                self.spares.lock().ready.push_back(number);
            }
        }
        Ok(())
    }

    /// Stops all further writes and reports a fatal error.
    fn fail(&self, operation: &str, error: io::Error) -> io::Error {
        self.failed.store(true, Ordering::Release);
        self.fatal.report(format!("{operation} failed: {error}"));
        error
    }
}

/// Header data of a new segment.
pub(crate) struct Position {
    pub(crate) epoch: u64,
    pub(crate) sequence: u64,
    pub(crate) durable: u64,
}

/// Starts a segment in a spare file, or in a new file if there is no spare.
pub(crate) async fn begin(
    disk: &Arc<dyn Disk>,
    spares: &Mutex<Spares>,
    segment_bytes: u64,
    at: Position,
    start: &SegmentStart,
) -> io::Result<ActiveSegment> {
    let ready = spares.lock().ready.pop_front();
    let number = match ready {
        Some(number) => number,
        None => {
            let number = spares.lock().number();
            segment::allocate(disk, &segment::spare_name(number), segment_bytes).await?;
            number
        }
    };
    segment::activate(disk, &segment::spare_name(number), at.epoch, at.sequence, at.durable, start).await
}

/// Creates a spare segment on each request. A failure is not fatal here: the writer retries when it needs the segment.
pub(crate) async fn make_spares(
    disk: Arc<dyn Disk>,
    spares: Arc<Mutex<Spares>>,
    segment_bytes: u64,
    mut requests: mpsc::Receiver<()>,
) {
    while requests.recv().await.is_some() {
        if !spares.lock().ready.is_empty() {
            continue;
        }
        let number = spares.lock().number();
        let name = segment::spare_name(number);
        match segment::allocate(&disk, &name, segment_bytes).await {
            Ok(()) => spares.lock().ready.push_back(number),
            Err(error) => tracing::warn!(%error, "no spare log segment could be made"),
        }
    }
}

fn stopped() -> io::Error {
    io::Error::other("the log has failed before; nothing is written any more")
}

fn item_bytes(item: &Item) -> u64 {
    match item {
        Item::Append { entries, .. } => entries.iter().map(super::memory::entry_bytes).sum(),
        _ => record::HEADER_BYTES as u64,
    }
}

/// A record that is about to be written.
enum PendingRecord {
    Entry(RaftEntry),
    Truncate(u64),
    Purge(RaftLogId),
    Committed(RaftLogId),
}

impl PendingRecord {
    fn head(&self) -> (Kind, RaftLogId) {
        match self {
            Self::Entry(entry) => {
                let kind = match entry.payload {
                    RaftPayload::Blank => Kind::Blank,
                    RaftPayload::Normal(_) => Kind::Commands,
                    RaftPayload::Membership(_) => Kind::Membership,
                };
                (kind, entry.log_id)
            }
            Self::Truncate(index) => (Kind::Truncate, log_id(0, 0, *index)),
            Self::Purge(upto) => (Kind::Purge, *upto),
            Self::Committed(upto) => (Kind::Committed, *upto),
        }
    }

    /// Returns the encoded payload if it needs encoding, as a membership does.
    fn encoded(&self) -> Option<Vec<u8>> {
        match self {
            Self::Entry(RaftEntry { payload: RaftPayload::Membership(membership), .. }) => {
                Some(codec::encode(&MembershipRow::from(membership)))
            }
            _ => None,
        }
    }

    fn raw(&self) -> &[u8] {
        match self {
            Self::Entry(RaftEntry { payload: RaftPayload::Normal(payload), .. }) => &payload.0,
            _ => &[],
        }
    }
}
