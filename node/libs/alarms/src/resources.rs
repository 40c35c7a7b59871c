//! The history of a node's use of CPU, memory and disk. Its size is fixed: each span has at most 60 periods.

use std::collections::VecDeque;

use mpss_domain::LogTime;
use mpss_values::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const MINUTE_MS: u64 = 60_000;
/// The offset of China time, in which the periods begin at full hours and at midnight.
const OFFSET_MS: u64 = 8 * 60 * MINUTE_MS;

/// A time up to the present for which the use of resources is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceSpan {
    /// An hour, by minute.
    Hour,
    /// A day, by half hour.
    Day,
    /// 30 days, by half day.
    Month,
}

impl ResourceSpan {
    /// Each span with its name in a query.
    pub const NAMES: [(&str, Self); 3] = [("hour", Self::Hour), ("day", Self::Day), ("month", Self::Month)];

    /// Returns the length of a period in ms, and the number of periods.
    const fn periods(self) -> (u64, u64) {
        match self {
            Self::Hour => (MINUTE_MS, 60),
            Self::Day => (30 * MINUTE_MS, 48),
            Self::Month => (720 * MINUTE_MS, 60),
        }
    }

    /// Returns the starts of the periods up to the one that contains `now`, oldest first.
    fn starts(self, now: LogTime) -> impl DoubleEndedIterator<Item = LogTime> {
        let (length_ms, count) = self.periods();
        let last = now.0.saturating_sub((now.0 + OFFSET_MS) % length_ms);
        (0..count).rev().filter_map(move |back| last.checked_sub(back * length_ms)).map(LogTime)
    }
}

/// What a node has used in one period. A figure is null if the node was not running, or cannot measure it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResourceUse {
    /// CPU time of the process, in ms.
    pub cpu_ms: u64,
    /// CPU time that its cores and its cgroup's quota allowed while it ran, in ms.
    pub cpu_limit_ms: u64,
    /// The highest resident memory, in bytes.
    pub memory_bytes: Option<u64>,
    /// The lowest memory limit, in bytes: that of the cgroup, or what the machine has left for the node.
    pub memory_limit_bytes: Option<u64>,
    /// The most space in use on the file system of the data directory, in bytes.
    pub disk_bytes: Option<u64>,
    /// The size of that file system, in bytes.
    pub disk_limit_bytes: Option<u64>,
}

impl ResourceUse {
    fn add(&mut self, other: &Self) {
        self.cpu_ms = self.cpu_ms.saturating_add(other.cpu_ms);
        self.cpu_limit_ms = self.cpu_limit_ms.saturating_add(other.cpu_limit_ms);
        self.memory_bytes = self.memory_bytes.max(other.memory_bytes);
        self.memory_limit_bytes = self.memory_limit_bytes.into_iter().chain(other.memory_limit_bytes).min();
        self.disk_bytes = self.disk_bytes.max(other.disk_bytes);
        self.disk_limit_bytes = self.disk_limit_bytes.max(other.disk_limit_bytes);
    }
}

/// One period of a node's history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResourcePeriod {
    /// The start of the period.
    pub from: Timestamp,
    /// What the node has used.
    pub used: ResourceUse,
}

/// A node's use of CPU, memory and disk.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Resources)]
pub struct ResourcesResponse {
    /// The replica's number.
    pub node: u64,
    /// The CPU that the node may use, in thousandths of a core; null if it cannot measure that.
    pub cpu_limit_millicores: Option<u64>,
    /// The newest sample, which covers a few seconds.
    pub latest: ResourceUse,
    /// At most 60 periods without gaps, oldest first. The last one has not ended.
    pub periods: Vec<ResourcePeriod>,
}

/// The periods of all spans in which a node has taken samples.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ResourceHistory {
    /// For each span, the start of each period with its use.
    spans: [VecDeque<(LogTime, ResourceUse)>; ResourceSpan::NAMES.len()],
    #[serde(skip)]
    latest: ResourceUse,
}

impl ResourceHistory {
    /// Adds a sample that ends at `now`.
    pub fn record(&mut self, now: LogTime, sample: ResourceUse) {
        self.latest = sample;
        for (_, span) in ResourceSpan::NAMES {
            self.add(span, span.starts(now).next_back().unwrap_or(now), &sample);
            // The periods after `now` are from a clock that was wrong, and would never expire.
            let oldest = span.starts(now).next().unwrap_or(now);
            let limit = now.plus_ms(span.periods().0);
            self.spans[span as usize].retain(|(start, _)| (oldest..=limit).contains(start));
        }
    }

    /// Adds the history from before a restart.
    pub fn merge(&mut self, earlier: &Self) {
        for (_, span) in ResourceSpan::NAMES {
            earlier.spans[span as usize].iter().for_each(|(start, used)| self.add(span, *start, used));
        }
    }

    fn add(&mut self, span: ResourceSpan, start: LogTime, used: &ResourceUse) {
        let periods = &mut self.spans[span as usize];
        match periods.binary_search_by_key(&start, |(start, _)| *start) {
            Ok(index) => periods[index].1.add(used),
            Err(index) => periods.insert(index, (start, *used)),
        }
    }

    /// Returns the newest sample.
    #[must_use]
    pub const fn latest(&self) -> ResourceUse {
        self.latest
    }

    /// Returns all periods of `span` up to `now`, including those without a sample.
    #[must_use]
    pub fn periods(&self, span: ResourceSpan, now: LogTime) -> Vec<ResourcePeriod> {
        let known = &self.spans[span as usize];
        let used = |from: LogTime| known.iter().find(|(start, _)| *start == from).map(|(_, used)| *used);
        span.starts(now)
            .map(|from| ResourcePeriod { from: from.into(), used: used(from).unwrap_or_default() })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2027-01-05 00:00 in China.
    const MIDNIGHT: LogTime = LogTime(1_799_078_400_000);

    fn sample(cpu_ms: u64, memory_bytes: u64) -> ResourceUse {
        ResourceUse { cpu_ms, cpu_limit_ms: 100, memory_bytes: Some(memory_bytes), ..ResourceUse::default() }
    }

    #[test]
    fn period_sums_cpu_time_and_keeps_the_peak_of_memory_across_a_restart() {
        let mut before = ResourceHistory::default();
        before.record(MIDNIGHT, sample(10, 900));
        before.record(MIDNIGHT.plus_ms(2_000), sample(30, 200));
        let saved = serde_json::to_string(&before).expect("JSON");
        let mut after = ResourceHistory::default();
        let now = MIDNIGHT.plus_ms(2 * MINUTE_MS);
        after.record(now, sample(5, 100));
        after.merge(&serde_json::from_str(&saved).expect("the same JSON"));

        let minutes: Vec<_> = after.periods(ResourceSpan::Hour, now).iter().map(|period| period.used).collect();
        let first = ResourceUse { cpu_limit_ms: 200, ..sample(40, 900) };
        assert_eq!(minutes[57..], [first, ResourceUse::default(), sample(5, 100)]);
        let last = after.periods(ResourceSpan::Month, now).pop().expect("a period");
        assert_eq!((last.from, last.used.cpu_ms, last.used.memory_bytes), (MIDNIGHT.into(), 45, Some(900)));
    }

    #[test]
    fn history_stays_bounded_when_time_passes_or_the_clock_is_set_back() {
        let mut history = ResourceHistory::default();
        let sizes = |history: &ResourceHistory| history.spans.each_ref().map(VecDeque::len);
        (0..50_000).for_each(|minute| history.record(MIDNIGHT.plus_ms(minute * MINUTE_MS), sample(1, 1)));
        assert_eq!(sizes(&history), [60, 48, 60]);
        history.record(LogTime(MIDNIGHT.0 / 2), sample(1, 1));
        assert_eq!(sizes(&history), [1, 1, 1]);
    }
}
