//! Runs seeds in parallel, each in its own child process.

use std::path::Path;
use std::process::Command;

use parking_lot::Mutex;

use super::seeds::Seeds;
use crate::record::Record;
use crate::scenario::Scenario;

/// Result of one seed.
pub(super) struct Outcome {
    pub(super) seed: u64,
    /// The record, or the process's exit status and output if it produced none.
    pub(super) record: Result<Box<Record>, String>,
}

/// Runs one seed in a child process of `binary`, by default this binary.
pub(super) fn run(binary: Option<&Path>, seed: u64, arguments: &[String]) -> Result<Box<Record>, String> {
    let own = std::env::current_exe().map_err(|error| error.to_string())?;
    let output = Command::new(binary.unwrap_or(&own))
        .arg("run")
        .args(arguments)
        .arg(format!("--seed={seed}"))
        .arg("--print-json")
        .output()
        .map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&output.stdout);
    let json_line = text.lines().rev().find(|line| line.starts_with('{'));
    json_line
        .and_then(|line| serde_json::from_str(line).ok())
        .map(Box::new)
        .ok_or_else(|| format!("seed {seed}: {}\n{text}{}", output.status, String::from_utf8_lossy(&output.stderr)))
}

/// Runs one seed of `scenario` in a child process. `index` differs between runs at the same time.
pub(super) fn run_scenario(
    scenario: &Scenario,
    seed: u64,
    mutant: Option<&str>,
    index: usize,
) -> Result<Box<Record>, String> {
    let file = std::env::temp_dir().join(format!("mpss-sim-{}-{seed}-{index}.toml", std::process::id()));
    std::fs::write(&file, scenario.to_toml()).map_err(|error| error.to_string())?;
    let mut arguments = vec![file.display().to_string()];
    arguments.extend(mutant.map(|name| format!("--mutant={name}")));
    let record = run(None, seed, &arguments);
    // A failure only leaves a file in the temporary directory.
    let _ = std::fs::remove_file(&file);
    record
}

/// Returns the number of parallel processes: `jobs` if given, otherwise one per CPU.
pub(super) fn parallelism(jobs: Option<usize>) -> usize {
    jobs.or_else(|| std::thread::available_parallelism().map(std::num::NonZero::get).ok()).unwrap_or(1).max(1)
}

/// Runs seeds in parallel and passes each outcome to `on_outcome` as it arrives. Once `on_outcome` returns `false`, no
/// further seed starts; the outcomes of running seeds are still delivered.
pub(super) fn run_all(
    seeds: &Seeds,
    jobs: Option<usize>,
    work: impl Fn(u64) -> Result<Box<Record>, String> + Sync,
    on_outcome: impl FnMut(Outcome) -> bool + Send,
) {
    let shared = Mutex::new((Some(seeds.first..=seeds.last), on_outcome));
    let next = || shared.lock().0.as_mut()?.next();
    std::thread::scope(|scope| {
        for _ in 0..parallelism(jobs) {
            scope.spawn(|| {
                while let Some(seed) = next() {
                    let outcome = Outcome { seed, record: work(seed) };
                    let (waiting, on_outcome) = &mut *shared.lock();
                    if !on_outcome(outcome) {
                        *waiting = None;
                    }
                }
            });
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn stop_starts_no_new_seed_and_reports_running_ones() {
        for jobs in [1, 3] {
            let started = Mutex::new(Vec::new());
            let all_are_busy = Barrier::new(jobs);
            let mut reported = Vec::new();
            let first: Vec<u64> = (1..).take(jobs).collect();
            let work = |seed| {
                started.lock().push(seed);
                if first.contains(&seed) {
                    all_are_busy.wait();
                }
                Err(String::new())
            };
            run_all(&Seeds { first: 1, last: 9 }, Some(jobs), work, |outcome| {
                reported.push(outcome.seed);
                false
            });
            let mut started = started.into_inner();
            started.sort_unstable();
            reported.sort_unstable();
            assert_eq!((&started, &reported), (&first, &first));
        }
    }
}
