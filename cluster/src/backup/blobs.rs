//! The blobs of a backup. They are never pruned, and a restore copies all of them regardless of its target: a blob that
//! the log does not refer to has no effect.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use mpss_domain::State;
use mpss_mutants::mutant;
use mpss_runtime::Disk;

use super::position::OnProgress;
use crate::blobs::BlobId;
use crate::blobs::dir::{self, BlobDir};

/// Describes the blobs that are damaged, or `listed` and missing.
pub(super) async fn check(
    from: &Arc<dyn Disk>,
    mut listed: BTreeSet<BlobId>,
    on_progress: &mut OnProgress<'_>,
) -> io::Result<Vec<String>> {
    mutant!(BlobsNotVerified, return Ok(Vec::new()));
    let (source, mut damage) = (BlobDir::to_read(from).await?, Vec::new());
    listed.extend(source.list().await?);
    for id in listed {
        let name = format!("blobs/{}", dir::name(id));
        on_progress(&name);
        if !source.is_intact(id, None).await {
            damage.push(format!("{name} is damaged or missing"));
        }
    }
    Ok(damage)
}

/// Describes the blobs that `state` refers to and `from` lacks. The list of blobs omits those that were never copied.
pub(super) async fn lacking(from: &Arc<dyn Disk>, state: &State) -> io::Result<Vec<String>> {
    let wanted = crate::blobs::repair::referenced(state);
    let present: BTreeSet<BlobId> = BlobDir::to_read(from).await?.list().await?.into_iter().collect();
    Ok(wanted.difference(&present).map(|id| format!("blobs/{} is damaged or missing", dir::name(*id))).collect())
}

/// Copies the intact blobs to the data directory of a new replica. Returns `false` if there are others.
pub(super) async fn restore(from: &Arc<dyn Disk>, to: &Arc<dyn Disk>) -> io::Result<bool> {
    let source = BlobDir::to_read(from).await?;
    let target = BlobDir::open(to, 0).await?;
    let mut is_complete = true;
    for id in source.list().await? {
        let copy = source.copy_of(id).await?.ok_or(io::ErrorKind::NotFound)?;
        is_complete &= target.copy_in(id, &copy).await.map_err(io::Error::other)?;
    }
    Ok(is_complete)
}
