//! Arguments of `mpss api`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// Subcommands of `mpss api`.
#[derive(Debug, Subcommand)]
pub enum ApiSubcommand {
    /// List the operations, or those that match all given words
    List {
        /// Words of an operation's name, topic, path, description or fields, or of its permission's Chinese title
        #[arg(value_name = "WORD")]
        words: Vec<String>,
    },
    /// Show an operation's fields, the roles that call and approve it, and an example
    Describe {
        /// The name that `mpss api list` prints
        operation: String,
    },
    /// Call an operation, and print its response
    ///
    /// A write prints its idempotency key first. If its outcome is unknown, repeat it with that --request-id. An operation
    /// that replaces a record starts from the current values, and prints what it changes.
    Call(CallArguments),
}

/// Arguments of `mpss api call`.
#[derive(Debug, Args)]
#[command(after_help = "\
Fields:
  NAME=VALUE    a parameter or a field of the body; settle.delay_days or rules.0.ppm for a nested one
  NAME=@FILE    the text of a file, for a secret
  NAME:=JSON    any JSON value, such as null
  A list may be written a,b,c. A field in ms also takes 30m or 90d, and one in ppm 0.6%.
Examples:
  mpss api call get_agreement counterparty=bank
  mpss api call set_agreement counterparty=bank settle.delay_days=2 --check
  mpss api call set_agreement counterparty=bank settle.delay_days=2 --reason 'contract 17' --wait")]
pub struct CallArguments {
    /// The name that `mpss api list` prints
    pub operation: String,
    /// The parameters, and the fields of the body
    #[arg(value_name = "NAME=VALUE")]
    pub fields: Vec<String>,
    /// The body: JSON, or the file that the operation takes; - for standard input
    #[arg(long, value_name = "FILE")]
    pub body: Option<PathBuf>,
    /// Do not start from the current values: omitted fields get their defaults
    #[arg(long)]
    pub reset: bool,
    /// Only print the request and what it changes; do not send it
    #[arg(long)]
    pub check: bool,
    /// The reason, for the checker and the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// The work order, for the audit log
    #[arg(long, value_name = "ID")]
    pub work_order: Option<String>,
    /// Show personal data in full, if your role may; this is audited
    #[arg(long, requires = "reason")]
    pub unmask: bool,
    /// Idempotency key; by default a new one
    #[arg(long, value_name = "ID")]
    pub request_id: Option<String>,
}
