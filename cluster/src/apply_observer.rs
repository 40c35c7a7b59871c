//! Observer of applied log entries. In production, a node measures its service levels with it. The simulator's oracle
//! sees every entry as it is applied on every replica, and every state installed from a snapshot.

use mpss_domain::{Batch, State};
use mpss_domain::{JournalRecord, Reply};

/// An applied log entry.
#[derive(Debug, Clone, Copy)]
pub struct AppliedEntry<'a> {
    /// Log index.
    pub index: u64,
    /// Raft term of the leader that appended the entry.
    pub term: u64,
    /// Commands of the entry.
    pub batch: &'a Batch,
    /// Replies to the commands, in the same order.
    pub replies: &'a [Reply],
    /// Journal records that the entry produced.
    pub journal: &'a [JournalRecord],
    /// State after the entry.
    pub state: &'a State,
}

/// Callback for applied entries. Implementations must not block or panic: they run inside `apply`.
pub trait ApplyObserver: Send + Sync + 'static {
    /// Called after an entry with commands is applied. Entries are reported again after a restart.
    fn applied(&self, entry: &AppliedEntry<'_>);

    /// Called after the state is replaced by a snapshot, from the leader or from the local disk.
    fn installed(&self, state: &State);
}
