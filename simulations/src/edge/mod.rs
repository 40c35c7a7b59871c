//! Deterministic simulation of the HTTP layer: production listeners and nodes behind simulated TCP, with well-behaved
//! and misbehaving clients.
//!
//! ```text
//!  clients ─────┐  hyper                     serve ─▶ guard ─▶ router ─▶ node    hyper
//!               ├─────── turmoil's TCP ─────▶ one host for each province ─────── turmoil's TCP ─▶ other provinces
//!  misbehaving ─┘  raw       ▲                           ▲                             ▲
//!                            └── cut, held, late, broken ┴── crashed, stopped, stalled ┘
//! ```
//!
//! `mpss-sim run` calls a node's routers directly. Here every byte passes through hyper and a connection, to test
//! timeouts, lost connections and limits. Each host has its own runtime, so a crash ends all its tasks. A process
//! performs one run; the same binary and seed yield the same trace.

pub mod callers;
pub mod clock;
pub mod faults;
pub mod http;
pub mod machine;
pub mod misbehaving_clients;
pub mod oracle;
pub mod raw;
pub mod request_outcome;
pub mod scene;
pub mod spawner;
pub mod tcp;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use mpss_domain::ProvinceId;
use mpss_routing::{national_plan, subscribers_of};
use parking_lot::Mutex;
use turmoil::Sim;

use crate::oracle::Monitor;
use crate::outside::{FaultProfile, SimSmsc, SimSps};
use crate::people::{Goods, Person};
use crate::world::{Exchanges, SeededRandom, SimClock};
use callers::{Book, Caller};
use clock::ms;
use faults::Faults;
use http::Http;
use machine::{HEADER_DEADLINE, IDLE_MAX, Machine};
use misbehaving_clients::Rude;
use scene::Scene;

/// Hosts of well-behaved clients.
const CLIENT_HOSTS: [&str; 2] = ["clients-1", "clients-2"];
/// Host of misbehaving clients.
const MISBEHAVING_HOST: &str = "misbehaving";
/// Host that creates the test data.
const SETUP_HOST: &str = "setup";
/// Number of concurrent misbehaving clients.
const MISBEHAVING_CLIENTS: u64 = 6;
/// Number of well-behaved subscribers per province.
const SUBSCRIBERS: usize = 5;
/// Polling interval for active faults.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Timeouts for startup, and for open work to finish after the workload.
const READY_MAX: Duration = Duration::from_secs(60);
const QUIET_MAX: Duration = Duration::from_secs(120);
/// Timeout for unused connections to close: the idle timeout plus the listener's check intervals.
const EMPTY_MAX: Duration = Duration::from_secs(IDLE_MAX.as_secs() + 3 * HEADER_DEADLINE.as_secs());
/// Maximum virtual duration of a run.
const RUN_MAX: Duration = Duration::from_secs(3_600);

/// Parameters of a run.
#[derive(Debug, Clone)]
pub struct EdgePlan {
    /// Seed of all randomness.
    pub seed: u64,
    /// Virtual duration of the workload, in seconds.
    pub seconds: u64,
    /// If `true`, there are no faults and no misbehaving clients.
    pub calm: bool,
    /// If `true`, prints events as they occur.
    pub echo: bool,
}

/// Result of a run.
#[derive(Debug, Clone)]
pub struct EdgeReport {
    /// Violations: the property and a description.
    pub violations: Vec<(String, String)>,
    /// Hash and number of all events.
    pub trace: (u128, u64),
    /// Virtual time, in milliseconds.
    pub virtual_ms: u64,
    /// Event counters.
    pub counts: BTreeMap<&'static str, u64>,
    /// The last events; empty unless there is a violation.
    pub last: Vec<String>,
}

/// Products and subscribers set up for the other hosts.
#[derive(Default)]
struct Fixtures {
    people: Vec<Person>,
    goods: Vec<Goods>,
    selves: BTreeMap<ProvinceId, (Person, Goods)>,
}

/// Runs a plan to completion.
///
/// # Panics
/// Panics if the simulation cannot be set up, which says nothing about the product.
#[must_use]
pub fn run(plan: &EdgePlan) -> EdgeReport {
    let random = SeededRandom::new(plan.seed);
    let scene = Scene::new(random, plan.echo);
    let mut sim = turmoil::Builder::new()
        .simulation_duration(RUN_MAX)
        .epoch(SystemTime::UNIX_EPOCH)
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(10))
        .tcp_capacity(1_024)
        .rng_seed(plan.seed)
        .build();
    let provinces: Vec<_> = [0, 44, 51].into_iter().filter_map(ProvinceId::new).collect();
    let machines: Vec<_> = provinces.iter().map(|province| Machine::new(*province, scene.clone())).collect();
    let sps = SimSps::new(SimClock::new(), scene.random.named("sps"), Monitor::default(), Exchanges::new(false));
    let smsc = SimSmsc::new(scene.random.named("smsc"), Monitor::default());
    for link in [&sps.link, &smsc.link] {
        link.inject(FaultProfile { refused: 50_000, ..FaultProfile::default() });
    }
    for machine in &machines {
        let (machine, provinces, sps, smsc) = (machine.clone(), provinces.clone(), sps.clone(), smsc.clone());
        sim.host(machine.name.clone(), move || machine.clone().run(provinces.clone(), sps.clone(), smsc.clone()));
    }
    if let Err((property, what)) = simulate(plan, &mut sim, &scene, &machines) {
        scene.violated(&property, what);
    }
    let violations = scene.violations();
    EdgeReport {
        trace: scene.trace(),
        virtual_ms: ms(sim.elapsed()),
        counts: scene.counts(),
        last: if violations.is_empty() { Vec::new() } else { scene.last() },
        violations,
    }
}

type Violation = (String, String);

/// Converts the failure of a host into a violation.
fn check_step(result: turmoil::Result<bool>) -> Result<(), Violation> {
    result.map(|_| ()).map_err(|error| ("start".to_owned(), error.to_string()))
}

fn simulate(plan: &EdgePlan, sim: &mut Sim<'_>, scene: &Scene, machines: &[Machine]) -> Result<(), Violation> {
    let book = Book::default();
    let fixtures = set_up(sim, scene, machines, &book)?;
    let begin = sim.elapsed();
    scene.tell(begin, &format!("{} subscribers, {} products", fixtures.people.len(), fixtures.goods.len()));
    scene.begin(begin + Duration::from_secs(plan.seconds));
    let ended = Arc::new(Mutex::new(0));
    let client_hosts: Vec<String> = CLIENT_HOSTS.iter().map(|host| (*host).to_owned()).collect();
    for (number, host) in client_hosts.iter().enumerate() {
        start_clients(sim, scene, &fixtures, &book, number, host, &ended);
    }
    let mut faults = Faults::new(scene.clone(), machines.to_vec(), &client_hosts);
    let mut hosts = client_hosts.len();
    if !plan.calm {
        hosts += 1;
        start_misbehaving_clients(sim, scene, machines, &fixtures, &book, &ended);
        faults.steady(sim, MISBEHAVING_HOST);
    }
    let until = begin + Duration::from_secs(plan.seconds);
    let (mut full, mut next_poll, mut fair) = (BTreeSet::new(), begin, plan.calm);
    while *ended.lock() < hosts || !faults.are_over() {
        check_step(sim.step())?;
        oracle::bounds(machines, &mut full, scene);
        faults.end_due(sim);
        if sim.elapsed() >= until && !fair {
            faults.fair(sim);
            fair = true;
        }
        if !fair && sim.elapsed() >= next_poll {
            next_poll += POLL_INTERVAL;
            faults.look(sim, sim.elapsed() - begin);
        }
    }
    scene.tell(sim.elapsed(), "the workload has ended");
    wait(sim, QUIET_MAX, "quiet", || oracle::open(machines))?;
    scene.tell(sim.elapsed(), "no work is open");
    wait(sim, EMPTY_MAX, "nothing leaks", || oracle::leaked(machines))?;
    scene.tell(sim.elapsed(), "all connections are closed");
    oracle::judge(machines, &book, scene);
    Ok(())
}

/// Steps the simulation until `remaining` returns nothing. A timeout violates `property`.
fn wait(
    sim: &mut Sim<'_>,
    timeout: Duration,
    property: &str,
    remaining: impl Fn() -> Vec<String>,
) -> Result<(), Violation> {
    let until = sim.elapsed() + timeout;
    while sim.elapsed() < until {
        for _ in 0..POLL_INTERVAL.as_millis() {
            check_step(sim.step())?;
        }
        if remaining().is_empty() {
            return Ok(());
        }
    }
    Err((property.to_owned(), remaining().join("; ")))
}

/// Waits for all provinces to start, then creates products and subscribers through their API.
fn set_up(sim: &mut Sim<'_>, scene: &Scene, machines: &[Machine], book: &Book) -> Result<Fixtures, Violation> {
    let starting = || {
        let is_starting = |machine: &&Machine| machine.read(|state| state.plan().epoch > 0) != Some(true);
        machines.iter().filter(is_starting).map(|machine| format!("{} has no number plan", machine.name)).collect()
    };
    wait(sim, READY_MAX, "ready", starting)?;
    let fixtures = Arc::new(Mutex::new(None));
    let (scene, book, done) = (scene.clone(), book.clone(), fixtures.clone());
    let provinces: Vec<_> = machines.iter().map(|machine| machine.province).collect();
    sim.client(SETUP_HOST, async move {
        let random = scene.random.named("setup");
        let caller = Caller { http: Http::new(scene.clone()), scene, random };
        let mut fixtures = Fixtures::default();
        let numbers = national_plan();
        for province in provinces {
            if province.is_national() {
                fixtures.goods.push(caller.set_out(province, "national").await?);
                continue;
            }
            let local = caller.set_out(province, "local").await?;
            fixtures.goods.extend([local.clone(), caller.set_out(province, "roaming").await?]);
            let mut subscribers = subscribers_of(&numbers, province);
            for msisdn in subscribers.by_ref().take(SUBSCRIBERS) {
                fixtures.people.push(caller.move_in(province, &msisdn.to_string(), &book).await?);
            }
            let own = subscribers.next().ok_or("too few numbers")?;
            fixtures.selves.insert(province, (caller.move_in(province, &own.to_string(), &book).await?, local));
        }
        *done.lock() = Some(fixtures);
        Ok(())
    });
    let waiting = || if fixtures.lock().is_none() { vec!["setup has not finished".to_owned()] } else { Vec::new() };
    wait(sim, READY_MAX, "ready", waiting)?;
    let fixtures = fixtures.lock().take();
    fixtures.ok_or_else(|| ("ready".to_owned(), "setup has not finished".to_owned()))
}

/// Starts the well-behaved clients of one host.
fn start_clients(
    sim: &mut Sim<'_>,
    scene: &Scene,
    fixtures: &Fixtures,
    book: &Book,
    number: usize,
    host: &str,
    ended: &Arc<Mutex<usize>>,
) {
    let subscribers = Arc::new(fixtures.people.clone());
    let goods = Arc::new(fixtures.goods.clone());
    let (scene, book, ended) = (scene.clone(), book.clone(), ended.clone());
    sim.client(host, async move {
        let http = Http::new(scene.clone());
        let mine = subscribers.iter().enumerate().filter(|(at, _)| at % CLIENT_HOSTS.len() == number);
        let tasks: Vec<_> = mine
            .map(|(_, person)| {
                let random = scene.random.named(&person.msisdn);
                let caller = Caller { http: http.clone(), scene: scene.clone(), random };
                tokio::spawn(caller.live(person.clone(), subscribers.clone(), goods.clone(), book.clone()))
            })
            .collect();
        for task in tasks {
            task.await?;
        }
        drop(http);
        leave(&ended).await
    });
}

/// Starts the misbehaving clients.
fn start_misbehaving_clients(
    sim: &mut Sim<'_>,
    scene: &Scene,
    machines: &[Machine],
    fixtures: &Fixtures,
    book: &Book,
    ended: &Arc<Mutex<usize>>,
) {
    let machines: Vec<_> = machines.iter().filter(|machine| !machine.province.is_national()).cloned().collect();
    let (scene, selves, book, ended) = (scene.clone(), fixtures.selves.clone(), book.clone(), ended.clone());
    sim.client(MISBEHAVING_HOST, async move {
        let http = Http::new(scene.clone());
        let crowds = Arc::default();
        let tasks: Vec<_> = (0..MISBEHAVING_CLIENTS)
            .map(|number| {
                let random = scene.random.named(&format!("misbehaving {number}"));
                let caller = Caller { http: http.clone(), scene: scene.clone(), random };
                let (machines, selves, book) = (machines.clone(), selves.clone(), book.clone());
                tokio::spawn(Rude { caller, machines, selves, book, crowds: Arc::clone(&crowds) }.live(number))
            })
            .collect();
        for task in tasks {
            task.await?;
        }
        drop(http);
        leave(&ended).await
    });
}

/// Waits for connections to close. A finished host is no longer stepped, so it would never close them.
async fn leave(ended: &Mutex<usize>) -> turmoil::Result {
    tokio::time::sleep(Duration::from_secs(1)).await;
    *ended.lock() += 1;
    Ok(())
}
