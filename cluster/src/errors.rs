//! Errors of a replica: each says whether something may have happened.

use std::time::Duration;

use crate::member::Member;

/// A proposal without a reply.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Too much is waiting; nothing happened.
    #[error("too many commands are waiting; try again in {retry_after:?}")]
    Busy {
        /// Back-off before the next attempt.
        retry_after: Duration,
    },
    /// There is no leader to ask; nothing happened.
    #[error("the province has no leader now; nothing was done")]
    Unavailable,
    /// The command is too large for the log; nothing happened.
    #[error("the command is {bytes} bytes; the log takes {max}")]
    TooLarge {
        /// Its size.
        bytes: usize,
        /// The largest taken.
        max: usize,
    },
    /// No answer in time: it may or may not have happened. Ask again with the same request id.
    #[error("no answer in time; the outcome is unknown")]
    Unknown,
    /// This replica has stopped for good.
    #[error("this replica has stopped")]
    Stopped,
}

/// A read that can not be answered with certainty now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No leader confirmed the read.
    #[error("the province has no leader to confirm the read")]
    Unavailable,
    /// This replica has stopped for good.
    #[error("this replica has stopped")]
    Stopped,
}

impl From<ReadError> for ProposeError {
    /// What had to be read first was not read, so nothing was proposed.
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Unavailable => Self::Unavailable,
            ReadError::Stopped => Self::Stopped,
        }
    }
}

/// A change of the group that did not happen, or may not have.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// Only the leader changes the group; ask it.
    #[error("only the leader changes the group")]
    NotLeader(Option<Member>),
    /// The change is refused; the sentence says why.
    #[error("{0}")]
    Refused(String),
    /// No answer in time.
    #[error("no answer in time; look at the membership before trying again")]
    Unknown,
}

/// A replica that can not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The disk failed.
    #[error("{what}")]
    Io {
        /// The operation that failed.
        what: String,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// A durable record is damaged. The replica must not go on with it.
    #[error("{file} is damaged at byte {offset}: {what}")]
    Damaged {
        /// The damaged file.
        file: String,
        /// Offset of the damage, in bytes.
        offset: u64,
        /// Description of the damage.
        what: String,
    },
    /// The folder belongs to another replica or a newer version.
    #[error("{0}")]
    Foreign(String),
    /// Replication could not be started.
    #[error("replication could not be started: {0}")]
    Raft(String),
}
