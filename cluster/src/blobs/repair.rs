//! Scrub of the blobs, and recovery of a blob whose copies are all damaged.

use std::collections::BTreeSet;

use mpss_domain::State;

use super::dir::{self, BlobDir, TempFile};
use super::reader::PART_BYTES;
use super::{BlobError, BlobId, BlobReader, BlobStore};
use crate::scrub::ScrubPass;

/// Returns the blobs that `state` refers to.
pub(crate) fn referenced(state: &State) -> BTreeSet<BlobId> {
    state.blobs().collect()
}

/// Returns the most frequent byte at each position.
pub(crate) fn majority(parts: &[Vec<u8>]) -> Vec<u8> {
    if parts.iter().all(|part| *part == parts[0]) {
        return parts[0].clone();
    }
    let most_frequent = |at: usize| {
        let bytes = parts.iter().filter_map(|part| part.get(at).copied());
        bytes.clone().max_by_key(|byte| bytes.clone().filter(|other| other == byte).count())
    };
    (0..).map_while(most_frequent).collect()
}

impl BlobDir {
    /// Returns `true` if blob `id` exists and has the right hash. Reads at the rate of `pass` if there is one.
    pub(crate) async fn is_intact(&self, id: BlobId, pass: Option<&ScrubPass>) -> bool {
        let Ok(Some(copy)) = self.copy_of(id).await else { return false };
        copy.has_hash_paced(id, pass).await
    }

    /// Stores the majority of each byte of `copies`. Returns `false` and stores nothing if its hash is not `id`.
    pub(crate) async fn merge(&self, id: BlobId, copies: &[BlobReader]) -> Result<bool, BlobError> {
        let mut file = self.begin(id).await?;
        let written = self.append_majority(&mut file, copies).await;
        self.conclude(file, written, id).await
    }

    async fn append_majority(&self, to: &mut TempFile, copies: &[BlobReader]) -> Result<(), BlobError> {
        let length = copies.iter().map(BlobReader::bytes).max().unwrap_or(0);
        for offset in (0..length).step_by(PART_BYTES) {
            let mut parts = Vec::new();
            for copy in copies {
                parts.push(copy.part(offset).await.unwrap_or_default());
            }
            self.append(to, &majority(&parts)).await?;
        }
        Ok(())
    }
}

impl BlobStore {
    /// Checks and repairs the blobs in `ids` and all that this replica has stored. Blocks.
    pub(crate) async fn scrub(&self, mut ids: BTreeSet<BlobId>, pass: &mut ScrubPass) {
        let mut stored = self.verified.lock().clone();
        match self.store.list().await {
            Ok(listed) => stored.extend(listed),
            Err(error) => pass.unrepaired(format!("blobs: {error}; check the disk")),
        }
        let needed = ids.clone();
        ids.extend(&stored);
        for id in ids {
            if self.store.is_intact(id, Some(&*pass)).await {
                continue;
            }
            // A sweep may have deleted it during this pass.
            let is_forgotten = !needed.contains(&id) && !self.verified.lock().contains(&id);
            if is_forgotten && matches!(self.store.copy_of(id).await, Ok(None)) {
                continue;
            }
            let file = format!("blobs/{}", dir::name(id));
            match self.replace(id).await {
                Ok(()) if stored.contains(&id) => pass.repaired(&file),
                // Fetching a blob for the first time is not a repair.
                Ok(()) => {}
                Err(error) => pass.unrepaired(format!("{file}: {error}; start all replicas, or copy it from a backup")),
            }
        }
    }

    async fn replace(&self, id: BlobId) -> Result<(), BlobError> {
        match self.open(id).await {
            Err(BlobError::Missing) => {}
            other => return other.map(drop),
        }
        let mut fetched = Vec::new();
        let merged = self.merge_copies(id, &mut fetched).await;
        for name in fetched {
            self.store.discard(&name).await;
        }
        merged?.then_some(()).ok_or(BlobError::Missing)
    }

    /// Merges the copies of all replicas. Adds the names of its temporary files to `fetched`.
    async fn merge_copies(&self, id: BlobId, fetched: &mut Vec<String>) -> Result<bool, BlobError> {
        let mut copies = Vec::from_iter(self.store.copy_of(id).await?);
        for (node, member) in self.others() {
            let mut file = self.store.begin(id).await?;
            fetched.push(file.name.clone());
            self.fetch_from(node, &member, id, &mut file).await?;
            copies.push(file.reader());
        }
        self.store.merge(id, &copies).await
    }
}
