//! The clock abstraction: monotonic time, wall time and timers.

use std::time::Duration;

use tokio::sync::watch;

use crate::BoxFuture;

/// A node's source of time.
pub trait Clock: Send + Sync + 'static {
    /// Returns the time since an arbitrary origin. It never decreases; use it for timeouts and durations.
    fn monotonic(&self) -> Duration;

    /// Returns business time in ms since the Unix epoch. It may jump; use it only to timestamp log entries.
    fn wall_ms(&self) -> u64;

    /// Returns real time in ms since the Unix epoch, for signatures, certificates, one-time codes and sessions. It
    /// differs from [`Clock::wall_ms`] only when a test shifts business time with a [`crate::MovableClock`].
    fn real_ms(&self) -> u64 {
        self.wall_ms()
    }

    /// Converts a [`Clock::real_ms`] timestamp to business time, so that it can be compared with log time.
    fn wall_ms_of(&self, real_ms: u64) -> u64 {
        real_ms
    }

    /// Returns a channel that changes whenever business time is shifted, or `None` if this clock cannot be shifted.
    fn moves(&self) -> Option<watch::Receiver<u64>> {
        None
    }

    /// Completes when [`Clock::monotonic`] has reached `deadline`.
    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()>;

    /// Completes after `duration`.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.sleep_until(self.monotonic() + duration)
    }
}
