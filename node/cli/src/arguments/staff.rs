//! Arguments of the commands for staff users, tokens, channels, permissions and the audit log.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use jiff::Timestamp;
use mpss_domain::{Msisdn, ProvinceId};

use super::api::ApiSubcommand;
use super::notation::{msisdn, province, time, yuan};
use super::numbers::NumbersSubcommand;
use super::policy::PolicySubcommand;
use super::risk::RiskSubcommand;
use super::sales::{AccountSubcommand, ApprovalSubcommand, ProductSubcommand, SpSubcommand};

/// The CA certificates on a machine that has a node.
pub(crate) const NODE_CA: &str = "/etc/mpss/ca.pem";

/// The credential of a command, and the certificates that it trusts.
#[derive(Debug, Clone, Args)]
pub struct CredentialArguments {
    /// The CA certificates to trust: ca.pem from `mpss init`, or the nation's root.pem
    #[arg(long, value_name = "FILE", env = "MPSS_CA", hide_env_values = true, default_value = NODE_CA, global = true)]
    pub ca: PathBuf,
    /// A file with the token; by default the session or token in MPSS_TOKEN is used
    #[arg(long, value_name = "FILE", global = true)]
    pub token_file: Option<PathBuf>,
}

/// The node that a command connects to.
#[derive(Debug, Args)]
pub struct OperatorArguments {
    /// Operator listener of a node, as https://host:port; in development mode, its public listener
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true, global = true)]
    #[allow(rustdoc::bare_urls, reason = "help text")]
    pub url: Option<String>,
    /// The credential
    #[command(flatten)]
    pub credentials: CredentialArguments,
}

/// The options of a signed-in user's commands that never wait for a checker.
#[derive(Debug, Args)]
pub struct ReportArguments {
    /// The node to connect to
    #[command(flatten)]
    pub operator: OperatorArguments,
    /// Print the result as JSON
    #[arg(long, global = true)]
    pub json: bool,
}

/// The options of a signed-in user's commands.
#[derive(Debug, Args)]
pub struct StaffArguments {
    /// The node to connect to
    #[command(flatten)]
    pub operator: OperatorArguments,
    /// If a checker must approve, wait for the decision; exit 1 unless it is an approval
    #[arg(long, global = true)]
    pub wait: bool,
    /// Print the result as JSON
    #[arg(long, global = true)]
    pub json: bool,
}

/// Subcommands for staff.
#[derive(Debug, Subcommand)]
pub enum StaffSubcommand {
    /// Sign in for 15 minutes: eval "$(mpss login --url URL --province 44 --name mei)"
    ///
    /// Prompts for the password and one-time code, or reads them as two lines from standard input. If
    /// MPSS_CERTIFICATE is the path of your client certificate, leave the code empty. Prints a shell command that exports
    /// MPSS_URL, MPSS_CA and MPSS_TOKEN.
    Login {
        /// Operator listener of a node
        #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true)]
        url: String,
        /// The node's province
        #[arg(long, value_name = "CODE", value_parser = province)]
        province: ProvinceId,
        /// Your sign-in name
        #[arg(long)]
        name: String,
        /// The CA certificates to trust: ca.pem from `mpss init`, or the nation's root.pem
        #[arg(long, value_name = "FILE", env = "MPSS_CA", hide_env_values = true, default_value = NODE_CA)]
        ca: PathBuf,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
    },
    /// List, show, approve and reject the requests that await a checker
    Approval {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: ApprovalSubcommand,
    },
    /// List, describe and call any operation of the API
    Api {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: ApiSubcommand,
    },
    /// Manage users, tokens, policies and the number plan; audit log and risk backtests
    #[command(subcommand)]
    Admin(AdminSubcommand),
    /// Manage merchants (SPs) and products; open, top up and use accounts as a channel
    #[command(subcommand)]
    Sales(SalesSubcommand),
}

/// Subcommands of `mpss admin`.
#[derive(Debug, Subcommand)]
pub enum AdminSubcommand {
    /// Add, list and suspend staff users
    User {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: UserSubcommand,
    },
    /// Create, list and revoke the tokens of scripts and channels
    Token {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: TokenSubcommand,
    },
    /// Print the permission table: the roles that initiate and approve each operation
    Permissions {
        /// Only permissions that this role initiates or approves
        #[arg(long)]
        role: Option<String>,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Show, check, compare and apply the policy file
    Policy {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: PolicySubcommand,
    },
    /// Check and install a number plan, and import ported numbers
    Numbers {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: NumbersSubcommand,
    },
    /// Export, verify and search the audit log
    Audit {
        /// The node to connect to
        #[command(flatten)]
        options: ReportArguments,
        /// The action
        #[command(subcommand)]
        action: AuditSubcommand,
    },
    /// Try other thresholds of the suspicious patterns
    #[command(subcommand)]
    Risk(RiskSubcommand),
}

/// Subcommands of `mpss sales`.
#[derive(Debug, Subcommand)]
pub enum SalesSubcommand {
    /// Add, list and suspend service providers (SPs), and add their keys
    Sp {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: SpSubcommand,
    },
    /// Add, review, publish and withdraw products
    Product {
        /// The common options
        #[command(flatten)]
        options: StaffArguments,
        /// The action
        #[command(subcommand)]
        action: ProductSubcommand,
    },
    /// As a channel: open and top up a subscriber's account, and buy
    #[command(subcommand)]
    Account(AccountSubcommand),
}

/// A staff user and their roles.
#[derive(Debug, Args)]
pub struct GrantArguments {
    /// The sign-in name
    pub name: String,
    /// A role; may be repeated
    #[arg(long, required = true)]
    pub role: Vec<String>,
    /// Id of the user's SP, for the role sp
    #[arg(long)]
    pub sp: Option<String>,
    /// The user's corporate customer, for the role corporate
    #[arg(long, value_name = "ID")]
    pub corporate: Option<String>,
    /// The user's own phone number; the user cannot decide requests about it
    #[arg(long, value_parser = msisdn)]
    pub msisdn: Option<Msisdn>,
    /// Subject (sub) of the user's single sign-on account
    #[arg(long, value_name = "SUB")]
    pub company_account: Option<String>,
}

/// Subcommands of `mpss admin user`.
#[derive(Debug, Subcommand)]
pub enum UserSubcommand {
    /// Add a staff user and print their invitation
    Add(GrantArguments),
    /// Replace a user's roles, phone number and single sign-on account
    Role(GrantArguments),
    /// Reset a user's credentials or lift their suspension, and print a new invitation
    Invite {
        /// The sign-in name
        name: String,
    },
    /// Revoke all permissions of a user; for an operator or a security officer, after approval
    Suspend {
        /// The sign-in name
        name: String,
    },
    /// List all staff users
    List,
    /// On a node, without signing in: invite one of the first two security officers, or a locked-out user
    ///
    /// The first officers are invited like this only in a province without the initial users of `mpss init`.
    /// If run on two nodes within ten minutes, it issues a new invitation for any user who is locked out.
    Recover {
        /// The sign-in name
        name: String,
        /// This node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
        config: PathBuf,
    },
}

/// Name and restrictions of a token.
#[derive(Debug, Args)]
pub struct TokenArguments {
    /// Name of the token
    pub name: String,
    /// Validity, in days
    #[arg(long, value_name = "N", default_value_t = 90)]
    pub days: u16,
    /// An address or network from which the token may be used; may be repeated
    #[arg(long = "allow-from", value_name = "CIDR")]
    pub from: Vec<String>,
}

/// Subcommands of `mpss admin token`.
#[derive(Debug, Subcommand)]
pub enum TokenSubcommand {
    /// Create a token for a script and print it once
    Create {
        /// Name and restrictions
        #[command(flatten)]
        token: TokenArguments,
        /// A role that you hold, or monitor; may be repeated
        #[arg(long, required = true)]
        role: Vec<String>,
    },
    /// Create or update a channel and print its new token once
    Channel {
        /// Name and restrictions
        #[command(flatten)]
        token: TokenArguments,
        /// Make the channel an agent with this daily limit for cash top-ups
        #[arg(long, value_name = "YUAN", value_parser = yuan)]
        daily_limit: Option<String>,
    },
    /// Revoke a token immediately
    Revoke {
        /// Name of the token
        name: String,
    },
    /// List all tokens, with their last use
    List,
}

/// Subcommands of `mpss admin audit`.
#[derive(Debug, Subcommand)]
pub enum AuditSubcommand {
    /// Export audit records, checkpoint, keys and proof to a new directory
    Export {
        /// Output directory
        dir: PathBuf,
        /// Start at this time, given with its UTC offset; by default at the first record
        #[arg(long, value_name = "TIME", value_parser = time)]
        since: Option<Timestamp>,
        /// Stop at the first checkpoint after this time; by default at the newest
        #[arg(long, value_name = "TIME", value_parser = time)]
        until: Option<Timestamp>,
    },
    /// Verify an export, offline
    Verify {
        /// Directory of the export
        dir: PathBuf,
        /// Key of a province that must have signed, as printed by its `mpss admin audit key`; may be repeated
        #[arg(long, value_name = "KEY")]
        witness: Vec<String>,
    },
    /// Print the audit records about one subscriber
    Find {
        /// The subscriber's number
        #[arg(long, value_parser = msisdn)]
        msisdn: Msisdn,
    },
    /// Print the public key with which this province signs and cosigns
    Key {
        /// A node's configuration file
        #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
        config: PathBuf,
    },
}
