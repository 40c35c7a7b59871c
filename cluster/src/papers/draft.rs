//! A paper on its way in: written piece by piece, read, and then kept or dropped.

use std::io;

use super::reader::{PART_BYTES, PaperReader};
use super::shelf::Unfinished;
use super::{PAPER_BYTES_MAX, PaperError, PaperId, Papers};

/// Bytes that gather in memory before a thread is asked to write them.
const GATHER_BYTES: usize = 4 * PART_BYTES;

/// A paper that is being written. When it is dropped, nothing is kept.
#[derive(Debug)]
pub struct Draft {
    /// `None` after a write that failed or was not waited for: a file with a piece missing must never be finished.
    file: Option<Unfinished>,
    gathered: Vec<u8>,
    bytes_max: u64,
    removal: Removal,
}

/// A paper that is whole and can be read, but is not kept yet. When it is dropped, nothing is kept.
#[derive(Debug)]
pub struct Finished {
    file: Unfinished,
    removal: Removal,
}

/// Removes an unfinished file when it is dropped.
#[derive(Debug)]
struct Removal {
    papers: Papers,
    name: Option<String>,
}

impl Drop for Removal {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            let shelf = self.papers.shelf.clone();
            self.papers.scope.spawn_dedicated("papers", async move { shelf.discard(&name).await });
        }
    }
}

impl Draft {
    /// Blocks.
    pub(super) async fn begin(papers: Papers, bytes_max: u64) -> Result<Self, PaperError> {
        let file = papers.shelf.begin().await?;
        let removal = Removal { papers, name: Some(file.name.clone()) };
        Ok(Self { file: Some(file), gathered: Vec::new(), bytes_max: bytes_max.min(PAPER_BYTES_MAX), removal })
    }

    /// Makes all of `from` the paper. Blocks.
    pub(super) async fn fill_from(mut self, from: &PaperReader) -> Result<Finished, PaperError> {
        let mut file = self.file_for(from.bytes())?;
        self.removal.papers.shelf.append_all(&mut file, from).await?;
        Ok(Finished { file, removal: self.removal })
    }

    /// Adds bytes, in pieces of any size; about a mebibyte is held in memory.
    ///
    /// # Errors
    /// [`PaperError::TooLarge`], [`PaperError::DiskFull`], or the disk failed. The draft is of no use then.
    pub async fn write(&mut self, mut bytes: &[u8]) -> Result<(), PaperError> {
        let mut file = self.file_for(bytes.len() as u64)?;
        while let Some((first, rest)) = bytes.split_at_checked(GATHER_BYTES - self.gathered.len()) {
            self.gathered.extend_from_slice(first);
            file = self.flush(file).await?;
            bytes = rest;
        }
        self.gathered.extend_from_slice(bytes);
        self.file = Some(file);
        Ok(())
    }

    /// Ends the paper.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub async fn finish(mut self) -> Result<Finished, PaperError> {
        let file = self.file_for(0)?;
        Ok(Finished { file: self.flush(file).await?, removal: self.removal })
    }

    /// Takes the file out, when it may grow by `more` bytes.
    fn file_for(&mut self, more: u64) -> Result<Unfinished, PaperError> {
        let file = self.file.take().ok_or_else(|| io::Error::other("an earlier write did not succeed"))?;
        if (file.bytes + self.gathered.len() as u64).saturating_add(more) > self.bytes_max {
            return Err(PaperError::TooLarge { bytes_max: self.bytes_max });
        }
        Ok(file)
    }

    async fn flush(&mut self, mut file: Unfinished) -> Result<Unfinished, PaperError> {
        let papers = &self.removal.papers;
        let (shelf, bytes) = (papers.shelf.clone(), std::mem::take(&mut self.gathered));
        papers.on_disk(async move { shelf.append(&mut file, &bytes).await.map(|()| file) }).await
    }
}

impl Finished {
    /// Its SHA-256.
    #[must_use]
    pub fn id(&self) -> PaperId {
        self.file.id()
    }

    /// Its length in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.file.bytes
    }

    /// Reads it from its beginning, for as long as it is neither kept nor dropped.
    #[must_use]
    pub fn reader(&self) -> PaperReader {
        self.file.reader()
    }

    /// Keeps it on this replica; durable when this returns. See [`Papers::replicate`] for the others.
    ///
    /// # Errors
    /// When the disk fails or the replica has stopped.
    pub async fn keep(self) -> Result<PaperId, PaperError> {
        let papers = self.removal.papers.clone();
        papers.on_disk(self.put_in_place()).await
    }

    async fn put_in_place(mut self) -> Result<PaperId, PaperError> {
        let (id, papers) = (self.id(), self.removal.papers.clone());
        // A sound copy stays in place: somebody may be reading it.
        match papers.shelf.copy_of(id).await? {
            Some(copy) if copy.has_hash(id).await => papers.shelf.sync().await?,
            _ => {
                papers.shelf.keep(&self.file).await?;
                self.removal.name = None;
            }
        }
        papers.sound.lock().insert(id);
        Ok(id)
    }
}

impl std::fmt::Debug for Unfinished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Unfinished").field("name", &self.name).field("bytes", &self.bytes).finish_non_exhaustive()
    }
}
