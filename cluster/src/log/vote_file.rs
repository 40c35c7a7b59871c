//! Durable storage of the Raft vote. The vote file holds two copies; each is synced before the next is written, and
//! both before the vote is used. A vote therefore survives a torn write and one corrupt copy. In the log it could be
//! lost with the last batch.

use std::io;
use std::sync::Arc;

use mpss_mutants::mutant;
use mpss_runtime::{Disk, DiskFile};

use crate::errors::StartError;
use crate::framed_file;
use crate::stored::VoteRow;

pub(crate) const FILE: &str = "vote";
/// Space for each copy, in bytes, so that the copies are in different device blocks.
const COPY_BYTES: u64 = 4_096;
const COPIES: u64 = 2;

/// The open vote file.
pub(crate) struct VoteFile {
    file: Arc<dyn DiskFile>,
}

impl VoteFile {
    /// Opens the file and reads the vote, which is `None` if none was ever saved.
    pub(crate) async fn open(disk: &Arc<dyn Disk>) -> Result<(Self, Option<VoteRow>), StartError> {
        let io = |source| StartError::Io { context: "opening the vote".to_owned(), source };
        let fresh = !disk.list().await.map_err(io)?.iter().any(|name| name == FILE);
        let file = disk.open(FILE).await.map_err(io)?;
        if fresh {
            disk.sync_dir().await.map_err(io)?;
        }
        let vote_file = Self { file };
        let vote = vote_file.read().await?;
        if let Some(vote) = vote {
            // Rewrite both copies, so that the next torn write leaves a valid one.
            vote_file.write(vote).await.map_err(io)?;
        }
        Ok((vote_file, vote))
    }

    /// Returns the vote if a copy of it is readable. Writes nothing.
    pub(crate) async fn peek(disk: &Arc<dyn Disk>) -> Option<VoteRow> {
        let votes = Self { file: disk.open_existing(FILE).await.ok()? };
        votes.read().await.ok()?
    }

    /// Returns `true` if both copies are readable and followed only by zeros.
    pub(crate) async fn is_intact(disk: &Arc<dyn Disk>) -> bool {
        let Ok(file) = disk.open_existing(FILE).await else { return false };
        let mut bytes = vec![0_u8; (COPIES * COPY_BYTES) as usize];
        let is_read = file.read_at(0, &mut bytes).await.is_ok();
        is_read
            && bytes.chunks(COPY_BYTES as usize).all(|copy| {
                framed_file::framed_bytes(copy).is_ok_and(|used| copy[used..].iter().all(|byte| *byte == 0))
            })
    }

    /// Opens or creates the file and durably writes `vote` over its contents.
    pub(crate) async fn replace(disk: &Arc<dyn Disk>, vote: VoteRow) -> io::Result<Self> {
        let votes = Self { file: disk.open(FILE).await? };
        votes.write(vote).await?;
        disk.sync_dir().await?;
        Ok(votes)
    }

    async fn read(&self) -> Result<Option<VoteRow>, StartError> {
        let io = |source| StartError::Io { context: "reading the vote".to_owned(), source };
        let length = self.file.len().await.map_err(io)?;
        let mut valid: Vec<VoteRow> = Vec::new();
        let mut invalid = 0;
        let mut copies = 0;
        for copy in 0..COPIES {
            let end = ((copy + 1) * COPY_BYTES).min(length);
            let Some(present) = end.checked_sub(copy * COPY_BYTES).filter(|present| *present > 0) else { continue };
            let mut bytes = vec![0; usize::try_from(present).expect("at most a copy")];
            self.file.read_at(copy * COPY_BYTES, &mut bytes).await.map_err(io)?;
            if bytes.iter().all(|byte| *byte == 0) {
                continue;
            }
            copies += 1;
            match framed_file::unframe(&bytes) {
                Ok(vote) => valid.push(vote),
                Err(_) => invalid += 1,
            }
        }
        // The first copy may be ahead of the second, never behind.
        let newest = valid.into_iter().max_by_key(|vote| (vote.term, vote.node, vote.committed));
        match newest {
            Some(vote) => Ok(Some(vote)),
            // The very first vote was torn before its first copy was synced, so it was never sent.
            None if invalid == 1 && copies == 1 && length <= COPY_BYTES => Ok(None),
            None if invalid == 0 => Ok(None),
            None => Err(StartError::Damaged {
                file: FILE.to_owned(),
                offset: 0,
                reason: "no copy of the vote can be read".to_owned(),
            }),
        }
    }

    /// Writes and syncs both copies of the vote.
    pub(crate) async fn write(&self, vote: VoteRow) -> io::Result<()> {
        let mut bytes = framed_file::frame(&vote);
        bytes.resize(usize::try_from(COPY_BYTES).expect("small"), 0);
        for copy in 0..COPIES {
            self.file.write_at(copy * COPY_BYTES, &bytes).await?;
            mutant!(VoteNotSynced, continue);
            self.file.sync().await?;
        }
        Ok(())
    }
}
