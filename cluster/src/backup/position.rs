//! The log position up to which a backup was replayed.

use mpss_domain::{LogTime, State};

/// The position reached by a replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupPosition {
    /// Index of the last replayed entry.
    pub entry: u64,
    /// Log time of the last replayed entry.
    pub at: LogTime,
    /// State digest after that entry; the same on every replica.
    pub digest: u128,
}

impl BackupPosition {
    pub(super) fn by(state: &State, entry: u64) -> Self {
        Self { entry, at: state.now(), digest: state.digest() }
    }
}
