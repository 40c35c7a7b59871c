//! Keeps a crowd of requests out of the runtime's run queue.
//!
//! One log entry answers up to a thousand requests, and the runtime runs tasks in the order in which they were woken: heartbeats,
//! notices to SPs and refusals would each wait behind all of them. So in a crowd, requests that can go on stand in a queue of
//! their own, and only a slice of it is woken in each round of the runtime.
//!
//! ```text
//!  requests that can go on ─▶ queue ─ a slice each round ─┐
//!  replication, actors, refusals ─────────────────────────┴─▶ run queue
//! ```

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Wake, Waker};

use futures::task::AtomicWaker;
use mpss_runtime::Spawner;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// Requests in flight above which further ones are paced.
pub(crate) const CROWD: usize = 128;
/// Requests woken in one round: enough for a full log entry soon, and fewer than the 256 tasks that a worker of tokio holds.
const SLICE: usize = 192;
/// Rounds left to others at most, so that what was admitted ends also in a flood of refusals.
const ROUNDS_MAX: usize = 16;

/// The queue of one door; the bound on requests in flight is its bound.
pub struct Pacer {
    spawner: Arc<dyn Spawner>,
    /// Begun with the first crowd.
    queue: OnceLock<UnboundedSender<Arc<Paced>>>,
}

impl Pacer {
    /// A pacer whose task is one of `spawner`'s.
    #[must_use]
    pub fn new(spawner: &Arc<dyn Spawner>) -> Self {
        Self { spawner: Arc::clone(spawner), queue: OnceLock::new() }
    }

    /// Runs `work`, which waits in the queue before each of its steps.
    pub(crate) async fn run<F: Future>(&self, mut work: Pin<&mut F>) -> F::Output {
        let queue = self.queue.get_or_init(|| {
            let (queue, waiting) = unbounded_channel();
            self.spawner.spawn("pacer", Box::pin(wake_in_slices(waiting)));
            queue
        });
        let paced = Arc::new(Paced { task: AtomicWaker::new(), is_due: AtomicBool::new(false), queue: queue.clone() });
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

/// Nothing is given back by those who are woken, so that a caller who does not read holds nobody up.
async fn wake_in_slices(mut waiting: UnboundedReceiver<Arc<Paced>>) {
    let mut slice = Vec::with_capacity(SLICE);
    while waiting.recv_many(&mut slice, SLICE).await > 0 {
        slice.drain(..).for_each(|paced| paced.release());
        let_others_run().await;
    }
}

/// Waits for a round of the runtime, and for what has overflowed into its global queue: tokio looks there only now and then
/// while a worker has tasks of its own.
async fn let_others_run() {
    let runtime = tokio::runtime::Handle::current().metrics();
    for _ in 0..ROUNDS_MAX {
        tokio::task::yield_now().await;
        if runtime.global_queue_depth() == 0 {
            return;
        }
    }
}

/// One request; waking it puts it in the queue.
struct Paced {
    task: AtomicWaker,
    is_due: AtomicBool,
    queue: UnboundedSender<Arc<Self>>,
}

impl Paced {
    fn release(&self) {
        self.is_due.store(true, Ordering::Release);
        self.task.wake();
    }
}

impl Wake for Paced {
    fn wake(self: Arc<Self>) {
        // The queue ends with the node.
        if self.queue.send(Arc::clone(&self)).is_err() {
            self.release();
        }
    }
}
