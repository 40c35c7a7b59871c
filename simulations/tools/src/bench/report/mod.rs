//! The benchmark report, as a table, as JSON and as HTML.

use std::path::Path;

use serde::Serialize;

use super::disk::DurableWrites;
use super::latency::{Latency, figure, ms, ratio, thousandths};
use super::long_run::LongRun;
use super::measure::{DRAIN_LIMIT, Drain, Measurement};
use super::midnight::Midnight;
use super::postgres::Postgres;
use super::proposer::RunResult;
use super::scale::Scale;
use super::scrub::ScrubCost;
use super::usage::processor;
use crate::command_line::{Align, BenchArguments, Failure, Paint, Printer, Table};

mod html;

/// An overload compared with the peak.
#[derive(Debug, Serialize)]
struct Overload {
    /// Accepted purchases per second, in percent of the peak.
    goodput_percent: u64,
    /// CPU time per accepted purchase, in percent of that at the peak: of the busiest node, and of all nodes.
    busiest_cpu_percent: u64,
    sum_cpu_percent: u64,
    /// The callers that back off. Their latency is that until an answer or a refusal.
    backing_off: RunResult,
}

/// All figures of a run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    processor: String,
    accounts: u32,
    sps: u32,
    roaming_percent: u64,
    smsc_delay_ms: u64,
    durable_writes: DurableWrites,
    /// The measurements, under their names in `--only`. The first is the peak.
    measured: Vec<Measurement>,
    /// The rate with one hot SP, in percent of the peak.
    hot_sp_percent: Option<u64>,
    overload: Option<Overload>,
    postgres: Option<Postgres>,
    /// CPU time per purchase of PostgreSQL's primary, in percent of that of the busiest node at the peak.
    postgres_cpu_percent: Option<u64>,
    pub(super) midnight: Option<Midnight>,
    pub(super) long_run: Option<LongRun>,
    pub(super) scrub: Option<ScrubCost>,
    pub(super) scale: Option<Scale>,
    /// The discrepancy that the reconciliation found, if any.
    pub(super) violations: Option<String>,
}

impl Report {
    pub(super) fn new(arguments: &BenchArguments, durable_writes: DurableWrites) -> Self {
        Self {
            processor: processor(),
            accounts: arguments.accounts,
            sps: arguments.sps,
            roaming_percent: arguments.roaming_percent,
            smsc_delay_ms: arguments.smsc_delay_ms,
            durable_writes,
            measured: Vec::new(),
            hot_sp_percent: None,
            overload: None,
            postgres: None,
            postgres_cpu_percent: None,
            midnight: None,
            long_run: None,
            scrub: None,
            scale: None,
            violations: None,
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
    pub(super) fn add(&mut self, measured: Measurement, printer: &mut Printer) {
        let Measurement { name, done, .. } = &measured;
        let (p50, p99) = (ms(done.latency.p50_us), ms(done.latency.p99_us));
        let [rate, sustained] = [measured.purchases_per_second, measured.sustained_per_second].map(figure);
        printer.line(format!("  {name}: {rate} purchases/s, p50 {p50} ms, p99 {p99} ms; {sustained} with all effects"));
        for used in &measured.processes {
            let role = if used.process == measured.leader { ", leader" } else { "" };
            let connections = measured.connections.get(&used.process).map(|count| format!(", {count} connections"));
            printer.line(format!(
                "    {}: {:>7} µs per purchase, {:>3} % of a core, {:>4} MiB{}{role}",
                used.process,
                ratio(used.purchase_ns, 1_000),
                used.cpu_percent,
                used.resident_mib,
                connections.unwrap_or_default()
            ));
        }
        let [busiest, sum] = [measured.busiest_ns, measured.sum_ns].map(|ns| ratio(ns, 1_000));
        let [two, four] = [measured.on_two_cores, measured.on_four_cores].map(figure);
        printer.line(format!(
            "    busiest node {}: {busiest} µs, or {two} per second on two cores and {four} on four; all nodes: {sum} µs",
            measured.busiest
        ));
        if let Some(rounds) = measured.read_index_rounds {
            printer.line(format!("    ReadIndex rounds per purchase: {}", thousandths(rounds, done.acknowledged)));
        }
        let Drain { waiting, empty_after_ms, backlog } = measured.drain;
        let behind = format!("still {} after {} s: it falls behind", figure(backlog), DRAIN_LIMIT.as_secs());
        let drained = empty_after_ms
            .map_or_else(|| printer.paint(Paint::Warning, &behind), |ms| format!("empty after {} ms", figure(ms)));
        printer.line(format!("    outbox: {} effects at the last response, {drained}", figure(waiting)));
        if !done.errors.is_empty() {
            let errors: Vec<_> = done.errors.iter().map(|(name, count)| format!("{name} {count}")).collect();
            let errors = printer.paint(Paint::Warning, &errors.join(", "));
            printer.line(format!("    other responses, retried where safe: {errors}"));
        }
        if let Some(spikes) = &measured.spikes {
            printer.line(format!("    seconds whose p99 is over five times the median: {}", spikes.len()));
            for spike in spikes {
                printer.line(format!("      {spike}"));
            }
        }
        self.measured.push(measured);
    }

    /// Prints all measurements as a table.
    pub(super) fn print_table(&self, printer: &mut Printer) {
        let headings =
            ["per second", "p50 ms", "p99 ms", "max ms", "busiest µs", "all µs", "2 cores", "4 cores", "errors"];
        let mut columns = vec![("", Align::Left)];
        columns.extend(headings.map(|heading| (heading, Align::Right)));
        let mut table = Table::new(&columns);
        let mut row = |name: &str, rate: u64, latency: Latency, rest: &[String]| {
            let mut cells = vec![name.to_owned(), figure(rate)];
            cells.extend([latency.p50_us, latency.p99_us, latency.max_us].map(ms));
            cells.extend_from_slice(rest);
            cells.resize(columns.len(), "·".to_owned());
            table.row(cells);
        };
        row("durable 4 KiB write", self.durable_writes.per_second, self.durable_writes.latency, &[]);
        if let Some(postgres) = &self.postgres {
            row("PostgreSQL", postgres.per_second, postgres.latency, &[ratio(postgres.primary_ns, 1_000)]);
        }
        for measured in &self.measured {
            let cpu = [measured.busiest_ns, measured.sum_ns].map(|ns| ratio(ns, 1_000));
            let counts = [measured.on_two_cores, measured.on_four_cores, measured.done.errors.values().sum()];
            let rest = [&cpu[..], &counts.map(figure)].concat();
            row(&measured.name, measured.purchases_per_second, measured.done.latency, &rest);
        }
        printer.table(&table);
    }

    pub(super) fn peak(&self) -> &Measurement {
        self.measured.first().expect("the peak is measured first")
    }

    /// Returns a figure of the latest measurement, in percent of that of the peak.
    fn percent_of_peak(&self, of: impl Fn(&Measurement) -> u64) -> u64 {
        self.measured.last().map_or(0, &of) * 100 / of(self.peak()).max(1)
    }

    /// Compares the latest measurement, which had one hot SP, with the peak.
    pub(super) fn compare_hot(&mut self, printer: &mut Printer) {
        let percent = self.percent_of_peak(|measured| measured.purchases_per_second);
        printer.line(format!("    one SP has {percent} % of the rate of {} SPs", self.sps));
        self.hot_sp_percent = Some(percent);
    }

    /// Compares the latest measurement, which was an overload, with the peak.
    pub(super) fn compare_overload(&mut self, backing_off: RunResult, printer: &mut Printer) {
        let goodput_percent = self.percent_of_peak(|measured| measured.purchases_per_second);
        let busiest_cpu_percent = self.percent_of_peak(|measured| measured.busiest_ns);
        let sum_cpu_percent = self.percent_of_peak(|measured| measured.sum_ns);
        printer.line(format!(
            "    against the peak: goodput {goodput_percent} %; CPU per accepted purchase {busiest_cpu_percent} % on the \
             busiest node, {sum_cpu_percent} % on all"
        ));
        printer.line(format!(
            "    callers that back off: p99 {} ms to an answer or a refusal; {} accepted, {} refused",
            ms(backing_off.latency.p99_us),
            figure(backing_off.acknowledged),
            figure(backing_off.errors.values().sum())
        ));
        self.overload = Some(Overload { goodput_percent, busiest_cpu_percent, sum_cpu_percent, backing_off });
    }

    /// Adds the PostgreSQL baseline and compares the peak with it.
    pub(super) fn compare_postgres(&mut self, postgres: Postgres, printer: &mut Printer) {
        let (rate, latency) = (postgres.per_second, postgres.latency);
        let (p50, p99) = (ms(latency.p50_us), ms(latency.p99_us));
        printer.line(format!("  {}: {} purchases/s, p50 {p50} ms, p99 {p99} ms", postgres.version, figure(rate)));
        let (primary, busiest) = (postgres.primary_ns, self.peak().busiest_ns);
        let (each, times) = (ratio(primary, 1_000), thousandths(primary, busiest));
        printer.line(format!("  its primary takes {each} µs per purchase: {times} × the busiest node"));
        (self.postgres, self.postgres_cpu_percent) = (Some(postgres), Some(primary * 100 / busiest.max(1)));
    }
}

/// Writes figures as JSON.
pub(super) fn write(figures: &impl Serialize, path: &Path) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(figures).expect("the report is JSON");
    std::fs::write(path, text + "\n").map_err(|error| Failure::usage(format!("--json {}: {error}", path.display())))
}
