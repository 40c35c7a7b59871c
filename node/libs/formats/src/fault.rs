//! Errors for invalid files, invalid layouts and values that cannot be written.

use std::{fmt, io};

/// Maximum number of input characters quoted in an error.
const SHOWN_CHARS_MAX: usize = 40;

/// An error in a file, with its position.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, thiserror::Error)]
pub struct Fault {
    /// One-based line number, counting the header; 0 for the file as a whole.
    pub line: u64,
    /// Name of the column, field or element; empty for the line as a whole.
    pub column: String,
    /// Human-readable description of the error.
    pub reason: String,
}

/// Reason why a file is not imported (accounting 3.4).
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// `file_incomplete`, with the first error found. Takes precedence over [`Self::Mismatch`] (accounting 8.1).
    #[error("the file is incomplete: {0}")]
    Incomplete(Fault),
    /// `file_mismatch`: a valid file for a different day, counterparty, account or currency.
    #[error("the file does not match: {0}")]
    Mismatch(Fault),
    /// An I/O error. The file itself may be valid, so the read can be retried.
    #[error("the file could not be read: {0}")]
    Io(#[source] io::Error),
}

/// An error in a layout definition.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct LayoutError {
    /// The invalid key, such as `table.kinds[1].kind`; `.` for the document as a whole.
    pub key: String,
    /// Description of the error.
    pub reason: String,
}

/// A value that does not fit a bank's format. The reason never quotes the value, which may be an account number.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {reason}")]
pub struct WriteError {
    /// Name of the field.
    pub field: &'static str,
    /// The requirement that the value violates.
    pub reason: String,
}

impl Fault {
    pub(crate) fn new(line: u64, column: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { line, column: column.into(), reason: reason.into() }
    }

    /// Creates the error "`found` is not `wanted`".
    pub(crate) fn expected(line: u64, column: impl Into<String>, found: &str, wanted: impl fmt::Display) -> Self {
        let shown: String = found.chars().take(SHOWN_CHARS_MAX).collect();
        Self::new(line, column, format!("{shown:?} is not {wanted}"))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.line, self.column.as_str()) {
            (0, "") => write!(f, "{}", self.reason),
            (0, column) => write!(f, "{column}: {}", self.reason),
            (line, "") => write!(f, "line {line}: {}", self.reason),
            (line, column) => write!(f, "line {line}, column {column}: {}", self.reason),
        }
    }
}

impl From<Fault> for ReadError {
    fn from(fault: Fault) -> Self {
        Self::Incomplete(fault)
    }
}

impl From<io::Error> for ReadError {
    /// Unwraps a [`Fault`] that a reader of this crate passed through a library inside an `io::Error`.
    fn from(error: io::Error) -> Self {
        error.downcast::<Fault>().map_or_else(Self::Io, Self::Incomplete)
    }
}

impl LayoutError {
    pub(crate) fn new(key: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { key: key.into(), reason: reason.into() }
    }
}

impl WriteError {
    /// Checks that `text` is not blank and has at most `chars_max` characters, none of them control characters.
    pub(crate) fn check_length(field: &'static str, text: &str, chars_max: usize) -> Result<(), Self> {
        if text.trim().is_empty() || text.chars().count() > chars_max || text.contains(char::is_control) {
            return Err(Self { field, reason: format!("must be 1 to {chars_max} printable characters") });
        }
        Ok(())
    }
}
