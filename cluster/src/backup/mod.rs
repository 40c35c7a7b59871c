//! Backup and point-in-time restore. A replica copies its applied entries to another directory with a lag of about a
//! second; a restore creates a new group from that copy.
//!
//! ```text
//!  replica ─▶ backup task ─▶ backup directory ─┐
//!                                              ├─▶ replay to a point ─▶ verify, or restore as a new group
//!  data directory of a stopped replica ────────┘
//! ```

pub(crate) mod blobs;
pub(crate) mod files;
mod position;
pub(crate) mod replay;
pub(crate) mod restore;
pub(crate) mod source;
pub(crate) mod writer;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::LogTime;
use mpss_runtime::{BoxFuture, Disk, Env};

use crate::options::ReplicaOptions;

pub use position::BackupPosition;

/// Location and retention of a replica's backup.
#[derive(Clone)]
pub struct BackupOptions {
    /// Backup directory, used by this replica only and preferably on another machine.
    pub disk: Arc<dyn Disk>,
    /// Interval between snapshot copies. The log is copied every second.
    pub snapshot_interval: Duration,
    /// Number of snapshots to keep. A point before the oldest snapshot cannot be restored.
    pub snapshots_retained: usize,
}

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

/// An error from verifying or restoring a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A directory cannot be read or written.
    #[error("{context}")]
    Io {
        /// The operation that failed.
        context: String,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// A file is corrupt.
    #[error("{file} is damaged: {reason}")]
    Damaged {
        /// The damaged file.
        file: String,
        /// Description of the damage.
        reason: String,
    },
    /// The target directory of a restore is not empty.
    #[error("the data directory of the new replica is not empty")]
    NotEmpty,
    /// The source is unsuitable for the request; the message gives the reason.
    #[error("{0}")]
    Incompatible(String),
}

impl BackupError {
    pub(crate) fn io(context: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let context = context.into();
        move |source| Self::Io { context, source }
    }
}

/// Verifies a backup, or the data directory of a stopped replica: replays it up to `to`, then checks every row of the
/// state, every blob and, for a backup, the journal. Calls `on_progress` every 10 000 entries.
///
/// # Errors
/// [`BackupError`] if the source is unreadable, corrupt or incomplete, or does not reach back to `to`.
pub fn verify<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    on_progress: &'a mut (dyn FnMut(BackupPosition) + Send),
) -> BoxFuture<'a, Result<BackupPosition, BackupError>> {
    Box::pin(async move {
        let source = source::Source::open(from).await?;
        let mut first = None;
        let mut note = |index, _| {
            first.get_or_insert(index);
            Ok(())
        };
        let replayed = replay::replay(&source, to, &mut note, on_progress).await?;
        let in_snapshot = first.map_or(replayed.last.index, |first: u64| first.saturating_sub(1));
        source.verify_journal(replayed.state.cold_since(), in_snapshot).await?;
        blobs::verify(from).await?;
        Ok(BackupPosition::by(&replayed.state, replayed.last.index))
    })
}

/// Restores `from` up to `to` into the empty directory of `env`, as replica `options.node` of a new group with the
/// initial members `options.initial_members`. Every initial member must be restored to the same point.
///
/// # Errors
/// [`BackupError`] if the source is unusable, or the target is not empty or not writable. A partly restored directory
/// cannot be used.
pub fn restore<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    options: &'a ReplicaOptions,
    env: &'a Env,
    on_progress: &'a mut (dyn FnMut(BackupPosition) + Send),
) -> BoxFuture<'a, Result<BackupPosition, BackupError>> {
    Box::pin(restore::restore(from, to, options, env, on_progress))
}
