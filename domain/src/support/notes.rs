//! Content that work orders and disputes share.

use serde::{Deserialize, Serialize};

/// A note that a rule adds to a work order. The customer sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemNote {
    /// The text in Chinese.
    pub zh: String,
    /// The text in English.
    pub en: String,
}

/// An attached file. Its contents are stored as a blob on a quorum of replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attachment {
    /// The SHA-256 of the contents.
    pub blob: [u8; 32],
    /// The file name that the sender gave.
    pub name: String,
    /// The media type, as detected from the contents.
    pub media_type: String,
    /// Size in bytes; at most [`Self::BYTES_MAX`].
    pub bytes: u32,
}

impl Attachment {
    /// Maximum size of an attachment: 5 MiB.
    pub const BYTES_MAX: u32 = 5 << 20;
}
