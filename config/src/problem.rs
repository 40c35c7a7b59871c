//! Configuration errors, each with its key, its source and the value expected, so that it can be fixed without looking
//! anything up.

use std::fmt;
use std::path::PathBuf;

/// An invalid configuration.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// The settings file cannot be read.
    #[error("the settings file {} cannot be read", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// The secrets file exists but cannot be read, too many users have access to it, or it contradicts `secrets.command`.
    #[error("the secrets file {} {reason}", path.display())]
    Secrets {
        /// The file.
        path: PathBuf,
        /// The fault and its remedy, as the rest of a sentence.
        reason: String,
    },
    /// The settings file is not valid TOML. The line itself is not repeated: it may hold a secret.
    #[error("{origin}, line {line}, column {column}: invalid TOML: {message}")]
    Syntax {
        /// The file.
        origin: String,
        /// Line, from 1.
        line: usize,
        /// Column, from 1, in bytes.
        column: usize,
        /// The parser's message.
        message: String,
    },
    /// Values are missing, wrong, or contradict each other. All of them at once.
    #[error("{}", listed(.0))]
    Invalid(Vec<Problem>),
}

impl SettingsError {
    /// The problems by key; none when the file could not be read at all.
    #[must_use]
    pub fn problems(&self) -> &[Problem] {
        match self {
            Self::Invalid(problems) => problems,
            Self::Unreadable { .. } | Self::Secrets { .. } | Self::Syntax { .. } => &[],
        }
    }
}

fn listed(problems: &[Problem]) -> String {
    let mut text = match problems {
        [_] => "Invalid configuration: 1 error".to_owned(),
        many => format!("Invalid configuration: {} errors", many.len()),
    };
    for problem in problems {
        text.push_str(&format!("\n  {problem}"));
    }
    text
}

/// An invalid setting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// The full dotted path.
    pub key: String,
    /// The value as it was given; `None` when there is none, or when it is secret.
    pub value: Option<String>,
    /// Where the value came from: `file …, line …`, `environment variable …` or `default`. `None` when
    /// there is no value.
    pub source: Option<String>,
    /// Description of a valid value.
    pub expected: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.key)?;
        if let Some(value) = &self.value {
            write!(f, " = {value}")?;
        }
        match &self.source {
            Some(source) => write!(f, " ({source})")?,
            None => f.write_str(" is not set")?,
        }
        write!(f, ": {}", self.expected)
    }
}
