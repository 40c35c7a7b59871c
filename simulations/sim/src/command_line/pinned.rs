//! The `pinned` subcommand: reruns every seed that ever failed, as a regression test.

use std::collections::BTreeMap;
use std::sync::Mutex;

use serde::Deserialize;

use super::arguments::PinnedArguments;
use super::child_process::{self, Outcome};
use super::ending::Ending;
use super::progress::Progress;
use super::seeds::Seeds;
use super::text_output;
use crate::record::{Record, RunResult};
use crate::scenario::Scenario;

/// The command that reruns them all.
const COMMAND: &str = "mpss-sim pinned";
/// Known bugs, each with the scenario that reproduces it.
const LIST: &str = include_str!("../../pinned.toml");

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct List {
    pinned: Vec<Entry>,
}

/// One regression case.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    /// Short name of the case.
    name: String,
    /// Description of the bug and its fix.
    found: String,
    /// Scenario that reproduces the bug, including its seed.
    scenario: Scenario,
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &PinnedArguments) -> Result<u8, String> {
    let list: List = toml::from_str(LIST).map_err(|error| format!("pinned.toml: {error}"))?;
    for entry in &list.pinned {
        entry.scenario.check().map_err(|error| format!("pinned.toml, {}: {error}", entry.name))?;
    }
    let dir = create_temp_dir()?;
    let seeds = Seeds { first: 1, last: list.pinned.len() as u64 };
    let mut progress = Progress::new(seeds.count(), "pinned runs");
    let entries = Mutex::new(&list.pinned);
    let work = |number: u64| {
        let index = usize::try_from(number - 1).map_err(|error| error.to_string())?;
        let (scenario, file) = {
            let entries = entries.lock().map_err(|error| error.to_string())?;
            (entries[index].scenario.clone(), dir.join(format!("{number}.toml")))
        };
        std::fs::write(&file, scenario.to_toml()).map_err(|error| error.to_string())?;
        child_process::run(None, scenario.seed.unwrap_or(1), &[file.display().to_string()])
    };
    let mut failed = None;
    let mut counts = BTreeMap::new();
    child_process::run_all(&seeds, args.jobs, work, |Outcome { seed: number, record }| {
        progress.increment("");
        for (name, times) in record.iter().flat_map(|record| &record.counts) {
            *counts.entry(name.clone()).or_default() += times;
        }
        if failed.is_none() && !matches!(&record, Ok(record) if record.result == RunResult::Passed) {
            failed = Some((number, record));
        }
        failed.is_none()
    });
    // A failure only leaves files in the temporary directory.
    let _ = std::fs::remove_dir_all(&dir);
    if let Some((number, record)) = failed {
        progress.end_line();
        let entry = &list.pinned[usize::try_from(number - 1).unwrap_or(0)];
        println!("{}: {}", entry.name, entry.found);
        return Ok(match record {
            // The run's own command names a temporary file.
            Ok(record) => text_output::print_record(&Record { command: COMMAND.to_owned(), ..*record }),
            Err(what) => Ending::new(RunResult::Inconclusive, what, COMMAND).print(),
        });
    }
    let reason = format!("{} pinned runs, 0 violations", list.pinned.len());
    Ok(Ending::new(RunResult::Passed, reason, COMMAND).with_model_counts(&counts).print())
}

fn create_temp_dir() -> Result<std::path::PathBuf, String> {
    let dir = std::env::temp_dir().join(format!("mpss-sim-pinned-{}", std::process::id()));
    std::fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    Ok(dir)
}
