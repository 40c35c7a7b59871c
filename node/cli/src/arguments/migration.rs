//! Arguments of `mpss data import` and `mpss data export`.

use std::path::PathBuf;

use clap::Args;

use super::VerifyArguments;
use super::staff::StaffArguments;

/// Arguments of `mpss data import`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss data import --check wave-1
  mpss data import --wait wave-1
  mpss data import --totals wave-1")]
pub struct ImportArguments {
    /// The directory with manifest.toml, and with ported.csv, subscribers.csv, accounts.csv or sps.csv
    #[arg(required_unless_present = "cancel")]
    pub dir: Option<PathBuf>,

    /// Only list the errors, as FILE:LINE:COLUMN: CODE: DETAIL; change nothing
    #[arg(long)]
    pub check: bool,

    /// Only print the totals and hashes that the checkers must see in the request; needs no node
    #[arg(long, conflicts_with = "check")]
    pub totals: bool,

    /// Stop the running import; the rows that were applied remain
    #[arg(long, conflicts_with_all = ["dir", "check", "totals"])]
    pub cancel: bool,

    /// The file that maps legacy ids to new ones; by default result.csv in DIR
    #[arg(long, value_name = "FILE")]
    pub result: Option<PathBuf>,

    /// The common options
    #[command(flatten)]
    pub options: StaffArguments,
}

/// Arguments of `mpss data export`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss data export --from /var/backups/mpss out
  mpss data export --from /var/backups/mpss --until 2026-12-01T00:00:00+08:00 out")]
pub struct ExportArguments {
    /// The directory to write; it must be new or empty
    pub dir: PathBuf,

    /// The backup, and the point in it
    #[command(flatten)]
    pub backup: VerifyArguments,
}
