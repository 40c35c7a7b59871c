//! Errors of the blob store.

use std::io;

/// An error from writing, replicating or reading a blob. Every operation is safe to retry.
#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    /// The blob exceeds the size limit.
    #[error("the file is longer than {bytes_max} bytes")]
    TooLarge {
        /// The size limit, in bytes.
        bytes_max: u64,
    },
    /// The blob does not fit on the disk without using the space reserved for the log (accounting 8.2).
    #[error("not enough disk space for the file")]
    DiskFull,
    /// The disk failed.
    #[error("the file cannot be read or written")]
    Disk(#[source] io::Error),
    /// No reachable replica has a valid copy.
    #[error("no reachable replica has an intact copy of the file")]
    Missing,
    /// Too few voters have stored the blob; the log must not refer to it yet.
    #[error("only {holders} of {voters} voting replicas have the file")]
    NoMajority {
        /// Number of voters that have synced the blob.
        holders: usize,
        /// Total number of voters.
        voters: usize,
    },
    /// This replica has stopped permanently.
    #[error("this replica has stopped")]
    Stopped,
}

impl From<io::Error> for BlobError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::DiskFull,
            _ => Self::Disk(error),
        }
    }
}
