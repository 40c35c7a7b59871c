//! Arguments of `mpss ca`, `mpss node join`, and the commands for keys.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::ProvinceId;

/// Subcommands of `mpss ca`.
#[derive(Debug, clap::Subcommand)]
pub enum CaSubcommand {
    /// Create the national root CA, on an offline machine
    ///
    /// Writes root.pem, root.key (encrypted) and an empty revoked.crl. The root is valid for 15 years.
    Init {
        /// Name of the operator, such as 中国电信
        #[arg(long, value_name = "NAME")]
        name: String,
        /// The output directory.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Create a province's CA key and its certificate signing request (CSR)
    ///
    /// Writes 44.key, which stays in the province, and 44.csr. An existing key is reused.
    Request {
        /// Province code: two digits of GB/T 2260
        #[arg(long, value_name = "CODE", value_parser = super::notation::province)]
        province: ProvinceId,
        /// Output directory
        #[arg(long, value_name = "DIR", default_value = ".")]
        dir: PathBuf,
        /// A node's configuration file, whose tls.file_key encrypts the key; needed if the secrets are sealed
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG")]
        config: Option<PathBuf>,
    },
    /// Sign the CSRs of provinces with the root CA
    ///
    /// Shows the province and SHA-256 of each CSR for comparison by telephone, prompts for confirmation, and writes
    /// 44.chain.pem next to 44.csr.
    Sign {
        /// Files such as 44.csr
        #[arg(value_name = "CSR", required = true)]
        requests: Vec<PathBuf>,
        /// Validity, in days
        #[arg(long, value_name = "N", default_value_t = mpss_tls::CA_DAYS, value_parser = clap::value_parser!(u16).range(1..))]
        days: u16,
        /// Do not prompt for confirmation
        #[arg(short, long)]
        yes: bool,
        /// The root that signs.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Join a nation: install the certificate chain from its root on all running nodes of the province
    ///
    /// Run it on one of their machines. The province and the other provinces then trust each other.
    Join {
        /// A file such as 44.chain.pem
        #[arg(value_name = "CHAIN")]
        chain: PathBuf,
        /// Reject the chain unless the SHA-256 of its root's key or certificate has this prefix
        #[arg(long, value_name = "SHA256", value_parser = fingerprint)]
        root: Option<String>,
        /// The new CA key that the chain certifies; it replaces the old key
        #[arg(long, value_name = "FILE")]
        key: Option<PathBuf>,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
        /// The node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// Show subject, issuer, expiry and key fingerprint of the certificates in a file or on a running node
    ///
    /// Exits 1 if a certificate expires within 14 days.
    Show {
        /// A certificate chain, root.pem, issued.pem or any other PEM certificates; by default the node on this machine
        #[arg(value_name = "FILE")]
        file: Option<PathBuf>,
        /// The node whose certificates are shown if there is no file.
        #[command(flatten)]
        node: super::operation::NodeArguments,
    },
    /// Replace the CA of a running province and revoke the old one
    ///
    /// Run it three times on one of the province's machines. Each run prints what to fetch from the root.
    Rotate {
        /// Province code: two digits of GB/T 2260
        #[arg(long, value_name = "CODE", value_parser = super::notation::province)]
        province: ProvinceId,
        /// The node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// Issue a new server.pem, the certificate that the nodes present to browsers and other callers
    ///
    /// Run it where the directory of `mpss init` is, to renew the certificate or to change its names. Then repeat
    /// `mpss node install` on each host.
    Server(super::ServerArguments),
    /// Write NAME.pem, a staff user's second factor, valid until the user's next invitation
    User(ClientArguments),
    /// Write NAME.pem, which replaces a channel's token until that token is revoked or reissued
    Channel(ClientArguments),
    /// Revoke the CAs of a province with the root CA
    ///
    /// Writes a new revoked.crl. This cannot be undone: the province then needs a new key.
    Revoke {
        /// Province code: two digits of GB/T 2260
        #[arg(long, value_name = "CODE", value_parser = super::notation::province)]
        province: ProvinceId,
        /// Time from which the key is untrusted, for the record: 2026-12-01T10:00:00+08:00
        #[arg(long, value_name = "TIME", value_parser = super::notation::time)]
        since: jiff::Timestamp,
        /// Revoke only the CA whose key or certificate has a SHA-256 with this prefix
        #[arg(long, value_name = "SHA256", value_parser = fingerprint)]
        fingerprint: Option<String>,
        /// Do not prompt for confirmation
        #[arg(short, long)]
        yes: bool,
        /// The root that revokes.
        #[command(flatten)]
        root: RootArguments,
    },
    /// Install the root's revocation list on a node
    #[command(subcommand)]
    Crl(CrlSubcommand),
}

/// Subcommands of `mpss ca crl`.
#[derive(Debug, clap::Subcommand)]
pub enum CrlSubcommand {
    /// Install a newer list on this machine; it takes effect within a minute or on SIGHUP
    Import {
        /// The root's revoked.crl
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
}

/// Directory and passphrase of the root CA.
#[derive(Debug, Args)]
pub struct RootArguments {
    /// Directory of the root CA
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub dir: PathBuf,
    /// Read the passphrase from the first line of this file instead of the terminal
    #[arg(long, value_name = "FILE")]
    pub passphrase_file: Option<PathBuf>,
}

/// Path of the configuration of an installed node.
const NODE_SETTINGS: &str = "/etc/mpss/node.toml";

fn fingerprint(text: &str) -> Result<String, String> {
    let digits = mpss_domain::base::hex_digest::sha256_digits(text).filter(|digits| digits.len() >= 32);
    digits.ok_or_else(|| "32 to 64 hex digits of a SHA-256, as `mpss ca show` or OpenSSL prints it".to_owned())
}

/// Arguments for the client certificate of a staff user or a channel.
#[derive(Debug, Args)]
pub struct ClientArguments {
    /// Name of the staff user or channel
    pub name: String,
    /// Certify the key of this CSR, for example from a smart card, instead of a new key
    #[arg(long, value_name = "FILE")]
    pub request: Option<PathBuf>,
    /// Validity, in days
    #[arg(long, value_name = "N", default_value_t = 365, value_parser = clap::value_parser!(u16).range(1..=1_095))]
    pub days: u16,
    /// The node's configuration file
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
    pub config: PathBuf,
}

/// Arguments of `mpss node join`.
#[derive(Debug, Args)]
pub struct JoinGroupArguments {
    /// A member's configuration file; by default template.toml beside --config
    #[arg(long, value_name = "FILE")]
    pub template: Option<PathBuf>,
    /// IP address or DNS name of this machine, unless it is that of the replaced node's configuration
    #[arg(long, value_name = "HOST")]
    pub host: Option<super::Host>,
    /// The site of this machine; needed unless the machine is that of the replaced node
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub site: Option<String>,
    /// Only write the configuration; start the node, and run the command again without this option
    #[arg(long)]
    pub prepare: bool,
    /// A number that no replica has had; by default the group is asked for one
    #[arg(long = "node", value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub number: Option<u32>,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
    /// Remove this replica from the group in the same step
    #[arg(long, value_name = "N")]
    pub replace: Option<u64>,
    /// An empty data directory; by default the one in the template
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// The new node's configuration file
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
    pub config: PathBuf,
}

/// The subcommands of `mpss secrets` for the keys of running nodes.
#[derive(Debug, clap::Subcommand)]
pub enum KeysSubcommand {
    /// On a node: list the versions of each key, the nodes that have and use them, and the effect of losing them
    #[command(name = "keys")]
    List {
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
        /// The node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
    /// On a node: check the progress of a key rotation and print the next step; re-encrypts the vault
    Rotate {
        /// Name of the key as shown by `mpss secrets keys`, such as vault or bank:icbc
        name: String,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
        /// The node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = NODE_SETTINGS)]
        config: PathBuf,
    },
}
