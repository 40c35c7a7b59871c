//! The system clock, with tokio timers.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::{BoxFuture, Clock};

/// The system clock. It keeps a handle to the tokio runtime that created it, so any thread can sleep on it.
#[derive(Debug, Clone)]
pub struct TokioClock {
    start: Instant,
    runtime: Handle,
}

impl TokioClock {
    /// Creates a clock whose monotonic time starts now.
    ///
    /// # Panics
    /// If called outside a tokio runtime.
    #[must_use]
    pub fn new() -> Self {
        Self { start: Instant::now(), runtime: Handle::current() }
    }
}

impl Default for TokioClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for TokioClock {
    fn monotonic(&self) -> Duration {
        self.start.elapsed()
    }

    fn wall_ms(&self) -> u64 {
        // A time before 1970 maps to zero, so that log time stands still instead of jumping.
        SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        // A timer registers with the current runtime, and dedicated threads may have none.
        let _entered = self.runtime.enter();
        Box::pin(tokio::time::sleep_until(self.start + deadline))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn sleep_until_does_not_return_early() {
        let clock = TokioClock::new();
        let deadline = clock.monotonic() + Duration::from_millis(5);
        clock.sleep_until(deadline).await;
        assert!(clock.monotonic() >= deadline);
        assert!(clock.wall_ms() > 1_700_000_000_000);
    }

    #[tokio::test]
    async fn sleep_works_outside_tokio_runtime() {
        let clock = TokioClock::new();
        tokio::task::spawn_blocking(move || {
            std::thread::spawn(move || futures::executor::block_on(clock.sleep(Duration::from_millis(1))))
                .join()
                .expect("the sleep ends")
        })
        .await
        .expect("joined");
    }
}
