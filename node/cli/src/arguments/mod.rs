//! Command-line arguments, parsed by clap.

use std::path::PathBuf;

use clap::{Args, CommandFactory, Parser};

pub(super) mod api;
mod backup;
mod ca;
mod clearing;
pub(super) mod groups;
mod init;
pub(super) mod machine;
pub(super) mod migration;
pub mod notation;
pub(super) mod numbers;
pub(super) mod operation;
pub(super) mod paths;
pub(super) mod policy;
mod read_file;
mod recon;
pub(super) mod risk;
pub(super) mod sales;
pub(super) mod secrets;
pub(super) mod staff;
pub(super) mod storage;
mod verify_close;

pub use backup::{
    BackupSubcommand, PointArguments, QuarantineArguments, RestoreArguments, VerifyArguments,
    VerifyDirectoriesArguments,
};
pub use ca::{CaSubcommand, ClientArguments, CrlSubcommand, JoinGroupArguments, KeysSubcommand, RootArguments};
pub use clearing::ClearingArguments;
pub(super) use init::{Host, InitArguments, InstallArguments, ServerArguments};
pub use operation::StatusArguments;
pub use read_file::ReadFileArguments;
pub use recon::ReconArguments;
pub use verify_close::VerifyCloseArguments;

/// The list of exit codes that ends `mpss --help`.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  success; all checks passed
  1  a check failed: books, digests, health
  2  invalid command line or configuration
  3  start failed: a port is in use, a directory is locked or damaged
  4  fatal error while running: disk error, damage, divergence
  5  secrets.command failed; try again";

/// Mobile payment service system: the server and its operator commands.
#[derive(Debug, Parser)]
#[command(name = "mpss", version = mpss_server::build::version(), propagate_version = true)]
#[command(max_term_width = 100, after_help = EXIT_CODES, mut_subcommands(paths::with_local_paths))]
pub struct Arguments {
    /// The subcommand
    #[command(subcommand)]
    pub subcommand: Subcommand,
}

/// Returns the definition of the command line.
#[must_use]
pub fn command() -> clap::Command {
    groups::with_groups(Arguments::command())
}

/// The server and operator subcommands of `mpss`.
#[derive(Debug, clap::Subcommand)]
pub enum Subcommand {
    /// Write the settings, secrets, certificates and first invitations of a new province
    ///
    /// For the machines in --hosts, or for three nodes on this machine. Validates all settings first, and prints the next
    /// steps.
    Init(InitArguments),
    /// Run a node
    ///
    /// Settings are layered: built-in defaults, then --config, then the environment (MPSS__SECTION__KEY=value). Prints
    /// one line when ready. SIGTERM or SIGINT shuts the node down gracefully: it completes requests in flight and
    /// rejects new ones. SIGHUP reloads tls.dir and renews the certificate.
    Serve(ServeArguments),
    /// Show the health of nodes and groups
    ///
    /// Needs no quorum. Exits 1 if a node is unreachable or not ready, a province has no leader or lags, the books do
    /// not balance, replicas at the same log index have different states, a certificate has expired, or a node has an
    /// unaccepted loss, unrepaired damage, a failing backup or low disk space. Without --wait, it also exits 1 if a
    /// task has failed in the last ten minutes.
    Status(StatusArguments),
    /// Check a node's configuration and machine; write shell completion and manual pages
    #[command(subcommand)]
    Config(machine::ConfigSubcommand),
    /// Install, join, drain and probe a node; test its alarms and its routes to provinces
    #[command(subcommand)]
    Node(NodeSubcommand),
    /// Create, sign, show and revoke certificates; join a province to a nation
    #[command(subcommand)]
    Ca(CaSubcommand),
    /// Change and seal the secrets of a province, and rotate its keys
    #[command(subcommand)]
    Secrets(secrets::SecretsAndKeysSubcommand),
    /// Back up a node, verify a backup, and restore a province
    #[command(subcommand)]
    Backup(BackupSubcommand),
    /// Verify and repair stored data; import from and export to another system
    #[command(subcommand)]
    Data(DataSubcommand),
    /// The commands of signed-in users
    #[command(flatten)]
    Staff(staff::StaffSubcommand),
    /// Reconcile counterparties' files, compare clearing accounts, verify the day-end close
    #[command(subcommand)]
    Finance(FinanceSubcommand),
}

/// Subcommands of `mpss node`.
#[derive(Debug, clap::Subcommand)]
pub enum NodeSubcommand {
    /// Install the files from `mpss init` on this machine
    ///
    /// Copies one node's settings, the secrets and the certificates to /etc/mpss, and checks them. It can be repeated:
    /// it updates node.toml and server.pem, and never overwrites a different secret or a newer certificate chain.
    Install(InstallArguments),
    /// Add this machine to a running province
    ///
    /// On a new machine, run `mpss node install nodes --join` first. The command writes this node's configuration with an
    /// unused node number, waits until you have started the node, lets it catch up, and makes it a voter. On a machine
    /// that has lost only its data, pass its old number as --replace. It is safe to interrupt and run again.
    Join(JoinGroupArguments),
    /// Check that the node on this machine is alive, or ready
    ///
    /// For the health checks of containers. Exits 0 if it is, and 1 otherwise.
    Health(machine::HealthArguments),
    /// Prepare a node for a stop, and wait until it is safe to stop
    ///
    /// /readyz fails at once, then the leadership moves, and after http.drain_grace_ms the node refuses clients and
    /// closes their connections. Exits 1 within seconds unless a majority of the nodes stays ready.
    Drain(operation::DrainArguments),
    /// Return a drained node to service, and wait until it is ready
    Undrain(operation::DrainArguments),
    /// Raise the alarm `test`, and wait until it is sent by webhook and SNMP
    ///
    /// The alarm is cleared about a minute later. Exits 1 if it is not sent within 90 s.
    TestAlarm(staff::ReportArguments),
    /// On a running node: make every province probe every other one, and print the routes that fail
    CheckNation(machine::LocalArguments),
}

/// Subcommands of `mpss data`.
#[derive(Debug, clap::Subcommand)]
pub enum DataSubcommand {
    /// Check every byte of this machine's data, or check and repair the directories of stopped nodes
    ///
    /// Without DIR, checks the log, snapshots and journal of this node; a running node does that with a scrub, which
    /// also repairs. Lists each damaged file and range of records. Exits 1 if damage remains, 2 if a directory is of
    /// another kind or group, and 3 if one is in use or inaccessible.
    Verify(VerifyDirectoriesArguments),
    /// Scrubs, losses and statistics
    #[command(flatten)]
    Storage(storage::StorageSubcommand),
    /// Get a stopped replica past a log entry that stops all replicas
    ///
    /// Makes the entry skip the command or timer that panics, and loses nothing that was acknowledged. Run it on each
    /// replica. It refuses an entry that applies cleanly.
    Quarantine(QuarantineArguments),
    /// Import ports, subscribers, accounts and SPs from another system into a running province
    ///
    /// Checks the files; one error refuses the import, and exits 1. Then requests the approval of finance, and for SPs of
    /// security. With --wait, or when run again after the approval, applies the rows and writes the new ids. Repeat it
    /// after any failure: it continues, and credits nothing twice.
    Import(migration::ImportArguments),
    /// Write the files of `mpss data import` from a backup, without passwords, names and documents
    ///
    /// Rebuilds the state in memory, as `mpss backup verify` does. Also lists the open orders and the balances of closed
    /// accounts.
    Export(migration::ExportArguments),
}

/// Subcommands of `mpss finance`.
#[derive(Debug, clap::Subcommand)]
pub enum FinanceSubcommand {
    /// Upload a counterparty's file for reconciliation and show the result
    ///
    /// Counterparty and day default to those in the file's total line or name. Exits 1 if the file is rejected;
    /// differences do not count as a failure.
    Recon(ReconArguments),
    /// Print the content of a counterparty's file, offline
    ///
    /// Prints one JSON object for each page of a bank statement or, with --day, for each line. Exits 1 with line, column
    /// and reason if the file is rejected.
    ReadFile(ReadFileArguments),
    /// Compare a province's clearing accounts with those of the other provinces
    ///
    /// Lists each order, transfer and award that two provinces have booked differently, for example after a restore.
    /// The node asks each province for their common items. Changes nothing. Exits 1 if an item is open or a province is unreachable.
    Clearing(ClearingArguments),
    /// Verify certificates of the day-end close, offline
    ///
    /// Checks signatures, the hash chain between days, sums, and that two provinces have signed the same position.
    /// Exits 1 and names the file if a check fails.
    VerifyClose(VerifyCloseArguments),
}

/// Arguments of `mpss serve`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss serve --print-defaults > node.toml         every setting, its unit and its default
  mpss serve --config node.toml                   run the node
  MPSS__TELEMETRY__LOG=debug mpss serve --config node.toml")]
pub struct ServeArguments {
    /// The node's configuration file (TOML)
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print every setting with its default and exit
    #[arg(long)]
    pub print_defaults: bool,

    /// Write {"pid", "province", "node", "public_url", "peer_url", "raft_address"} to this file once
    /// the node accepts requests
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}
