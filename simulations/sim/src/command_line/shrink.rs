//! The `shrink` subcommand (test-case reduction). Repeatedly reduces the duration, faults, provinces, subscribers,
//! workload turns and steps of a failing scenario until nothing more can be removed. Each candidate runs in its own process and
//! is accepted only if it violates the same property.

use std::collections::BTreeSet;
use std::path::Path;

use super::arguments::ShrinkArguments;
use super::child_process;
use super::ending::{Ending, describe};
use super::progress::Progress;
use super::text_output::row;
use super::{mutants, outputs};
use crate::record::{Record, RunResult};
use crate::scenario::{Scenario, Target, injections};
use crate::steps::STEPS_PROPERTY;
use crate::world::SeededRandom;

/// Default maximum number of runs.
pub(super) const DEFAULT_RUNS: u32 = 600;
/// Time that the shortened workload continues after the violation, in ms.
const AFTER_MS: u64 = 1_000;
/// Length at which the violation in the description of a shrunk scenario is cut off.
const DESCRIPTION_CHARS_MAX: usize = 200;

/// A failing run and the budget for shrinking it.
pub(super) struct FailingRun<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) seed: u64,
    pub(super) mutant: Option<String>,
    pub(super) runs: u32,
    pub(super) jobs: Option<usize>,
}

/// The smallest scenario that a search has found.
pub(super) struct Minimal {
    /// Its file.
    pub(super) text: String,
    /// Its size, and the number of runs.
    summary: String,
}

/// State of the search.
struct Search {
    seed: u64,
    mutant: Option<String>,
    property: String,
    runs_left: u32,
    jobs: usize,
    /// The smallest failing scenario so far; `record` is its result.
    best: Scenario,
    record: Box<Record>,
    progress: Progress,
}

pub(super) fn run(args: &ShrinkArguments) -> Result<u8, String> {
    if let Some(mutant) = &args.mutant {
        mutants::enable(mutant)?;
    }
    let scenario = args.scenario_options.scenario_of(args.seed)?;
    outputs::check("--to", Some(&args.to))?;
    let failing = FailingRun {
        scenario: &scenario,
        seed: args.seed,
        mutant: args.mutant.clone(),
        runs: args.runs,
        jobs: args.jobs,
    };
    let ending = match shrink(failing, &args.to)? {
        Some(record) => Ending::of_run(&record),
        None => {
            let reason = format!("seed {} does not fail, so there is nothing to shrink", args.seed);
            let mutant = args.mutant.as_ref().map(|name| format!(" --mutant={name}")).unwrap_or_default();
            let command = format!("mpss-sim run {} --seed={}{mutant}", args.scenario_options.shell_words(), args.seed);
            Ending::new(RunResult::Inconclusive, reason, command)
        }
    };
    Ok(ending.print())
}

/// Writes the smallest scenario that violates the same property to `file`, and returns a run of that file. Returns `None`
/// if the original run does not fail.
#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn shrink(failing: FailingRun<'_>, file: &Path) -> Result<Option<Box<Record>>, String> {
    let seed = failing.seed;
    let mut arguments = vec![file.display().to_string()];
    arguments.extend(failing.mutant.as_ref().map(|name| format!("--mutant={name}")));
    let Some(Minimal { text, summary }) = minimize(failing)? else { return Ok(None) };
    std::fs::write(file, text).map_err(|error| format!("--to {}: {error}", file.display()))?;
    print!("{}", row("shrunk", &summary));
    // The search ran other files, whose steps are in other lines.
    child_process::run(None, seed, &arguments).map(Some)
}

/// Searches for the smallest scenario that violates the same property. Returns `None` if the run does not fail.
pub(super) fn minimize(failing: FailingRun<'_>) -> Result<Option<Minimal>, String> {
    let FailingRun { scenario, seed, mutant, runs, jobs } = failing;
    let mut exact = scenario.clone();
    exact.seed = Some(seed);
    let schedule = injections(scenario, &SeededRandom::new(seed).named("faults"));
    exact.faults.injections = (!schedule.is_empty() || !scenario.has_only_steps()).then_some(schedule);
    let record = child_process::run_scenario(&exact, seed, mutant.as_deref(), 0)?;
    let Some(property) = record.violations.first().map(|violation| violation.property.clone()) else { return Ok(None) };
    eprintln!("shrinking seed {seed}, in at most {runs} runs");
    let progress = Progress::new(u64::from(runs), "runs");
    let jobs = child_process::parallelism(jobs);
    let mut search = Search { seed, mutant, property, runs_left: runs, jobs, best: exact, record, progress };
    search.minimize();
    search.progress.end_line();
    search.best.name = format!("{}-{seed}", scenario.name);
    let violation = search.record.violations.first().cloned().unwrap_or_default();
    let what: String = violation.what.chars().take(DESCRIPTION_CHARS_MAX).collect();
    search.best.description =
        format!("shrunk from {}, seed {seed}: {}", scenario.name, describe(&search.property, &what));
    let text = if search.best.has_only_steps() { search.best.to_short_toml() } else { search.best.to_toml() };
    Ok(Some(Minimal { text, summary: format!("{}; {} runs", search.size(), runs - search.runs_left) }))
}

/// Keeps the lines of the steps with these positions, from 0, and the random faults that start during them.
fn keep_lines(scenario: &mut Scenario, kept: &[usize]) {
    let lines: Vec<&str> = scenario.steps.lines().collect();
    scenario.steps = kept.iter().flat_map(|index| [lines[*index], "\n"]).collect();
    let Some(injections) = &mut scenario.faults.injections else { return };
    injections.retain_mut(|injection| {
        let Some(line) = injection.step else { return true };
        injection.step = kept.iter().position(|index| index + 1 == line).map(|index| index + 1);
        injection.step.is_some()
    });
}

impl Search {
    fn size(&self) -> String {
        if self.best.has_only_steps() {
            let faults = self.best.faults.injections.as_ref().map_or(0, Vec::len);
            return format!("{} lines of steps, {faults} random faults", self.best.steps.lines().count());
        }
        let turns = self.best.workload.only.as_ref().map_or_else(|| "all".to_owned(), |only| only.len().to_string());
        format!(
            "{} faults, {} provinces, {} subscribers each, {} s, {turns} turns",
            self.best.faults.injections.as_ref().map_or(0, Vec::len),
            self.best.topology.provinces.len(),
            self.best.workload.subscribers,
            self.best.workload.seconds,
        )
    }

    /// Repeats all reductions, because one reduction often enables another.
    fn minimize(&mut self) {
        let mut before = None;
        while before.as_ref() != Some(&self.best) && self.runs_left > 0 {
            before = Some(self.best.clone());
            self.shorten();
            self.fewer_provinces();
            self.fewer_subscribers();
            self.shorten();
            self.fewer_faults();
            self.shorten();
            self.fewer_turns();
            self.fewer_steps();
        }
        self.accept(Scenario { steps_may_differ: false, ..self.best.clone() });
    }

    /// Runs candidates in parallel, accepts the first that violates the same property, and returns its index.
    fn accept_first(&mut self, candidates: Vec<Scenario>) -> Option<usize> {
        let mut tried = Vec::new();
        for (index, candidate) in candidates.into_iter().enumerate() {
            if candidate != self.best && candidate.check().is_ok() {
                tried.push((index, candidate));
            }
        }
        tried.truncate(self.runs_left as usize);
        let (seed, mutant) = (self.seed, self.mutant.as_deref());
        let records: Vec<_> = std::thread::scope(|scope| {
            let run =
                |(index, candidate): &(usize, Scenario)| child_process::run_scenario(candidate, seed, mutant, *index);
            let running: Vec<_> = tried.iter().map(|one| scope.spawn(move || run(one))).collect();
            running.into_iter().map(std::thread::ScopedJoinHandle::join).collect()
        });
        let mut accepted = None;
        for ((index, candidate), record) in tried.into_iter().zip(records) {
            self.runs_left -= 1;
            self.progress.increment(&self.size());
            let Ok(Ok(record)) = record else { continue };
            let first = record.violations.first();
            let same = record.result == self.record.result
                && first.is_some_and(|violation| violation.property == self.property);
            if same && accepted.is_none() {
                (self.best, self.record, accepted) = (candidate, record, Some(index));
            }
        }
        accepted
    }

    fn accept(&mut self, candidate: Scenario) -> bool {
        self.accept_first(vec![candidate]).is_some()
    }

    /// Tries shorter workloads, including one that ends soon after the violation.
    fn shorten(&mut self) {
        if self.best.has_only_steps() {
            return;
        }
        let seen_ms = self.record.violations.first().map_or(0, |violation| violation.at_ms);
        let workload_ms = seen_ms.saturating_sub(self.record.workload_start_ms) + AFTER_MS;
        let now = self.best.workload.seconds;
        let shorter = [now / 4, now / 2, workload_ms.div_ceil(1_000)];
        let candidates = shorter.into_iter().filter(|seconds| (1..now).contains(seconds)).map(|seconds| {
            let mut candidate = self.best.clone();
            candidate.workload.seconds = seconds;
            if let Some(injections) = &mut candidate.faults.injections {
                injections.retain(|injection| injection.at_ms < seconds * 1_000);
            }
            candidate
        });
        let candidates = candidates.collect();
        self.accept_first(candidates);
    }

    fn fewer_faults(&mut self) {
        let all = self.best.faults.injections.clone().unwrap_or_default();
        self.fewer(all.len(), |best, kept| {
            let injections = best.faults.injections.clone().unwrap_or_default();
            best.faults.injections = Some(kept.iter().map(|index| injections[*index].clone()).collect());
        });
    }

    /// Restricts the workload to the turns that ran, then removes turns. Subscribers without turns no longer matter.
    fn fewer_turns(&mut self) {
        if self.best.has_only_steps() {
            return;
        }
        let completed: BTreeSet<String> = self.record.turns.iter().cloned().collect();
        let mut candidate = self.best.clone();
        candidate.workload.only = Some(completed);
        if candidate != self.best && !self.accept(candidate) {
            return;
        }
        let count = self.best.workload.only.as_ref().map_or(0, BTreeSet::len);
        self.fewer(count, |best, kept| {
            let turns: Vec<String> = best.workload.only.clone().unwrap_or_default().into_iter().collect();
            best.workload.only = Some(kept.iter().map(|index| turns[*index].clone()).collect());
        });
    }

    /// Removes cases, comments and steps, the last first, because a step depends on earlier ones.
    fn fewer_steps(&mut self) {
        // Without an earlier step, a step would fail for another reason.
        if self.best.steps.is_empty() || self.property == STEPS_PROPERTY {
            return;
        }
        let is_step = |line: &str| !matches!(line.split([' ', '#']).next(), Some("" | "case"));
        let lines = self.best.steps.lines().map(str::trim).enumerate();
        let steps: Vec<usize> = lines.filter(|(_, line)| is_step(line)).map(|(index, _)| index).collect();
        let mut candidate = self.best.clone();
        keep_lines(&mut candidate, &steps);
        self.accept(candidate);
        self.fewer(self.best.steps.lines().count(), |best, kept| {
            let last = best.steps.lines().count() - 1;
            keep_lines(best, &kept.iter().rev().map(|index| last - index).collect::<Vec<_>>());
        });
    }

    fn fewer_provinces(&mut self) {
        for code in self.best.topology.provinces.clone() {
            let mut candidate = self.best.clone();
            candidate.topology.provinces.retain(|other| *other != code);
            let names_province = |target: &Target| target.to_string().split(['-', '>', ':']).any(|part| part == code);
            if let Some(injections) = &mut candidate.faults.injections {
                injections.retain(|injection| !names_province(&injection.target));
            }
            self.accept(candidate);
        }
    }

    fn fewer_subscribers(&mut self) {
        loop {
            let subscribers = self.best.workload.subscribers;
            let fewer = [subscribers / 4, subscribers / 2, subscribers.saturating_sub(1)];
            let candidates = fewer.into_iter().filter(|fewer| (1..subscribers).contains(fewer)).map(|fewer| {
                let mut candidate = self.best.clone();
                candidate.workload.subscribers = fewer;
                candidate
            });
            let candidates = candidates.collect();
            if self.accept_first(candidates).is_none() {
                return;
            }
        }
    }

    /// Removes chunks of `count` items, starting with all of them and halving the chunk size, while the rest still
    /// fails.
    fn fewer(&mut self, count: usize, keep: impl Fn(&mut Scenario, &[usize])) {
        let mut left = count;
        let mut part = count;
        while part > 0 && self.runs_left > 0 {
            let mut from = 0;
            while from < left && self.runs_left > 0 {
                let begins: Vec<usize> = (from..left).step_by(part).take(self.jobs).collect();
                let without = |begin: usize| -> Vec<usize> {
                    (0..left).filter(|index| *index < begin || *index >= begin + part).collect()
                };
                let candidates = begins.iter().map(|begin| {
                    let mut candidate = self.best.clone();
                    keep(&mut candidate, &without(*begin));
                    candidate
                });
                let candidates = candidates.collect();
                from = match self.accept_first(candidates) {
                    Some(index) => {
                        let kept = without(begins[index]).len();
                        left = kept;
                        begins[index]
                    }
                    None => begins.last().map_or(left, |last| last + part),
                };
            }
            part = if part == 1 { 0 } else { part.div_ceil(2) };
        }
    }
}
