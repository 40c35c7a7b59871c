//! Figures by minute and by hour, and the times at which a replica was available. Times are in ms since the Unix epoch.

use std::collections::BTreeMap;
use std::ops::Range;

use mpss_config::DURATION_BOUNDS_MS;
use serde::{Deserialize, Serialize};

/// The length of a minute, in ms.
pub const MINUTE_MS: u64 = 60_000;
/// The length of an hour, in ms.
pub const HOUR_MS: u64 = 3_600_000;

/// A histogram of durations.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Durations {
    /// One count for each of [`DURATION_BOUNDS_MS`], and one for longer durations.
    counts: [u64; DURATION_BOUNDS_MS.len() + 1],
    /// Number of attempts that failed, and therefore have no duration.
    pub failed: u64,
}

fn sum(counts: &[u64]) -> u64 {
    counts.iter().fold(0, |sum, count| sum.saturating_add(*count))
}

impl Durations {
    pub(super) fn count(&mut self, duration_ms: u64) {
        self.counts[DURATION_BOUNDS_MS.partition_point(|bound| *bound < duration_ms)] += 1;
    }

    fn add(&mut self, other: &Self) {
        self.counts.iter_mut().zip(&other.counts).for_each(|(count, more)| *count = count.saturating_add(*more));
        self.failed = self.failed.saturating_add(other.failed);
    }

    /// Returns the number of attempts, including failed ones.
    #[must_use]
    pub fn total(&self) -> u64 {
        sum(&self.counts).saturating_add(self.failed)
    }

    /// Returns the number of durations up to `limit_ms`, which should be one of [`DURATION_BOUNDS_MS`].
    #[must_use]
    pub fn within(&self, limit_ms: u64) -> u64 {
        sum(&self.counts[..DURATION_BOUNDS_MS.partition_point(|bound| *bound <= limit_ms)])
    }

    /// Returns the lowest bound that 99 % of the durations meet, or else the highest bound; `None` without durations.
    #[must_use]
    pub fn p99_ms(&self) -> Option<u64> {
        let all = sum(&self.counts);
        let lowest = DURATION_BOUNDS_MS.into_iter().find(|bound| self.within(*bound) >= all - all / 100);
        lowest.or(DURATION_BOUNDS_MS.last().copied()).filter(|_| all > 0)
    }
}

/// The figures of purchase requests. Each request is counted by the one node that received it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestFigures {
    /// The response times. A request that the platform could not decide has failed.
    pub latency: Durations,
    /// Number of purchases that were refused without an order.
    pub refused: u64,
}

impl RequestFigures {
    fn add(&mut self, other: &Self) {
        self.latency.add(&other.latency);
        self.refused = self.refused.saturating_add(other.refused);
    }
}

/// The figures of orders. Every replica counts them from the log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderFigures {
    /// Number of delivered orders.
    pub delivered: u64,
    /// Their amount, in fen.
    pub amount_fen: i64,
    /// Number of orders that were declined, or reversed before delivery.
    pub undelivered: u64,
    /// The times from payment to delivery. A delivery that timed out has failed.
    pub delivery: Durations,
    /// The durations of refunds, and of the reversals of paid orders.
    pub refund: Durations,
}

impl OrderFigures {
    fn add(&mut self, other: &Self) {
        self.delivered = self.delivered.saturating_add(other.delivered);
        self.amount_fen = self.amount_fen.saturating_add(other.amount_fen);
        self.undelivered = self.undelivered.saturating_add(other.undelivered);
        self.delivery.add(&other.delivery);
        self.refund.add(&other.refund);
    }

    fn events(&self) -> u64 {
        sum(&[self.delivery.total(), self.undelivered, self.refund.total()])
    }
}

/// The figures of a period.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeriodFigures {
    /// The requests that ended in it.
    pub requests: RequestFigures,
    /// The events of orders with a log time in it.
    pub orders: OrderFigures,
}

impl PeriodFigures {
    fn add(&mut self, other: &Self) {
        self.requests.add(&other.requests);
        self.orders.add(&other.orders);
    }
}

/// Consecutive periods of equal length, by their start. Periods without an event are omitted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Periods(BTreeMap<u64, PeriodFigures>);

impl Periods {
    fn starting_in(&self, time: &Range<u64>) -> impl Iterator<Item = (&u64, &PeriodFigures)> {
        self.0.range(time.start..time.end.max(time.start))
    }

    /// Returns the sum of the periods that start within `time`.
    #[must_use]
    pub fn sum(&self, time: &Range<u64>) -> PeriodFigures {
        let mut sum = PeriodFigures::default();
        self.starting_in(time).for_each(|(_, figures)| sum.add(figures));
        sum
    }

    fn slice(&self, time: &Range<u64>) -> Self {
        Self(self.starting_in(time).map(|(start, figures)| (*start, figures.clone())).collect())
    }

    fn forget_before(&mut self, time: u64) {
        self.0 = self.0.split_off(&time);
    }

    fn merge(&mut self, other: Self) {
        for (start, PeriodFigures { requests, orders }) in other.0 {
            let own = self.0.entry(start).or_default();
            own.requests.add(&requests);
            // Replicas count the same events, but one that lags or has installed a snapshot lacks some.
            if orders.events() > own.orders.events() {
                own.orders = orders;
            }
        }
    }
}

/// The measurements of one replica, or of several after [`History::merge`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The figures of the last 60 minutes.
    pub minutes: Periods,
    /// The figures by hour.
    pub hours: Periods,
    /// The first time at which a replica was available.
    pub since_ms: Option<u64>,
    /// Start and end of each interval in which a replica was available. They may overlap.
    pub(super) available: Vec<(u64, u64)>,
    /// Log time and index of the last counted log entry.
    pub(super) last_entry: (u64, u64),
}

impl History {
    /// Adds figures of the minute that starts at `minute`.
    pub(super) fn add(&mut self, minute: u64, figures: &PeriodFigures) {
        self.minutes.0.entry(minute).or_default().add(figures);
        self.hours.0.entry(minute - minute % HOUR_MS).or_default().add(figures);
        self.minutes.forget_before(minute.saturating_sub(HOUR_MS));
    }

    /// Returns the measurements within `time`, which must start and end on the hour.
    pub(super) fn slice(&self, time: &Range<u64>) -> Self {
        let available = self.available.iter().map(|(start, end)| (time.start.max(*start), time.end.min(*end)));
        Self {
            minutes: self.minutes.slice(time),
            hours: self.hours.slice(time),
            since_ms: self.since_ms,
            available: available.filter(|(start, end)| start < end).collect(),
            last_entry: self.last_entry,
        }
    }

    pub(super) fn forget_before(&mut self, time: u64) {
        self.hours.forget_before(time);
        self.available.retain(|(_, end)| *end >= time);
    }

    /// Adds the measurements of another replica, or of another period.
    pub fn merge(&mut self, other: Self) {
        self.minutes.merge(other.minutes);
        self.hours.merge(other.hours);
        self.since_ms = self.since_ms.into_iter().chain(other.since_ms).min();
        self.available.extend(other.available);
        self.last_entry = self.last_entry.max(other.last_entry);
    }

    /// Returns the parts of `time` in which no replica was available, in ascending order.
    #[must_use]
    pub fn outages(&self, time: &Range<u64>) -> Vec<Range<u64>> {
        let mut available = self.available.clone();
        let mut outages = Vec::new();
        let mut covered = time.start;
        available.sort_unstable();
        for (start, end) in available.into_iter().chain([(time.end, time.end)]) {
            if covered < start.min(time.end) {
                outages.push(covered..start.min(time.end));
            }
            covered = covered.max(end);
        }
        outages
    }
}
