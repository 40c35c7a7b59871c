//! Arguments of `mpss init`, `mpss node install` and `mpss ca server`.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use mpss_domain::ProvinceId;

/// Arguments of `mpss init`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss init gd --hosts 10.44.0.1,10.44.0.2,10.44.0.3 --sites east,west,north
  mpss init trial                     three nodes of Guangdong on this machine
  mpss init first --development       the same without TLS, with built-in users
  mpss init new --from gd --hosts 10.44.1.1,10.44.1.2,10.44.1.3 --first-number 4")]
pub struct InitArguments {
    /// Output directory; must be empty or not exist
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,

    /// Province code: two digits of GB/T 2260; by default 44, or that of --from
    #[arg(long, value_name = "CODE", value_parser = super::notation::province)]
    pub province: Option<ProvinceId>,

    /// IP address or DNS name of each node, usually three; by default three nodes run on this machine
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub hosts: Vec<Host>,

    /// The site of each node, in the order of --hosts. No site should have a majority: a,b,c or a,a,b,b,c
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub sites: Vec<String>,

    /// Hosts of the national platform, whose directory lists all provinces; it is assumed to use the same ports
    #[arg(long, value_name = "HOST", value_delimiter = ',', requires = "hosts")]
    pub national: Vec<Host>,

    /// First of seven consecutive ports: public, peer, Raft, portal, SP, operator, metrics; by default 8080. On one
    /// machine, each further node adds 10
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65_500))]
    pub port: Option<u16>,

    /// A first staff user with roles, such as an=security,reviewer. May be repeated; by default two security officers
    /// and an operator
    #[arg(long = "user", value_name = "NAME=ROLES")]
    pub users: Vec<String>,

    /// Any setting, such as telemetry.format=json. Separate the items of a list with commas; {number} stands for the
    /// node's number. May be repeated
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = assignment)]
    pub assignments: Vec<(String, String)>,

    /// Backup directory of the nodes, preferably a mount from another site; by default /var/backups/mpss
    #[arg(long, value_name = "PATH")]
    pub backup_dir: Option<PathBuf>,

    /// A further name or address for the server certificate, such as a load balancer's. May be repeated
    #[arg(long = "alias", value_name = "NAME", value_delimiter = ',')]
    pub aliases: Vec<String>,

    /// For a restore onto new machines: keep the secrets, CA and settings of an earlier `mpss init`, or of a copy of /etc/mpss
    #[arg(long, value_name = "DIR", conflicts_with = "users")]
    pub from: Option<PathBuf>,

    /// The commands of an HSM or a key management service.
    #[command(flatten)]
    pub commands: super::secrets::SealArguments,

    /// Number of the first node
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub first_number: u32,

    /// For local testing only: no TLS for callers, built-in users with well-known tokens, and a script for a first sale
    #[arg(long, conflicts_with_all = ["hosts", "users", "aliases", "from", "seal_with"])]
    pub development: bool,

    /// Print the result as JSON, including the invitation links
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss node install`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  sudo mpss node install nodes             the node whose host is this machine
  sudo mpss node install nodes --join      a machine that replaces a node; then run mpss node join")]
pub struct InstallArguments {
    /// The directory `nodes` from `mpss init`, a directory with the same files side by side, or a copy of /etc/mpss
    #[arg(value_name = "SOURCE")]
    pub source: PathBuf,

    /// Number of the node; by default the one whose host is this machine
    #[arg(long, value_name = "N")]
    pub node: Option<u32>,

    /// Destination directory
    #[arg(long, value_name = "DIR", default_value = "/etc/mpss")]
    pub into: PathBuf,

    /// This machine is not an initial member: write template.toml for `mpss node join` instead of node.toml
    #[arg(long)]
    pub join: bool,

    /// Do not run `mpss config check` afterwards
    #[arg(long)]
    pub no_check: bool,

    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `mpss ca server`.
#[derive(Debug, Args)]
pub struct ServerArguments {
    /// The directory that `mpss init` wrote
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// All names and addresses of the certificate; by default the current ones
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub hosts: Vec<String>,
    /// Further names and addresses
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub add: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// The host of a node. It is displayed as in a URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Host {
    /// An IP address, which the listeners bind.
    Address(IpAddr),
    /// A DNS name, in lowercase. The listeners bind all addresses.
    Name(String),
}

impl Host {
    /// Returns the host as a certificate names it, without the brackets of an IPv6 address.
    #[must_use]
    pub fn certified_name(&self) -> String {
        match self {
            Self::Address(address) => address.to_string(),
            Self::Name(name) => name.clone(),
        }
    }
}

impl FromStr for Host {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_label =
            |label: &str| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        match text.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(address) if !address.is_unspecified() => Ok(Self::Address(address)),
            Err(_) if text.split('.').all(is_label) => Ok(Self::Name(text.to_ascii_lowercase())),
            _ => Err("the IP address or DNS name at which others reach the machine, without a port".to_owned()),
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(IpAddr::V6(address)) => write!(f, "[{address}]"),
            _ => f.write_str(&self.certified_name()),
        }
    }
}

fn assignment(text: &str) -> Result<(String, String), String> {
    let is_part =
        |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    match text.split_once('=') {
        Some((key, value)) if key.contains('.') && key.split('.').all(is_part) => {
            Ok((key.to_owned(), value.to_owned()))
        }
        _ => Err("SECTION.KEY=VALUE; `mpss serve --print-defaults` lists the settings".to_owned()),
    }
}
