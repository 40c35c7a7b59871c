//! A limit on a log message that any caller can cause.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Lets one message through in each minute.
#[derive(Debug, Default)]
pub struct LogThrottle {
    next_minute: AtomicU64,
}

impl LogThrottle {
    /// Returns `true` if the message may be logged at the monotonic time `now`.
    pub fn admit(&self, now: Duration) -> bool {
        let minute = now.as_secs() / 60;
        self.next_minute.fetch_max(minute + 1, Ordering::Relaxed) <= minute
    }
}
