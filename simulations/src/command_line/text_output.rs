//! Text output: the summary of a run, and the lists of scenarios, faults and properties.

use std::fmt::Write as _;

use mpss_node::command_line::{Align, Printer, Table};

use super::exit_code::PASSED;
use crate::oracle;
use crate::record::{Record, RunResult};
use crate::scenario::{FaultKind, NAMED, Scenario, named};

/// Number of event log lines shown with a violation.
const CONTEXT_LINES: usize = 40;

/// Formats the summary of a run.
pub(super) fn format_record(record: &Record) -> String {
    let mut text = String::new();
    let mut line = |name: &str, what: String| {
        let _ = writeln!(text, "{name:<13} {what}");
    };
    line("scenario", format!("{}, seed {}", record.scenario, record.seed));
    line("trace", format!("{} over {} events", record.trace, record.events));
    let speed = record.virtual_ms / record.real_ms.max(1);
    line("time", format!("{} virtual ms in {} ms, {speed} times real time", record.virtual_ms, record.real_ms));
    let groups = [
        ("done", "done: "),
        ("refused", "refused: "),
        ("faults", "fault: "),
        ("skipped", "skipped: "),
        ("reversals", "reversals: "),
        ("calls", "calls: "),
    ];
    for (name, prefix) in groups {
        let counts =
            record.counts.iter().filter_map(|(count, times)| Some(format!("{} {times}", count.strip_prefix(prefix)?)));
        line(name, counts.collect::<Vec<_>>().join(", "));
    }
    let others = record.counts.iter().filter(|(name, _)| !groups.iter().any(|(_, prefix)| name.starts_with(prefix)));
    line("counts", others.map(|(name, times)| format!("{name} {times}")).collect::<Vec<_>>().join(", "));
    let seen = record.coverage.iter().filter(|(_, times)| **times > 0).count();
    line("coverage", format!("{seen} of {} required situations", record.coverage.len()));
    for violation in &record.violations {
        for around in violation.context.iter().rev().take(CONTEXT_LINES).rev() {
            line("", format!("{:>9} ms  {}", around.at_ms, around.what));
        }
        line("VIOLATED", format!("{} ({}): {}", violation.property, violation.clause, violation.what));
    }
    if record.result == RunResult::Passed {
        line("result", "passed".to_owned());
    } else {
        line("rerun", record.command.clone());
    }
    text
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn scenarios(name: Option<&str>) -> Result<u8, String> {
    match name {
        Some("everything") => print!("{}", Scenario::default().to_toml()),
        Some(name) => {
            let (_, text) =
                NAMED.iter().find(|(known, _)| *known == name).ok_or_else(|| format!("{name}: no such scenario"))?;
            print!("{text}");
        }
        None => {
            println!("{:<24} {}", "everything", Scenario::default().description);
            for (name, _) in NAMED {
                let about = named(name).and_then(Result::ok).map(|scenario| scenario.description).unwrap_or_default();
                println!("{name:<24} {about}");
            }
        }
    }
    Ok(PASSED)
}

pub(super) fn faults() -> Result<u8, String> {
    let figures = ["every ms", "lasts ms", "strength"].map(|name| (name, Align::Right));
    let mut table = Table::new(&[&[("kind", Align::Left)], &figures[..], &[("it", Align::Left)]].concat());
    for kind in FaultKind::ALL {
        let ([shortest, longest], [least, most]) = (kind.default_lasts_ms(), kind.default_strength());
        table.row([
            kind.name().to_owned(),
            kind.default_every_ms().to_string(),
            format!("{shortest}..{longest}"),
            format!("{least}..{most}"),
            kind.description().to_owned(),
        ]);
    }
    Printer::stdout().table(&table);
    Ok(PASSED)
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn properties() -> Result<u8, String> {
    for (name, clause) in oracle::catalogue() {
        println!("{name:<40} {clause}");
    }
    Ok(PASSED)
}
