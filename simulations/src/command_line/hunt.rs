//! Mutation testing: deliberate faults, each planted in turn: after how many seeds it is found, and by what.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::apart::{self, Outcome};
use super::arguments::Hunt;
use super::progress::real_time;
use super::seeds::Seeds;
use super::{PASSED, VIOLATED, mutants};
use crate::record::Verdict;

#[expect(clippy::print_stdout, reason = "what the command is for")]
pub(super) fn run(asked: &Hunt) -> Result<u8, String> {
    asked.scene.scenario()?;
    let known = mutants::names();
    if known.is_empty() {
        return Err("hunt: this build has no deliberate faults; build it with --features mutants".to_owned());
    }
    if let Some(unknown) = asked.mutant.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("--mutant: {unknown:?} is none of {}", known.join(", ")));
    }
    let wanted: Vec<_> = asked
        .share
        .of(known)
        .filter(|name| asked.mutant.is_empty() || asked.mutant.iter().any(|asked| asked == name))
        .collect();
    // Most are found by their first seed, so a processor does more with another fault than with another seed.
    let jobs = apart::at_once(asked.jobs);
    let (next, escaped) = (AtomicUsize::new(0), AtomicUsize::new(0));
    std::thread::scope(|scope| {
        for _ in 0..jobs.min(wanted.len()) {
            scope.spawn(|| {
                while let Some(mutant) = wanted.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let (line, is_found) = look_for(mutant, asked, (jobs / wanted.len()).max(1));
                    println!("{line}");
                    escaped.fetch_add(usize::from(!is_found), Ordering::Relaxed);
                }
            });
        }
    });
    let escaped = escaped.into_inner();
    println!("{} of {} deliberate faults found", wanted.len() - escaped, wanted.len());
    Ok(if escaped == 0 { PASSED } else { VIOLATED })
}

/// Runs seeds with one fault until it is found: the line that tells of it, and whether it was.
fn look_for(mutant: &str, asked: &Hunt, jobs: usize) -> (String, bool) {
    let mut arguments = asked.scene.arguments();
    // Who names a scenario gets it; else each fault is looked for where it can strike.
    if asked.scene.is_usual() {
        mutants::scenario_of(mutant).clone_into(&mut arguments[0]);
    }
    arguments.push(format!("--mutant={mutant}"));
    let begun = real_time();
    let (mut tried, mut found) = (0_u64, None);
    let likely = mutants::likely_seed(mutant).filter(|seed| (asked.seeds.first..=asked.seeds.last).contains(seed));
    let likely = likely.map(|seed| Seeds { first: seed, last: seed });
    for seeds in likely.iter().chain([&asked.seeds]) {
        apart::run_all(
            seeds,
            Some(jobs),
            |seed| apart::run(None, seed, &arguments),
            |Outcome { seed, record }| {
                if found.is_some() {
                    return false;
                }
                tried += 1;
                match record {
                    Ok(record) if record.verdict == Verdict::Passed => {}
                    Ok(record) => found = record.violations.first().map(|violation| (seed, violation.clone())),
                    // A process that dies of the fault has shown it, too.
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
            let what = by.what.lines().next().unwrap_or_default();
            format!("{mutant:<31} found after {tried:>3} seeds, {took:>4} s: seed {seed}, {}: {what}", by.property)
        }
        None => format!("{mutant:<31} NOT FOUND in {tried} seeds, {took} s"),
    };
    (line, found.is_some())
}
