//! Arguments of `mpss simulate compose`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::TypedValueParser;
use mpss_cli::notation::seconds;

/// Arguments of `mpss simulate compose`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples, in deploy/compose:
  docker compose up                                           runs setup and seed
  docker compose run --rm trial buy --rate 10 --duration 60s    roaming purchases, then the checks
  docker compose run --rm trial leader bj")]
pub(crate) struct ComposeArguments {
    /// The step to run
    #[command(subcommand)]
    pub step: ComposeStep,

    /// Directory in which the volumes are mounted: admin, monitoring, and one for each node
    #[arg(long, value_name = "DIR", default_value = "/nation", global = true)]
    pub dir: PathBuf,

    /// Print the result as one JSON object, and the progress on standard error
    #[arg(long, global = true)]
    pub json: bool,
}

/// The subcommands of `mpss simulate compose`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ComposeStep {
    /// Create the root CA and three groups, and install each node's files in its volume
    Setup {
        /// If run as root, give the volumes to this user and group id, and continue as that user
        #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u32).range(1..))]
        owner: Option<u32>,

        /// Additional setting of every node, as for `mpss init`; may be repeated
        #[arg(long, value_name = "KEY=VALUE")]
        set: Vec<String>,
    },
    /// Enrol the staff, add an SP, products and wallets, make a roaming purchase, and print how to sign in
    Seed,
    /// Make roaming purchases, then check the books, and that each acknowledged purchase exists exactly once
    ///
    /// A request without a final response is retried once, at another node. Exits 1 if a check fails.
    Buy {
        /// Purchases per second
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=300))]
        rate: u32,

        /// Time for which it buys
        #[arg(long = "duration", value_name = "DURATION", default_value = "1s")]
        #[arg(value_parser = seconds(1..=300).try_map(u32::try_from))]
        seconds: u32,
    },
    /// Print the name of a group's leader
    Leader {
        /// The group
        #[arg(value_parser = ["cn", "gd", "bj"])]
        group: String,
    },
}
