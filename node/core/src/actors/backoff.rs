//! Exponential backoff with jitter, so that clients waiting for the same resource do not all retry at once.

use std::time::Duration;

use mpss_runtime::Random;

/// The minimum and maximum delay.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Backoff {
    pub(crate) min: Duration,
    pub(crate) max: Duration,
}

impl Backoff {
    /// Returns the delay after `failures` consecutive failures: a random 50 to 100 % of the capped exponential delay.
    pub(crate) fn delay(&self, failures: u32, random: &dyn Random) -> Duration {
        let doubled = self.min.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1)));
        let capped = doubled.min(self.max).max(self.min);
        let half_ms = u64::try_from(capped.as_millis() / 2).unwrap_or(u64::MAX);
        capped - Duration::from_millis(half_ms) + Duration::from_millis(random.below(half_ms + 1))
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::OsRandom;

    use super::*;

    #[test]
    fn delay_doubles_up_to_the_maximum_and_stays_in_range() {
        let backoff = Backoff { min: Duration::from_millis(100), max: Duration::from_secs(5) };
        for (failures, longest_ms) in [(0, 100), (1, 100), (2, 200), (4, 800), (7, 5_000), (u32::MAX, 5_000)] {
            for _ in 0..50 {
                let delay = backoff.delay(failures, &OsRandom);
                assert!(delay <= Duration::from_millis(longest_ms), "{failures}: {delay:?}");
                assert!(delay >= Duration::from_millis(longest_ms / 2), "{failures}: {delay:?}");
            }
        }
    }
}
