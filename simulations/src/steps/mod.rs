//! Scripted steps of a scenario, in the syntax of the business scripts (`domain/tests/scripts`). Each step sends a request to
//! a node over the simulated network.
//!
//! ```text
//!  at 12s                                          virtual time since the workload started
//!  order o1 buyer=alice product=tea -> refused insufficient_funds
//!  see-order o1 status=delivered                   polls for at most a minute
//! ```

use std::time::Duration;

use mpss_runtime::Clock;

use crate::workload::ApiSession;

mod assertions;
mod requests;
mod runner;
mod syntax;

use runner::StepRunner;
use syntax::{ExpectedResult, ParsedStep};

/// Default timeout of an assertion, in ms; `within=` overrides it.
const WITHIN_MS: u64 = 60_000;

/// A parsed line of a scenario's steps.
#[derive(Debug, Clone)]
struct Step<'a> {
    /// Number of the line, from 1.
    line: usize,
    text: &'a str,
    parsed: ParsedStep<'a>,
    expected: ExpectedResult<'a>,
}

/// Parses steps.
///
/// # Errors
/// Returns the number of the first invalid line, and the reason.
fn read(text: &str) -> Result<Vec<Step<'_>>, (usize, String)> {
    let lines = text
        .lines()
        .enumerate()
        .map(|(position, line)| (position + 1, line.split('#').next().unwrap_or_default().trim()));
    lines
        .filter(|(_, text)| !text.is_empty())
        .map(|(line, text)| {
            let (requested, expected) =
                text.split_once("->").map_or((text, None), |(requested, expected)| (requested, Some(expected)));
            let parsed = ParsedStep::parse(requested.trim()).map_err(|reason| (line, reason))?;
            let expected = ExpectedResult::parse(expected.map(str::trim)).map_err(|reason| (line, reason))?;
            Ok(Step { line, text, parsed, expected })
        })
        .collect()
}

/// Validates steps without running them: keywords, keys, and that no step is scheduled after `seconds`.
///
/// # Errors
/// Returns the number of the first invalid line, and the reason.
pub fn check(text: &str, seconds: u64) -> Result<(), (usize, String)> {
    for step in read(text)? {
        if step.parsed.keyword == "at"
            && step.parsed.duration_ms(0).map_err(|reason| (step.line, reason))? > seconds * 1_000
        {
            return Err((step.line, format!("{} is after workload.seconds = {seconds}", step.text)));
        }
    }
    Ok(())
}

/// Runs steps in order. An unexpected result is a violation and stops the rest.
pub async fn run(session: ApiSession, text: String) {
    let steps = read(&text).expect("a scenario's steps are checked when it is read");
    let country = session.country().clone();
    let (clock, begin) = (country.clock().clone(), country.clock().monotonic());
    let mut runner = StepRunner::new(session);
    for step in &steps {
        let done = match step.parsed.keyword {
            "at" => {
                let at = step.parsed.duration_ms(0).expect("checked");
                clock.sleep_until((begin + Duration::from_millis(at)).max(clock.monotonic())).await;
                continue;
            }
            "later" => {
                clock.sleep(Duration::from_millis(step.parsed.duration_ms(0).expect("checked"))).await;
                continue;
            }
            command if syntax::is_assertion(command) => runner.wait_for(&step.parsed).await,
            _ => runner.send(step.line, &step.parsed, &step.expected).await,
        };
        if let Err(reason) = done {
            let what = format!("line {}: {}\n    {reason}", step.line, step.text);
            country.oracles().report_violation("steps are as expected", "the scenario", what);
            return;
        }
        country.trace().log(format!("step {}: {}", step.line, step.text));
        country.tally().count("steps as expected");
    }
}
