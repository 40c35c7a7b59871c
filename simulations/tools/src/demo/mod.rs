//! `mpss demo`: the national platform and three provinces in one process. By default it is the [`live`] demo for a
//! browser. `--once` runs a scripted day instead, `--flow` runs [`flows`] of the specification, and `--ready-file` leaves
//! the nation empty for scripts and tests.
//!
//! The scripted day uses only the HTTP API. It prints one line per step, compares each result with the expected one,
//! and ends with a reconciliation of all ledgers. A node is killed by dropping its runtime, so it gets no chance to
//! clean up.

use std::time::{Duration, Instant};

use mpss_domain::ProvinceId;
use mpss_harness::launcher::{DataDir, Mode, Plan, Runner};
use mpss_mutants::Mutant;

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Breakage, DemoArguments, Failure, Paint, Printer, client_runtime, ready_file};

pub(crate) mod cluster;
mod company;
mod compliance;
pub(crate) mod control;
mod day;
pub(crate) mod flows;
mod live;
mod office;
pub(crate) mod payout_account;
mod reconcile;
mod runner;
mod secure;
pub(crate) mod subscribers;

use cluster::DemoCluster;
use runner::DayRunner;

/// Runs `mpss demo`.
pub(crate) fn run(arguments: &DemoArguments, printer: &mut Printer) -> Result<(), Failure> {
    if let Some(Breakage::Books) = arguments.breakage {
        break_ledger()?;
    }
    let scripts = arguments.flow.as_deref().map(flows::select).transpose()?;
    if scripts.is_some() {
        flows::create_reports(arguments)?;
    }
    mpss_runtime::real::disk::restrict_umask();
    let mut dir = DataDir::open(arguments.data_dir.as_deref(), "demo")?;
    dir.start_logs(&arguments.log)?;
    let runtime = client_runtime()?;
    let ended = match &scripts {
        Some(scripts) => runtime.block_on(Box::pin(flows::run(arguments, scripts, dir.path(), printer))),
        None => runtime.block_on(demo(arguments, dir.path(), printer)),
    };
    runtime.shutdown_background();
    ended.map_err(|failure| dir.keep_on_failure(failure))
}

/// Makes the nodes of this process post only one side of clearing.
fn break_ledger() -> Result<(), Failure> {
    if !mpss_mutants::IS_AVAILABLE {
        return Err(Failure::usage("--break books: not available in this build; build it with --features mutants"));
    }
    Mutant::ClearingOneSide.plant_in_process();
    Ok(())
}

async fn demo(arguments: &DemoArguments, dir: &std::path::Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let started = Instant::now();
    // With corrupted ledgers the demo stays up only for a tester who drives it.
    let once = arguments.once || arguments.breakage.is_some() && arguments.ready_file.is_none();
    let is_live = !once && arguments.ready_file.is_none();
    let mode = if arguments.secure && !once { Mode::Production } else { Mode::Development };
    let plan = Plan::new(Runner::Threads, &cluster::provinces(), 3).mode(mode).shared_machine();
    let plan = Plan { has_rails: true, has_portal: true, starts_at: arguments.starts_at, ..plan };
    let timeline = live::Timeline::until(arguments.starts_at);
    let listeners = is_live.then(live::RoleListeners::bind).transpose()?;
    let plan = match &listeners {
        Some(listeners) => live::plan(plan, dir, &timeline, listeners)?,
        None => plan,
    };
    let plan = arguments.set.iter().fold(plan, Plan::set);
    let mut cluster = tokio::select! {
        biased;
        cluster = cluster::start_with_bar(dir, plan, printer) => cluster?,
        signal = stop.wait() => return Err(Failure::start(format!("{signal} before it was ready"))),
    };
    if let Some(listeners) = listeners {
        return Box::pin(live::run(cluster, listeners, &timeline, printer, &mut stop)).await;
    }
    if let Some(file) = arguments.ready_file.as_ref().filter(|_| arguments.secure) {
        Box::pin(secure::open(&cluster, file, printer)).await?;
        return serve(cluster, stop, printer).await;
    }
    if !once {
        // The scripted day has its own SPs and uses no pages.
        cluster.admit_portal_sp().await?;
    }
    print_instructions(&cluster, printer, started.elapsed());
    if let Some(path) = &arguments.ready_file {
        ready_file::write(path, &cluster.ready_file())?;
    }
    if once {
        return run_day(cluster, printer).await;
    }
    invite(&cluster, printer);
    serve(cluster, stop, printer).await
}

/// Runs until a stop signal or a fatal error.
async fn serve(cluster: DemoCluster, mut stop: StopSignal, printer: &mut Printer) -> Result<(), Failure> {
    let ended = tokio::select! {
        biased;
        reason = cluster.wait_fatal() => Err(Failure::stopped(reason)),
        _ = stop.wait() => Ok(()),
    };
    printer.line("\nstopping");
    cluster.stop();
    ended
}

fn guangdong() -> ProvinceId {
    ProvinceId::new(44).expect("a province of the demo")
}

fn print_instructions(cluster: &DemoCluster, printer: &mut Printer, took: Duration) {
    printer.heading(format!(
        "MPSS: the national platform and {} provinces, three replicas each, ready in {} ms",
        cluster::PROVINCES.len() - 1,
        took.as_millis()
    ));
    for province in cluster::provinces() {
        let urls = cluster.urls(province).join("  ");
        printer.line(format!("  {} {province}  {urls}", crate::command_line::pad(province.name_zh(), 8)));
    }
    for province in cluster::provinces() {
        let urls = cluster::portals(cluster, province).join("  ");
        printer.line(format!("  {} {province}  {urls}", crate::command_line::pad("门户", 8)));
    }
    for (name, url) in cluster.simulators() {
        printer.line(format!(
            "  {}  {}  {url}",
            crate::command_line::pad("模拟器", 11),
            crate::command_line::pad(name, 9)
        ));
    }
}

fn invite(cluster: &DemoCluster, printer: &mut Printer) {
    let guangdong = guangdong();
    let Some(listener) = cluster.urls(guangdong).into_iter().next() else { return };
    let plan = mpss_routing::national_plan();
    let number = mpss_routing::subscribers_of(&plan, guangdong).at(1_000);
    let number = number.map_or_else(|| "18900000000".to_owned(), |number| number.to_string());
    let sms = cluster.sms_url();
    printer.heading("Try it");
    printer.line(format!("  curl {listener}/v1/number-plan/{number}"));
    printer.line(format!(
        "  curl {listener}/v1/accounts -H 'authorization: Bearer dev-channel' -H 'idempotency-key: first' \\\n    \
         -H 'content-type: application/json' -d '{{\"msisdn\": \"{number}\", \"kind\": \"virtual\", \"payment_password\": \"{}\"}}'",
        subscribers::PASSWORD
    ));
    printer.line(format!("  curl {sms}/simulator/sms/{number}"));
    printer.line(format!(
        "  curl {sms}/simulator/sms/{number}/inbound -H 'content-type: application/json' -d '{{\"text\": \"YE\"}}'"
    ));
    printer.line(format!("  curl {listener}/v1/cluster -H 'authorization: Bearer dev-operator'"));
    printer.line(format!("  {listener}/operator in a browser, to sign in as any built-in staff user"));
    printer.line(format!("  curl {listener}/openapi.json"));
    let urls = |province| cluster.urls(province).iter().map(|url| format!(" --url {url}")).collect::<String>();
    let all: Vec<_> = cluster::provinces().into_iter().map(urls).collect();
    printer.line(format!("  mpss status{}", all.join(" \\\n   ")));
    printer.line(format!("\ndata and logs in {}; Ctrl-C ends it", cluster.dir().display()));
}

async fn run_day(cluster: DemoCluster, printer: &mut Printer) -> Result<(), Failure> {
    let started = Instant::now();
    let mut runner = DayRunner::new(cluster, printer)?;
    let fatal = runner.cluster.wait_fatal();
    let fault = tokio::select! {
        biased;
        reason = fatal => Err(Failure::check(reason)),
        fault = Box::pin(day::run(&mut runner)) => fault,
    };
    let mut found: Vec<_> = fault.as_ref().err().map(ToString::to_string).into_iter().collect();
    found.extend(reconcile::check(&mut runner).await?);
    if let Ok(products) = &fault
        && runner.cluster.fatal().is_none()
    {
        day::close(&mut runner, products).await?;
    }
    let mut violations = [runner.violations(), &found].concat();
    violations.dedup();
    let steps = runner.steps();
    let printer = runner.printer();
    printer.line("");
    let result = if violations.is_empty() {
        let seconds = started.elapsed().as_secs();
        let summary = format!("{steps} steps in {seconds} s, all as expected; the books balance");
        printer.line(printer.paint(Paint::Success, &summary));
        Ok(())
    } else {
        let list = violations.iter().map(|what| format!("\n  {what}")).collect::<String>();
        Err(Failure::check(format!("{} checks failed:{list}", violations.len())))
    };
    runner.into_cluster().stop();
    result
}
