//! Papers in a backup: the folder `papers`, as a replica has it. None is ever let go, and a restore takes all of them
//! whatever its point: a paper that the log does not name decides nothing.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{Clock, Disk};
use tokio::sync::watch;

use super::BackupError;
use crate::papers::PaperId;
use crate::papers::shelf::{self, Shelf};
use crate::papers::{PaperError, Papers};

/// Pause after an error.
const PAUSE: Duration = Duration::from_secs(10);

/// Copies a replica's papers into its backup as they come; apart from the log, which must not wait for a large one.
pub(crate) async fn keep(papers: Papers, to: Arc<dyn Disk>, clock: Arc<dyn Clock>, mut reached: watch::Receiver<u64>) {
    // Once an entry is in it, the folder is known to be this replica's.
    if reached.changed().await.is_err() {
        return;
    }
    let mut kept = papers.shelf().kept();
    let mut is_behind = false;
    loop {
        match copy_new(&papers, &to).await {
            Ok(()) => {
                is_behind = false;
                if kept.changed().await.is_err() {
                    return;
                }
            }
            Err(error) => {
                if !std::mem::replace(&mut is_behind, true) {
                    tracing::error!(?error, "papers are missing in the backup; it is tried again every 10 s");
                }
                clock.sleep(PAUSE).await;
            }
        }
    }
}

/// One paper that fails keeps no other out.
async fn copy_new(papers: &Papers, to: &Arc<dyn Disk>) -> Result<(), PaperError> {
    let all = papers.shelf().list().await?;
    if all.is_empty() {
        return Ok(());
    }
    let backup = Shelf::open(to, 0).await?;
    let there = backup.list().await?;
    let mut outcome = Ok(());
    for id in all.into_iter().filter(|id| there.binary_search(id).is_err()) {
        let copied =
            async { backup.copy_in(id, &papers.open(id).await?).await?.then_some(()).ok_or(PaperError::Missing) };
        outcome = outcome.and(copied.await);
    }
    outcome
}

/// Checks the hash of every paper in a backup, or in the folder of a replica that has ended.
pub(super) async fn verify(from: &Arc<dyn Disk>) -> Result<(), BackupError> {
    let io = || BackupError::io("reading the papers");
    let source = Shelf::to_read(from).await.map_err(io())?;
    for id in source.list().await.map_err(io())? {
        let copy = source.copy_of(id).await.map_err(io())?.ok_or_else(|| damaged(id))?;
        if !copy.has_hash(id).await {
            return Err(damaged(id));
        }
    }
    Ok(())
}

/// Copies every paper into the folder of a new replica, checking its hash.
pub(super) async fn restore(from: &Arc<dyn Disk>, to: &Arc<dyn Disk>) -> Result<(), BackupError> {
    let io = || BackupError::io("copying the papers");
    let source = Shelf::to_read(from).await.map_err(io())?;
    let target = Shelf::open(to, 0).await.map_err(io())?;
    for id in source.list().await.map_err(io())? {
        let copy = source.copy_of(id).await.map_err(io())?.ok_or_else(|| damaged(id))?;
        if !target.copy_in(id, &copy).await.map_err(std::io::Error::other).map_err(io())? {
            return Err(damaged(id));
        }
    }
    Ok(())
}

fn damaged(id: PaperId) -> BackupError {
    BackupError::Damaged { file: format!("papers/{}", shelf::name(id)), what: "its SHA-256 is not its name".to_owned() }
}
