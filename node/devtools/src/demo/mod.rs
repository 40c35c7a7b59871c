//! `mpss demo`: a nation in one process, and the scripted day that shows what it does.
//!
//! ```text
//!  place   ports, folders, settings files        stage   one line for each step, compared with what must be
//!  nation  nodes on threads of their own         day     the scenes, in their order
//!  fleet   the nodes that run, and their clocks  books   the books of all provinces, and the proof
//!  live    what stays up after the day           control testers move the clock, stop and start nodes
//! ```
//!
//! Everything the day does goes through the public HTTP interface. A node is killed by dropping its
//! runtime, so nothing of it gets a chance to clean up.

use std::fs::OpenOptions;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use mpss_domain::{LogTime, ProvinceId};
use mpss_simulators::sms::SmsSimulator;

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Breakage, DemoArguments, Failure, Paint, Printer, client_runtime, ready_file};

mod books;
mod cast;
pub(crate) mod certificates;
pub(crate) mod clocks;
mod control;
mod day;
mod fleet;
mod live;
pub(crate) mod nation;
mod node_threads;
pub(crate) mod payout_account;
pub(crate) mod place;
mod secure;
mod sp_events;
mod stage;

use mpss_node::telemetry::{LogTarget, start_logs};
use nation::{Nation, Progress};
use place::{Folder, Map};
use stage::Stage;

/// Log file of a node, below the data folder.
const LOG_FILE: &str = "mpss.log";
/// Settings of the demo's nodes that differ from the defaults: segments stay small, so that twelve nodes do not pre-write
/// gigabytes; leaders may be silent for longer, because all nodes wait for the same processors.
const SETTINGS: [&str; 4] = [
    "replication.segment_bytes = 8388608",
    "replication.heartbeat_ms = 100",
    "replication.election_min_ms = 400",
    "replication.election_max_ms = 800",
];

/// Carries out `mpss demo`.
pub(crate) fn run(arguments: &DemoArguments, printer: &mut Printer) -> Result<(), Failure> {
    if let Some(Breakage::Books) = arguments.breakage {
        break_books()?;
    }
    let mut folder = Folder::open(arguments.data_dir.as_deref(), "demo")?;
    let log = folder.path().join(LOG_FILE);
    let file = OpenOptions::new().create(true).append(true).open(&log);
    let file = file.map_err(|error| Failure::start(format!("{}: {error}", log.display())))?;
    start_logs(&arguments.log, "text", LogTarget::File(file))
        .map_err(|error| Failure::usage(error.replace("telemetry.log", "--log")))?;
    let runtime = client_runtime()?;
    let ended = runtime.block_on(demo(arguments, folder.path(), printer));
    runtime.shutdown_background();
    if let Err(failure) = &ended {
        // What the nodes logged is what explains it.
        let kept = folder.keep();
        return Err(Failure {
            what: format!("{}\nlogs and data are kept in {}", failure.what, kept.display()),
            ..failure.clone()
        });
    }
    ended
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
    let mut map = Map::open(folder, &nation::provinces())?.with_outside(folder)?;
    if arguments.secure {
        map.secure()?;
    }
    let is_set = |own: &&str| arguments.set.iter().any(|line| line.split([' ', '=']).next() == own.split(' ').next());
    let settings: Vec<_> =
        SETTINGS.into_iter().filter(|own| !is_set(own)).chain(arguments.set.iter().map(String::as_str)).collect();
    let mut nation = tokio::select! {
        biased;
        nation = start(folder, map, &settings, arguments.starts_at, printer) => nation?,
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
        ready_file::write(path, &nation.urls())?;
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

async fn start(
    folder: &std::path::Path,
    map: Map,
    settings: &[&str],
    starts_at: Option<LogTime>,
    printer: &Printer,
) -> Result<Nation, Failure> {
    let target = if printer.is_terminal() { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
    let nodes = map.places.len() as u64;
    // Whose numbers are at home elsewhere is told where to text; in the day it is Guangdong that is asked.
    let sms = SmsSimulator::new()
        .bringing_words_to(&map.urls(guangdong()), hex::decode(map.words_key()).expect("hex digits"))
        .map_err(|error| Failure::start(error.to_string()))?;
    let bar = ProgressBar::with_draw_target(Some(2 * nodes), target);
    let style = ProgressStyle::with_template("  {bar:32} {pos}/{len} {msg}").expect("a template that is right");
    bar.set_style(style);
    let started = Nation::start(folder, map, &sms, settings, starts_at, |progress| {
        bar.inc(1);
        bar.set_message(match progress {
            Progress::Started(place) => format!("{} started", place.name()),
            Progress::Ready(place) => format!("{} ready", place.name()),
        });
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
        let urls = nation.map().urls(province).join("  ");
        printer.line(format!("  {} {province}  {urls}", crate::command_line::pad(province.name_zh(), 8)));
    }
    for province in nation::provinces() {
        let urls = nation.map().portals(province).join("  ");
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
    let Some(door) = nation.map().urls(guangdong).into_iter().next() else { return };
    let plan = mpss_routing::national_plan();
    let number = mpss_routing::subscribers_of(&plan, guangdong).at(1_000);
    let number = number.map_or_else(|| "18900000000".to_owned(), |number| number.to_string());
    let sms = nation.map().sms_url();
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
    let urls = |province| nation.map().urls(province).iter().map(|url| format!(" --url {url}")).collect::<String>();
    let all: Vec<_> = nation::provinces().into_iter().map(urls).collect();
    printer.line(format!("  mpss status{}", all.join(" \\\n   ")));
    printer.line(format!("\ndata and logs in {}; Ctrl-C ends it", nation.folder().display()));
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
