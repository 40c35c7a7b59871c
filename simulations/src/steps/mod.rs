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

use crate::people::ApiSession;

mod asked;
mod cast;
mod seen;
mod words;

use cast::Cast;
use words::{Expected, Words};

/// Default timeout of an assertion, in ms; `within=` overrides it.
const WITHIN_MS: u64 = 60_000;

/// A parsed line of a scenario's steps.
#[derive(Debug, Clone)]
struct Step<'a> {
    /// Number of the line, from 1.
    line: usize,
    text: &'a str,
    words: Words<'a>,
    expected: Expected<'a>,
}

/// Parses steps.
///
/// # Errors
/// Returns the number of the first invalid line, and the reason.
fn read(text: &str) -> Result<Vec<Step<'_>>, (usize, String)> {
    let lines =
        text.lines().enumerate().map(|(place, line)| (place + 1, line.split('#').next().unwrap_or_default().trim()));
    lines
        .filter(|(_, text)| !text.is_empty())
        .map(|(line, text)| {
            let (asked, expected) =
                text.split_once("->").map_or((text, None), |(asked, expected)| (asked, Some(expected)));
            let words = Words::parse(asked.trim()).map_err(|why| (line, why))?;
            let expected = Expected::parse(expected.map(str::trim)).map_err(|why| (line, why))?;
            Ok(Step { line, text, words, expected })
        })
        .collect()
}

/// Validates steps without running them: keywords, keys, and that no step is scheduled after `seconds`.
///
/// # Errors
/// Returns the number of the first invalid line, and the reason.
pub fn check(text: &str, seconds: u64) -> Result<(), (usize, String)> {
    for step in read(text)? {
        if step.words.verb == "at" && step.words.duration_ms(0).map_err(|why| (step.line, why))? > seconds * 1_000 {
            return Err((step.line, format!("{} is after workload.seconds = {seconds}", step.text)));
        }
    }
    Ok(())
}

/// Runs steps in order. An unexpected result is a violation and stops the rest.
pub async fn play(session: ApiSession, text: String) {
    let steps = read(&text).expect("a scenario's steps are checked when it is read");
    let country = session.country().clone();
    let (clock, begin) = (country.clock().clone(), country.clock().monotonic());
    let mut cast = Cast::new(session);
    for step in &steps {
        let done = match step.words.verb {
            "at" => {
                let at = step.words.duration_ms(0).expect("checked");
                clock.sleep_until((begin + Duration::from_millis(at)).max(clock.monotonic())).await;
                continue;
            }
            "later" => {
                clock.sleep(Duration::from_millis(step.words.duration_ms(0).expect("checked"))).await;
                continue;
            }
            verb if words::is_seen(verb) => cast.sees(&step.words).await,
            _ => cast.asks(step.line, &step.words, &step.expected).await,
        };
        if let Err(why) = done {
            let what = format!("line {}: {}\n    {why}", step.line, step.text);
            country.oracles().object("steps are as expected", "the scenario", what);
            return;
        }
        country.trace().tell(format!("step {}: {}", step.line, step.text));
        country.tally().count("steps as expected");
    }
}
