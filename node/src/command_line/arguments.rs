//! The command line, as clap sees it.

use std::path::PathBuf;

use clap::{Args, Parser};
use mpss_domain::ProvinceId;

mod backup;
mod ca;
mod clearing;
mod recon;
pub(super) mod staff;
mod verify_close;

pub use backup::{BackupSubcommand, PointArguments, RestoreArguments, VerifyArguments};
pub use ca::{
    CaSubcommand, CheckSubcommand, ClientArguments, CrlSubcommand, JoinGroupArguments, JoinSubcommand, KeysSubcommand,
    RootArguments,
};
pub use clearing::ClearingArguments;
pub use recon::ReconArguments;
pub use verify_close::VerifyCloseArguments;

/// The list of exit codes that ends `mpss --help`.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  success; all checks passed
  1  a check failed: books, digests, health
  2  invalid command line or configuration
  3  start failed: a port is in use, a folder is locked or damaged
  4  fatal error while running: disk error, damage, divergence";

/// Mobile payment service system: the server and its operator commands.
#[derive(Debug, Parser)]
#[command(name = "mpss", version, propagate_version = true, max_term_width = 100, after_help = EXIT_CODES)]
pub struct Arguments {
    /// The subcommand
    #[command(subcommand)]
    pub subcommand: Subcommand,
}

/// The server and operator subcommands of `mpss`.
#[derive(Debug, clap::Subcommand)]
pub enum Subcommand {
    /// Write settings and secrets for the three nodes of a new province
    ///
    /// On this machine, or with --hosts on three. Prints what to type next, up to the first sale.
    Init(InitArguments),
    /// Make, sign, show and revoke the certificate authorities (CA) of nation and provinces
    #[command(subcommand)]
    Ca(CaSubcommand),
    /// Add this machine to a province, or this province to a nation
    #[command(subcommand)]
    Join(JoinSubcommand),
    /// List and rotate the keys of a province
    #[command(subcommand)]
    Keys(KeysSubcommand),
    /// Check that provinces reach each other
    #[command(subcommand)]
    Check(CheckSubcommand),
    /// People, tokens, acts and the audit log
    #[command(flatten)]
    Staff(staff::StaffSubcommand),
    /// Run a node
    ///
    /// Settings are layered: built-in defaults, then --config, then the environment
    /// (MPSS__SECTION__KEY=value). Prints one line when ready. SIGTERM or SIGINT shuts it
    /// down cleanly: requests in progress are completed, new ones are refused. SIGHUP has tls.dir read
    /// again and the certificate renewed.
    Serve(ServeArguments),
    /// Show the health of nodes and groups
    ///
    /// Exits 1 when a node does not answer, a province has no leader or lags, books do not balance, or
    /// replicas that stand at the same log position do not agree.
    Status(StatusArguments),
    /// Look after the backups that nodes keep (setting backup.folder)
    #[command(subcommand)]
    Backup(BackupSubcommand),
    /// Begin a province again from a backup, when all its replicas are lost
    ///
    /// Fills the empty data folder of one founder of a new group; run it for each founder, with the same backup and the same point. The
    /// folder of a replica that has ended serves as a backup, too.
    Restore(RestoreArguments),
    /// Compare a province's clearing accounts with those of the others
    ///
    /// Names each order, transfer and award that two provinces have booked differently, as after a restore. Changes nothing.
    /// Exits 1 when anything is open or a province does not answer.
    Clearing(ClearingArguments),
    /// Send a counterparty's file to be reconciled, and show the result
    ///
    /// Counterparty and day are read from its total line or its name, unless they are given. Exits 1 when the file is refused;
    /// differences are a result, not a failure.
    Recon(ReconArguments),
    /// Verify certificates of the day-end close, offline
    ///
    /// Checks signatures, the chain from day to day, sums, and that two provinces have signed the same position.
    /// Exits 1 when a file is not as it must be, and names it.
    VerifyClose(VerifyCloseArguments),
}

/// A province to be founded.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss init first                     three nodes of Guangdong on this machine
  mpss init gz --province 52 --hosts 10.52.0.1,10.52.0.2,10.52.0.3")]
pub struct InitArguments {
    /// Folder for the files; empty or new
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,

    /// The province: two digits of GB/T 2260
    #[arg(long, value_name = "CODE", default_value = "44", value_parser = province)]
    pub province: ProvinceId,

    /// Host of each node; this machine for all three when not given
    #[arg(long, visible_alias = "nodes", value_name = "HOST", value_delimiter = ',')]
    pub hosts: Vec<String>,

    /// Hosts of the national platform, whose directory then says where all provinces are; its ports are taken to be the same
    #[arg(long, value_name = "HOST", value_delimiter = ',', requires = "hosts")]
    pub national: Vec<String>,

    /// First of seven ports in a row: public, other provinces, replicas, portals, SPs, operator, metrics. On one machine the next
    /// node's are ten above
    #[arg(long, value_name = "PORT", default_value_t = 8_080, value_parser = clap::value_parser!(u16).range(1..=65_500))]
    pub port: u16,
}

fn province(code: &str) -> Result<ProvinceId, String> {
    code.parse().map_err(|_| "two digits of GB/T 2260, such as 44 for Guangdong".to_owned())
}

/// One node, one process.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss serve --print-defaults > node.toml         every setting, its unit and its default
  mpss serve --config node.toml                   run the node
  MPSS__TELEMETRY__LOG=debug mpss serve --config node.toml")]
pub struct ServeArguments {
    /// The node's settings (TOML)
    #[arg(long, value_name = "FILE", required_unless_present = "print_defaults")]
    pub config: Option<PathBuf>,

    /// Print every setting with its default and exit
    #[arg(long)]
    pub print_defaults: bool,

    /// Write {"pid", "province", "node", "public_url", "peer_url", "raft_address"} to this file once
    /// the node accepts requests
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

/// Health and books of running nodes.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss status --url http://127.0.0.1:8080              the whole group of that node
  mpss status --url http://127.0.0.1:8080 --json | jq .")]
pub struct StatusArguments {
    /// Public API of a node, http://host:port; the others of its group are found. Can be repeated
    #[arg(long, value_name = "URL", required = true)]
    pub url: Vec<String>,

    /// Print JSON instead of a table
    #[arg(long)]
    pub json: bool,

    /// Refresh every --interval-ms until Ctrl-C
    #[arg(long)]
    pub watch: bool,

    /// Refresh interval with --watch, in ms
    #[arg(long, value_name = "MS", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(100..))]
    pub interval_ms: u64,

    /// Timeout for a node to answer, in ms
    #[arg(long, value_name = "MS", default_value_t = 3_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub deadline_ms: u64,

    /// Largest lag of a replica behind its leader that counts as healthy, in log entries
    #[arg(long, value_name = "ENTRIES", default_value_t = 10_000)]
    pub lag_max: u64,
}
