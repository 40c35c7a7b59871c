//! Writes the records of applied entries to the journal store, in order, on a dedicated thread.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::JournalRecord;
use mpss_runtime::Clock;
use tokio::sync::{mpsc, oneshot};

use super::JournalStore;
use super::row::EncodedEntry;
use super::store::StoreError;
use crate::fatal::Fatal;

/// Queue capacity, in entries. `apply` waits while the queue is full.
const QUEUE_ENTRIES_MAX: usize = 4_096;
/// Maximum number of entries in one write.
const BATCH_ENTRIES_MAX: usize = 512;
/// Time for which entries are batched. The cost of a write hardly depends on its size, but readers of the newest
/// records wait this long.
const GATHER: Duration = Duration::from_millis(50);
/// Number of stream records that marks a batch as busy, and the longer batching time that then applies: each SP's
/// stream needs fewer index rows.
const GATHER_BUSY: (usize, Duration) = (400, Duration::from_millis(200));
/// Maximum interval between flushes of the store.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);

enum Item {
    Entry {
        index: u64,
        records: Vec<JournalRecord>,
    },
    /// An entry that the feeder has already encoded.
    Encoded {
        entry: EncodedEntry,
    },
    Jump {
        index: u64,
    },
    Flush {
        done: oneshot::Sender<()>,
    },
    Close {
        done: oneshot::Sender<()>,
    },
}

/// Sending side of the feeder's queue.
#[derive(Clone)]
pub(crate) struct Feed {
    queue: mpsc::Sender<Item>,
}

/// Task that writes queued entries to [`JournalStore`].
pub(crate) struct Feeder {
    journal_store: JournalStore,
    queue: mpsc::Receiver<Item>,
}

pub(crate) fn channel(journal_store: JournalStore) -> (Feed, Feeder) {
    let (sender, queue) = mpsc::channel(QUEUE_ENTRIES_MAX);
    (Feed { queue: sender }, Feeder { journal_store, queue })
}

impl Feed {
    /// Enqueues the records of the next entry, which may be empty.
    pub(crate) async fn entry(&self, index: u64, records: Vec<JournalRecord>) {
        // A feeder that has stopped has already reported the reason.
        let _ = self.queue.send(Item::Entry { index, records }).await;
    }

    /// Records that the state has jumped to `index` without applying the entries before it.
    pub(crate) async fn jump(&self, index: u64) {
        let _ = self.queue.send(Item::Jump { index }).await;
    }

    /// Waits until everything enqueued so far is stored and flushed.
    pub(crate) async fn flush(&self) {
        let (done, flushed) = oneshot::channel();
        if self.queue.send(Item::Flush { done }).await.is_ok() {
            let _ = flushed.await;
        }
    }
}

impl Feed {
    /// Stops the feeder and waits for it to finish.
    pub(crate) async fn close(&self) {
        let (done, closed) = oneshot::channel();
        if self.queue.send(Item::Close { done }).await.is_ok() {
            let _ = closed.await;
        }
    }
}

impl Feeder {
    /// Runs until the feed is closed or every [`Feed`] is dropped.
    pub(crate) async fn run(mut self, clock: Arc<dyn Clock>, fatal: Fatal) {
        let mut items = Vec::new();
        let mut flush_at: Option<Duration> = None;
        loop {
            let received = match flush_at {
                None => self.queue.recv_many(&mut items, BATCH_ENTRIES_MAX).await,
                Some(at) => {
                    tokio::select! {
                        biased;
                        received = self.queue.recv_many(&mut items, BATCH_ENTRIES_MAX) => received,
                        () = clock.sleep_until(at) => usize::MAX,
                    }
                }
            };
            if received == 0 {
                break;
            }
            if received < BATCH_ENTRIES_MAX {
                self.gather(&mut items, clock.as_ref()).await;
            }
            let due = flush_at.is_some_and(|at| clock.monotonic() >= at);
            let stored = self.store(&mut items);
            let flushed =
                stored.and_then(|closed| if due { self.journal_store.flush().map(|()| closed) } else { Ok(closed) });
            match flushed {
                Ok(None) => {}
                Ok(Some(closed)) => {
                    // Records that fail to be flushed here are written again after a restart.
                    let _ = self.journal_store.flush();
                    let _ = closed.send(());
                    return;
                }
                Err(error) if !error.leaves_data_intact() => {
                    // Wait until the store is replaced. The lost records become a gap that other replicas fill.
                    let _ = self.journal_store.damaged().wait_for(|damaged| !damaged).await;
                }
                Err(error) => {
                    fatal.report(format!("the journal cannot be written: {}", chain(&error)));
                    return;
                }
            }
            flush_at = match flush_at {
                Some(at) if !due => Some(at),
                _ if received == usize::MAX => None,
                _ => Some(clock.monotonic() + FLUSH_INTERVAL),
            };
        }
        // Clean shutdown. Records that fail to be flushed here are written again after a restart.
        let _ = self.journal_store.flush();
    }

    /// Collects more entries for [`GATHER`], or until an item other than an entry arrives.
    async fn gather(&mut self, items: &mut Vec<Item>, clock: &dyn Clock) {
        let (started_at, mut encoded, mut numbered) = (clock.monotonic(), 0, 0);
        loop {
            // Encode now, while the records are in the CPU cache.
            for item in &mut items[encoded..] {
                let Item::Entry { index, records } = item else { return };
                let entry = EncodedEntry::of(*index, records);
                numbered += entry.streams.len();
                *item = Item::Encoded { entry };
            }
            encoded = items.len();
            let capacity = BATCH_ENTRIES_MAX - encoded;
            let until = started_at + if numbered < GATHER_BUSY.0 { GATHER } else { GATHER_BUSY.1 };
            tokio::select! {
                biased;
                received = self.queue.recv_many(items, capacity) => if received == 0 {
                    return;
                },
                () = clock.sleep_until(until) => return,
            }
        }
    }

    /// Stores the dequeued items. Returns the sender to notify if one of them was a close request.
    fn store(&self, items: &mut Vec<Item>) -> Result<Option<oneshot::Sender<()>>, StoreError> {
        let mut closed = None;
        let mut entries = Vec::with_capacity(items.len());
        for item in items.drain(..) {
            match item {
                Item::Entry { index, records } => entries.push(EncodedEntry::of(index, &records)),
                Item::Encoded { entry } => entries.push(entry),
                Item::Jump { index } => {
                    self.journal_store.record_encoded(std::mem::take(&mut entries))?;
                    self.journal_store.jump(index)?;
                }
                Item::Flush { done } => {
                    self.journal_store.record_encoded(std::mem::take(&mut entries))?;
                    self.journal_store.flush()?;
                    // The requester may have been cancelled.
                    let _ = done.send(());
                }
                Item::Close { done } => closed = Some(done),
            }
        }
        self.journal_store.record_encoded(entries)?;
        Ok(closed)
    }
}

fn chain(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}
