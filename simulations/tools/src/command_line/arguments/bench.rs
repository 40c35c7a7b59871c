//! Arguments of `mpss bench`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use mpss_cli::notation::{milliseconds, seconds};

/// Arguments of `mpss bench`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss bench                                      the usual timed measurements, about ten minutes
  mpss bench --only mix --accounts 1000           a short run
  mpss bench --only wallet,national               the cost of a mixed and of a national purchase
  mpss bench --only mix --days 150                also five months on a moved clock, with memory by day
  mpss bench --scale-accounts 1000000             also memory per account and start-up time
  mpss bench --scrub-orders 1000000               also the cost of the scrub and of reindexing
  mpss bench --count                              instructions and bytes of a purchase
  mpss bench --count --only roaming,handshake     instructions of roaming and of a TLS handshake
  mpss bench --json-report bench.json             machine-readable figures")]
pub(crate) struct BenchArguments {
    /// Run only these measurements, separated by commas; without --count the mix is always measured
    #[arg(long, value_name = "NAME", value_enum, value_delimiter = ',')]
    pub only: Vec<BenchMeasurement>,

    /// Number of subscribers who buy
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(100..=20_000_000))]
    pub accounts: u32,

    /// Length of each measurement
    #[arg(long = "duration", value_name = "DURATION", default_value = "30s", value_parser = seconds(1..=3_600))]
    pub seconds: u64,

    /// Length of the measurement `open-loop`
    #[arg(long = "open-loop-duration", value_name = "DURATION", default_value = "60s", value_parser = seconds(1..=3_600))]
    pub open_loop_seconds: u64,

    /// Time that the simulated ISMP, bank and UPP take for a response
    #[arg(long = "rail-delay", value_name = "DURATION", default_value = "100ms", value_parser = milliseconds(0..=2_000))]
    pub rail_delay_ms: u64,

    /// Time that the simulated SMSC takes for a response or a receipt
    #[arg(long = "smsc-delay", value_name = "DURATION", default_value = "20ms", value_parser = milliseconds(0..=5_000))]
    pub smsc_delay_ms: u64,

    /// Warm-up before each measurement
    #[arg(long = "warm-up", value_name = "DURATION", default_value = "2s", value_parser = seconds(0..=600))]
    pub warm_up_seconds: u64,

    /// HTTP connections; each has one request in flight
    #[arg(long, value_name = "N", default_value_t = 512, value_parser = clap::value_parser!(u32).range(1..=4_096))]
    pub connections: u32,

    /// Nodes that the connections go to
    #[arg(long, value_enum, default_value_t = BenchTarget::Weight)]
    pub target: BenchTarget,

    /// Additional setting of every node, in TOML, such as smpp.binds=2; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Number of SPs
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(2..=1_000))]
    pub sps: u32,

    /// Also load this many accounts and measure memory per account and per open order, start-up time from a snapshot,
    /// and the effect on the cost of a purchase; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=20_000_000))]
    pub scale_accounts: u32,

    /// Also run the mix for this many days on a moved clock, and plot memory by day; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=3_650))]
    pub days: u32,

    /// With --days: number of requests a day
    #[arg(long, value_name = "N", default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(100..=10_000_000))]
    pub day_requests: u64,

    /// Also fill a journal with this many orders, and measure a scrub, an index rebuild, and purchases with and without
    /// the scrub; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub scrub_orders: u64,

    /// Replicas for --scale-accounts, --days and --scrub-orders; each needs its own memory and disk space
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=3))]
    pub replicas: u64,

    /// Also pass midnight under load, and compare the second of the day cut with the ten seconds before it
    #[arg(long)]
    pub midnight: bool,

    /// Count the cost of a purchase instead of timing it: instructions, allocations, and bytes of log and disk
    #[arg(long, conflicts_with_all = ["midnight", "scale_accounts", "days", "scrub_orders"])]
    pub count: bool,

    /// With --count: number of purchases under callgrind [default: 4096; 1024 in an unoptimised build]
    #[arg(long, value_name = "N", requires = "count", value_parser = clap::value_parser!(u64).range(64..=100_000))]
    pub count_purchases: Option<u64>,

    /// With --count: factor by which the clocks of the nodes are slowed down, as callgrind slows down their work
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub count_slowdown: u32,

    /// With --count: keep callgrind's profile of each node in this directory
    #[arg(long, value_name = "DIR", requires = "count")]
    pub profiles: Option<PathBuf>,

    /// With --count: fail when a count exceeds its limit in this file
    #[arg(long, value_name = "FILE", requires = "count")]
    pub limits: Option<PathBuf>,

    /// Put the replicas' data in this new or empty directory instead of a temporary one; must be on the disk to be measured
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,

    /// Write the figures as JSON
    #[arg(long = "json-report", value_name = "FILE")]
    pub json: Option<PathBuf>,

    /// Write the report with its plots to this HTML file
    #[arg(long = "report", value_name = "FILE", default_value = "mpss-bench.html")]
    pub html: PathBuf,
}

impl BenchArguments {
    /// Returns `true` if `measurement` is selected.
    pub(crate) fn includes(&self, measurement: BenchMeasurement) -> bool {
        let is_default = !matches!(measurement, BenchMeasurement::Roaming | BenchMeasurement::Handshake);
        if self.only.is_empty() { is_default } else { self.only.contains(&measurement) }
    }
}

/// A measurement of the benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum BenchMeasurement {
    /// A closed loop of purchases on all rails, roaming and national ones, top-ups, refunds and wrong passwords
    Mix,
    /// Only local purchases from stored value
    Wallet,
    /// Only purchases of national products
    National,
    /// Requests of 256 wallet purchases
    Batches,
    /// The mix at half its peak: the latency of each second with the causes of spikes, and the outbox afterwards
    OpenLoop,
    /// 3 500 connections at three times the peak that ignore Retry-After, and 64 that obey it
    Overload,
    /// The mix with one follower killed
    NodeDown,
    /// Wallet purchases over 64 connections, and the same in PostgreSQL with two standbys, if it is installed
    Postgres,
    /// With --count: instructions and allocations of a local purchase on each node
    Instructions,
    /// With --count: bytes of log and disk of a purchase
    Bytes,
    /// With --count, only on request: instructions of a roaming purchase against a local one
    Roaming,
    /// With --count, only on request: instructions of a new TLS connection
    Handshake,
}

impl BenchMeasurement {
    /// Returns `true` if it belongs to `--count`.
    pub(crate) const fn is_counted(self) -> bool {
        matches!(self, Self::Instructions | Self::Bytes | Self::Roaming | Self::Handshake)
    }
}

/// Nodes that the benchmark's connections go to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum BenchTarget {
    /// In proportion to each node's /health/weight, as a load balancer spreads them
    Weight,
    /// Evenly over the nodes
    Even,
    /// All to the leader
    Leader,
}
