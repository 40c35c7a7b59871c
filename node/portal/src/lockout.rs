//! Brute-force protection: a fixed-size, per-node table of failed sign-in attempts.

use std::time::Duration;

use mpss_runtime::Random;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};

/// Number of slots. Colliding keys share a counter, which may lock early but prevents evicting a counter by flooding
/// the table.
const ROWS: usize = 16_384;

#[derive(Debug, Clone, Copy, Default)]
struct Row {
    failures: u32,
    /// Expiry of the counter on the monotonic clock, in ms.
    until_ms: u64,
}

/// Failed-attempt counters by key.
pub(crate) struct Lockout {
    failures_max: u32,
    lock: Duration,
    seed: [u8; 16],
    rows: Mutex<Vec<Row>>,
}

impl Lockout {
    /// Creates a table that locks a key for `lock` after `failures_max` failures.
    pub(crate) fn new(failures_max: u32, lock: Duration, random: &dyn Random) -> Self {
        let mut seed = [0; 16];
        // The seed prevents attackers from choosing colliding keys.
        random.fill(&mut seed);
        Self { failures_max, lock, seed, rows: Mutex::new(vec![Row::default(); ROWS]) }
    }

    /// Starts an attempt, or returns false if `key` is locked. The attempt counts as failed until [`Lockout::release`],
    /// so concurrent attempts cannot exceed the limit.
    pub(crate) fn begin(&self, key: &str, now: Duration) -> bool {
        let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        let mut rows = self.rows.lock();
        let row = &mut rows[self.slot(key)];
        if now_ms >= row.until_ms {
            *row = Row::default();
        }
        if row.failures >= self.failures_max {
            return false;
        }
        row.failures += 1;
        let lock_ms = u64::try_from(self.lock.as_millis()).unwrap_or(u64::MAX);
        row.until_ms = now_ms.saturating_add(lock_ms);
        true
    }

    /// Removes the attempt from the failure count.
    pub(crate) fn release(&self, key: &str) {
        let row = &mut self.rows.lock()[self.slot(key)];
        row.failures = row.failures.saturating_sub(1);
    }

    fn slot(&self, key: &str) -> usize {
        let digest = Sha256::new().chain_update(self.seed).chain_update(key).finalize();
        let number = digest.iter().take(4).fold(0_usize, |number, byte| number << 8 | usize::from(*byte));
        number % ROWS
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    struct FixedRandom;
    impl Random for FixedRandom {
        fn fill(&self, bytes: &mut [u8]) {
            bytes.fill(7);
        }
        fn fork(&self, _: &str) -> Arc<dyn Random> {
            Arc::new(Self)
        }
    }

    #[test]
    fn only_failed_attempts_lock_and_lock_expires() {
        let lockout = Lockout::new(3, Duration::from_secs(60), &FixedRandom);
        let at = Duration::from_secs;
        for _ in 0..100 {
            assert!(lockout.begin("rita", at(1)));
            lockout.release("rita");
        }
        assert!((0..3).all(|_| lockout.begin("rita", at(1))));
        assert!(!lockout.begin("rita", at(1)) && !lockout.begin("rita", at(60)));
        assert!(lockout.begin("sam", at(1)), "another name");
        assert!(lockout.begin("rita", at(61)), "the lock has expired");
    }
}
