//! Polling with exponential backoff and a timeout.

use std::time::{Duration, Instant};

use tokio::time::{Interval, MissedTickBehavior};

/// Initial backoff.
const BACKOFF_MIN: Duration = Duration::from_millis(5);
/// Maximum backoff.
const BACKOFF_MAX: Duration = Duration::from_millis(250);

/// A backoff that doubles after each wait, up to a maximum.
#[derive(Debug)]
pub struct Backoff {
    next: Duration,
    max: Duration,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { next: BACKOFF_MIN, max: BACKOFF_MAX }
    }
}

impl Backoff {
    /// Returns a constant backoff, for one of many concurrent pollers.
    #[must_use]
    pub const fn fixed(pause: Duration) -> Self {
        Self { next: pause, max: pause }
    }

    /// Waits, then doubles the backoff.
    pub async fn wait(&mut self) {
        tokio::time::sleep(self.next).await;
        self.next = (self.next * 2).min(self.max);
    }
}

/// Returns an interval that ticks at most once per `period`.
#[must_use]
pub fn ticker(period: Duration) -> Interval {
    let mut pace = tokio::time::interval(period);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    pace
}

/// Calls `request` until it returns `Ok`.
///
/// # Panics
/// Panics with `what` and the last error if `limit` elapses first.
pub async fn until<T, E: std::fmt::Display>(
    what: &str,
    limit: Duration,
    request: impl AsyncFnMut() -> Result<T, E>,
) -> T {
    try_until(what, limit, request).await.unwrap_or_else(|reason| panic!("{reason}"))
}

/// Calls `request` until it returns `Ok`.
///
/// # Errors
/// A message with `what` and the last error if `limit` elapses first.
pub async fn try_until<T, E: std::fmt::Display>(
    what: &str,
    limit: Duration,
    request: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, String> {
    try_until_with(Backoff::default(), what, limit, request).await
}

/// Like [`try_until`], with another backoff.
///
/// # Errors
/// A message with `what` and the last error if `limit` elapses first.
pub async fn try_until_with<T, E: std::fmt::Display>(
    mut pause: Backoff,
    what: &str,
    limit: Duration,
    mut request: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, String> {
    let started = Instant::now();
    loop {
        match request().await {
            Ok(response) => return Ok(response),
            Err(reason) if started.elapsed() > limit => return Err(format!("{what}: not after {limit:?}: {reason}")),
            Err(_) => pause.wait().await,
        }
    }
}
