//! Time travel for tests: a clock whose business time is set apart from the machine's (accounting 2).
//!
//! Only [`Clock::wall_ms`] is moved. Deadlines and [`Clock::real_ms`] stay, so that a move neither times a request out
//! nor makes a signature stale.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use crate::{BoxFuture, Clock};

/// A clock that runs at the pace of another one, ahead of it or behind.
pub struct MovableClock {
    machine: Arc<dyn Clock>,
    ahead_ms: Arc<AtomicI64>,
    moves: watch::Sender<u64>,
}

impl MovableClock {
    /// A clock that is `ahead_ms` ahead of `machine`; behind it when negative.
    #[must_use]
    pub fn new(machine: Arc<dyn Clock>, ahead_ms: i64) -> Arc<Self> {
        Arc::new(Self { machine, ahead_ms: Arc::new(AtomicI64::new(ahead_ms)), moves: watch::Sender::new(0) })
    }

    /// A clock that moves with this one, over the timers of another `machine`: each node sleeps on its own threads.
    #[must_use]
    pub fn over(&self, machine: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { machine, ahead_ms: self.ahead_ms.clone(), moves: self.moves.clone() })
    }

    /// Offset from the machine's clock, in ms.
    #[must_use]
    pub fn ahead_ms(&self) -> i64 {
        self.ahead_ms.load(Ordering::Acquire)
    }

    /// Raises the offset to `ahead_ms`. A clock that is further ahead stays: log time never goes back.
    pub fn advance(&self, ahead_ms: i64) {
        if self.ahead_ms.fetch_max(ahead_ms, Ordering::AcqRel) < ahead_ms {
            self.moves.send_modify(|moves| *moves += 1);
        }
    }
}

impl Clock for MovableClock {
    fn monotonic(&self) -> Duration {
        self.machine.monotonic()
    }

    fn wall_ms(&self) -> u64 {
        self.machine.wall_ms().saturating_add_signed(self.ahead_ms())
    }

    fn real_ms(&self) -> u64 {
        self.machine.real_ms()
    }

    fn wall_ms_of(&self, real_ms: u64) -> u64 {
        real_ms.saturating_add_signed(self.ahead_ms())
    }

    fn moves(&self) -> Option<watch::Receiver<u64>> {
        Some(self.moves.subscribe())
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.machine.sleep_until(deadline)
    }
}

impl std::fmt::Debug for MovableClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MovableClock").field("ahead_ms", &self.ahead_ms()).finish_non_exhaustive()
    }
}
