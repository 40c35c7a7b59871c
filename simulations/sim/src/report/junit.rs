//! JUnit XML of a run and of a sweep. Durations are in real time.

use mpss_steps::report::junit::{Case, Outcome, Suite, document};

use super::sweep::SweepSummary;
use crate::record::{Record, RunResult};
use crate::steps::STEPS_PROPERTY;

/// Formats a run: one test case for each case of its steps, and one for the properties.
#[must_use]
pub fn of_run(record: &Record) -> String {
    let mut cases = record.steps.as_ref().map(|steps| Suite::of(steps).cases).unwrap_or_default();
    for case in &mut cases {
        // Steps run in virtual time.
        case.duration_ms = 0;
        if let Outcome::Failure(text) = &mut case.outcome {
            text.push_str(&format!("\nrerun: {}", record.command));
        }
    }
    // A failed step has its own test case.
    let has_failed_step = cases.iter().any(|case| matches!(case.outcome, Outcome::Failure(_)));
    let others = record.violations.iter().filter(|violation| !has_failed_step || violation.property != STEPS_PROPERTY);
    let lines: Vec<String> = others.map(|violation| format!("{}: {}", violation.property, violation.what)).collect();
    let outcome = if has_failed_step && lines.is_empty() {
        Outcome::Passed
    } else {
        outcome(record.result, lines, &record.command)
    };
    cases.push(Case { name: "properties".to_owned(), duration_ms: record.real_ms, outcome, ..Case::default() });
    document(&[Suite { name: record.scenario.clone(), cases }])
}

/// Formats a sweep: one test case for each seed that ran, and an error if `missed` has required coverage items.
#[must_use]
pub fn of_sweep(summary: &SweepSummary, missed: &[String]) -> String {
    document(&[sweep_suite(summary, missed)])
}

/// Formats the sweeps of several scenarios, each as a suite.
#[must_use]
pub fn of_sweeps(summaries: &[SweepSummary]) -> String {
    document(&summaries.iter().map(|summary| sweep_suite(summary, &[])).collect::<Vec<_>>())
}

fn sweep_suite(summary: &SweepSummary, missed: &[String]) -> Suite {
    let mut cases = Vec::new();
    for seed in &summary.seeds {
        let (mut violations, mut command) = (Vec::new(), "");
        for violation in summary.violations.iter().filter(|violation| violation.seed == seed.seed) {
            let separator = if violation.property.is_empty() { "" } else { ": " };
            violations.push(format!("{}{separator}{}", violation.property, violation.what));
            command = violation.command.as_str();
        }
        let (name, outcome) = (format!("seed {}", seed.seed), outcome(seed.result, violations, command));
        cases.push(Case { name, duration_ms: seed.real_ms, outcome, ..Case::default() });
    }
    if !missed.is_empty() {
        let outcome = Outcome::Error(format!("not covered: {}", missed.join("; ")));
        cases.push(Case { name: "required coverage".to_owned(), outcome, ..Case::default() });
    }
    Suite { name: summary.scenario.clone(), cases }
}

fn outcome(result: RunResult, mut lines: Vec<String>, command: &str) -> Outcome {
    lines.push(format!("rerun: {command}"));
    match result {
        RunResult::Passed => Outcome::Passed,
        RunResult::Violated => Outcome::Failure(lines.join("\n")),
        RunResult::Inconclusive => Outcome::Error(lines.join("\n")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use mpss_steps::StepStatus;

    use super::*;
    use crate::report::sample;

    /// Returns the numbers of tests, failures and errors.
    fn totals(xml: &str) -> String {
        let document = roxmltree::Document::parse(xml).unwrap();
        let root = document.root_element();
        ["tests", "failures", "errors"].map(|name| root.attribute(name).unwrap()).join(" ")
    }

    #[test]
    fn run_has_test_cases_for_steps_and_properties() {
        assert_eq!(totals(&of_run(&sample::with_steps(StepStatus::Passed))), "2 0 0");
        assert_eq!(totals(&of_run(&sample::empty())), "1 0 1");
        let xml = of_run(&sample::with_steps(StepStatus::Failed));
        assert_eq!(totals(&xml), "2 2 0");
        assert!(xml.contains("message=\"line 6: account wang\"") && xml.contains("rerun: mpss-sim run"), "{xml}");
    }

    #[test]
    fn failed_step_is_counted_once() {
        let mut record = sample::with_steps(StepStatus::Failed);
        record.violations.truncate(1);
        record.violations[0].property = STEPS_PROPERTY.to_owned();
        assert_eq!(totals(&of_run(&record)), "2 1 0");
    }

    #[test]
    fn sweep_has_test_case_for_each_seed_and_for_missed_coverage() {
        let mut summary = SweepSummary::new("0.1.0", "nation", "mpss-sim sweep", 0);
        summary.add(&sample::run(1));
        assert_eq!(totals(&of_sweep(&summary, &["fault crash".to_owned()])), "2 0 1");
        summary.add(&sample::violated(2));
        summary.add_lost(3, "mpss-sim run --seed 3", "signal 11");
        let xml = of_sweep(&summary, &[]);
        assert_eq!(totals(&xml), "3 1 1");
        assert_eq!(totals(&of_sweeps(&[summary.clone(), summary])), "6 2 2");
        assert!(xml.contains("message=\"signal 11\"") && xml.contains("rerun: mpss-sim run --seed 2 "), "{xml}");
    }
}
