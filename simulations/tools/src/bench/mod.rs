//! `mpss bench`: the rate at which a province of three replica processes, configured as in production, handles a mix of
//! requests, and the CPU time that a purchase costs its nodes.
//!
//! ```text
//!  this process ── TLS, token ──▶ node 1 ◀─▶ node 2 ◀─▶ node 3 ──▶ simulators: SPs, SMSC, ISMP, bank, UPP
//!                                             ├── roaming ───▶ three nodes of the visitors' home province
//!                                             └── national ──▶ three nodes of the national platform
//! ```
//!
//! Every request that is not acknowledged at once is counted and reported. Afterwards every acknowledged order is read,
//! and the ledger must match the acknowledged purchases to the fen.

use std::path::Path;
use std::time::Duration;

use mpss_harness::launcher::DataDir;

use crate::command_line::{BenchArguments, BenchMeasurement as Only, Failure, Printer};

mod count;
mod days;
mod disk;
mod http1;
mod http_load;
mod latency;
mod many_accounts;
mod measure;
mod midnight;
mod mix;
mod page;
mod postgres;
mod processes;
pub(crate) mod proposer;
mod reconcile;
mod report;
mod scale;
mod scrub;
mod shop;
pub(crate) mod slow_clock;
mod spikes;
mod subscribers;
mod usage;
mod watch;

use http_load::{HttpLoad, Pace};
use measure::Bench;
use mix::{Buyers, Kind, Mix, WALLET};
use processes::{NATION, Province};
use reconcile::AcknowledgedPurchases;
use report::Report;
use shop::Shop;

/// Duration of the disk measurement.
const DISK_TIME: Duration = Duration::from_secs(2);
/// Number of purchases per batch request, and number of batch requests in flight.
const BATCHES: (u64, u32) = (256, 4);
/// Number of connections of an overload, and its rate as a multiple of the peak.
const OVERLOAD: (u32, u64) = (3_500, 3);
/// Number of connections that back off during an overload.
const BACKING_OFF: u32 = 64;

/// Runs `mpss bench`.
pub(crate) fn run(arguments: &BenchArguments, printer: &mut Printer) -> Result<(), Failure> {
    check(arguments)?;
    if cfg!(debug_assertions) {
        printer.line("This build is unoptimised, so its figures say nothing about a deployment. Build with --release.");
    }
    raise_file_limit();
    let mut dir = DataDir::open(arguments.data_dir.as_deref(), "bench")?;
    // One thread, to leave as much CPU as possible to the nodes.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("no runtime: {error}")))?;
    let ended = if arguments.count {
        runtime.block_on(Box::pin(count::run(arguments, dir.path(), printer)))
    } else {
        runtime.block_on(Box::pin(bench(arguments, dir.path(), printer)))
    };
    ended.map_err(|failure| dir.keep_on_failure(failure))
}

/// Rejects arguments that would otherwise fail, or give wrong figures, only after a long run.
fn check(arguments: &BenchArguments) -> Result<(), Failure> {
    if arguments.only.iter().any(|only| only.is_counted() != arguments.count) {
        return Err(Failure::usage(
            "--only: instructions, bytes, roaming and handshake need --count; the others exclude it",
        ));
    }
    if (1..many_accounts::FEW_ACCOUNTS).contains(&arguments.scale_accounts.into()) {
        return Err(Failure::usage(format!("--scale-accounts: use at least {}", many_accounts::FEW_ACCOUNTS)));
    }
    if let Some(dir) = &arguments.data_dir
        && dir.read_dir().is_ok_and(|mut entries| entries.next().is_some())
    {
        return Err(Failure::usage(format!("--data-dir {}: not empty; name a new directory", dir.display())));
    }
    for (option, path) in [("--report", Some(&arguments.html)), ("--json-report", arguments.json.as_ref())] {
        if let Some(path) = path.filter(|path| path.is_dir() || !path.with_file_name(".").is_dir()) {
            return Err(Failure::usage(format!("{option} {}: name a file in an existing directory", path.display())));
        }
    }
    Ok(())
}

/// Raises the limit on open files of this process and its children to the maximum.
fn raise_file_limit() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    // If this fails, opening too many connections reports the limit.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}

async fn bench(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    printer.heading("This machine");
    let mut report = Report::new(arguments, disk::measure(dir, DISK_TIME)?);
    report.print_disk(printer);

    printer.heading("Starting three replicas of each group as processes, with the settings of production");
    let province = Province::start_with(arguments, &dir.join("province"), 3, &NATION, &[]).await?;
    let bench = Bench { arguments, province: &province };
    let (buyers, shop) = Box::pin(bench.open_market(printer)).await?;
    let mut proof = AcknowledgedPurchases::default();
    Box::pin(measure_all(&bench, (&buyers, &shop), &mut proof, &mut report, printer)).await?;

    printer.heading("Reconciliation");
    let reconciled = proof.check(&province, &shop, printer).await;
    report.violations = reconciled.as_ref().err().map(|failure| failure.message.clone());
    drop(province);
    if arguments.includes(Only::Postgres) {
        printer.heading("PostgreSQL with two standbys, one function call per purchase");
        match postgres::measure(arguments, &dir.join("postgres")) {
            Ok(postgres) => report.postgres = Some(postgres),
            Err(reason) => printer.line(format!("  not measured: {reason}")),
        }
    }
    printer.heading("Summary");
    report.print_summary(printer);
    if arguments.midnight {
        report.midnight = Some(Box::pin(midnight::measure(arguments, &dir.join("midnight"), printer)).await?);
    }
    if arguments.scale_accounts > 0 {
        report.scale = Some(Box::pin(scale::measure(arguments, &dir.join("scale"), printer)).await?);
    }
    if arguments.days > 0 {
        report.days = Some(Box::pin(days::measure(arguments, &dir.join("days"), printer)).await?);
    }
    if arguments.scrub_orders > 0 {
        report.scrub = Some(Box::pin(scrub::measure(arguments, &dir.join("scrub"), printer)).await?);
    }
    if let Some(path) = &arguments.json {
        report::write(&report, path)?;
    }
    report.page().write(arguments, printer)?;
    reconciled
}

/// Measures the mix, whose rate is the peak that other measurements refer to, and then those that are selected.
async fn measure_all(
    bench: &Bench<'_>,
    (buyers, shop): (&Buyers, &Shop),
    proof: &mut AcknowledgedPurchases,
    report: &mut Report,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let Bench { arguments, province } = *bench;
    let connections = arguments.connections;
    let workload = |mix| bench.workload(mix, buyers, shop);
    printer.heading(format!(
        "Requests over HTTP: {connections} connections, {} ms to the rails, {} ms to the SMSC",
        arguments.rail_delay_ms, arguments.smsc_delay_ms
    ));
    report.add(bench.measure_http(report::MIX, connections, &workload(Mix::Full), proof).await?, printer);
    let peak = report.peak().purchases_per_second;

    let pooled = connections.min(postgres::CLIENTS_MAX);
    for (only, name, connections, load) in [
        (Only::Wallet, report::WALLET, connections, workload(WALLET)),
        (Only::National, report::NATIONAL, connections, workload(Mix::Only(Kind::National))),
        (Only::Postgres, report::POOLED, pooled, workload(WALLET)),
        (Only::Batches, "batches", BATCHES.1, HttpLoad { batch: Some(BATCHES.0), ..workload(WALLET) }),
    ] {
        if arguments.includes(only) {
            report.add(bench.measure_http(name, connections, &load, proof).await?, printer);
        }
    }
    if arguments.includes(Only::OpenLoop) {
        let run = Duration::from_secs(arguments.open_loop_seconds);
        let load = HttpLoad { pace: Pace::Open(peak / 2), run, ..workload(Mix::Full) };
        report.add(bench.measure_http(report::OPEN_LOOP, connections, &load, proof).await?, printer);
    }
    if arguments.includes(Only::Overload) {
        let mut flood = bench.connect(OVERLOAD.0, Mix::Full).await?;
        let mut beside = bench.connect(BACKING_OFF, Mix::Full).await?;
        let paces = [Pace::Flood(OVERLOAD.1 * peak), Pace::BackingOff];
        let loads = paces.map(|pace| HttpLoad { pace, ..workload(Mix::Full) });
        let start = bench.start(&flood, Mix::Full).await?;
        let (mut all, backing_off) =
            tokio::join!(http_load::buy(&mut flood, &loads[0]), http_load::buy(&mut beside, &loads[1]));
        all.done.add(&backing_off.done);
        all.orders.extend(backing_off.orders);
        report.add(bench.finish("overload", start, all, proof).await?, printer);
        report.compare_overload(backing_off.done, printer);
    }
    if arguments.includes(Only::NodeDown) {
        let follower = province.node(scale::follower(province).await?);
        follower.kill();
        report.add(bench.measure_http("node-down", connections, &workload(Mix::Full), proof).await?, printer);
        province.cluster.restart(follower).await?;
    }
    Ok(())
}
