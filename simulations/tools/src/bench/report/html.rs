//! The benchmark report as an HTML page.

use super::{FESTIVAL_PEAK, OPEN_LOOP, Report, per_core, times};
use crate::bench::days::Days;
use crate::bench::latency::{Latency, figure, ms, ratio, thousandths};
use crate::bench::measure::{DRAIN_LIMIT, Measurement};
use crate::bench::page::{Bar, Goal, Page, Section, bars, time_series};
use crate::bench::proposer::counts_text;

/// Goals for the CPU time of a mixed and of a national purchase, in percent of that of a wallet purchase.
const MIX_PERCENT_MAX: u64 = 200;
const NATIONAL_PERCENT_MAX: u64 = 300;
/// Goal for the time from the last response of the open loop until the outbox is empty, in ms.
const DRAIN_MS_MAX: u64 = 2_000;
/// Goals during an overload: goodput and CPU time in percent of the peak's, and the p99 of callers that back off.
const GOODPUT_PERCENT_MIN: u64 = 90;
const OVERLOAD_CPU_PERCENT_MAX: u64 = 110;
const BACKING_OFF_US_MAX: u64 = 250_000;

impl Report {
    /// Returns the page of this report.
    pub(in crate::bench) fn page(&self) -> Page {
        let (peak, disk) = (self.peak(), &self.durable_writes);
        let mut sections = vec![self.cpu(), self.throughput(), self.outbox()];
        sections.extend(self.overload_section());
        sections.extend(self.days.iter().flat_map(Days::sections));
        sections.extend(self.measured.iter().filter(|measured| !measured.seconds.is_empty()).map(latency));
        Page {
            title: "MPSS benchmark",
            violation: self.violations.clone(),
            tiles: vec![
                ("Mixed purchases/s on this machine", figure(peak.purchases_per_second)),
                ("Latency at that rate, 99th percentile", milliseconds(peak.done.latency.p99_us)),
                ("Busiest node, per purchase", microseconds(peak.busiest_ns)),
                ("All nodes, per purchase", microseconds(peak.sum_ns)),
                ("Purchases/s per core, extrapolated", figure(per_core(peak.busiest_ns))),
                ("Cores for a festival, extrapolated", self.cores()),
            ],
            settings: vec![
                ("Processor", self.processor.clone()),
                ("Disk", format!("{} durable writes of 4 KiB per second", figure(disk.per_second))),
                ("Nodes", "three per group, with production settings, on one machine with the load".to_owned()),
                (
                    "Buyers",
                    format!("{} subscribers, under the policy payment-institution", figure(self.accounts.into())),
                ),
                ("Mix", counts_text(&peak.done.by_kind)),
                (
                    "Partners",
                    format!(
                        "{} SPs, {} ms to the SMSC, {} ms to the rails",
                        self.sps, self.smsc_delay_ms, self.rail_delay_ms
                    ),
                ),
                ("Festival", format!("{} mixed purchases per second", figure(FESTIVAL_PEAK))),
            ],
            goals: self.goals(),
            sections,
        }
    }

    fn goals(&self) -> Vec<Goal> {
        let ratios = [
            ("Mixed ÷ wallet purchase, busiest node", self.mix_percent_of_wallet, MIX_PERCENT_MAX),
            ("National ÷ local purchase, all nodes", self.national_percent_of_wallet, NATIONAL_PERCENT_MAX),
        ];
        let mut goals: Vec<_> = ratios
            .into_iter()
            .filter_map(|(name, value, most)| Some(Goal::at_most(name, value?, most, times)))
            .collect();
        if let Some(open_loop) = self.named(OPEN_LOOP) {
            let after_ms = open_loop.drain.empty_after_ms.unwrap_or(u64::MAX);
            goals.push(Goal::at_most("Open loop: time until the outbox is empty", after_ms, DRAIN_MS_MAX, drain_time));
        }
        if let Some(overload) = &self.overload {
            let (cpu, p99) = (overload.busiest_cpu_percent, overload.backing_off.latency.p99_us);
            goals.extend([
                Goal::at_least("Overload: goodput ÷ peak", overload.goodput_percent, GOODPUT_PERCENT_MIN, percent),
                Goal::at_most("Overload: CPU per purchase ÷ peak", cpu, OVERLOAD_CPU_PERCENT_MAX, percent),
                Goal::at_most("Overload: p99 of callers that back off", p99, BACKING_OFF_US_MAX, milliseconds),
            ]);
        }
        goals
    }

    fn cpu(&self) -> Section {
        let mut groups: Vec<Vec<Bar>> = self.measured.iter().map(node_bars).collect();
        if let Some(postgres) = &self.postgres {
            let servers =
                [("primary", postgres.primary_ns, true), ("standbys", postgres.sum_ns - postgres.primary_ns, false)];
            groups.push(
                servers
                    .map(|(name, value, is_strong)| Bar { name: format!("PostgreSQL: {name}"), value, is_strong })
                    .into(),
            );
        }
        let title = "CPU time per purchase";
        let lead = "Until all SMS, receipts, webhooks, closed CDR files and evictions are complete. The busiest node is coloured. \
                    Province 44 sells, 51 is the home of its visitors, and 00 is the national platform.";
        Section { plot: bars(title, &groups, None, microseconds), ..Section::new(title, lead) }
    }

    fn throughput(&self) -> Section {
        let ours = self.measured.iter().map(|one| (one.name.as_str(), one.purchases_per_second, one.done.latency));
        let postgres = self.postgres.iter().map(|one| ("PostgreSQL", one.per_second, one.latency));
        let (mut rates, mut rows) = (Vec::new(), Vec::new());
        for (name, value, Latency { p50_us, p99_us, p999_us, max_us }) in ours.chain(postgres) {
            let others = self.named(name).map_or_else(String::new, |one| one.done.errors_text());
            rates.push(Bar { name: name.to_owned(), value, is_strong: true });
            rows.push(vec![name.to_owned(), figure(value), ms(p50_us), ms(p99_us), ms(p999_us), ms(max_us), others]);
        }
        let lead = "Purchases per second on this machine. The open loop runs at half the peak.";
        Section {
            plot: bars("Purchases per second", &[rates], None, figure),
            columns: vec!["Measurement", "Per second", "p50 ms", "p99 ms", "p99.9 ms", "Maximum ms", "Other responses"],
            rows,
            ..Section::new("Throughput and latency", lead)
        }
    }

    fn outbox(&self) -> Section {
        let row = |measured: &Measurement| {
            let (drain, sustained) = (measured.drain, figure(measured.sustained_per_second));
            let after = drain_time(drain.empty_after_ms.unwrap_or(u64::MAX));
            vec![measured.name.clone(), figure(drain.waiting), after, figure(drain.backlog), sustained]
        };
        Section {
            columns: vec![
                "Measurement",
                "Pending at once",
                "Empty after",
                "Left at the time limit",
                "Purchases/s with all effects",
            ],
            rows: self.measured.iter().map(row).collect(),
            ..Section::new("SMS and webhooks", "The outbox after the last response of each measurement.")
        }
    }

    fn overload_section(&self) -> Option<Section> {
        let all = &self.named("overload")?.done;
        let callers = [("All", all), ("Those that back off", &self.overload.as_ref()?.backing_off)];
        let rows = callers.map(|(name, done)| vec![name.to_owned(), figure(done.acknowledged), done.errors_text()]);
        Some(Section {
            columns: vec!["Callers", "Accepted", "Other responses"],
            rows: rows.into(),
            ..Section::new("Overload", "Most callers send more than the peak and ignore Retry-After; a few obey it.")
        })
    }
}

fn node_bars(measured: &Measurement) -> Vec<Bar> {
    let nodes = measured.processes.iter().filter(|used| used.is_node());
    let bars = nodes.map(|used| {
        let role = if used.process == measured.leader { ", leader" } else { "" };
        let name = format!("{}: {}{role}", measured.name, used.process);
        Bar { name, value: used.purchase_ns, is_strong: used.process == measured.busiest }
    });
    bars.collect()
}

/// Returns the latency of each second, with the spikes and their causes.
fn latency(measured: &Measurement) -> Section {
    let (title, spikes) = (format!("Latency: {}", measured.name), measured.spikes.as_deref().unwrap_or_default());
    let mut lead = vec!["The p50 (thick) and the p99 (thin) of each second.".to_owned()];
    if measured.spikes.is_some() {
        lead.push(format!("Seconds whose p99 is over five times the median (dots): {}.", spikes.len()));
    }
    let rows =
        spikes.iter().map(|one| vec![one.second.to_string(), one.p99.as_millis().to_string(), one.causes.join("; ")]);
    Section {
        plot: time_series(&title, &measured.seconds, spikes),
        columns: vec!["Second", "p99 ms", "Causes, the most likely first"],
        rows: rows.collect(),
        ..Section::new(&title, lead.join(" "))
    }
}

fn microseconds(ns: u64) -> String {
    format!("{} µs", ratio(ns, 1_000))
}

fn milliseconds(us: u64) -> String {
    format!("{} ms", ms(us))
}

fn percent(value: u64) -> String {
    format!("{value} %")
}

/// Formats the time until the outbox was empty; `u64::MAX` stands for more than [`DRAIN_LIMIT`].
fn drain_time(after_ms: u64) -> String {
    if after_ms == u64::MAX {
        format!("over {} s", DRAIN_LIMIT.as_secs())
    } else {
        format!("{} s", thousandths(after_ms, 1_000))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::*;
    use crate::bench::disk::DurableWrites;
    use crate::bench::latency::Second;
    use crate::bench::measure::Drain;
    use crate::bench::page::texts;
    use crate::bench::proposer::RunResult;
    use crate::bench::report::{MIX, NATIONAL, Overload, WALLET};
    use crate::bench::spikes::Spike;
    use crate::bench::usage::UsageDelta;

    const MARKUP: &str = "<script>\"&";

    fn measurement(name: &str, spikes: Option<Vec<Spike>>) -> Measurement {
        let used = |process: &str| UsageDelta {
            process: process.to_owned(),
            cpu_percent: 50,
            cpu_ms: 5_000,
            purchase_ns: 125_000,
            resident_mib: 100,
        };
        Measurement {
            name: name.to_owned(),
            purchases_per_second: 4_000,
            sustained_per_second: 3_900,
            leader: "44-1".to_owned(),
            connections: BTreeMap::new(),
            processes: ["44-1", MARKUP, "load"].map(used).into(),
            busiest: "44-1".to_owned(),
            busiest_ns: 125_000,
            sum_ns: 250_000,
            read_index_rounds: None,
            drain: Drain { waiting: 900, empty_after_ms: None, backlog: 70 },
            done: RunResult::default(),
            counted_from_ms: 0,
            seconds: [10_000, 200_000, 10_000].map(|us| Second::of(vec![us])).into(),
            spikes,
        }
    }

    fn report() -> Report {
        let causes = vec!["44-1: snapshot".to_owned(), MARKUP.to_owned()];
        let spikes = vec![Spike { second: 1, p99: Duration::from_millis(200), causes }];
        Report {
            processor: MARKUP.to_owned(),
            accounts: 1_000,
            sps: 10,
            rail_delay_ms: 100,
            smsc_delay_ms: 20,
            durable_writes: DurableWrites { per_second: 2_000, latency: Latency::default() },
            measured: vec![measurement(MIX, None), measurement(OPEN_LOOP, Some(spikes)), measurement("overload", None)],
            mix_percent_of_wallet: None,
            national_percent_of_wallet: None,
            platform_per_core: None,
            overload: Some(Overload {
                goodput_percent: 90,
                busiest_cpu_percent: 111,
                sum_cpu_percent: 100,
                backing_off: RunResult::default(),
            }),
            postgres: None,
            midnight: None,
            days: None,
            scrub: None,
            scale: None,
            violations: Some(MARKUP.to_owned()),
        }
    }

    #[test]
    fn each_goal_is_met_or_missed() {
        let mut report = report();
        report.measured.push(Measurement { busiest_ns: 100_000, ..measurement(WALLET, None) });
        report.measured.push(Measurement { sum_ns: 800_000, ..measurement(NATIONAL, None) });
        report.compare_kinds();
        let page = report.page();
        let mut verdicts = texts(&page, "span");
        verdicts.retain(|text| matches!(text.as_str(), "met" | "missed"));
        assert_eq!(verdicts, ["met", "missed", "missed", "met", "missed", "met"]);
        assert_eq!(texts(&page, "td")[..5], ["1.25 ×", "≤ 2.00 ×", "", "3.20 ×", "≤ 3.00 ×"]);
    }

    #[test]
    fn spike_is_marked_and_listed_with_its_causes() {
        let page = report().page();
        assert_eq!(texts(&page, "circle").len(), 1);
        assert!(texts(&page, "td").contains(&format!("44-1: snapshot; {MARKUP}")));
        let json = serde_json::to_value(report()).expect("JSON");
        let spike = serde_json::json!({ "second": 1, "p99_us": 200_000, "causes": ["44-1: snapshot", MARKUP] });
        assert_eq!(json["measured"][1]["spikes"][0], spike);
    }

    #[test]
    fn failed_requests_of_the_peak_are_listed() {
        let mut report = report();
        report.measured[0].done.errors.insert("http_422".into(), 103);
        assert!(texts(&report.page(), "td").contains(&"http_422: 103".to_owned()));
    }

    #[test]
    fn markup_in_a_report_stays_text() {
        let page = report().page();
        assert!(!page.to_string().contains("<script"));
        assert_eq!([&texts(&page, "p")[0], &texts(&page, "dd")[0]], [MARKUP; 2]);
        assert!(texts(&page, "text").contains(&format!("mix: {MARKUP}")));
    }
}
