//! The verdict of a run, and what it has not checked.

use mpss_steps::report::skip_causes;
use mpss_steps::{CaseKind, RunResult, StepStatus};

/// The result of a whole run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Passed,
    /// Nothing failed, but steps were skipped.
    Incomplete,
    /// Nothing failed, but no step beyond a set-up was performed.
    NothingTested,
    Failed,
}

impl Verdict {
    pub(super) fn of(runs: &[RunResult]) -> Self {
        let has_tested = |run: &RunResult| {
            let cases = run.cases.iter().filter(|case| case.kind != CaseKind::SetUp || run.cases.len() == 1);
            cases.flat_map(|case| &case.steps).any(|step| step.status == StepStatus::Passed)
        };
        if runs.iter().any(RunResult::has_failed) {
            Self::Failed
        } else if !runs.iter().any(has_tested) {
            Self::NothingTested
        } else if runs.iter().all(RunResult::has_passed) {
            Self::Passed
        } else {
            Self::Incomplete
        }
    }

    pub(super) const fn word(self) -> &'static str {
        match self {
            Self::Passed => "PASSED",
            Self::Incomplete => "INCOMPLETE",
            Self::NothingTested => "NOTHING TESTED",
            Self::Failed => "FAILED",
        }
    }
}

/// Counts the flows and the steps with each result.
pub(super) fn counts(runs: &[RunResult]) -> String {
    let passed = runs.iter().filter(|run| run.has_passed()).count();
    let failed = runs.iter().filter(|run| run.has_failed()).count();
    let steps = |status| runs.iter().map(|run| run.count(status)).sum::<usize>();
    format!(
        "{passed} of {} flows passed, {} incomplete, {failed} failed; steps: {} passed, {} given, {} skipped, {} failed",
        runs.len(),
        runs.len() - passed - failed,
        steps(StepStatus::Passed),
        steps(StepStatus::Given),
        steps(StepStatus::Skipped),
        steps(StepStatus::Failed),
    )
}

/// Returns one line for each reason why steps were not performed.
pub(super) fn unperformed(runs: &[RunResult]) -> Vec<String> {
    let mut lines = Vec::new();
    for cause in skip_causes(runs) {
        lines.push(format!("{} steps of {}: {}", cause.steps, cause.flows.join(", "), cause.reason));
    }
    let steps = || runs.iter().flat_map(RunResult::steps);
    let after_failure =
        steps().filter(|step| step.status == StepStatus::Skipped && step.skip_cause().is_none()).count();
    if after_failure > 0 {
        lines.push(format!("{after_failure} steps after a failed one"));
    }
    lines.extend(given(runs));
    lines
}

/// Describes the given steps, if there are any.
pub(super) fn given(runs: &[RunResult]) -> Option<String> {
    let given = runs.iter().flat_map(RunResult::steps).filter(|step| step.status == StepStatus::Given);
    let mut keywords: Vec<_> = given.filter_map(|step| step.text.split_whitespace().next()).collect();
    let count = keywords.len();
    keywords.sort_unstable();
    keywords.dedup();
    (count > 0).then(|| format!("{count} given steps ({}): what they prepare existed", keywords.join(", ")))
}

#[cfg(test)]
mod tests {
    use mpss_steps::{CaseResult, StepResult};

    use super::*;

    #[test]
    fn verdict_needs_a_performed_case_and_no_skipped_step_to_pass() {
        use StepStatus::{Failed, Given, Passed, Skipped};
        let case = |kind, statuses: &[StepStatus]| {
            let steps = statuses.iter().map(|&status| StepResult { status, ..StepResult::default() }).collect();
            CaseResult { kind, steps, ..CaseResult::default() }
        };
        for (statuses, expected) in [
            ([Given, Passed], Verdict::Passed),
            ([Passed, Skipped], Verdict::Incomplete),
            ([Given, Skipped], Verdict::NothingTested),
            ([Failed, Skipped], Verdict::Failed),
        ] {
            let cases = vec![case(CaseKind::SetUp, &[Passed]), case(CaseKind::Normal, &statuses)];
            assert_eq!(Verdict::of(&[RunResult { cases, ..RunResult::default() }]), expected);
        }
    }
}
