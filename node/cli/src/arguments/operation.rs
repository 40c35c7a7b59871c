//! Arguments of `mpss status`, `mpss node drain` and `mpss node undrain`, and those that choose a running node.

use std::path::PathBuf;

use clap::Args;

use super::notation::{milliseconds, seconds};

/// Arguments of a command for one running node.
#[derive(Debug, Args)]
pub struct NodeArguments {
    /// Operator listener of a node, used with MPSS_TOKEN; in development mode, its public listener. By default the
    /// node of --config, with its certificate
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
    pub url: Option<String>,

    /// The credential for --url.
    #[command(flatten)]
    pub credentials: super::staff::CredentialArguments,

    /// This node's configuration file, used if there is no URL
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss node drain` and `mpss node undrain`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss node drain                                    on a node: that node
  mpss node drain 2 --url https://10.44.0.1:8085     node 2, through any node of its group
  mpss node undrain 2")]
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

    /// The credential for --url.
    #[command(flatten)]
    pub credentials: super::staff::CredentialArguments,

    /// This node's configuration file, used if there is no URL
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    /// Also show the other provinces. On a node, each of their nodes is probed; with a URL, the links are shown as the
    /// group last used them
    #[arg(long)]
    pub nation: bool,

    /// Print JSON instead of a table
    #[arg(long)]
    pub json: bool,

    /// Wait until there is no problem, for at most this time; by default 5m
    #[arg(long, value_name = "DURATION", num_args = 0..=1, default_missing_value = "5m", conflicts_with = "watch")]
    #[arg(value_parser = seconds(0..=86_400))]
    pub wait: Option<u64>,

    /// Refresh every --interval until Ctrl-C
    #[arg(long)]
    pub watch: bool,

    /// Refresh interval with --watch and --wait
    #[arg(long = "interval", value_name = "DURATION", default_value = "1s", value_parser = milliseconds(100..=3_600_000))]
    pub interval_ms: u64,

    /// Timeout of each request
    #[arg(long = "timeout", value_name = "DURATION", default_value = "3s", value_parser = milliseconds(1..=3_600_000))]
    pub timeout_ms: u64,

    /// Largest lag of a replica behind its leader that counts as healthy, in log entries
    #[arg(long, value_name = "ENTRIES", default_value_t = 10_000)]
    pub lag_max: u64,
}
