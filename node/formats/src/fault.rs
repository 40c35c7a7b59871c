//! Errors: what is wrong with a file, a layout or a thing to be written, and where.

use std::{fmt, io};

/// Characters of somebody else's text that a reason repeats at most.
const SHOWN_CHARS_MAX: usize = 40;

/// A place in a file, and what is wrong there.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, thiserror::Error)]
pub struct Fault {
    /// The line as an editor counts it, so a header is line 1; 0 for the file as a whole.
    pub line: u64,
    /// The name of the column, field or element; empty for the line as a whole.
    pub column: String,
    /// What is wrong, for a person.
    pub reason: String,
}

/// Why a file is not taken (accounting 3.4).
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// `file_incomplete`, with the first place that is wrong. It goes before [`Self::NotThisOne`] (accounting 8.1).
    #[error("the file is incomplete: {0}")]
    Incomplete(Fault),
    /// `file_not_this_one`: a sound file of another day or counterparty.
    #[error("the file is another one: {0}")]
    NotThisOne(Fault),
    /// The reader failed. That says nothing about the file, which may be read again.
    #[error("the file could not be read: {0}")]
    Io(#[source] io::Error),
}

/// Why a text is no layout.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct LayoutError {
    /// The key, such as `table.kinds[1].kind`; `.` for the text as a whole.
    pub key: String,
    /// What is wrong with it.
    pub reason: String,
}

/// A value that a bank's format has no room for. The reason never repeats it: it may be an account's number.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {reason}")]
pub struct Unwritable {
    /// Which value.
    pub field: &'static str,
    /// What the format asks of it.
    pub reason: String,
}

impl Fault {
    pub(crate) fn new(line: u64, column: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { line, column: column.into(), reason: reason.into() }
    }

    /// A field that holds `found` where `wanted` belongs.
    pub(crate) fn not(line: u64, column: impl Into<String>, found: &str, wanted: impl fmt::Display) -> Self {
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
    /// Readers of this crate send a [`Fault`] through libraries inside an `io::Error`; here it comes out again.
    fn from(error: io::Error) -> Self {
        error.downcast::<Fault>().map_or_else(Self::Io, Self::Incomplete)
    }
}

impl LayoutError {
    pub(crate) fn new(key: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { key: key.into(), reason: reason.into() }
    }
}

impl Unwritable {
    /// Passes a text of 1 to `chars_max` characters without control characters.
    pub(crate) fn unless_fits(field: &'static str, text: &str, chars_max: usize) -> Result<(), Self> {
        if text.trim().is_empty() || text.chars().count() > chars_max || text.contains(char::is_control) {
            return Err(Self { field, reason: format!("must be 1 to {chars_max} printable characters") });
        }
        Ok(())
    }
}
