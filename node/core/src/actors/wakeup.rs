//! Coalescing wake-up signal for an actor. At most one wake-up message is queued, however often the signal fires.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_runtime::{Env, Supervised};
use ractor::{ActorRef, Message};
use tokio::sync::watch;

/// A subscription that wakes an actor whenever a watched value changes.
#[derive(Debug)]
pub(crate) struct Wakeup {
    pending: Arc<AtomicBool>,
    _task: Supervised,
}

impl Wakeup {
    /// Wakes `actor` now and after every change.
    pub(crate) fn subscribe<M: Message>(
        env: &Env,
        mut changes: watch::Receiver<u64>,
        actor: ActorRef<M>,
        message: impl Fn() -> M + Send + Sync + 'static,
    ) -> Self {
        let pending = Arc::new(AtomicBool::new(false));
        let task_pending = pending.clone();
        let owner = actor.get_cell();
        let work = async move {
            loop {
                changes.borrow_and_update();
                let was_pending = task_pending.swap(true, Ordering::AcqRel);
                if !was_pending && actor.send_message(message()).is_err() {
                    return;
                }
                if changes.changed().await.is_err() {
                    return;
                }
            }
        };
        Self { pending, _task: env.supervisor.helper("wake-ups", owner, work) }
    }

    /// Acknowledges the wake-up. Call this before reading the watched data, so that any later change wakes the actor
    /// again.
    pub(crate) fn acknowledge(&self) {
        self.pending.store(false, Ordering::Release);
    }
}
