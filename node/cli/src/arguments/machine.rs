//! Arguments of `mpss config` and `mpss node health`.

use std::path::PathBuf;

use clap::Args;

/// Subcommands of `mpss config`.
#[derive(Debug, clap::Subcommand)]
pub enum ConfigSubcommand {
    /// Check settings, secrets, certificates, ports, disks, the clock and the network, without starting the node
    ///
    /// Changes nothing, and may run beside the node. Each warning and error has a remedy. A replica, province or
    /// partner that does not respond is a warning. Exits 2 for an error in the settings, secrets or certificates, 1 for
    /// any other error, and 0 if there are only warnings.
    Check(LocalArguments),
    /// Print a script that completes commands and options in a shell
    #[command(after_help = "\
Example:
  mpss config completion bash > /etc/bash_completion.d/mpss")]
    Completion {
        /// The shell
        #[arg(value_enum)]
        shell: clap_complete::aot::Shell,
    },
    /// Write the manual pages of the server and the operator commands
    Man {
        /// Output directory; created if necessary
        #[arg(value_name = "DIR")]
        dir: PathBuf,
    },
}

/// Arguments of a command that runs on a node's machine.
#[derive(Debug, Args)]
pub struct LocalArguments {
    /// The node's configuration file
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss node health`.
#[derive(Debug, Args)]
pub struct HealthArguments {
    /// Check /readyz instead of /healthz: the node must be able to accept writes
    #[arg(long)]
    pub ready: bool,

    /// The node's configuration file
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}
