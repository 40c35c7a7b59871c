//! Arguments of `mpss clearing`.

use clap::Args;
use jiff::Timestamp;

/// One province's books against those of the others.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss clearing --url http://10.44.0.1:8080
  mpss clearing --url http://10.44.0.1:8080 --since 2026-12-01T10:00:00+08:00")]
pub struct ClearingArguments {
    /// Public API of a node of the province, http://host:port
    #[arg(long, value_name = "URL")]
    pub url: String,

    /// Operator's door of another province that proves its callers; may be repeated. MPSS_TOKEN has a token of each province
    /// then, the own first, with commas between
    #[arg(long, value_name = "CODE=URL")]
    pub other: Vec<String>,

    /// Compare item by item from this time on, with its offset; without it, from the first day
    #[arg(long, value_name = "TIME")]
    pub since: Option<Timestamp>,
}
