//! Clock, randomness and tasks of a replica on tokio's paused time.
//!
//! Time passes only while every task waits, so a stalled machine causes no election and no time-out. Tests need
//! `#[tokio::test(start_paused = true)]`.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::real::{TokioClock, TokioSpawner};
use mpss_runtime::{BoxFuture, Clock, Random, Spawner, TaskHandle};
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

/// Wall time at the start of a test, in ms since 1970.
const START_MS: u64 = 1_790_000_000_000;

/// A wall clock that moves with the paused time.
#[derive(Clone, Default)]
pub struct VirtualClock {
    since_start: TokioClock,
    ahead_ms: u64,
}

impl VirtualClock {
    /// The clock of a machine that is ahead of this one.
    pub fn ahead_by(&self, ahead_ms: u64) -> Self {
        Self { ahead_ms, ..self.clone() }
    }
}

impl Clock for VirtualClock {
    fn monotonic(&self) -> Duration {
        self.since_start.monotonic()
    }

    fn wall_ms(&self) -> u64 {
        START_MS + self.ahead_ms + u64::try_from(self.monotonic().as_millis()).expect("a short test")
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.since_start.sleep_until(deadline)
    }
}

/// The same draws in every run; `MPSS_TEST_SEED` gives others.
pub struct Seeded(Mutex<SmallRng>);

impl Default for Seeded {
    fn default() -> Self {
        let seed = std::env::var("MPSS_TEST_SEED").map_or(1, |seed| seed.parse().expect("MPSS_TEST_SEED is a number"));
        Self(Mutex::new(SmallRng::seed_from_u64(seed)))
    }
}

impl Random for Seeded {
    fn fill(&self, bytes: &mut [u8]) {
        self.0.lock().fill_bytes(bytes);
    }

    fn fork(&self, _label: &str) -> Arc<dyn Random> {
        Arc::new(Self(Mutex::new(SmallRng::from_rng(&mut *self.0.lock()))))
    }
}

/// Runs dedicated work as tasks: paused time would leap ahead while another thread works.
pub struct OneThread(pub Arc<TokioSpawner>);

impl Spawner for OneThread {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawn(name, task)
    }

    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawn(name, task)
    }
}
