//! The last lines of every subcommand that gives a verdict: the verdict, what was not compared, and the command that
//! reproduces it.

use std::collections::BTreeMap;
use std::fmt;

use super::exit_code;
use super::text_output::{list, row};
use crate::record::{Record, RunResult};
use crate::steps::STEPS_PROPERTY;
use crate::tally::{MODEL_COMPARED, MODEL_SKIPPED_PREFIX, OMITTED_PREFIX};

/// A verdict with its limits, and the command that reproduces it.
#[derive(Debug)]
pub(super) struct Ending {
    result: RunResult,
    reason: String,
    /// The items of each thing that was left out. Each starts on a new line.
    omissions: Vec<Vec<String>>,
    command: String,
}

impl Ending {
    /// Creates an ending that leaves nothing out. `reason` follows the verdict, as in `passed: 20 seeds, 0 violations`.
    pub(super) fn new(result: RunResult, reason: impl Into<String>, command: impl Into<String>) -> Self {
        Self { result, reason: reason.into(), omissions: Vec::new(), command: command.into() }
    }

    /// Creates the ending of one run.
    pub(super) fn of_run(record: &Record) -> Self {
        let violations = record.violations.iter().map(|violation| match violation.property.as_str() {
            STEPS_PROPERTY => describe(STEPS_PROPERTY, &violation.what),
            property => format!("{property} ({}): {}", violation.clause, violation.what),
        });
        let reason = match record.result {
            RunResult::Passed => "every property holds".to_owned(),
            RunResult::Violated | RunResult::Inconclusive => violations.collect::<Vec<_>>().join("\n"),
        };
        let ending = Self::new(record.result, reason, &record.command).with_model_counts(&record.counts);
        match record.steps.as_ref().and_then(mpss_steps::RunResult::failed_step) {
            Some(step) if record.result == RunResult::Passed => {
                ending.omitting(format!("the steps from line {} on, because of steps_may_differ", step.line))
            }
            _ => ending,
        }
    }

    /// Adds something that was not compared or not covered.
    pub(super) fn omitting(mut self, what: impl Into<String>) -> Self {
        self.omissions.push(vec![what.into()]);
        self
    }

    /// Adds `items` under a heading, unless there are none.
    pub(super) fn omitting_all(mut self, heading: &str, mut items: Vec<String>) -> Self {
        if let Some(first) = items.first_mut() {
            *first = format!("{heading}: {first}");
            self.omissions.push(items);
        }
        self
    }

    /// Adds the checks that were left out and the commands that the reference model did not compare, from the counters
    /// of one run or their sums.
    pub(super) fn with_model_counts(mut self, counts: &BTreeMap<String, u64>) -> Self {
        for (name, runs) in counts {
            let Some(check) = name.strip_prefix(OMITTED_PREFIX) else { continue };
            self = self.omitting(if *runs > 1 { format!("{check} ({runs} runs)") } else { check.to_owned() });
        }
        let skipped =
            || counts.iter().filter_map(|(name, times)| Some((name.strip_prefix(MODEL_SKIPPED_PREFIX)?, times)));
        let total: u64 = skipped().map(|(_, times)| times).sum();
        let entries = total + counts.get(MODEL_COMPARED).copied().unwrap_or(0);
        let commands = skipped().map(|(command, times)| format!("{command} {times}")).collect();
        self.omitting_all(&format!("{total} of {entries} log entries, by the reference model"), commands)
    }

    /// Prints the ending and returns its exit code.
    #[expect(clippy::print_stdout, reason = "the command's output")]
    pub(super) fn print(&self) -> u8 {
        print!("{self}");
        exit_code::of(self.result)
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = match self.result {
            RunResult::Passed => "passed",
            RunResult::Violated => "VIOLATED",
            RunResult::Inconclusive => "INCONCLUSIVE",
        };
        write!(f, "\n{}", row("verdict", &format!("{verdict}: {}", self.reason)))?;
        if self.omissions.is_empty() {
            f.write_str(&row("not compared", "nothing"))?;
        }
        for (index, items) in self.omissions.iter().enumerate() {
            f.write_str(&list(if index == 0 { "not compared" } else { "" }, items))?;
        }
        f.write_str(&row("rerun", &self.command))
    }
}

/// Formats a violation of `property`, which is empty if the run itself has failed.
pub(super) fn describe(property: &str, what: &str) -> String {
    match property {
        "" => what.to_owned(),
        STEPS_PROPERTY => format!("a step failed: {what}"),
        _ => format!("{property}: {what}"),
    }
}

/// Quotes `word` for a POSIX shell, if it needs that.
pub(super) fn quoted(word: &str) -> String {
    // Only a NUL byte cannot be quoted, and no argument of a process has one.
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Violation;

    fn record() -> Record {
        let counts = BTreeMap::from([(MODEL_COMPARED.to_owned(), 7)]);
        Record { counts, command: "mpss-sim run calm --seed=3".to_owned(), ..Record::default() }
    }

    #[test]
    fn passed_run_ends_with_verdict_omissions_and_command() {
        let expected = "\nverdict       passed: every property holds\nnot compared  nothing\n\
                        rerun         mpss-sim run calm --seed=3\n";
        assert_eq!(Ending::of_run(&record()).to_string(), expected);
    }

    #[test]
    fn violated_run_names_the_property_and_the_commands_that_the_model_skipped() {
        let mut record = Record { result: RunResult::Violated, ..record() };
        record.violations.push(Violation {
            property: "money is conserved".to_owned(),
            clause: "§4".to_owned(),
            what: "1.00 is missing".to_owned(),
            ..Violation::default()
        });
        record.counts.insert(format!("{MODEL_SKIPPED_PREFIX}ApplyCash"), 2);
        record.counts.insert(format!("{MODEL_SKIPPED_PREFIX}SweepFees"), 1);
        record.counts.insert(format!("{OMITTED_PREFIX}the final balances"), 1);
        let expected = [
            "",
            "verdict       VIOLATED: money is conserved (§4): 1.00 is missing",
            "not compared  the final balances",
            "              3 of 10 log entries, by the reference model: ApplyCash 2, SweepFees 1",
            "              pairs of faults",
            "rerun         mpss-sim run calm --seed=3",
        ];
        let text = Ending::of_run(&record).omitting("pairs of faults").to_string();
        assert_eq!(text.lines().collect::<Vec<_>>(), expected);
    }
}
