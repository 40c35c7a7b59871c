//! The benchmark report, as a table and as JSON.

use std::path::Path;

use serde::Serialize;

use super::disk::DurableWrites;
use super::latency::{Latency, figure, ms, per_second, ratio};
use super::long_run::LongRun;
use super::midnight::Midnight;
use super::postgres::Postgres;
use super::proposer::RunResult;
use super::scale::Scale;
use super::scrub::ScrubCost;
use super::usage::{UsageDelta, processor};
use crate::command_line::{Align, Failure, Paint, Printer, Table};

/// Maximum throughput loss with one hot SP compared with many SPs, in percent.
const HOT_COST_MAX_PERCENT: u64 = 10;

/// One measurement.
#[derive(Debug, Serialize)]
pub(super) struct Measurement {
    name: String,
    pub(super) purchases_per_second: u64,
    /// Rate of all purchases, including the warm-up, over the time until their SMS, webhooks and CDR files were
    /// complete.
    pub(super) sustained_per_second: u64,
    /// The leader's CPU time per purchase over that time, in ns.
    pub(super) leader_ns: u64,
    /// Ratio to the disk's durable write rate, in tenths.
    disk_ratio_tenths: u64,
    #[serde(flatten)]
    done: RunResult,
    processes: Vec<UsageDelta>,
    /// Number of effects (SMS, webhooks) pending at the last response.
    outbox_waiting: u64,
}

/// The work that remained after the last response of a measurement.
pub(super) struct DrainResult<'a> {
    pub(super) leader: &'a str,
    /// Number of effects pending at the last response.
    pub(super) outbox_waiting: u64,
    /// Time from the first purchase until no effect was pending, in ms.
    pub(super) all_ms: u64,
}

impl Measurement {
    pub(super) fn new(name: String, done: RunResult, processes: Vec<UsageDelta>, after: &DrainResult<'_>) -> Self {
        let leader_ms = processes.iter().find(|used| used.process == after.leader).map_or(0, |used| used.cpu_ms);
        Self {
            name,
            purchases_per_second: per_second(done.counted, done.counted_ms),
            sustained_per_second: per_second(done.acknowledged, after.all_ms),
            leader_ns: leader_ms * 1_000_000 / done.acknowledged.max(1),
            disk_ratio_tenths: 0,
            done,
            processes,
            outbox_waiting: after.outbox_waiting,
        }
    }

    /// Returns the purchases per second that a leader with two dedicated cores would reach, by its CPU time.
    fn on_two_cores(&self) -> u64 {
        2_000_000_000 / self.leader_ns.max(1)
    }
}

/// All figures of a run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    processor: String,
    durable_writes: DurableWrites,
    postgres: Option<Postgres>,
    measured: Vec<Measurement>,
    /// Throughput loss with one hot SP against the mean of the runs with many, in percent; 0 if there is none.
    hot_sp_cost_percent: Option<u64>,
    /// The HTTP rate with TLS between nodes, in percent of that without.
    pub(super) tls_rate_percent: Option<u64>,
    pub(super) midnight: Option<Midnight>,
    pub(super) long_run: Option<LongRun>,
    pub(super) scrub: Option<ScrubCost>,
    /// The discrepancy that the reconciliation found, if any.
    violations: Option<String>,
    scale: Option<Scale>,
}

impl Report {
    pub(super) fn new(durable_writes: DurableWrites) -> Self {
        Self {
            processor: processor(),
            durable_writes,
            postgres: None,
            measured: Vec::new(),
            hot_sp_cost_percent: None,
            tls_rate_percent: None,
            midnight: None,
            long_run: None,
            scrub: None,
            violations: None,
            scale: None,
        }
    }

    pub(super) fn print_disk(&self, printer: &mut Printer) {
        let DurableWrites { per_second, latency } = &self.durable_writes;
        let (p50, p99) = (ms(latency.p50_us), ms(latency.p99_us));
        printer.line(format!("  {}", self.processor));
        printer.line(format!(
            "  4 KiB pwrite and fdatasync: {} per second, p50 {p50} ms, p99 {p99} ms",
            figure(*per_second)
        ));
    }

    /// Adds a measurement and prints it.
    pub(super) fn add(&mut self, mut measured: Measurement, printer: &mut Printer) {
        let rate = measured.purchases_per_second;
        measured.disk_ratio_tenths = rate.saturating_mul(10) / self.durable_writes.per_second.max(1);
        let latency = measured.done.latency;
        let (p50, p99) = (ms(latency.p50_us), ms(latency.p99_us));
        printer.line(format!("  {}: {} purchases/s, p50 {p50} ms, p99 {p99} ms", measured.name, figure(rate)));
        let used: Vec<_> = measured
            .processes
            .iter()
            .map(|used| format!("{} {} % {} MiB", used.process, used.cpu_percent, used.resident_mib))
            .collect();
        let total: u64 = measured.processes.iter().map(|used| used.cpu_percent).sum();
        printer.line(format!("    CPU of one core and memory: {}; together {total} %", used.join(" · ")));
        printer.line(format!(
            "    sustained {} per second; {} µs of leader CPU each, or {} per second on two dedicated cores",
            figure(measured.sustained_per_second),
            ratio(measured.leader_ns, 1_000),
            figure(measured.on_two_cores())
        ));
        if !measured.done.errors.is_empty() {
            let errors: Vec<_> = measured.done.errors.iter().map(|(name, count)| format!("{name} {count}")).collect();
            let errors = printer.paint(Paint::Warning, &errors.join(", "));
            printer.line(format!("    other responses, retried where safe: {errors}"));
        }
        self.measured.push(measured);
    }

    /// Prints all measurements as a table.
    pub(super) fn print_table(&self, printer: &mut Printer) {
        let headings =
            ["per second", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "× disk", "sustained", "leader µs", "errors"];
        let mut columns = vec![("", Align::Left)];
        columns.extend(headings.map(|heading| (heading, Align::Right)));
        let mut table = Table::new(&columns);
        let disk = self.durable_writes;
        let row = |name: &str, rate: u64, latency: Latency, rest: [String; 3]| {
            let mut cells = vec![name.to_owned(), figure(rate)];
            cells.extend([latency.p50_us, latency.p99_us, latency.p999_us, latency.max_us].map(ms));
            cells.push(ratio(rate, disk.per_second));
            cells.extend(rest);
            cells
        };
        let none = || "·".to_owned();
        table.row(row("durable 4 KiB write", disk.per_second, disk.latency, [none(), none(), none()]));
        if let Some(postgres) = &self.postgres {
            table.row(row("PostgreSQL, two standbys", postgres.per_second, postgres.latency, [none(), none(), none()]));
        }
        for measured in &self.measured {
            let errors: u64 = measured.done.errors.values().sum();
            let rest = [figure(measured.sustained_per_second), ratio(measured.leader_ns, 1_000), figure(errors)];
            table.row(row(&measured.name, measured.purchases_per_second, measured.done.latency, rest));
        }
        printer.table(&table);
    }

    /// Compares the run with one hot SP with the runs with many SPs before and after it.
    pub(super) fn compare_hot(&mut self, printer: &mut Printer) {
        let [first, hot, second, ..] = &self.measured[..] else { return };
        let many = u64::midpoint(first.purchases_per_second, second.purchases_per_second);
        let hot = hot.purchases_per_second;
        let cost = many.saturating_sub(hot) * 100 / many.max(1);
        self.hot_sp_cost_percent = Some(cost);
        let within_limit = cost < HOT_COST_MAX_PERCENT;
        let result = printer.paint(if within_limit { Paint::Success } else { Paint::Error }, &format!("{cost} %"));
        let faster = if hot > many { " (it is faster: webhooks to one SP share requests)" } else { "" };
        let (hot, many) = (figure(hot), figure(many));
        printer.line(format!("  one hot SP: {hot} against {many} with many: it costs {result}{faster}"));
    }

    /// Returns half the HTTP rate with many SPs, in purchases per second.
    pub(super) fn half_of_peak(&self) -> u64 {
        self.measured.first().map_or(0, |peak| peak.purchases_per_second / 2).max(1)
    }

    /// Adds the PostgreSQL baseline and compares the HTTP runs with many SPs with it.
    pub(super) fn compare_postgres(&mut self, postgres: Postgres, printer: &mut Printer) {
        let (rate, latency) = (postgres.per_second, postgres.latency);
        let (p50, p99) = (ms(latency.p50_us), ms(latency.p99_us));
        printer.line(format!("  {}: {} purchases/s, p50 {p50} ms, p99 {p99} ms", postgres.version, figure(rate)));
        if let [first, _, second, ..] = &self.measured[..] {
            let times = ratio(first.purchases_per_second.midpoint(second.purchases_per_second), rate);
            let percent = first.done.latency.p99_us.midpoint(second.done.latency.p99_us) * 100 / latency.p99_us.max(1);
            printer.line(format!("  the HTTP API has {times} × its rate, and {percent} % of its p99"));
        }
        self.postgres = Some(postgres);
    }

    pub(super) fn reconciliation_failed(&mut self, violations: Option<String>) {
        self.violations = violations;
    }

    pub(super) fn scale(&mut self, scale: Scale) {
        self.scale = Some(scale);
    }
}

/// Writes figures as JSON.
pub(super) fn write(figures: &impl Serialize, path: &Path) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(figures).expect("the report is JSON");
    std::fs::write(path, text + "\n").map_err(|error| Failure::usage(format!("--json {}: {error}", path.display())))
}
