//! The `run` subcommand: runs one seed in this process.

use super::arguments::RunArguments;
use super::progress::real_time;
use super::{Entropy, exit_code, mutants, outputs, text_output};
use crate::report::{html, json, junit};
use crate::run::{RunPlan, run as simulate};

/// Stack size of the run's thread. Debug builds need a deep stack.
const STACK_BYTES: usize = 64 << 20;

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &RunArguments, entropy: Entropy) -> Result<u8, String> {
    if let Some(mutant) = &args.mutant {
        mutants::enable(mutant)?;
    }
    if let Some(filter) = &args.log {
        let filter = tracing_subscriber::EnvFilter::try_new(filter).map_err(|error| format!("--log: {error}"))?;
        let subscriber =
            tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).with_ansi(false);
        subscriber.without_time().init();
    }
    let scenario = args.scenario_options.scenario_of(args.seed.unwrap_or(1))?;
    let seed = args.seed.or(scenario.seed).unwrap_or(1);
    outputs::check("--record", args.record.as_deref())?;
    outputs::check("--html", args.html.as_deref())?;
    outputs::check("--junit", args.junit.as_deref())?;
    if let Some(dir) = &args.export {
        if scenario.month.is_none() {
            return Err("--export: the scenario has no section [month]".to_owned());
        }
        std::fs::create_dir_all(dir).map_err(|error| format!("--export {}: {error}", dir.display()))?;
    }
    if args.scenario_options.is_swarm() && !args.print_json {
        print!("{}", text_output::format_drawn(&scenario));
    }
    let recorded = args.record.is_some() || args.html.is_some();
    let plan = RunPlan { scenario, seed, recorded, echo: args.echo, export: args.export.clone() };
    let begun = real_time();
    // A new thread draws new hash map keys, so that earlier work, such as setting up logging, cannot affect the run.
    let thread = std::thread::Builder::new().name("run".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        // From here on, OS randomness comes from the seed, which makes hash maps and tokio's choices deterministic.
        entropy(seed);
        simulate(&plan)
    });
    let thread = thread.map_err(|error| format!("the run's thread: {error}"))?;
    let mut record = thread.join().map_err(|_| "the run panicked, which is a bug in the simulator".to_owned())?;
    record.real_ms = u64::try_from(real_time().saturating_sub(begun).as_millis()).unwrap_or(u64::MAX);
    record.command = command_line(args, seed);
    if let Some(path) = &args.record {
        json::write(path, &record).map_err(|error| format!("--record {error}"))?;
    }
    outputs::write("--html", args.html.as_deref(), || html::page(&record))?;
    outputs::write("--junit", args.junit.as_deref(), || junit::of_run(&record))?;
    if args.print_json {
        println!("{}", serde_json::to_string(&record).map_err(|error| error.to_string())?);
        return Ok(exit_code::of(record.result));
    }
    Ok(text_output::print_record(&record))
}

fn command_line(args: &RunArguments, seed: u64) -> String {
    let mutant = args.mutant.as_ref().map(|name| format!(" --mutant={name}")).unwrap_or_default();
    format!("mpss-sim run {} --seed={seed}{mutant}", args.scenario_options.shell_words())
}
