//! Why a paper was not written, copied or found.

use std::io;

/// A paper that was not written, copied or found. Every operation may be repeated.
#[derive(Debug, thiserror::Error)]
pub enum PaperError {
    /// It is longer than was allowed.
    #[error("the file is longer than {bytes_max} bytes")]
    TooLarge {
        /// The largest size taken, in bytes.
        bytes_max: u64,
    },
    /// The disk has no room for it beside what is reserved for the log (accounting 8.2).
    #[error("the disk has no room for the file")]
    DiskFull,
    /// The disk failed.
    #[error("the file cannot be read or written")]
    Disk(#[source] io::Error),
    /// No replica in reach has a sound copy.
    #[error("no replica in reach has a sound copy of the file")]
    Missing,
    /// Too few replicas have taken it; the log must not name it yet.
    #[error("only {holders} of {voters} voting replicas have the file")]
    NoMajority {
        /// Voters that have it synced.
        holders: usize,
        /// All voters.
        voters: usize,
    },
    /// This replica has stopped for good.
    #[error("this replica has stopped")]
    Stopped,
}

impl From<io::Error> for PaperError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::DiskFull,
            _ => Self::Disk(error),
        }
    }
}
