//! Seeds run apart: each in a process of its own, as many at once as there are processors.

use std::path::Path;
use std::process::Command;

use parking_lot::Mutex;

use super::seeds::Seeds;
use crate::record::Record;

/// Result of one seed.
pub(super) struct Outcome {
    pub(super) seed: u64,
    /// The record, or what the process said instead.
    pub(super) record: Result<Box<Record>, String>,
}

/// Runs one seed in a process of its own.
pub(super) fn run(program: Option<&Path>, seed: u64, arguments: &[String]) -> Result<Box<Record>, String> {
    let own = std::env::current_exe().map_err(|error| error.to_string())?;
    let output = Command::new(program.unwrap_or(&own))
        .arg("run")
        .args(arguments)
        .arg(format!("--seed={seed}"))
        .arg("--tell-json")
        .output()
        .map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&output.stdout);
    let told = text.lines().rev().find(|line| line.starts_with('{'));
    told.and_then(|line| serde_json::from_str(line).ok())
        .map(Box::new)
        .ok_or_else(|| format!("seed {seed}: {}\n{text}{}", output.status, String::from_utf8_lossy(&output.stderr)))
}

/// Number of parallel processes: as asked for, else one for each processor.
pub(super) fn at_once(jobs: Option<usize>) -> usize {
    jobs.or_else(|| std::thread::available_parallelism().map(std::num::NonZero::get).ok()).unwrap_or(1).max(1)
}

/// Runs seeds, `jobs` at once, and hands over what came of each as it comes. Once `go_on` has said no, no seed is begun;
/// those that are under way are still handed over.
pub(super) fn run_all(
    seeds: &Seeds,
    jobs: Option<usize>,
    work: impl Fn(u64) -> Result<Box<Record>, String> + Sync,
    go_on: impl FnMut(Outcome) -> bool + Send,
) {
    let shared = Mutex::new((Some(seeds.first..=seeds.last), go_on));
    let next = || shared.lock().0.as_mut()?.next();
    std::thread::scope(|scope| {
        for _ in 0..at_once(jobs) {
            scope.spawn(|| {
                while let Some(seed) = next() {
                    let outcome = Outcome { seed, record: work(seed) };
                    let (waiting, go_on) = &mut *shared.lock();
                    if !go_on(outcome) {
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
    fn after_a_no_nothing_is_begun_and_nothing_that_was_begun_is_lost() {
        for jobs in [1, 3] {
            let (begun, all_are_busy, mut told) = (Mutex::new(Vec::new()), Barrier::new(jobs), Vec::new());
            let first: Vec<u64> = (1..).take(jobs).collect();
            let work = |seed| {
                begun.lock().push(seed);
                if first.contains(&seed) {
                    all_are_busy.wait();
                }
                Err(String::new())
            };
            run_all(&Seeds { first: 1, last: 9 }, Some(jobs), work, |outcome| {
                told.push(outcome.seed);
                false
            });
            let mut begun = begun.into_inner();
            begun.sort_unstable();
            told.sort_unstable();
            assert_eq!((&begun, &told), (&first, &first));
        }
    }
}
