//! Arguments of the commands about people, tokens, channels, acts and the audit log.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use jiff::Timestamp;
use mpss_domain::ProvinceId;

/// The door that a command asks.
#[derive(Debug, Args)]
pub struct DoorArguments {
    /// Operator's door of a node, as https://host:port; MPSS_TOKEN has the session or token, MPSS_CA the
    /// file of the CA
    #[arg(long, value_name = "URL", env = "MPSS_URL", hide_env_values = true, global = true)]
    #[allow(rustdoc::bare_urls, reason = "help text")]
    pub url: Option<String>,
}

/// Commands of staff.
#[derive(Debug, Subcommand)]
pub enum StaffSubcommand {
    /// Print the table of acts: who begins each, and who approves it
    Acts {
        /// Only acts that this role begins or approves
        #[arg(long)]
        role: Option<String>,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Sign in for 15 minutes: eval "$(mpss login URL --province 44 --name mei)"
    ///
    /// Asks for password and one-time code, or reads them as two lines from standard input. MPSS_CA names the
    /// file of the CA: root.pem, or the province's 44.pem. With your certificate in the file MPSS_CERTIFICATE, leave the code
    /// empty.
    Login {
        /// Operator's door of a node
        url: String,
        /// The node's province
        #[arg(long)]
        province: ProvinceId,
        /// Your sign-in name
        #[arg(long)]
        name: String,
    },
    /// Add, list and suspend people
    Person {
        /// The node to ask
        #[command(flatten)]
        door: DoorArguments,
        /// The action
        #[command(subcommand)]
        action: PersonSubcommand,
    },
    /// Make, list and end the tokens of scripts and channels
    Token {
        /// The node to ask
        #[command(flatten)]
        door: DoorArguments,
        /// The action
        #[command(subcommand)]
        action: TokenSubcommand,
    },
    /// Export, verify and search the audit log
    Audit {
        /// The node to ask
        #[command(flatten)]
        door: DoorArguments,
        /// The action
        #[command(subcommand)]
        action: AuditSubcommand,
    },
}

/// A person and their roles.
#[derive(Debug, Args)]
pub struct GrantArguments {
    /// The sign-in name
    pub name: String,
    /// A role; may be repeated
    #[arg(long, required = true)]
    pub role: Vec<String>,
    /// The SP of the role sp
    #[arg(long, value_name = "ID")]
    pub sp: Option<String>,
    /// The person's own phone number, about which they cannot decide
    #[arg(long)]
    pub msisdn: Option<String>,
    /// Subject (sub) of their account at the company's sign-in
    #[arg(long, value_name = "SUB")]
    pub company_account: Option<String>,
}

/// `mpss person`.
#[derive(Debug, Subcommand)]
pub enum PersonSubcommand {
    /// Add a person, and print their invitation
    Add(GrantArguments),
    /// Replace a person's roles, number and company account
    Role(GrantArguments),
    /// End a person's factors or suspension, and print a new invitation
    Invite {
        /// The sign-in name
        name: String,
    },
    /// Take all rights from a person, at once
    Suspend {
        /// The sign-in name
        name: String,
    },
    /// List all people
    List,
    /// On a node, without signing in: invite one of the first two security officers
    ///
    /// Run on two nodes within ten minutes, it invites anybody anew who is locked out.
    #[command(visible_alias = "first")]
    Recover {
        /// The sign-in name
        name: String,
        /// Settings of this node
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
}

/// Name and bounds of a token.
#[derive(Debug, Args)]
pub struct TokenArguments {
    /// Its name
    pub name: String,
    /// Its validity
    #[arg(long, default_value_t = 90)]
    pub days: u16,
    /// An address or network that it may come from; may be repeated
    #[arg(long, value_name = "CIDR")]
    pub from: Vec<String>,
}

/// `mpss token`.
#[derive(Debug, Subcommand)]
pub enum TokenSubcommand {
    /// Make a token for a script, and print it once
    Make {
        /// Name and bounds
        #[command(flatten)]
        token: TokenArguments,
        /// A role of your own; may be repeated
        #[arg(long, required = true)]
        role: Vec<String>,
    },
    /// Set a channel, and print its new token once
    Channel {
        /// Name and bounds
        #[command(flatten)]
        token: TokenArguments,
        /// Makes it an agent, which tops up so much in cash a day
        #[arg(long, value_name = "YUAN")]
        daily_ceiling: Option<String>,
    },
    /// End a token, at once
    End {
        /// Its name
        name: String,
    },
    /// List all tokens, with their last use
    List,
}

/// `mpss audit`.
#[derive(Debug, Subcommand)]
pub enum AuditSubcommand {
    /// Write lines, checkpoint, keys and proof into a new folder
    Export {
        /// The folder
        dir: PathBuf,
        /// From this time on, with its offset; without it, from the first line
        #[arg(long, value_name = "TIME")]
        from: Option<Timestamp>,
        /// Up to the first checkpoint after this time; without it, to the newest
        #[arg(long, value_name = "TIME")]
        to: Option<Timestamp>,
    },
    /// Verify an export, without a node or a network
    Verify {
        /// The folder
        dir: PathBuf,
        /// Key of a province that must have signed, as its own `mpss audit key` prints it; may be repeated
        #[arg(long, value_name = "KEY")]
        witness: Vec<String>,
    },
    /// Print the lines about one subscriber
    Find {
        /// The subscriber's number
        #[arg(long)]
        msisdn: mpss_domain::Msisdn,
    },
    /// Print the public key with which this province signs and cosigns
    Key {
        /// Settings of a node
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
}
