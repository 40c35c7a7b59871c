//! Finds damage in a snapshot file without decoding the state, and corrects one flipped bit per chunk.

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;
use xxhash_rust::xxh3::Xxh3;

use super::file::{self, CHUNK_BYTES, HEAD_BYTES};
use super::head::{self, corrupt};
use crate::scrub::ScrubPass;
use crate::stored::SnapshotHead;
use crate::supported_versions::SupportedVersions;
use crate::{bit_flip, framed_file};

/// A snapshot whose content matches its digest, possibly after corrections.
pub(crate) struct Examination {
    pub(crate) head: SnapshotHead,
    /// The correct value of each wrong byte, by offset.
    corrections: Vec<(u64, u8)>,
    length: u64,
}

impl Examination {
    /// Returns `true` if the file needs no correction.
    pub(crate) fn is_intact(&self) -> bool {
        self.corrections.is_empty() && self.length == file::file_bytes(self.head.content_bytes)
    }

    /// Writes the corrections to the file `name`, which is the examined file or a copy of it, and syncs it.
    pub(crate) async fn correct(&self, disk: &Arc<dyn Disk>, name: &str) -> io::Result<()> {
        let target = disk.open(name).await?;
        for (offset, byte) in &self.corrections {
            target.write_at(*offset, &[*byte]).await?;
        }
        target.set_len(file::file_bytes(self.head.content_bytes)).await?;
        target.sync().await
    }
}

fn differences(offset: u64, found: &[u8], right: &[u8]) -> Vec<(u64, u8)> {
    if found == right {
        return Vec::new();
    }
    let pairs = (offset..).zip(found.iter().zip(right));
    pairs.filter(|(_, (found, right))| found != right).map(|(at, (_, right))| (at, *right)).collect()
}

/// Reads the file `name`, at the rate of `pass` if there is one. Writes nothing.
///
/// # Errors
/// Fails if the file is missing, unreadable or damaged beyond correction.
pub(crate) async fn examine(disk: &Arc<dyn Disk>, name: &str, pass: Option<&ScrubPass>) -> io::Result<Examination> {
    let source = disk.open_existing(name).await?;
    source.evict_cache();
    let mut found = vec![0_u8; usize::try_from(HEAD_BYTES).expect("small")];
    source.read_at(0, &mut found).await?;
    let mut right = framed_file::corrected(&found).ok_or_else(|| corrupt("the header cannot be read"))?;
    right.resize(found.len(), 0);
    let head = head::unframe(&right, SupportedVersions::everything())?;
    let mut corrections = differences(0, &found, &right);
    let (mut offset, mut digest) = (HEAD_BYTES, Box::new(Xxh3::new()));
    for number in 0..head.content_bytes.div_ceil(CHUNK_BYTES as u64) {
        let length = (head.content_bytes - number * CHUNK_BYTES as u64).min(CHUNK_BYTES as u64) as u32;
        found.resize(8 + length as usize, 0);
        source.read_at(offset, &mut found).await?;
        let stored = u32::from_le_bytes(found[4..8].try_into().expect("four bytes"));
        let mut checksum = file::chunk_checksum(number, &found[8..]);
        right.clone_from(&found);
        if checksum != stored {
            if !bit_flip::correct(&mut right[8..], checksum, stored) {
                return Err(corrupt(format!("the checksum of chunk {number} does not match")));
            }
            checksum = file::chunk_checksum(number, &right[8..]);
        }
        right[..4].copy_from_slice(&length.to_le_bytes());
        right[4..8].copy_from_slice(&checksum.to_le_bytes());
        corrections.extend(differences(offset, &found, &right));
        digest.update(&right[8..]);
        offset += found.len() as u64;
        if let Some(pass) = pass {
            pass.pace(found.len() as u64).await;
        }
    }
    if digest.digest128() != head.content_digest {
        return Err(corrupt("the digest of the content does not match"));
    }
    Ok(Examination { head, corrections, length: source.len().await? })
}
