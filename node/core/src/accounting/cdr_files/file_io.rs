//! Whole-file reads and atomic writes in directories shared with other processes.

use std::io;

use mpss_runtime::Disk;

use crate::context::Context;

/// File mode. The files contain subscriber numbers, so only the owner and its group may read them.
pub(super) const MODE: u32 = 0o640;

/// Runs blocking disk I/O without blocking the calling task.
pub(in crate::accounting) async fn on_disk<R: Send + 'static>(
    context: &Context,
    work: impl Future<Output = io::Result<R>> + Send + 'static,
) -> io::Result<R> {
    context
        .env
        .spawner
        .blocking("accounting files", work)
        .await
        .unwrap_or_else(|| Err(io::Error::other("the node is shutting down")))
}

/// Writes a file atomically and durably: it is never visible in part, even after a power failure (accounting 1.5).
pub(in crate::accounting) async fn put(dir: &dyn Disk, name: &str, bytes: &[u8]) -> io::Result<()> {
    put_with_mode(dir, name, bytes, MODE).await
}

/// Like [`put`], with the permissions `mode`.
pub(super) async fn put_with_mode(dir: &dyn Disk, name: &str, bytes: &[u8], mode: u32) -> io::Result<()> {
    let hidden = format!(".{name}.tmp");
    let file = dir.create(&hidden, mode).await?;
    file.write_at(0, bytes).await?;
    file.sync().await?;
    dir.rename(&hidden, name).await?;
    dir.sync_dir().await
}

/// Reads at most `bytes_max + 1` bytes of a file. Returns `None` if the file does not exist.
pub(in crate::accounting) async fn read(dir: &dyn Disk, name: &str, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
    let file = match dir.open_existing(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut bytes = vec![0; file.len().await?.min(bytes_max + 1) as usize];
    file.read_at(0, &mut bytes).await?;
    Ok(Some(bytes))
}
