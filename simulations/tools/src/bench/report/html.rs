//! The benchmark report as an HTML page.

use super::Report;
use crate::bench::latency::{Latency, figure, ms, ratio, thousandths};
use crate::bench::measure::{DRAIN_LIMIT, Measurement};
use crate::bench::page::{Bar, Goal, Page, Section, bars, time_series};
use crate::bench::proposer::RunResult;

/// Purchases per second of a province during a festival.
const FESTIVAL_PEAK: u64 = 19_000;
/// CPU time per purchase at which two cores reach [`FESTIVAL_PEAK`], in ns.
const BUSIEST_NS_MAX: u64 = 2_000_000_000 / FESTIVAL_PEAK;
/// Goal for the CPU time of PostgreSQL's primary, in percent of that of the busiest node.
const POSTGRES_PERCENT_MIN: u64 = 300;
/// Goal for the time from the last response of the measurement `sms` until the outbox is empty, in ms.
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
        sections.extend(self.measured.iter().filter(|measured| !measured.seconds.is_empty()).map(latency));
        Page {
            title: "MPSS benchmark",
            violation: self.violations.clone(),
            tiles: vec![
                ("Purchases/s on this machine", figure(peak.purchases_per_second)),
                ("Latency at that rate, 99th percentile", milliseconds(peak.done.latency.p99_us)),
                ("Busiest node, per purchase", microseconds(peak.busiest_ns)),
                ("On 2 cores, extrapolated", figure(peak.on_two_cores)),
                ("On 4 cores, extrapolated", figure(peak.on_four_cores)),
                (
                    "PostgreSQL's CPU ÷ the node's",
                    self.postgres_cpu_percent.map_or_else(|| "not run".to_owned(), times),
                ),
            ],
            settings: vec![
                ("Processor", self.processor.clone()),
                ("Disk", format!("{} durable writes of 4 KiB per second", figure(disk.per_second))),
                ("Nodes", "three per province, with production settings, on one machine with the load".to_owned()),
                ("Buyers", format!("{} accounts, {} % roaming", figure(self.accounts.into()), self.roaming_percent)),
                ("Partners", format!("{} SPs, {} ms to the SMSC", self.sps, self.smsc_delay_ms)),
            ],
            goals: self.goals(),
            sections,
        }
    }

    fn goals(&self) -> Vec<Goal> {
        let peak = self.peak();
        let mut goals = vec![
            Goal::at_most("CPU per purchase, busiest node", peak.busiest_ns, BUSIEST_NS_MAX, microseconds),
            Goal::at_least("Purchases/s on 2 cores, extrapolated", peak.on_two_cores, FESTIVAL_PEAK, figure),
            Goal::at_least("Purchases/s on 4 cores, extrapolated", peak.on_four_cores, FESTIVAL_PEAK, figure),
        ];
        if let Some(value) = self.postgres_cpu_percent {
            goals.push(Goal::at_least(
                "CPU of PostgreSQL's primary ÷ busiest node",
                value,
                POSTGRES_PERCENT_MIN,
                times,
            ));
        }
        if let Some(sms) = self.measured.iter().find(|measured| measured.name == "sms") {
            let after_ms = sms.drain.empty_after_ms.unwrap_or(u64::MAX);
            goals.push(Goal::at_most("SMS: time until the outbox is empty", after_ms, DRAIN_MS_MAX, drain_time));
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
            groups.push(vec![Bar {
                name: "PostgreSQL's primary".to_owned(),
                value: postgres.primary_ns,
                is_strong: true,
            }]);
        }
        let title = "CPU time per purchase";
        let lead = "Until all SMS, receipts, webhooks and closed CDR files are complete. The busiest node is coloured. \
                    Province 44 sells, and province 51 is the home of its visitors.";
        Section { plot: bars(title, &groups, Some(BUSIEST_NS_MAX), microseconds), ..Section::new(title, lead) }
    }

    fn throughput(&self) -> Section {
        let ours = self.measured.iter().map(|one| (one.name.as_str(), one.purchases_per_second, one.done.latency));
        let postgres = self.postgres.iter().map(|one| ("PostgreSQL", one.per_second, one.latency));
        let (mut rates, mut rows) = (Vec::new(), Vec::new());
        for (name, value, Latency { p50_us, p99_us, p999_us, max_us }) in ours.chain(postgres) {
            let others =
                self.measured.iter().find(|one| one.name == name).map_or_else(String::new, |one| errors(&one.done));
            rates.push(Bar { name: name.to_owned(), value, is_strong: true });
            rows.push(vec![name.to_owned(), figure(value), ms(p50_us), ms(p99_us), ms(p999_us), ms(max_us), others]);
        }
        let lead = "Purchases per second on this machine. The measurements sms and spikes run at half the peak.";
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
        let all = &self.measured.iter().find(|measured| measured.name == "overload")?.done;
        let callers = [("All", all), ("Those that back off", &self.overload.as_ref()?.backing_off)];
        let rows = callers.map(|(name, done)| vec![name.to_owned(), figure(done.acknowledged), errors(done)]);
        Some(Section {
            columns: vec!["Callers", "Accepted", "Other responses"],
            rows: rows.into(),
            ..Section::new("Overload", "Most callers send more than the peak and ignore Retry-After; a few obey it.")
        })
    }
}

/// Lists the responses that acknowledged no purchase.
fn errors(done: &RunResult) -> String {
    let counts: Vec<_> = done.errors.iter().map(|(error, count)| format!("{error}: {}", figure(*count))).collect();
    counts.join(", ")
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

fn times(percent: u64) -> String {
    format!("{} ×", ratio(percent, 100))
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
    use crate::bench::report::Overload;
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
            on_two_cores: 16_000,
            on_four_cores: 32_000,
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
            roaming_percent: 10,
            smsc_delay_ms: 20,
            durable_writes: DurableWrites { per_second: 2_000, latency: Latency::default() },
            measured: vec![measurement("peak", None), measurement("sms", Some(spikes)), measurement("overload", None)],
            hot_sp_percent: None,
            overload: Some(Overload {
                goodput_percent: 90,
                busiest_cpu_percent: 111,
                sum_cpu_percent: 100,
                backing_off: RunResult::default(),
            }),
            postgres: None,
            postgres_cpu_percent: Some(310),
            midnight: None,
            long_run: None,
            scrub: None,
            scale: None,
            violations: Some(MARKUP.to_owned()),
        }
    }

    #[test]
    fn each_goal_is_met_or_missed() {
        let page = report().page();
        let mut verdicts = texts(&page, "span");
        verdicts.retain(|text| matches!(text.as_str(), "met" | "missed"));
        assert_eq!(verdicts, ["missed", "missed", "met", "met", "missed", "met", "missed", "met"]);
        assert_eq!(texts(&page, "td")[..5], ["125.0 µs", "≤ 105.2 µs", "", "16 000", "≥ 19 000"]);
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
        assert!(texts(&page, "text").contains(&format!("peak: {MARKUP}")));
    }
}
