//! Arguments of `mpss secrets`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

/// Subcommands of `mpss secrets`.
#[derive(Debug, clap::Subcommand)]
pub enum SecretsAndKeysSubcommand {
    /// The files
    #[command(flatten)]
    Files(SecretsSubcommand),
    /// The running nodes
    #[command(flatten)]
    Keys(super::KeysSubcommand),
}

/// The subcommands of `mpss secrets` for the files of `mpss init`.
#[derive(Debug, clap::Subcommand)]
pub enum SecretsSubcommand {
    /// Print the names of the secrets in the files of `mpss init`, without their values
    List(DirArguments),
    /// Add a secret, or replace a partner's; the value is read from standard input
    ///
    /// A new version of a key stays inactive until `mpss secrets activate`. A key that protects stored data is never
    /// replaced.
    #[command(after_help = "\
Examples:
  mpss secrets set gd vault.keys.2 --random
  mpss secrets set gd smpp.password")]
    Set {
        /// The files.
        #[command(flatten)]
        files: DirArguments,
        /// The setting, such as vault.keys.2
        key: String,
        /// Generate 32 random bytes instead
        #[arg(long)]
        random: bool,
    },
    /// Make the highest version of a key the active one, once all nodes have it
    ///
    /// For bank:NAME and for webhook, the key that signs webhooks, it swaps the two values.
    Activate {
        /// The files.
        #[command(flatten)]
        files: DirArguments,
        /// Name of the key as shown by `mpss secrets keys`, such as vault
        name: String,
    },
    /// Remove a secret, such as an old version of a key
    Remove {
        /// The files.
        #[command(flatten)]
        files: DirArguments,
        /// The setting, such as vault.key
        key: String,
        /// Confirm that no stored data needs this version of a key any more, as `mpss secrets rotate` describes
        #[arg(long)]
        unused: bool,
    },
    /// Replace secrets.toml with secrets.sealed, or seal it with other commands
    ///
    /// Also encrypts each private key in the directory that is in plaintext.
    Seal {
        /// The files.
        #[command(flatten)]
        files: DirArguments,
        /// The new commands.
        #[command(flatten)]
        commands: SealArguments,
    },
}

/// The files of a province.
#[derive(Debug, Args)]
pub struct DirArguments {
    /// The directory that `mpss init` wrote
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// The commands of an HSM or a key management service.
#[derive(Debug, Args)]
pub struct SealArguments {
    /// Pipe the secrets to this command, and store only its output, as secrets.sealed. Quotes group words; no shell runs
    #[arg(long, value_name = "COMMAND", requires = "unseal_with")]
    pub seal_with: Option<CommandLine>,
    /// The command that turns secrets.sealed back into the secrets; it becomes the setting secrets.command
    #[arg(long, value_name = "COMMAND", requires = "seal_with")]
    pub unseal_with: Option<CommandLine>,
}

/// A program and its arguments.
#[derive(Debug, Clone)]
pub struct CommandLine(pub Vec<String>);

impl FromStr for CommandLine {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let words = shlex::split(text).filter(|words| !words.is_empty());
        words.map(Self).ok_or("a program and its arguments, with each quote closed")
    }
}
