//! Measures failover time as clients see it. A probe sends purchases from the moment of the kill until one of them is
//! acknowledged.

use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use mpss_harness::processes::harness::{Harness, Job, Kind};
use serde::{Deserialize, Serialize};

use super::workload::Market;

/// Interval between the probe's purchases.
const PROBE_INTERVAL: Duration = Duration::from_millis(20);
/// Maximum number of the probe's purchases in flight.
const IN_FLIGHT_MAX: usize = 48;
/// Maximum duration of the probe. A timeout is reported but is not a violation, because other faults run concurrently.
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// Statistics of failover times.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failover {
    /// Number of leader kills after which the province recovered in time.
    pub count: u64,
    /// Median, in ms.
    pub p50_ms: u64,
    /// 99th percentile, in ms.
    pub p99_ms: u64,
    /// Maximum, in ms.
    pub max_ms: u64,
    /// Number of failovers that took longer than 30 s, while other faults continued.
    pub not_recovered: u64,
}

impl Failover {
    /// Computes the statistics of `waits`, where `None` is a failover that timed out.
    #[must_use]
    pub fn of(waits: &[Option<Duration>]) -> Self {
        let mut ended: Vec<u64> =
            waits.iter().flatten().map(|wait| u64::try_from(wait.as_millis()).unwrap_or(u64::MAX)).collect();
        ended.sort_unstable();
        // Nearest-rank percentile.
        let at = |share: usize| match ended.len() {
            0 => 0,
            count => ended[(count * share).div_ceil(100).max(1) - 1],
        };
        Self {
            count: ended.len() as u64,
            p50_ms: at(50),
            p99_ms: at(99),
            max_ms: at(100),
            not_recovered: (waits.len() - ended.len()) as u64,
        }
    }
}

/// Sends purchases to `province` until one is acknowledged, and returns the time taken, or `None` after 30 s. `number`
/// makes the idempotency keys unique.
pub async fn outage(harness: Harness<'_>, market: &Market, province: &str, number: usize) -> Option<Duration> {
    let started = Instant::now();
    let mut probes = FuturesUnordered::new();
    for attempt in 0_usize.. {
        if probes.len() < IN_FLIGHT_MAX {
            let request = market.plain_purchase(province, &format!("probe{number}-{attempt}"), attempt);
            let mut urls = harness.cluster.urls(province);
            let first = attempt % urls.len();
            urls.rotate_left(first);
            probes.push(async move {
                let job = Job { request, kind: Kind::Purchase { sp_accepts: true } };
                let response = harness.client.send_within(&urls, &job.request, PROBE_TIMEOUT).await;
                match &response {
                    Ok(response) => harness.record.add(province, &job.kind, response),
                    Err(_) => harness.record.rows().unknown.push((province.into(), job)),
                }
                response.is_ok_and(|response| response.is_success())
            });
        }
        tokio::select! {
            biased;
            Some(done) = probes.next() => if done {
                let took = started.elapsed();
                while probes.next().await.is_some() {}
                return Some(took);
            },
            () = tokio::time::sleep(PROBE_INTERVAL) => {}
        }
        if started.elapsed() > PROBE_TIMEOUT {
            while probes.next().await.is_some() {}
            return None;
        }
    }
    unreachable!("the loop has no end")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failover_percentiles_use_nearest_rank() {
        let waits: Vec<_> = (1..=200).map(|ms| Some(Duration::from_millis(ms))).chain([None]).collect();
        let statistics = Failover::of(&waits);
        assert_eq!(statistics, Failover { count: 200, p50_ms: 100, p99_ms: 198, max_ms: 200, not_recovered: 1 });
        assert_eq!(Failover::of(&[]), Failover::default());
        assert_eq!(Failover::of(&[Some(Duration::from_millis(7))]).p50_ms, 7);
    }
}
