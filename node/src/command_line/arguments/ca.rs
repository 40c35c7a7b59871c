//! Arguments of `mpss ca`, `mpss join` and `mpss keys`.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::ProvinceId;

/// Subcommands of `mpss ca`.
#[derive(Debug, clap::Subcommand)]
pub enum CaSubcommand {
    /// Make the national root, on a machine without network
    ///
    /// Writes root.pem, root.key (encrypted) and an empty revoked.crl. Good for 15 years.
    Init {
        /// Name of the operator, such as 中国电信
        #[arg(long, value_name = "NAME")]
        nation: String,
        /// The folder to write to.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Make the key of a province's CA, and its request to the root
    ///
    /// Writes 44.key, which stays in the province, and 44.request. A key that is there already is kept.
    Request {
        /// The province: two digits of GB/T 2260
        #[arg(long, value_name = "CODE", value_parser = super::province)]
        province: ProvinceId,
        /// Folder for both files
        #[arg(long, value_name = "DIR", default_value = ".")]
        dir: PathBuf,
    },
    /// Sign the requests of provinces, at the root
    ///
    /// Shows province and SHA-256 of each, to be compared by telephone, asks, and writes 44.answer beside 44.request.
    Sign {
        /// Files such as 44.request
        #[arg(value_name = "REQUEST", required = true)]
        requests: Vec<PathBuf>,
        /// Validity, in days
        #[arg(long, value_name = "N", default_value_t = mpss_tls::CA_DAYS, value_parser = clap::value_parser!(u16).range(1..))]
        days: u16,
        /// Do not ask
        #[arg(long)]
        yes: bool,
        /// The root that signs.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Show the certificates of a file or a running node: who, by whom, until when, SHA-256 of the key
    ///
    /// Exits 1 when one ends within 14 days.
    Show {
        /// An answer, root.pem, issued.pem, or any other certificates in PEM; without one, the node on this machine
        #[arg(value_name = "FILE")]
        file: Option<PathBuf>,
        /// Operator's door of another node; asked with MPSS_TOKEN, or else with this machine's certificate
        #[arg(long, value_name = "URL", conflicts_with = "file")]
        node: Option<String>,
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// Give a running province a new CA, and end the old one
    ///
    /// Run it three times on one of its machines. Each time it says what to fetch from the root.
    Rotate {
        /// The province: two digits of GB/T 2260
        #[arg(long, value_name = "CODE", value_parser = super::province)]
        province: ProvinceId,
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// Write NAME.pem, a person's second factor until their next invitation
    Person(ClientArguments),
    /// Write NAME.pem, which counts as a channel's token until that is ended or set anew
    Channel(ClientArguments),
    /// Revoke the CAs of a province, at the root
    ///
    /// Writes the next revoked.crl. It cannot be undone: the province needs a new key.
    Revoke {
        /// The province: two digits of GB/T 2260
        #[arg(value_name = "CODE", value_parser = super::province)]
        province: ProvinceId,
        /// The time from which the key is not to be trusted, for the record: 2026-12-01T10:00:00+08:00
        #[arg(long, value_name = "TIME")]
        since: jiff::Timestamp,
        /// Only the CA whose SHA-256 begins like this
        #[arg(long, value_name = "SHA256", value_parser = fingerprint)]
        only: Option<String>,
        /// Do not ask
        #[arg(long)]
        yes: bool,
        /// The root that revokes.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Hand the root's revocation list to a node
    #[command(subcommand)]
    Crl(CrlSubcommand),
}

/// Subcommands of `mpss ca crl`.
#[derive(Debug, clap::Subcommand)]
pub enum CrlSubcommand {
    /// Put a newer list in force on this machine, within a minute or at SIGHUP
    Import {
        /// The root's revoked.crl
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
}

/// Subcommands of `mpss join`.
#[derive(Debug, clap::Subcommand)]
pub enum JoinSubcommand {
    /// Add this machine to a running province
    ///
    /// Copy the settings and tls.dir of a member here first. Writes this node's settings with a number never used, waits until you
    /// have started it, lets it catch up, and gives it a vote. It can be interrupted and run again.
    Group(JoinGroupArguments),
    /// Put the root's answer in force at all running nodes of the province
    ///
    /// Run it on one of their machines. From then on the province and the nation's others know each other.
    Nation {
        /// A file such as 44.answer
        #[arg(value_name = "ANSWER")]
        answer: PathBuf,
        /// Refuse the answer unless the SHA-256 of its root begins like this
        #[arg(long, value_name = "SHA256", value_parser = fingerprint)]
        root: Option<String>,
        /// A new key of the province's CA that the answer is for; it takes the place of the old one
        #[arg(long, value_name = "FILE")]
        key: Option<PathBuf>,
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
}

/// Folder and passphrase of the root.
#[derive(Debug, Args)]
pub struct RootArguments {
    /// Folder of the root
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub dir: PathBuf,
    /// Take the passphrase from the first line of this file instead of the terminal
    #[arg(long, value_name = "FILE")]
    pub passphrase_file: Option<PathBuf>,
}

/// The place of the settings in the unit that `mpss init` writes.
const NODE_SETTINGS: &str = "/etc/mpss/node.toml";

fn fingerprint(digits: &str) -> Result<String, String> {
    let is_one = (32..=64).contains(&digits.len()) && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_one.then(|| digits.to_ascii_lowercase()).ok_or_else(|| "32 to 64 hex digits".to_owned())
}

/// `mpss check`.
#[derive(Debug, clap::Subcommand)]
pub enum CheckSubcommand {
    /// On a running node: have every province probe every other one, and print the ways that fail
    Nation {
        /// Settings of this node
        #[arg(long, value_name = "FILE", default_value = "/etc/mpss/node.toml")]
        config: PathBuf,
    },
}

/// The certificate of a person or a channel.
#[derive(Debug, Args)]
pub struct ClientArguments {
    /// Its name in the province
    pub name: String,
    /// Certify the key of this request, as a smart card makes it, instead of a new key
    #[arg(long, value_name = "FILE")]
    pub request: Option<PathBuf>,
    /// Validity, in days
    #[arg(long, value_name = "N", default_value_t = 365, value_parser = clap::value_parser!(u16).range(1..=1_095))]
    pub days: u16,
    /// Settings of the node
    #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
    pub config: PathBuf,
}

/// `mpss join group`.
#[derive(Debug, Args)]
pub struct JoinGroupArguments {
    /// A copy of the settings of a member
    #[arg(long, value_name = "FILE")]
    pub like: PathBuf,
    /// Address of this machine
    #[arg(long, value_name = "IP")]
    pub host: std::net::IpAddr,
    /// Take this replica out of the group in the same step
    #[arg(long, value_name = "N")]
    pub replace: Option<u64>,
    /// An empty data folder, if not the one that those settings name
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Settings of the node
    #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
    pub config: PathBuf,
}

/// `mpss keys`.
#[derive(Debug, clap::Subcommand)]
pub enum KeysSubcommand {
    /// On a node: the versions of each key, the nodes that have and use them, and what a loss would mean
    List {
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// On a node: check how far the rotation of a key has come, and say the next step; seals the vault anew
    Rotate {
        /// The key
        #[arg(value_parser = crate::command_line::keys::KEYS.map(|key| key.0))]
        name: String,
        /// Settings of the node
        #[arg(long, value_name = "FILE", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
}
