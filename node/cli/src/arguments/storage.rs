//! Arguments of `mpss scrub`, `mpss accept-loss` and `mpss statistics`.

use clap::Subcommand;
use mpss_client::OffsetRange;

/// Subcommands for the data of a running node.
#[derive(Debug, Subcommand)]
pub enum StorageSubcommand {
    /// Check and repair all data of a running node now
    ///
    /// Waits for a full pass at the rate of scrub.bytes_per_second; the pass continues after Ctrl-C. Exits 1 if the
    /// node then has an unaccepted loss, unrepaired damage or low disk space.
    Scrub(super::operation::NodeArguments),
    /// Request that lost journal records be given up, so that charging records and the close continue
    ///
    /// A second user must approve the request. Try to recover the records first: see docs/how-to/storage.md.
    AcceptLoss {
        /// Operator listener of the node; in development mode, its public listener
        #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
        url: String,
        /// Why the records cannot be recovered, for the checker and the audit log
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Offsets as printed by `mpss status`; by default all unaccepted losses that the node reports
        #[arg(value_name = "START..END", value_parser = offset_range)]
        ranges: Vec<OffsetRange>,
    },
}

/// Subcommands of `mpss statistics`.
#[derive(Debug, Subcommand)]
pub enum StatisticsSubcommand {
    /// Compute a node's statistics again from its journal, and print their digests
    ///
    /// The node keeps serving purchases, and the rebuild continues after Ctrl-C. See docs/how-to/statistics.md.
    Rebuild {
        /// Operator listener of the node; in development mode, its public listener
        #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
        url: String,
    },
}

fn offset_range(text: &str) -> Result<OffsetRange, String> {
    let parse = |(start, end): (&str, &str)| Some(OffsetRange { start: start.parse().ok()?, end: end.parse().ok()? });
    text.split_once("..").and_then(parse).ok_or_else(|| "two offsets, such as 4096..4310".to_owned())
}
