//! The clock of openraft's timers, which runs slower while the links between replicas are slow.
//!
//! openraft's timeouts are fixed at startup, and it accepts no write once a round trip exceeds the leader's lease.
//! Slowing its clock stretches all timers alike. Safety does not depend on the rate, because reads never
//! rely on the lease.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Minimum timeout of a request on a slow link, in round trips. The receiver may make a request of its own and sync.
const TIMEOUT_ROUND_TRIPS: u32 = 4;

/// A monotonic clock with an adjustable rate. It equals the runtime's clock until it is first slowed.
#[derive(Default)]
pub(crate) struct RaftClock(Mutex<Rate>);

struct Rate {
    /// The runtime's time and this clock's time at the last change of `stretch`.
    changed_at: Option<(Instant, Instant)>,
    stretch: u32,
    timeout_min: Duration,
}

impl Default for Rate {
    fn default() -> Self {
        Self { changed_at: None, stretch: 1, timeout_min: Duration::ZERO }
    }
}

impl Rate {
    fn time_at(&self, now: Instant) -> Instant {
        self.changed_at.map_or(now, |(real, own)| own + now.saturating_duration_since(real) / self.stretch)
    }
}

/// Returns the runtime's monotonic time.
#[allow(clippy::disallowed_methods, reason = "the simulator pauses tokio's clock")]
fn runtime_now() -> Instant {
    Instant::now()
}

impl RaftClock {
    pub(crate) fn now(&self) -> Instant {
        let rate = self.0.lock();
        rate.time_at(runtime_now())
    }

    /// Returns the runtime's time at which this clock reaches `at`, at the current rate.
    pub(crate) fn runtime_time(&self, at: Instant) -> Instant {
        let rate = self.0.lock();
        rate.changed_at.map_or(at, |(real, own)| real + at.saturating_duration_since(own) * rate.stretch)
    }

    /// Returns the factor by which timers are stretched; at least 1.
    pub(crate) fn stretch(&self) -> u32 {
        self.0.lock().stretch
    }

    /// Returns `timeout`, extended if a response cannot be expected within it.
    pub(crate) fn request_timeout(&self, timeout: Duration) -> Duration {
        timeout.max(self.0.lock().timeout_min)
    }

    /// Sets the stretch factor, and the round trip that request timeouts must allow for.
    pub(crate) fn adjust(&self, stretch: u32, round_trip: Duration) {
        let mut rate = self.0.lock();
        rate.timeout_min = round_trip * TIMEOUT_ROUND_TRIPS;
        if stretch != rate.stretch {
            let now = runtime_now();
            let own = rate.time_at(now);
            rate.changed_at = Some((now, own));
            rate.stretch = stretch;
        }
    }
}
