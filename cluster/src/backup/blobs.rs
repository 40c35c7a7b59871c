//! Backup of blobs, in the directory `blobs` with the same layout as on a replica. Blobs are never pruned, and a
//! restore copies all of them regardless of its target: a blob that the log does not refer to has no effect.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{Clock, Disk};
use tokio::sync::watch;

use super::BackupError;
use crate::blobs::BlobId;
use crate::blobs::dir::{self, BlobDir};
use crate::blobs::{BlobError, BlobStore};

/// Backoff after an error.
const BACKOFF: Duration = Duration::from_secs(10);

/// Copies a replica's blobs to its backup as they arrive. Runs apart from the log backup, which must not wait for a
/// large blob.
pub(crate) async fn keep(
    blobs: BlobStore,
    to: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    mut reached: watch::Receiver<u64>,
) {
    // The directory is known to belong to this replica only after the first entry is written to it.
    if reached.changed().await.is_err() {
        return;
    }
    let mut kept = blobs.store().kept();
    let mut is_behind = false;
    loop {
        match copy_new(&blobs, &to).await {
            Ok(()) => {
                is_behind = false;
                if kept.changed().await.is_err() {
                    return;
                }
            }
            Err(error) => {
                if !std::mem::replace(&mut is_behind, true) {
                    tracing::error!(?error, "blobs are missing from the backup; retrying every 10 s");
                }
                clock.sleep(BACKOFF).await;
            }
        }
    }
}

/// Copies the blobs that the backup lacks. A failure of one blob does not stop the others.
async fn copy_new(blobs: &BlobStore, to: &Arc<dyn Disk>) -> Result<(), BlobError> {
    let all = blobs.store().list().await?;
    if all.is_empty() {
        return Ok(());
    }
    let backup = BlobDir::open(to, 0).await?;
    let backed_up = backup.list().await?;
    let mut outcome = Ok(());
    for id in all.into_iter().filter(|id| backed_up.binary_search(id).is_err()) {
        let copied =
            async { backup.copy_in(id, &blobs.open(id).await?).await?.then_some(()).ok_or(BlobError::Missing) };
        outcome = outcome.and(copied.await);
    }
    outcome
}

/// Checks the hash of every blob in a backup or in the data directory of a stopped replica.
pub(super) async fn verify(from: &Arc<dyn Disk>) -> Result<(), BackupError> {
    let io = || BackupError::io("reading the blobs");
    let source = BlobDir::to_read(from).await.map_err(io())?;
    for id in source.list().await.map_err(io())? {
        let copy = source.copy_of(id).await.map_err(io())?.ok_or_else(|| damaged(id))?;
        if !copy.has_hash(id).await {
            return Err(damaged(id));
        }
    }
    Ok(())
}

/// Copies every blob to the data directory of a new replica and checks its hash.
pub(super) async fn restore(from: &Arc<dyn Disk>, to: &Arc<dyn Disk>) -> Result<(), BackupError> {
    let io = || BackupError::io("copying the blobs");
    let source = BlobDir::to_read(from).await.map_err(io())?;
    let target = BlobDir::open(to, 0).await.map_err(io())?;
    for id in source.list().await.map_err(io())? {
        let copy = source.copy_of(id).await.map_err(io())?.ok_or_else(|| damaged(id))?;
        if !target.copy_in(id, &copy).await.map_err(std::io::Error::other).map_err(io())? {
            return Err(damaged(id));
        }
    }
    Ok(())
}

fn damaged(id: BlobId) -> BackupError {
    BackupError::Damaged { file: format!("blobs/{}", dir::name(id)), reason: "its SHA-256 is not its name".to_owned() }
}
