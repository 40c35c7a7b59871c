//! JUnit XML, as Jenkins and GitLab read it.

use std::collections::BTreeSet;

use mpss_diagrams::numbers;
use mpss_diagrams::svg::escape;

use super::text::case_lines;
use super::timeline::{duration_ms, timelines};
use crate::result::{RunResult, StepResult, StepStatus};

/// A `<testsuite>`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Suite {
    /// The number of the flow, or the name of the scenario.
    pub name: String,
    /// The test cases.
    pub cases: Vec<Case>,
}

/// A `<testcase>`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Case {
    /// The name, unique within its suite. CI servers follow a test from run to run by it.
    pub name: String,
    /// The duration, in ms.
    pub duration_ms: u64,
    /// The result.
    pub outcome: Outcome,
    /// The text of `<system-out>`; may be empty.
    pub output: String,
}

/// The result of a test case. The first line of a description is the short message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Outcome {
    /// The test passed.
    #[default]
    Passed,
    /// The system under test behaved wrongly.
    Failure(String),
    /// The test itself failed.
    Error(String),
    /// The test did not run, or not all of it. The reason may be empty.
    Skipped(String),
}

impl Suite {
    /// Returns a suite with one test case for each case of `run`, and one more each for a failed check of the ledgers
    /// and for an error outside the steps.
    #[must_use]
    pub fn of(run: &RunResult) -> Self {
        let mut cases = Vec::new();
        for (index, timeline) in timelines(run).iter().enumerate() {
            let steps = &timeline.case.steps;
            let outcome = match steps.iter().find(|step| step.status == StepStatus::Failed) {
                Some(step) => Outcome::Failure(step.to_string()),
                None if timeline.status() == StepStatus::Skipped => {
                    let causes: BTreeSet<_> = steps.iter().filter_map(StepResult::skip_cause).collect();
                    Outcome::Skipped(Vec::from_iter(causes).join("; "))
                }
                None => Outcome::Passed,
            };
            let name = format!("{}. {}", index + 1, timeline.name());
            cases.push(Case { name, duration_ms: duration_ms(steps), outcome, output: case_lines(timeline) });
        }
        if let Some(violation) = &run.ledger_violation {
            let outcome = Outcome::Failure(violation.clone());
            cases.push(Case { name: "ledgers".to_owned(), outcome, ..Case::default() });
        }
        if let Some(error) = &run.error {
            cases.push(Case { name: "test bed".to_owned(), outcome: Outcome::Error(error.clone()), ..Case::default() });
        }
        Self { name: run.name.clone(), cases }
    }
}

/// Formats `suites` as an XML document.
#[must_use]
pub fn document(suites: &[Suite]) -> String {
    let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    xml.push_str(&format!("<testsuites name=\"mpss\" {}>\n", totals(suites)));
    for suite in suites {
        let name = escape(&suite.name);
        xml.push_str(&format!("<testsuite name=\"{name}\" {}>\n", totals(std::slice::from_ref(suite))));
        // Jenkins splits a class name at its last dot, into package and class.
        let class = format!("mpss.{}", name.replace('.', "_"));
        for case in &suite.cases {
            xml.push_str(&test_case(&class, case));
        }
        xml.push_str("</testsuite>\n");
    }
    xml.push_str("</testsuites>\n");
    xml
}

/// Formats the attributes that count the test cases of `suites`.
fn totals(suites: &[Suite]) -> String {
    let mut tests = 0;
    let mut failures = 0;
    let mut errors = 0;
    let mut skipped = 0;
    let mut total_ms = 0;
    for case in suites.iter().flat_map(|suite| &suite.cases) {
        tests += 1;
        total_ms += case.duration_ms;
        match case.outcome {
            Outcome::Passed => {}
            Outcome::Failure(_) => failures += 1,
            Outcome::Error(_) => errors += 1,
            Outcome::Skipped(_) => skipped += 1,
        }
    }
    let time = numbers::clock(total_ms);
    format!("tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\" time=\"{time}\"")
}

fn test_case(class: &str, case: &Case) -> String {
    // GitLab shows the element's text, and Jenkins also the attribute.
    let problem = |element: &str, text: &str| {
        let message = escape(text.lines().next().unwrap_or_default());
        format!("<{element} message=\"{message}\" type=\"{element}\">{}</{element}>", escape(text))
    };
    let mut content = match &case.outcome {
        Outcome::Passed => String::new(),
        Outcome::Failure(text) => problem("failure", text),
        Outcome::Error(text) => problem("error", text),
        Outcome::Skipped(reason) if reason.is_empty() => "<skipped/>".to_owned(),
        Outcome::Skipped(reason) => format!("<skipped message=\"{}\"/>", escape(reason)),
    };
    if !case.output.is_empty() {
        content.push_str(&format!("<system-out>{}</system-out>", escape(&case.output)));
    }
    let (name, time) = (escape(&case.name), numbers::clock(case.duration_ms));
    format!("<testcase classname=\"{class}\" name=\"{name}\" time=\"{time}\">{content}</testcase>\n")
}
