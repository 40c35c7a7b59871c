//! Scalability in accounts and open orders: the memory and start time of a replica that is restarted from its snapshot.

use std::path::Path;
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::json;

use super::latency::figure;
use super::many_accounts::{self, ManyAccounts};
use super::measure::{load, query_leader, read, rows};
use super::processes::{Province, bench_url, usage_of};
use super::proposer::{Purchases, Rows, RunResult, millis};
use super::shop;
use crate::command_line::{Align, BenchArguments, Failure, Printer, Table};

/// Maximum number of open orders. They must not reach their delivery deadline before a replica has restarted.
const ORDERS_MAX: u64 = 100_000;
/// Opening balance of each account, in fen.
const BALANCE: i64 = 10_000;
/// Timeout for the SMS of all new accounts to be sent.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1_800);
/// Timeout for a replica to catch up with its leader.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Figures of the scalability measurement.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(super) struct Scale {
    accounts: u64,
    open_orders: u64,
    empty_resident_bytes: u64,
    with_accounts_resident_bytes: u64,
    bytes_per_account: u64,
    bytes_per_open_order: u64,
    /// Time from the start of the process until it was ready, in ms.
    empty_start_ms: u64,
    with_accounts_start_ms: u64,
    snapshot_ms: u64,
    #[serde(flatten)]
    many: ManyAccounts,
}

/// Runs the measurement in a new province.
pub(super) async fn measure(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<Scale, Failure> {
    let accounts = u64::from(arguments.scale_accounts);
    printer.heading(format!("{} accounts; replicas: {}", figure(accounts), arguments.replicas));
    let (open_orders, bytes_per_open_order) =
        open_orders(arguments, &dir.join("orders"), accounts.min(ORDERS_MAX)).await?;
    printer.line(format!("  {} open orders: {} bytes each", figure(open_orders), figure(bytes_per_open_order)));
    let province = Province::start(arguments, dir, arguments.replicas).await?;
    let follower = follower(&province).await?;
    let mut scale = Scale { accounts, open_orders, bytes_per_open_order, ..Scale::default() };
    let (_, resident, start) = fresh_start(&province, follower).await?;
    (scale.empty_resident_bytes, scale.empty_start_ms) = (resident, start);

    let started = Instant::now();
    load(&province, accounts, BALANCE).await?;
    printer.line(format!("  opened and funded in {} s", started.elapsed().as_secs()));
    wait_for_sms(&province).await?;
    printer.line(format!("  all SMS sent after {} s", started.elapsed().as_secs()));
    let (snapshot, resident, start) = fresh_start(&province, follower).await?;
    (scale.snapshot_ms, scale.with_accounts_resident_bytes, scale.with_accounts_start_ms) = (snapshot, resident, start);

    scale.bytes_per_account = resident.saturating_sub(scale.empty_resident_bytes) / accounts;
    print(&scale, printer);

    scale.many = many_accounts::measure(arguments, (&province, accounts), &dir.join("few"), printer).await?;
    Ok(scale)
}

/// Returns the number of open orders and the memory of each in bytes, including its payment, webhook and response. It
/// uses a small province, because next to gigabytes of accounts the allocator's slack would hide the difference.
async fn open_orders(arguments: &BenchArguments, dir: &Path, orders: u64) -> Result<(u64, u64), Failure> {
    let province = Province::start(arguments, dir, 1).await?;
    let number = follower(&province).await?;
    load(&province, orders, BALANCE).await?;
    let shop = shop::open(&province, 1).await?;
    wait_for_sms(&province).await?;
    let (_, without, _) = fresh_start(&province, number).await?;
    province.caller.put(&[province.cluster.sp_url()], "/simulator/sps/bench-1-0", &json!({ "mode": "silent" })).await?;
    let request = Purchases { is_paced: false, ..Purchases::counted(&shop, orders, orders) };
    let open = query_leader::<RunResult>(&province, "/bench/purchases", &request).await?.acknowledged;
    webhooks_only(&province, open).await?;
    let (_, with, _) = fresh_start(&province, number).await?;
    Ok((open, with.saturating_sub(without) / open.max(1)))
}

fn print(scale: &Scale, printer: &mut Printer) {
    let columns = ["resident MiB", "per row bytes", "start-up ms"].map(|name| (name, Align::Right));
    let mut table = Table::new(&[[("replica restarted from its snapshot", Align::Left)].as_slice(), &columns].concat());
    let mut row = |name: String, resident: u64, each: u64, start: u64| {
        let each = if each == 0 { "·".to_owned() } else { figure(each) };
        table.row([name, figure(resident >> 20), each, figure(start)]);
    };
    row("empty".into(), scale.empty_resident_bytes, 0, scale.empty_start_ms);
    let name = format!("{} accounts", figure(scale.accounts));
    row(name, scale.with_accounts_resident_bytes, scale.bytes_per_account, scale.with_accounts_start_ms);
    printer.table(&table);
    printer.line(format!("  taking the snapshot of all accounts: {} ms", figure(scale.snapshot_ms)));
}

/// Returns the number of a follower, or of the only replica.
pub(super) async fn follower(province: &Province) -> Result<u64, Failure> {
    let leader = province.leader().await?.number;
    let number = province.nodes.iter().map(|node| node.number).find(|number| *number != leader);
    Ok(number.unwrap_or(leader))
}

/// Makes replica `number` take a snapshot and restarts it. Returns the snapshot time (ms), its memory (bytes) and its
/// start time (ms).
pub(super) async fn fresh_start(province: &Province, number: u64) -> Result<(u64, u64, u64), Failure> {
    let target = rows(province).await?.index;
    caught_up(province, number, target).await?;
    let node = province.node(number);
    let snapshot = province.snapshot(node).await?;
    let started = millis(province.restart(number).await?);
    caught_up(province, number, target).await?;
    Ok((snapshot, usage_of(node).resident_bytes, started))
}

async fn caught_up(province: &Province, number: u64, target: u64) -> Result<(), Failure> {
    let node = province.node(number);
    let abandon = Instant::now() + CATCH_UP_TIMEOUT;
    loop {
        let response = province.caller.get(&[bench_url(node)], "/bench/state").await?;
        let rows: Rows = read(response)?;
        if rows.index >= target {
            return Ok(());
        }
        if Instant::now() > abandon {
            return Err(Failure::check(format!("{} is at log index {}, not at {target}", node.name(), rows.index)));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn wait_for_sms(province: &Province) -> Result<(), Failure> {
    webhooks_only(province, 0).await
}

/// Waits until at most `webhooks` effects are pending.
async fn webhooks_only(province: &Province, webhooks: u64) -> Result<(), Failure> {
    let abandon = Instant::now() + IDLE_TIMEOUT;
    loop {
        let left = rows(province).await?.effects;
        if left <= webhooks {
            return Ok(());
        }
        if Instant::now() > abandon {
            return Err(Failure::check(format!("{left} effects are pending; expected at most {webhooks}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
