//! Streaming writes of a new blob, which can be read before it is stored or discarded.

use std::io;

use super::dir::TempFile;
use super::reader::{BlobReader, PART_BYTES};
use super::{BLOB_BYTES_MAX, BlobError, BlobId, BlobStore};

/// Size of the write buffer, in bytes.
const BUFFER_BYTES: usize = 4 * PART_BYTES;

/// A blob that is being written. Dropping it discards the data.
#[derive(Debug)]
pub struct Draft {
    /// `None` after a failed or cancelled write, so that an incomplete file can never be finished.
    file: Option<TempFile>,
    buffer: Vec<u8>,
    bytes_max: u64,
    removal: RemovalGuard,
}

/// A complete, readable blob that is not stored yet. Dropping it discards the data.
#[derive(Debug)]
pub struct StagedBlob {
    file: TempFile,
    removal: RemovalGuard,
}

/// Guard that removes a temporary file on drop.
#[derive(Debug)]
struct RemovalGuard {
    blobs: BlobStore,
    name: Option<String>,
}

impl Drop for RemovalGuard {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            let store = self.blobs.store.clone();
            self.blobs.scope.spawn_dedicated("blobs", async move { store.discard(&name).await });
        }
    }
}

impl Draft {
    /// Creates the temporary file. Blocks.
    pub(super) async fn begin(blobs: BlobStore, bytes_max: u64) -> Result<Self, BlobError> {
        // The hash is not known yet, so the file is encrypted again when it is stored.
        let mut stream = [0; 32];
        if blobs.store.is_encrypted() {
            blobs.random.fill(&mut stream);
        }
        let file = blobs.store.begin(stream).await?;
        let removal = RemovalGuard { blobs, name: Some(file.name.clone()) };
        Ok(Self { file: Some(file), buffer: Vec::new(), bytes_max: bytes_max.min(BLOB_BYTES_MAX), removal })
    }

    /// Copies all of `from` into the blob and finishes it. Blocks.
    pub(super) async fn fill_from(mut self, from: &BlobReader) -> Result<StagedBlob, BlobError> {
        let mut file = self.file_for(from.bytes())?;
        self.removal.blobs.store.append_all(&mut file, from).await?;
        Ok(StagedBlob { file, removal: self.removal })
    }

    /// Appends `bytes`, which may have any size. Up to 1 MiB is buffered in memory.
    ///
    /// # Errors
    /// [`BlobError::TooLarge`], [`BlobError::DiskFull`] or [`BlobError::Disk`]. The draft is unusable afterwards.
    pub async fn write(&mut self, mut bytes: &[u8]) -> Result<(), BlobError> {
        let mut file = self.file_for(bytes.len() as u64)?;
        while let Some((first, rest)) = bytes.split_at_checked(BUFFER_BYTES - self.buffer.len()) {
            self.buffer.extend_from_slice(first);
            file = self.flush(file).await?;
            bytes = rest;
        }
        self.buffer.extend_from_slice(bytes);
        self.file = Some(file);
        Ok(())
    }

    /// Writes the buffered bytes and completes the blob.
    ///
    /// # Errors
    /// As for [`Self::write`].
    pub async fn finish(mut self) -> Result<StagedBlob, BlobError> {
        let file = self.file_for(0)?;
        Ok(StagedBlob { file: self.flush(file).await?, removal: self.removal })
    }

    /// Takes the file, after checking that it may grow by `more` bytes.
    fn file_for(&mut self, more: u64) -> Result<TempFile, BlobError> {
        let file = self.file.take().ok_or_else(|| io::Error::other("an earlier write did not succeed"))?;
        if (file.bytes + self.buffer.len() as u64).saturating_add(more) > self.bytes_max {
            return Err(BlobError::TooLarge { bytes_max: self.bytes_max });
        }
        Ok(file)
    }

    async fn flush(&mut self, mut file: TempFile) -> Result<TempFile, BlobError> {
        let blobs = &self.removal.blobs;
        let (store, bytes) = (blobs.store.clone(), std::mem::take(&mut self.buffer));
        blobs.on_disk(async move { store.append(&mut file, &bytes).await.map(|()| file) }).await
    }
}

impl StagedBlob {
    /// Returns the SHA-256 of the blob.
    #[must_use]
    pub fn id(&self) -> BlobId {
        self.file.id()
    }

    /// Returns the length of the blob, in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.file.bytes
    }

    /// Returns a reader at the start of the blob, valid until the blob is stored or dropped.
    #[must_use]
    pub fn reader(&self) -> BlobReader {
        self.file.reader()
    }

    /// Stores the blob durably on this replica. [`BlobStore::replicate`] copies it to the others.
    ///
    /// # Errors
    /// Fails if the disk fails or the replica has stopped.
    pub async fn keep(self) -> Result<BlobId, BlobError> {
        let blobs = self.removal.blobs.clone();
        blobs.on_disk(self.commit()).await
    }

    async fn commit(mut self) -> Result<BlobId, BlobError> {
        let (id, blobs) = (self.id(), self.removal.blobs.clone());
        let blob_lock = blobs.blob_lock(id);
        let _guard = blob_lock.lock().await;
        blobs.unused.lock().remove(&id);
        // Do not replace a valid copy: it may have readers.
        match blobs.store.copy_of(id).await? {
            Some(copy) if copy.has_hash(id).await => blobs.store.sync().await?,
            _ if blobs.store.is_encrypted() => {
                if !blobs.store.copy_in(id, &self.reader()).await? {
                    return Err(io::Error::other("the temporary file is damaged").into());
                }
            }
            _ => {
                blobs.store.keep(&self.file).await?;
                self.removal.name = None;
            }
        }
        blobs.verified.lock().insert(id);
        Ok(id)
    }
}

impl std::fmt::Debug for TempFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Unfinished").field("name", &self.name).field("bytes", &self.bytes).finish_non_exhaustive()
    }
}
