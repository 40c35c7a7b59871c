//! Arguments of `mpss clearing`.

use clap::Args;
use jiff::Timestamp;

/// Arguments of `mpss clearing`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss clearing --url https://10.44.0.1:8085 --other 51=https://10.51.0.1:8085
  mpss clearing --url … --other … --since 2026-12-01T10:00:00+08:00")]
pub struct ClearingArguments {
    /// Operator listener of a node of the province, as https://host:port
    #[arg(long, value_name = "URL")]
    pub url: String,

    /// A node of another province; repeat for each province. With https, MPSS_TOKEN holds a comma-separated token for
    /// each province, this province's first
    #[arg(long, value_name = "CODE=URL")]
    pub other: Vec<String>,

    /// Compare items from this time, given with its UTC offset; by default from the first day
    #[arg(long, value_name = "TIME")]
    pub since: Option<Timestamp>,
}
