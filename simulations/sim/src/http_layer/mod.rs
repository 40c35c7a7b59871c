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
pub mod context;
pub mod faults;
pub mod http;
pub mod machine;
pub mod misbehaving_clients;
pub mod oracle;
pub mod raw;
pub mod request_outcome;
pub mod spawner;
pub mod tcp;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use mpss_core::staff::built_in;
use mpss_domain::{ProvinceId, State};
use mpss_routing::{national_plan, subscribers_of};
use parking_lot::Mutex;
use turmoil::Sim;

use crate::access;
use crate::external::{LinkFaults, SimSmsc, SimSps};
use crate::oracle::Monitor;
use crate::workload::{SimProduct, SimSubscriber};
use crate::world::{Exchanges, SeededRandom, SimClock};
use callers::{Caller, OutcomeLog};
use clock::ms;
use context::RunContext;
use faults::Faults;
use http::{Http, Link};
use machine::{HEADER_TIMEOUT, IDLE_MAX, Machine, name_of};
use misbehaving_clients::MisbehavingClient;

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
const EMPTY_MAX: Duration = Duration::from_secs(IDLE_MAX.as_secs() + 3 * HEADER_TIMEOUT.as_secs());
/// Maximum virtual duration of a run.
const RUN_MAX: Duration = Duration::from_secs(3_600);

/// Parameters of a run.
#[derive(Debug, Clone)]
pub struct HttpPlan {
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
pub struct HttpReport {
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
    subscribers: Vec<SimSubscriber>,
    products: Vec<SimProduct>,
    identities: BTreeMap<ProvinceId, (SimSubscriber, SimProduct)>,
}

/// Runs a plan to completion.
///
/// # Panics
/// Panics if the simulation cannot be set up, which says nothing about the product.
#[must_use]
pub fn run(plan: &HttpPlan) -> HttpReport {
    let random = SeededRandom::new(plan.seed);
    let context = RunContext::new(random, plan.echo);
    let mut sim = turmoil::Builder::new()
        .simulation_duration(RUN_MAX)
        .epoch(SystemTime::UNIX_EPOCH)
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(10))
        .tcp_capacity(1_024)
        .rng_seed(plan.seed)
        .build();
    let provinces: Vec<_> = [0, 44, 51].into_iter().filter_map(ProvinceId::new).collect();
    let machines: Vec<_> = provinces.iter().map(|province| Machine::new(*province, context.clone())).collect();
    let sps = SimSps::new(SimClock::new(), context.random.named("sps"), Monitor::default(), Exchanges::new(false));
    let smsc = SimSmsc::new(context.random.named("smsc"), Monitor::default());
    for link in [&sps.link, &smsc.link] {
        link.inject(LinkFaults { refused: 50_000, ..LinkFaults::default() });
    }
    for machine in &machines {
        let machine = machine.clone();
        let provinces = provinces.clone();
        let sps = sps.clone();
        let smsc = smsc.clone();
        sim.host(machine.name.clone(), move || machine.clone().run(provinces.clone(), sps.clone(), smsc.clone()));
    }
    if let Err((property, what)) = simulate(plan, &mut sim, &context, &machines) {
        context.violated(&property, what);
    }
    let violations = context.violations();
    HttpReport {
        trace: context.trace(),
        virtual_ms: ms(sim.elapsed()),
        counts: context.counts(),
        last: if violations.is_empty() { Vec::new() } else { context.last() },
        violations,
    }
}

type Violation = (String, String);

/// Converts the failure of a host into a violation.
fn check_step(result: turmoil::Result<bool>) -> Result<(), Violation> {
    result.map(|_| ()).map_err(|error| ("start".to_owned(), error.to_string()))
}

fn simulate(plan: &HttpPlan, sim: &mut Sim<'_>, context: &RunContext, machines: &[Machine]) -> Result<(), Violation> {
    let outcome_log = OutcomeLog::default();
    let fixtures = set_up(sim, context, machines, &outcome_log)?;
    let begin = sim.elapsed();
    context.log(begin, &format!("{} subscribers, {} products", fixtures.subscribers.len(), fixtures.products.len()));
    context.begin(begin + Duration::from_secs(plan.seconds));
    let ended = Arc::new(Mutex::new(0));
    let client_hosts: Vec<String> = CLIENT_HOSTS.iter().map(|host| (*host).to_owned()).collect();
    for (number, host) in client_hosts.iter().enumerate() {
        start_clients(sim, context, &fixtures, &outcome_log, number, host, &ended);
    }
    let mut faults = Faults::new(context.clone(), machines.to_vec(), &client_hosts);
    let mut hosts = client_hosts.len();
    if !plan.calm {
        hosts += 1;
        start_misbehaving_clients(sim, context, machines, &fixtures, &outcome_log, &ended);
        faults.fix_latency(sim, MISBEHAVING_HOST);
    }
    let until = begin + Duration::from_secs(plan.seconds);
    let mut full = BTreeSet::new();
    let mut next_poll = begin;
    let mut fair = plan.calm;
    while *ended.lock() < hosts || !faults.are_healed() {
        check_step(sim.step())?;
        oracle::check_limits(machines, &mut full, context);
        faults.heal_due(sim);
        if sim.elapsed() >= until && !fair {
            faults.end_storm(sim);
            fair = true;
        }
        if !fair && sim.elapsed() >= next_poll {
            next_poll += POLL_INTERVAL;
            faults.poll(sim, sim.elapsed() - begin);
        }
    }
    context.log(sim.elapsed(), "the workload has ended");
    wait(sim, QUIET_MAX, "quiet", || oracle::open(machines))?;
    context.log(sim.elapsed(), "no work is open");
    wait(sim, EMPTY_MAX, "nothing leaks", || oracle::leaked(machines))?;
    context.log(sim.elapsed(), "all connections are closed");
    oracle::check_final_state(machines, &outcome_log, context);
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
fn set_up(
    sim: &mut Sim<'_>,
    context: &RunContext,
    machines: &[Machine],
    outcome_log: &OutcomeLog,
) -> Result<Fixtures, Violation> {
    let starting = || {
        let is_ready = |state: &State| state.plan().epoch > 0 && built_in::is_provisioned(state);
        let is_starting = |machine: &&Machine| machine.read(is_ready) != Some(true);
        machines
            .iter()
            .filter(is_starting)
            .map(|machine| format!("{} has no number plan or staff", machine.name))
            .collect()
    };
    wait(sim, READY_MAX, "ready", starting)?;
    let fixtures = Arc::new(Mutex::new(None));
    let context = context.clone();
    let outcome_log = outcome_log.clone();
    let done = fixtures.clone();
    let provinces: Vec<_> = machines.iter().map(|machine| machine.province).collect();
    sim.client(SETUP_HOST, async move {
        let random = context.random.named("setup");
        let caller = Caller { http: Http::new(context.clone()), context, random };
        let mut fixtures = Fixtures::default();
        let numbers = national_plan();
        for province in provinces {
            access::check_development_tokens_refused(&Link(caller.http.clone()), &name_of(province)).await?;
            caller.context.count("nodes that refused development tokens");
            if province.is_national() {
                fixtures.products.push(caller.publish_product(province, "national").await?);
                continue;
            }
            let local = caller.publish_product(province, "local").await?;
            fixtures.products.extend([local.clone(), caller.publish_product(province, "roaming").await?]);
            let mut subscribers = subscribers_of(&numbers, province);
            for msisdn in subscribers.by_ref().take(SUBSCRIBERS) {
                fixtures.subscribers.push(caller.open_account(province, &msisdn.to_string(), &outcome_log).await?);
            }
            let own = subscribers.next().ok_or("too few numbers")?;
            fixtures
                .identities
                .insert(province, (caller.open_account(province, &own.to_string(), &outcome_log).await?, local));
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
    context: &RunContext,
    fixtures: &Fixtures,
    outcome_log: &OutcomeLog,
    number: usize,
    host: &str,
    ended: &Arc<Mutex<usize>>,
) {
    let subscribers = Arc::new(fixtures.subscribers.clone());
    let products = Arc::new(fixtures.products.clone());
    let context = context.clone();
    let outcome_log = outcome_log.clone();
    let ended = ended.clone();
    sim.client(host, async move {
        let http = Http::new(context.clone());
        let mine = subscribers.iter().enumerate().filter(|(at, _)| at % CLIENT_HOSTS.len() == number);
        let tasks: Vec<_> = mine
            .map(|(_, subscriber)| {
                let random = context.random.named(&subscriber.msisdn);
                let caller = Caller { http: http.clone(), context: context.clone(), random };
                tokio::spawn(caller.run(subscriber.clone(), subscribers.clone(), products.clone(), outcome_log.clone()))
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
    context: &RunContext,
    machines: &[Machine],
    fixtures: &Fixtures,
    outcome_log: &OutcomeLog,
    ended: &Arc<Mutex<usize>>,
) {
    let machines: Vec<_> = machines.iter().filter(|machine| !machine.province.is_national()).cloned().collect();
    let context = context.clone();
    let identities = fixtures.identities.clone();
    let outcome_log = outcome_log.clone();
    let ended = ended.clone();
    sim.client(MISBEHAVING_HOST, async move {
        let http = Http::new(context.clone());
        let crowds = Arc::default();
        let tasks: Vec<_> = (0..MISBEHAVING_CLIENTS)
            .map(|number| {
                let random = context.random.named(&format!("misbehaving {number}"));
                let caller = Caller { http: http.clone(), context: context.clone(), random };
                let machines = machines.clone();
                let identities = identities.clone();
                let outcome_log = outcome_log.clone();
                tokio::spawn(
                    MisbehavingClient {
                        caller,
                        machines,
                        identities,
                        outcomes: outcome_log,
                        crowds: Arc::clone(&crowds),
                    }
                    .run(number),
                )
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
