//! Arguments of `mpss finance clearing`.

use clap::Args;
use jiff::Timestamp;

/// Arguments of `mpss finance clearing`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss finance clearing --url https://10.44.0.1:8085
  mpss finance clearing --url https://10.44.0.1:8085 --since 2026-12-01T10:00:00+08:00")]
pub struct ClearingArguments {
    /// The node to connect to, as an operator or an auditor
    #[command(flatten)]
    pub options: super::staff::ReportArguments,

    /// Compare items from this time, given with its UTC offset; by default from the first day
    #[arg(long, value_name = "TIME", value_parser = super::notation::time)]
    pub since: Option<Timestamp>,
}
