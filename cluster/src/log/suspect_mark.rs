//! Durable marker of a suspect log: its last batch was torn or corrupt, so acknowledged entries may be missing. The
//! marker is synced before anything is written after that batch, and removed only after a leader has confirmed the log
//! (see [`crate::suspect_log`]).

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;

use crate::errors::StartError;
use crate::framed_file;
use crate::stored::SuspectMark;

pub(crate) const FILE: &str = "suspect";

pub(crate) async fn read(disk: &Arc<dyn Disk>) -> Result<Option<SuspectMark>, StartError> {
    framed_file::read(disk, FILE).await
}

pub(crate) async fn set(disk: &Arc<dyn Disk>, mark: &SuspectMark) -> io::Result<()> {
    framed_file::write(disk, FILE, mark).await
}

pub(crate) async fn clear(disk: &Arc<dyn Disk>) -> io::Result<()> {
    disk.remove(FILE).await?;
    disk.sync_dir().await
}
