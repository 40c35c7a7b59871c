//! The steps of each case and the faults during it, on one timeline.

use std::ops::Range;

use crate::result::{CaseKind, CaseResult, FaultPeriod, RunResult, StepResult, StepStatus};

/// A step, or a change of a fault.
#[derive(Debug, Clone)]
pub(super) enum Entry<'a> {
    Step(&'a StepResult),
    Fault {
        /// The change in Chinese, such as `故障开始`.
        chinese: &'static str,
        /// The change and the fault in English, such as `fault begins: crash 44-2`.
        english: String,
    },
}

/// The timeline of a case. Its times are in ms since the first step of the run.
#[derive(Debug)]
pub(super) struct Timeline<'a> {
    pub(super) case: &'a CaseResult,
    /// The Chinese and the English name of the case's kind.
    pub(super) kind: (&'static str, &'static str),
    /// The time of the run's first step on the test bed's clock.
    pub(super) origin_ms: u64,
    /// The faults and the steps that ran, in order of time.
    pub(super) entries: Vec<(u64, Entry<'a>)>,
    /// The periods of all faults of the run.
    pub(super) faults: Vec<Range<u64>>,
}

impl Timeline<'_> {
    /// Returns `Failed` if a step failed, `Skipped` if a step was skipped, and otherwise `Passed`.
    pub(super) fn status(&self) -> StepStatus {
        if self.case.steps.iter().any(|step| step.status == StepStatus::Failed) {
            StepStatus::Failed
        } else if !self.skipped().is_empty() {
            StepStatus::Skipped
        } else {
            StepStatus::Passed
        }
    }

    /// Returns the steps that did not run.
    pub(super) fn skipped(&self) -> Vec<&StepResult> {
        self.case.steps.iter().filter(|step| step.status == StepStatus::Skipped).collect()
    }

    /// Returns the English kind and title, such as `failure case: The bank declines`.
    pub(super) fn name(&self) -> String {
        match self.case.kind {
            CaseKind::SetUp => self.kind.1.to_owned(),
            CaseKind::Normal | CaseKind::Failure => format!("{}: {}", self.kind.1, self.case.title.en),
        }
    }
}

/// Returns the period from the start of the first step that ran to the end of the last; `None` if none ran.
pub(super) fn period<'a>(steps: impl IntoIterator<Item = &'a StepResult>) -> Option<Range<u64>> {
    let ran = steps.into_iter().filter(|step| step.status != StepStatus::Skipped);
    let periods = ran.map(|step| step.start_ms..step.start_ms.saturating_add(step.duration_ms));
    periods.reduce(|first, next| first.start..next.end.max(first.end))
}

/// Returns the time that `steps` took, in ms.
pub(super) fn duration_ms<'a>(steps: impl IntoIterator<Item = &'a StepResult>) -> u64 {
    period(steps).map_or(0, |period| period.end - period.start)
}

/// Returns the timeline of each case that has steps.
pub(super) fn timelines(run: &RunResult) -> Vec<Timeline<'_>> {
    let origin_ms = period(run.steps()).map_or(0, |period| period.start);
    let since = |at_ms: u64| at_ms.saturating_sub(origin_ms);
    let faults: Vec<Range<u64>> =
        run.faults.iter().map(|fault| since(fault.from_ms)..fault.to_ms.map_or(u64::MAX, since)).collect();
    let mut timelines = Vec::new();
    for (index, case) in run.cases.iter().enumerate().filter(|(_, case)| !case.steps.is_empty()) {
        let mut entries = Vec::new();
        if let Some(own) = period(&case.steps) {
            // A case lasts until the next begins, and the last one until its last step or message.
            let next = period(run.cases[index + 1..].iter().flat_map(|later| &later.steps));
            let last_ms = case.messages.iter().map(|message| message.sent_ms).fold(own.end, u64::max);
            let window = own.start..next.map_or(last_ms.saturating_add(1), |next| next.start);
            entries = entries_of(case, &run.faults, &window);
        }
        for (at_ms, _) in &mut entries {
            *at_ms = since(*at_ms);
        }
        let kind = match case.kind {
            CaseKind::SetUp if run.cases.len() == 1 => ("脚本", "script"),
            CaseKind::SetUp => ("准备", "set-up"),
            CaseKind::Normal => ("正常用例", "normal case"),
            CaseKind::Failure => ("异常用例", "failure case"),
        };
        timelines.push(Timeline { case, kind, origin_ms, entries, faults: faults.clone() });
    }
    timelines
}

/// Returns the steps of `case` that ran and the changes of faults within `window`, with the test bed's times.
fn entries_of<'a>(case: &'a CaseResult, faults: &[FaultPeriod], window: &Range<u64>) -> Vec<(u64, Entry<'a>)> {
    let change = |chinese: &'static str, english: &str, fault: &FaultPeriod| -> Entry<'a> {
        Entry::Fault { chinese, english: format!("{english}: {}", fault.text) }
    };
    let mut entries = Vec::new();
    for fault in faults {
        if fault.from_ms < window.start && fault.to_ms.is_none_or(|to_ms| to_ms >= window.start) {
            entries.push((window.start, change("故障持续", "fault continues", fault)));
        }
    }
    let ran = case.steps.iter().filter(|step| step.status != StepStatus::Skipped);
    entries.extend(ran.map(|step| (step.start_ms, Entry::Step(step))));
    let mut changes = Vec::new();
    for fault in faults {
        if window.contains(&fault.from_ms) {
            changes.push((fault.from_ms, change("故障开始", "fault begins", fault)));
        }
        if let Some(to_ms) = fault.to_ms.filter(|to_ms| *to_ms > fault.from_ms && window.contains(to_ms)) {
            changes.push((to_ms, change("故障结束", "fault ends", fault)));
        }
    }
    entries.sort_by_key(|(at_ms, _)| *at_ms);
    for (at_ms, entry) in changes {
        // Within a millisecond, a change follows the step that causes it and precedes the other steps.
        let previous =
            entries.iter().rposition(|other| other.0 < at_ms || (other.0 == at_ms && is_about_fault(&other.1)));
        entries.insert(previous.map_or(0, |index| index + 1), (at_ms, entry));
    }
    entries
}

/// Returns `true` for a change of a fault, and for a step that causes one.
fn is_about_fault(entry: &Entry<'_>) -> bool {
    match entry {
        Entry::Step(step) => {
            matches!(
                step.text.split_whitespace().next(),
                Some("cut" | "crash" | "pause" | "outage" | "heal" | "release")
            )
        }
        Entry::Fault { .. } => true,
    }
}
