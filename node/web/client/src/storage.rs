//! The data on a node's disks: journal, scrub, losses and free space.

use std::fmt;

use mpss_values::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Formats a size in the largest binary unit that leaves at least two digits, rounded down: `12 MiB`.
#[must_use]
pub fn byte_size(bytes: u64) -> String {
    let units = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10_u32, "KiB")];
    let (shift, unit) = units.into_iter().find(|&(shift, _)| (bytes >> shift) >= 10).unwrap_or((0, "B"));
    format!("{} {unit}", bytes >> shift)
}

/// The condition of the data on one node's disks.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = Storage)]
pub struct StorageResponse {
    /// The replica's number.
    pub node: u64,
    /// Unaccepted losses, unrepaired damage, low disk space and a stale backup; at most 100 of each. Empty if the node
    /// is healthy.
    pub alarms: Vec<StorageAlarm>,
    /// The journal.
    pub journal: JournalInfo,
    /// The losses that the province's operators have accepted, including those that were recovered later.
    pub accepted_losses: Vec<AcceptedLossInfo>,
    /// Results of the scrub since the node started, for each kind of data.
    pub scrub: Vec<ScrubInfo>,
    /// Space on the volume of the data directory.
    pub disk: DiskInfo,
    /// The node's backup; null if `backup.dir` is not set.
    pub backup: Option<BackupInfo>,
    /// The newest sample of the node's health.
    pub health: crate::NodeHealth,
}

/// Progress of a node's backup since the node started.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupInfo {
    /// Time since the last complete copy, in seconds; null before the first.
    pub age_seconds: Option<u64>,
    /// Number of applied log entries that are not known to be in the backup.
    pub lag_entries: u64,
    /// Number of failed attempts.
    pub errors: u64,
    /// Log index of the newest snapshot that is durable in the backup because of a request; 0 if there is none.
    #[serde(default)]
    pub served_entry: u64,
}

/// A backup that has been requested.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = BackupRequested)]
pub struct BackupResponse {
    /// The backup's directory on the node.
    pub dir: String,
    /// The last applied log entry. The backup is complete when `backup.served_entry` of the node has reached it.
    pub entry: u64,
}

/// A condition of a node's disks that needs an operator.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct StorageAlarm {
    /// Cause of the alarm, such as `journal_loss`.
    pub code: String,
    /// What is affected, and the remedy.
    pub about: String,
}

/// The size of a replica's journal and what is missing from it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct JournalInfo {
    /// Size before compression, in bytes.
    pub bytes: u64,
    /// Bytes that are still to be repaired, copied or indexed. Excludes confirmed and accepted losses.
    pub missing_bytes: u64,
    /// Progress of that work, as a percentage of the size; 100 only if it is complete.
    pub percent: u64,
    /// Records that no responding replica has, in ascending order.
    pub losses: Vec<LossInfo>,
}

/// A range of the journal. Offsets are the same on every replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OffsetRange {
    /// Offset of the first byte.
    #[schema(example = 4096)]
    pub start: u64,
    /// Offset after the last byte.
    #[schema(example = 4310)]
    pub end: u64,
}

impl fmt::Display for OffsetRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.start, self.end)
    }
}

/// Consecutive journal records that no responding replica has.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LossInfo {
    /// The lost records.
    pub range: OffsetRange,
    /// Time of the intact record before them; null if there is none.
    pub after: Option<Timestamp>,
    /// Time of the intact record after them; null if there is none.
    pub before: Option<Timestamp>,
    /// Replicas that may still have the records. The loss is confirmed if this is empty.
    pub unanswered: Vec<u64>,
    /// Whether operators have accepted the loss.
    pub accepted: bool,
    /// Time at which the node first reported the loss since it started.
    pub since: Timestamp,
}

/// A loss that operators have accepted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AcceptedLossInfo {
    /// The lost records.
    pub range: OffsetRange,
    /// Time of the intact record before them; null if there was none.
    pub after: Option<Timestamp>,
    /// Time of the intact record after them; null if there was none.
    pub before: Option<Timestamp>,
    /// Time of the approval.
    pub accepted_at: Timestamp,
    /// The user who requested the acceptance.
    pub maker: String,
    /// The maker's reason.
    pub reason: String,
}

/// Results of the scrub for one kind of data.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ScrubInfo {
    /// The kind of data, such as `journal`.
    pub data: String,
    /// Number of completed passes.
    pub passes: u64,
    /// The newest scrub request that a completed pass has served.
    pub served_request: u64,
    /// Time at which the last pass ended; null before the first.
    pub finished_at: Option<Timestamp>,
    /// Bytes read by all passes, including the current one.
    pub bytes: u64,
    /// Number of repairs.
    pub repaired: u64,
    /// Damage that the last pass could not repair, other than lost journal records.
    pub unrepaired: Vec<String>,
}

/// Space on a volume.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DiskInfo {
    /// Free space, in bytes.
    pub free_bytes: u64,
    /// Free space below which the node refuses writes, in bytes.
    pub reserve_bytes: u64,
    /// Whether the node refuses writes for lack of space.
    pub low: bool,
}

/// A scrub that has been requested.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = Scrub)]
pub struct ScrubResponse {
    /// Number of the request. The scrub is complete when `served_request` has reached it for every kind of data.
    pub request: u64,
}

/// A request to accept the loss of journal records.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AcceptLosses, example = json!({ "ranges": [{ "start": 4096, "end": 4310 }], "reason": "no copy is left" }))]
pub struct AcceptLossesRequest {
    /// Confirmed losses, exactly as the node reports them.
    #[schema(min_items = 1, max_items = 500)]
    pub ranges: Vec<OffsetRange>,
    /// Why the records cannot be recovered.
    #[schema(max_length = 200, example = "no copy is left")]
    pub reason: String,
}

impl AcceptLossesRequest {
    /// The maximum number of ranges in one request.
    pub const RANGES_MAX: usize = 500;
}
