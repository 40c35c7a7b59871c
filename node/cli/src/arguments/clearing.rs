//! Arguments of `mpss clearing`.

use clap::Args;
use jiff::Timestamp;

/// Arguments of `mpss clearing`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss clearing --url https://10.44.0.1:8085
  mpss clearing --url https://10.44.0.1:8085 --since 2026-12-01T10:00:00+08:00")]
pub struct ClearingArguments {
    /// Operator listener of a node of the province; MPSS_TOKEN holds the session or token of an operator or auditor
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
    pub url: String,

    /// Compare items from this time, given with its UTC offset; by default from the first day
    #[arg(long, value_name = "TIME")]
    pub since: Option<Timestamp>,

    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
}
