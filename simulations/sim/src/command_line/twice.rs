//! The `twice` subcommand (determinism check): runs each seed in two processes, optionally of different builds, and
//! compares the traces.

use super::arguments::TwiceArguments;
use super::child_process::{self, Outcome};
use super::ending::{Ending, quoted};
use super::progress::Progress;
use crate::record::RunResult;

pub(super) fn run(args: &TwiceArguments) -> Result<u8, String> {
    args.scenario_options.scenario()?;
    let arguments = args.scenario_options.arguments();
    let mut progress = Progress::new(args.seeds.count(), "seeds twice");
    let (mut equal, mut failure) = (0_u64, None);
    let work = |seed| {
        let first = child_process::run(None, seed, &arguments)?;
        let second = child_process::run(args.against.as_deref(), seed, &arguments)?;
        if first.trace == second.trace && first.events == second.events {
            return Ok(first);
        }
        Err(format!(
            "seed {seed}: {} over {} events, then {} over {}",
            first.trace, first.events, second.trace, second.events
        ))
    };
    child_process::run_all(&args.seeds, args.jobs, work, |Outcome { seed, record }| {
        progress.increment("");
        match record {
            Ok(_) => equal += 1,
            Err(what) => failure = failure.take().or(Some((seed, what))),
        }
        failure.is_none()
    });
    let against = args
        .against
        .as_ref()
        .map(|binary| format!(" --against={}", quoted(&binary.to_string_lossy())))
        .unwrap_or_default();
    let command =
        |seeds: String| format!("mpss-sim twice {} --seeds={seeds}{against}", args.scenario_options.shell_words());
    let ending = if let Some((seed, what)) = failure {
        progress.end_line();
        let result = if what.contains(", then ") { RunResult::Violated } else { RunResult::Inconclusive };
        Ending::new(result, what, command(format!("{seed}..{seed}")))
    } else {
        let builds = if args.against.is_some() { " by two builds" } else { "" };
        let reason =
            format!("{equal} seeds twice{builds}: {equal} equal traces, in {} s", progress.elapsed().as_secs());
        Ending::new(RunResult::Passed, reason, command(args.seeds.to_string()))
    };
    Ok(ending.omitting("the verdicts of the runs, which `sweep` reports").print())
}

#[cfg(test)]
mod tests {
    use crate::record::Record;

    #[test]
    fn trace_hash_round_trips_through_json() {
        let record = Record { trace: "ab".to_owned(), events: 3, ..Record::default() };
        let text = serde_json::to_string(&record).expect("a record is plain data");
        assert_eq!(serde_json::from_str::<Record>(&text).expect("read back"), record);
    }
}
