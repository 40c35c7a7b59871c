//! The simulated deployment: one machine for each replica of each province, which runs the production node and can be
//! crashed, paused, replaced and restarted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use mpss_api::Listener;
use mpss_cluster::scrub::DataKind;
use mpss_config::Settings;
use mpss_core::context::Context;
use mpss_core::external::{ExternalSystems, Rails};
use mpss_domain::{NumberPlan, ProvinceId, State, StateVersion};
use mpss_routing::HttpPeers;
use mpss_runtime::memory::{Crash, Device};
use mpss_runtime::{Env, NodeName, Random};
use mpss_server::node::Node;
use mpss_steps::Interceptor;
use parking_lot::Mutex;
use tokio::sync::oneshot;

pub(crate) use self::backups::RestoredGroup;
use crate::access;
use crate::external::ocs::OcsConnection;
use crate::external::{Recorder, SimRails, SimSmsc, SimSps};
use crate::oracle::{Monitor, Observation, Oracles, PropertyFactory, ReplicaTraffic};
use crate::tally::Tally;
use crate::world::{Calendar, Exchanges, Network, SeededRandom, SimClock, SimSpawner, Trace};

mod backups;
mod copies;
mod disks;
mod isag;
mod settings;
#[cfg(test)]
mod tests;

pub(crate) use disks::{Disks, LOG, SNAPSHOT_HEAD_BYTES, SNAPSHOTS, unsynced_bytes};

/// Code of the province that sends SMS through the HTTP gateway, so that a run covers both transports. All others use SMPP.
const HTTP_SMS_PROVINCE: u8 = 11;

/// Size of the simulated country.
#[derive(Debug, Clone)]
pub struct CountryPlan {
    /// The provinces; the national platform (`00`) is one of them.
    pub provinces: Vec<ProvinceId>,
    /// Replicas per province.
    pub replicas: u64,
    /// Provinces that undergo a rolling upgrade.
    pub upgraded: BTreeSet<ProvinceId>,
    /// Provinces whose virtual accounts the UPP holds.
    pub upp_accounts: BTreeSet<ProvinceId>,
    /// The provinces whose phone bills the OCS charges.
    pub ocs: BTreeSet<ProvinceId>,
    /// Time after which completed rows are evicted, in ms; 0 disables eviction.
    pub hot_ms: u64,
    /// Whether the nodes accept voice calls and inbound SMS, which only steps and members of companies send.
    pub has_phones: bool,
    /// Whether steps can hold, drop and duplicate the messages of the nodes.
    pub is_intercepted: bool,
    /// Whether each node writes a backup, which only a restore needs.
    pub has_backups: bool,
    /// Whether wallets move to the UPP during the run.
    pub has_migrations: bool,
    /// Whether to record the data for a report.
    pub recorded: bool,
    /// Whether to print events as they occur.
    pub echo: bool,
}

/// Status of a machine's process.
enum Process {
    Off,
    Starting {
        spawner: SimSpawner,
        /// Aborts the start.
        stop: oneshot::Sender<()>,
    },
    On {
        node: Box<Node>,
        spawner: SimSpawner,
    },
    /// Shutting down cleanly.
    Stopping(SimSpawner),
}

/// One replica's machine. The disk outlives the process.
struct Machine {
    province: ProvinceId,
    /// The replica id; increases when the machine is replaced.
    number: u64,
    /// `true` for an initial member of the group.
    is_initial_member: bool,
    device: Device,
    /// The storage of its backup.
    backup: Device,
    /// Highest state version of the installed binary, which runs from the next start.
    installed_version: StateVersion,
    /// Highest state version of the binary that was started last.
    running_version: StateVersion,
    clock: SimClock,
    process: Process,
    starts: u64,
    /// Incremented whenever the process exits.
    generation: u64,
    /// Extra latency of each sync, in milliseconds.
    slow_sync_ms: Arc<Mutex<(u64, u64)>>,
}

impl Machine {
    /// Creates a stopped initial member with an empty disk.
    fn initial(province: ProvinceId, number: u64, clock: SimClock) -> Self {
        Self {
            province,
            number,
            is_initial_member: true,
            device: Device::default(),
            backup: Device::default(),
            installed_version: StateVersion::CURRENT,
            running_version: StateVersion::CURRENT,
            clock,
            process: Process::Off,
            starts: 0,
            generation: 0,
            slow_sync_ms: Arc::default(),
        }
    }
}

/// An error from starting a process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StartError {
    /// The process crashed while starting, or was already running.
    Aborted,
    /// The node refused to start, for this reason.
    Refused(String),
}

/// The result of crashing a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessExit {
    /// `true` if it considered itself the leader.
    pub was_leader: bool,
    /// Bytes that were not synced.
    pub unsynced: u64,
    /// Number of this exit, counted for each machine.
    pub generation: u64,
}

/// The country. Cheap to clone.
#[derive(Clone)]
pub struct Country {
    parts: Arc<Parts>,
}

struct Parts {
    plan: CountryPlan,
    clock: SimClock,
    calendar: Calendar,
    random: Arc<SeededRandom>,
    network: Network,
    sps: Arc<SimSps>,
    smsc: Arc<SimSmsc>,
    rails: Arc<SimRails>,
    trace: Trace,
    tally: Tally,
    oracles: Oracles,
    exchanges: Exchanges,
    interceptor: Interceptor,
    disks: Disks,
    machines: Mutex<BTreeMap<String, Machine>>,
    /// Parsed configuration files, by their text. Parsing is a quarter of the cost of starting a node.
    settings: Mutex<BTreeMap<String, Settings>>,
}

/// Returns the name of a machine, such as `44-1`.
#[must_use]
pub fn name_of(province: ProvinceId, position: u64) -> String {
    format!("{province}-{position}")
}

/// Returns the province in a machine's name.
pub(crate) fn province_of(machine: &str) -> Option<ProvinceId> {
    machine.split('-').next()?.parse().ok()
}

impl Country {
    /// Creates a country whose machines are stopped. Must be called inside the run's runtime.
    #[must_use]
    pub(crate) fn new(plan: CountryPlan, random: Arc<SeededRandom>, properties: PropertyFactory) -> Self {
        let clock = SimClock::new();
        let trace = Trace::new(clock.clone(), plan.echo, plan.recorded);
        let tally = Tally::new();
        let calendar = Calendar::new(&clock, &plan.provinces);
        let oracles = Oracles::new(clock.clone(), calendar.clone(), trace.clone(), &tally, plan.hot_ms > 0, properties);
        let exchanges = Exchanges::new(plan.recorded);
        let disks = Disks::default();
        let listener = Arc::new(ReplicaTraffic { oracles: oracles.clone(), disks: disks.clone() });
        let network = Network::new(clock.clone(), random.named("network"), trace.clone(), exchanges.clone(), listener);
        let monitor = Monitor(Some(oracles.clone()));
        let sps = SimSps::new(clock.clone(), random.named("sps"), monitor.clone(), exchanges.clone());
        let smsc = SimSmsc::new(random.named("smsc"), monitor);
        let rails = SimRails::new(&random.named("rails"), trace.clone(), &calendar.external());
        let parts = Parts {
            plan,
            clock,
            calendar,
            random,
            network,
            sps,
            smsc,
            rails,
            trace,
            tally,
            oracles,
            exchanges,
            interceptor: Interceptor::default(),
            disks,
            machines: Mutex::new(BTreeMap::new()),
            settings: Mutex::default(),
        };
        let country = Self { parts: Arc::new(parts) };
        for province in country.plan().provinces.clone() {
            for position in 1..=country.plan().replicas {
                let name = name_of(province, position);
                let machine = Machine::initial(province, position, country.clock().for_other_machine());
                country.configure_disk(&name, &machine);
                country.parts.machines.lock().insert(name, machine);
            }
        }
        country
    }

    /// Installs the latency model and the write observer on a machine's disk.
    fn configure_disk(&self, name: &str, machine: &Machine) {
        let random = self.random().named(&format!("disk {name} {}", machine.number));
        if self.plan().hot_ms > 0 {
            // Otherwise a crash loses the journal's index, to exercise rebuilding it.
            machine.device.set_store_substitute();
        }
        machine.device.set_latency(disks::sync_latency(self.clock(), random, machine.slow_sync_ms.clone()));
        let disks = self.parts.disks.clone();
        let oracles = self.parts.oracles.clone();
        let name = name.to_owned();
        let province = machine.province;
        machine.device.set_observer(Arc::new(move |dir, file, bytes| {
            let entries = disks.on_write(&name, dir, file, bytes);
            if !entries.is_empty() {
                oracles.observe(&Observation::Durable { province, entries: &entries });
            }
        }));
    }

    /// Returns the plan.
    #[must_use]
    pub fn plan(&self) -> &CountryPlan {
        &self.parts.plan
    }

    /// Returns the clock without skew.
    #[must_use]
    pub fn clock(&self) -> &SimClock {
        &self.parts.clock
    }

    /// Returns the business clocks.
    #[must_use]
    pub fn calendar(&self) -> &Calendar {
        &self.parts.calendar
    }

    /// Returns the run's source of randomness.
    #[must_use]
    pub fn random(&self) -> &Arc<SeededRandom> {
        &self.parts.random
    }

    /// The network.
    #[must_use]
    pub fn network(&self) -> &Network {
        &self.parts.network
    }

    /// Service providers.
    #[must_use]
    pub fn sps(&self) -> &Arc<SimSps> {
        &self.parts.sps
    }

    /// The SMSC.
    #[must_use]
    pub fn smsc(&self) -> &Arc<SimSmsc> {
        &self.parts.smsc
    }

    /// Simulated external systems that hold subscribers' money.
    #[must_use]
    pub fn rails(&self) -> &Arc<SimRails> {
        &self.parts.rails
    }

    /// The event trace.
    #[must_use]
    pub fn trace(&self) -> &Trace {
        &self.parts.trace
    }

    /// Event counters.
    #[must_use]
    pub fn tally(&self) -> &Tally {
        &self.parts.tally
    }

    /// The invariants being checked.
    #[must_use]
    pub fn oracles(&self) -> &Oracles {
        &self.parts.oracles
    }

    /// Messages between parties, when they are recorded.
    #[must_use]
    pub fn exchanges(&self) -> &Exchanges {
        &self.parts.exchanges
    }

    /// Returns the interceptor of the nodes' messages.
    pub(crate) fn interceptor(&self) -> &Interceptor {
        &self.parts.interceptor
    }

    /// Returns the recorder of the messages that `host` sends.
    pub(crate) fn recorder(&self, host: &str) -> Recorder {
        Recorder::new(self.exchanges().clone(), self.clock().clone(), host)
    }

    /// Returns the names of all machines except clones.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        self.parts.machines.lock().keys().filter(|name| !copies::is_copy(name)).cloned().collect()
    }

    /// Machines of one province.
    #[must_use]
    pub fn names_of(&self, province: ProvinceId) -> Vec<String> {
        (1..=self.plan().replicas).map(|position| name_of(province, position)).collect()
    }

    /// Returns `true` if the machine's process is running.
    #[must_use]
    pub fn is_running(&self, name: &str) -> bool {
        matches!(self.parts.machines.lock()[name].process, Process::On { .. })
    }

    /// Returns `true` if the machine's process is neither running, starting nor stopping.
    #[must_use]
    pub fn is_off(&self, name: &str) -> bool {
        matches!(self.parts.machines.lock()[name].process, Process::Off)
    }

    /// Returns the context of the node on a machine, if it is running.
    #[must_use]
    pub fn context(&self, name: &str) -> Option<Context> {
        match &self.parts.machines.lock()[name].process {
            Process::On { node, .. } => Some(node.context().clone()),
            _ => None,
        }
    }

    /// A machine's disk.
    #[must_use]
    pub fn device(&self, name: &str) -> Device {
        self.parts.machines.lock()[name].device.clone()
    }

    /// A machine's clock.
    #[must_use]
    pub fn clock_of(&self, name: &str) -> SimClock {
        self.parts.machines.lock()[name].clock.clone()
    }

    /// The number of the replica on a machine.
    #[must_use]
    pub fn number_of(&self, name: &str) -> u64 {
        self.parts.machines.lock()[name].number
    }

    /// Sets the minimum and maximum extra latency of each sync on a machine, in ms.
    pub fn slow_disk(&self, name: &str, ms: (u64, u64)) {
        *self.parts.machines.lock()[name].slow_sync_ms.lock() = ms;
    }

    /// Reads the state of one replica, or returns `None` if it is not running. During the final check, the state
    /// includes evicted rows.
    pub fn read<R>(&self, name: &str, inspect: impl FnOnce(&State) -> R) -> Option<R> {
        let context = self.context(name)?;
        Some(match self.oracles().final_shadow(context.province) {
            Some(twin) => inspect(&twin),
            None => context.replica.read(inspect),
        })
    }

    /// Returns the machine that claims to lead a province in the highest term.
    #[must_use]
    pub fn leader(&self, province: ProvinceId) -> Option<String> {
        let term = |name: &String| {
            let watch = self.context(name)?.replica.watch();
            let status = watch.borrow();
            (status.leader == Some(status.node)).then_some(status.term)
        };
        let leaders = self.names_of(province).into_iter().filter_map(|name| Some((term(&name)?, name)));
        leaders.max().map(|(_, name)| name)
    }

    /// Pauses or resumes the process of a machine.
    pub fn set_paused(&self, name: &str, held: bool) {
        let machines = self.parts.machines.lock();
        // A paused process that is stopping exits once it is resumed.
        if let Process::On { spawner, .. } | Process::Stopping(spawner) = &machines[name].process {
            let gate = spawner.gate().clone();
            drop(machines);
            if held { gate.pause() } else { gate.resume() }
        }
    }

    /// Returns `true` if the process of a machine is paused.
    #[must_use]
    pub fn is_paused(&self, name: &str) -> bool {
        match &self.parts.machines.lock()[name].process {
            Process::On { spawner, .. } => spawner.gate().is_paused(),
            _ => false,
        }
    }

    /// Starts the process of a machine.
    ///
    /// # Errors
    /// Returns an error if the process is not stopped, crashes while starting, or refuses to start.
    pub async fn start(&self, name: &str) -> Result<(), StartError> {
        let (settings, env, external, spawner, stopped) = {
            let mut machines = self.parts.machines.lock();
            let machine = machines.get_mut(name).expect("the machine exists");
            if !matches!(machine.process, Process::Off) {
                return Err(StartError::Aborted);
            }
            let spawner = SimSpawner::default();
            let random = self.random().named(&format!("{name} {}", machine.starts));
            machine.starts += 1;
            machine.running_version = machine.installed_version;
            let clock = self.calendar().on(machine.province, machine.clock.paused_by(spawner.gate()));
            self.network().certify(name, NodeName { province: machine.province.code(), number: machine.number });
            self.parts.disks.read(name, &machine.device);
            let env = Env::new(
                clock.clone(),
                random as Arc<dyn Random>,
                Arc::new(spawner.clone()),
                machine.device.open(),
                self.network().transport(&format!("{name}:82"), spawner.clone()),
            );
            let provinces = self.plan().provinces.iter().filter(|other| **other != machine.province);
            let urls = provinces.map(|other| (*other, settings::urls(self, *other))).collect();
            let link = self.network().link(name);
            let recorder = self.recorder(name);
            let uses_smpp = machine.province.code() != HTTP_SMS_PROVINCE;
            let has_ocs = self.plan().ocs.contains(&machine.province);
            let ocs = has_ocs.then(|| OcsConnection::rail(self.rails(), name, self.tally(), &spawner, clock.clone()));
            let mut external = ExternalSystems {
                certificates: None,
                partner_tls: Default::default(),
                peers: Arc::new(HttpPeers::over(link.clone(), clock, urls)),
                nodes: link,
                sms: Some(recorder.wrap(self.smsc().clone())),
                smsc: uses_smpp.then(|| self.smsc().smpp(machine.province, recorder.clone())),
                sps: self.sps().gateway(name),
                rails: Rails { ocs, ..self.rails().for_process(machine.province, &spawner, &recorder) },
                observer: Some(self.oracles().observer(name, machine.province)),
            };
            if self.plan().is_intercepted {
                self.interceptor().install(&mut external, machine.province, &env);
            }
            let (stop, stopped) = oneshot::channel();
            let settings = settings::of(self, name, machine);
            machine.process = Process::Starting { spawner: spawner.clone(), stop };
            (settings, env, external, spawner, stopped)
        };
        let started = tokio::select! {
            biased;
            _ = stopped => return Err(StartError::Aborted),
            started = Box::pin(Node::start_without_sockets(settings, env, external)) => started,
        };
        match started {
            Ok((node, services)) => {
                let routers = [(Listener::Public, services.public), (Listener::Forwarded, services.peer)];
                for (listener, router) in routers.into_iter().chain(services.restricted) {
                    self.network().listen_http(&format!("{name}:{}", access::port(listener)), spawner.clone(), router);
                }
                if self.plan().has_backups {
                    self.start_backup(name, node.context());
                }
                self.set(name, Process::On { node: Box::new(node), spawner });
                self.serve_isag(name);
                Ok(())
            }
            Err(error) => {
                self.network().close_listeners(name);
                spawner.kill();
                self.device(name).crash(Crash::Kept);
                self.set(name, Process::Off);
                Err(StartError::Refused(error_chain(&error)))
            }
        }
    }

    fn set(&self, name: &str, process: Process) {
        self.parts.machines.lock().get_mut(name).expect("the machine exists").process = process;
    }

    /// Crashes the process of a machine; `crash` decides whether unsynced bytes are lost, kept or torn. Returns `None`
    /// if there is no process.
    pub fn crash(&self, name: &str, crash: Crash) -> Option<ProcessExit> {
        let was_leader = province_of(name).and_then(|province| self.leader(province)).as_deref() == Some(name);
        let (process, device, generation) = {
            let mut machines = self.parts.machines.lock();
            let machine = machines.get_mut(name).expect("the machine exists");
            if matches!(machine.process, Process::Off) {
                return None;
            }
            machine.generation += 1;
            (std::mem::replace(&mut machine.process, Process::Off), machine.device.clone(), machine.generation)
        };
        let unsynced = unsynced_bytes(&device);
        if let Some(province) = province_of(name).filter(|_| crash != Crash::Kept && device.unsynced_bytes_in(LOG) > 0)
        {
            // An interrupted write can leave a bad copy of the vote, or a log record with one wrong bit.
            self.oracles().expect_repairs(province, &[DataKind::Log, DataKind::Metadata]);
        }
        self.network().close_listeners(name);
        match process {
            Process::Off => {}
            Process::Starting { spawner, stop } => {
                // Makes the pending `start` return.
                let _ = stop.send(());
                spawner.kill();
            }
            Process::On { node, spawner } => {
                node.kill();
                spawner.kill();
            }
            Process::Stopping(spawner) => spawner.kill(),
        }
        device.crash(crash);
        self.oracles().observe(&Observation::Crashed { machine: name, was_leader, unsynced });
        Some(ProcessExit { was_leader, unsynced, generation })
    }

    /// Shuts the process of a machine down cleanly. Returns `false` if it was not running or crashed meanwhile.
    pub async fn stop(&self, name: &str) -> bool {
        let (node, spawner, generation) = {
            let mut machines = self.parts.machines.lock();
            let machine = machines.get_mut(name).expect("the machine exists");
            match std::mem::replace(&mut machine.process, Process::Off) {
                Process::On { node, spawner } => {
                    machine.process = Process::Stopping(spawner.clone());
                    (node, spawner, machine.generation)
                }
                other => {
                    machine.process = other;
                    return false;
                }
            }
        };
        node.shutdown().await;
        let mut machines = self.parts.machines.lock();
        let machine = machines.get_mut(name).expect("the machine exists");
        if machine.generation != generation {
            return false;
        }
        machine.generation += 1;
        machine.process = Process::Off;
        let device = machine.device.clone();
        drop(machines);
        self.network().close_listeners(name);
        spawner.kill();
        device.crash(Crash::Kept);
        self.oracles().observe(&Observation::Stopped { machine: name });
        true
    }

    /// Replaces a stopped machine by one with an empty disk and an unused replica id, and returns that id.
    pub fn replace(&self, name: &str) -> u64 {
        let mut machines = self.parts.machines.lock();
        let province = machines[name].province;
        let highest = machines.values().filter(|other| other.province == province).map(|other| other.number).max();
        let machine = machines.get_mut(name).expect("the machine exists");
        machine.number = highest.unwrap_or_default() + 1;
        machine.is_initial_member = false;
        machine.device = Device::default();
        machine.backup = Device::default();
        machine.installed_version = self.target_version(machine.province);
        machine.clock = self.parts.clock.for_other_machine();
        machine.generation += 1;
        self.configure_disk(name, machine);
        machine.number
    }

    /// Returns `true` if the machine's disk is not slowed down.
    #[must_use]
    pub fn has_normal_disk(&self, name: &str) -> bool {
        *self.parts.machines.lock()[name].slow_sync_ms.lock() == (0, 0)
    }

    /// Installs the newest binary on a machine, for its next start.
    pub fn install_newest_binary(&self, name: &str) {
        self.parts.machines.lock().get_mut(name).expect("the machine exists").installed_version = StateVersion::NEWEST;
    }

    /// Returns `true` if the machine's installed binary supports its province's target version.
    #[must_use]
    pub fn has_newest_binary(&self, name: &str) -> bool {
        let machines = self.parts.machines.lock();
        machines[name].installed_version == self.target_version(machines[name].province)
    }

    /// The state version that a province reaches by the end of the run: the test-only one if the scenario upgrades it.
    #[must_use]
    pub fn target_version(&self, province: ProvinceId) -> StateVersion {
        if self.plan().upgraded.contains(&province) { StateVersion::TEST } else { StateVersion::CURRENT }
    }

    /// Returns `true` if a machine runs an older binary than the installed one.
    #[must_use]
    pub fn runs_older_binary(&self, name: &str) -> bool {
        let machine = &self.parts.machines.lock()[name];
        !matches!(machine.process, Process::Off) && machine.running_version < machine.installed_version
    }

    /// Number of a machine's last exit.
    #[must_use]
    pub fn generation(&self, name: &str) -> u64 {
        self.parts.machines.lock()[name].generation
    }

    /// Returns the fatal error of a running node, if it has one.
    #[must_use]
    pub fn fatal(&self, name: &str) -> Option<String> {
        match &self.parts.machines.lock()[name].process {
            Process::On { node, .. } => node.fatal(),
            _ => None,
        }
    }
}

impl std::fmt::Debug for Country {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Country").field("plan", &self.parts.plan).finish_non_exhaustive()
    }
}

/// The national number plan.
#[must_use]
pub fn number_plan() -> NumberPlan {
    mpss_routing::national_plan()
}

fn error_chain(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {}", error_chain(source)),
        None => error.to_string(),
    }
}
