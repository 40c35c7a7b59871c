//! Backup and point-in-time restore. A replica copies its applied entries to another directory with a lag of about a
//! second; a restore creates a new group from that copy.
//!
//! ```text
//!  replica ─▶ backup task ─▶ backup directory ─┐
//!                                              ├─▶ replay to a point ─▶ verify, or restore as a new group
//!  data directory of a stopped replica ────────┘
//! ```

mod blobs;
mod error;
pub(crate) mod files;
pub(crate) mod inspection;
mod journal_sum;
pub(crate) mod manifest;
pub(crate) mod position;
pub(crate) mod progress;
mod quarantine;
pub(crate) mod replay;
mod restore;
pub(crate) mod scrub;
pub(crate) mod source;
mod tail;
pub(crate) mod writer;

use std::sync::Arc;

use mpss_runtime::{BoxFuture, Disk, Env};

use crate::options::ReplicaOptions;

pub use error::BackupError;
pub use files::IDENTITY;
pub use inspection::Tolerance;
pub use position::{BackupPosition, LogEnd, OnProgress, Point};
pub use progress::BackupStatus;
pub use quarantine::QuarantineReport;
pub use restore::{RestoreReport, SKIPPED_ENTRIES};
pub use writer::BackupOptions;

/// Returns the log index in the name of a backup's log file or snapshot, or `None` for any other name.
#[must_use]
pub fn entry_in_name(name: &str) -> Option<u64> {
    files::log_first(name).or_else(|| crate::snapshot::store::parse_name(name).map(|last| last.index))
}

/// Returns the end of a backup, or of the data directory of a stopped replica, even if it is damaged.
///
/// # Errors
/// [`BackupError`] if the source is unreadable.
pub fn log_end<'a>(
    from: &'a Arc<dyn Disk>,
    on_progress: &'a mut OnProgress<'_>,
) -> BoxFuture<'a, Result<LogEnd, BackupError>> {
    Box::pin(async move { replay::log_end(&source::Source::open(from, on_progress).await?).await })
}

/// Verifies a backup, which may be in use, or the data directory of a stopped replica: reads every file, replays the
/// log up to `to`, and checks every row of the state.
///
/// # Errors
/// [`BackupError`] if the source is unreadable, damaged anywhere or incomplete, or does not contain `to`.
pub fn verify<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    on_progress: &'a mut OnProgress<'_>,
) -> BoxFuture<'a, Result<BackupPosition, BackupError>> {
    Box::pin(async move { Ok(rebuild(from, to, on_progress).await?.0) })
}

/// Like [`verify`], and also returns the state at `to`.
///
/// # Errors
/// Those of [`verify`].
pub fn rebuild<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    on_progress: &'a mut OnProgress<'_>,
) -> BoxFuture<'a, Result<(BackupPosition, Box<mpss_domain::State>), BackupError>> {
    Box::pin(async move {
        let source = source::Source::open(from, on_progress).await?;
        let (replay, _) = inspection::approve(&source, to, Tolerance::Nothing, on_progress).await?;
        Ok((replay.position(), replay.state))
    })
}

/// Restores `from` up to `to` into the empty directory of `env`, as replica `options.node` of a new group with the
/// initial members `options.initial_members`. Every initial member must be restored to the same point.
///
/// # Errors
/// [`BackupError`] if [`verify`] fails for a reason that `tolerance` does not cover, or the target is not empty or not
/// writable. A partly restored directory cannot be started, but can be restored into again.
pub fn restore<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    tolerance: Tolerance,
    options: &'a ReplicaOptions,
    env: &'a Env,
    on_progress: &'a mut OnProgress<'_>,
) -> BoxFuture<'a, Result<RestoreReport, BackupError>> {
    Box::pin(restore::restore(from, to, tolerance, options, env, on_progress))
}

/// Rewrites log entry `index` in the data directory of a stopped replica so that it skips the work that panics.
///
/// # Errors
/// [`BackupError`] if the directory is unreadable, lacks the entry, applies it cleanly, or panics in work that cannot be
/// skipped. The log is then unchanged.
pub fn quarantine<'a>(
    dir: &'a Arc<dyn Disk>,
    index: u64,
    on_progress: &'a mut OnProgress<'_>,
) -> BoxFuture<'a, Result<QuarantineReport, BackupError>> {
    Box::pin(quarantine::quarantine(dir, index, on_progress))
}
