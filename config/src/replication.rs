//! Replication inside the province.

use mpss_domain::StateVersion;
use serde::Deserialize;

use crate::check::number;
use crate::key::Key;

pub(crate) const KEYS: &[Key] = &[
    number("replication.heartbeat_ms", 5, 10_000, "ms"),
    number("replication.election_min_ms", 20, 60_000, "ms"),
    number("replication.election_max_ms", 20, 120_000, "ms"),
    number("replication.batch_commands_max", 1, 65_536, "commands"),
    number("replication.entries_in_flight_max", 1, 256, "entries"),
    number("replication.queue_commands_max", 1, 1_048_576, "commands"),
    number("replication.propose_timeout_ms", 50, 600_000, "ms"),
    number("replication.segment_bytes", 65_536, 4_294_967_296, "bytes"),
    number("replication.disk_reserve_bytes", 0, 1_099_511_627_776, "bytes"),
    number("replication.snapshot_log_bytes", 65_536, 1_099_511_627_776, "bytes"),
    number("replication.snapshot_log_percent", 0, 1_000, "percent"),
    number("replication.snapshot_interval_ms", 1_000, 604_800_000, "ms"),
    number("replication.digest_interval_entries", 1, 1_000_000_000, "entries"),
    number("replication.state_version_max", StateVersion::OLDEST.0 as u64, StateVersion::NEWEST.0 as u64, ""),
];

/// Replication.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicationSettings {
    /// Interval between the leader's heartbeats, in ms; less than half of `election_min_ms`.
    pub heartbeat_ms: u64,
    /// Minimum election timeout, in ms.
    pub election_min_ms: u64,
    /// Maximum election timeout, in ms.
    pub election_max_ms: u64,
    /// Maximum number of commands per log entry.
    pub batch_commands_max: usize,
    /// Maximum number of uncommitted log entries.
    pub entries_in_flight_max: usize,
    /// Maximum number of queued commands; further requests get 503 immediately.
    pub queue_commands_max: usize,
    /// Timeout for a command to be committed, in ms. After it, the outcome is unknown.
    pub propose_timeout_ms: u64,
    /// Size of a log segment, in bytes.
    pub segment_bytes: u64,
    /// Free disk space below which the node rejects new writes, in bytes.
    pub disk_reserve_bytes: u64,
    /// Log growth that triggers a snapshot, in bytes, subject to `snapshot_log_percent`.
    pub snapshot_log_bytes: u64,
    /// Log growth that the next snapshot waits for, in percent of the last snapshot's size.
    pub snapshot_log_percent: u64,
    /// Interval after which less growth than `snapshot_log_bytes` triggers a snapshot, in ms, subject to
    /// `snapshot_log_percent`.
    pub snapshot_interval_ms: u64,
    /// Number of log entries between comparisons of the replicas' state digests.
    pub digest_interval_entries: u64,
    /// The newest state version that this node supports; by default that of this release.
    pub state_version_max: u16,
}
