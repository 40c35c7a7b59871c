//! Whole files in a folder that other programs look into.

use std::io;

use mpss_runtime::Disk;

use crate::context::Context;

/// They hold subscribers' numbers: for the node and its group.
const MODE: u32 = 0o640;

/// Runs calls of the disk, which block, beside the caller.
pub(in crate::accounting) async fn on_disk<R: Send + 'static>(
    context: &Context,
    work: impl Future<Output = io::Result<R>> + Send + 'static,
) -> io::Result<R> {
    context
        .seams
        .spawner
        .blocking("accounting files", work)
        .await
        .unwrap_or_else(|| Err(io::Error::other("the node stops")))
}

/// Writes a file so that whoever sees its name sees all of it, also after a power cut (accounting 1.5).
pub(in crate::accounting) async fn put(folder: &dyn Disk, name: &str, bytes: &[u8]) -> io::Result<()> {
    let hidden = format!(".{name}.tmp");
    let file = folder.create(&hidden, MODE).await?;
    file.write_at(0, bytes).await?;
    file.sync().await?;
    folder.rename(&hidden, name).await?;
    folder.sync_dir().await
}

/// A file's bytes, of a longer one `bytes_max` and one more; `None` when it is not there.
pub(in crate::accounting) async fn read(folder: &dyn Disk, name: &str, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
    let file = match folder.open_existing(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut bytes = vec![0; file.len().await?.min(bytes_max + 1) as usize];
    file.read_at(0, &mut bytes).await?;
    Ok(Some(bytes))
}
