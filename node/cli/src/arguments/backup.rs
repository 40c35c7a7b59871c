//! Arguments of `mpss backup`, `mpss data verify` and `mpss data quarantine`.

use std::path::PathBuf;

use clap::Args;

/// A restore point.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub struct PointArguments {
    /// Stop at this time, given with its UTC offset: 2026-12-01T10:00:00+08:00
    #[arg(long, value_name = "TIME", value_parser = super::notation::time)]
    pub until: Option<jiff::Timestamp>,

    /// Stop at this log index
    #[arg(long, value_name = "INDEX")]
    pub until_entry: Option<u64>,
}

/// Subcommands of `mpss backup`.
#[derive(Debug, clap::Subcommand)]
pub enum BackupSubcommand {
    /// Copy a new snapshot to a running node's backup, and wait until it is durable
    ///
    /// The backup then has every change that the node had applied when the command started. Needs no quorum. Exits 1 if
    /// the node has no backup, or cannot write it.
    Now(super::operation::NodeArguments),
    /// Read a whole backup and print its last log entry
    ///
    /// Reads every file, rebuilds the state in memory and checks every row. Exits 0 if the backup is valid.
    Verify(VerifyArguments),
    /// Restore a province after a majority of its replicas is lost
    ///
    /// Chooses the newest data among the backups in backup.dir and the sources in --from, and fills the empty data
    /// directory of one initial member of a new group. It prints the command for the other members. The members may
    /// have new numbers and addresses.
    Restore(RestoreArguments),
}

/// Arguments of `mpss backup verify`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss backup verify --from /var/backups/mpss
  mpss backup verify --config node-1.toml --from /backup/44-1-5f0c2d7e91a3b846 --until 2026-12-01T10:00:00+08:00")]
pub struct VerifyArguments {
    /// A backup, the directory backup.dir for its newest backup, or the data directory of a stopped replica
    #[arg(long, value_name = "DIR")]
    pub from: PathBuf,

    /// Configuration of a node of the province, for its disk.key; by default /etc/mpss/node.toml if that exists
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG")]
    pub config: Option<PathBuf>,

    /// The restore point; by default the end of the backup.
    #[command(flatten)]
    pub point: PointArguments,

    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss backup restore`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss backup restore
  mpss backup restore --from /mnt/gd1/data --from /mnt/gd2/data
  mpss backup restore --from /backup/44-1-5f0c2d7e91a3b846 --config node-1.toml --until 2026-12-01T10:00:00+08:00")]
pub struct RestoreArguments {
    /// The data directory of a surviving replica, a backup, or a directory of backups. May be repeated
    #[arg(long, value_name = "DIR")]
    pub from: Vec<PathBuf>,

    /// Ignore backup.dir, even if it has newer data. --from with --until-entry implies this
    #[arg(long = "only-from", requires = "from")]
    pub only: bool,

    /// Ignore the backups of later groups than that of --from, so that all members choose the same source even if
    /// some of them already run
    #[arg(long, requires = "from")]
    pub same_group: bool,

    /// Configuration of the initial member whose data directory is filled
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Restore from a damaged source if the damage does not affect the restored data
    #[arg(long)]
    pub allow_damage: bool,

    /// Restore from a damaged source even if journal records or blobs are lost; the new group reports them
    #[arg(long)]
    pub allow_loss: bool,

    /// The restore point; by default the end of the backup.
    #[command(flatten)]
    pub point: PointArguments,

    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss data verify`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss data verify
  mpss data verify --config node-1.toml data-1
  mpss data verify --config node-1.toml --merge data-1 data-2 data-3 /backup/44-1-5f0c2d7e91a3b846")]
pub struct VerifyDirectoriesArguments {
    /// Data directories of stopped nodes, and backups. They need the disk.key of --config
    #[arg(value_name = "DIR")]
    pub dirs: Vec<PathBuf>,

    /// Repair each data directory from the others; backups are only read
    #[arg(long, requires = "dirs")]
    pub merge: bool,

    /// The node to check if there is no directory.
    #[command(flatten)]
    pub node: super::operation::NodeArguments,
}

/// Arguments of `mpss data quarantine`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss data quarantine --entry 81234 --reason 'incident 2027-014'")]
pub struct QuarantineArguments {
    /// The log entry that the node's fatal error names
    #[arg(long, value_name = "N")]
    pub entry: u64,

    /// The reason, for the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: String,

    /// Configuration of the stopped node
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
}
