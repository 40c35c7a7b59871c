//! Request statistics: by flow, and by time.

use std::collections::BTreeMap;

use super::labels;
use crate::record::{Operation, RequestOutcome};

/// Request counts by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutcomeCounts {
    /// Requests that succeeded.
    pub done: u64,
    /// Requests that were refused.
    pub refused: u64,
    /// Requests without a definite response.
    pub unknown: u64,
}

impl OutcomeCounts {
    /// Returns the total number of requests.
    #[must_use]
    pub const fn all(&self) -> u64 {
        self.done + self.refused + self.unknown
    }

    const fn increment(&mut self, ending: RequestOutcome) {
        match ending {
            RequestOutcome::Done => self.done += 1,
            RequestOutcome::Refused => self.refused += 1,
            RequestOutcome::Unknown => self.unknown += 1,
        }
    }

    /// Counts the outcomes of these operations.
    #[must_use]
    pub fn of(operations: &[Operation]) -> Self {
        let mut ended = Self::default();
        operations.iter().for_each(|operation| ended.increment(operation.result));
        ended
    }
}

/// Latency percentiles, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Latencies {
    /// Median.
    pub p50: u64,
    /// 99th percentile.
    pub p99: u64,
    /// Maximum.
    pub max: u64,
}

impl Latencies {
    /// Computes the percentiles of `took_ms`, sorting it in place.
    #[must_use]
    pub fn of(took_ms: &mut [u64]) -> Self {
        took_ms.sort_unstable();
        Self { p50: percentile(took_ms, 50), p99: percentile(took_ms, 99), max: took_ms.last().copied().unwrap_or(0) }
    }
}

/// Returns the nearest-rank percentile of `sorted`, or 0 if it is empty.
fn percentile(sorted: &[u64], percent: usize) -> u64 {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied().unwrap_or(0)
}

/// Statistics of one kind of request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Flow {
    /// Name of the flow.
    pub name: String,
    /// Requests by outcome.
    pub ended: OutcomeCounts,
    /// Latency percentiles.
    pub took: Latencies,
    /// Number of attempts, including retries.
    pub sent: u64,
    /// Refusals by their code, the most frequent first.
    pub codes: Vec<(String, u64)>,
}

/// Returns the statistics of each flow, purchases first.
#[must_use]
pub fn flows(operations: &[Operation]) -> Vec<Flow> {
    let mut by_name: BTreeMap<(usize, &str), Vec<&Operation>> = BTreeMap::new();
    for operation in operations {
        by_name.entry((labels::flow_rank(&operation.flow), &operation.flow)).or_default().push(operation);
    }
    by_name.into_iter().map(|((_, name), operations)| flow(name, &operations)).collect()
}

fn flow(name: &str, operations: &[&Operation]) -> Flow {
    let mut flow = Flow { name: name.to_owned(), ..Flow::default() };
    let mut codes: BTreeMap<&str, u64> = BTreeMap::new();
    for operation in operations {
        flow.ended.increment(operation.result);
        flow.sent += u64::from(operation.attempts.max(1));
        if operation.result == RequestOutcome::Refused {
            *codes.entry(&operation.code).or_default() += 1;
        }
    }
    let mut took: Vec<u64> = operations.iter().map(|operation| operation.took_ms).collect();
    flow.took = Latencies::of(&mut took);
    flow.codes = codes.into_iter().map(|(code, times)| (code.to_owned(), times)).collect();
    flow.codes.sort_by_key(|(_, times)| std::cmp::Reverse(*times));
    flow
}

/// Statistics of the requests that ended within one time interval.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Bucket {
    /// Start of the interval, in ms.
    pub from_ms: u64,
    /// Requests by outcome.
    pub ended: OutcomeCounts,
    /// Latency percentiles.
    pub took: Latencies,
}

/// Groups requests by end time into intervals of `interval_ms`, including empty ones, up to `until_ms`. Requests that
/// end later count in the last interval.
#[must_use]
pub fn buckets(operations: &[&Operation], interval_ms: u64, until_ms: u64) -> Vec<Bucket> {
    let last = usize::try_from(until_ms / interval_ms.max(1)).unwrap_or(0);
    let mut took: Vec<Vec<u64>> = vec![Vec::new(); last + 1];
    let mut buckets: Vec<Bucket> = vec![Bucket::default(); last + 1];
    for operation in operations {
        let at = operation.at_ms.saturating_add(operation.took_ms) / interval_ms.max(1);
        let index = usize::try_from(at).unwrap_or(last).min(last);
        buckets[index].ended.increment(operation.result);
        took[index].push(operation.took_ms);
    }
    for ((bucket, took), from_ms) in
        buckets.iter_mut().zip(&mut took).zip((0..).step_by(usize::try_from(interval_ms).unwrap_or(1)))
    {
        bucket.from_ms = from_ms;
        bucket.took = Latencies::of(took);
    }
    buckets
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;

    fn operation(at_ms: u64, took_ms: u64, result: RequestOutcome, code: &str) -> Operation {
        Operation {
            at_ms,
            took_ms,
            result,
            code: code.into(),
            flow: "local".into(),
            attempts: 1,
            ..Operation::default()
        }
    }

    #[test]
    fn percentiles_use_nearest_rank() {
        let mut took: Vec<u64> = (1..=200).rev().collect();
        assert_eq!(Latencies::of(&mut took), Latencies { p50: 100, p99: 198, max: 200 });
        assert_eq!(Latencies::of(&mut [7]), Latencies { p50: 7, p99: 7, max: 7 });
        assert_eq!(Latencies::of(&mut []), Latencies::default());
    }

    #[test]
    fn requests_are_grouped_by_flow_and_end_time() {
        let operations = [
            operation(900, 50, RequestOutcome::Done, ""),
            operation(990, 20, RequestOutcome::Refused, "busy"),
            operation(2_000, 100, RequestOutcome::Refused, "limit"),
            operation(2_000, 900, RequestOutcome::Refused, "limit"),
            operation(0, u64::MAX, RequestOutcome::Unknown, ""),
        ];
        let flows = flows(&operations);
        assert_eq!(flows.len(), 1);
        assert_eq!(flows[0].ended, OutcomeCounts { done: 1, refused: 3, unknown: 1 });
        assert_eq!(flows[0].codes, [("limit".to_owned(), 2), ("busy".to_owned(), 1)]);
        let all: Vec<u64> = buckets(&operations.iter().collect::<Vec<_>>(), 1_000, 3_500)
            .iter()
            .map(|bucket| bucket.ended.all())
            .collect();
        assert_eq!(all, [1, 1, 2, 1], "requests that end after the run count in the last bucket");
    }
}
