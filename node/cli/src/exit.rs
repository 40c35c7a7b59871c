//! Exit codes of `mpss`.

use std::fmt;
use std::process::ExitCode;

use mpss_client::ClientError;

/// Exit code of a subcommand. Scripts rely on the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// A check failed: books, digests or health.
    CheckFailed = 1,
    /// The command line or the configuration is invalid.
    Usage = 2,
    /// Startup failed: a port is in use, or a directory is damaged or locked.
    NotStarted = 3,
    /// A fatal error occurred while running: disk error, corruption or divergence.
    Stopped = 4,
    /// `secrets.command` has not printed the secrets. A later attempt may succeed.
    SecretsUnavailable = 5,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The error of a subcommand. Its message names the setting, flag or file at fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The exit code.
    pub exit: Exit,
    /// The message for the operator.
    pub message: String,
}

impl Failure {
    /// Creates the error of a failed check.
    pub fn check(message: impl Into<String>) -> Self {
        Self { exit: Exit::CheckFailed, message: message.into() }
    }

    /// Creates the error of an invalid command line or configuration.
    pub fn usage(message: impl Into<String>) -> Self {
        Self { exit: Exit::Usage, message: message.into() }
    }

    /// Creates a startup error.
    pub fn start(message: impl Into<String>) -> Self {
        Self { exit: Exit::NotStarted, message: message.into() }
    }

    /// Creates the error of a command that seals or unseals the secrets.
    pub fn secrets(message: impl Into<String>) -> Self {
        Self { exit: Exit::SecretsUnavailable, message: message.into() }
    }

    /// Creates a fatal runtime error.
    pub fn stopped(message: impl Into<String>) -> Self {
        Self { exit: Exit::Stopped, message: message.into() }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        Self::check(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}

/// Formats an error with its chain of causes.
pub fn error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |error| error.source());
    let mut text = error.to_string();
    for cause in causes.map(ToString::to_string) {
        // Some errors already include their cause in their message.
        if !text.contains(&cause) {
            text.push_str(": ");
            text.push_str(&cause);
        }
    }
    text
}
