//! Identifier of a blob.

/// The SHA-256 of a blob's contents.
pub type BlobId = [u8; 32];
