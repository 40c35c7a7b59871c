//! Errors of a replica. Each states whether the operation may have taken effect.

use std::time::Duration;

use crate::disk_space::is_disk_full;
use crate::member::Member;

/// An error from proposing a command.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The queue is full; the command was not applied.
    #[error("too many commands are queued; retry in {retry_after:?}")]
    Busy {
        /// Backoff before the next attempt.
        retry_after: Duration,
    },
    /// No leader is reachable; the command was not applied.
    #[error("the province has no leader now; nothing was done")]
    Unavailable,
    /// This replica, the leader or a majority lacks disk space; the command was not applied.
    #[error("disk space is low; nothing was done")]
    DiskSpaceLow,
    /// The command is too large for the log and was not applied.
    #[error("the command is {bytes} bytes; the log takes {max}")]
    TooLarge {
        /// Encoded size, in bytes.
        bytes: usize,
        /// Maximum size, in bytes.
        max: usize,
    },
    /// The proposal timed out and may have been applied. Retry with the same request id.
    #[error("timed out; the outcome is unknown")]
    Unknown,
    /// The command needs a lost journal record and was not applied. An earlier attempt may have been.
    #[error("the command needs a journal record that is lost on every replica")]
    RecordLost,
    /// This replica has stopped permanently.
    #[error("this replica has stopped")]
    Stopped,
}

/// An error from a consistent read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No leader confirmed the read, or this replica did not get the entries or journal records in time.
    #[error("the read timed out: the province has no leader, or this replica is catching up")]
    Unavailable,
    /// The read needs a lost journal record.
    #[error("the read needs a journal record that is lost on every replica")]
    RecordLost,
    /// This replica has stopped permanently.
    #[error("this replica has stopped")]
    Stopped,
}

impl From<ReadError> for ProposeError {
    /// A read that precedes the proposal failed, so nothing was proposed.
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Unavailable => Self::Unavailable,
            ReadError::RecordLost => Self::RecordLost,
            ReadError::Stopped => Self::Stopped,
        }
    }
}

/// An error from a membership change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// This replica is not the leader. Holds the leader to retry at, if known.
    #[error("only the leader changes the group")]
    NotLeader(Option<Member>),
    /// The change was refused; the message gives the reason.
    #[error("{0}")]
    Refused(String),
    /// The change timed out and may have been applied.
    #[error("timed out; check the membership before retrying")]
    Unknown,
}

/// An error from starting a replica.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The disk failed.
    #[error("{context}")]
    Io {
        /// The operation that failed.
        context: String,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// A durable record is corrupt. The replica must not run with this data.
    #[error("{file} is damaged at byte {offset}: {reason}; repair it with `mpss data verify --merge`")]
    Damaged {
        /// The damaged file.
        file: String,
        /// Offset of the damage, in bytes.
        offset: u64,
        /// Description of the damage.
        reason: String,
    },
    /// The data directory belongs to another replica or to a newer version.
    #[error("{0}")]
    Foreign(String),
    /// Replication could not be started.
    #[error("replication could not be started: {0}")]
    Raft(String),
}

impl StartError {
    /// Adds the remedy to an error that a full disk has caused.
    pub(crate) fn with_remedy(self) -> Self {
        match self {
            Self::Io { context, source } if is_disk_full(&source) => {
                let remedy = "the disk is full: enlarge the volume or free space outside the data directory, then \
                              start the node again";
                Self::Io { context: format!("{remedy}; {context}"), source }
            }
            other => other,
        }
    }
}
