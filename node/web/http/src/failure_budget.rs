//! Failure budgets: a leaky bucket per caller that wrong guesses fill and successes drain.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use parking_lot::Mutex;

use crate::rate_limit::key_of;
use crate::{ErrorCode, Problem};

/// Number of keys at which the emptier half of the buckets is dropped. Keys never share a bucket, because an attacker
/// with many addresses could then lock out every caller.
const KEYS_MAX: usize = 65_536;
/// Interval at which an attempt checks whether earlier ones have finished.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// An attempt that is cancelled sooner counts as failed: its caller may have disconnected to avoid the count. A later
/// cancellation has an unknown outcome.
const EARLY_CANCEL: Duration = Duration::from_secs(1);
/// An unfinished attempt is recent in the slice of this length in which it began, and in the next one.
const SLICE_MS: u128 = 100;
/// Number of attempts with an unknown outcome that count as one failure. At full cost, one election would lock out
/// every busy caller.
const UNKNOWN_PER_FAILURE: u32 = 10;
/// Number of successes that make up for one failure. It is also the most that one subscriber contributes in a period,
/// so each account of an attacker earns one guess.
const SUCCESSES_PER_FAILURE: u8 = 10;
/// Number of one-byte counters of subscribers' successes. A collision only withholds a refill.
const SUCCESS_COUNTERS: usize = 1 << 21;

/// Number of changes that one sale makes up for.
const CHANGES_PER_SALE: u32 = 10;

/// Time in which a budget for passwords refills.
pub const PASSWORD_PERIOD: Duration = Duration::from_secs(900);

/// The successes that have refilled a budget in the current period.
#[derive(Default)]
struct Successes {
    /// Monotonic time at which the period ends.
    until: Duration,
    by_subscriber: Vec<u8>,
}

#[derive(Default)]
struct Bucket {
    /// Monotonic time at which all failures have leaked out.
    empty_at: Duration,
    /// Number of unfinished attempts.
    pending: u32,
    /// The number of those that began in `slice`, and in the one before.
    recent: [u32; 2],
    slice: u128,
}

impl Bucket {
    fn advance(&mut self, now: Duration) {
        let slice = now.as_millis() / SLICE_MS;
        if slice > self.slice {
            self.recent = [0, if slice == self.slice + 1 { self.recent[0] } else { 0 }];
            self.slice = slice;
        }
    }
}

/// The failures that each caller may still have at this node.
pub struct FailureBudget {
    /// The limit and its setting, as a refusal names them.
    limit: String,
    period: Duration,
    /// Time in which one failure leaks out.
    cost: Duration,
    /// What one success takes out of a bucket.
    refill: Duration,
    /// What an unfinished attempt reserves once it is no longer recent, while the budget is almost unused.
    slow_cost: Duration,
    clock: Arc<dyn Clock>,
    buckets: Mutex<BTreeMap<u64, Bucket>>,
    successes: Mutex<Successes>,
}

impl FailureBudget {
    /// Creates a budget of `failures_max` per key that refills evenly over `period`. Returns `None` for 0, which means
    /// no limit.
    pub fn new(setting: &str, failures_max: u32, period: Duration, clock: Arc<dyn Clock>) -> Option<Self> {
        let limit = format!("{failures_max} in {} minutes, by {setting}", period.as_secs() / 60);
        let cost = period.checked_div(failures_max)?;
        Some(Self {
            limit,
            period,
            cost,
            refill: cost / SUCCESSES_PER_FAILURE.into(),
            slow_cost: cost,
            clock,
            buckets: Mutex::default(),
            successes: Mutex::default(),
        })
    }

    /// Lets an attempt that is waiting, for example for a bank, reserve only as much as an unknown outcome costs, so that
    /// one slow partner does not hold up a caller's other purchases. That ends once a tenth of the budget is used, and
    /// wrong guesses beyond the budget become a debt.
    #[must_use]
    pub fn with_slow_attempts(self) -> Self {
        Self { slow_cost: self.cost / UNKNOWN_PER_FAILURE, ..self }
    }

    /// Creates a daily budget for changes, which sales refill.
    pub fn for_changes(setting: &str, changes_max: u32, clock: Arc<dyn Clock>) -> Option<Self> {
        let budget = Self::new(setting, changes_max, Duration::from_secs(86_400), clock)?;
        Some(Self { refill: budget.cost * CHANGES_PER_SALE, ..budget })
    }

    /// Creates a province's budget for changes. It is so large that no single channel there can use it up.
    pub fn for_province_changes(partner_changes_max: u32, clock: Arc<dyn Clock>) -> Option<Self> {
        Self::for_changes("10 × http.partner_changes_max", partner_changes_max.saturating_mul(10), clock)
    }

    /// Returns the limit and its setting, in English.
    #[must_use]
    pub fn limit(&self) -> &str {
        &self.limit
    }

    /// Refills a budget for a payment of `subscriber`. A full budget stays as it is.
    pub fn count_success(&self, key: u64, subscriber: u64) {
        let now = self.clock.monotonic();
        let mut buckets = self.buckets.lock();
        let Some(bucket) = buckets.get_mut(&key).filter(|bucket| bucket.empty_at > now) else { return };
        let mut successes = self.successes.lock();
        if now >= successes.until {
            *successes = Successes { until: now + self.period, by_subscriber: vec![0; SUCCESS_COUNTERS] };
        }
        let count = &mut successes.by_subscriber[key_of(subscriber) as usize % SUCCESS_COUNTERS];
        if *count < SUCCESSES_PER_FAILURE {
            *count += 1;
            bucket.empty_at = bucket.empty_at.saturating_sub(self.refill);
        }
    }

    /// Starts an attempt. Waits while unfinished attempts could use up the budget, so that parallel guesses cannot
    /// exceed it.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`] if the budget is used up, with the time until the next attempt.
    pub async fn begin(&self, key: u64) -> Result<Attempt<'_>, Problem> {
        loop {
            let now = self.clock.monotonic();
            if let Some(slice) = self.reserve(key, now)? {
                return Ok(Attempt { budget: self, key, begun: now, slice, charge: None });
            }
            self.clock.sleep(POLL_INTERVAL).await;
        }
    }

    /// Counts a request at once, because its response will not show whether it has failed.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`] if the budget is used up.
    pub fn charge(&self, key: u64) -> Result<(), Problem> {
        let now = self.clock.monotonic();
        let Ok(Some(slice)) = self.reserve(key, now) else {
            let detail = format!(
                "too many requests of this kind from this caller ({}); wait for the time in Retry-After",
                self.limit
            );
            return Err(Problem::detailed(ErrorCode::TooManyRequests, detail).retry_after(self.cost));
        };
        Attempt { budget: self, key, begun: now, slice, charge: None }.finish(true);
        Ok(())
    }

    /// Returns the slice in which the attempt is counted, or `None` if it must wait.
    fn reserve(&self, key: u64, now: Duration) -> Result<Option<u128>, Problem> {
        let mut buckets = self.buckets.lock();
        if buckets.len() >= KEYS_MAX {
            let mut times: Vec<_> = buckets.values().map(|bucket| bucket.empty_at).collect();
            let median = *times.select_nth_unstable(KEYS_MAX / 2).1;
            buckets.retain(|_, bucket| bucket.pending > 0 || bucket.empty_at > median);
        }
        let bucket = buckets.entry(key).or_default();
        let level = bucket.empty_at.saturating_sub(now) + self.cost;
        if level > self.period {
            metrics::counter!("mpss_guesses_refused_total").increment(1);
            let detail = format!(
                "too many wrong passwords or codes from this caller ({}); wait for the time in Retry-After",
                self.limit
            );
            return Err(Problem::detailed(ErrorCode::TooManyRequests, detail).retry_after(level - self.period));
        }
        bucket.advance(now);
        let recent = bucket.recent[0] + bucket.recent[1];
        let is_almost_unused = level <= self.period / UNKNOWN_PER_FAILURE;
        let slow_cost = if is_almost_unused { self.slow_cost } else { self.cost };
        let fits = level + self.cost * recent + slow_cost * (bucket.pending - recent) <= self.period;
        bucket.pending += u32::from(fits);
        bucket.recent[0] += u32::from(fits);
        Ok(fits.then_some(bucket.slice))
    }
}

/// A reservation of one failure in a [`FailureBudget`].
pub struct Attempt<'a> {
    budget: &'a FailureBudget,
    key: u64,
    begun: Duration,
    slice: u128,
    /// What the attempt adds to the bucket, once it has finished.
    charge: Option<Duration>,
}

impl Attempt<'_> {
    /// Ends the attempt, and counts it if it has failed.
    pub fn finish(mut self, failed: bool) {
        self.charge = Some(self.budget.cost * u32::from(failed));
        drop(self);
    }

    /// Ends an attempt whose outcome is unknown, and counts a fraction of a failure.
    pub fn finish_unknown(mut self) {
        self.charge = Some(self.budget.cost / UNKNOWN_PER_FAILURE);
        drop(self);
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        let now = self.budget.clock.monotonic();
        let mut buckets = self.budget.buckets.lock();
        let Some(bucket) = buckets.get_mut(&self.key) else { return };
        bucket.pending -= 1;
        if let age @ 0..2 = bucket.slice - self.slice {
            bucket.recent[age as usize] -= 1;
        }
        let per_failure = if now < self.begun + EARLY_CANCEL { 1 } else { UNKNOWN_PER_FAILURE };
        let charge = self.charge.unwrap_or_else(|| self.budget.cost / per_failure);
        if !charge.is_zero() {
            bucket.empty_at = bucket.empty_at.max(now) + charge;
        } else if bucket.pending == 0 && bucket.empty_at <= now {
            buckets.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use mpss_runtime::testing::VirtualClock;

    use super::*;

    fn budget(failures_max: u32, period_s: u64) -> FailureBudget {
        FailureBudget::new("test", failures_max, Duration::from_secs(period_s), Arc::new(VirtualClock::default()))
            .expect("a limit")
    }

    /// Fails until the budget refuses, and returns the number of failures.
    async fn exhaust(budget: &FailureBudget, key: u64) -> u32 {
        let mut failures = 0;
        while let Ok(attempt) = budget.begin(key).await {
            attempt.finish(true);
            failures += 1;
        }
        failures
    }

    #[tokio::test(start_paused = true)]
    async fn day_of_guessing_stays_within_the_documented_bounds() {
        for (failures_max, period_s, per_day) in [(30, 900, 2_910), (1_000, 900, 97_000), (100, 86_400, 200)] {
            let budget = budget(failures_max, period_s);
            let mut failures = exhaust(&budget, 1).await;
            for _ in 0..24 * 60 {
                tokio::time::advance(Duration::from_secs(60)).await;
                failures += exhaust(&budget, 1).await;
            }
            assert_eq!((failures, exhaust(&budget, 2).await), (per_day, failures_max));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn three_percent_of_typing_errors_at_a_peak_are_never_refused() {
        let budget = budget(1_000, 900);
        for buyer in 0..200_000 {
            let is_mistyped = buyer % 33 == 0;
            budget.begin(1).await.expect("within the share").finish(is_mistyped);
            if !is_mistyped {
                budget.count_success(1, buyer);
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn successes_earn_one_guess_per_subscriber_and_period_and_are_not_saved_up() {
        let budget = budget(30, 900);
        for _ in 0..2 {
            (100..1_000).for_each(|buyer| budget.count_success(1, buyer));
            assert_eq!(exhaust(&budget, 1).await, 30);
            (0..1_000).for_each(|turn| budget.count_success(1, turn % 3));
            assert_eq!(exhaust(&budget, 1).await, 3);
            tokio::time::advance(PASSWORD_PERIOD).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn attempt_waits_while_earlier_ones_could_use_up_the_budget() {
        let budget = budget(1, 900);
        let first = budget.begin(1).await.expect("unused");
        assert!(budget.begin(1).now_or_never().is_none());
        first.finish(false);
        assert_eq!(exhaust(&budget, 1).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn early_disconnect_counts_fully_and_unknown_outcome_as_a_tenth() {
        let budget = budget(30, 86_400);
        let mut slow = Vec::new();
        for _ in 0..20 {
            drop(budget.begin(1).await);
            slow.push(budget.begin(2).await);
            budget.begin(3).await.expect("within the budget").finish_unknown();
        }
        tokio::time::advance(EARLY_CANCEL).await;
        drop(slow);
        for (key, left) in [(1, 10), (2, 28), (3, 28)] {
            assert_eq!(exhaust(&budget, key).await, left, "{key}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn flood_of_keys_neither_frees_nor_locks_other_callers() {
        let budget = budget(3, 900);
        exhaust(&budget, 0).await;
        for key in 1..=KEYS_MAX as u64 {
            budget.begin(key).await.expect("a new key").finish(true);
        }
        assert!(budget.buckets.lock().len() < KEYS_MAX);
        assert_eq!((exhaust(&budget, 0).await, exhaust(&budget, u64::MAX).await), (0, 3));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_attempts_leave_room_for_others_and_their_failures_become_a_debt() {
        let clock = Arc::new(mpss_runtime::real::TokioClock::new());
        let budget = FailureBudget::new("test", 10, PASSWORD_PERIOD, clock).expect("a limit").with_slow_attempts();
        let begin = || budget.begin(1).now_or_never().map(|attempt| attempt.expect("not used up"));
        let mut waiting: Vec<_> = std::iter::from_fn(begin).collect();
        assert_eq!(waiting.len(), 10);
        tokio::time::advance(Duration::from_millis(200)).await;
        waiting.extend(std::iter::from_fn(begin));
        assert_eq!(waiting.len(), 19);
        waiting.into_iter().for_each(|attempt| attempt.finish(true));
        tokio::time::advance(PASSWORD_PERIOD - Duration::from_secs(1)).await;
        assert!(budget.begin(1).await.is_err());
    }
}
