//! The steps of a run as plain text.

use mpss_diagrams::{numbers, svg};

use super::timeline::{Entry, Timeline, timelines};
use crate::result::{RunResult, StepStatus};

/// Formats the cases of `run` for a terminal: one line for each step that ran and for each change of a fault, with the
/// seconds since the first step. A step has the time at which it ended, because an assertion may be false until then. A
/// failed step is followed by its expected and its actual result.
#[must_use]
pub fn step_lines(run: &RunResult) -> String {
    let mut text: String = timelines(run).iter().map(case_lines).collect();
    if let Some(violation) = &run.ledger_violation {
        text.push_str(&line("FAILED", "", &format!("ledgers: {violation}")));
    }
    if let Some(error) = &run.error {
        text.push_str(&line("ERROR", "", error));
    }
    text
}

/// Formats one case.
pub(super) fn case_lines(timeline: &Timeline<'_>) -> String {
    let mut lines = vec![printable(&format!("{}\n", timeline.name()))];
    let ended = timeline.entries.iter().map(|(at_ms, entry)| match entry {
        Entry::Step(step) => (at_ms.saturating_add(step.duration_ms), entry),
        Entry::Fault { .. } => (*at_ms, entry),
    });
    let mut entries: Vec<_> = ended.collect();
    entries.sort_by_key(|(at_ms, _)| *at_ms);
    for (at_ms, entry) in entries {
        let at = format!("{} s", numbers::clock(at_ms));
        match entry {
            Entry::Step(step) if step.status == StepStatus::Failed => {
                lines.push(line("FAILED", &at, &step.to_string()))
            }
            Entry::Step(step) if step.status == StepStatus::Given => {
                lines.push(line("given", &at, &format!("line {}: {} ({})", step.line, step.text, step.actual)));
            }
            // Of several outcomes, the tester wants to know which it was.
            Entry::Step(step) if step.status == StepStatus::Passed && step.expected.contains(" or ") => {
                lines.push(line(
                    "passed",
                    &at,
                    &format!("line {}: {}\n    actual: {}", step.line, step.text, step.actual),
                ));
            }
            Entry::Step(step) => lines.push(line("passed", &at, &format!("line {}: {}", step.line, step.text))),
            Entry::Fault { english, .. } => lines.push(line("", &at, english)),
        }
    }
    let (with_cause, after_failure): (Vec<_>, Vec<_>) =
        timeline.skipped().into_iter().partition(|step| step.skip_cause().is_some());
    for step in with_cause {
        lines.push(line("skipped", "", &format!("line {}: {} ({})", step.line, step.text, step.actual)));
    }
    match after_failure.as_slice() {
        [] => {}
        [only] => lines.push(line("skipped", "", &format!("line {}", only.line))),
        [first, .., last] => lines.push(line("skipped", "", &format!("lines {} to {}", first.line, last.line))),
    }
    lines.concat()
}

/// Formats the three columns. Further lines of `text` stay in its column.
fn line(status: &str, at: &str, text: &str) -> String {
    let columns = format!("  {status:<7} {at:>9}  ");
    let text = text.replace('\n', &format!("\n{}", " ".repeat(columns.len())));
    printable(&format!("{columns}{text}\n"))
}

/// Replaces control characters, with which a response could send commands to the terminal.
fn printable(text: &str) -> String {
    text.chars().map(svg::sanitize_char).collect()
}
