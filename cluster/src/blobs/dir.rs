//! The blob directory `blobs` of a replica or a backup. All operations block.
//!
//! ```text
//!  64 hexadecimal digits   a blob, named by its SHA-256
//!  the same, then .N       a blob that is encrypted with version N of the disk key, if N is above 1
//!  .unfinished-NUMBER      a blob that is being written; removed at the next start
//! ```

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_runtime::{Disk, DiskFile};
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::encrypted_file::EncryptedFile;
use super::reader::{BlobReader, PART_BYTES};
use super::{BlobError, BlobId};
use crate::bulk_file::BulkFile;

const DIR: &str = "blobs";
const UNFINISHED: &str = ".unfinished-";
/// File mode of blobs, which contain subscribers' phone numbers.
const MODE: u32 = 0o600;

/// Returns the file name of a blob.
pub(crate) fn name(id: BlobId) -> String {
    hex::encode(id)
}

/// The key version is in the name because damage to a header would cost the whole copy.
fn versioned_name(id: BlobId, key_version: u16) -> String {
    if key_version > 1 { format!("{}.{key_version}", name(id)) } else { name(id) }
}

fn parse_name(name: &str) -> Option<BlobId> {
    let (digits, key_version) = name.split_once('.').unwrap_or((name, "1"));
    key_version.parse::<u16>().ok()?;
    hex::FromHex::from_hex(digits).ok()
}

/// A blob directory.
pub(crate) struct BlobDir {
    disk: Arc<dyn Disk>,
    /// Disk space that blobs must leave free, in bytes.
    reserve_bytes: u64,
    next_unfinished: AtomicU64,
    kept: watch::Sender<()>,
}

/// A temporary file that is being written.
pub(super) struct TempFile {
    pub(super) name: String,
    file: Arc<dyn DiskFile>,
    hash: Sha256,
    pub(super) bytes: u64,
}

impl TempFile {
    /// Returns the hash of the bytes written so far.
    pub(super) fn id(&self) -> BlobId {
        self.hash.clone().finalize().into()
    }

    pub(super) fn reader(&self) -> BlobReader {
        BlobReader::new(self.file.clone(), self.bytes)
    }
}

impl BlobDir {
    /// Opens the blob directory below `parent` for reading. Another process may be writing to it.
    pub(crate) async fn to_read(parent: &Arc<dyn Disk>) -> io::Result<Self> {
        let disk = parent.subdir(DIR).await?;
        Ok(Self { disk, reserve_bytes: 0, next_unfinished: AtomicU64::new(0), kept: watch::Sender::new(()) })
    }

    /// Opens the blob directory below `parent` as its only writer, and removes leftover temporary files.
    pub(crate) async fn open(parent: &Arc<dyn Disk>, reserve_bytes: u64) -> io::Result<Self> {
        let store = Self { reserve_bytes, ..Self::to_read(parent).await? };
        for name in store.disk.list().await?.iter().filter(|name| name.starts_with(UNFINISHED)) {
            store.discard(name).await;
        }
        Ok(store)
    }

    /// Returns the ids of all blobs, sorted and unverified.
    pub(crate) async fn list(&self) -> io::Result<Vec<BlobId>> {
        let names = self.disk.list().await?;
        let mut ids: Vec<BlobId> = names.iter().filter_map(|name| parse_name(name)).collect();
        ids.dedup();
        Ok(ids)
    }

    /// Returns a receiver that is notified whenever a blob is stored.
    pub(crate) fn kept(&self) -> watch::Receiver<()> {
        self.kept.subscribe()
    }

    /// Opens the file of blob `id` without verifying it.
    pub(crate) async fn copy_of(&self, id: BlobId) -> io::Result<Option<BlobReader>> {
        for version in self.key_versions() {
            match self.disk.open_existing(&versioned_name(id, version)).await {
                Ok(file) => return BlobReader::whole(self.with_key(file, version, id)).await.map(Some),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.disk.cipher().is_enabled()
    }

    /// Returns the key versions, highest first. Writes use the first, so a repaired copy hides the damaged one.
    fn key_versions(&self) -> Vec<u16> {
        if self.is_encrypted() { self.disk.cipher().keys().keys().rev().copied().collect() } else { vec![0] }
    }

    fn with_key(&self, file: Arc<dyn DiskFile>, version: u16, stream: [u8; 32]) -> Arc<dyn DiskFile> {
        let Some(key) = self.disk.cipher().keys().get(&version).cloned() else { return file };
        Arc::new(EncryptedFile { file, key, stream })
    }

    /// Creates a temporary file that is encrypted with the keystream `stream`. A stored blob uses that of its hash.
    pub(super) async fn begin(&self, stream: [u8; 32]) -> io::Result<TempFile> {
        let name = format!("{UNFINISHED}{}", self.next_unfinished.fetch_add(1, Ordering::Relaxed));
        let file = BulkFile::of(self.disk.create(&name, MODE).await?);
        let file = self.with_key(file, self.key_versions()[0], stream);
        Ok(TempFile { name, file, hash: Sha256::new(), bytes: 0 })
    }

    /// Fails if writing `bytes` would use the reserved space: a full disk under the log stops the replica.
    pub(super) async fn check_free_space(&self, bytes: u64) -> Result<(), BlobError> {
        let has_space = self.disk.free_bytes().await? >= bytes.saturating_add(self.reserve_bytes);
        if has_space { Ok(()) } else { Err(BlobError::DiskFull) }
    }

    /// Appends `bytes`. The file is unusable after an error.
    pub(super) async fn append(&self, to: &mut TempFile, bytes: &[u8]) -> Result<(), BlobError> {
        self.check_free_space(bytes.len() as u64).await?;
        to.file.write_at(to.bytes, bytes).await?;
        to.hash.update(bytes);
        to.bytes += bytes.len() as u64;
        Ok(())
    }

    pub(super) async fn append_all(&self, to: &mut TempFile, from: &BlobReader) -> Result<(), BlobError> {
        self.check_free_space(from.bytes()).await?;
        for offset in (0..from.bytes()).step_by(PART_BYTES) {
            self.append(to, &from.part(offset).await?).await?;
        }
        Ok(())
    }

    /// Syncs the file and durably renames it to its hash, replacing any file of that name.
    pub(super) async fn keep(&self, whole: &TempFile) -> io::Result<()> {
        whole.file.sync().await?;
        self.disk.rename(&whole.name, &versioned_name(whole.id(), self.key_versions()[0])).await?;
        self.sync().await?;
        self.kept.send_replace(());
        Ok(())
    }

    /// Stores the file if it was written successfully and hashes to `id`, and removes it otherwise. Returns `true` if
    /// it was stored.
    pub(super) async fn conclude(
        &self,
        file: TempFile,
        written: Result<(), BlobError>,
        id: BlobId,
    ) -> Result<bool, BlobError> {
        let kept = match written {
            Ok(()) if file.id() == id => self.keep(&file).await.map(|()| true).map_err(BlobError::from),
            other => other.map(|()| false),
        };
        if !matches!(kept, Ok(true)) {
            self.discard(&file.name).await;
        }
        kept
    }

    /// Stores a copy of `from`. Returns `false` and stores nothing if its hash is not `id`.
    pub(crate) async fn copy_in(&self, id: BlobId, from: &BlobReader) -> Result<bool, BlobError> {
        let mut file = self.begin(id).await?;
        let written = self.append_all(&mut file, from).await;
        self.conclude(file, written, id).await
    }

    pub(super) async fn sync(&self) -> io::Result<()> {
        self.disk.sync_dir().await
    }

    /// Removes the files of blob `id`, of all key versions.
    pub(super) async fn remove(&self, id: BlobId) -> io::Result<()> {
        for version in self.key_versions() {
            match self.disk.remove(&versioned_name(id, version)).await {
                Ok(()) => self.sync().await?,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Removes a temporary file. After a failure it is removed at the next start.
    pub(super) async fn discard(&self, name: &str) {
        if self.disk.remove(name).await.is_ok() {
            let _ = self.sync().await;
        }
    }
}
