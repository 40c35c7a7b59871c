//! The drain of a node: it reports that it is not ready, and after a grace period refuses clients.
//!
//! A drain is kept in memory only. It precedes a stop, and a restarted node must serve again.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use parking_lot::Mutex;

/// The reason that a draining node gives to clients and load balancers.
pub const REASON: &str = "this node is draining: use another node";

/// Whether a node is draining. Cheap to clone.
#[derive(Clone)]
pub struct Drain(Arc<Inner>);

struct Inner {
    clock: Arc<dyn Clock>,
    grace: Duration,
    /// The start in ms since the Unix epoch, and the monotonic end of the grace period.
    begun: Mutex<Option<(u64, Duration)>>,
}

impl Drain {
    pub(crate) fn new(grace: Duration, clock: Arc<dyn Clock>) -> Self {
        Self(Arc::new(Inner { clock, grace, begun: Mutex::default() }))
    }

    /// Begins the drain. Returns `false` if it has begun before.
    pub(crate) fn begin(&self) -> bool {
        let Inner { clock, grace, begun } = &*self.0;
        let mut begun = begun.lock();
        let is_new = begun.is_none();
        if is_new {
            *begun = Some((clock.wall_ms(), clock.monotonic() + *grace));
        }
        is_new
    }

    /// Ends the drain, if there is one.
    pub fn end(&self) {
        *self.0.begun.lock() = None;
    }

    /// Returns the start of the drain in ms since the Unix epoch, or `None` if the node is not draining.
    #[must_use]
    pub fn since_ms(&self) -> Option<u64> {
        self.0.begun.lock().map(|(since_ms, _)| since_ms)
    }

    /// Returns `true` if the node is draining and the grace period is over.
    #[must_use]
    pub fn refuses_clients(&self) -> bool {
        self.0.begun.lock().is_some_and(|(_, grace_end)| self.0.clock.monotonic() >= grace_end)
    }
}

impl std::fmt::Debug for Drain {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Drain").field("since_ms", &self.since_ms()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::TokioClock;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clients_are_refused_after_the_grace_period_which_a_repeated_drain_does_not_extend() {
        let drain = Drain::new(Duration::from_secs(10), Arc::new(TokioClock::new()));
        assert!(drain.begin() && drain.since_ms().is_some());
        tokio::time::advance(Duration::from_secs(9)).await;
        assert!(!drain.begin() && !drain.refuses_clients());
        tokio::time::advance(Duration::from_secs(2)).await;
        assert!(drain.refuses_clients());
        drain.end();
        assert!(!drain.refuses_clients() && drain.since_ms().is_none());
    }
}
