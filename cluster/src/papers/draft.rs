//! Streaming writes of a new blob, which can be read before it is stored or discarded.

use std::io;

use super::reader::{PART_BYTES, PaperReader};
use super::shelf::TempFile;
use super::{PAPER_BYTES_MAX, PaperError, PaperId, Papers};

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
pub struct Finished {
    file: TempFile,
    removal: RemovalGuard,
}

/// Guard that removes a temporary file on drop.
#[derive(Debug)]
struct RemovalGuard {
    papers: Papers,
    name: Option<String>,
}

impl Drop for RemovalGuard {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            let store = self.papers.store.clone();
            self.papers.scope.spawn_dedicated("papers", async move { store.discard(&name).await });
        }
    }
}

impl Draft {
    /// Creates the temporary file. Blocks.
    pub(super) async fn begin(papers: Papers, bytes_max: u64) -> Result<Self, PaperError> {
        let file = papers.store.begin().await?;
        let removal = RemovalGuard { papers, name: Some(file.name.clone()) };
        Ok(Self { file: Some(file), buffer: Vec::new(), bytes_max: bytes_max.min(PAPER_BYTES_MAX), removal })
    }

    /// Copies all of `from` into the blob and finishes it. Blocks.
    pub(super) async fn fill_from(mut self, from: &PaperReader) -> Result<Finished, PaperError> {
        let mut file = self.file_for(from.bytes())?;
        self.removal.papers.store.append_all(&mut file, from).await?;
        Ok(Finished { file, removal: self.removal })
    }

    /// Appends `bytes`, which may have any size. Up to 1 MiB is buffered in memory.
    ///
    /// # Errors
    /// [`PaperError::TooLarge`], [`PaperError::DiskFull`] or [`PaperError::Disk`]. The draft is unusable afterwards.
    pub async fn write(&mut self, mut bytes: &[u8]) -> Result<(), PaperError> {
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
    pub async fn finish(mut self) -> Result<Finished, PaperError> {
        let file = self.file_for(0)?;
        Ok(Finished { file: self.flush(file).await?, removal: self.removal })
    }

    /// Takes the file, after checking that it may grow by `more` bytes.
    fn file_for(&mut self, more: u64) -> Result<TempFile, PaperError> {
        let file = self.file.take().ok_or_else(|| io::Error::other("an earlier write did not succeed"))?;
        if (file.bytes + self.buffer.len() as u64).saturating_add(more) > self.bytes_max {
            return Err(PaperError::TooLarge { bytes_max: self.bytes_max });
        }
        Ok(file)
    }

    async fn flush(&mut self, mut file: TempFile) -> Result<TempFile, PaperError> {
        let papers = &self.removal.papers;
        let (store, bytes) = (papers.store.clone(), std::mem::take(&mut self.buffer));
        papers.on_disk(async move { store.append(&mut file, &bytes).await.map(|()| file) }).await
    }
}

impl Finished {
    /// Returns the SHA-256 of the blob.
    #[must_use]
    pub fn id(&self) -> PaperId {
        self.file.id()
    }

    /// Returns the length of the blob, in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.file.bytes
    }

    /// Returns a reader at the start of the blob, valid until the blob is stored or dropped.
    #[must_use]
    pub fn reader(&self) -> PaperReader {
        self.file.reader()
    }

    /// Stores the blob durably on this replica. [`Papers::replicate`] copies it to the others.
    ///
    /// # Errors
    /// Fails if the disk fails or the replica has stopped.
    pub async fn keep(self) -> Result<PaperId, PaperError> {
        let papers = self.removal.papers.clone();
        papers.on_disk(self.commit()).await
    }

    async fn commit(mut self) -> Result<PaperId, PaperError> {
        let (id, papers) = (self.id(), self.removal.papers.clone());
        // Do not replace a valid copy: it may have readers.
        match papers.store.copy_of(id).await? {
            Some(copy) if copy.has_hash(id).await => papers.store.sync().await?,
            _ => {
                papers.store.keep(&self.file).await?;
                self.removal.name = None;
            }
        }
        papers.verified.lock().insert(id);
        Ok(id)
    }
}

impl std::fmt::Debug for TempFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Unfinished").field("name", &self.name).field("bytes", &self.bytes).finish_non_exhaustive()
    }
}
