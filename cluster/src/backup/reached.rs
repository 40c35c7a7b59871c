//! The log position up to which a backup was replayed.

use mpss_domain::{LogTime, State};

/// The last moment in a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reached {
    /// The last log entry.
    pub entry: u64,
    /// Its log time.
    pub at: LogTime,
    /// The digest of the state after it: equal for the same entry of every replica.
    pub digest: u128,
}

impl Reached {
    pub(super) fn by(state: &State, entry: u64) -> Self {
        Self { entry, at: state.now(), digest: state.digest() }
    }
}
