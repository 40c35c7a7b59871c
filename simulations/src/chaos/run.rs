//! Orchestrates a chaos run, from starting the nodes to the final checks.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use futures::FutureExt;
use indicatif::{ProgressBar, ProgressStyle};
use mpss_api_types::Request;

use super::disk::SmallDisk;
use super::failover::Failover;
use super::fault::{Blow, Fault, Hand};
use super::fault_injector::{FaultInjector, FaultReport};
use super::history::{Event, History, around};
use super::network::Network;
use super::report::{ChaosReport, Checked, FORMAT, Met};
use super::schedule::Schedule;
use super::watch::Watch;
use super::workload::{self, Market, Person, sp_of};
use super::{positions, sync_errors};
use crate::processes::country::{Country, Plan, UNLIMITED_SUBSCRIBERS, production_plan};
use crate::processes::seeded::Seeded;
use crate::processes::trade::{Record, Trade};
use crate::processes::{books, deliveries, patience};
use crate::record::{Line, Violation};

/// Number of concurrent clients.
const CLIENTS: usize = 14;
/// Size of a node's tmpfs: a base size plus an amount per second of the run. It exceeds the data that remains after a
/// snapshot.
const DISK_BYTES: u64 = 160 << 20;
const DISK_BYTES_PER_SECOND: u64 = 256 << 10;
/// Log segment size. Small, so that a node soon needs space for a new segment.
const SEGMENT_BYTES: u64 = 128 << 10;
/// Log size that triggers a snapshot. Small, so that snapshots and log compaction happen during faults.
const SNAPSHOT_LOG_BYTES: u64 = 1 << 20;
/// Timeout for every node to be ready again after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// Refresh interval of the progress line.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Plan of a chaos run.
#[derive(Debug, Clone)]
pub struct ChaosPlan {
    /// Path of the `mpss` binary.
    pub mpss: PathBuf,
    /// Seed of all random choices.
    pub seed: u64,
    /// Duration of fault injection, in seconds; longer until each fault took effect and `orders_min` is reached.
    pub seconds: u64,
    /// Upper limit of that duration, in seconds.
    pub seconds_max: u64,
    /// Number of acknowledged orders below which the run continues.
    pub orders_min: usize,
    /// Provinces, without the national platform.
    pub provinces: Vec<String>,
    /// Replicas per province.
    pub replicas: u64,
    /// Faults to inject.
    pub faults: Vec<Fault>,
    /// Data directory; a temporary one if `None`.
    pub data_dir: Option<PathBuf>,
    /// Command line that repeats the run with the same fault schedule.
    pub command: String,
}

impl ChaosPlan {
    /// Returns the concrete faults that apply to this plan.
    #[must_use]
    pub fn blows(&self) -> Vec<Blow> {
        let wanted =
            |blow: &Blow| self.faults.contains(&blow.fault()) && (self.replicas > 1 || !blow.needs_followers());
        Blow::ALL.into_iter().filter(wanted).collect()
    }

    fn country(&self) -> Plan {
        let provinces: Vec<&str> = self.provinces.iter().map(String::as_str).collect();
        production_plan(&self.mpss, &provinces, self.replicas)
            .set(UNLIMITED_SUBSCRIBERS)
            .set(format!("replication.segment_bytes = {SEGMENT_BYTES}"))
            .set(format!("replication.snapshot_log_bytes = {SNAPSHOT_LOG_BYTES}"))
            .set("replication.snapshot_interval_ms = 20000")
            .set("replication.digest_interval_entries = 100")
    }
}

/// Runs a plan. Prints only a progress line, and only to a terminal.
///
/// # Errors
/// If the run itself fails, which does not count as a pass.
pub fn run(plan: &ChaosPlan) -> Result<ChaosReport, String> {
    if plan.faults.contains(&Fault::SyncError) {
        sync_errors::check()?;
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| format!("no threads: {error}"))?;
    // Set-up failures, such as a node that does not start or an SP that is not admitted, are panics.
    let result = runtime.block_on(AssertUnwindSafe(Box::pin(execute(plan))).catch_unwind());
    // A normal shutdown would wait for held connections.
    runtime.shutdown_background();
    result.unwrap_or_else(|panic| {
        let what = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref().copied());
        Err(format!("the run went wrong: {}", what.unwrap_or("panic")))
    })
}

async fn execute(plan: &ChaosPlan) -> Result<ChaosReport, String> {
    let began = Instant::now();
    let bar = ProgressBar::new(plan.seconds)
        .with_style(ProgressStyle::with_template("{elapsed:>4} {bar:20} {msg}").expect("the template is valid"));
    bar.set_message("nodes start");
    let country = Country::create(plan.data_dir.as_deref(), plan.country());
    let disks = disks(plan, &country)?;
    let network = Arc::new(Network::between(country.nodes(), plan.seed));
    country.start_with(&|caller, callee| network.seen(caller, callee)).await;

    bar.set_message("accounts are opened");
    let (record, seeded) = (Record::default(), Seeded::new(plan.seed));
    let trade = Trade::new(&country, &record);
    let market = Market::open(trade, &plan.provinces, &mut seeded.fork("market")).await;

    let began_at_ms = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |age| u64::try_from(age.as_millis()).unwrap_or(0));
    let (history, watch, fault_report) = (History::default(), Watch::default(), Mutex::new(FaultReport::default()));
    let contradictions = Mutex::new(Vec::new());
    let workload_client = workload::caller(&country);
    let chaos = Chaos { plan, market: &market, network: &network, disks: &disks, history: &history, watch: &watch };
    let struck = chaos.strike(trade.with(&workload_client), &fault_report, &contradictions, &bar).await;
    let struck_ms = ms(history.now());
    let events = history.events();
    let mut violations = watch.found();
    let findings = match struck {
        Ok(()) => {
            bar.set_message("everything comes to rest");
            check_books(trade, &events, ms(history.now()), &mut violations).await
        }
        // A node that does not recover is a product bug, not a failure of the run. Its data cannot be queried.
        Err(why) => {
            violations.push(violation("a node serves again when its fault ends", "docs/OPERATING.md", why, struck_ms));
            books::Findings::default()
        }
    };
    let (positions_checked, failures) = positions::check(&events);
    violations.extend(failures);
    violations.append(&mut contradictions.into_inner().unwrap_or_else(PoisonError::into_inner));
    bar.finish_and_clear();

    let FaultReport { struck, spans, waits, no_room, io_errors, not_started, .. } =
        fault_report.into_inner().unwrap_or_else(PoisonError::into_inner);
    let requests = history.endings();
    let mut report = ChaosReport {
        format: FORMAT,
        program: env!("CARGO_PKG_VERSION").into(),
        mpss: plan.mpss.display().to_string(),
        seed: plan.seed,
        command: plan.command.clone(),
        began_at_ms,
        struck_ms,
        nodes: country.nodes().len() as u64,
        blows: ChaosReport::blows_of(&plan.blows(), &struck),
        met: Met { no_room, not_started, io_errors, ..Met::default() }.with(network.passed()),
        tries: (workload_client.attempts().count() + country.client().attempts().count()) as u64,
        failover: Failover::of(&waits),
        checked: checked(findings, positions_checked, &requests),
        requests,
        faults: spans,
        violations,
        ..ChaosReport::default()
    };
    report.judge();
    report.real_ms = ms(began.elapsed());
    Ok(report)
}

/// Compares the data of the provinces and SPs with what was acknowledged.
async fn check_books(
    trade: Trade<'_>,
    events: &[Event],
    at_ms: u64,
    violations: &mut Vec<Violation>,
) -> books::Findings {
    let (findings, differences) = books::compare(trade).await;
    let are_final = differences.is_empty();
    violations.extend(differences.into_iter().map(|what| difference(what, events, at_ms)));
    // The expected number of deliveries is unknown for an order that is not final.
    let provinces = if are_final { trade.country.provinces() } else { Vec::new() };
    for serving in provinces {
        let failures = deliveries::not_handed_out_once(trade, &sp_of(&serving), &serving).await;
        let once = |what| violation("each order is delivered once", "product §5", what, at_ms);
        violations.extend(failures.into_iter().map(once));
    }
    findings
}

/// Mounts a tmpfs for each node if the plan includes full disks.
fn disks(plan: &ChaosPlan, country: &Country) -> Result<BTreeMap<String, SmallDisk>, String> {
    let mut disks = BTreeMap::new();
    if plan.faults.contains(&Fault::DiskFull) {
        let bytes = DISK_BYTES + DISK_BYTES_PER_SECOND * plan.seconds;
        for node in country.nodes() {
            disks.insert(node.name().to_owned(), SmallDisk::mount(&node.data_dir, bytes)?);
        }
    }
    Ok(disks)
}

/// State of a run while faults are injected.
struct Chaos<'a> {
    plan: &'a ChaosPlan,
    market: &'a Market,
    network: &'a Network,
    disks: &'a BTreeMap<String, SmallDisk>,
    history: &'a History,
    watch: &'a Watch,
}

impl Chaos<'_> {
    /// Runs the clients and both injectors for the planned duration, then heals all faults.
    async fn strike(
        &self,
        trade: Trade<'_>,
        fault_report: &Mutex<FaultReport>,
        contradictions: &Mutex<Vec<Violation>>,
        bar: &ProgressBar,
    ) -> Result<(), String> {
        let Self { plan, market, network, disks, history, watch } = *self;
        let (stop_injecting, stop_workload, stop_watching) =
            (AtomicBool::new(false), AtomicBool::new(false), AtomicBool::new(false));
        let seeded = Seeded::new(plan.seed);
        let clients: Vec<_> = (0..CLIENTS).map(|_| trade.client.clone()).collect();
        let subscribers = clients.iter().enumerate().map(|(number, client)| {
            let seeded = seeded.fork(&format!("person {number}"));
            Person::new(trade.with(client), market, history, contradictions, number, seeded).live(&stop_workload)
        });
        let fault_injector =
            FaultInjector { trade, market, network, disks, watch, history, scars: fault_report, stop: &stop_injecting };
        let blows = plan.blows();
        let schedule = |hand| Schedule::new(plan.seed, hand, &blows, &plan.provinces, plan.replicas);
        let injecting = async {
            let (machines, net) = tokio::join!(
                fault_injector.strike("machines", schedule(Hand::Machines)),
                fault_injector.strike("network", schedule(Hand::Network)),
            );
            network.clear();
            stop_workload.store(true, Ordering::Relaxed);
            machines.and(net)
        };
        let timing = async {
            let (begun, planned) = (Instant::now(), Duration::from_secs(plan.seconds));
            let is_finished = || {
                let last = begun.elapsed() >= Duration::from_secs(plan.seconds_max);
                let has_orders = trade.record.rows().orders.len() >= plan.orders_min;
                last || stop_workload.load(Ordering::Relaxed)
                    || (begun.elapsed() >= planned && has_orders && all_took_effect(&blows, fault_report))
            };
            while !is_finished() {
                tokio::time::sleep(PROGRESS_INTERVAL).await;
                bar.set_position(begun.elapsed().as_secs());
                bar.set_message(message(fault_report, history));
            }
            stop_injecting.store(true, Ordering::Relaxed);
        };
        let workload_task = async {
            let (_, result, ()) = tokio::join!(futures::future::join_all(subscribers), injecting, timing);
            // The watchdog runs until the end, because a node that exits during recovery is also a violation.
            let recovered = match result {
                Ok(()) => wait_until_all_ready(trade).await,
                Err(why) => Err(why),
            };
            stop_watching.store(true, Ordering::Relaxed);
            recovered
        };
        let (result, ()) = tokio::join!(workload_task, watch.keep(trade.country, history, &stop_watching));
        result
    }
}

async fn wait_until_all_ready(trade: Trade<'_>) -> Result<(), String> {
    for node in trade.country.nodes() {
        patience::asked(&format!("{} serves again", node.name()), RECOVERY_TIMEOUT, async || {
            let response = trade.client.send_once(&node.url(), &Request::get("/readyz")).await?;
            if response.status == 200 { Ok(()) } else { Err(format!("{} {}", response.status, response.body)) }
        })
        .await?;
    }
    Ok(())
}

fn all_took_effect(blows: &[Blow], fault_report: &Mutex<FaultReport>) -> bool {
    let fault_report = fault_report.lock().unwrap_or_else(PoisonError::into_inner);
    blows.iter().all(|blow| fault_report.struck.get(blow).is_some_and(|struck| struck.hit > 0))
}

fn message(fault_report: &Mutex<FaultReport>, history: &History) -> String {
    let fault_report = fault_report.lock().unwrap_or_else(PoisonError::into_inner);
    let dealt: u64 = fault_report.struck.values().map(|struck| struck.dealt).sum();
    let now: Vec<&str> = fault_report.now.values().map(String::as_str).collect();
    let now = if now.is_empty() { "nothing now".to_owned() } else { now.join(" + ") };
    format!("{} requests, {dealt} faults: {now}", history.count())
}

fn checked(findings: books::Findings, positions: u64, requests: &BTreeMap<String, super::history::Endings>) -> Checked {
    let books::Findings { resolved, orders, by_status, transfers, wallets, replicas, in_wallets } = findings;
    let repeated =
        requests.get("repeated request").map_or(0, |endings| endings.done + endings.refused.values().sum::<u64>());
    Checked {
        orders: orders as u64,
        by_status: by_status.into_iter().map(|(status, count)| (status, count as u64)).collect(),
        transfers: transfers as u64,
        resolved: resolved as u64,
        wallets: wallets as u64,
        in_wallets,
        replicas: replicas as u64,
        positions,
        repeated,
    }
}

/// Converts a difference in the books to a violation. Its first line is the description; the others are its history.
fn difference(what: String, events: &[Event], at_ms: u64) -> Violation {
    let mut lines = what.lines();
    let first = lines.next().unwrap_or_default().to_owned();
    let mut history: Vec<Line> = lines.map(|what| Line { at_ms, what: what.trim().to_owned() }).collect();
    if history.is_empty() {
        history = around(events, Duration::ZERO, Duration::MAX);
    }
    let mut found =
        violation("acknowledged requests match the ledgers", "docs/ARCHITECTURE.md, invariants", first, at_ms);
    found.around = history;
    found
}

fn violation(property: &str, clause: &str, what: String, at_ms: u64) -> Violation {
    Violation { property: property.into(), clause: clause.into(), what, at_ms, around: Vec::new() }
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
