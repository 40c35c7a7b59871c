//! Keeps bursts of requests from filling the runtime's run queue.
//!
//! One log entry completes up to a thousand requests, and the runtime runs tasks in wake order, so heartbeats, webhooks
//! and rejections would each wait behind all of them. Under load, ready requests therefore wait in a separate queue, of
//! which one slice is woken per scheduler round.
//!
//! ```text
//!  ready requests ─▶ queue ─ one slice per round ─┐
//!  replication, actors, rejections ───────────────┴─▶ run queue
//! ```

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Wake, Waker};

use futures::task::AtomicWaker;
use mpss_runtime::Spawner;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// Number of requests in flight above which new requests are paced.
pub(crate) const PACING_THRESHOLD: usize = 128;
/// Requests woken per round: enough to fill a log entry quickly, and fewer than the 256 tasks of a tokio worker's
/// queue.
const SLICE: usize = 192;
/// Maximum number of rounds yielded to other tasks, so that admitted requests finish even during a flood of rejections.
const ROUNDS_MAX: usize = 16;

/// The pacing queue of one listener. The limit on requests in flight also limits its length.
pub struct Pacer {
    spawner: Arc<dyn Spawner>,
    /// Created at the first burst.
    queue: OnceLock<UnboundedSender<Arc<PacedRequest>>>,
}

impl Pacer {
    /// Creates a pacer that starts its task on `spawner` when it is first needed.
    #[must_use]
    pub fn new(spawner: &Arc<dyn Spawner>) -> Self {
        Self { spawner: Arc::clone(spawner), queue: OnceLock::new() }
    }

    /// Runs `work`, which waits in the queue before each poll.
    pub(crate) async fn run<F: Future>(&self, mut work: Pin<&mut F>) -> F::Output {
        let queue = self.queue.get_or_init(|| {
            let (queue, waiting) = unbounded_channel();
            self.spawner.spawn("pacer", Box::pin(wake_in_slices(waiting)));
            queue
        });
        let paced =
            Arc::new(PacedRequest { task: AtomicWaker::new(), is_due: AtomicBool::new(false), queue: queue.clone() });
        let joins_queue = Waker::from(Arc::clone(&paced));
        joins_queue.wake_by_ref();
        poll_fn(|context| {
            paced.task.register(context.waker());
            let is_due = paced.is_due.swap(false, Ordering::AcqRel);
            if is_due { work.as_mut().poll(&mut Context::from_waker(&joins_queue)) } else { Poll::Pending }
        })
        .await
    }
}

/// Wakes queued requests without waiting for them, so that a client that does not read cannot block other requests.
async fn wake_in_slices(mut waiting: UnboundedReceiver<Arc<PacedRequest>>) {
    let mut slice = Vec::with_capacity(SLICE);
    while waiting.recv_many(&mut slice, SLICE).await > 0 {
        slice.drain(..).for_each(|paced| paced.release());
        let_others_run().await;
    }
}

/// Yields for one scheduler round, and until tokio's global queue is empty: a worker with local tasks polls that queue
/// only occasionally.
async fn let_others_run() {
    let runtime = tokio::runtime::Handle::current().metrics();
    for _ in 0..ROUNDS_MAX {
        tokio::task::yield_now().await;
        if runtime.global_queue_depth() == 0 {
            return;
        }
    }
}

/// A paced request. Waking it adds it to the queue.
struct PacedRequest {
    task: AtomicWaker,
    is_due: AtomicBool,
    queue: UnboundedSender<Arc<Self>>,
}

impl PacedRequest {
    fn release(&self) {
        self.is_due.store(true, Ordering::Release);
        self.task.wake();
    }
}

impl Wake for PacedRequest {
    fn wake(self: Arc<Self>) {
        // The queue is closed when the node shuts down.
        if self.queue.send(Arc::clone(&self)).is_err() {
            self.release();
        }
    }
}
