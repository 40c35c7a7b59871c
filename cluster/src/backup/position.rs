//! The log position up to which a backup was replayed.

use mpss_domain::{LogTime, State};

/// A recovery target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Point {
    /// The end of the backup.
    Newest,
    /// All entries up to and including this log time.
    Time(LogTime),
    /// All entries up to and including this log index.
    Entry(u64),
}

/// Callback that receives a description of the current step of a long operation. It is called often.
pub type OnProgress<'a> = dyn FnMut(&str) + Send + 'a;

/// The position reached by a replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupPosition {
    /// Index of the last replayed entry.
    pub entry: u64,
    /// Log time of the last replayed entry.
    pub at: LogTime,
    /// State digest after that entry; the same on every replica.
    pub digest: u128,
    /// The point to which the province had been restored, if it was still closed after that entry.
    pub closed_at: Option<LogTime>,
}

/// The last entry to which a source can be replayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogEnd {
    /// Its Raft term.
    pub term: u64,
    /// Its index.
    pub entry: u64,
    /// The latest log time up to it.
    pub at: LogTime,
    /// The index of the last entry that was written, which is higher after a damaged entry; `None` if damage hides it.
    pub written: Option<u64>,
}

impl BackupPosition {
    pub(super) fn by(state: &State, entry: u64) -> Self {
        Self { entry, at: state.now(), digest: state.digest(), closed_at: state.closed_at() }
    }
}
