//! Virtual time, which advances only when all tasks are idle.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use mpss_runtime::{BoxFuture, Clock};
use tokio::time::Instant;

use super::gate::Gate;

/// Start time of every run, 2026-01-05 10:00 China time, in ms since the Unix epoch.
pub const BEGIN_MS: i64 = 1_767_578_400_000;

/// The clocks of one machine. Monotonic time is shared by all machines; the wall clock may be skewed.
#[derive(Debug, Clone)]
pub struct SimClock {
    begin: Instant,
    /// Skew of the wall clock, in milliseconds.
    ahead_ms: Arc<AtomicI64>,
    /// Gate of the process that uses this clock. Sleeps do not complete while it is paused.
    gate: Gate,
}

impl SimClock {
    /// Creates a clock without skew. Must be called at the start of the run, inside its runtime.
    #[must_use]
    pub fn new() -> Self {
        Self { begin: Instant::now(), ahead_ms: Arc::default(), gate: Gate::default() }
    }

    /// Returns a clock for another machine, with the same origin and no skew.
    #[must_use]
    pub fn for_other_machine(&self) -> Self {
        Self { begin: self.begin, ahead_ms: Arc::default(), gate: Gate::default() }
    }

    /// Returns this clock for a process that `gate` can pause.
    #[must_use]
    pub fn paused_by(&self, gate: &Gate) -> Self {
        Self { gate: gate.clone(), ..self.clone() }
    }

    /// Sets the skew of the wall clock, in ms.
    pub fn set_ahead(&self, ms: i64) {
        self.ahead_ms.store(ms, Ordering::Relaxed);
    }

    /// Returns the time since the start of the run, in ms.
    #[must_use]
    pub fn elapsed_ms(&self) -> u64 {
        u64::try_from(self.begin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl Default for SimClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SimClock {
    fn monotonic(&self) -> Duration {
        self.begin.elapsed()
    }

    fn wall_ms(&self) -> u64 {
        let elapsed = i64::try_from(self.begin.elapsed().as_millis()).unwrap_or(i64::MAX);
        (BEGIN_MS + elapsed + self.ahead_ms.load(Ordering::Relaxed)).unsigned_abs()
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        let (until, gate) = (self.begin + deadline, self.gate.clone());
        Box::pin(async move {
            tokio::time::sleep_until(until).await;
            gate.open().await;
        })
    }
}
