//! Arguments of `mpss bench`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// Arguments of `mpss bench`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss bench                                      everything, about four minutes
  mpss bench --seconds 3 --accounts 1000          a short run
  mpss bench --scale-accounts 1000000             also memory per account and start-up time
  mpss bench --scrub-orders 1000000               also the cost of the scrub and of reindexing
  mpss bench --count                              instructions and bytes of a purchase
  mpss bench --json bench.json                    machine-readable figures")]
pub(crate) struct BenchArguments {
    /// Number of buying accounts
    #[arg(long, value_name = "N", default_value_t = 400_000, value_parser = clap::value_parser!(u32).range(1..=20_000_000))]
    pub accounts: u32,

    /// Length of each measurement, in seconds
    #[arg(long, value_name = "S", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub seconds: u64,

    /// Warm-up before each measurement, in seconds
    #[arg(long, value_name = "S", default_value_t = 2, value_parser = clap::value_parser!(u64).range(0..=600))]
    pub warm_up_seconds: u64,

    /// HTTP connections; each has one purchase in flight
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=4_096))]
    pub connections: u32,

    /// Commands in flight at the proposer
    #[arg(long, value_name = "N", default_value_t = 1_024, value_parser = clap::value_parser!(u32).range(1..=16_384))]
    pub in_flight: u32,

    /// Nodes that the connections go to
    #[arg(long, value_enum, default_value_t = BenchTarget::Leader)]
    pub target: BenchTarget,

    /// Number of SPs in the measurement with many
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(2..=1_000))]
    pub sps: u32,

    /// Also load this many accounts and measure memory per account and per open order, start-up time from a snapshot,
    /// and the effect on the cost of a purchase; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=20_000_000))]
    pub scale_accounts: u32,

    /// Also make this many purchases in one run, and measure memory, storage per purchase, and refunds of the oldest
    /// orders; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub purchases: u64,

    /// Also fill a journal with this many orders, and measure a scrub, an index rebuild, and purchases with and without
    /// the scrub; 0 skips it
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub scrub_orders: u64,

    /// Replicas for --scale-accounts, --purchases and --scrub-orders; each needs its own memory and disk space
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=3))]
    pub replicas: u64,

    /// Also measure the HTTP API with and without TLS between replicas and provinces, alternating this many times; 0
    /// skips it
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub tls_rounds: u8,

    /// Also pass midnight under load, and compare the second of the day cut with the ten seconds before it
    #[arg(long)]
    pub midnight: bool,

    /// Skip PostgreSQL, which is otherwise measured for comparison if it is installed
    #[arg(long)]
    pub no_postgres: bool,

    /// Count the cost of a purchase instead of timing it: instructions, allocations, and bytes of log and disk
    #[arg(long, conflicts_with_all = ["midnight", "tls_rounds", "scale_accounts", "purchases", "scrub_orders"])]
    pub count: bool,

    /// With --count: fail when a count exceeds its limit in this file
    #[arg(long, value_name = "FILE", requires = "count")]
    pub limits: Option<PathBuf>,

    /// Put the replicas' data here instead of a temporary directory; must be on the disk to be measured
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,

    /// Write the figures as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
}

/// Nodes that the benchmark's connections go to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum BenchTarget {
    /// All to the leader
    Leader,
    /// Spread over the three nodes; followers forward purchases
    Spread,
}
