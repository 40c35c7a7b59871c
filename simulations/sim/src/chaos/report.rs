//! Report of a chaos run, as JSON and as text.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use super::failover::Failover;
use super::fault::FaultKind;
use super::fault_injector::InjectionCounts;
use super::history::OutcomeCounts;
use super::proxy::LinkTotals;
use crate::record::{FaultSpan, RunResult, Violation};

/// Version of the JSON format. Incremented when the meaning of a field changes.
pub const FORMAT: u32 = 1;

/// Maximum number of violations in the text report.
const SHOWN_MAX: usize = 6;

/// The result of one chaos run. Times are in ms of real time since the start of the workload, unless stated otherwise.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChaosReport {
    /// Version of the JSON format ([`FORMAT`]).
    pub format: u32,
    /// Version of the binary that injected the faults.
    pub version: String,
    /// Path of the `mpss` binary under test.
    pub mpss: String,
    /// Seed of the run.
    pub seed: u64,
    /// Command line that repeats the run with the same fault schedule.
    pub command: String,
    /// Wall-clock time at the start of the workload, in ms since the Unix epoch.
    pub began_at_ms: u64,
    /// Duration of fault injection.
    pub injection_ms: u64,
    /// Total duration, including set-up and checks.
    pub real_ms: u64,
    /// Number of nodes.
    pub nodes: u64,
    /// Overall result of the run.
    pub result: RunResult,
    /// Reasons why the run is inconclusive, if any.
    pub inconclusive: Vec<String>,
    /// Number of injections and of observed effects, by fault name.
    pub injections: BTreeMap<String, InjectionCounts>,
    /// Evidence that faults had an effect.
    pub effects: FaultEffects,
    /// Outcome counts by kind of request.
    pub requests: BTreeMap<String, OutcomeCounts>,
    /// Total number of attempts of all clients.
    pub attempts: u64,
    /// Failover times after a leader was killed.
    pub failover: Failover,
    /// Totals of the final check.
    pub checked: CheckTotals,
    /// All injected faults, in order of end time.
    pub faults: Vec<FaultSpan>,
    /// Violations found.
    pub violations: Vec<Violation>,
}

/// Evidence that faults had an effect.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultEffects {
    /// Connections forwarded between nodes.
    pub connections: u64,
    /// Connections refused because their link was cut.
    pub refused: u64,
    /// Open connections that were reset.
    pub broken: u64,
    /// Chunks that were held back.
    pub held: u64,
    /// Chunks that were delayed.
    pub delayed: u64,
    /// Writes that were throttled.
    pub throttled: u64,
    /// Number of full-disk faults that appeared in a node's log.
    pub disk_full: u64,
    /// Number of times a node failed to start on a full disk.
    pub not_started: u64,
    /// Number of failed syncs that appeared in a node's log.
    pub io_errors: u64,
}

impl FaultEffects {
    /// Returns `self` with the network counters set from `passed`.
    #[must_use]
    pub const fn with(self, passed: LinkTotals) -> Self {
        let LinkTotals { connections, refused, broken, held, delayed, throttled } = passed;
        Self { connections, refused, broken, held, delayed, throttled, ..self }
    }
}

/// Totals of the final check, which reveal a check that covered nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckTotals {
    /// Acknowledged orders, each found exactly once and as acknowledged.
    pub orders: u64,
    /// Number of acknowledged orders by final status.
    pub by_status: BTreeMap<String, u64>,
    /// Acknowledged transfers.
    pub transfers: u64,
    /// Unknown outcomes that were resolved after the run.
    pub resolved: u64,
    /// Wallets whose balance matches the acknowledged history.
    pub wallets: u64,
    /// Total balance of all wallets, in fen.
    pub in_wallets: i64,
    /// Replicas whose digests were compared.
    pub replicas: u64,
    /// Responses whose log positions were compared.
    pub positions: u64,
    /// Requests that were repeated with the same idempotency key.
    pub repeated: u64,
}

impl ChaosReport {
    /// Returns the exit code: 0 passed, 1 violated, 2 inconclusive.
    #[must_use]
    pub const fn exit_code(&self) -> u8 {
        match self.result {
            RunResult::Passed => 0,
            RunResult::Violated => 1,
            RunResult::Inconclusive => 2,
        }
    }

    /// Sets the result and the reasons for an inconclusive run. A violation takes precedence over those.
    pub fn set_result(&mut self) {
        for (name, InjectionCounts { injected, observed }) in &self.injections {
            if *observed == 0 {
                let what = if *injected == 0 { "was never injected" } else { "had no observed effect" };
                self.inconclusive.push(format!("{name} {what}; --seconds gives it more time"));
            }
        }
        for (what, count) in [
            ("order was acknowledged", self.checked.orders),
            ("position was compared", self.checked.positions),
            ("request was repeated", self.checked.repeated),
        ] {
            if count == 0 {
                self.inconclusive.push(format!("no {what}"));
            }
        }
        self.result = match (self.violations.is_empty(), self.inconclusive.is_empty()) {
            (false, _) => RunResult::Violated,
            (true, false) => RunResult::Inconclusive,
            (true, true) => RunResult::Passed,
        };
    }

    /// Returns the counts of every fault in `wanted`, including those that were never injected.
    #[must_use]
    pub fn injections_of(
        wanted: &[FaultKind],
        counts: &BTreeMap<FaultKind, InjectionCounts>,
    ) -> BTreeMap<String, InjectionCounts> {
        let count = |kind: &FaultKind| counts.get(kind).copied().unwrap_or_default();
        wanted.iter().map(|kind| (kind.name().to_owned(), count(kind))).collect()
    }

    /// Formats the report as text.
    #[must_use]
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        let mut line = |name: &str, what: String| {
            writeln!(text, "{name:<13} {what}").expect("writing to a String cannot fail");
        };
        line("seed", self.seed.to_string());
        line("time", format!("{} ms of faults, {} ms in all, {} nodes", self.injection_ms, self.real_ms, self.nodes));
        for (name, InjectionCounts { injected, observed }) in &self.injections {
            line("injected", format!("{name:<18} {injected} times, {observed} with an observed effect"));
        }
        let FaultEffects { connections, refused, broken, held, delayed, throttled, disk_full, not_started, io_errors } =
            self.effects;
        line(
            "network",
            format!(
                "{connections} connections, {refused} refused, {broken} broken; {held} chunks held, {delayed} late, \
                 {throttled} throttled"
            ),
        );
        line(
            "disks",
            format!(
                "{disk_full} full disks logged, {not_started} failed starts, {io_errors} \
                 failed syncs logged"
            ),
        );
        for (flow, OutcomeCounts { done, refused, unknown }) in &self.requests {
            let refused: Vec<String> = refused.iter().map(|(code, times)| format!("{code} {times}")).collect();
            let refused = if refused.is_empty() { "none".to_owned() } else { refused.join(", ") };
            line("requests", format!("{flow:<18} {done} done, {unknown} unknown; refused: {refused}"));
        }
        line("attempts", self.attempts.to_string());
        let Failover { count, p50_ms, p99_ms, max_ms, not_recovered } = self.failover;
        line(
            "failover",
            format!(
                "seen by callers over {count} leader kills: p50 {p50_ms} ms, p99 {p99_ms} ms, max {max_ms} ms; \
                 {not_recovered} not within 30 s"
            ),
        );
        let CheckTotals { orders, by_status, transfers, resolved, wallets, in_wallets, replicas, positions, repeated } =
            &self.checked;
        let by_status: Vec<String> = by_status.iter().map(|(status, count)| format!("{status} {count}")).collect();
        line("checked", format!("{orders} orders ({}), {transfers} transfers", by_status.join(", ")));
        line("checked", format!("{resolved} unknown outcomes resolved, {wallets} wallets with {in_wallets} fen"));
        line("checked", format!("{replicas} replicas' digests, {positions} positions, {repeated} requests repeated"));
        for reason in &self.inconclusive {
            line("INCONCLUSIVE", reason.clone());
        }
        for violation in self.violations.iter().take(SHOWN_MAX) {
            line("VIOLATED", format!("{} ({}): {}", violation.property, violation.clause, violation.what));
            for around in &violation.context {
                line("", format!("{:>8} ms {}", around.at_ms, around.what));
            }
        }
        if self.violations.len() > SHOWN_MAX {
            line("VIOLATED", format!("{} more; --json lists all", self.violations.len() - SHOWN_MAX));
        }
        if self.result == RunResult::Passed {
            line("result", "passed".to_owned());
        } else {
            line("rerun", self.command.clone());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passing_report() -> ChaosReport {
        let kinds = BTreeMap::from([("kill leader".to_owned(), InjectionCounts { injected: 2, observed: 2 })]);
        let checked = CheckTotals { orders: 5, positions: 5, repeated: 1, ..CheckTotals::default() };
        ChaosReport { injections: kinds, checked, command: "mpss-chaos --seed=3".into(), ..ChaosReport::default() }
    }

    fn with_result(change: impl FnOnce(&mut ChaosReport)) -> ChaosReport {
        let mut report = passing_report();
        change(&mut report);
        report.set_result();
        report
    }

    #[test]
    fn run_with_full_coverage_and_no_violation_passes() {
        let report = with_result(|_| {});
        assert_eq!((report.exit_code(), report.to_text().contains("passed")), (0, true));
    }

    #[test]
    fn fault_without_effect_makes_run_inconclusive() {
        let missed = with_result(|report| {
            report.injections.insert("delay".into(), InjectionCounts { injected: 3, observed: 0 }).map_or((), drop)
        });
        assert_eq!(missed.exit_code(), 2);
        assert!(missed.to_text().contains("delay had no observed effect"), "{}", missed.to_text());
        let never = with_result(|report| {
            report.injections = ChaosReport::injections_of(&[FaultKind::FullDisk], &BTreeMap::new())
        });
        assert!(never.inconclusive[0].contains("full disk was never injected"));
        assert_eq!(with_result(|report| report.checked.positions = 0).exit_code(), 2);
    }

    #[test]
    fn violation_overrides_inconclusive_and_shows_command() {
        let report = with_result(|report| {
            report.checked.repeated = 0;
            report.violations.push(Violation { what: "lost".into(), ..Violation::default() });
        });
        assert_eq!(report.exit_code(), 1);
        assert!(report.to_text().contains("lost") && report.to_text().contains("mpss-chaos --seed=3"));
    }

    #[test]
    fn chaos_report_round_trips_through_json() {
        let report = with_result(|_| {});
        let text = serde_json::to_string(&report).expect("plain data");
        assert_eq!(serde_json::from_str::<ChaosReport>(&text).expect("the same"), report);
    }
}
