//! Figures that need more than one sample. All times are monotonic.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
/// Number of minutes from which a trend of the free space is computed, at least and at most.
const TREND_MINUTES: (usize, usize) = (60, 360);
/// Number of failures from one address that count as guessing.
pub const GUESSES_MIN: usize = 100;
/// Number of addresses at which the half with the fewest failures is dropped.
const ADDRESSES_MAX: usize = 4_096;

/// Recent sizes of a process without its log, from which the memory that a snapshot needs is estimated.
///
/// A snapshot holds a copy-on-write view, so the state doubles if every page changes meanwhile. The size of the state
/// is the lowest recent sample, because the later ones may already include such copies, or memory that is not yet
/// returned to the system.
#[derive(Debug, Default)]
pub struct StateSize(VecDeque<(Duration, u64)>);

impl StateSize {
    /// Adds a sample, and returns the lowest within `span`, in bytes.
    pub fn lowest(&mut self, now: Duration, span: Duration, bytes: u64) -> u64 {
        self.0.retain(|(at, earlier)| *earlier < bytes && *at + span > now);
        self.0.push_back((now, bytes));
        self.0.front().map_or(bytes, |(_, lowest)| *lowest)
    }
}

/// Recent values of `N` counters that start at zero.
#[derive(Debug, Default)]
pub struct CounterWindow<const N: usize>(VecDeque<(Duration, [u64; N])>);

impl<const N: usize> CounterWindow<N> {
    /// Adds a sample, and returns the increase of each counter within `span`.
    pub fn increase(&mut self, now: Duration, span: Duration, counters: [u64; N]) -> [u64; N] {
        if self.0.is_empty() {
            self.0.push_back((now, [0; N]));
        }
        self.0.push_back((now, counters));
        while self.0.len() > 2 && self.0[1].0 + span <= now {
            self.0.pop_front();
        }
        std::array::from_fn(|index| counters[index].saturating_sub(self.0[0].1[index]))
    }
}

/// Returns the upper limit of the bucket that contains the 99th percentile, or `None` if all are empty.
#[must_use]
pub fn p99(limits: &[u64], counts: &[u64]) -> Option<u64> {
    let (total, mut seen) = (counts.iter().sum::<u64>(), 0);
    let bucket = counts.iter().position(|count| {
        seen += count;
        seen > 0 && seen * 100 >= total * 99
    });
    limits.get(bucket?).copied()
}

/// The free space of a volume, once a minute.
#[derive(Debug, Default)]
pub struct SpaceTrend(VecDeque<(Duration, u64)>);

impl SpaceTrend {
    /// Adds a sample, and returns the hours until the space is used up if it is shrinking.
    ///
    /// The log grows and is purged again, so the trend compares the peaks of the older and the newer half.
    pub fn hours_left(&mut self, now: Duration, free_bytes: u64) -> Option<u64> {
        if self.0.back().is_none_or(|(at, _)| now >= *at + MINUTE) {
            self.0.push_back((now, free_bytes));
        }
        if self.0.len() > TREND_MINUTES.1 {
            self.0.pop_front();
        }
        let half = Some(self.0.len()).filter(|count| *count >= TREND_MINUTES.0)? / 2;
        let [older, newer] = [0..half, half..2 * half].map(|part| self.0.range(part).map(|(_, free)| *free).max());
        let (used, seconds) = (older?.checked_sub(newer?)?, (self.0[half].0 - self.0[0].0).as_secs());
        u64::try_from((u128::from(free_bytes) * u128::from(seconds)).checked_div(u128::from(used) * 3_600)?).ok()
    }
}

/// The commit index of the last hour.
#[derive(Debug, Default)]
pub struct CommitHistory(VecDeque<(Duration, u64)>);

impl CommitHistory {
    /// Adds a sample.
    pub fn push(&mut self, now: Duration, committed: u64) {
        if self.0.back().is_none_or(|(_, last)| *last < committed) {
            self.0.push_back((now, committed));
        }
        while self.0.len() > 1 && self.0[0].0 + MINUTE * 60 < now {
            self.0.pop_front();
        }
    }

    /// Returns the time since an entry after `replicated` was first seen committed.
    #[must_use]
    pub fn lag(&self, now: Duration, replicated: u64) -> Duration {
        let first_missing = self.0.partition_point(|(_, committed)| *committed <= replicated);
        self.0.get(first_missing).map_or(Duration::ZERO, |(at, _)| now.saturating_sub(*at))
    }
}

/// The times of the last failed attempts to authenticate, by the key of their address.
#[derive(Debug, Default)]
pub struct FailedAttempts(BTreeMap<u64, VecDeque<Duration>>);

impl FailedAttempts {
    /// Counts one failure.
    pub fn add(&mut self, key: u64, now: Duration) {
        if self.0.len() >= ADDRESSES_MAX {
            let mut counts: Vec<_> = self.0.iter().map(|(key, times)| (times.len(), *key)).collect();
            let median = *counts.select_nth_unstable(ADDRESSES_MAX / 2).1;
            self.0.retain(|key, times| (times.len(), *key) > median);
        }
        let times = self.0.entry(key).or_default();
        if times.len() == GUESSES_MIN {
            times.pop_front();
        }
        times.push_back(now);
    }

    /// Returns the keys with [`GUESSES_MIN`] failures within `span`, and forgets older failures.
    pub fn guessers(&mut self, now: Duration, span: Duration) -> Vec<u64> {
        self.0.retain(|_, times| {
            times.retain(|at| now <= *at + span);
            !times.is_empty()
        });
        self.0.iter().filter(|(_, times)| times.len() == GUESSES_MIN).map(|(key, _)| *key).collect()
    }
}
