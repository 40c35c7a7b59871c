//! Summary of a sweep over many seeds. It is accumulated seed by seed, so that the full records need not be kept.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::figures::{Latencies, OutcomeCounts};
use super::machines::{failovers, leader_changes};
use crate::record::{Record, RunResult};

/// Version of the JSON format. Incremented when the meaning of a field changes.
pub const FORMAT: u32 = 1;

/// Summary of a sweep over seeds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepSummary {
    /// Version of the JSON format ([`FORMAT`]).
    pub format: u32,
    /// Version of the binary.
    pub version: String,
    /// Name of the scenario.
    pub scenario: String,
    /// Command line that reproduces the sweep.
    pub command: String,
    /// Start time shown in the report, in ms since the Unix epoch.
    pub began_at_ms: i64,
    /// Real duration of the sweep, in ms; less than the sum of the runs if seeds ran in parallel.
    pub real_ms: u64,
    /// Violations, and runs that failed.
    pub violations: Vec<SeedViolation>,
    /// Counters summed over all seeds: requests by outcome, faults by kind, and the runs' own counters.
    pub counts: BTreeMap<String, u64>,
    /// Occurrences of each coverage item that a sweep must reach.
    pub coverage: BTreeMap<String, CoverageCount>,
    /// Histogram of failover times: duration in ms → count.
    pub failovers: BTreeMap<u64, u64>,
    /// Figures of each seed, in the order they were added.
    pub seeds: Vec<SeedStats>,
}

/// A violation and the seed that reproduces it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeedViolation {
    /// Seed of the run.
    pub seed: u64,
    /// Name of the property; empty if the run itself failed.
    pub property: String,
    /// Description of the violation.
    pub what: String,
    /// Command line that reproduces the run.
    pub command: String,
}

/// Occurrences of one coverage item.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoverageCount {
    /// Number of occurrences.
    pub times: u64,
    /// Number of seeds that reached it.
    pub seeds: u64,
}

/// Figures of one seed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeedStats {
    /// Seed of the run.
    pub seed: u64,
    /// Result of the run.
    pub result: RunResult,
    /// Duration of the run in virtual time, in ms.
    pub virtual_ms: u64,
    /// Duration of the run in real time, in ms.
    pub real_ms: u64,
    /// Number of requests.
    pub operations: u64,
    /// Median request latency, in ms.
    pub p50_ms: u64,
    /// 99th percentile of request latency, in ms.
    pub p99_ms: u64,
    /// Longest period in which a province had no leader, in ms.
    pub failover_max_ms: u64,
}

impl SweepSummary {
    /// Creates an empty summary.
    #[must_use]
    pub fn new(binary: &str, scenario: &str, command: &str, began_at_ms: i64) -> Self {
        Self {
            format: FORMAT,
            version: binary.to_owned(),
            scenario: scenario.to_owned(),
            command: command.to_owned(),
            began_at_ms,
            ..Self::default()
        }
    }

    /// Adds the record of one seed.
    pub fn add(&mut self, record: &Record) {
        let mut took: Vec<u64> = record.operations.iter().map(|operation| operation.took_ms).collect();
        let took = Latencies::of(&mut took);
        let failovers = failovers(record);
        self.seeds.push(SeedStats {
            seed: record.seed,
            result: record.result,
            virtual_ms: record.virtual_ms,
            real_ms: record.real_ms,
            operations: u64::try_from(record.operations.len()).unwrap_or(u64::MAX),
            p50_ms: took.p50,
            p99_ms: took.p99,
            failover_max_ms: failovers.iter().map(|failover| failover.took_ms).max().unwrap_or(0),
        });
        for failover in &failovers {
            *self.failovers.entry(failover.took_ms).or_default() += 1;
        }
        let violations = record.violations.iter().map(|violation| (violation.property.clone(), violation.what.clone()));
        let mut violations: Vec<(String, String)> = violations.collect();
        if violations.is_empty() && record.result != RunResult::Passed {
            violations.push((String::new(), "the run itself failed".to_owned()));
        }
        self.violations.extend(violations.into_iter().map(|(property, what)| SeedViolation {
            seed: record.seed,
            property,
            what,
            command: record.command.clone(),
        }));
        self.count(record);
        for (name, times) in &record.coverage {
            let seen = self.coverage.entry(name.clone()).or_default();
            seen.times += times;
            seen.seeds += u64::from(*times > 0);
        }
    }

    /// Adds a seed whose process produced no record.
    pub fn add_lost(&mut self, seed: u64, command: &str, reason: &str) {
        self.seeds.push(SeedStats { seed, result: RunResult::Inconclusive, ..SeedStats::default() });
        let (command, what) = (command.to_owned(), reason.to_owned());
        self.violations.push(SeedViolation { seed, property: String::new(), what, command });
    }

    fn count(&mut self, record: &Record) {
        // Skip counters that the record already has, so that they are not counted twice.
        let mut add = |name: String, times: u64| {
            if !record.counts.contains_key(&name) {
                *self.counts.entry(name).or_default() += times;
            }
        };
        let ended = OutcomeCounts::of(&record.operations);
        add("requests done".to_owned(), ended.done);
        add("requests refused".to_owned(), ended.refused);
        add("requests unknown".to_owned(), ended.unknown);
        add("leader changes".to_owned(), leader_changes(record));
        for fault in &record.faults {
            add(format!("fault: {}", fault.kind), 1);
        }
        for (name, times) in &record.counts {
            *self.counts.entry(name.clone()).or_default() += times;
        }
    }

    /// Returns `Violated` if any seed was violated, `Passed` if there are seeds and all passed, and otherwise
    /// `Inconclusive`.
    #[must_use]
    pub fn result(&self) -> RunResult {
        let any = |check_result| self.seeds.iter().any(|seed| seed.result == check_result);
        if any(RunResult::Violated) {
            RunResult::Violated
        } else if any(RunResult::Inconclusive) || self.seeds.is_empty() {
            RunResult::Inconclusive
        } else {
            RunResult::Passed
        }
    }

    /// Returns the coverage items that no seed has reached.
    #[must_use]
    pub fn never_seen(&self) -> Vec<&str> {
        self.coverage.iter().filter(|(_, seen)| seen.times == 0).map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the total virtual time of all seeds, in ms.
    #[must_use]
    pub fn virtual_ms(&self) -> u64 {
        self.seeds.iter().fold(0, |sum, seed| sum.saturating_add(seed.virtual_ms))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::report::sample;

    fn kinds(record: &Record, kind: &str) -> usize {
        record.faults.iter().filter(|fault| fault.kind == kind).count()
    }

    #[test]
    fn summary_sums_seeds_and_takes_worst_result() {
        let mut summary = SweepSummary::new("0.1.0", "nation", "mpss-sim sweep", 0);
        assert_eq!(summary.result(), RunResult::Inconclusive);
        let (one, other) = (sample::run(1), sample::run(2));
        summary.add(&one);
        summary.add(&other);
        assert_eq!(summary.result(), RunResult::Passed);
        assert_eq!(summary.counts["messages lost"], one.counts["messages lost"] + other.counts["messages lost"]);
        let requests: u64 =
            ["done", "refused", "unknown"].iter().map(|end| summary.counts[&format!("requests {end}")]).sum();
        assert_eq!(requests, (one.operations.len() + other.operations.len()) as u64);
        let crashes: usize = [&one, &other].iter().map(|record| kinds(record, "crash")).sum();
        assert_eq!(summary.counts["fault: crash"], crashes as u64);
        assert_eq!(
            summary.counts["leader changes"],
            2 * one.counts["leader changes"],
            "leader changes are not counted twice"
        );
        assert_eq!(summary.coverage["leader died with unsynced tail"].seeds, 2);
        assert_eq!(summary.never_seen(), ["ported number refused"]);
        assert_eq!(summary.virtual_ms(), one.virtual_ms + other.virtual_ms);
        assert!(summary.failovers.values().sum::<u64>() >= 2);

        summary.add_lost(9, "mpss-sim run --seed 9", "signal 11");
        assert_eq!(summary.result(), RunResult::Inconclusive);
        summary.add(&sample::violated(3));
        assert_eq!(summary.result(), RunResult::Violated);
        assert_eq!((summary.violations.len(), summary.violations[1].seed), (3, 3));
    }
}
