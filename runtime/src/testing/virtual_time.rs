//! Clock, randomness and tasks for tests on tokio's paused time.
//!
//! Under `#[tokio::test(start_paused = true)]`, time advances only while every task is waiting, so a busy machine causes
//! neither an election nor a timeout.

#![expect(clippy::disallowed_methods, reason = "drives tokio's paused clock")]

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

use crate::real::{TokioClock, TokioSpawner};
use crate::{BoxFuture, Clock, Random, Spawner, TaskHandle};

/// A wall clock that starts at [`VirtualClock::START_MS`] and follows tokio's time. Clones share one offset.
#[derive(Debug, Clone, Default)]
pub struct VirtualClock {
    since_start: TokioClock,
    ahead_ms: Arc<AtomicU64>,
}

impl VirtualClock {
    /// Wall time at the start of a test, in ms since 1970: 2026-11-23 10:00 China time, far from the day cut.
    pub const START_MS: u64 = 1_795_399_200_000;

    /// Returns an independent clock that is `ahead_ms` ahead of the start time.
    #[must_use]
    pub fn ahead_by(&self, ahead_ms: u64) -> Self {
        Self { since_start: self.since_start.clone(), ahead_ms: Arc::new(AtomicU64::new(ahead_ms)) }
    }

    /// Moves the wall clock forward by `ms`. Monotonic time, and so every timeout, is unaffected.
    pub fn advance(&self, ms: u64) {
        self.ahead_ms.fetch_add(ms, Ordering::Relaxed);
    }
}

impl Clock for VirtualClock {
    fn monotonic(&self) -> Duration {
        self.since_start.monotonic()
    }

    fn wall_ms(&self) -> u64 {
        let elapsed_ms = u64::try_from(self.monotonic().as_millis()).expect("a test is shorter than 2^64 ms");
        Self::START_MS + self.ahead_ms.load(Ordering::Relaxed) + elapsed_ms
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.since_start.sleep_until(deadline)
    }
}

/// A random source that is the same in every run. The environment variable `MPSS_TEST_SEED` selects another sequence.
#[derive(Debug)]
pub struct TestRandom(Mutex<SmallRng>);

impl Default for TestRandom {
    /// # Panics
    /// If `MPSS_TEST_SEED` is set and is not an unsigned integer.
    fn default() -> Self {
        let seed = std::env::var("MPSS_TEST_SEED").map_or(1, |seed| seed.parse().expect("MPSS_TEST_SEED is a number"));
        Self(Mutex::new(SmallRng::seed_from_u64(seed)))
    }
}

impl Random for TestRandom {
    fn fill(&self, bytes: &mut [u8]) {
        self.0.lock().fill_bytes(bytes);
    }

    fn fork(&self, _label: &str) -> Arc<dyn Random> {
        Arc::new(Self(Mutex::new(SmallRng::from_rng(&mut *self.0.lock()))))
    }
}

/// A spawner that runs dedicated work as ordinary tasks, because paused time would jump ahead of another thread.
#[derive(Debug)]
pub struct SingleThreadSpawner(pub Arc<TokioSpawner>);

impl Spawner for SingleThreadSpawner {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawn(name, task)
    }

    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawn(name, task)
    }
}

/// Makes paused time usable with real sockets: from now on it advances by at most 1 ms for each poll of the sockets.
///
/// Tokio would otherwise jump to the next timeout while a packet is in the kernel. A stalled process still uses up no
/// time, so a short timeout expires only if the other side, on the same runtime, really does not respond.
///
/// # Panics
/// Outside a tokio runtime.
pub fn advance_in_steps() {
    const STEP: Duration = Duration::from_millis(1);
    tokio::spawn(async {
        // Paused time stands still while a blocking task runs.
        while tokio::task::spawn_blocking(|| std::thread::sleep(STEP)).await.is_ok() {
            tokio::time::sleep(STEP).await;
        }
    });
}
