//! What replicas say to each other about papers.

use serde::{Deserialize, Serialize};

use super::PaperId;

/// Asks a replica to hold a paper, which the asking one has. Answered once that is done or has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HoldAsked {
    pub(crate) id: PaperId,
}

/// Whether a replica holds a paper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum HoldAnswer {
    /// It has a sound copy, synced.
    Held,
    DiskFull,
    Failed,
}

/// Asks for the part of a paper that begins at an offset, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartAsked {
    pub(crate) id: PaperId,
    pub(crate) offset: u64,
}

/// A part of a replica's copy, unchecked: who asked checks the hash of the whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PartAnswer {
    Part {
        paper_bytes: u64,
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
    },
    Missing,
}
