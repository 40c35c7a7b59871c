//! Passes the records of applied entries to the journal, in order, on a dedicated thread.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::JournalRecord;
use mpss_runtime::Clock;
use tokio::sync::{mpsc, oneshot};

use super::appender::Appender;
use super::progress::JournalEnd;
use super::store::JournalStore;
use crate::fatal::Fatal;

/// Queue capacity, in entries. `apply` waits while the queue is full.
const QUEUE_ENTRIES_MAX: usize = 4_096;
/// Maximum number of entries in one write.
const BATCH_ENTRIES_MAX: usize = 512;
/// Time for which entries are batched. The cost of a write hardly depends on its size, but readers of the newest
/// records wait this long.
const GATHER: Duration = Duration::from_millis(50);
/// Maximum time for which written records stay unsynced. A large sync would stall the log's.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);
/// Interval at which such a sync also saves the index. Saving takes a write for each stream that has grown.
const INDEX_INTERVAL: Duration = Duration::from_secs(30);

enum Item {
    Entry { index: u64, key_version: u16, records: Vec<JournalRecord> },
    Jump { end: JournalEnd },
    Flush { done: oneshot::Sender<u64> },
    Close,
}

/// Sending side of the feeder's queue. Send errors are ignored: a feeder that has stopped has reported the reason.
#[derive(Clone)]
pub(crate) struct Feed {
    queue: mpsc::Sender<Item>,
}

/// Task that writes queued entries to a [`JournalStore`].
pub(crate) struct Feeder {
    appender: Appender,
    queue: mpsc::Receiver<Item>,
    queued: metrics::Histogram,
}

pub(crate) fn channel(journal_store: JournalStore) -> (Feed, Feeder) {
    let (sender, queue) = mpsc::channel(QUEUE_ENTRIES_MAX);
    let queued = metrics::histogram!("mpss_journal_queue_entries");
    (Feed { queue: sender }, Feeder { appender: Appender::new(journal_store), queue, queued })
}

/// A requested flush of the journal.
pub(crate) struct PendingFlush(oneshot::Receiver<u64>);

impl PendingFlush {
    /// Waits until the entries enqueued before the request are durable, and returns the offset after their records.
    pub(crate) async fn wait(self) -> io::Result<u64> {
        self.0.await.map_err(|_| io::Error::other("the journal was not flushed"))
    }
}

impl Feed {
    /// Enqueues the records of the next entry, which may be empty, and the version of the key that encrypted it.
    pub(crate) async fn entry(&self, index: u64, key_version: u16, records: Vec<JournalRecord>) {
        let _ = self.queue.send(Item::Entry { index, key_version, records }).await;
    }

    /// Records that the state has jumped to `end` without applying the entries before it.
    pub(crate) async fn jump(&self, end: JournalEnd) {
        let _ = self.queue.send(Item::Jump { end }).await;
    }

    /// Requests a flush of everything enqueued so far.
    pub(crate) async fn flush(&self) -> PendingFlush {
        let (done, flushed) = oneshot::channel();
        let _ = self.queue.send(Item::Flush { done }).await;
        PendingFlush(flushed)
    }

    /// Stops the feeder and waits for it to finish.
    pub(crate) async fn close(&self) {
        let _ = self.queue.send(Item::Close).await;
        self.queue.closed().await;
    }
}

impl Feeder {
    /// Runs until the feed is closed or every [`Feed`] is dropped.
    pub(crate) async fn run(mut self, clock: Arc<dyn Clock>, fatal: Fatal) {
        match self.feed(clock.as_ref()).await {
            // Records that fail to be flushed here are written again after a restart.
            Ok(()) => drop(self.appender.flush().await),
            Err(error) => fatal.report(format!("the journal cannot be written: {error}")),
        }
    }

    async fn feed(&mut self, clock: &dyn Clock) -> io::Result<()> {
        let mut items = Vec::new();
        let mut gathered = 0;
        let mut saved_at = clock.monotonic();
        // Arrival of the oldest entry that is not written, and of the oldest that is not flushed.
        let (mut unwritten_since, mut unflushed_since) = (None::<Duration>, None::<Duration>);
        loop {
            let flush_at = unflushed_since.map(|since| since + FLUSH_INTERVAL);
            let (due, now) = (unwritten_since.map(|since| since + GATHER).or(flush_at), clock.monotonic());
            if gathered == BATCH_ENTRIES_MAX || due.is_some_and(|due| due <= now) {
                (gathered, unwritten_since) = (0, None);
                if flush_at.is_none_or(|at| now < at) {
                    self.appender.write().await?;
                } else if now < saved_at + INDEX_INTERVAL {
                    unflushed_since = None;
                    self.appender.sync().await?;
                } else {
                    (unflushed_since, saved_at) = (None, now);
                    self.appender.flush().await?;
                }
                // The queue is longest after a write.
                self.queued.record(u32::try_from(self.queue.len()).unwrap_or(u32::MAX));
                continue;
            }
            tokio::select! {
                biased;
                received = self.queue.recv_many(&mut items, BATCH_ENTRIES_MAX - gathered) => if received == 0 {
                    return Ok(());
                },
                () = async { clock.sleep_until(due.unwrap_or_default()).await }, if due.is_some() => {}
            }
            for item in items.drain(..) {
                match item {
                    Item::Entry { index, key_version, records } => {
                        self.appender.set_key_version(key_version);
                        self.appender.push(index, &records);
                        gathered += 1;
                        unflushed_since.get_or_insert(*unwritten_since.get_or_insert_with(|| clock.monotonic()));
                    }
                    Item::Jump { end } => self.appender.jump(end).await?,
                    // The requester may have been cancelled.
                    Item::Flush { done } => _ = done.send(self.appender.flush().await?),
                    Item::Close => return Ok(()),
                }
            }
        }
    }
}
