//! Polling with exponential backoff and a timeout.

use std::time::{Duration, Instant};

use tokio::time::{Interval, MissedTickBehavior};

/// Initial backoff.
const PAUSE_MIN: Duration = Duration::from_millis(5);
/// Maximum backoff.
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// A backoff that doubles after each wait, up to a maximum.
#[derive(Debug)]
pub struct Pause {
    next: Duration,
    most: Duration,
}

impl Default for Pause {
    fn default() -> Self {
        Self { next: PAUSE_MIN, most: PAUSE_MAX }
    }
}

impl Pause {
    /// Returns a constant backoff, for one of many concurrent pollers.
    #[must_use]
    pub const fn steady(pause: Duration) -> Self {
        Self { next: pause, most: pause }
    }

    /// Waits, then doubles the backoff.
    pub async fn wait(&mut self) {
        tokio::time::sleep(self.next).await;
        self.next = (self.next * 2).min(self.most);
    }
}

/// Returns an interval that ticks at most once per `period`.
#[must_use]
pub fn pace(period: Duration) -> Interval {
    let mut pace = tokio::time::interval(period);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    pace
}

/// Calls `ask` until it returns `Ok`.
///
/// # Panics
/// Panics with `what` and the last error if `bound` elapses first.
pub async fn until<T, E: std::fmt::Display>(what: &str, bound: Duration, ask: impl AsyncFnMut() -> Result<T, E>) -> T {
    asked(what, bound, ask).await.unwrap_or_else(|why| panic!("{why}"))
}

/// Calls `ask` until it returns `Ok`.
///
/// # Errors
/// A message with `what` and the last error if `bound` elapses first.
pub async fn asked<T, E: std::fmt::Display>(
    what: &str,
    bound: Duration,
    ask: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, String> {
    asked_with(Pause::default(), what, bound, ask).await
}

/// Like [`asked`], with another backoff.
///
/// # Errors
/// A message with `what` and the last error if `bound` elapses first.
pub async fn asked_with<T, E: std::fmt::Display>(
    mut pause: Pause,
    what: &str,
    bound: Duration,
    mut ask: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, String> {
    let begun = Instant::now();
    loop {
        match ask().await {
            Ok(answer) => return Ok(answer),
            Err(why) if begun.elapsed() > bound => return Err(format!("{what}: not after {bound:?}: {why}")),
            Err(_) => pause.wait().await,
        }
    }
}
