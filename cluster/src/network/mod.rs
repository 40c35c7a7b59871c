//! Raft network between the replicas of a group.
//!
//! ```text
//!  openraft ─▶ client ───┐                                   ┌─▶ openraft
//!  proposer ─────────────┼─▶ link ═ transport ═▶ service ────┼─▶ proposer
//!  journal, suspect log ─┘                                   └─▶ journal, suspect log
//! ```
//!
//! Every request carries the node ids and disk ids of its sender and receiver, so a wiped replica or a changed address
//! is rejected with a specific error. Decoding is size-limited, and a malformed request gets an error response, never a
//! panic.

pub(crate) mod client;
pub(crate) mod disks;
pub(crate) mod link;
pub(crate) mod service;
pub(crate) mod wire;
