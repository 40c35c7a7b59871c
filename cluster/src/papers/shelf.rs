//! The folder `papers`, of a replica or of a backup. Everything here blocks.
//!
//! ```text
//!  64 hexadecimal digits   a paper, named by its SHA-256
//!  .unfinished-NUMBER      one that is being written; removed at the next start
//! ```

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_runtime::{Disk, DiskFile};
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::reader::{PART_BYTES, PaperReader};
use super::{PaperError, PaperId};
use crate::bulk_file::BulkFile;

const FOLDER: &str = "papers";
const UNFINISHED: &str = ".unfinished-";
/// Papers hold subscribers' numbers.
const MODE: u32 = 0o640;

/// File name of a paper.
pub(crate) fn name(id: PaperId) -> String {
    hex::encode(id)
}

/// See the module.
pub(crate) struct Shelf {
    disk: Arc<dyn Disk>,
    /// Room on the disk that papers leave to others, in bytes.
    reserve_bytes: u64,
    next_unfinished: AtomicU64,
    kept: watch::Sender<()>,
}

/// A file that is being written and has no name of its own yet.
pub(super) struct Unfinished {
    pub(super) name: String,
    file: Arc<dyn DiskFile>,
    hash: Sha256,
    pub(super) bytes: u64,
}

impl Unfinished {
    /// The hash of what was written so far.
    pub(super) fn id(&self) -> PaperId {
        self.hash.clone().finalize().into()
    }

    pub(super) fn reader(&self) -> PaperReader {
        PaperReader::new(self.file.clone(), self.bytes)
    }
}

impl Shelf {
    /// The papers below `parent`, to be read while another process may be adding to them.
    pub(crate) async fn to_read(parent: &Arc<dyn Disk>) -> io::Result<Self> {
        let disk = parent.folder(FOLDER).await?;
        Ok(Self { disk, reserve_bytes: 0, next_unfinished: AtomicU64::new(0), kept: watch::Sender::new(()) })
    }

    /// The papers below `parent`, for the only one who writes them; what was left unfinished is removed.
    pub(crate) async fn open(parent: &Arc<dyn Disk>, reserve_bytes: u64) -> io::Result<Self> {
        let shelf = Self { reserve_bytes, ..Self::to_read(parent).await? };
        for name in shelf.disk.list().await?.iter().filter(|name| name.starts_with(UNFINISHED)) {
            shelf.discard(name).await;
        }
        Ok(shelf)
    }

    /// All papers, sorted; sound or not.
    pub(crate) async fn list(&self) -> io::Result<Vec<PaperId>> {
        let names = self.disk.list().await?;
        Ok(names.iter().filter_map(|name| hex::FromHex::from_hex(name).ok()).collect())
    }

    /// Changes whenever a paper was kept.
    pub(crate) fn kept(&self) -> watch::Receiver<()> {
        self.kept.subscribe()
    }

    /// The file that has the paper's name, unchecked.
    pub(crate) async fn copy_of(&self, id: PaperId) -> io::Result<Option<PaperReader>> {
        match self.disk.open_existing(&name(id)).await {
            Ok(file) => PaperReader::whole(file).await.map(Some),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn begin(&self) -> io::Result<Unfinished> {
        let name = format!("{UNFINISHED}{}", self.next_unfinished.fetch_add(1, Ordering::Relaxed));
        let file = BulkFile::of(self.disk.create(&name, MODE).await?);
        Ok(Unfinished { name, file, hash: Sha256::new(), bytes: 0 })
    }

    /// Refuses what would take the reserve: a log that finds the disk full ends its replica.
    pub(super) async fn check_room(&self, bytes: u64) -> Result<(), PaperError> {
        let has_room = self.disk.free_bytes().await? >= bytes.saturating_add(self.reserve_bytes);
        if has_room { Ok(()) } else { Err(PaperError::DiskFull) }
    }

    /// After an error the file is of no use.
    pub(super) async fn append(&self, to: &mut Unfinished, bytes: &[u8]) -> Result<(), PaperError> {
        self.check_room(bytes.len() as u64).await?;
        to.file.write_at(to.bytes, bytes).await?;
        to.hash.update(bytes);
        to.bytes += bytes.len() as u64;
        Ok(())
    }

    pub(super) async fn append_all(&self, to: &mut Unfinished, from: &PaperReader) -> Result<(), PaperError> {
        self.check_room(from.bytes()).await?;
        for offset in (0..from.bytes()).step_by(PART_BYTES) {
            self.append(to, &from.part(offset).await?).await?;
        }
        Ok(())
    }

    /// Gives the file the name of its hash, in place of whatever had it. Durable when this returns.
    pub(super) async fn keep(&self, whole: &Unfinished) -> io::Result<()> {
        whole.file.sync().await?;
        self.disk.rename(&whole.name, &name(whole.id())).await?;
        self.sync().await?;
        self.kept.send_replace(());
        Ok(())
    }

    /// Keeps a file whose writing went well and gave paper `id`, and removes any other; true when it is kept.
    pub(super) async fn conclude(
        &self,
        file: Unfinished,
        written: Result<(), PaperError>,
        id: PaperId,
    ) -> Result<bool, PaperError> {
        let kept = match written {
            Ok(()) if file.id() == id => self.keep(&file).await.map(|()| true).map_err(PaperError::from),
            other => other.map(|()| false),
        };
        if !matches!(kept, Ok(true)) {
            self.discard(&file.name).await;
        }
        kept
    }

    /// Keeps a copy of `from`; false, and nothing is kept, when its hash is not `id`.
    pub(crate) async fn copy_in(&self, id: PaperId, from: &PaperReader) -> Result<bool, PaperError> {
        let mut file = self.begin().await?;
        let written = self.append_all(&mut file, from).await;
        self.conclude(file, written, id).await
    }

    pub(super) async fn sync(&self) -> io::Result<()> {
        self.disk.sync_dir().await
    }

    /// Removes an unfinished file. What fails here is done at the next start.
    pub(super) async fn discard(&self, name: &str) {
        if self.disk.remove(name).await.is_ok() {
            let _ = self.sync().await;
        }
    }
}
