//! A clock for nodes that run under callgrind, which slows their work down but not their timers. In real time, such a
//! node would gather too few purchases into each batch, and its periodic tasks would count as the work of a purchase.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{BoxFuture, Clock};

/// The environment variable that holds the factor and the origin.
const VARIABLE: &str = "MPSS_BENCH_SLOW_CLOCK";

/// A clock that runs `factor` times slower than `base`.
struct SlowClock {
    base: Arc<dyn Clock>,
    factor: u32,
    /// The time at which both clocks agree, in ms since 1970. All nodes have the same.
    origin_ms: u64,
}

/// Returns the command prefix that slows down the clock of a node by `factor` from `origin_ms` on.
pub(super) fn command(factor: u32, origin_ms: u64) -> [String; 2] {
    ["env".to_owned(), format!("{VARIABLE}={factor},{origin_ms}")]
}

/// Returns `system`, slowed down if this process was started with [`command`].
pub(crate) fn as_requested(system: Arc<dyn Clock>) -> Arc<dyn Clock> {
    let parse = |text: String| {
        let (factor, origin_ms) = text.split_once(',')?;
        Some((factor.parse::<std::num::NonZeroU32>().ok()?.get(), origin_ms.parse().ok()?))
    };
    match std::env::var(VARIABLE).ok().and_then(parse) {
        Some((factor, origin_ms)) => Arc::new(SlowClock { base: system, factor, origin_ms }),
        None => system,
    }
}

impl Clock for SlowClock {
    fn monotonic(&self) -> Duration {
        self.base.monotonic() / self.factor
    }

    fn wall_ms(&self) -> u64 {
        self.origin_ms + self.base.wall_ms().saturating_sub(self.origin_ms) / u64::from(self.factor)
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.base.sleep_until(deadline.saturating_mul(self.factor))
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::testing::VirtualClock;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn sleep_takes_a_multiple_of_its_duration_and_both_times_advance_by_the_duration() {
        let base: Arc<dyn Clock> = Arc::new(VirtualClock::default());
        let origin_ms = base.wall_ms();
        let slow = SlowClock { base: base.clone(), factor: 20, origin_ms };
        slow.sleep(Duration::from_secs(1)).await;
        assert_eq!(base.monotonic().as_secs(), 20);
        assert_eq!((slow.monotonic().as_secs(), slow.wall_ms() - origin_ms), (1, 1_000));
    }
}
