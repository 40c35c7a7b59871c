//! The `hunt` subcommand (mutation testing): enables each mutant in turn and reports how many seeds it takes to detect
//! it, and which property does.

use std::sync::atomic::{AtomicUsize, Ordering};

use clap::Parser;
use parking_lot::Mutex;

use super::arguments::{Arguments, Command, HuntArguments};
use super::child_process::{self, Outcome};
use super::ending::{Ending, describe};
use super::mutants;
use super::progress::real_time;
use super::seeds::Seeds;
use crate::record::RunResult;

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &HuntArguments) -> Result<u8, String> {
    args.scenario_options.scenario()?;
    let known = mutants::names();
    if known.is_empty() {
        return Err("hunt: this build has no mutants; build it with --features mutants".to_owned());
    }
    if let Some(unknown) = args.mutant.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("--mutant: {unknown:?} is none of {}", known.join(", ")));
    }
    let all = known.len();
    let wanted: Vec<_> = args
        .share
        .of(known)
        .filter(|name| args.mutant.is_empty() || args.mutant.iter().any(|mutant| mutant == name))
        .collect();
    for mutant in &wanted {
        check_scenario(&arguments_for(mutant, args)).map_err(|error| format!("the scenario of {mutant}: {error}"))?;
    }
    // Most mutants are detected by their first seed, so parallelize over mutants rather than seeds.
    let jobs = child_process::parallelism(args.jobs);
    let next = AtomicUsize::new(0);
    let escaped = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..jobs.min(wanted.len()) {
            scope.spawn(|| {
                while let Some(mutant) = wanted.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let (line, is_found) = hunt_mutant(mutant, args, (jobs / wanted.len()).max(1));
                    println!("{line}");
                    if !is_found {
                        escaped.lock().push(*mutant);
                    }
                }
            });
        }
    });
    let escaped = escaped.into_inner();
    let mut reason = format!("{} of {} mutants found", wanted.len() - escaped.len(), wanted.len());
    reason.extend((!escaped.is_empty()).then(|| format!("; not found: {}", escaped.join(", "))));
    let result = if escaped.is_empty() { RunResult::Passed } else { RunResult::Violated };
    let mut command = format!("mpss-sim hunt {} --seeds={}", args.scenario_options.shell_words(), args.seeds);
    let rerun = if escaped.is_empty() { &wanted } else { &escaped };
    if rerun.len() < all {
        command.extend(rerun.iter().map(|mutant| format!(" --mutant={mutant}")));
    }
    let mut ending = Ending::new(result, reason, command).omitting("the same seeds without their mutants");
    if wanted.len() < all {
        ending = ending.omitting(format!("the other {} mutants", all - wanted.len()));
    }
    Ok(ending.print())
}

/// Returns the arguments of the runs with `mutant`.
fn arguments_for(mutant: &str, args: &HuntArguments) -> Vec<String> {
    let mut arguments = args.scenario_options.arguments();
    // Unless a scenario was named, use one that can trigger this mutant.
    if args.scenario_options.is_swarm() && args.scenario_options.features.is_empty() {
        arguments.splice(..1, mutants::scenario_of(mutant).split(' ').map(str::to_owned));
    }
    arguments.push(format!("--mutant={mutant}"));
    arguments
}

/// Checks that a run can start with `arguments`. One that cannot would count as a detection, like a crash.
fn check_scenario(arguments: &[String]) -> Result<(), String> {
    let words = ["mpss-sim", "run"].into_iter().chain(arguments.iter().map(String::as_str));
    let parsed = Arguments::try_parse_from(words).map_err(|error| error.to_string())?;
    let Command::Run(run) = parsed.command else { unreachable!("the subcommand is `run`") };
    run.scenario_options.scenario().map(drop)
}

/// Runs seeds with one mutant until it is detected. Returns the report line and whether it was detected.
fn hunt_mutant(mutant: &str, args: &HuntArguments, jobs: usize) -> (String, bool) {
    let arguments = arguments_for(mutant, args);
    let begun = real_time();
    let (mut tried, mut found) = (0_u64, None);
    let likely = mutants::likely_seed(mutant).filter(|seed| (args.seeds.first..=args.seeds.last).contains(seed));
    let likely = likely.map(|seed| Seeds { first: seed, last: seed });
    for seeds in likely.iter().chain([&args.seeds]) {
        child_process::run_all(
            seeds,
            Some(jobs),
            |seed| child_process::run(None, seed, &arguments),
            |Outcome { seed, record }| {
                if found.is_some() {
                    return false;
                }
                tried += 1;
                match record {
                    Ok(record) if record.result != RunResult::Violated => {}
                    Ok(record) => found = record.violations.first().map(|violation| (seed, violation.clone())),
                    // A crash of the process also counts as detection.
                    Err(what) => found = Some((seed, crate::record::Violation { what, ..Default::default() })),
                }
                found.is_none()
            },
        );
        if found.is_some() {
            break;
        }
    }
    let took = real_time().saturating_sub(begun).as_secs();
    let line = match &found {
        Some((seed, by)) => {
            let what = describe(&by.property, by.what.lines().next().unwrap_or_default());
            format!("{mutant:<31} found after {tried:>3} seeds, {took:>4} s: seed {seed}, {what}")
        }
        None => format!("{mutant:<31} NOT FOUND in {tried} seeds, {took} s"),
    };
    (line, found.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mutant_has_a_valid_scenario() {
        let Command::Hunt(args) = Arguments::parse_from(["mpss-sim", "hunt"]).command else { panic!("not a hunt") };
        for mutant in mpss_mutants::Mutant::SIMULATED {
            assert_eq!(check_scenario(&arguments_for(mutant.name(), &args)), Ok(()), "{}", mutant.name());
        }
    }
}
