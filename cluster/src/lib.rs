//! Raft replication of one province's state: openraft behind [`Replica`].
//!
//! Start at [`Replica::propose`].
//!
//! ```text
//!  propose(command) ─▶ Proposer ─▶ one entry of many commands ─▶ log (synced on a quorum) ─▶ State::apply
//!        ▲                                                                                    │
//!        └────────────────────────────── Reply{outcome, index} ◀──────────────────────────────┤
//!                                                           journal store (sled) ◀── journal ─┘
//! ```
//!
//! This crate handles commands, outcomes and state opaquely; it contains no business rules.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod apply_observer;
pub mod backup;
mod bit_flip;
pub mod blobs;
mod bulk_file;
mod codec;
mod cold;
mod contact;
mod digests;
mod disk_space;
mod errors;
mod fatal;
mod file_scrubber;
mod framed_file;
mod group_clock;
mod identity;
mod incarnations;
pub mod inspect;
mod joint_config;
pub mod journal;
mod log;
mod machine;
mod maintenance;
mod member;
mod metadata_files;
mod network;
pub mod options;
mod peer_monitor;
mod pending_reply;
mod proposer;
mod raft_clock;
mod raft_runtime;
pub mod replica;
mod replica_status;
mod replica_tasks;
pub mod scrub;
mod settings;
mod snapshot;
mod status;
mod stored;
mod supported_versions;
mod suspect_log;
mod task_context;
mod types;
pub mod verify;
mod version_mark;
mod versions;

#[cfg(test)]
mod golden;

pub mod fuzz;

pub use apply_observer::{AppliedEntry, ApplyObserver};
pub use contact::{Contact, Readiness};
pub use disk_space::DiskSpace;
pub use errors::{MembershipError, ProposeError, ReadError, StartError};
pub use fatal::alarm_for;
pub use journal::JournalStore;
pub use journal::pages::JournalPage;
pub use journal::streams::{StreamPart, StreamStop};
pub use log::memory::LogSize;
pub use log::sync_times::SYNC_BUCKETS_MS;
pub use member::Member;
pub use options::ReplicaOptions;
pub use peer_monitor::slow_link_remedy;
pub use replica::Replica;
pub use replica_status::{ReplicaStatus, Role};
pub use snapshot::transfers::SnapshotProgress;
pub use versions::Versions;
