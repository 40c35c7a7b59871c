//! Arguments of `mpss clearing`.

use clap::Args;
use jiff::Timestamp;

/// One province's books against those of the others.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss clearing --url https://10.44.0.1:8085 --other 51=https://10.51.0.1:8085
  mpss clearing --url … --other … --since 2026-12-01T10:00:00+08:00")]
pub struct ClearingArguments {
    /// Public API of a node of the province, http://host:port
    #[arg(long, value_name = "URL")]
    pub url: String,

    /// A node of another province; repeat it for each. With https, MPSS_TOKEN holds a token for each province, separated by
    /// commas, the own first
    #[arg(long, value_name = "CODE=URL")]
    pub other: Vec<String>,

    /// Compare item by item from this time on, with its offset; without it, from the first day
    #[arg(long, value_name = "TIME")]
    pub since: Option<Timestamp>,
}
