//! Identifier of a blob.

/// The SHA-256 of a paper's bytes.
pub type PaperId = [u8; 32];
