//! Time travel for tests: a clock whose business time is offset from the system clock (accounting 2).
//!
//! Only [`Clock::wall_ms`] is shifted. Monotonic time and [`Clock::real_ms`] are not, so a shift neither times out a
//! request nor expires a signature.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use crate::{BoxFuture, Clock};

/// A clock that follows another clock at an adjustable offset.
pub struct MovableClock {
    base: Arc<dyn Clock>,
    ahead_ms: Arc<AtomicI64>,
    moves: watch::Sender<u64>,
}

impl MovableClock {
    /// Creates a clock that is `ahead_ms` ahead of `base`, or behind it if negative.
    #[must_use]
    pub fn new(base: Arc<dyn Clock>, ahead_ms: i64) -> Arc<Self> {
        Arc::new(Self { base, ahead_ms: Arc::new(AtomicI64::new(ahead_ms)), moves: watch::Sender::new(0) })
    }

    /// Returns a clock that shares this offset but uses the timers of `base`, so each node sleeps on its own runtime.
    #[must_use]
    pub fn over(&self, base: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { base, ahead_ms: self.ahead_ms.clone(), moves: self.moves.clone() })
    }

    /// Returns the offset from the base clock, in ms.
    #[must_use]
    pub fn ahead_ms(&self) -> i64 {
        self.ahead_ms.load(Ordering::Acquire)
    }

    /// Raises the offset to `ahead_ms`. A larger offset is kept, because log time never goes back.
    pub fn advance(&self, ahead_ms: i64) {
        if self.ahead_ms.fetch_max(ahead_ms, Ordering::AcqRel) < ahead_ms {
            self.moves.send_modify(|moves| *moves += 1);
        }
    }
}

impl Clock for MovableClock {
    fn monotonic(&self) -> Duration {
        self.base.monotonic()
    }

    fn wall_ms(&self) -> u64 {
        self.base.wall_ms().saturating_add_signed(self.ahead_ms())
    }

    fn real_ms(&self) -> u64 {
        self.base.real_ms()
    }

    fn wall_ms_of(&self, real_ms: u64) -> u64 {
        real_ms.saturating_add_signed(self.ahead_ms())
    }

    fn moves(&self) -> Option<watch::Receiver<u64>> {
        Some(self.moves.subscribe())
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.base.sleep_until(deadline)
    }
}

impl std::fmt::Debug for MovableClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MovableClock").field("ahead_ms", &self.ahead_ms()).finish_non_exhaustive()
    }
}
