//! Progress of a replica's backup, for monitoring and for the callers that wait for it.

use std::time::Duration;

use mpss_runtime::Clock;
use tokio::sync::watch;

/// Progress of a backup since the process started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupStatus {
    /// Number of applied log entries that are not known to be in the backup.
    pub lag_entries: u64,
    /// Time since the log and the journal were both copied completely; `None` before the first time.
    pub age: Option<Duration>,
    /// Number of failed attempts.
    pub errors: u64,
    /// Like `age`, but the time since the start before the first copy. A write to a network share may hang without an
    /// error.
    pub stale_for: Duration,
    /// Log index up to which the requests of [`crate::Replica::request_backup`] are served; 0 before the first.
    pub served_entry: u64,
}

/// Results of the backup tasks. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct BackupProgress {
    /// `None` if the replica has no backup.
    pub(crate) started_at: Option<Duration>,
    pub(crate) log_copied_at: Option<Duration>,
    pub(crate) journal_copied_at: Option<Duration>,
    /// Index of the last entry in the backup.
    pub(crate) reached: watch::Sender<u64>,
    /// The highest index for which a caller of [`crate::Replica::wait_for_backup`] has waited.
    pub(crate) awaited: watch::Sender<u64>,
    pub(crate) errors: u64,
    /// Log index that the newest request needs in a snapshot.
    pub(crate) requested_entry: u64,
    pub(crate) served_entry: u64,
    /// Log index of the newest snapshot that was copied only because of a request.
    pub(crate) requested_snapshot: Option<u64>,
}

impl BackupProgress {
    pub(crate) fn status(&self, applied: u64, clock: &dyn Clock) -> Option<BackupStatus> {
        let (started_at, now) = (self.started_at?, clock.monotonic());
        let copied_at = self.log_copied_at.min(self.journal_copied_at);
        Some(BackupStatus {
            lag_entries: applied.saturating_sub(*self.reached.borrow()),
            age: copied_at.map(|at| now.saturating_sub(at)),
            errors: self.errors,
            stale_for: now.saturating_sub(copied_at.unwrap_or(started_at)),
            served_entry: self.served_entry,
        })
    }
}
