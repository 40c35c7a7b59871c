//! The `explore` subcommand: runs the steps of a scenario with each fault at each message, then with pairs of faults.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use mpss_cli::{Align, Printer, Table};
use mpss_steps::FLOWS;
use mpss_steps::report::party_name;

use super::arguments::ScenarioOptions;
use super::ending::{Ending, quoted};
use super::progress::{Progress, real_time};
use super::seeds::Seeds;
use super::shrink::{self, FailingRun};
use super::text_output::{self, row};
use super::{child_process, mutants, outputs, sweep_flows};
use crate::exploration::{self, Exploration, MessageFault, Outcome, Trial, Variant};
use crate::record::{Record, RunResult};
use crate::report::exploration_html::{self, Reproduction};
use crate::scenario::Scenario;

/// The number of different results and violations that the terminal shows for one scenario.
const FINDINGS_MAX: usize = 12;

#[derive(Debug, Args)]
pub(super) struct ExploreArguments {
    #[command(flatten)]
    scenario_options: ScenarioOptions,
    /// The seed; defaults to the scenario's seed, or 1
    #[arg(long)]
    seed: Option<u64>,
    /// Number of runs with two faults, for each scenario
    #[arg(long, value_name = "RUNS", default_value_t = 20)]
    pairs: usize,
    /// Also inject faults into the set-up, lookups, SMS and repeated polls
    #[arg(long)]
    all: bool,
    /// Stop at the first violation
    #[arg(long)]
    fail_fast: bool,
    /// Write the smallest scenario for each violated property to this directory
    #[arg(long, value_name = "DIR", default_value = ".")]
    shrink_to: PathBuf,
    /// Write a self-contained HTML report to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Enable this mutant (needs the cargo feature `mutants`)
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
    /// Number of parallel processes; defaults to the number of CPUs
    #[arg(long)]
    jobs: Option<usize>,
}

impl ExploreArguments {
    #[expect(clippy::print_stdout, reason = "the command's output")]
    pub(super) fn run(&self) -> Result<u8, String> {
        if let Some(mutant) = &self.mutant {
            mutants::enable(mutant)?;
        }
        let scenarios = self.scenarios()?;
        outputs::check("--html", self.html.as_deref())?;
        let dir = &self.shrink_to;
        std::fs::create_dir_all(dir).map_err(|error| format!("--shrink-to {}: {error}", dir.display()))?;
        let mut explorations = Vec::new();
        let mut reproductions = Vec::new();
        let mut counts = BTreeMap::new();
        for (options, scenario) in &scenarios {
            let baseline = *self.run_variant(scenario, &Variant::default(), 0)?;
            let Some(steps) = baseline.steps.clone().filter(|_| baseline.result == RunResult::Passed) else {
                println!("{} fails without added faults", scenario.name);
                let command = self.command("run", options, scenario);
                return Ok(text_output::print_record(&Record { command, ..baseline }));
            };
            let exploration = self.explore(scenario, Exploration::new(steps, self.all), &mut counts);
            if scenarios.len() == 1 {
                Printer::stdout().table(&requests_table(&exploration));
            }
            print!("{}", findings(&exploration));
            self.minimize(scenario, &exploration, &mut reproductions)?;
            explorations.push(exploration);
            if self.fail_fast && !reproductions.is_empty() {
                break;
            }
        }
        println!();
        Printer::stdout().table(&totals_table(&explorations));
        println!("{LEGEND}");
        let mut command = self.command("explore", &self.scenario_options, &scenarios[0].1);
        command.push_str(&format!(" --pairs={}{}", self.pairs, if self.all { " --all" } else { "" }));
        outputs::write("--html", self.html.as_deref(), || {
            exploration_html::page(&explorations, &reproductions, &command)
        })?;
        Ok(ending(&explorations, &reproductions, command).with_model_counts(&counts).print())
    }

    fn scenarios(&self) -> Result<Vec<(ScenarioOptions, Scenario)>, String> {
        let mut names = vec![self.scenario_options.scenario.as_str()];
        if names == [sweep_flows::NAME] {
            names = FLOWS.iter().map(|flow| flow.number).collect();
        }
        let load = |name: &str| {
            let mut options = self.scenario_options.clone();
            name.clone_into(&mut options.scenario);
            let scenario = options.scenario()?;
            if !scenario.has_only_steps() || scenario.faults.during_steps.is_some() {
                return Err(format!(
                    "{name}: explore needs steps without a random workload or --step-faults; name such a file, a flow \
                     such as 6.3.3, or flows"
                ));
            }
            Ok((options, scenario))
        };
        names.into_iter().map(load).collect()
    }

    fn seed(&self, scenario: &Scenario) -> u64 {
        self.seed.or(scenario.seed).unwrap_or(1)
    }

    fn mutant_option(&self) -> String {
        self.mutant.as_ref().map(|name| format!(" --mutant={name}")).unwrap_or_default()
    }

    fn command(&self, subcommand: &str, options: &ScenarioOptions, scenario: &Scenario) -> String {
        let arguments = options.shell_words();
        format!("mpss-sim {subcommand} {arguments} --seed={}{}", self.seed(scenario), self.mutant_option())
    }

    fn run_variant(&self, base: &Scenario, variant: &Variant, index: usize) -> Result<Box<Record>, String> {
        let mut record =
            child_process::run_scenario(&variant.scenario(base), self.seed(base), self.mutant.as_deref(), index)?;
        if let Some(steps) = &mut record.steps {
            variant.renumber(base, steps);
        }
        Ok(record)
    }

    /// Runs the single faults and then the pairs, and adds the counters of all runs to `counts`.
    fn explore(
        &self,
        base: &Scenario,
        mut exploration: Exploration,
        counts: &mut BTreeMap<String, u64>,
    ) -> Exploration {
        let begun = real_time();
        exploration.singles = self.run_all(base, &exploration.single_variants(), "single faults", counts);
        if !self.fail_fast || exploration.count(Outcome::Violated) == 0 {
            let mut pairs = exploration.pair_variants(self.seed(base));
            exploration.possible_pairs = pairs.len();
            pairs.truncate(self.pairs);
            exploration.pairs = self.run_all(base, &pairs, "pairs of faults", counts);
        }
        exploration.real_ms = u64::try_from(real_time().saturating_sub(begun).as_millis()).unwrap_or(u64::MAX);
        exploration
    }

    fn run_all(
        &self,
        base: &Scenario,
        variants: &[Variant],
        unit: &'static str,
        counts: &mut BTreeMap<String, u64>,
    ) -> Vec<Trial> {
        let Some(last) = (variants.len() as u64).checked_sub(1) else { return Vec::new() };
        let position = |index: u64| usize::try_from(index).expect("an index of `variants`");
        let mut progress = Progress::new(last + 1, unit);
        let mut trials = BTreeMap::new();
        let work = |index| self.run_variant(base, &variants[position(index)], position(index));
        child_process::run_all(
            &Seeds { first: 0, last },
            self.jobs,
            work,
            |child_process::Outcome { seed, record }| {
                let trial = Trial::of(variants[position(seed)].clone(), record.as_deref().map_err(String::as_str));
                for (name, times) in record.into_iter().flat_map(|record| record.counts) {
                    *counts.entry(name).or_default() += times;
                }
                progress.increment(&format!("in {}", base.name));
                let goes_on = !self.fail_fast || trial.outcome != Outcome::Violated;
                trials.insert(seed, trial);
                goes_on
            },
        );
        if trials.len() < variants.len() {
            progress.end_line();
        }
        trials.into_values().collect()
    }

    /// Writes the smallest scenario for each violated property that has none yet.
    fn minimize(&self, base: &Scenario, exploration: &Exploration, done: &mut Vec<Reproduction>) -> Result<(), String> {
        for trial in exploration.trials().filter(|trial| trial.outcome == Outcome::Violated) {
            if done.iter().any(|known| known.property == trial.property) {
                continue;
            }
            let scenario = trial.variant.scenario(base);
            let mutant = self.mutant.clone();
            let failing = FailingRun {
                scenario: &scenario,
                seed: self.seed(base),
                mutant,
                runs: shrink::DEFAULT_RUNS,
                jobs: self.jobs,
            };
            let text =
                shrink::minimize(failing)?.ok_or("a violation does not repeat, which is a bug in the simulator")?.text;
            let file = self.shrink_to.join(format!("{}-violation-{}.toml", base.name, done.len() + 1));
            outputs::write("--shrink-to", Some(&file), || text.clone())?;
            let command = format!("mpss-sim run {}{}", quoted(&file.to_string_lossy()), self.mutant_option());
            let cause = format!("{}, {}", base.name, trial.variant.describe());
            done.push(Reproduction { property: trial.property.clone(), cause, text, command });
        }
        Ok(())
    }
}

const LEGEND: &str = "✓ every step as expected   ≈ a step had another result, and every property holds   ✕ violated";

/// Returns one row for each request, with the outcome of each fault.
fn requests_table(exploration: &Exploration) -> Table {
    let names = ["line", "request", "from", "to"].into_iter().chain(MessageFault::ALL.map(|fault| fault.names().1));
    let mut table = Table::new(&names.map(|name| (name, Align::Left)).collect::<Vec<_>>());
    for request in exploration.requests() {
        let message = &exploration.baseline.named_messages[request];
        let ends = [&message.from, &message.to].map(|party| party_name(party).1);
        let sign = |fault| exploration.single(request, fault).map_or("", |trial| trial.outcome.sign()).to_owned();
        let cells = [message.line.to_string(), message.name.to_string()].into_iter().chain(ends);
        table.row(cells.chain(MessageFault::ALL.map(sign)));
    }
    table
}

/// Formats the first runs whose outcome is not the same.
fn findings(exploration: &Exploration) -> String {
    let findings = exploration.findings();
    let name = &exploration.baseline.name;
    let describe = |trial: &&Trial| {
        row(&format!("{} {name}", trial.outcome.sign()), &format!("{}\n{}", trial.variant.describe(), trial.detail))
    };
    let mut text: String = findings.iter().take(FINDINGS_MAX).map(describe).collect();
    if findings.len() > FINDINGS_MAX {
        text.push_str(&row("", &format!("and {} more, which --html lists", findings.len() - FINDINGS_MAX)));
    }
    text
}

fn totals_table(explorations: &[Exploration]) -> Table {
    let outcomes = Outcome::ALL.map(|outcome| outcome.names().1);
    let figures = ["requests", "single faults", "pairs"].into_iter().chain(outcomes).chain(["s"]);
    let columns = [("scenario", Align::Left)].into_iter().chain(figures.map(|name| (name, Align::Right)));
    let mut table = Table::new(&columns.collect::<Vec<_>>());
    for one in explorations {
        let counts = [one.requests().len(), one.singles.len(), one.pairs.len()].into_iter();
        let counts = counts.chain(Outcome::ALL.map(|outcome| one.count(outcome))).map(|count| count.to_string());
        table.row([one.baseline.name.clone()].into_iter().chain(counts).chain([(one.real_ms / 1_000).to_string()]));
    }
    table
}

fn ending(explorations: &[Exploration], reproductions: &[Reproduction], command: String) -> Ending {
    let count = |outcome| explorations.iter().map(|one| one.count(outcome)).sum::<usize>();
    let mut reason = format!(
        "{} requests, {} runs in {} s: {} violations, {} different results",
        explorations.iter().map(|one| one.requests().len()).sum::<usize>(),
        explorations.iter().flat_map(Exploration::trials).count(),
        explorations.iter().map(|one| one.real_ms).sum::<u64>() / 1_000,
        count(Outcome::Violated),
        count(Outcome::Different),
    );
    for Reproduction { property, cause, .. } in reproductions {
        reason.push_str(&format!("\n{property}: {cause}"));
    }
    let reruns: Vec<&str> = reproductions.iter().map(|reproduction| reproduction.command.as_str()).collect();
    let command = if reruns.is_empty() { command } else { reruns.join("\n") };
    let ending = Ending::new(exploration::result_of(explorations), reason, command);
    exploration::not_covered(explorations).into_iter().fold(ending, Ending::omitting)
}
