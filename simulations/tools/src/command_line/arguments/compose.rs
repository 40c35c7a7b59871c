//! Arguments of `mpss simulate compose`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `mpss simulate compose`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples, in deploy/compose:
  docker compose up seed            runs setup and seed
  docker compose run --rm accept    runs all flows against the nation")]
pub(crate) struct ComposeArguments {
    /// The step to run
    #[command(subcommand)]
    pub step: ComposeStep,

    /// Directory in which the volumes are mounted: admin, monitoring, and one for each node
    #[arg(long, value_name = "DIR", default_value = "/nation", global = true)]
    pub dir: PathBuf,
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
    /// Enrol the staff, add SPs and wallets, write admin/environment.toml, run a roaming purchase with `mpss accept`, and
    /// print how to sign in
    Seed,
}
