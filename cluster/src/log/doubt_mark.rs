//! Durable marker of a suspect log: its last batch was torn or corrupt, so acknowledged entries may be missing. The
//! marker is synced before anything is written after that batch, and removed only after a leader has confirmed the log
//! (see [`crate::suspect_log`]).

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;

use crate::errors::StartError;
use crate::sealed_file;
use crate::stored::DoubtMark;

pub(crate) const FILE: &str = "doubt";

pub(crate) async fn read(disk: &Arc<dyn Disk>) -> Result<Option<DoubtMark>, StartError> {
    sealed_file::read(disk, FILE).await
}

pub(crate) async fn set(disk: &Arc<dyn Disk>, mark: &DoubtMark) -> io::Result<()> {
    sealed_file::write(disk, FILE, mark).await
}

pub(crate) async fn clear(disk: &Arc<dyn Disk>) -> io::Result<()> {
    disk.remove(FILE).await?;
    disk.sync_dir().await
}
