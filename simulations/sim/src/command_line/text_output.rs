//! Text output: the summary of a run, and the lists of scenarios, faults and properties.

use std::collections::BTreeMap;

use mpss_cli::{Align, Printer, Table};
use mpss_steps::report::step_lines;

use super::arguments::{EVERYTHING, ScenariosArguments};
use super::ending::Ending;
use super::exit_code::PASSED;
use crate::oracle;
use crate::record::Record;
use crate::scenario::{FaultKind, Scenario, built_in, named, swarm};
use crate::steps::STEPS_PROPERTY;
use crate::tally::{MODEL_SKIPPED_PREFIX, MOVED_PREFIX, OMITTED_PREFIX};

/// Number of event log lines shown with a violation.
const CONTEXT_LINES: usize = 40;
/// Width of a row's name, in characters.
const NAME_WIDTH: usize = 13;
/// Width at which a list of counters continues on the next line, in characters.
const LIST_WIDTH: usize = 104;
/// The counters that have a row of their own: the name of the row, and the prefix of its counters.
const GROUPS: [(&str, &str); 8] = [
    ("done", "done: "),
    ("refused", "refused: "),
    ("faults", "fault: "),
    ("skipped", "skipped: "),
    ("reversals", "reversals: "),
    ("calls", "calls: "),
    ("work", crate::oracle::work::PURCHASES),
    ("background", crate::oracle::work::BACKGROUND),
];

/// Formats a row of a summary, with its line end. Further lines of `what` stay in its column.
pub(super) fn row(name: &str, what: &str) -> String {
    let what = what.trim_end().replace('\n', &format!("\n{:NAME_WIDTH$} ", ""));
    format!("{name:<NAME_WIDTH$} {what}\n")
}

/// Formats the rows of the counters that are not zero. A row without such a counter is omitted.
pub(super) fn format_counts(counts: &BTreeMap<String, u64>) -> String {
    let mut groups: [Vec<String>; GROUPS.len()] = Default::default();
    let mut others = Vec::new();
    // The ending and the rows of a sweep summarize these.
    let is_shown = |name: &str| {
        ![MODEL_SKIPPED_PREFIX, MOVED_PREFIX, OMITTED_PREFIX].iter().any(|prefix| name.starts_with(prefix))
    };
    for (name, times) in counts.iter().filter(|(name, times)| **times > 0 && is_shown(name)) {
        match GROUPS.iter().position(|(_, prefix)| name.starts_with(*prefix)) {
            Some(index) => groups[index].push(format!("{} {times}", &name[GROUPS[index].1.len()..])),
            None => others.push(format!("{name} {times}")),
        }
    }
    let mut text: String = GROUPS.iter().zip(&groups).map(|((name, _), items)| list(name, items)).collect();
    text.push_str(&list("counts", &others));
    text
}

/// Formats `items` as a row that wraps between items.
pub(super) fn list(name: &str, items: &[String]) -> String {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut() {
            Some(last) if last.len() + 2 + item.len() <= LIST_WIDTH => last.push_str(&format!(", {item}")),
            _ => lines.push(item.clone()),
        }
    }
    lines.iter().enumerate().map(|(index, line)| row(if index == 0 { name } else { "" }, line)).collect()
}

/// Formats what a seed of the swarm has drawn, except for its faults, which the summary counts.
pub(super) fn format_drawn(scenario: &Scenario) -> String {
    let topology = &scenario.topology;
    let mut items =
        vec![format!("provinces {}", topology.provinces.join(" ")), format!("replicas {}", topology.replicas)];
    items.extend(scenario.description.split(", ").map(str::to_owned));
    list("drawn", &items)
}

/// Prints the summary of a run and its ending, and returns the exit code.
#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn print_record(record: &Record) -> u8 {
    print!("{}", format_record(record));
    Ending::of_run(record).print()
}

/// Formats the summary of a run, with the events before each violation.
pub(super) fn format_record(record: &Record) -> String {
    let speed = record.virtual_ms / record.real_ms.max(1);
    let seen = record.coverage.values().filter(|times| **times > 0).count();
    let mut rows = vec![
        row("scenario", &format!("{}, seed {}", record.scenario, record.seed)),
        record.steps.as_ref().map(step_lines).unwrap_or_default(),
    ];
    // The figures would separate a failed step from the verdict.
    if record.violations.iter().all(|violation| violation.property != STEPS_PROPERTY) {
        rows.extend([
            row("trace", &format!("{} over {} events", record.trace, record.events)),
            row("time", &format!("{} virtual ms in {} ms, {speed} times real time", record.virtual_ms, record.real_ms)),
            format_counts(&record.counts),
        ]);
    }
    // Steps have their own goal; the required situations are those of random runs.
    if record.steps.is_none() {
        rows.push(row("coverage", &format!("{seen} of {} required situations", record.coverage.len())));
    }
    for violation in record.violations.iter().filter(|violation| violation.property != STEPS_PROPERTY) {
        let context = violation.context.iter().rev().take(CONTEXT_LINES).rev();
        for around in context.filter(|around| !around.what.contains(STEPS_PROPERTY)) {
            rows.push(row("", &format!("{:>9} ms  {}", around.at_ms, around.what)));
        }
    }
    rows.concat()
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn scenarios(args: &ScenariosArguments) -> Result<u8, String> {
    match args.name.as_deref() {
        Some(swarm::NAME) => {
            let constraints = swarm::Constraints { with: args.with.clone(), ..swarm::Constraints::default() };
            print!("{}", swarm::draw(args.seed, &constraints).map_err(|error| error.to_string())?.to_toml());
        }
        Some(EVERYTHING) => print!("{}", Scenario::default().to_toml()),
        Some(name) => {
            let (_, text) =
                built_in().find(|(known, _)| *known == name).ok_or_else(|| format!("{name}: no such scenario"))?;
            print!("{text}");
        }
        None => {
            println!("{:<24} {}", swarm::NAME, swarm::DESCRIPTION);
            println!("{EVERYTHING:<24} {}", Scenario::default().description);
            for (name, _) in built_in() {
                let about = named(name).and_then(Result::ok).map(|scenario| scenario.description).unwrap_or_default();
                println!("{name:<24} {about}");
            }
            println!("\nswarm draws from these, and --with fixes any of them:");
            for (group, names) in swarm::choices() {
                print!("{}", list(group, &names.into_iter().map(str::to_owned).collect::<Vec<_>>()));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_that_are_zero_and_empty_rows_are_omitted() {
        let counts = [("done: local", 2), ("fault: crash", 0), ("messages lost", 0), ("SMS", 1), ("webhooks", 3)];
        let counts = BTreeMap::from(counts.map(|(name, times)| (name.to_owned(), times)));
        assert_eq!(format_counts(&counts), "done          local 2\ncounts        SMS 1, webhooks 3\n");
    }

    #[test]
    fn long_list_of_counters_wraps_between_counters() {
        let text = format_counts(&(10..50).map(|number| (format!("counter {number}"), 7)).collect());
        assert!(text.lines().all(|line| line.len() <= NAME_WIDTH + 1 + LIST_WIDTH && line.ends_with(" 7")), "{text}");
        assert_eq!((text.matches("counts").count(), text.matches("counter ").count()), (1, 40));
    }
}
