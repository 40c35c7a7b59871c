//! The `sweep` subcommand: runs many seeds until one fails, then reports totals and missing coverage.

use super::arguments::SweepArguments;
use super::child_process::{self, Outcome};
use super::ending::Ending;
use super::progress::Progress;
use super::reach::{MONEY_PREFIX, Reach};
use super::{outputs, shrink, text_output};
use crate::record::RunResult;
use crate::report::sweep::SweepSummary;
use crate::report::{json, junit, sweep_html};
use crate::scenario::{FaultKind, Scenario, swarm};
use crate::tally::{ATTACK_PREFIX, MONTH_PREFIX, SERVICE_PREFIX};
use crate::world::clock::BEGIN_MS;

/// Maximum number of missed coverage items that a swarm lists without requiring them.
const OPTIONAL_ITEMS_MAX: usize = 20;

/// Returns the coverage items and the scenario's kinds of faults that never occurred.
fn missed(summary: &SweepSummary, scenario: &Scenario, is_swarm: bool) -> Vec<String> {
    // The coverage items need the random workload.
    let mut missed: Vec<String> =
        summary.never_seen().into_iter().filter(|_| !scenario.has_only_steps()).map(str::to_owned).collect();
    let mut kinds: Vec<FaultKind> =
        scenario.faults.effective_rules(scenario.machines()).iter().map(|rule| rule.kind).collect();
    if is_swarm {
        missed.extend(Reach(&summary.counts).missed());
        kinds = swarm::drawn_kinds().collect();
    }
    kinds.retain(|kind| !summary.counts.contains_key(&format!("fault: {kind}")));
    missed.extend(kinds.iter().map(|kind| format!("fault {kind}")));
    missed
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &SweepArguments) -> Result<u8, String> {
    let scenario = args.scenario_options.scenario()?;
    outputs::check("--json", args.json.as_deref())?;
    outputs::check("--html", args.html.as_deref())?;
    outputs::check("--junit", args.junit.as_deref())?;
    if let Some(dir) = &args.shrink_to {
        std::fs::create_dir_all(dir).map_err(|error| format!("--shrink-to {}: {error}", dir.display()))?;
    }
    let arguments = args.scenario_options.arguments();
    let command = format!("mpss-sim sweep {} --seeds={} --require={}", arguments.join(" "), args.seeds, args.require);
    println!("scenario {}, seeds {}", scenario.name, args.seeds);
    let mut progress = Progress::new(args.seeds.count(), "seeds");
    let mut summary = SweepSummary::new(env!("CARGO_PKG_VERSION"), &scenario.name, &command, BEGIN_MS);
    let mut failed = None;
    let work = |seed| child_process::run(None, seed, &arguments);
    child_process::run_all(&args.seeds, args.jobs, work, |Outcome { seed, record }| {
        let known = summary.violations.len();
        match &record {
            Ok(record) => summary.add(record),
            Err(what) => summary.add_lost(seed, &format!("mpss-sim run {} --seed={seed}", arguments.join(" ")), what),
        }
        if let Some(violation) = summary.violations.get(known) {
            if args.keep_going {
                progress.end_line();
                let what = violation.what.lines().next().unwrap_or_default();
                print!("{}", text_output::row("FAILED", &format!("seed {seed}: {}: {what}", violation.property)));
            }
            failed.get_or_insert((seed, record));
        }
        progress.increment("");
        failed.is_none() || args.keep_going
    });
    summary.real_ms = u64::try_from(progress.elapsed().as_millis()).unwrap_or(u64::MAX);
    if let Some(path) = &args.json {
        json::write(path, &summary).map_err(|error| format!("--json {error}"))?;
    }
    outputs::write("--html", args.html.as_deref(), || sweep_html::page(&summary))?;
    // A sweep that stopped early is not expected to reach its coverage.
    let is_complete = failed.is_none() || args.keep_going;
    let missed = if is_complete { missed(&summary, &scenario, args.scenario_options.is_swarm()) } else { Vec::new() };
    let (required, mut optional): (Vec<_>, Vec<_>) = missed.into_iter().partition(|item| match args.require.as_str() {
        "all" => true,
        "money" => item.starts_with(MONEY_PREFIX),
        "attacks" => item.starts_with(ATTACK_PREFIX),
        "month" => item.starts_with(MONTH_PREFIX),
        "service" => item.starts_with(SERVICE_PREFIX),
        _ => false,
    });
    outputs::write("--junit", args.junit.as_deref(), || junit::of_sweep(&summary, &required))?;
    if is_complete {
        print!("{}", format_summary(&summary));
    } else {
        progress.end_line();
    }
    if let Some((seed, Ok(record))) = &failed {
        if !is_complete {
            print!("{}", text_output::format_record(record));
        }
        if let Some(dir) = args.shrink_to.as_ref().filter(|_| record.result == RunResult::Violated) {
            let file = dir.join(format!("{}-{seed}.toml", scenario.name));
            let scenario = args.scenario_options.scenario_of(*seed)?;
            let runs = shrink::DEFAULT_RUNS;
            let failing = shrink::FailingRun { scenario: &scenario, seed: *seed, mutant: None, runs, jobs: args.jobs };
            shrink::shrink(failing, &file)?;
        }
    }
    let mut ending = verdict(&summary, required.len()).with_model_counts(&summary.counts);
    let unstarted = args.seeds.count() - summary.seeds.len() as u64;
    if unstarted > 0 {
        ending = ending.omitting(format!("{unstarted} seeds after the failure; --keep-going runs them"));
    }
    if args.scenario_options.is_swarm() {
        ending = ending.omitting_all("reached without moving money", Reach(&summary.counts).without_effect());
        // A few seeds miss most of what a swarm can reach.
        if optional.len() > OPTIONAL_ITEMS_MAX {
            optional = vec![format!("{} situations, commands and faults; --require all lists them", optional.len())];
        }
    }
    Ok(ending.omitting_all("required, and not covered", required).omitting_all("not covered", optional).print())
}

/// Returns the verdict of a sweep that missed `missed` required coverage items. After a failure, its command reruns the
/// first seed that failed.
fn verdict(summary: &SweepSummary, missed: usize) -> Ending {
    let seeds = summary.seeds.len();
    let Some(first) = summary.violations.first() else {
        let reason = format!("{seeds} seeds, 0 violations");
        if missed == 0 {
            return Ending::new(RunResult::Passed, reason, &summary.command);
        }
        let reason = format!("{reason}, but {missed} required situations did not occur; run more seeds");
        return Ending::new(RunResult::Inconclusive, reason, &summary.command);
    };
    let failed = summary.seeds.iter().filter(|run| run.result != RunResult::Passed).count();
    let reason = format!("{failed} of {seeds} seeds failed\nseed {}: {}: {}", first.seed, first.property, first.what);
    Ending::new(summary.result(), reason, &first.command)
}

fn format_summary(summary: &SweepSummary) -> String {
    let mut counts = summary.counts.clone();
    counts.remove("milliseconds until idle");
    let seen = summary.coverage.iter().filter(|(_, seen)| seen.times > 0);
    let seen: Vec<String> =
        seen.map(|(name, seen)| format!("{name} {} (in {} seeds)", seen.times, seen.seeds)).collect();
    let run_ms: u64 = summary.seeds.iter().map(|seed| seed.real_ms).sum();
    let virtual_ms = summary.virtual_ms();
    let time = format!(
        "{} virtual seconds in {} s, {} times real time ({} times in one process)",
        virtual_ms / 1_000,
        summary.real_ms / 1_000,
        virtual_ms / summary.real_ms.max(1),
        virtual_ms / run_ms.max(1),
    );
    let coverage = if seen.is_empty() { String::new() } else { text_output::row("coverage", &seen.join("\n")) };
    [text_output::row("time", &time), text_output::format_counts(&counts), coverage, Reach(&counts).rows()].concat()
}
