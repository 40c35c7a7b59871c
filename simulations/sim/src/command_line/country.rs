//! The `country` subcommand: runs the scenario `country` at several sizes and compares the work per purchase.

use std::collections::BTreeSet;

use clap::Args;
use mpss_domain::ProvinceId;

use super::ending::Ending;
use super::{child_process, text_output};
use crate::oracle::work::{BACKGROUND, CALL_BYTES, CALLS, COMMANDS, LOG_BYTES, PURCHASES, RECORDS};
use crate::record::{Record, RunResult};

/// Growth of the work per purchase that is accepted, in percent. The mix of purchases is random, and batches differ.
const TOLERANCE_PERCENT: u64 = 10;

/// The flows of all purchases.
const ALL: &[&str] = &["local", "roaming", "national"];
/// The flows of the purchases that involve another province.
const REMOTE: &[&str] = &["roaming", "national"];

/// The counters that must not grow, each with the purchases that it is divided by.
const COMPARED: [(&str, &[&str]); 5] =
    [(COMMANDS, ALL), (LOG_BYTES, ALL), (RECORDS, ALL), (CALLS, REMOTE), (CALL_BYTES, REMOTE)];

#[derive(Debug, Args)]
pub(super) struct CountryArguments {
    /// Numbers of provinces, each beside the national platform; the others are compared with the smallest
    #[arg(long, value_name = "COUNTS", value_delimiter = ',', default_value = "2,8,31", value_parser = clap::value_parser!(u8).range(2..=31))]
    sizes: Vec<u8>,
    /// Duration of the workload, in virtual seconds
    #[arg(long, default_value_t = 20)]
    seconds: u64,
    /// The seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &CountryArguments) -> Result<u8, String> {
    let sizes: BTreeSet<usize> = args.sizes.iter().copied().map(usize::from).collect();
    if sizes.len() < 2 {
        return Err("--sizes: a comparison needs two different numbers".to_owned());
    }
    let mut records: Vec<Record> = Vec::new();
    for size in &sizes {
        eprintln!("run {} of {}: {size} provinces and the national platform", records.len() + 1, sizes.len());
        // From the highest code down: province 11 has another SMS gateway, which would distort a small country.
        let codes: Vec<String> = ProvinceId::ALL.iter().rev().take(*size).map(ToString::to_string).collect();
        let arguments =
            ["country".to_owned(), format!("--provinces={}", codes.join(",")), format!("--seconds={}", args.seconds)];
        let record = child_process::run(None, args.seed, &arguments)?;
        if record.result != RunResult::Passed {
            return Ok(text_output::print_record(&record));
        }
        if let Some((name, _)) = COMPARED.iter().find(|(name, flows)| per_purchase(&record, name, flows) == 0) {
            return Err(format!("the run with {size} provinces counted no {name} per purchase"));
        }
        eprintln!("  {} purchases in {} s, no violation", purchases(&record, ALL), record.real_ms / 1_000);
        records.push(*record);
    }
    print!("{}", table(&records));
    let grown = grown(&records);
    let sizes: Vec<String> = sizes.iter().map(ToString::to_string).collect();
    let command =
        format!("mpss-sim country --sizes={} --seconds={} --seed={}", sizes.join(","), args.seconds, args.seed);
    let ending = if grown.is_empty() {
        Ending::new(RunResult::Passed, format!("work per purchase grows by at most {TOLERANCE_PERCENT} %"), command)
    } else {
        let reason = format!("work per purchase grows by more than {TOLERANCE_PERCENT} %: {}", grown.join(", "));
        Ending::new(RunResult::Violated, reason, command)
    };
    Ok(ending.omitting("the work in the background").print())
}

fn count(record: &Record, name: &str) -> u64 {
    record.counts.get(name).copied().unwrap_or(0)
}

fn purchases(record: &Record, flows: &[&str]) -> u64 {
    flows.iter().map(|flow| count(record, &format!("done: {flow}"))).sum()
}

/// Returns a counter per purchase of `flows`, in hundredths; 0 without such purchases.
fn per_purchase(record: &Record, name: &str, flows: &[&str]) -> u64 {
    (100 * count(record, &format!("{PURCHASES}{name}"))).checked_div(purchases(record, flows)).unwrap_or(0)
}

/// Returns a counter per minute and province, the national platform included, in hundredths.
fn per_province_minute(record: &Record, name: &str) -> u64 {
    let province_ms = record.provinces.len() as u64 * record.virtual_ms.saturating_sub(record.workload_start_ms);
    100 * 60_000 * count(record, name) / province_ms.max(1)
}

/// Returns the counters that exceed those of the first run by more than the tolerance.
fn grown(records: &[Record]) -> Vec<&'static str> {
    let mut grown = Vec::new();
    for (name, flows) in COMPARED {
        let mut figures = records.iter().map(|record| per_purchase(record, name, flows));
        let base = figures.next().unwrap_or(0);
        if figures.any(|figure| 100 * figure > (100 + TOLERANCE_PERCENT) * base) {
            grown.push(name);
        }
    }
    grown
}

fn row(name: &str, records: &[Record], cell: impl Fn(&Record) -> String) -> String {
    let cells: Vec<String> = records.iter().map(|record| format!("{:>10}", cell(record))).collect();
    format!("{name:<32}{}\n", cells.concat())
}

fn table(records: &[Record]) -> String {
    let decimal = |hundredths: u64| format!("{}.{:02}", hundredths / 100, hundredths % 100);
    let mut rows = vec![row("provinces", records, |record| record.provinces.len().saturating_sub(1).to_string())];
    for flow in ALL {
        rows.push(row(&format!("{flow} purchases"), records, |record| purchases(record, &[*flow]).to_string()));
    }
    for (title, flows) in [("per purchase", ALL), ("per roaming or national purchase", REMOTE)] {
        rows.push(format!("{title}\n"));
        for (name, _) in COMPARED.into_iter().filter(|(_, of)| *of == flows) {
            rows.push(row(&format!("  {name}"), records, |record| decimal(per_purchase(record, name, flows))));
        }
    }
    rows.push("in the background, per province and minute (not compared)\n".to_owned());
    let counters: BTreeSet<&String> = records.iter().flat_map(|record| record.counts.keys()).collect();
    for counter in counters {
        if let Some(name) = counter.strip_prefix(BACKGROUND) {
            rows.push(row(&format!("  {name}"), records, |record| decimal(per_province_minute(record, counter))));
        }
    }
    rows.concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Province;

    /// Returns a run of 30 s with 100 local and 100 roaming purchases in each province.
    fn record(provinces: usize, calls_per_province: u64) -> Record {
        let counts = [
            ("done: local".to_owned(), 100),
            ("done: roaming".to_owned(), 100),
            (format!("{PURCHASES}{COMMANDS}"), 700),
            (format!("{PURCHASES}{CALLS}"), calls_per_province),
            (format!("{BACKGROUND}calls of members"), 6),
        ];
        Record {
            provinces: vec![Province::default(); provinces + 1],
            virtual_ms: 30_000,
            counts: counts.into_iter().map(|(name, times)| (name, times * provinces as u64)).collect(),
            ..Record::default()
        }
    }

    #[test]
    fn growth_beyond_the_tolerance_at_any_size_is_reported() {
        assert!(grown(&[record(2, 100), record(8, 110), record(31, 50)]).is_empty());
        assert_eq!(grown(&[record(2, 100), record(8, 111), record(31, 100)]), [CALLS]);
    }

    #[test]
    fn table_divides_by_purchases_and_by_province_minutes() {
        let table = table(&[record(2, 100), record(3, 125)]);
        let words = table.split_whitespace().collect::<Vec<_>>().join(" ");
        for row in ["provinces 2 3", "log commands 3.50 3.50", "provinces 1.00 1.25", "calls of members 8.00 9.00"] {
            assert!(words.contains(row), "{row}: {table}");
        }
    }
}
