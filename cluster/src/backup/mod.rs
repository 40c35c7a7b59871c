//! Backups: what one replica has applied, in another folder, a second behind; and a new group that begins with it.
//!
//! ```text
//!  replica ─▶ keeper ─▶ folder of a backup ─┐
//!                                           ├─▶ replay up to a point ─▶ verify, or folders of a new group
//!  folder of a replica that has ended ──────┘
//! ```

pub(crate) mod files;
pub(crate) mod keeper;
pub(crate) mod papers;
mod reached;
pub(crate) mod replay;
pub(crate) mod restore;
pub(crate) mod source;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::LogTime;
use mpss_runtime::{BoxFuture, Disk, Seams};

use crate::options::ReplicaOptions;

pub use reached::Reached;

/// Where a replica keeps its backup, and how much of it.
#[derive(Clone)]
pub struct BackupOptions {
    /// A folder for this replica alone, best on another machine.
    pub disk: Arc<dyn Disk>,
    /// Time between two copies of a snapshot. The log is copied every second.
    pub snapshot_interval: Duration,
    /// Snapshots kept; a point before the oldest one can not be gone back to.
    pub snapshots_kept: usize,
}

/// A moment to go back to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Point {
    /// As far as there is anything.
    Newest,
    /// Everything up to this log time.
    Time(LogTime),
    /// Everything up to this log entry.
    Entry(u64),
}

/// A backup that can not be read or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A folder can not be read or written.
    #[error("{what}")]
    Io {
        /// The operation that failed.
        what: String,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// Something in it is not as it was written.
    #[error("{file} is damaged: {what}")]
    Damaged {
        /// The damaged file.
        file: String,
        /// Description of the damage.
        what: String,
    },
    /// A new group begins in empty folders.
    #[error("the folder of the new replica is not empty")]
    NotEmpty,
    /// It does not serve for what was asked; the sentence says why.
    #[error("{0}")]
    Unfit(String),
}

impl BackupError {
    pub(crate) fn io(what: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let what = what.into();
        move |source| Self::Io { what, source }
    }
}

/// Reads a backup, or the folder of a replica that has ended, up to `to`, builds the state, and checks every row of it,
/// every paper, and a backup's journal.
/// `tell` hears of every so many entries.
///
/// # Errors
/// See [`BackupError`].
pub fn verify<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    tell: &'a mut (dyn FnMut(Reached) + Send),
) -> BoxFuture<'a, Result<Reached, BackupError>> {
    Box::pin(async move {
        let source = source::Source::open(from).await?;
        let mut first = None;
        let mut note = |index, _| {
            first.get_or_insert(index);
            Ok(())
        };
        let replayed = replay::replay(&source, to, &mut note, tell).await?;
        let in_snapshot = first.map_or(replayed.last.index, |first: u64| first.saturating_sub(1));
        source.verify_history(replayed.state.cold_since(), in_snapshot).await?;
        papers::verify(from).await?;
        Ok(Reached::by(&replayed.state, replayed.last.index))
    })
}

/// Makes the empty folder in `seams` that of replica `options.node` in a new group of `options.founders`, which begins with
/// what `from` has up to `to`. Each founder is made so, from the same point.
///
/// # Errors
/// See [`BackupError`]; the folder is of no use then.
pub fn restore<'a>(
    from: &'a Arc<dyn Disk>,
    to: Point,
    options: &'a ReplicaOptions,
    seams: &'a Seams,
    tell: &'a mut (dyn FnMut(Reached) + Send),
) -> BoxFuture<'a, Result<Reached, BackupError>> {
    Box::pin(restore::restore(from, to, options, seams, tell))
}
