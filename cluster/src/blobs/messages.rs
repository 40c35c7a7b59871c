//! Messages for blob replication.

use serde::{Deserialize, Serialize};

use super::BlobId;

/// A request to fetch and store a blob that the sender has. The response is sent on completion or failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HoldRequest {
    pub(crate) id: BlobId,
}

/// Response to a hold request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum HoldResponse {
    /// The replica has a valid, synced copy.
    Held,
    DiskFull,
    Failed,
}

/// A request for the part of a blob that starts at byte `offset`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartRequest {
    pub(crate) id: BlobId,
    pub(crate) offset: u64,
}

/// A part of a replica's copy. It is unverified: the requester checks the hash of the whole blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PartResponse {
    Part {
        blob_bytes: u64,
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
    },
    Missing,
}
