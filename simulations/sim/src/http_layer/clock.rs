//! Virtual time on the hosts of the simulated network.

use std::time::Duration;

use mpss_runtime::{BoxFuture, Clock};
use tokio::time::Instant;

/// Start time of every run, 2026-01-05 10:00 China time, in ms since the Unix epoch.
const BEGIN_MS: u64 = 1_767_578_400_000;

/// The clock of one process. Each start of a host has its own runtime, whose instants are not comparable with those of
/// another, so each needs its own clock.
#[derive(Debug, Clone, Copy)]
pub struct HostClock {
    created: Instant,
    /// Time from the start of the run to the start of the process.
    before: Duration,
}

impl HostClock {
    /// Creates a clock for the current host.
    #[must_use]
    pub fn for_current_host() -> Self {
        Self { created: Instant::now(), before: now() }
    }
}

impl Clock for HostClock {
    fn monotonic(&self) -> Duration {
        self.before + self.created.elapsed()
    }

    fn wall_ms(&self) -> u64 {
        BEGIN_MS + ms(self.monotonic())
    }

    fn sleep_until(&self, timeout: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep_until(self.created + timeout.saturating_sub(self.before)))
    }
}

/// Returns the time since the start of the run on the current host.
#[must_use]
pub fn now() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

/// Converts a duration to whole milliseconds.
#[must_use]
pub fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the wall clock time in ms since the Unix epoch.
#[must_use]
pub fn wall_ms() -> u64 {
    BEGIN_MS + ms(now())
}
