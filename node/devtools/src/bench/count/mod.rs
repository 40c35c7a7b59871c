//! `mpss bench --count`: the leader's cost of one purchase over HTTP, including its webhook, its SMS and its eviction.
//! The counts hardly depend on the machine or its load, so CI can enforce limits on them.
//!
//! A single replica runs twice: under callgrind for instructions and allocations, and natively, for longer, for bytes.

use std::path::Path;
use std::time::Duration;

use mpss_domain::{LogTime, Msisdn};
use serde::Serialize;

use self::callgrind::Callgrind;
use self::limits::CostLimits;
use super::http_load::{self, HttpLoad};
use super::latency::figure;
use super::midnight::set_clocks;
use super::processes::Province;
use super::shop::{self, Shop};
use super::{Bench, report, rows, wait_for_eviction_policy};
use crate::command_line::{Align, BenchArguments, Failure, Printer, Table};

mod callgrind;
mod limits;

const ACCOUNTS: u64 = 256;
const CONNECTIONS: u32 = 64;
const SPS: u32 = 4;
/// Number of purchases before counting starts, which open the connections and trigger lazy initialization.
const WARM_UP: u64 = 128;
/// Number of purchases whose instructions are counted.
const COUNTED: u64 = 1_024;
/// Number of purchases whose bytes are counted: two full CDR files, and many growth steps of the journal store.
const STORED: u64 = 40_000;
/// Business time after which completed rows have been evicted.
const FINAL: Duration = Duration::from_secs(2 * 3_600);
/// Callgrind slows a node down fiftyfold, but not its timers. With these settings nothing times out and few timers
/// fire.
const LONG_TIMEOUTS: [&str; 7] = [
    "replication.heartbeat_ms = 2000",
    "replication.election_min_ms = 6000",
    "replication.election_max_ms = 8000",
    "replication.propose_timeout_ms = 120000",
    "http.header_timeout_ms = 60000",
    "http.request_timeout_ms = 240000",
    "outbox.request_timeout_ms = 120000",
];

/// The cost of one purchase.
#[derive(Debug, Clone, Copy, Serialize)]
struct Counts {
    /// User-mode instructions of all threads.
    instructions: u64,
    /// Calls that allocate or reallocate memory.
    allocations: u64,
    /// Growth of the replicated log.
    log_bytes: u64,
    /// Growth of the files that outlive the log: the journal and CDR files.
    disk_bytes: u64,
}

impl Counts {
    const fn named(self) -> [(&'static str, u64); 4] {
        [
            ("instructions", self.instructions),
            ("allocations", self.allocations),
            ("log_bytes", self.log_bytes),
            ("disk_bytes", self.disk_bytes),
        ]
    }
}

/// Measures and prints the costs, and checks them against their limits.
pub(super) async fn run(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let limits = arguments.limits.as_deref().map(CostLimits::read).transpose()?;
    let callgrind = Callgrind::new(dir)?;

    printer.heading(format!("{} purchases under callgrind", figure(COUNTED)));
    let province = Province::start_alone(&dir.join("counted"), &callgrind.command(), &LONG_TIMEOUTS).await?;
    let mut market = Market::open(arguments, &province, printer).await?;
    let node = province.nodes[0].process.pid().expect("the node runs");
    callgrind::begin(node)?;
    market.buy(COUNTED).await?;
    let profile = callgrind.end(node)?;
    drop(province);

    printer.heading(format!("{} purchases on disk", figure(STORED)));
    let province = Province::start_alone(&dir.join("stored"), &[], &[]).await?;
    let mut market = Market::open(arguments, &province, printer).await?;
    let data = dir.join("stored").join(province.nodes[0].name());
    let measure = || bytes_below(&data).map_err(|error| Failure::check(format!("{}: {error}", data.display())));
    let before = measure()?;
    market.buy(STORED).await?;
    let after = measure()?;

    let counts = Counts {
        instructions: profile.instructions / COUNTED,
        allocations: profile.allocations / COUNTED,
        log_bytes: after.log.saturating_sub(before.log) / STORED,
        disk_bytes: after.total.saturating_sub(before.total) / STORED,
    };
    printer.heading("One purchase");
    let mut table = Table::new(&[("", Align::Left), ("counted", Align::Right), ("limit", Align::Right)]);
    for (name, count) in counts.named() {
        let limit = limits.as_ref().and_then(|limits| limits.of(name));
        table.row([name.to_owned(), figure(count), limit.map_or_else(|| "·".to_owned(), figure)]);
    }
    printer.table(&table);
    if let Some(path) = &arguments.json {
        report::write(&counts, path)?;
    }
    limits.map_or(Ok(()), |limits| limits.check(&counts.named()).map_err(Failure::check))
}

/// A province with buyers and products.
struct Market<'a> {
    bench: Bench<'a>,
    buyers: Vec<Msisdn>,
    shop: Shop,
    key: u64,
    /// The next midnight, which business time approaches but never reaches, and the time that remains until then.
    midnight: (LogTime, Duration),
}

impl<'a> Market<'a> {
    async fn open(
        arguments: &'a BenchArguments,
        province: &'a Province,
        printer: &mut Printer,
    ) -> Result<Self, Failure> {
        wait_for_eviction_policy(province).await?;
        let midnight = (LogTime(rows(province).await?.now_ms).business_day().next().next().start(), 4 * FINAL);
        set_clocks(province, midnight.0, midnight.1).await?;
        let bench = Bench { arguments, province, roaming_buyers: None };
        let (buyers, shop) = (bench.load_only(ACCOUNTS, printer).await?, shop::open(province, SPS).await?);
        let mut market = Self { bench, buyers, shop, key: 1, midnight };
        market.buy(WARM_UP).await?;
        Ok(market)
    }

    /// Makes this many purchases and waits until their effects are complete and their rows are evicted.
    async fn buy(&mut self, purchases: u64) -> Result<(), Failure> {
        let urls = self.bench.urls().await?;
        let usual = HttpLoad::new(&urls, CONNECTIONS, &self.buyers, &self.shop.products);
        let bought = http_load::buy(&HttpLoad { purchases_max: purchases, first_key: self.key, ..usual }).await;
        if bought.done.acknowledged != purchases {
            return Err(Failure::check(format!("not all purchases were accepted: {:?}", bought.done.errors)));
        }
        self.key = bought.next_key;
        self.bench.wait_until_idle().await?;
        self.midnight.1 -= FINAL;
        set_clocks(self.bench.province, self.midnight.0, self.midnight.1).await?;
        self.bench.until("rows are not evicted", |rows| rows.orders + rows.requests == 0).await?;
        self.bench.wait_until_idle().await.map(drop)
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
