//! Time.

use std::time::Duration;

use tokio::sync::watch;

use crate::BoxFuture;

/// Time as a node sees it.
pub trait Clock: Send + Sync + 'static {
    /// Time since some fixed moment; never goes back. For deadlines and durations.
    fn monotonic(&self) -> Duration;

    /// Milliseconds since 1970 as the wall clock says; may jump. For stamping log entries only.
    fn wall_ms(&self) -> u64;

    /// Milliseconds since 1970 on the clocks of whoever calls: for signatures, certificates, one-time codes and sessions.
    /// It differs from [`Clock::wall_ms`] only where a tester moves business time: see [`crate::MovableClock`].
    fn real_ms(&self) -> u64 {
        self.wall_ms()
    }

    /// A time of [`Clock::real_ms`] as [`Clock::wall_ms`] would show it, so that it can be compared with log time.
    fn wall_ms_of(&self, real_ms: u64) -> u64 {
        real_ms
    }

    /// Changes whenever a tester moves business time; `None` from a clock that nobody can move.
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
