//! Addresses of a replica.

use serde::{Deserialize, Serialize};

/// The addresses under which other replicas know a replica.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Raft address: `host:port`.
    pub raft_address: String,
    /// Base URL of the public API: `http://host:port`.
    pub http_url: String,
}
