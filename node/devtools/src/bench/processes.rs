//! The processes of the bench: three replicas and two simulators, all of them this same program,
//! ended with the bench whatever happens to it.

use std::ffi::OsStr;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use mpss_api::development;
use mpss_api_types::Client;
use mpss_domain::ProvinceId;
use mpss_node::telemetry::ProcessUsage;
use serde_json::Value;

use crate::command_line::Failure;
use crate::demo::place::{Map, Place};

/// Timeout for a process to become ready.
const READY_MAX: Duration = Duration::from_secs(120);
/// Timeout for a clean shutdown.
const STOP_MAX: Duration = Duration::from_secs(30);
/// Loading a million accounts is one request.
const PATIENCE: Duration = Duration::from_secs(3_600);
const LOOK_PAUSE: Duration = Duration::from_millis(10);
const LOOK_MAX: Duration = Duration::from_secs(3);

/// The province that is measured.
const PROVINCE: u8 = 44;
/// The home of visitors.
const NEIGHBOUR: u8 = 51;
/// Settings of the bench's nodes that differ from the defaults: one caller makes all requests.
const SETTINGS: [&str; 2] = ["door.subscriber_requests_per_second = 0", "telemetry.log = \"warn\""];

/// Kind of the links between replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Links {
    Tls,
    Clear,
}

/// How a province is started.
#[derive(Debug, Clone, Copy)]
struct Setup<'a> {
    links: Links,
    codes: &'a [u8],
    replicas: u64,
    /// The command that its nodes run inside of.
    under: &'a [String],
    settings: &'a [&'a str],
}

const USUAL: Setup<'static> = Setup { links: Links::Tls, codes: &[PROVINCE], replicas: 3, under: &[], settings: &[] };

/// A process of this program.
pub(super) struct Process {
    name: String,
    child: Child,
}

impl Process {
    /// Starts this program, inside of the command `under` when there is one.
    fn start(name: &str, under: &[String], arguments: &[&str], folder: &Path) -> Result<Self, Failure> {
        let failed = |error: std::io::Error| Failure::start(format!("{name}: {error}"));
        let program = std::env::current_exe().map_err(failed)?;
        let log = File::options().create(true).append(true).open(folder.join(format!("{name}.log"))).map_err(failed)?;
        let mut words = under.iter().map(OsStr::new).chain([program.as_os_str()]);
        let child = Command::new(words.next().expect("the program is one"))
            .args(words)
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .map_err(failed)?;
        Ok(Self { name: name.to_owned(), child })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    pub(super) fn usage(&self) -> ProcessUsage {
        ProcessUsage::of(self.child.id()).unwrap_or_default()
    }

    /// Exit status, if the process has ended.
    fn ended(&mut self) -> Option<String> {
        let status = self.child.try_wait().ok().flatten()?;
        Some(format!("{} has ended: {status}", self.name))
    }

    /// Ends it cleanly.
    fn stop(&mut self) -> Result<(), Failure> {
        let pid = i32::try_from(self.child.id()).ok().and_then(rustix::process::Pid::from_raw);
        if let Some(pid) = pid {
            // An error means it has ended already, which is what is wanted.
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
        }
        let give_up = Instant::now() + STOP_MAX;
        while Instant::now() < give_up {
            if self.ended().is_some() {
                return Ok(());
            }
            std::thread::sleep(LOOK_PAUSE);
        }
        Err(Failure::check(format!("{} did not end within {} s of SIGTERM", self.name, STOP_MAX.as_secs())))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// One node of the province that is measured.
pub(super) struct NodeProcess {
    pub(super) place: Place,
    pub(super) process: Process,
    /// Its measuring endpoint.
    pub(super) bench_url: String,
    /// From its start until it took requests.
    pub(super) started_in: Duration,
}

/// A province of three processes, and the simulators beside it.
pub(super) struct Province {
    folder: PathBuf,
    pub(super) map: Map,
    pub(super) nodes: Vec<NodeProcess>,
    pub(super) simulators: Vec<Process>,
    pub(super) caller: Client,
}

impl Province {
    /// Starts everything in `folder` and waits until it takes requests.
    pub(super) async fn start(folder: &Path) -> Result<Self, Failure> {
        Self::start_all(folder, USUAL).await
    }

    /// The same, of so many replicas.
    pub(super) async fn start_of(folder: &Path, replicas: u64) -> Result<Self, Failure> {
        Self::start_all(folder, Setup { replicas, ..USUAL }).await
    }

    /// One replica alone with these settings, inside of the command `under`.
    pub(super) async fn start_alone(folder: &Path, under: &[String], settings: &[&str]) -> Result<Self, Failure> {
        Self::start_all(folder, Setup { replicas: 1, under, settings, ..USUAL }).await
    }

    /// This province, and a connected one whose subscribers visit it.
    pub(super) async fn start_with_neighbour(folder: &Path, links: Links) -> Result<(Self, Self), Failure> {
        let mut here = Self::start_all(folder, Setup { links, codes: &[PROVINCE, NEIGHBOUR], ..USUAL }).await?;
        let nodes = here.nodes.extract_if(.., |node| node.place.province == NEIGHBOUR).collect();
        let (folder, map, caller) = (folder.to_owned(), here.map.clone(), here.caller.clone());
        Ok((here, Self { folder, map, nodes, simulators: Vec::new(), caller }))
    }

    async fn start_all(folder: &Path, setup: Setup<'_>) -> Result<Self, Failure> {
        let Setup { links, codes, replicas, under, settings } = setup;
        std::fs::create_dir_all(folder).map_err(|error| Failure::start(format!("{}: {error}", folder.display())))?;
        let provinces: Vec<_> = codes.iter().copied().filter_map(ProvinceId::new).collect();
        let mut map = Map::open(folder, &provinces)?;
        map.places.retain(|place| place.number <= replicas);
        let simulators = [("sp", map.sp), ("sms", map.sms)].map(|(name, address)| {
            Process::start(name, &[], &["simulate", name, "--listen", &address.to_string()], folder)
        });
        let [sp, sms] = simulators;
        let mut started = Self {
            folder: folder.to_owned(),
            map,
            nodes: Vec::new(),
            simulators: vec![sp?, sms?],
            caller: development::client(format!("bench-{}", std::process::id())).with_attempt_timeout(PATIENCE),
        };
        crate::demo::certificates::issue(folder, &started.map)?;
        let seal = format!("seal.keys.1 = \"{}\"", crate::demo::place::pepper());
        let mut settings = [&SETTINGS[..], &[&seal], settings].concat();
        if links == Links::Clear {
            settings.push(crate::demo::place::NO_TLS);
        }
        let places = started.map.places.clone();
        let mut starting = Vec::new();
        for place in places {
            started.map.write_settings(folder, &place, &settings)?;
            starting.push((started.launch(&place, under)?, Instant::now(), place));
        }
        for (process, begun, place) in starting {
            let node = started.until_ready(process, begun, place).await?;
            started.nodes.push(node);
        }
        Ok(started)
    }

    fn ready_file(&self, place: &Place) -> PathBuf {
        self.folder.join(format!("{}.ready", place.name()))
    }

    fn launch(&self, place: &Place, under: &[String]) -> Result<Process, Failure> {
        let ready = self.ready_file(place);
        // One of an earlier start would be taken for this one's.
        let _ = std::fs::remove_file(&ready);
        let (settings, ready) = (place.settings_file(&self.folder), ready);
        let [settings, ready] = [settings, ready].map(|path| path.display().to_string());
        let arguments = ["bench-node", "--config", &settings, "--ready-file", &ready];
        Process::start(&place.name(), under, &arguments, &self.folder)
    }

    async fn until_ready(&self, mut process: Process, begun: Instant, place: Place) -> Result<NodeProcess, Failure> {
        let give_up = Instant::now() + READY_MAX;
        loop {
            let told = std::fs::read_to_string(self.ready_file(&place)).ok();
            if let Some(told) = told {
                let told: Value = serde_json::from_str(&told).unwrap_or_default();
                let ready = self.caller.probe(&place.url(), "/readyz", LOOK_MAX).await;
                if ready.is_ok_and(|answer| answer.is_success()) {
                    let bench_url = told["bench_url"].as_str().unwrap_or_default().to_owned();
                    return Ok(NodeProcess { place, process, bench_url, started_in: begun.elapsed() });
                }
            }
            if let Some(why) = process.ended() {
                let log = self.folder.join(format!("{}.log", place.name()));
                let log = std::fs::read_to_string(log).unwrap_or_default();
                return Err(Failure::start(format!("{why}\n{log}")));
            }
            if Instant::now() > give_up {
                return Err(Failure::start(format!("{} is not ready after {} s", place.name(), READY_MAX.as_secs())));
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }

    /// Ends one node cleanly and starts it again.
    pub(super) async fn restart(&mut self, number: u64) -> Result<&NodeProcess, Failure> {
        let at = self.nodes.iter().position(|node| node.place.number == number).expect("one of its nodes");
        let mut node = self.nodes.remove(at);
        node.process.stop()?;
        let place = node.place.clone();
        let begun = Instant::now();
        let node = self.until_ready(self.launch(&place, &[])?, begun, place).await?;
        self.nodes.insert(at, node);
        Ok(&self.nodes[at])
    }

    /// The node that leads.
    pub(super) async fn leader(&self) -> Result<&NodeProcess, Failure> {
        let give_up = Instant::now() + READY_MAX;
        while Instant::now() < give_up {
            for node in &self.nodes {
                let Ok(answer) = self.caller.probe(&node.place.url(), "/v1/cluster", LOOK_MAX).await else { continue };
                let named = answer.body["leader"].as_u64();
                if let Some(leader) = self.nodes.iter().find(|node| Some(node.place.number) == named) {
                    return Ok(leader);
                }
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
        Err(Failure::check("the province has no leader"))
    }

    /// Public API addresses, the leader's first.
    pub(super) async fn doors(&self) -> Result<Vec<SocketAddr>, Failure> {
        let leader = self.leader().await?.place.number;
        let mut nodes: Vec<_> = self.nodes.iter().collect();
        nodes.sort_by_key(|node| node.place.number != leader);
        Ok(nodes.into_iter().map(|node| node.place.public).collect())
    }

    /// Resource usage of every process; this one, which makes the load, last.
    pub(super) fn usage(&self) -> Vec<(String, ProcessUsage)> {
        let nodes = self.nodes.iter().map(|node| &node.process);
        let mut all: Vec<_> =
            nodes.chain(&self.simulators).map(|process| (process.name().to_owned(), process.usage())).collect();
        all.push(("load".to_owned(), ProcessUsage::of_self().unwrap_or_default()));
        all
    }
}
