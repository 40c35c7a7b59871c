//! A sample of a node's health. It feeds the conditions of alarms, the metrics, `GET /v1/storage` and the topology.
//!
//! Replicas send it to each other, so a field that is added after a release needs `#[serde(default)]`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The health of one node, sampled every two seconds. Times are in ms since the Unix epoch.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct NodeHealth {
    /// The node's province.
    pub province: String,
    /// The node's number.
    pub node: u64,
    /// The node's site, from the setting `node.site`.
    pub site: String,
    /// Time at which the node was drained; null unless it is draining.
    pub draining_since_ms: Option<u64>,
    /// Version of the binary.
    pub build_version: String,
    /// Time at which the node started.
    pub started_at_ms: u64,
    /// Time of this sample.
    pub sampled_at_ms: u64,
    /// Whether the node is a voter or a learner of a group.
    pub is_member: bool,
    /// Whether it is the leader and in contact with a quorum.
    pub is_leader: bool,
    /// Whether it is such a leader or in contact with the leader.
    pub has_leader: bool,
    /// Offset of the machine's clock from the group's, in ms; negative if it is behind.
    pub clock_ahead_ms: i64,
    /// Age of the newest snapshot, in ms; null if the node has taken none since it started.
    pub snapshot_age_ms: Option<u64>,
    /// The volume of the data directory.
    pub disk: DiskHealth,
    /// The memory of the process; null if it cannot be measured.
    pub memory: Option<MemoryHealth>,
    /// The node's backup; null if `backup.dir` is not set.
    pub backup: Option<BackupHealth>,
    /// Whether any replica is known to have a backup.
    pub group_has_backup: bool,
    /// All replicas, including this one.
    pub replicas: Vec<ReplicaHealth>,
    /// The certificates in use.
    pub certificates: Vec<CertificateHealth>,
    /// The outbox, by kind of effect.
    pub queues: Vec<QueueHealth>,
    /// The configured external systems.
    pub links: Vec<LinkHealth>,
    /// The connected provinces.
    pub provinces: Vec<LinkHealth>,
    /// Number of API requests in the last 20 s.
    pub requests: u64,
    /// Number of those that were rejected because of overload.
    pub requests_shed: u64,
    /// The delivery of SMS.
    pub sms: SmsHealth,
    /// The supervision tree, by branch and name.
    pub tasks: Vec<TaskHealth>,
}

/// The SMS that were delivered or have failed in the last ten minutes. An SMSC without receipts reports neither.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SmsHealth {
    /// Number of SMS that were delivered.
    pub delivered: u64,
    /// Number of SMS that the SMSC has refused, or reported as failed.
    pub failed: u64,
    /// The SMSC's reason for the latest failure; null if there is no recent one.
    pub reason: Option<String>,
}

/// The tasks of a node that have one name.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct TaskHealth {
    /// `node`, `replica`, `leader`, or `requests` for tasks that serve one connection, request or step.
    pub branch: String,
    /// The name, such as `log writer`.
    pub name: String,
    /// Whether a failure stops the node. Other tasks are restarted, except those of `requests`.
    pub is_essential: bool,
    /// Number of tasks that are running.
    pub running: u64,
    /// Number of failures since the node started.
    pub failures: u64,
    /// Time of the last failure; null if there was none.
    pub last_failure_ms: Option<u64>,
}

/// Space and speed of a volume.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DiskHealth {
    /// Free space, in bytes.
    pub free_bytes: u64,
    /// Size, in bytes; null if unknown.
    pub total_bytes: Option<u64>,
    /// Hours until only the reserve is left, by the trend of up to six hours; null if the volume is not filling, and in
    /// the node's first hour.
    pub hours_until_full: Option<u64>,
    /// Upper bound of the 99th percentile of the log's syncs in the last minute, in ms; null if there were none.
    pub sync_p99_ms: Option<u64>,
}

/// The memory of a node's process.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct MemoryHealth {
    /// Resident memory, in bytes.
    pub resident_bytes: u64,
    /// Estimated resident memory at the end of the next snapshot, in bytes; at least `resident_bytes`.
    pub peak_bytes: u64,
    /// The cgroup's limit, or what the machine has left for the process if that is less, in bytes.
    pub limit_bytes: u64,
}

/// Progress of a backup.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupHealth {
    /// Time since the last complete copy, in ms; null before the first.
    pub age_ms: Option<u64>,
    /// Number of applied log entries that are not known to be in the backup.
    pub lag_entries: u64,
    /// Number of failed attempts since the node started.
    pub errors: u64,
    /// Whether attempts keep failing, or the backup has damage that cannot be repaired.
    pub is_failing: bool,
}

/// One replica, as the sampling node sees it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ReplicaHealth {
    /// The replica's number.
    pub node: u64,
    /// Whether it is a voter.
    pub votes: bool,
    /// Whether it responds; null on a follower.
    pub is_reachable: Option<bool>,
    /// Whether it has stopped responding to replication or to the exchange of alarms. A follower knows this too.
    pub is_silent: bool,
    /// Time since which `is_silent` has had this value.
    pub since_ms: u64,
    /// Number of committed entries that it lacks; null except on the leader.
    pub lag_entries: Option<u64>,
    /// Age of the oldest of those, in ms, up to an hour.
    pub lag_ms: Option<u64>,
    /// The newest state version that its binary supports; null if unknown.
    #[schema(maximum = 65535)]
    pub newest_state_version: Option<u16>,
}

/// A certificate in use.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct CertificateHealth {
    /// `node`, `province`, `root`, `server`, or the name of a partner.
    pub name: String,
    /// Time from which it is valid.
    pub valid_from_ms: u64,
    /// Time at which it expires.
    pub expires_at_ms: u64,
    /// Whole days until then; negative afterwards.
    pub days_left: i64,
}

/// The effects of one kind in the outbox.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct QueueHealth {
    /// The kind, such as `sms`.
    pub name: String,
    /// Number of effects.
    pub count: u64,
    /// Time for which the oldest has been due, in ms; null if none is due.
    pub oldest_age_ms: Option<u64>,
}

/// The link to an external system or another province.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LinkHealth {
    /// `bank`, `bank_NAME`, `smsc`, `ismp`, `ocs`, `upp`, `recharge`, or the code of a province.
    pub name: String,
    /// Whether it works; null if this node has not used it. Followers are connected only to banks and the OCS.
    pub is_up: Option<bool>,
    /// Time since which it has been in this state.
    pub since_ms: u64,
    /// Number of calls to a payment rail in the last five minutes.
    pub calls: u64,
    /// Number of those that got no response.
    pub unanswered: u64,
}
