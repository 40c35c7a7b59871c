//! Rate limiting: one token bucket per key, in a table of fixed size.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use mpss_runtime::Random;
use parking_lot::Mutex;

use crate::{ErrorCode, Problem};

/// Number of buckets. Keys that collide evict each other and start with a full bucket, so the limit is sometimes
/// lenient but memory is constant.
const SLOTS: usize = 16_384;
/// Number of slots per lock.
const SLOTS_PER_LOCK: usize = 64;
/// Bucket capacity, in seconds of refill.
const BURST_S: u64 = 2;
/// One token. Tokens are counted in thousandths, so that the refill per millisecond is an integer.
const TOKEN: u64 = 1_000;

#[derive(Debug, Clone, Copy, Default)]
struct Bucket {
    key: u64,
    tokens: u64,
    filled_ms: u64,
}

/// Token buckets by key, such as a subscriber, an SP or an address.
pub struct RateLimiter {
    /// The source of the limit, as a refusal names it.
    setting: &'static str,
    per_second: u64,
    seed: u64,
    slots: Vec<Mutex<[Bucket; SLOTS_PER_LOCK]>>,
}

impl RateLimiter {
    /// Creates buckets that admit `per_second` requests per second; 0 disables the limit.
    pub fn new(setting: &'static str, per_second: u32, random: &dyn Random) -> Self {
        let locks = if per_second == 0 { 0 } else { SLOTS / SLOTS_PER_LOCK };
        let mut seed = [0; 8];
        // A random seed keeps an attacker from choosing keys that collide.
        random.fill(&mut seed);
        let slots = (0..locks).map(|_| Mutex::new([Bucket::default(); SLOTS_PER_LOCK])).collect();
        Self { setting, per_second: per_second.into(), seed: u64::from_le_bytes(seed) | 1, slots }
    }

    /// Takes a token from the bucket of `key` at monotonic time `now`.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`], with the time until the next token.
    pub fn admit(&self, key: u64, now: Duration) -> Result<(), Problem> {
        self.take(key, TOKEN, now)
    }

    /// Like [`Self::admit`], but leaves the token in the bucket. For a limit that counts only failed requests.
    pub fn check(&self, key: u64, now: Duration) -> Result<(), Problem> {
        self.take(key, 0, now)
    }

    fn take(&self, key: u64, cost: u64, now: Duration) -> Result<(), Problem> {
        if self.slots.is_empty() {
            return Ok(());
        }
        let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        let slot = slot_of(key, self.seed);
        let full = self.per_second * BURST_S * TOKEN;
        let mut slots = self.slots[slot / SLOTS_PER_LOCK].lock();
        let bucket = &mut slots[slot % SLOTS_PER_LOCK];
        if bucket.key != key {
            // A check must not evict the bucket of another key.
            if cost == 0 {
                return Ok(());
            }
            *bucket = Bucket { key, tokens: full, filled_ms: now_ms };
        }
        // `per_second` tokens per second are `per_second` thousandths per millisecond.
        let refill = now_ms.saturating_sub(bucket.filled_ms).saturating_mul(self.per_second);
        bucket.tokens = bucket.tokens.saturating_add(refill).min(full);
        bucket.filled_ms = now_ms;
        if bucket.tokens < TOKEN {
            let missing_ms = (TOKEN - bucket.tokens).div_ceil(self.per_second);
            let detail = format!("the limit is {} a second, by {}", self.per_second, self.setting);
            return Err(
                Problem::detailed(ErrorCode::TooManyRequests, detail).retry_after(Duration::from_millis(missing_ms))
            );
        }
        bucket.tokens -= cost;
        Ok(())
    }
}

/// Returns the key under which limits count `value`, such as a name or a pair of keys.
pub fn key_of(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn slot_of(key: u64, seed: u64) -> usize {
    // The splitmix64 finalizer spreads consecutive keys over all slots.
    let mut bits = key ^ seed;
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    ((bits ^ (bits >> 31)) as usize) % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    struct FixedRandom;
    impl Random for FixedRandom {
        fn fill(&self, bytes: &mut [u8]) {
            bytes.fill(7);
        }
        fn fork(&self, _: &str) -> Arc<dyn Random> {
            Arc::new(FixedRandom)
        }
    }

    #[test]
    fn burst_is_admitted_then_rate_applies() {
        let rates = RateLimiter::new("test", 10, &FixedRandom);
        let start = Duration::from_secs(1_000);
        assert_eq!((0..100).filter(|_| rates.admit(1, start).is_ok()).count(), 20);
        let problem = rates.admit(1, start).expect_err("empty");
        assert_eq!((problem.status(), problem.code()), (429, "too_many_requests"));
        assert!(String::from_utf8_lossy(&problem.to_json()).contains("10 a second, by test"));
        assert!(rates.admit(2, start).is_ok(), "another subscriber is not concerned");
        let passed = (0..5_000).filter(|ms| rates.admit(1, start + Duration::from_millis(*ms)).is_ok()).count();
        assert!((49..=50).contains(&passed), "{passed}");
    }

    #[test]
    fn stopped_or_reversed_clock_adds_no_tokens() {
        let rates = RateLimiter::new("test", 1, &FixedRandom);
        let start = Duration::from_secs(10);
        assert!(rates.admit(1, start).is_ok() && rates.admit(1, start).is_ok());
        assert!(rates.admit(1, start - Duration::from_secs(5)).is_err());
    }

    #[test]
    fn rate_zero_disables_the_limit() {
        let rates = RateLimiter::new("test", 0, &FixedRandom);
        assert!((0..100_000).all(|_| rates.admit(1, Duration::ZERO).is_ok()));
    }
}
