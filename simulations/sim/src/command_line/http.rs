//! `mpss-sim http`: runs one seed of the HTTP layer simulation in this process, or many in child processes.

use std::collections::BTreeMap;
use std::process::Command;

use clap::Args;

use super::ending::Ending;
use super::exit_code::{PASSED, VIOLATED};
use super::progress::real_time;
use super::seeds::Seeds;
use crate::http_layer::{HttpPlan, HttpReport, run};
use crate::record::RunResult;

/// Minimum number of seeds from which a sweep must cover every required event.
const COVERAGE_SEEDS_MIN: u64 = 20;

/// What every run of this simulation leaves out.
const NO_MODEL: &str = "the log entries: the reference model is not part of this simulation";

/// Events that a sweep must cover. A pass proves nothing about a fault or a client that never occurred.
const REQUIRED_EVENTS: &[&str] = &[
    "responses after an unknown outcome",
    "responses without faults",
    "bodies cut off",
    "bodies longer than announced",
    "disconnects before the response",
    "requests abandoned",
    "clients that gave up after a rejection",
    "calls between provinces",
    "link condition changes",
    "connections broken in a request",
    "connections broken in a response",
    "crashes",
    "crashes with requests in flight",
    "crowds",
    "deadlines between provinces",
    "disk stalls",
    "floods",
    "partial pipelined requests",
    "huge bodies",
    "huge headers",
    "idle connections",
    "messages held and released",
    "orders placed",
    "orders requested twice",
    "outcomes unknown",
    "partitions",
    "one-way partitions",
    "pipelined requests",
    "graceful shutdowns",
    "retryable rejections",
    "client timeouts",
    "requests refused at once in a flood",
    "reversals requested",
    "silent connections",
    "slow bodies",
    "slow headers",
    "times the connection limit was reached",
    "transfers made",
];

/// Simulate the HTTP layer: real listeners on a simulated TCP network, with faults and misbehaving clients
#[derive(Debug, Clone, Args)]
pub(super) struct HttpArguments {
    /// Run one seed in this process
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run this inclusive range of seeds, each in its own process, and stop at the first violation
    #[arg(long, default_value = "1..20")]
    seeds: Seeds,
    /// Run every seed twice and compare the traces
    #[arg(long, conflicts_with = "seed")]
    twice: bool,
    /// Duration of the workload, in virtual seconds
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// No faults and no misbehaving clients
    #[arg(long)]
    calm: bool,
    /// Print events as they occur
    #[arg(long)]
    echo: bool,
}

impl HttpArguments {
    /// Runs the seeds and returns the exit code.
    pub(super) fn run(&self, entropy: fn(u64)) -> Result<u8, String> {
        self.seed.map_or_else(|| self.sweep(), |seed| Ok(self.run_here(seed, entropy)))
    }

    #[expect(clippy::print_stdout, reason = "what the command is for")]
    fn run_here(&self, seed: u64, entropy: fn(u64)) -> u8 {
        // From here on, OS randomness is derived from the seed.
        entropy(seed);
        let start = real_time();
        let plan = HttpPlan { seed, seconds: self.seconds, calm: self.calm, echo: self.echo };
        let report = run(&plan);
        let took = real_time().saturating_sub(start).as_millis();
        print!("{}", format_report(seed, &report));
        println!("took          {took} ms, {} times real time", u128::from(report.virtual_ms) / took.max(1));
        let violations: Vec<_> =
            report.violations.iter().map(|(property, what)| format!("{property}: {what}")).collect();
        let command = self.command(&format!("--seed={seed}"));
        let ending = if violations.is_empty() {
            Ending::new(RunResult::Passed, "every property holds", command)
        } else {
            Ending::new(RunResult::Violated, violations.join("\n"), command)
        };
        ending.omitting(NO_MODEL).print()
    }

    /// Returns the command that runs this scenario with the given options for the seeds.
    fn command(&self, seeds: &str) -> String {
        format!("mpss-sim http {seeds} {}", self.scenario_arguments().join(" "))
    }

    #[expect(clippy::print_stdout, reason = "what the command is for")]
    fn sweep(&self) -> Result<u8, String> {
        let (start, mut virtual_ms) = (real_time(), 0);
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for seed in self.seeds.first..=self.seeds.last {
            let (code, text) = self.run_in_child(seed)?;
            if code == Some(i32::from(VIOLATED)) {
                // The child's output has the ending.
                print!("{text}");
                return Ok(VIOLATED);
            }
            if code != Some(i32::from(PASSED)) {
                return Ok(Ending::new(RunResult::Inconclusive, text, self.command(&format!("--seed={seed}"))).print());
            }
            if self.twice {
                let again = self.run_in_child(seed)?.1;
                let traces = [&text, &again].map(|text| field(text, "trace").to_owned());
                if traces[0].is_empty() || traces[0] != traces[1] {
                    print!("{text}{again}");
                    let reason = format!("seed {seed}: {}, then {}", traces[0], traces[1]);
                    let command = self.command(&format!("--seeds={seed}..{seed} --twice"));
                    return Ok(Ending::new(RunResult::Violated, reason, command).omitting(NO_MODEL).print());
                }
            }
            virtual_ms += field(&text, "virtual time").trim_end_matches(" ms").parse::<u64>().unwrap_or(0);
            for (times, what) in text.lines().filter_map(|line| line.strip_prefix("count ")?.trim().split_once(' ')) {
                *counts.entry(what.to_owned()).or_default() += times.parse::<u64>().unwrap_or(0);
            }
            eprintln!("seed {seed}: {}", field(&text, "trace"));
        }
        for (what, times) in &counts {
            println!("{times:>9}  {what}");
        }
        let (runs, took) = (self.seeds.count(), real_time().saturating_sub(start));
        let twice = if self.twice { " twice, equal traces" } else { "" };
        let reason = format!(
            "{runs} seeds{twice}, 0 violations; {} virtual seconds in {} s, {} times real time",
            virtual_ms / 1_000,
            took.as_secs(),
            u128::from(virtual_ms) / took.as_millis().max(1)
        );
        let unseen = REQUIRED_EVENTS.iter().filter(|what| !self.calm && !counts.contains_key(**what));
        let unseen: Vec<String> = unseen.map(|what| (*what).to_owned()).collect();
        let is_covered = runs < COVERAGE_SEEDS_MIN || unseen.is_empty();
        let result = if is_covered { RunResult::Passed } else { RunResult::Inconclusive };
        let command = self.command(&format!("--seeds={}{}", self.seeds, if self.twice { " --twice" } else { "" }));
        Ok(Ending::new(result, reason, command).omitting(NO_MODEL).omitting_all("not covered", unseen).print())
    }

    /// Returns the arguments that reproduce this scenario in another process.
    fn scenario_arguments(&self) -> Vec<String> {
        let calm = self.calm.then(|| "--calm".to_owned());
        std::iter::once(format!("--seconds={}", self.seconds)).chain(calm).collect()
    }

    /// Runs one seed in a child process and returns its exit code and output.
    fn run_in_child(&self, seed: u64) -> Result<(Option<i32>, String), String> {
        let binary = std::env::current_exe().map_err(|error| error.to_string())?;
        let mut command = Command::new(binary);
        command.arg("http").arg(format!("--seed={seed}")).args(self.scenario_arguments());
        let output = command.output().map_err(|error| error.to_string())?;
        let text = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        Ok((output.status.code(), text))
    }
}

fn format_report(seed: u64, report: &HttpReport) -> String {
    let mut text = String::new();
    let mut line = |name: &str, what: String| text.push_str(&format!("{name:<13} {what}\n"));
    line("seed", seed.to_string());
    line("trace", format!("{:032x} over {} events", report.trace.0, report.trace.1));
    line("virtual time", format!("{} ms", report.virtual_ms));
    for (what, times) in &report.counts {
        line("count", format!("{times:>7} {what}"));
    }
    for event in &report.last {
        line("", event.clone());
    }
    text
}

fn field<'a>(text: &'a str, name: &str) -> &'a str {
    text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim).unwrap_or_default()
}
