//! Midnight under load (accounting 8.5). Business time is set so that the day cut falls into a run of purchases over
//! HTTP, and the second around the cut is compared with the ten seconds before.

use std::cell::RefCell;
use std::path::Path;
use std::time::{Duration, Instant};

use mpss_domain::LogTime;
use mpss_harness::launcher::clocks::ahead_ms;
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use serde::Serialize;

use super::http_load::{self, HttpLoad};
use super::latency::{Latency, figure, ms, new_histogram};
use super::measure::{Bench, read, rows, wait_for_eviction_policy};
use super::mix::WALLET;
use super::processes::{Province, bench_url};
use super::proposer::{micros, millis};
use super::reconcile::AcknowledgedPurchases;
use crate::command_line::{BenchArguments, Failure, Printer};

/// Duration of the baseline before the cut.
const BEFORE: Duration = Duration::from_secs(10);
/// The measured window extends this far on both sides of midnight, because earlier requests also wait for the cut.
const HALF: Duration = Duration::from_millis(500);
/// Duration of the load after that window.
const AFTER: Duration = Duration::from_secs(2);
/// Time before midnight at which accounts are opened; long enough for all of them.
const PREPARATION: Duration = Duration::from_secs(3_600);

/// Figures of the day cut.
#[derive(Debug, Serialize)]
pub(super) struct Midnight {
    /// The day that was cut.
    day: String,
    /// Latency of the purchases sent during the baseline.
    before: Latency,
    /// Latency of the purchases sent in the second around the cut.
    cut: Latency,
    /// The p99 around the cut, in percent of the baseline's.
    p99_percent: u64,
    /// Number of unsuccessful responses in the whole run.
    refused: u64,
}

/// Runs the measurement in a new province.
pub(super) async fn measure(
    arguments: &BenchArguments,
    dir: &Path,
    printer: &mut Printer,
) -> Result<Midnight, Failure> {
    printer.heading("Midnight under load");
    let province = Province::start(arguments, dir, 3).await?;
    wait_for_eviction_policy(&province).await?;
    let day = LogTime(TokioClock::new().wall_ms()).plus_ms(2 * millis(PREPARATION)).business_day();
    let midnight = day.next().start();
    set_clocks(&province, midnight, PREPARATION).await?;
    let bench = Bench { arguments, province: &province };
    let (buyers, shop) = bench.open_market(printer).await?;

    let (mut pool, warm_up) =
        (bench.connect(arguments.connections, WALLET).await?, Duration::from_secs(arguments.warm_up_seconds));
    let cut_at = set_clocks(&province, midnight, warm_up + BEFORE + HALF).await?;
    let (before, cut) = (RefCell::new(new_histogram()), RefCell::new(new_histogram()));
    let each = |sent: Instant, took: Duration| {
        if sent + HALF + BEFORE >= cut_at && sent < cut_at + HALF {
            let window = if sent + HALF < cut_at { &before } else { &cut };
            window.borrow_mut().saturating_record(micros(took));
        }
    };
    let request = HttpLoad { run: BEFORE + 2 * HALF + AFTER, each: &each, ..bench.workload(WALLET, &buyers, &shop) };
    let bought = http_load::buy(&mut pool, &request).await;
    if rows(&province).await?.now_ms < midnight.0 || cut.borrow().is_empty() {
        return Err(Failure::check("no purchase was made in the second of the cut".to_owned()));
    }

    let (before, cut) = (Latency::of(&before.borrow()), Latency::of(&cut.borrow()));
    let (p99_percent, refused) = (cut.p99_us * 100 / before.p99_us.max(1), bought.done.errors.values().sum());
    printer.line(format!(
        "  p99 in the second of the cut {} ms, in the ten before {} ms: {p99_percent} %; refused: {}",
        ms(cut.p99_us),
        ms(before.p99_us),
        figure(refused)
    ));
    let mut proof = AcknowledgedPurchases::default();
    proof.bought(&bought.done, bought.orders);
    province.set_smsc_delay(0);
    bench.wait_until_idle().await?;
    proof.check(&province, &shop, printer).await?;
    Ok(Midnight { day: day.to_string(), before, cut, p99_percent, refused })
}

/// Sets every node's business time to `left` before `midnight`, and returns the instant at which midnight comes.
pub(super) async fn set_clocks(province: &Province, midnight: LogTime, left: Duration) -> Result<Instant, Failure> {
    let comes = Instant::now() + left;
    let requested_ms = ahead_ms(LogTime(midnight.0 - millis(left)), &TokioClock::new());
    for node in &province.cluster.nodes() {
        let response = province.caller.post(&[bench_url(node)], "/bench/clock", &requested_ms.into()).await?;
        if read::<i64>(response)? != requested_ms {
            return Err(Failure::check("midnight came while the accounts were opened".to_owned()));
        }
    }
    Ok(comes)
}
