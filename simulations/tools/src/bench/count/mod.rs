//! `mpss bench --count`: the cost of one purchase over HTTP to each node, including its webhook, its SMS and receipt,
//! its CDR and its eviction. The counts depend little on the machine or its load, so CI can enforce limits on them.
//!
//! Three replicas run under callgrind for instructions and allocations. One runs natively, for longer, for bytes.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use mpss_domain::LogTime;
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use serde::Serialize;

use self::callgrind::Callgrind;
use self::limits::CostLimits;
use super::http_load::{self, HttpLoad, Pool};
use super::http1::Connection;
use super::latency::{figure, thousandths};
use super::measure::{Bench, rows, wait, wait_for_eviction_policy};
use super::midnight::set_clocks;
use super::mix::{Buyers, Kind, Mix, WALLET};
use super::processes::{HOME, Province, SERVING};
use super::report;
use super::shop::{self, Shop};
use super::slow_clock;
use super::usage::Usage;
use crate::command_line::{Align, BenchArguments, BenchMeasurement as Only, Failure, Printer, Table};

mod callgrind;
mod html;
mod limits;

/// Default number of purchases whose instructions are counted. Each has its own account.
const COUNTED: u64 = if cfg!(debug_assertions) { 1_024 } else { 4_096 };
/// Minimum number of purchases per connection.
const PER_CONNECTION_MIN: u64 = 2;
/// Number of purchases whose bytes are counted: a full CDR file, and many growth steps of the journal store.
const STORED: u64 = 20_000;
/// Number of TLS connections whose instructions are counted.
const HANDSHAKES: u64 = 64;
/// Business time after which completed rows have been evicted.
const FINAL: Duration = Duration::from_secs(2 * 3_600);
/// A node is quiet if it uses less than this share of a core, in percent, for this long.
const QUIET: (u64, Duration) = (10, Duration::from_millis(400));
/// Maximum number of such periods in one wait, because an idle node may never be quiet on a slow machine.
const QUIET_PERIODS_MAX: usize = 25;
/// Time for which the journal may hold back records, on the clock of a node.
const JOURNAL_DELAY: Duration = Duration::from_millis(200);
/// Time in which every node of the home province has had a whole turn to receive batches, on the clock of a node.
const ALL_TURNS: Duration = Duration::from_millis(800);
/// Settings with which nothing times out or is refused under callgrind, however busy the machine is. A change of leader
/// would spoil the count, and openraft's timers do not follow the slowed clock. Alarms are evaluated as rarely as possible.
const LONG_TIMEOUTS: [&str; 13] = [
    "alarms.interval_ms = 60000",
    "replication.heartbeat_ms = 4000",
    "replication.election_min_ms = 14000",
    "replication.election_max_ms = 17000",
    "replication.propose_timeout_ms = 120000",
    "http.header_timeout_ms = 60000",
    "http.request_timeout_ms = 240000",
    "http.queue_delay_ms = 5000",
    "outbox.request_timeout_ms = 120000",
    "smpp.response_timeout_ms = 120000",
    "smpp.connect_timeout_ms = 60000",
    "dispatch.attempt_timeout_ms = 10000",
    "dispatch.payment_timeout_ms = 10000",
];

/// The cost of one purchase to one node.
#[derive(Debug, Serialize)]
struct NodeCost {
    node: String,
    is_leader: bool,
    connections: usize,
    /// User-mode instructions of all threads, without SHA-256.
    instructions: u64,
    /// Calls that allocate or reallocate memory.
    allocations: u64,
}

/// All figures of a run.
#[derive(Debug, Default, Serialize)]
struct Counts {
    /// The costs that have limits, by name.
    #[serde(flatten)]
    limited: BTreeMap<&'static str, u64>,
    /// The nodes of each run under callgrind.
    nodes: BTreeMap<&'static str, Vec<NodeCost>>,
    /// Instructions of all nodes for a roaming purchase, in percent of those for a local one.
    roaming_percent_of_local: Option<u64>,
    /// Instructions of a new TLS connection on the node that accepts it.
    handshake_instructions: Option<u64>,
}

/// Measures and prints the costs, and checks them against their limits.
pub(super) async fn run(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let limits = arguments.limits.as_deref().map(CostLimits::read).transpose()?;
    if let Some(profiles) = &arguments.profiles {
        let failed = |error| Failure::usage(format!("--profiles {}: {error}", profiles.display()));
        std::fs::create_dir_all(profiles).map_err(failed)?;
    }
    let mut counts = Counts::default();
    if [Only::Instructions, Only::Roaming, Only::Handshake].into_iter().any(|only| arguments.includes(only)) {
        Box::pin(count_instructions(arguments, dir, &mut counts, printer)).await?;
    }
    if arguments.includes(Only::Bytes) {
        Box::pin(count_bytes(arguments, &dir.join("stored"), &mut counts, printer)).await?;
    }
    let named = Vec::from_iter(counts.limited.clone());
    if !named.is_empty() {
        printer.heading("One local purchase");
        let mut table = Table::new(&[("", Align::Left), ("counted", Align::Right), ("limit", Align::Right)]);
        for &(name, count) in &named {
            let limit = limits.as_ref().and_then(|limits| limits.of(name));
            table.row([name.to_owned(), figure(count), limit.map_or_else(|| "·".to_owned(), figure)]);
        }
        printer.table(&table);
    }
    if let Some(path) = &arguments.json {
        report::write(&counts, path)?;
    }
    counts.page(limits.as_ref()).write(arguments, printer)?;
    limits.map_or(Ok(()), |limits| limits.check(&named).map_err(Failure::check))
}

async fn count_instructions(
    arguments: &BenchArguments,
    dir: &Path,
    counts: &mut Counts,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (callgrind, purchases) = (Callgrind::new(dir)?, arguments.count_purchases.unwrap_or(COUNTED));
    let has_visitors = arguments.includes(Only::Roaming);
    printer.heading("Starting three replicas of each province under callgrind");
    let groups: &[u8] = if has_visitors { &[SERVING, HOME] } else { &[SERVING] };
    let province = Province::start_with(arguments, &dir.join("counted"), 3, groups, &[]).await?;
    let mut market = Market::open(arguments, &province, purchases, Some(&callgrind), printer).await?;
    let sum = |nodes: &[NodeCost]| nodes.iter().map(|node| node.instructions).sum::<u64>();
    if arguments.includes(Only::Instructions) || has_visitors {
        let local = market.count(&callgrind, ("local", WALLET), purchases, printer).await?;
        if has_visitors {
            let roaming = market.count(&callgrind, ("roaming", Mix::Only(Kind::Roaming)), purchases, printer).await?;
            printer.line(format!("  roaming ÷ local, all nodes: {}", thousandths(sum(&roaming), sum(&local))));
            counts.roaming_percent_of_local = Some(sum(&roaming) * 100 / sum(&local).max(1));
            counts.nodes.insert("roaming", roaming);
        }
        counts.limited.extend([
            ("busiest_instructions", local.iter().map(|node| node.instructions).max().unwrap_or(0)),
            ("sum_instructions", sum(&local)),
            ("sum_allocations", local.iter().map(|node| node.allocations).sum()),
        ]);
        counts.nodes.insert("local", local);
    }
    if arguments.includes(Only::Handshake) {
        printer.heading(format!("{HANDSHAKES} new TLS connections to a follower"));
        let node = province.node(super::scale::follower(&province).await?);
        let (endpoint, process) = (province.as_channel(node), node.process.pid().expect("the node runs"));
        callgrind::begin(process)?;
        let connections = futures::future::try_join_all((0..HANDSHAKES).map(|_| Connection::open(&endpoint))).await;
        drop(connections.map_err(|error| Failure::check(format!("no TLS connection: {error}")))?);
        wait_until_quiet(&province).await;
        let keep = arguments.profiles.as_ref().map(|dir| dir.join("handshake.callgrind"));
        let instructions = callgrind.end(process, keep)?.instructions / HANDSHAKES;
        printer.line(format!("  {} instructions each", figure(instructions)));
        counts.handshake_instructions = Some(instructions);
    }
    Ok(())
}

/// Counts the growth of the replicated log, and of the files that outlive it: the journal and CDR files.
async fn count_bytes(
    arguments: &BenchArguments,
    dir: &Path,
    counts: &mut Counts,
    printer: &mut Printer,
) -> Result<(), Failure> {
    printer.heading(format!("{} purchases on the disk of one replica", figure(STORED)));
    let province = Province::start(arguments, dir, 1).await?;
    let mut market = Market::open(arguments, &province, COUNTED, None, printer).await?;
    let (mut pool, data) = (market.warm_up(STORED).await?, &province.nodes[0].data_dir);
    let measure = || bytes_below(data).map_err(|error| Failure::check(format!("{}: {error}", data.display())));
    let before = measure()?;
    market.buy(&mut pool, STORED).await?;
    let after = measure()?;
    counts.limited.insert("log_bytes", after.log.saturating_sub(before.log) / STORED);
    counts.limited.insert("disk_bytes", after.total.saturating_sub(before.total) / STORED);
    Ok(())
}

/// Waits until no node is busy. Unlike a request, this costs the nodes nothing, and it covers work in the background.
async fn wait_until_quiet(province: &Province) {
    for _ in 0..QUIET_PERIODS_MAX {
        let before = Usage::now(province);
        tokio::time::sleep(QUIET.1).await;
        if before.until_now(province, 1).iter().all(|used| !used.is_node() || used.cpu_percent < QUIET.0) {
            break;
        }
    }
}

/// A province with buyers and products.
struct Market<'a> {
    bench: Bench<'a>,
    buyers: Buyers,
    shop: Shop,
    mix: Mix,
    /// The next midnight, which business time approaches but never reaches, and the time that remains until then.
    midnight: (LogTime, Duration),
    /// The factor by which the clocks of the nodes are slowed down.
    slowdown: u32,
}

impl<'a> Market<'a> {
    /// Opens the accounts natively, and then restarts the nodes, under `callgrind` if it is given.
    async fn open(
        arguments: &'a BenchArguments,
        province: &'a Province,
        accounts: u64,
        callgrind: Option<&Callgrind>,
        printer: &mut Printer,
    ) -> Result<Self, Failure> {
        for province in province.groups() {
            wait_for_eviction_policy(province).await?;
        }
        let midnight = (LogTime(rows(province).await?.now_ms).business_day().next().next().start(), 7 * FINAL);
        set_clocks(province, midnight.0, midnight.1).await?;
        let (bench, shop) = (Bench { arguments, province }, shop::open(province, arguments.sps).await?);
        let buyers = bench.open_accounts(accounts, accounts, printer).await?;
        let mut market = Self { bench, buyers, shop, mix: WALLET, midnight, slowdown: 1 };
        market.evict().await?;
        match callgrind {
            Some(callgrind) => {
                let factor = arguments.count_slowdown;
                market.slowdown = factor;
                let slowed = slow_clock::command(factor, TokioClock::new().real_ms());
                province.connect_smpp(&[slowed.to_vec(), callgrind.command()].concat(), &LONG_TIMEOUTS).await?;
                // A pass of the scrub would count as the work of the purchases that it happens to meet.
                for province in province.groups() {
                    super::scrub::set_rates(province, 0).await?;
                }
            }
            None => province.connect_smpp(&[], &[]).await?,
        }
        // A restarted node is back at the system time.
        set_clocks(province, market.midnight.0, market.midnight.1).await?;
        Ok(market)
    }

    /// Opens the connections for a run of `purchases`, and makes enough purchases for the node to connect to every SP
    /// and every node of the home province, and to complete its lazy initialization.
    async fn warm_up(&mut self, purchases: u64) -> Result<Pool, Failure> {
        let arguments = self.bench.arguments;
        let connections = arguments.connections.min(u32::try_from(purchases / PER_CONNECTION_MIN).unwrap_or(u32::MAX));
        let mut pool = self.bench.connect(connections, self.mix).await?;
        if self.mix != WALLET {
            let usual = self.bench.workload(self.mix, &self.buyers, &self.shop);
            let run = ALL_TURNS * self.slowdown;
            let load = HttpLoad { requests_max: purchases, warm_up: Duration::ZERO, run, ..usual };
            http_load::buy(&mut pool, &load).await;
        }
        self.buy(&mut pool, connections.max(arguments.sps).into()).await?;
        Ok(pool)
    }

    /// Counts and prints the cost of a purchase to each node.
    async fn count(
        &mut self,
        callgrind: &Callgrind,
        (name, mix): (&str, Mix),
        purchases: u64,
        printer: &mut Printer,
    ) -> Result<Vec<NodeCost>, Failure> {
        printer.heading(format!("{} {name} purchases", figure(purchases)));
        self.mix = mix;
        let (mut pool, Bench { arguments, province }) = (self.warm_up(purchases).await?, self.bench);
        let (profiles, cluster) = (&arguments.profiles, &province.cluster);
        // The home province has no part in a local purchase.
        let nodes = if mix == WALLET { province.nodes.clone() } else { cluster.nodes() };
        let processes: Vec<_> = nodes.iter().map(|node| node.process.pid().expect("the node runs")).collect();
        processes.iter().copied().try_for_each(callgrind::begin)?;
        self.buy(&mut pool, purchases).await?;
        let mut costs = Vec::new();
        for (node, process) in nodes.iter().zip(processes) {
            let keep = profiles.as_ref().map(|dir| dir.join(format!("{name}-{}.callgrind", node.name())));
            let profile = callgrind.end(process, keep)?;
            if profile.allocations == 0 {
                return Err(Failure::check("callgrind finds no allocator; is the binary stripped?"));
            }
            costs.push(NodeCost {
                node: node.name().to_owned(),
                is_leader: cluster.is_leader(node).await,
                connections: pool.count(node.public),
                instructions: profile.instructions / purchases,
                allocations: profile.allocations / purchases,
            });
        }
        let columns = ["connections", "instructions", "allocations"].map(|name| (name, Align::Right));
        let mut table = Table::new(&[[("node", Align::Left)].as_slice(), &columns].concat());
        for cost in &costs {
            let node = format!("{}{}", cost.node, if cost.is_leader { ", leader" } else { "" });
            table.row([node, cost.connections.to_string(), figure(cost.instructions), figure(cost.allocations)]);
        }
        printer.table(&table);
        Ok(costs)
    }

    /// Makes this many purchases and waits until their effects are complete and their rows are evicted.
    async fn buy(&mut self, pool: &mut Pool, purchases: u64) -> Result<(), Failure> {
        let usual = self.bench.workload(self.mix, &self.buyers, &self.shop);
        let bought = http_load::buy(pool, &HttpLoad { requests_max: purchases, run: FINAL, ..usual }).await;
        if bought.done.acknowledged != purchases {
            return Err(Failure::check(format!("not all purchases were accepted: {:?}", bought.done.errors)));
        }
        self.evict().await
    }

    /// Waits for all effects, advances business time, and waits until completed rows are evicted.
    async fn evict(&mut self) -> Result<(), Failure> {
        let (bench, province) = (&self.bench, self.bench.province);
        let busy = async |counts_rows: bool| {
            wait_until_quiet(province).await;
            let hot = if counts_rows { rows(province).await.map(|rows| rows.orders + rows.requests)? } else { 0 };
            Ok(Some((bench.pending().await?, hot)).filter(|left| *left != ((0, 0), 0)))
        };
        wait("the province does not become idle", async || busy(false).await).await?;
        self.midnight.1 -= FINAL;
        set_clocks(province, self.midnight.0, self.midnight.1).await?;
        wait("rows are not evicted", async || busy(true).await).await?;
        tokio::time::sleep(JOURNAL_DELAY * self.slowdown).await;
        wait_until_quiet(province).await;
        Ok(())
    }
}

/// Sizes of the files in a node's data directory, in bytes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct StorageSize {
    log: u64,
    pub(super) total: u64,
}

pub(super) fn bytes_below(dir: &Path) -> std::io::Result<StorageSize> {
    let mut all = StorageSize::default();
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type()?.is_dir() {
            let below = bytes_below(&entry.path())?;
            (all.log, all.total) = (all.log + below.log, all.total + below.total);
        } else if name.starts_with("segment-") {
            // A segment is preallocated with zeros.
            all.log +=
                std::fs::read(entry.path())?.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
        } else if !name.starts_with("spare-") && !dir.ends_with("snapshots") {
            // A temporary file may have been renamed by now.
            all.total += entry.metadata().map_or(0, |file| file.len());
        }
    }
    Ok(all)
}
