//! Raft write-ahead log: segments of checksummed records, written by a single task.
//!
//! ```text
//!  openraft ─▶ LogStore ─▶ queue ─▶ writer: drain → one write → one sync → notify, in order
//!                 │                    │
//!                 └─ entries in RAM    └─ segment-….log (preallocated, recycled), vote
//! ```
//!
//! All writes that must become durable in order go through this queue. An I/O error stops the replica and is never
//! retried: after a failed sync, the state of earlier writes is undefined.

pub(crate) mod base_segment;
pub(crate) mod memory;
pub(crate) mod newest_segment;
pub(crate) mod record;
pub(crate) mod recovery;
pub(crate) mod salvage;
pub(crate) mod segment;
pub(crate) mod store;
pub(crate) mod suspect_mark;
pub(crate) mod sync_times;
pub(crate) mod vote_file;
pub(crate) mod writer;

#[cfg(test)]
mod tests;
