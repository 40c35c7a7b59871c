//! The effect of many accounts on a purchase: the busiest node's CPU time compared with a province with few accounts,
//! and the latency while a snapshot is written.

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::time::{Duration, Instant};

use serde::Serialize;

use super::http_load::{self, HttpLoad, Pace};
use super::latency::{Latency, figure, ms, new_histogram, ratio};
use super::measure::{Bench, numbers};
use super::mix::{Buyers, WALLET};
use super::processes::Province;
use super::proposer::{micros, millis};
use super::reconcile::AcknowledgedPurchases;
use super::shop::{self, Shop};
use crate::command_line::{BenchArguments, Failure, Printer};

pub(super) const FEW_ACCOUNTS: u64 = 10_000;
/// Each figure is the median of this many comparisons, so that one stall does not decide it.
const ROUNDS: u64 = 7;
const SNAPSHOTS: u64 = 3;
/// Maximum duration of a snapshot.
const SNAPSHOT_MAX: Duration = Duration::from_secs(3_600);
/// Duration of the baseline before a snapshot.
const BEFORE: Duration = Duration::from_secs(10);

/// Figures of a province with many accounts.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(super) struct ManyAccounts {
    /// The busiest node's CPU time per purchase, in percent of that with few accounts.
    cost_percent: u64,
    /// Latency of an open loop at half the peak rate: before a snapshot and during it.
    latency: [Latency; 2],
}

/// Measures `province`, which has `accounts` accounts, alternately with a new, small one.
pub(super) async fn measure(
    arguments: &BenchArguments,
    (province, accounts): (&Province, u64),
    dir: &Path,
    printer: &mut Printer,
) -> Result<ManyAccounts, Failure> {
    let small = Province::start(arguments, dir, arguments.replicas).await?;
    let [many, few] = [province, &small].map(|province| Bench { arguments, province });
    let few_buyers = few.open_accounts(FEW_ACCOUNTS, 0, printer).await?;
    let buyers = [Buyers { with_wallet: numbers(province, accounts), ..Buyers::default() }, few_buyers];
    many.connect_partners().await?;
    few.connect_partners().await?;
    let shops = [shop::open(province, arguments.sps).await?, shop::open(&small, arguments.sps).await?];
    let mut proof = AcknowledgedPurchases::default();
    let mut rounds = Vec::new();
    let mut rates = Vec::new();
    for round in 0..ROUNDS {
        let mut costs = [0; 2];
        // Alternate the order, so that a machine that slows down favours neither side.
        for side in [round % 2, 1 - round % 2].map(|side| side as usize) {
            let bench = [&many, &few][side];
            let shop = &shops[side];
            let buyers = &buyers[side];
            bench.wait_until_idle().await?;
            let load = bench.workload(WALLET, buyers, shop);
            let measured = bench.measure_http("", arguments.connections, &load, &mut proof).await?;
            let accounts = figure(buyers.with_wallet.len() as u64);
            printer
                .line(format!("  {accounts} accounts: {} µs on the busiest node", ratio(measured.busiest_ns, 1_000)));
            costs[side] = measured.busiest_ns;
            rates.push(measured.sustained_per_second);
        }
        rounds.push(costs[0] * 100 / costs[1].max(1));
    }
    let cost_percent = median(&mut rounds, |percent| *percent);
    printer.line(format!("  with many accounts a purchase takes {cost_percent} % of the time"));
    small.cluster.stop();
    let (rate, mut latencies) = (median(&mut rates, |rate| *rate) / 2, Vec::new());
    for _ in 0..SNAPSHOTS {
        many.wait_until_idle().await?;
        latencies.push(during_snapshot(&many, &shops[0], &buyers[0], rate, printer).await?);
    }
    let latency = median(&mut latencies, |[before, beside]| beside.p99_us * 100 / before.p99_us.max(1));
    printer.line(format!("  a snapshot moves p99 by {} ×", ratio(latency[1].p99_us, latency[0].p99_us)));
    Ok(ManyAccounts { cost_percent, latency })
}

fn median<T: Copy>(all: &mut [T], key: impl Fn(&T) -> u64) -> T {
    *all.select_nth_unstable_by_key(all.len() / 2, key).1
}

/// Buys at a fixed `rate` until the leader has written a snapshot.
async fn during_snapshot(
    bench: &Bench<'_>,
    shop: &Shop,
    buyers: &Buyers,
    rate: u64,
    printer: &mut Printer,
) -> Result<[Latency; 2], Failure> {
    let (mut pool, warm_up) = (
        bench.connect(bench.arguments.connections, WALLET).await?,
        Duration::from_secs(bench.arguments.warm_up_seconds),
    );
    let (started, windows) = (Cell::new(None), [(); 2].map(|()| RefCell::new(new_histogram())));
    let counts_from = Instant::now() + warm_up;
    let each = |sent: Instant, took: Duration| {
        if sent >= counts_from {
            let is_beside = started.get().is_some_and(|started| sent + took >= started);
            windows[usize::from(is_beside)].borrow_mut().saturating_record(micros(took));
        }
    };
    let request =
        HttpLoad { pace: Pace::Open(rate), run: SNAPSHOT_MAX, each: &each, ..bench.workload(WALLET, buyers, shop) };
    let snapshot = async {
        tokio::time::sleep(warm_up + BEFORE).await;
        started.set(Some(Instant::now()));
        bench.province.snapshot(bench.province.leader().await?).await
    };
    tokio::select! {
        biased;
        outcome = snapshot => outcome.map(drop)?,
        _ = http_load::buy(&mut pool, &request) => return Err(Failure::check("the snapshot takes more than an hour")),
    }
    let took = figure(started.get().map_or(0, |started| millis(started.elapsed())));
    let [before, beside] = [0, 1].map(|window| Latency::of(&windows[window].borrow()));
    printer.line(format!(
        "  at {} per second: p99 {} ms, and {} ms in the {took} ms of a snapshot: {} ×",
        figure(rate),
        ms(before.p99_us),
        ms(beside.p99_us),
        ratio(beside.p99_us, before.p99_us)
    ));
    Ok([before, beside])
}
