//! Arguments of `mpss risk`.

use std::path::PathBuf;

use clap::Subcommand;
use mpss_domain::BusinessDay;

use super::staff::OperatorArguments;

/// Subcommands of `mpss risk`.
#[derive(Debug, Subcommand)]
pub enum RiskSubcommand {
    /// Run the suspicious patterns with other thresholds over the journal
    ///
    /// Shows the cases that would have been opened, beside those that were. Opens no case and changes no policy.
    Backtest {
        /// A policy file, or a part of one; a key that it omits has its active value
        file: PathBuf,
        /// The first business day, such as 2026-11-01
        #[arg(long, value_name = "DAY")]
        from: BusinessDay,
        /// The last business day
        #[arg(long, value_name = "DAY")]
        to: BusinessDay,
        /// The node to connect to
        #[command(flatten)]
        operator: OperatorArguments,
    },
}
