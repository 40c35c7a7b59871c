//! `mpss demo`: a nation in one process, and the scripted day that shows what it does.
//!
//! ```text
//!  nation  the cluster, on threads               stage   one line for each step, compared with what must be
//!  control testers move the clock, stop nodes    day     the scenes, in their order
//!  live    what stays up after the day           books   the books of all provinces, and the proof
//! ```
//!
//! Everything the day does goes through the public HTTP interface. A node is killed by dropping its
//! runtime, so nothing of it gets a chance to clean up.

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

/// Carries out `mpss demo`.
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

/// The nodes of this process book one side of clearing only.
#[cfg(feature = "mutants")]
fn break_books() -> Result<(), Failure> {
    mpss_domain::base::mutant::plant_everywhere(mpss_domain::base::mutant::Mutant::ClearingOneSide);
    Ok(())
}

#[cfg(not(feature = "mutants"))]
fn break_books() -> Result<(), Failure> {
    Err(Failure::usage("--break books: this build cannot; build it with --features mutants"))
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
    // Broken books are nothing to stay up with, unless a tester drives them.
    let once = arguments.once || arguments.breakage.is_some() && arguments.ready_file.is_none();
    if !once {
        // The scripted day has SPs of its own, and nobody who looks at pages.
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
            signal = stop.wait() => return Err(Failure::start(format!("{signal} while the day was played"))),
        };
        return live::stay(nation, &cast, printer, &mut stop).await;
    }
    invite(&nation, printer);
    serve(nation, stop, printer).await
}

/// Stays up until a signal, or until a node must not go on.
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
    let style = ProgressStyle::with_template("  {bar:32} {pos}/{len} {msg}").expect("a template that is right");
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

/// Plays the scripted day without telling each step, so that there is something to look at.
async fn quiet_day(nation: Nation, printer: &mut Printer) -> Result<(Nation, cast::Cast), Failure> {
    printer.line("\nPlaying a day: accounts, goods, purchases, refunds, a leader that is killed …");
    let mut quiet = Printer::to(Box::new(std::io::sink()));
    let mut stage = Stage::new(nation, &mut quiet)?;
    day::play(&mut stage).await?;
    let (wrong, steps, cast) = (stage.wrong().to_vec(), stage.steps(), stage.cast.clone());
    let nation = stage.into_nation();
    printer.line(format!("{steps} steps played; `mpss demo --once` tells each of them and proves the books"));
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
        let good = format!("{steps} steps in {seconds} s, all as they must be; the books balance");
        printer.line(printer.paint(Paint::Good, &good));
        Ok(())
    } else {
        let list = wrong.iter().map(|what| format!("\n  {what}")).collect::<String>();
        Err(Failure::check(format!("{} of what was checked is not as it must be:{list}", wrong.len())))
    };
    stage.into_nation().stop();
    verdict
}
