//! Addresses of a replica.

use serde::{Deserialize, Serialize};

/// A replica as the others know it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Raft address: `host:port`.
    pub raft_address: String,
    /// Base URL of its public API: `http://host:port`.
    pub http_url: String,
}
