//! Arguments of `mpss status`, `drain` and `undrain`, and those that choose a running node.

use std::path::PathBuf;

use clap::Args;

/// Arguments of a command for one running node.
#[derive(Debug, Args)]
pub struct NodeArguments {
    /// Operator listener of a node, used with MPSS_TOKEN; in development mode, its public listener. By default the
    /// node of --config, with its certificate
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
    pub url: Option<String>,

    /// This node's configuration file, used if there is no URL
    #[arg(long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss drain` and `mpss undrain`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss drain                                    on a node: that node
  mpss drain 2 --url https://10.44.0.1:8085     node 2, through any node of its group
  mpss undrain 2")]
pub struct DrainArguments {
    /// Number of the node; by default the node of --config
    #[arg(value_name = "NODE")]
    pub number: Option<u64>,

    /// The node that receives the request.
    #[command(flatten)]
    pub node: NodeArguments,
}

/// Arguments of `mpss status`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss status                                          on a node: all nodes of its group
  mpss status --wait                                   after a restart: until the group is healthy
  mpss status --url https://10.44.0.1:8085 --nation    with MPSS_TOKEN; also the other provinces
  mpss status --url http://127.0.0.1:8080 --json | jq .")]
pub struct StatusArguments {
    /// Operator listener of a node, used with MPSS_TOKEN; in development mode, its public listener. The other nodes
    /// of its group are found through it. May be repeated. By default the node of --config, with its certificate
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
    pub url: Vec<String>,

    /// This node's configuration file, used if there is no URL
    #[arg(long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Also show the other provinces. On a node, each of their nodes is probed; with a URL, the links are shown as the
    /// group last used them
    #[arg(long)]
    pub nation: bool,

    /// Print JSON instead of a table
    #[arg(long)]
    pub json: bool,

    /// Wait until there is no problem, for at most this many seconds
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "300", conflicts_with = "watch")]
    pub wait: Option<u64>,

    /// Refresh every --interval-ms until Ctrl-C
    #[arg(long)]
    pub watch: bool,

    /// Refresh interval with --watch and --wait, in ms
    #[arg(long, value_name = "MS", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(100..))]
    pub interval_ms: u64,

    /// Timeout of each request, in ms
    #[arg(long, value_name = "MS", default_value_t = 3_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub timeout_ms: u64,

    /// Largest lag of a replica behind its leader that counts as healthy, in log entries
    #[arg(long, value_name = "ENTRIES", default_value_t = 10_000)]
    pub lag_max: u64,
}
