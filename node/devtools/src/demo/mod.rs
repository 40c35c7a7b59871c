//! `mpss demo`: the national platform and three provinces in one process, and a scripted day that demonstrates them.
//!
//! The scripted day uses only the HTTP API. It prints one line per step, compares each result with the expected one,
//! and ends with a reconciliation of all ledgers. A node is killed by dropping its runtime, so it gets no chance to
//! clean up.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use mpss_domain::ProvinceId;

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Breakage, DemoArguments, Failure, Paint, Printer, client_runtime, ready_file};
use crate::launcher::{DataDir, Mode, Plan, Runner};

mod books;
mod cast;
mod control;
mod day;
mod live;
pub(crate) mod nation;
pub(crate) mod payout_account;
mod secure;
mod stage;

use nation::Nation;
use stage::Stage;

/// Runs `mpss demo`.
pub(crate) fn run(arguments: &DemoArguments, printer: &mut Printer) -> Result<(), Failure> {
    if let Some(Breakage::Books) = arguments.breakage {
        break_books()?;
    }
    let mut folder = DataDir::open(arguments.data_dir.as_deref(), "demo")?;
    folder.start_logs(&arguments.log)?;
    let runtime = client_runtime()?;
    let ended = runtime.block_on(demo(arguments, folder.path(), printer));
    runtime.shutdown_background();
    ended.map_err(|failure| folder.keep_for(failure))
}

/// Makes the nodes of this process post only one side of clearing.
#[cfg(feature = "mutants")]
fn break_books() -> Result<(), Failure> {
    mpss_domain::base::mutant::plant_everywhere(mpss_domain::base::mutant::Mutant::ClearingOneSide);
    Ok(())
}

#[cfg(not(feature = "mutants"))]
fn break_books() -> Result<(), Failure> {
    Err(Failure::usage("--break books: not available in this build; build it with --features mutants"))
}

async fn demo(arguments: &DemoArguments, folder: &std::path::Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let begun = Instant::now();
    let mode = if arguments.secure { Mode::Production } else { Mode::Development };
    let plan = Plan::new(Runner::Threads, &nation::provinces(), 3).mode(mode).crowded();
    let plan = Plan { has_rails: true, has_portal: true, starts_at: arguments.starts_at, ..plan };
    let plan = arguments.set.iter().fold(plan, Plan::set);
    let mut nation = tokio::select! {
        biased;
        nation = start(folder, plan, printer) => nation?,
        signal = stop.wait() => return Err(Failure::start(format!("{signal} before it was ready"))),
    };
    if let Some(file) = arguments.ready_file.as_ref().filter(|_| arguments.secure) {
        Box::pin(secure::open(&nation, file, printer)).await?;
        return serve(nation, stop, printer).await;
    }
    // With corrupted ledgers the demo stays up only for a tester who drives it.
    let once = arguments.once || arguments.breakage.is_some() && arguments.ready_file.is_none();
    if !once {
        // The scripted day has its own SPs and uses no pages.
        nation.admit_portal_sp().await?;
    }
    if once || arguments.ready_file.is_some() {
        introduce(&nation, printer, begun.elapsed());
    } else {
        let provinces = nation::PROVINCES.len() - 1;
        printer.heading(format!("MPSS: the national platform and {provinces} provinces, three nodes each"));
    }
    if let Some(path) = &arguments.ready_file {
        ready_file::write(path, &nation.ready_file())?;
    }
    if once {
        return play(nation, printer).await;
    }
    if arguments.ready_file.is_none() {
        let (nation, cast) = tokio::select! {
            biased;
            played = quiet_day(nation, printer) => played?,
            signal = stop.wait() => return Err(Failure::start(format!("{signal} during the scripted day"))),
        };
        return live::stay(nation, &cast, printer, &mut stop).await;
    }
    invite(&nation, printer);
    serve(nation, stop, printer).await
}

/// Runs until a stop signal or a fatal error.
async fn serve(nation: Nation, mut stop: StopSignal, printer: &mut Printer) -> Result<(), Failure> {
    let ended = tokio::select! {
        biased;
        why = nation.wait_fatal() => Err(Failure::stopped(why)),
        _ = stop.wait() => Ok(()),
    };
    printer.line("\nstopping");
    nation.stop();
    ended
}

async fn start(folder: &std::path::Path, plan: Plan, printer: &Printer) -> Result<Nation, Failure> {
    let target = if printer.is_terminal() { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
    let nodes: u64 = plan.provinces.iter().map(|(_, replicas)| replicas).sum();
    let bar = ProgressBar::with_draw_target(Some(2 * nodes), target);
    let style = ProgressStyle::with_template("  {bar:32} {pos}/{len} {msg}").expect("a valid template");
    bar.set_style(style);
    let started = Nation::start(folder, plan, |node, state| {
        bar.inc(1);
        bar.set_message(format!("{} {state}", node.name()));
    })
    .await;
    bar.finish_and_clear();
    started
}

fn guangdong() -> ProvinceId {
    ProvinceId::new(44).expect("a province of the demo")
}

fn introduce(nation: &Nation, printer: &mut Printer, took: Duration) {
    printer.heading(format!(
        "MPSS: the national platform and {} provinces, three replicas each, ready in {} ms",
        nation::PROVINCES.len() - 1,
        took.as_millis()
    ));
    for province in nation::provinces() {
        let urls = nation.urls(province).join("  ");
        printer.line(format!("  {} {province}  {urls}", crate::command_line::pad(province.name_zh(), 8)));
    }
    for province in nation::provinces() {
        let urls = nation::portals(nation, province).join("  ");
        printer.line(format!("  {} {province}  {urls}", crate::command_line::pad("门户", 8)));
    }
    for (name, url) in nation.simulators() {
        printer.line(format!(
            "  {}  {}  {url}",
            crate::command_line::pad("模拟器", 11),
            crate::command_line::pad(name, 8)
        ));
    }
}

fn invite(nation: &Nation, printer: &mut Printer) {
    let guangdong = guangdong();
    let Some(door) = nation.urls(guangdong).into_iter().next() else { return };
    let plan = mpss_routing::national_plan();
    let number = mpss_routing::subscribers_of(&plan, guangdong).at(1_000);
    let number = number.map_or_else(|| "18900000000".to_owned(), |number| number.to_string());
    let sms = nation.sms_url();
    printer.heading("Try it");
    printer.line(format!("  curl {door}/v1/number-plan/{number}"));
    printer.line(format!(
        "  curl {door}/v1/accounts -H 'authorization: Bearer dev-channel' -H 'idempotency-key: first' \\\n    \
         -H 'content-type: application/json' -d '{{\"msisdn\": \"{number}\", \"kind\": \"virtual\", \"payment_password\": \"{}\"}}'",
        cast::PASSWORD
    ));
    printer.line(format!("  curl {sms}/simulator/sms/{number}"));
    printer.line(format!(
        "  curl {sms}/simulator/sms/{number}/words -H 'content-type: application/json' -d '{{\"text\": \"YE\"}}'"
    ));
    printer.line(format!("  curl {door}/v1/cluster -H 'authorization: Bearer dev-operator'"));
    printer.line(format!("  {door}/operator in a browser, to sign in as any built-in staff user"));
    printer.line(format!("  curl {door}/openapi.json"));
    let urls = |province| nation.urls(province).iter().map(|url| format!(" --url {url}")).collect::<String>();
    let all: Vec<_> = nation::provinces().into_iter().map(urls).collect();
    printer.line(format!("  mpss status{}", all.join(" \\\n   ")));
    printer.line(format!("\ndata and logs in {}; Ctrl-C ends it", nation.dir().display()));
}

/// Runs the scripted day without printing its steps, to give the live demo some data.
async fn quiet_day(nation: Nation, printer: &mut Printer) -> Result<(Nation, cast::Cast), Failure> {
    printer.line("\nRunning a scripted day: accounts, products, purchases, refunds, a failover …");
    let mut quiet = Printer::to(Box::new(std::io::sink()));
    let mut stage = Stage::new(nation, &mut quiet)?;
    day::play(&mut stage).await?;
    let (wrong, steps, cast) = (stage.wrong().to_vec(), stage.steps(), stage.cast.clone());
    let nation = stage.into_nation();
    printer.line(format!("{steps} steps done; `mpss demo --once` prints each of them and reconciles the books"));
    for what in wrong {
        printer.line(printer.paint(Paint::Bad, &format!("  ✗ {what}")));
    }
    Ok((nation, cast))
}

async fn play(nation: Nation, printer: &mut Printer) -> Result<(), Failure> {
    let begun = Instant::now();
    let mut stage = Stage::new(nation, printer)?;
    let fatal = stage.nation.wait_fatal();
    let played = tokio::select! {
        biased;
        why = fatal => Err(Failure::check(why)),
        played = day::play(&mut stage) => played,
    };
    let mut found: Vec<_> = played.err().map(|failure| failure.what).into_iter().collect();
    let is_played = found.is_empty();
    found.extend(books::prove(&mut stage).await?);
    if is_played && stage.nation.fatal().is_none() {
        day::day_end::play(&mut stage).await?;
    }
    let mut wrong = [stage.wrong(), &found].concat();
    wrong.dedup();
    let steps = stage.steps();
    let printer = stage.printer();
    printer.line("");
    let verdict = if wrong.is_empty() {
        let seconds = begun.elapsed().as_secs();
        let good = format!("{steps} steps in {seconds} s, all as expected; the books balance");
        printer.line(printer.paint(Paint::Good, &good));
        Ok(())
    } else {
        let list = wrong.iter().map(|what| format!("\n  {what}")).collect::<String>();
        Err(Failure::check(format!("{} checks failed:{list}", wrong.len())))
    };
    stage.into_nation().stop();
    verdict
}
