//! Arguments of `mpss admin risk`.

use std::path::PathBuf;

use clap::Subcommand;
use mpss_domain::BusinessDay;

use super::staff::ReportArguments;

/// Subcommands of `mpss admin risk`.
#[derive(Debug, Subcommand)]
pub enum RiskSubcommand {
    /// Run the suspicious patterns with other thresholds over the journal
    ///
    /// Shows the cases that would have been opened, beside those that were. Opens no case and changes no policy.
    Backtest {
        /// A policy file, or a part of one; a key that it omits has its active value
        file: PathBuf,
        /// The first business day, such as 2026-11-01
        #[arg(long, value_name = "DAY", value_parser = super::notation::day)]
        first_day: BusinessDay,
        /// The last business day
        #[arg(long, value_name = "DAY", value_parser = super::notation::day)]
        last_day: BusinessDay,
        /// The node to connect to
        #[command(flatten)]
        options: ReportArguments,
    },
}
