//! Arguments of `mpss admin numbers`.

use std::path::PathBuf;

use clap::Subcommand;

/// Subcommands of `mpss admin numbers`.
#[derive(Debug, Subcommand)]
pub enum NumbersSubcommand {
    /// Print the number plan that ships with MPSS, offline: mpss admin numbers shipped > plan.csv
    Shipped,
    /// List the blocks with subscribers that a number plan would move or drop
    Check {
        /// CSV with the columns first_prefix,last_prefix,province,operator
        file: PathBuf,
    },
    /// Request a new number plan; a checker must approve it
    ///
    /// The national platform publishes it to all provinces. A block with subscribers keeps its home.
    Install {
        /// CSV with the columns first_prefix,last_prefix,province,operator
        file: PathBuf,
    },
    /// In a province: request the import of ported numbers; a checker must approve it
    ///
    /// With --wait, shows the progress until all ports are applied.
    Port {
        /// CSV with the columns msisdn,operator,date, of at most ten million lines
        file: PathBuf,
    },
}
