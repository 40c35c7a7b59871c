//! The benchmark report, as a table, as JSON and as HTML.

use std::path::Path;

use serde::Serialize;

use super::days::Days;
use super::disk::DurableWrites;
use super::latency::{Latency, figure, ms, ratio, thousandths};
use super::measure::{DRAIN_LIMIT, Drain, Measurement};
use super::midnight::Midnight;
use super::postgres::Postgres;
use super::proposer::{RunResult, counts_text};
use super::scale::Scale;
use super::scrub::ScrubCost;
use super::usage::processor;
use crate::command_line::{Align, BenchArguments, Failure, Paint, Printer, Table};

mod html;

/// The names of the measurements that others are compared with.
pub(super) const MIX: &str = "mix";
pub(super) const WALLET: &str = "wallet";
pub(super) const NATIONAL: &str = "national";
pub(super) const OPEN_LOOP: &str = "open-loop";
/// Wallet purchases over as many connections as PostgreSQL gets.
pub(super) const POOLED: &str = "wallet-pooled";
/// The largest province's share of the highest payment peak on record, in purchases per second.
const FESTIVAL_PEAK: u64 = 23_000;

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
    rail_delay_ms: u64,
    smsc_delay_ms: u64,
    durable_writes: DurableWrites,
    /// The measurements, under their names in `--only`. The first is the mix, whose rate is the peak.
    measured: Vec<Measurement>,
    /// CPU time of the busiest node per mixed purchase, in percent of that per wallet purchase.
    mix_percent_of_wallet: Option<u64>,
    /// CPU time of all nodes per national purchase, in percent of that per wallet purchase.
    national_percent_of_wallet: Option<u64>,
    /// National purchases per second that would use one core of each of the platform's machines.
    platform_per_core: Option<u64>,
    overload: Option<Overload>,
    pub(super) postgres: Option<Postgres>,
    pub(super) midnight: Option<Midnight>,
    pub(super) days: Option<Days>,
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
            rail_delay_ms: arguments.rail_delay_ms,
            smsc_delay_ms: arguments.smsc_delay_ms,
            durable_writes,
            measured: Vec::new(),
            mix_percent_of_wallet: None,
            national_percent_of_wallet: None,
            platform_per_core: None,
            overload: None,
            postgres: None,
            midnight: None,
            days: None,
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
        printer.line(format!("    busiest node {}: {busiest} µs; all nodes: {sum} µs", measured.busiest));
        if done.by_kind.len() > 1 {
            printer.line(format!("    {}", counts_text(&done.by_kind)));
        }
        if let Some(rounds) = measured.read_index_rounds {
            printer.line(format!("    ReadIndex rounds per purchase: {}", thousandths(rounds, done.acknowledged)));
        }
        let Drain { waiting, empty_after_ms, backlog } = measured.drain;
        let behind = format!("still {} after {} s: it falls behind", figure(backlog), DRAIN_LIMIT.as_secs());
        let drained = empty_after_ms
            .map_or_else(|| printer.paint(Paint::Warning, &behind), |ms| format!("empty after {} ms", figure(ms)));
        printer.line(format!("    outbox: {} effects at the last response, {drained}", figure(waiting)));
        if !done.errors.is_empty() {
            let errors = printer.paint(Paint::Warning, &done.errors_text());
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

    /// Prints all measurements as a table, and their ratios.
    pub(super) fn print_summary(&mut self, printer: &mut Printer) {
        let headings = ["per second", "p50 ms", "p99 ms", "max ms", "busiest µs", "all µs", "per core", "errors"];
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
            row(
                "PostgreSQL",
                postgres.per_second,
                postgres.latency,
                &[postgres.primary_ns, postgres.sum_ns].map(|ns| ratio(ns, 1_000)),
            );
        }
        for measured in &self.measured {
            let cpu = [measured.busiest_ns, measured.sum_ns].map(|ns| ratio(ns, 1_000));
            let counts = [per_core(measured.busiest_ns), measured.done.errors.values().sum()];
            let rest = [&cpu[..], &counts.map(figure)].concat();
            row(&measured.name, measured.purchases_per_second, measured.done.latency, &rest);
        }
        printer.table(&table);
        self.compare_kinds();
        self.print_ratios(printer);
    }

    fn named(&self, name: &str) -> Option<&Measurement> {
        self.measured.iter().find(|measured| measured.name == name)
    }

    /// Compares the mix and the national purchase with the wallet purchase.
    fn compare_kinds(&mut self) {
        let percent =
            |name, of: fn(&Measurement) -> u64| Some(of(self.named(name)?) * 100 / of(self.named(WALLET)?).max(1));
        let mix = percent(MIX, |measured| measured.busiest_ns);
        let national = percent(NATIONAL, |measured| measured.sum_ns);
        let nodes = self.named(NATIONAL).into_iter().flat_map(|measured| &measured.processes);
        let platform = nodes.filter(|used| used.group().is_some_and(|group| group.is_national()));
        self.platform_per_core = platform.map(|used| per_core(used.purchase_ns)).min();
        self.mix_percent_of_wallet = mix;
        self.national_percent_of_wallet = national;
    }

    fn print_ratios(&self, printer: &mut Printer) {
        if let Some(percent) = self.mix_percent_of_wallet {
            printer.line(format!("  mixed ÷ wallet purchase, CPU of the busiest node: {}", times(percent)));
        }
        if let Some(percent) = self.national_percent_of_wallet {
            printer.line(format!("  national ÷ local purchase, CPU of all nodes: {}", times(percent)));
        }
        if let Some((postgres, ours)) = self.postgres.as_ref().zip(self.named(POOLED)) {
            printer.line(format!(
                "  MPSS ÷ {} at {} connections: throughput {}, CPU of all nodes {}",
                postgres.version,
                postgres.connections,
                times(ours.purchases_per_second * 100 / postgres.per_second.max(1)),
                times(ours.sum_ns * 100 / postgres.sum_ns.max(1))
            ));
        }
        let peak = figure(FESTIVAL_PEAK);
        printer.line(format!(
            "  extrapolated: {peak} mixed purchases a second use {} cores of the busiest node",
            self.cores()
        ));
        if let Some(rate) = self.platform_per_core {
            printer.line(format!(
                "  extrapolated: the national platform sells {} a second for each core of a node",
                figure(rate)
            ));
        }
    }

    /// Returns the number of cores that the busiest node would use for the mix at [`FESTIVAL_PEAK`].
    fn cores(&self) -> String {
        ratio(FESTIVAL_PEAK * self.peak().busiest_ns, 1_000_000_000)
    }

    pub(super) fn peak(&self) -> &Measurement {
        self.measured.first().expect("the mix is measured first")
    }

    /// Returns a figure of the latest measurement, in percent of that of the peak.
    fn percent_of_peak(&self, of: impl Fn(&Measurement) -> u64) -> u64 {
        self.measured.last().map_or(0, &of) * 100 / of(self.peak()).max(1)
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
}

/// Returns the purchases per second that would use one core, at this CPU time each.
fn per_core(purchase_ns: u64) -> u64 {
    1_000_000_000 / purchase_ns.max(1)
}

fn times(percent: u64) -> String {
    format!("{}.{:02} ×", percent / 100, percent % 100)
}

/// Writes figures as JSON.
pub(super) fn write(figures: &impl Serialize, path: &Path) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(figures).expect("the report is JSON");
    std::fs::write(path, text + "\n")
        .map_err(|error| Failure::usage(format!("--json-report {}: {error}", path.display())))
}
