//! Network and machine faults. Fault phases (storms) alternate with fault-free phases.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_runtime::Random as _;
use mpss_runtime::memory::Crash;
use turmoil::Sim;

use super::context::RunContext;
use super::machine::Machine;
use super::misbehaving_clients;

/// Length of a storm, and of a storm plus the following fault-free phase.
const STORM: Duration = Duration::from_secs(10);
const CYCLE: Duration = Duration::from_secs(30);
/// Maximum message latency outside storms, and its possible values in storms, in ms.
const LATENCY_MAX_MS: u64 = 10;
const STORM_LATENCIES_MAX_MS: &[u64] = &[10, 40, 150, 400];
/// Possible rates of broken connections in a storm, per million.
const BREAK_RATES: &[u32] = &[0, 100_000, 400_000];
/// Timeout of a graceful shutdown.
const STOP_MAX: Duration = Duration::from_secs(30);

/// Probability of each fault per poll (every 250 ms of a storm), in parts per million.
const CRASH: u32 = 40_000;
const STOP: u32 = 25_000;
const PARTITION: u32 = 60_000;
const ONE_WAY: u32 = 40_000;
const HOLD: u32 = 60_000;
const STALL: u32 = 40_000;
const LINK_CONDITIONS: u32 = 150_000;

/// A scheduled end of a fault.
enum Recovery {
    /// Restarts a process.
    Start(usize),
    /// Checks whether a graceful shutdown has completed.
    Stopped(usize, Duration),
    /// Heals a partition.
    Repair(String, String),
    RepairOneWay(String, String),
    Release(String, String),
}

/// Injects faults and heals them.
pub struct Faults {
    context: RunContext,
    machines: Vec<Machine>,
    hosts: Vec<String>,
    pending: Vec<(Duration, Recovery)>,
    separated: BTreeSet<(String, String)>,
    polls: u64,
}

impl Faults {
    /// Creates an injector for the machines and the links among them and the `callers` hosts.
    #[must_use]
    pub fn new(context: RunContext, machines: Vec<Machine>, callers: &[String]) -> Self {
        let hosts = machines.iter().map(|machine| machine.name.clone()).chain(callers.iter().cloned()).collect();
        Self { context, machines, hosts, pending: Vec::new(), separated: BTreeSet::new(), polls: 0 }
    }

    /// Heals the faults that are due.
    pub fn heal_due(&mut self, sim: &mut Sim<'_>) {
        let now = sim.elapsed();
        let (due, rest): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.pending).into_iter().partition(|(at, _)| *at <= now);
        self.pending = rest;
        for (_, what) in due {
            self.end(sim, what);
        }
    }

    /// Returns `true` if no fault is active.
    #[must_use]
    pub fn are_healed(&self) -> bool {
        self.pending.is_empty()
    }

    /// Draws and injects the faults of one poll.
    pub fn poll(&mut self, sim: &mut Sim<'_>, since_begin: Duration) {
        let stormy = since_begin.as_millis() % CYCLE.as_millis() < STORM.as_millis();
        if self.context.stormy() && !stormy {
            self.end_storm(sim);
        }
        self.context.set_stormy(stormy);
        self.polls += 1;
        if !stormy {
            return;
        }
        let now = sim.elapsed();
        let random = self.context.random.named(&format!("faults {}", self.polls));
        let machine = usize::try_from(random.below(self.machines.len() as u64)).unwrap_or(0);
        if random.chance(CRASH) {
            self.crash(sim, machine, Duration::from_millis(random.between(200, 4_000)));
        }
        if random.chance(STOP) && self.machines[machine].is_up() {
            self.record_fault(now, "graceful shutdowns", &self.machines[machine].name.clone(), STORM);
            self.machines[machine].stop();
            self.pending.push((now, Recovery::Stopped(machine, now + STOP_MAX)));
        }
        let (one, other) = (random.pick(&self.hosts).clone(), random.pick(&self.hosts).clone());
        let until = now + Duration::from_millis(random.between(200, 4_000));
        let pair = (one.clone().min(other.clone()), one.clone().max(other.clone()));
        if one != other && !self.separated.contains(&pair) {
            let target = format!("{one} and {other}");
            if random.chance(PARTITION) {
                self.record_fault(now, "partitions", &target, until - now);
                sim.partition(one.as_str(), other.as_str());
                self.pending.push((until, Recovery::Repair(one, other)));
                self.separated.insert(pair);
            } else if random.chance(ONE_WAY) {
                self.record_fault(now, "one-way partitions", &target, until - now);
                sim.partition_oneway(one.as_str(), other.as_str());
                self.pending.push((until, Recovery::RepairOneWay(one, other)));
                self.separated.insert(pair);
            } else if random.chance(HOLD) {
                self.record_fault(now, "messages held and released", &target, until - now);
                sim.hold(one.as_str(), other.as_str());
                self.pending.push((until, Recovery::Release(one, other)));
                self.separated.insert(pair);
            }
        }
        if random.chance(STALL) {
            let until = now + Duration::from_millis(random.between(300, 5_000));
            self.record_fault(now, "disk stalls", &self.machines[machine].name.clone(), until - now);
            self.machines[machine].stall(until);
        }
        if random.chance(LINK_CONDITIONS) {
            let latency = *random.pick(STORM_LATENCIES_MAX_MS);
            let breaks = *random.pick(BREAK_RATES);
            let what = format!("latency up to {latency} ms, {breaks} per million connections break");
            self.record_fault(now, "link condition changes", &what, STORM);
            sim.set_max_message_latency(Duration::from_millis(latency));
            self.context.set_breaks(breaks);
        }
    }

    /// Ends a storm. Active faults still last their full duration.
    pub fn end_storm(&mut self, sim: &Sim<'_>) {
        sim.set_max_message_latency(Duration::from_millis(LATENCY_MAX_MS));
        self.context.set_breaks(0);
        self.context.set_stormy(false);
        // Connections opened during the storm may still break.
        self.context.record_fault(sim.elapsed());
        self.context.log(sim.elapsed(), "the fault phase has ended");
    }

    /// Fixes the latency between `host` and the machines, so that misbehaving clients can check exact timeouts.
    pub fn fix_latency(&self, sim: &Sim<'_>, host: &str) {
        for machine in &self.machines {
            sim.set_link_latency(host, machine.name.as_str(), misbehaving_clients::LATENCY);
        }
    }

    fn record_fault(&self, now: Duration, what: &'static str, target: &str, duration: Duration) {
        self.context.count(what);
        self.context.record_fault(now + duration);
        self.context.log(now, &format!("{what}: {target}, {} ms", duration.as_millis()));
    }

    fn crash(&mut self, sim: &mut Sim<'_>, at: usize, downtime: Duration) {
        let machine = self.machines[at].clone();
        if !machine.is_up() {
            return;
        }
        let random = self.context.random.named(&format!("crash {}", self.polls));
        let torn = Crash::Torn(usize::try_from(random.below(4_096)).unwrap_or(0));
        let crash = *random.pick(&[Crash::Lost, Crash::Kept, torn]);
        if machine.load().is_some_and(|held| held.requests != [0; 3]) {
            self.context.count("crashes with requests in flight");
        }
        self.record_fault(sim.elapsed(), "crashes", &format!("{} {crash:?}", machine.name), downtime);
        machine.mark_exited();
        sim.crash(machine.name.as_str());
        machine.device.crash(crash);
        // The crash ends a graceful shutdown in progress.
        self.pending.retain(|(_, what)| !matches!(what, Recovery::Stopped(stopped, _) if *stopped == at));
        self.pending.push((sim.elapsed() + downtime, Recovery::Start(at)));
    }

    fn end(&mut self, sim: &mut Sim<'_>, what: Recovery) {
        match what {
            Recovery::Start(at) => sim.bounce(self.machines[at].name.as_str()),
            Recovery::Stopped(at, until) => {
                let machine = &self.machines[at];
                let now = sim.elapsed();
                self.context.record_fault(now);
                if !machine.is_up() && !sim.is_host_running(machine.name.as_str()) {
                    self.pending.push((now + Duration::from_millis(200), Recovery::Start(at)));
                } else if now > until {
                    self.context.violated("listeners close", format!("{} does not stop", machine.name));
                } else {
                    self.pending.push((now + Duration::from_millis(50), Recovery::Stopped(at, until)));
                }
            }
            Recovery::Repair(one, other) => {
                sim.repair(one.as_str(), other.as_str());
                self.reunite(one, other);
            }
            Recovery::RepairOneWay(one, other) => {
                sim.repair_oneway(one.as_str(), other.as_str());
                self.reunite(one, other);
            }
            Recovery::Release(one, other) => {
                sim.release(one.as_str(), other.as_str());
                self.reunite(one, other);
            }
        }
    }

    fn reunite(&mut self, one: String, other: String) {
        let pair = (one.clone().min(other.clone()), one.max(other));
        self.separated.remove(&pair);
    }
}

impl std::fmt::Debug for Faults {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Faults").field("polls", &self.polls).finish_non_exhaustive()
    }
}
