//! Workers (supervised loops) and rate-limited notification of state changes.

use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::ReplicaStatus;
use mpss_runtime::{Clock, Supervised};
use tokio::sync::watch;

use crate::context::Context;

/// Minimum interval between two reads of the state, which under load changes with every log entry.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(25);
/// Delay after a failure.
pub const RETRY: Duration = Duration::from_secs(1);

/// Starts `work` in the context's branch of the supervision tree, and again after each panic.
pub fn worker<F: Future<Output = ()> + Send + 'static>(
    name: &'static str,
    context: &Context,
    work: impl Fn(Context) -> F + Send + Sync + 'static,
) -> Supervised {
    context.env.supervisor.restarting_with(name, context.clone(), work)
}

/// A subscription to state changes.
pub struct Changes {
    status: watch::Receiver<ReplicaStatus>,
    applied: u64,
    clock: Arc<dyn Clock>,
}

impl Changes {
    /// Subscribes. Call this before the first read of the state, so that no change is missed.
    pub fn of(context: &Context) -> Self {
        let status = context.replica.watch();
        let applied = status.borrow().applied;
        Self { status, applied, clock: context.env.clock.clone() }
    }

    /// Waits until an entry has been applied since the last call.
    pub async fn next(&mut self) {
        self.clock.sleep(POLL_INTERVAL_MIN).await;
        let seen = self.applied;
        let applied = self.status.wait_for(|status| status.applied != seen).await.map(|status| status.applied).ok();
        match applied {
            Some(applied) => self.applied = applied,
            // The replica has stopped, and the node's actors are about to be stopped too.
            None => std::future::pending().await,
        }
    }

    /// Like [`Self::next`], but waits at most `timeout`.
    pub(crate) async fn next_within(&mut self, timeout: Duration) {
        let expired = self.clock.sleep(timeout);
        tokio::select! {
            biased;
            () = self.next() => {}
            () = expired => {}
        }
    }
}
