//! Errors of the offline operations on backups and data directories.

use std::io;

/// An error from verifying or restoring a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A directory cannot be read or written.
    #[error("{context}")]
    Io {
        /// The operation that failed.
        context: String,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// A file is corrupt.
    #[error("{file} is damaged: {reason}")]
    Damaged {
        /// The damaged file.
        file: String,
        /// Description of the damage.
        reason: String,
    },
    /// The source is damaged or incomplete.
    #[error("{}\n{remedy}", .findings.join("\n"))]
    Rejected {
        /// Each damaged file and each damaged or missing range of records.
        findings: Vec<String>,
        /// What can still be restored, and how.
        remedy: String,
    },
    /// The target directory of a restore is not empty.
    #[error("the data directory of the new replica is not empty")]
    NotEmpty,
    /// The source is unsuitable for the request; the message gives the reason.
    #[error("{0}")]
    Incompatible(String),
}

impl BackupError {
    pub(crate) fn io(context: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let context = context.into();
        move |source| Self::Io { context, source }
    }
}
