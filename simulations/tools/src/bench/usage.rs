//! CPU and memory use of each process during a measurement, which shows the bottleneck.

use std::time::{Duration, Instant};

use mpss_domain::ProvinceId;
use mpss_server::telemetry::ProcessUsage;
use serde::Serialize;

use super::processes::{Province, usage_of};
use super::proposer::millis;

/// The name of this process, which generates the load and runs the simulators.
const LOAD: &str = "load";

/// Resource usage at the start of a measurement.
pub(super) struct Usage {
    at: Instant,
    before: Vec<(String, ProcessUsage)>,
}

/// Resource usage of one process during a measurement.
#[derive(Debug, Clone, Serialize)]
pub(super) struct UsageDelta {
    pub(super) process: String,
    /// CPU use, in percent of one core.
    pub(super) cpu_percent: u64,
    pub(super) cpu_ms: u64,
    /// CPU time per purchase, in ns.
    pub(super) purchase_ns: u64,
    pub(super) resident_mib: u64,
}

impl UsageDelta {
    pub(super) fn is_node(&self) -> bool {
        self.process != LOAD
    }

    /// Returns the group of a node; `None` for the load generator.
    pub(super) fn group(&self) -> Option<ProvinceId> {
        self.process.split_once('-')?.0.parse().ok()
    }
}

impl Usage {
    /// Reads the usage of the running nodes of all groups, and of this process.
    pub(super) fn now(province: &Province) -> Self {
        let nodes = province.cluster.nodes().into_iter().filter(|node| node.is_running());
        let nodes = nodes.map(|node| (node.name().to_owned(), usage_of(&node)));
        let before = nodes.chain([(LOAD.to_owned(), ProcessUsage::of_self().unwrap_or_default())]).collect();
        Self { at: Instant::now(), before }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.at.elapsed()
    }

    /// Returns the resources used for this many purchases since this reading.
    pub(super) fn until_now(self, province: &Province, purchases: u64) -> Vec<UsageDelta> {
        let (wall, after) = (self.at.elapsed(), Self::now(province).before);
        let pairs = self.before.iter().zip(&after);
        pairs.map(|((name, before), (_, after))| used(name, (before, after), wall, purchases)).collect()
    }
}

/// Describes the CPU: its model, its number of cores and whether it has SHA instructions.
pub(super) fn processor() -> String {
    let text = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = text.lines().find_map(|line| line.strip_prefix("model name")?.split_once(':'));
    let has_sha = text.split_ascii_whitespace().any(|flag| matches!(flag, "sha_ni" | "sha2"));
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let sha = if has_sha { "with" } else { "without" };
    format!("{}, {cores} cores, {sha} SHA instructions", model.map_or("unknown", |(_, name)| name.trim()))
}

fn used(name: &str, (before, after): (&ProcessUsage, &ProcessUsage), wall: Duration, purchases: u64) -> UsageDelta {
    let cpu_ms = millis(after.cpu.saturating_sub(before.cpu));
    UsageDelta {
        process: name.to_owned(),
        cpu_percent: cpu_ms * 100 / millis(wall).max(1),
        cpu_ms,
        purchase_ns: cpu_ms * 1_000_000 / purchases.max(1),
        resident_mib: after.resident_bytes >> 20,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_busy_core_is_100_percent() {
        let usage = |ms, mib: u64| ProcessUsage {
            cpu: Duration::from_millis(ms),
            resident_bytes: mib << 20,
            ..ProcessUsage::default()
        };
        let used = used("44-1", (&usage(500, 10), &usage(2_500, 20)), Duration::from_secs(2), 10_000);
        assert_eq!((used.cpu_percent, used.purchase_ns, used.resident_mib), (100, 200_000, 20));
    }
}
