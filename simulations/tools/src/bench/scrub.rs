//! The cost of the background scrub: the duration of a pass and of an index rebuild, and the rate of purchases with and
//! without a pass in progress.

use std::path::Path;
use std::time::Instant;

use mpss_cluster::scrub::ScrubOptions;
use mpss_harness::launcher::Node;
use serde::Serialize;
use serde_json::json;

use super::http_load;
use super::latency::{figure, per_second, ratio};
use super::measure::{Bench, read};
use super::mix::WALLET;
use super::processes::{Province, SERVING, bench_url};
use super::proposer::{Purchases, RunResult, ScrubRequest, millis};
use super::reconcile::AcknowledgedPurchases;
use super::scale::{follower, fresh_start};
use crate::command_line::{BenchArguments, Failure, Printer};

/// Whether the scrub runs in each round. The order is symmetric, so that the journal's growth favours neither side.
const ROUNDS: [bool; 8] = [false, true, true, false, true, false, false, true];

/// Figures of the scrub.
#[derive(Debug, Serialize)]
pub(super) struct ScrubCost {
    orders: u64,
    /// Duration of a pass over all data of one replica, at the default rate and without a limit.
    pass_ms: u64,
    unthrottled_pass_ms: u64,
    /// Time from a start without an index until the whole journal is readable.
    reindex_ms: u64,
    /// Rate of purchases with the scrub, in percent of the rate without.
    rate_percent: u64,
}

/// Runs the measurement in a new province.
pub(super) async fn measure(
    arguments: &BenchArguments,
    dir: &Path,
    printer: &mut Printer,
) -> Result<ScrubCost, Failure> {
    printer.heading(format!("Scrub of {} orders; replicas: {}", figure(arguments.scrub_orders), arguments.replicas));
    // An order is written to the journal when it is evicted.
    let province =
        Province::start_with(arguments, dir, arguments.replicas, &[SERVING], &["journal.hot_ms = 1000"]).await?;
    let bench = Bench { arguments, province: &province };
    let (buyers, shop) = bench.open_market(printer).await?;
    set_rates(&province, 0).await?;
    let fill = Purchases::counted(&shop, arguments.accounts.into(), arguments.scrub_orders);
    let filled: RunResult = bench.query_leader("/bench/purchases", &fill).await?;
    let mut proof = AcknowledgedPurchases::default();
    proof.bought(&filled, Vec::new());
    bench.wait_until_evicted().await?;

    let (node, default_rate) = (province.node(follower(&province).await?), ScrubOptions::default().bytes_per_second);
    let reindex_ms = reindex(&province, node, printer).await?;
    let pass_ms = time_pass(&province, node, ("at the default rate", default_rate), printer).await?;
    let unthrottled_pass_ms = time_pass(&province, node, ("unthrottled", u64::MAX), printer).await?;

    let mut sums = [0, 0];
    for is_scrubbing in ROUNDS {
        let mut pool = bench.connect(arguments.connections, WALLET).await?;
        let (started, before) =
            (Instant::now(), set_rates(&province, if is_scrubbing { default_rate } else { 0 }).await?);
        let bought = http_load::buy(&mut pool, &bench.workload(WALLET, &buyers, &shop)).await;
        let scrubbed = (set_rates(&province, 0).await? - before) / arguments.replicas;
        let rate = per_second(bought.done.counted, bought.done.counted_ms);
        printer.line(format!(
            "  {:<7} the scrub: {} purchases per second, {} refused; each replica verified {} MiB/s",
            if is_scrubbing { "with" } else { "without" },
            figure(rate),
            figure(bought.done.errors.values().sum()),
            ratio(per_second(scrubbed, millis(started.elapsed())), 1 << 20)
        ));
        sums[usize::from(is_scrubbing)] += rate;
        proof.bought(&bought.done, bought.orders);
        bench.wait_until_evicted().await?;
    }
    let rate_percent = sums[1] * 100 / u64::max(sums[0], 1);
    printer.line(format!("  purchases with the scrub: {rate_percent} % of the rate without"));
    proof.check(&province, &shop, printer).await?;
    Ok(ScrubCost { orders: filled.acknowledged, pass_ms, unthrottled_pass_ms, reindex_ms, rate_percent })
}

/// Restarts `node` without its index, and returns the time until the index is rebuilt, in ms.
async fn reindex(province: &Province, node: &Node, printer: &mut Printer) -> Result<u64, Failure> {
    // Without a new snapshot, the log replay would index a part of the journal.
    let (_, _, start_ms) = fresh_start(province, node.number).await?;
    node.kill();
    let index = node.data_dir.join("journal/index");
    std::fs::remove_dir_all(&index).map_err(|error| Failure::check(format!("{}: {error}", index.display())))?;
    let started = Instant::now();
    province.cluster.restart(node).await?;
    let bytes: u64 = read(province.caller.get(&[bench_url(node)], "/bench/indexed-bytes").await?)?;
    let took_ms = millis(started.elapsed());
    let [mib, took, start] = [bytes >> 20, took_ms, start_ms].map(figure);
    printer.line(format!("  start and index rebuild of {mib} MiB: {took} ms; a start with the index: {start} ms"));
    Ok(took_ms)
}

/// Returns the duration of one pass over all data of `node`, in ms.
async fn time_pass(
    province: &Province,
    node: &Node,
    (name, bytes_per_second): (&str, u64),
    printer: &mut Printer,
) -> Result<u64, Failure> {
    // A pass in progress would delay the measured one.
    let before = scrub(province, node, ScrubRequest { bytes_per_second: u64::MAX, waits: true }).await?;
    let started = Instant::now();
    let bytes = scrub(province, node, ScrubRequest { bytes_per_second, waits: true }).await? - before;
    let took_ms = millis(started.elapsed());
    printer.line(format!("  one pass over {} MiB, {name}: {} ms", figure(bytes >> 20), figure(took_ms)));
    Ok(took_ms)
}

/// Has all replicas scrub at this rate, and returns the number of bytes that they have verified so far.
pub(super) async fn set_rates(province: &Province, bytes_per_second: u64) -> Result<u64, Failure> {
    let mut bytes = 0;
    for node in &province.nodes {
        bytes += scrub(province, node, ScrubRequest { bytes_per_second, waits: false }).await?;
    }
    Ok(bytes)
}

async fn scrub(province: &Province, node: &Node, request: ScrubRequest) -> Result<u64, Failure> {
    read(province.caller.post(&[bench_url(node)], "/bench/scrub", &json!(request)).await?)
}
