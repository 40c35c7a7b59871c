//! Millions of purchases in one run: memory use during the run, the lasting cost of each purchase, and refunds of the
//! first orders.
//!
//! The first half is a burst in real time, so rows are evicted because of their number. In the second half business
//! time advances by half a day after each part, so rows are evicted by age and request ids expire.

use std::path::Path;

use serde::Serialize;

use super::count::bytes_below;
use super::latency::{Latency, figure, ms, per_second, ratio};
use super::measure::{Bench, query_leader, read, rows, wait_for_eviction_policy};
use super::processes::{Province, bench_url, usage_of};
use super::proposer::{Purchases, Refunds, Rows, RunResult, millis};
use super::reconcile::AcknowledgedPurchases;
use super::scale::{follower, fresh_start};
use super::usage::Usage;
use super::{PRICE, shop};
use crate::command_line::{BenchArguments, Failure, Printer};

const PARTS: u64 = 20;
/// Number of purchases from which each part has enough orders for the refunds.
pub(super) const PURCHASES_MIN: u64 = 100 * PARTS;
/// Business time that passes after each part of the second half, in ms.
const HALF_DAY_MS: i64 = 12 * 3_600_000;
/// Number of purchases from which the recent orders to refund are sampled.
const NEW_PURCHASES: u64 = 50_000;
/// Number of purchases in flight during the refunds, and the duration of that load in ms.
const BESIDE: (usize, u64) = (64, 20_000);
/// Purchases per day of a large province.
const DAY: u64 = 23_000_000;

/// One part of the run.
#[derive(Debug, Serialize)]
struct Part {
    purchases: u64,
    per_second: u64,
    leader_ns: u64,
    resident_mib: u64,
    #[serde(flatten)]
    rows: Rows,
}

/// Figures of the long run.
#[derive(Debug, Serialize)]
pub(super) struct LongRun {
    parts: Vec<Part>,
    /// Refund latencies of old and of recent orders: in an idle province, then under load.
    refunds: [[Latency; 2]; 2],
    disk_bytes_per_purchase: u64,
    /// Memory of a replica restarted from its snapshot, beyond that with only its accounts, per request id.
    resident_bytes_per_request_id: u64,
    start_ms: u64,
}

/// Runs the measurement in a new province.
pub(super) async fn measure(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<LongRun, Failure> {
    printer.heading(format!("{} purchases in one run; replicas: {}", figure(arguments.purchases), arguments.replicas));
    let province = Province::start(arguments, dir, arguments.replicas).await?;
    wait_for_eviction_policy(&province).await?;
    let bench = Bench { arguments, province: &province };
    bench.load(arguments.accounts.into(), printer).await?;
    let (shop, mut days) = (shop::open(&province, arguments.sps).await?, 0);
    pass_half_a_day(&bench).await?;
    let restarted = follower(&province).await?;
    let (_, resident_before, _) = fresh_start(&province, restarted).await?;
    let ids_before = rows(&province).await?.cold_requests;
    // A restarted node is back at the system time.
    catch_up_clocks(&province).await?;

    let data = dir.join(province.nodes[0].name());
    let on_disk = || bytes_below(&data).map_err(|error| Failure::check(format!("{}: {error}", data.display())));
    let mut proof = AcknowledgedPurchases::default();
    let mut parts = Vec::new();
    let mut first = Vec::new();
    let disk_before = on_disk()?;
    let usual = Purchases::counted(&shop, arguments.accounts.into(), arguments.purchases.div_ceil(PARTS));
    printer.line("   purchases  day    rate/s  leader µs  resident MiB  orders in memory  cold request ids");
    for part in 1..=PARTS {
        let before = Usage::now(&province);
        let done: RunResult =
            query_leader(&province, "/bench/purchases", &Purchases { run: part, ..usual.clone() }).await?;
        let (leader, rows) = (province.leader().await?.name(), rows(&province).await?);
        let resident_mib = usage_of(province.leader().await?).resident_bytes >> 20;
        if part >= PARTS / 2 {
            pass_half_a_day(&bench).await?;
        }
        let rate = per_second(done.acknowledged, millis(before.elapsed()));
        let used = before.until_now(&province, done.acknowledged);
        let leader_ns = used.iter().find(|used| used.process == leader).map_or(0, |used| used.purchase_ns);
        let purchases = part * usual.count;
        let [a, b, c, d, e] = [purchases, rate, resident_mib, rows.orders, rows.cold_requests].map(figure);
        printer.line(format!(
            "  {a:>10}  {:>3}  {b:>8}  {:>9}  {c:>12}  {d:>16}  {e:>16}",
            days / 2,
            ratio(leader_ns, 1_000)
        ));
        for (name, count) in &done.errors {
            printer.line(format!("    {} failed with {name}", figure(*count)));
        }
        days += u64::from(part >= PARTS / 2);
        proof.bought(&done, Vec::new());
        parts.push(Part { purchases, per_second: rate, leader_ns, resident_mib, rows });
        if part == 1 {
            first = done.orders;
        }
    }
    let disk_bytes_per_purchase = on_disk()?.total.saturating_sub(disk_before.total) / (PARTS * usual.count);
    proof.check(&province, &shop, PRICE, printer).await?;

    let refunds = refund(&bench, &usual, first, printer).await?;
    pass_half_a_day(&bench).await?;
    let ids = rows(&province).await?.cold_requests.saturating_sub(ids_before);
    let (_, resident, start_ms) = fresh_start(&province, restarted).await?;
    let resident_bytes_per_request_id = resident.saturating_sub(resident_before) / ids.max(1);
    printer.line(format!(
        "  restarted from its snapshot, a replica uses {} MiB ({} with only its accounts); it starts in {} ms",
        figure(resident >> 20),
        figure(resident_before >> 20),
        figure(start_ms)
    ));
    printer.line(format!(
        "  a completed purchase keeps {resident_bytes_per_request_id} bytes in memory until its request id expires, \
         and {} on disk: {} GB a year at {} a day",
        figure(disk_bytes_per_purchase),
        figure(disk_bytes_per_purchase * DAY * 365 / 1_000_000_000),
        figure(DAY)
    ));
    Ok(LongRun { parts, refunds, disk_bytes_per_purchase, resident_bytes_per_request_id, start_ms })
}

/// Refunds the `first` orders and recent ones alternately: half in an idle province, half under load.
async fn refund(
    bench: &Bench<'_>,
    usual: &Purchases,
    mut first: Vec<String>,
    printer: &mut Printer,
) -> Result<[[Latency; 2]; 2], Failure> {
    let fresh = Purchases { run: PARTS + 1, count: NEW_PURCHASES.min(usual.count), ..usual.clone() };
    let mut new = bench.query_leader::<RunResult>("/bench/purchases", &fresh).await?.orders;
    bench.wait_until_idle().await?;
    let half = first.len().min(new.len()) / 2;
    let later = Refunds { old: first.split_off(half), new: new.split_off(half) };
    let quiet: Result<[Latency; 2], String> =
        bench.query_leader("/bench/refunds", &Refunds { old: first, new }).await?;
    let beside = Purchases { run: PARTS + 2, count: 0, in_flight: BESIDE.0, run_ms: BESIDE.1, ..usual.clone() };
    let (_, busy): (RunResult, Result<[Latency; 2], String>) = tokio::try_join!(
        bench.query_leader("/bench/purchases", &beside),
        bench.query_leader("/bench/refunds", &later)
    )?;
    let both = [quiet.map_err(Failure::check)?, busy.map_err(Failure::check)?];
    for (name, [old, new]) in ["in an idle province", "under load"].into_iter().zip(both) {
        printer.line(format!(
            "  {half} refunds of the first orders, {name}: p50 {} ms, p99 {} ms; of new ones {} and {} ms: {} × their p99",
            ms(old.p50_us),
            ms(old.p99_us),
            ms(new.p50_us),
            ms(new.p99_us),
            ratio(old.p99_us, new.p99_us)
        ));
    }
    Ok(both)
}

/// Waits until the province is idle, advances its clocks by half a day, and waits until completed rows are evicted.
async fn pass_half_a_day(bench: &Bench<'_>) -> Result<(), Failure> {
    bench.wait_until_idle().await?;
    for node in &bench.province.nodes {
        move_clock(bench.province, &bench_url(node), HALF_DAY_MS).await?;
    }
    bench.until("rows are not evicted", |rows| rows.orders + rows.requests == 0).await?;
    bench.wait_until_idle().await
}

async fn move_clock(province: &Province, url: &String, by_ms: i64) -> Result<i64, Failure> {
    let request =
        async |ms: i64| read::<i64>(province.caller.post(std::slice::from_ref(url), "/bench/clock", &ms.into()).await?);
    request(request(0).await? + by_ms).await
}

async fn catch_up_clocks(province: &Province) -> Result<(), Failure> {
    for node in &province.nodes {
        if move_clock(province, &bench_url(node), 0).await? == 0 {
            move_clock(province, &bench_url(node), HALF_DAY_MS).await?;
        }
    }
    Ok(())
}
