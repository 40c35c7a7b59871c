//! Finds the seconds of a run with unusually high latency, and their causes in the nodes' metrics.
//!
//! The nodes share one machine with each other and with the load, so a signal counts only if it exceeds its own median.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Serialize, Serializer};

/// A second is a spike if its p99 is more than this multiple of the median.
const SPIKE_FACTOR: u32 = 5;
/// A delay is a cause if it is at least the spike's p99 divided by this.
const CAUSE_DIVISOR: u32 = 4;
/// The journal's queue is a cause in buckets above this limit, in entries.
const QUEUE_ENTRIES_MAX: u64 = 2_048;
/// Limit of the bucket `+Inf`.
const UNBOUNDED: u64 = u64::MAX;

const TERM: &str = "mpss_replica_term";
const SNAPSHOT_INDEX: &str = "mpss_replica_snapshot_index";
const SNAPSHOT_WRITING: &str = "mpss_snapshot_writing";
const FAULTS: &str = "process_major_page_faults_total";
const TICKS: &str = "mpss_machine_cpu_ticks_total";
const STOLEN_TICKS: &str = "mpss_machine_steal_ticks_total";
const PRESSURE: &str = "mpss_machine_pressure_seconds";
const QUEUE: &str = "mpss_journal_queue_entries_bucket";
const LOG_SYNC: &str = "mpss_log_sync_seconds_bucket";
const LOCK_HELD: &str = "mpss_state_lock_held_seconds_bucket";
const LOCK_WAIT: &str = "mpss_state_lock_wait_seconds_bucket";
const RUNTIME_LAG: &str = "mpss_runtime_lag_seconds_bucket";

/// The relevant series of one response of `/metrics`.
#[derive(Debug, Clone, Default)]
pub(super) struct Scrape {
    /// Counters and gauges by name; pressure by its resource, in µs.
    values: BTreeMap<String, u64>,
    /// Cumulative counts by histogram and bucket limit. Limits of durations are in µs.
    buckets: BTreeMap<String, BTreeMap<u64, u64>>,
}

impl Scrape {
    /// Parses the Prometheus text format, and ignores lines that it does not need or cannot read.
    pub(super) fn parse(text: &str) -> Self {
        let mut scrape = Self::default();
        for line in text.lines() {
            let _ = scrape.add(line);
        }
        scrape
    }

    fn add(&mut self, line: &str) -> Option<()> {
        let (series, value) = line.rsplit_once(' ')?;
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        let label = |key: &str| labels.split(',').find_map(|pair| pair.strip_prefix(key)?.split('"').nth(1));
        match name {
            TERM | SNAPSHOT_INDEX | SNAPSHOT_WRITING | FAULTS | TICKS | STOLEN_TICKS => {
                self.values.insert(name.to_owned(), value.parse().ok()?);
            }
            PRESSURE => {
                self.values.insert(label("resource=")?.to_owned(), parse_micros(value)?);
            }
            QUEUE | LOG_SYNC | LOCK_HELD | LOCK_WAIT | RUNTIME_LAG => {
                let limit = match label("le=")? {
                    "+Inf" => UNBOUNDED,
                    entries if name == QUEUE => entries.parse().ok()?,
                    seconds => parse_micros(seconds)?,
                };
                *self.buckets.entry(name.to_owned()).or_default().entry(limit).or_default() +=
                    value.parse::<u64>().ok()?;
            }
            _ => {}
        }
        Some(())
    }

    fn value(&self, name: &str) -> u64 {
        self.values.get(name).copied().unwrap_or(0)
    }

    /// Returns the limit of the highest bucket that has gained a sample since `before`, or 0 if none has.
    fn highest_since(&self, before: &Self, name: &str) -> u64 {
        let Some(buckets) = self.buckets.get(name) else { return 0 };
        let earlier = |limit: u64| before.buckets.get(name).and_then(|old| old.get(&limit)).copied().unwrap_or(0);
        let gains = buckets.iter().map(|(limit, count)| (*limit, count.saturating_sub(earlier(*limit))));
        // The counts are cumulative, so this is the first bucket that has all new samples.
        gains.filter(|(_, gain)| *gain > 0).min_by_key(|(_, gain)| Reverse(*gain)).map_or(0, |(limit, _)| limit)
    }
}

/// The scrapes of one node.
#[derive(Debug, Clone)]
pub(super) struct NodeScrapes {
    /// Name of the node, such as `44-2`.
    pub(super) name: String,
    /// The scrape at the start of each second, and one after the last; `None` if it failed.
    pub(super) scrapes: Vec<Option<Scrape>>,
}

impl NodeScrapes {
    /// Returns the level of `signal` in each second. The seconds around a failed scrape share one level.
    fn levels(&self, signal: Signal) -> Vec<u64> {
        let taken = self.scrapes.iter().enumerate().filter_map(|(second, scrape)| Some((second, scrape.as_ref()?)));
        let taken: Vec<(usize, &Scrape)> = taken.collect();
        let mut levels = vec![0; self.scrapes.len().saturating_sub(1)];
        for (&(from, before), &(to, after)) in taken.iter().zip(taken.iter().skip(1)) {
            levels[from..to].fill(signal.level(before, after, (to - from) as u64));
        }
        levels
    }
}

/// A possible cause of a spike.
#[derive(Debug, Clone, Copy)]
enum Signal {
    Election,
    /// A histogram of durations, and the words for it.
    Stall(&'static str, &'static str),
    Steal,
    /// A resource, and the word for it.
    Pressure(&'static str, &'static str),
    Queue,
    Snapshot,
    Faults,
}

/// All signals. Of two causes with the same rank, the earlier one is listed first.
const SIGNALS: [Signal; 12] = [
    Signal::Election,
    Signal::Stall(LOG_SYNC, "log sync took"),
    Signal::Stall(LOCK_HELD, "apply held the state's lock for"),
    Signal::Stall(LOCK_WAIT, "a wait for the state's lock took"),
    Signal::Stall(RUNTIME_LAG, "timers were late by"),
    Signal::Steal,
    Signal::Pressure("cpu", "CPU"),
    Signal::Pressure("io", "I/O"),
    Signal::Pressure("memory", "memory"),
    Signal::Queue,
    Signal::Snapshot,
    Signal::Faults,
];

impl Signal {
    /// Returns the level between two scrapes: µs for a stall, µs per second for steal time and pressure, else a count.
    fn level(self, before: &Scrape, after: &Scrape, seconds: u64) -> u64 {
        let gain = |name: &str| after.value(name).saturating_sub(before.value(name));
        match self {
            Self::Election => gain(TERM),
            Self::Stall(name, _) => after.highest_since(before, name),
            Self::Steal => gain(STOLEN_TICKS).saturating_mul(1_000_000) / gain(TICKS).max(1),
            Self::Pressure(resource, _) => (gain(resource) / seconds).min(1_000_000),
            Self::Queue => after.highest_since(before, QUEUE),
            Self::Snapshot => {
                u64::from(before.value(SNAPSHOT_WRITING) + after.value(SNAPSHOT_WRITING) + gain(SNAPSHOT_INDEX) > 0)
            }
            Self::Faults => gain(FAULTS),
        }
    }

    /// Returns the rank of a cause, or `None` if `level` does not explain a spike. The rank is the delay in µs. An
    /// election ranks first, and signals that do not measure a delay rank last.
    fn rank(self, level: u64, usual: u64, p99: Duration) -> Option<u64> {
        let (least, excess) = (micros(p99 / CAUSE_DIVISOR).max(1), level.saturating_sub(usual));
        match self {
            Self::Election => (level > 0).then_some(u64::MAX),
            Self::Stall(..) => (excess > 0 && level >= least).then_some(level),
            // The excess is spread over a second, so a small one says little about a short spike.
            Self::Steal | Self::Pressure(..) => {
                (excess >= least.clamp(50_000, 250_000)).then_some(excess.min(micros(p99)))
            }
            Self::Queue => (level > QUEUE_ENTRIES_MAX).then_some(0),
            Self::Snapshot => (level > 0).then_some(0),
            Self::Faults => (excess > 0).then_some(0),
        }
    }

    const fn is_of_machine(self) -> bool {
        matches!(self, Self::Steal | Self::Pressure(..))
    }

    fn text(self, node: &str, level: u64, usual: u64) -> String {
        let (percent, usual_percent) = (level / 10_000, usual / 10_000);
        match self {
            Self::Election => format!("{node}: leader election"),
            Self::Stall(_, words) if level == UNBOUNDED => format!("{node}: {words} more than 10 s"),
            Self::Stall(_, words) => format!("{node}: {words} up to {} ms", level.div_ceil(1_000)),
            Self::Steal => format!("steal time {percent} %"),
            Self::Pressure(_, word) => format!("{word} pressure {percent} % (usually {usual_percent} %)"),
            Self::Queue => format!("{node}: more than {QUEUE_ENTRIES_MAX} entries waited for the journal"),
            Self::Snapshot => format!("{node}: snapshot"),
            Self::Faults => format!("{node}: {level} major page faults"),
        }
    }
}

/// A second with unusually high latency.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Spike {
    /// Number of the second, from 0.
    pub(super) second: usize,
    /// The p99 of that second.
    #[serde(rename = "p99_us", serialize_with = "serialize_micros")]
    pub(super) p99: Duration,
    /// The causes, the most likely first; only `no cause found` if there is none.
    pub(super) causes: Vec<String>,
}

impl fmt::Display for Spike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "second {}, p99 {} ms: {}", self.second, self.p99.as_millis(), self.causes.join("; "))
    }
}

/// Returns the spikes among `p99s`, which has the p99 of each second, or zero for a second without requests.
pub(super) fn explain(p99s: &[Duration], nodes: &[NodeScrapes]) -> Vec<Spike> {
    let limit = median(p99s.iter().copied().filter(|p99| !p99.is_zero()).collect()) * SPIKE_FACTOR;
    let mut series = Vec::new();
    for signal in SIGNALS {
        // Every node reports the same machine.
        for node in nodes.iter().take(if signal.is_of_machine() { 1 } else { nodes.len() }) {
            let levels = node.levels(signal);
            series.push((signal, node.name.as_str(), median(levels.clone()), levels));
        }
    }
    let mut spikes = Vec::new();
    for (second, p99) in p99s.iter().copied().enumerate().filter(|(_, p99)| *p99 > limit) {
        let mut ranked = Vec::new();
        for (signal, node, usual, levels) in &series {
            // A stall is recorded when it ends, and its backlog outlasts it, so the adjacent seconds count too.
            let near = levels.iter().take(second + 2).skip(second.saturating_sub(1));
            let level = near.copied().max().unwrap_or(0);
            ranked.extend(signal.rank(level, *usual, p99).map(|rank| (rank, signal.text(node, level, *usual))));
        }
        ranked.sort_by_key(|(rank, _)| Reverse(*rank));
        let mut causes: Vec<String> = ranked.into_iter().map(|(_, text)| text).collect();
        if causes.is_empty() {
            causes.push("no cause found".to_owned());
        }
        spikes.push(Spike { second, p99, causes });
    }
    spikes
}

fn median<T: Ord + Copy + Default>(mut values: Vec<T>) -> T {
    values.sort_unstable();
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

fn serialize_micros<S: Serializer>(duration: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(micros(*duration))
}

fn parse_micros(seconds: &str) -> Option<u64> {
    Duration::try_from_secs_f64(seconds.parse::<f64>().ok()?).ok().map(micros)
}

/// Rounds to whole microseconds.
fn micros(duration: Duration) -> u64 {
    u64::try_from((duration.as_nanos() + 500) / 1_000).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the scrapes of nine seconds. `text` receives the number of the scrape, and 1 from the end of second 4 on.
    fn node(name: &str, text: impl Fn(u64, u64) -> String) -> NodeScrapes {
        let scrapes = (0..10).map(|second| Some(Scrape::parse(&text(second, u64::from(second > 4))))).collect();
        NodeScrapes { name: name.to_owned(), scrapes }
    }

    /// Returns the buckets of the log's syncs: 100 fast ones each second, and `slow` ones of up to 250 ms.
    fn syncs(second: u64, slow: u64) -> String {
        let (fast, all) = (100 * second, 100 * second + slow);
        let line = |(limit, count): (&str, u64)| format!("{LOG_SYNC}{{node=\"2\",le=\"{limit}\"}} {count}\n");
        [("0.002", fast), ("0.1", fast), ("0.25", all), ("0.5", all), ("+Inf", all)].map(line).concat()
    }

    /// Returns the causes of a spike of 200 ms in second 4.
    fn causes(nodes: &[NodeScrapes]) -> Vec<String> {
        let mut spikes = explain(&[10, 10, 10, 10, 200, 10, 10, 10, 10].map(Duration::from_millis), nodes);
        assert_eq!(spikes.len(), 1);
        spikes.remove(0).causes
    }

    #[test]
    fn only_seconds_over_five_times_the_median_are_spikes() {
        let spikes = explain(&[0, 0, 0, 0, 10, 10, 10, 50, 51].map(Duration::from_millis), &[]);
        let lines: Vec<String> = spikes.iter().map(ToString::to_string).collect();
        assert_eq!(lines, ["second 8, p99 51 ms: no cause found"]);
        assert!(explain(&[], &[]).is_empty());
    }

    #[test]
    fn slow_sync_is_reported_with_its_node_and_bucket() {
        let nodes = [node("44-1", |second, _| syncs(second, 0)), node("44-2", syncs)];
        assert_eq!(causes(&nodes), ["44-2: log sync took up to 250 ms"]);
    }

    #[test]
    fn slow_sync_is_found_although_the_next_scrape_failed() {
        let mut slow = node("44-2", syncs);
        slow.scrapes[5] = None;
        assert_eq!(causes(&[slow]), ["44-2: log sync took up to 250 ms"]);
    }

    #[test]
    fn constant_and_distant_signals_are_not_causes() {
        let steady = node("44-1", |second, _| {
            let (waited, term) = (Duration::from_millis(900 * second).as_secs_f64(), u64::from(second > 8));
            format!("{}{PRESSURE}{{resource=\"cpu\"}} {waited}\n{TERM} {term}\n", syncs(second, second))
        });
        assert_eq!(causes(&[steady]), ["no cause found"]);
    }

    #[test]
    fn causes_are_ranked_by_their_delay() {
        let all = node("44-1", |second, after| {
            let (ticks, stolen) = (200 * second, 80 * after);
            let waited = Duration::from_millis(100 * (second + after)).as_secs_f64();
            let machine =
                format!("{TICKS} {ticks}\n{STOLEN_TICKS} {stolen}\n{PRESSURE}{{resource=\"cpu\"}} {waited}\n");
            let own = format!("# HELP x\n{SNAPSHOT_INDEX} {after}\n{TERM} {after}\n{FAULTS} {}\n", 7 * after);
            format!("{machine}{own}{QUEUE}{{le=\"2048\"}} 0\n{QUEUE}{{le=\"4096\"}} {after}\n{}", syncs(second, after))
        });
        let expected = [
            "44-1: leader election",
            "44-1: log sync took up to 250 ms",
            "steal time 40 %",
            "CPU pressure 20 % (usually 10 %)",
            "44-1: more than 2048 entries waited for the journal",
            "44-1: snapshot",
            "44-1: 7 major page faults",
        ];
        assert_eq!(causes(&[all]), expected);
    }
}
