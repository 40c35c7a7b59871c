//! Configuration of a replica.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_domain::cold::ColdPolicy;
use mpss_domain::{ProvinceId, StateVersion, VersionRange};

use crate::errors::StartError;
use crate::member::Member;
use crate::scrub::ScrubOptions;
use crate::supported_versions::SupportedVersions;

/// Configuration of a replica.
#[derive(Debug, Clone)]
pub struct ReplicaOptions {
    /// Node id of this replica. It must not be reused after the replica's disk is lost.
    pub node: u64,
    /// The province that the replica's group serves.
    pub province: ProvinceId,
    /// Initial members of the group; empty for a replica that joins an existing group.
    pub initial_members: BTreeMap<u64, Member>,
    /// Heartbeat interval.
    pub heartbeat: Duration,
    /// Minimum election timeout.
    pub election_min: Duration,
    /// Maximum election timeout.
    pub election_max: Duration,
    /// Maximum number of commands in one log entry.
    pub batch_commands_max: usize,
    /// Maximum number of log entries in flight.
    pub entries_in_flight_max: usize,
    /// Maximum number of queued commands; further commands are refused as busy.
    pub queue_commands_max: usize,
    /// Timeout for committing a command, after which its outcome may be unknown.
    pub propose_timeout: Duration,
    /// Size of a log segment, in bytes.
    pub segment_bytes: u64,
    /// Free disk space below which new writes are rejected, in bytes.
    pub disk_reserve_bytes: u64,
    /// Log growth that triggers a snapshot, in bytes, subject to `snapshot_log_percent`.
    pub snapshot_log_bytes: u64,
    /// Log growth that the next snapshot waits for, in percent of the last snapshot's size.
    pub snapshot_log_percent: u64,
    /// Interval after which less growth than `snapshot_log_bytes` triggers a snapshot, subject to `snapshot_log_percent`.
    pub snapshot_interval: Duration,
    /// Number of log entries between digest comparisons.
    pub digest_interval_entries: u64,
    /// Newest state version that this replica executes and offers to its group, even if the binary supports newer ones.
    pub state_version_max: StateVersion,
    /// Cold policy that this replica activates as the leader; `None` keeps the group's policy.
    pub cold_policy: Option<ColdPolicy>,
    /// Age, in log time, at which journal files are archived.
    pub archive_after: Duration,
    /// Rate and frequency of the background scrub.
    pub scrub: ScrubOptions,
}

impl ReplicaOptions {
    /// Returns the state versions that a replica with these options executes.
    ///
    /// # Errors
    /// [`StartError::Foreign`] if there are none.
    pub(crate) fn supported_versions(&self) -> Result<SupportedVersions, StartError> {
        let executes = SupportedVersions::up_to(self.state_version_max);
        if executes.range.newest < executes.range.oldest {
            let supported = VersionRange::SUPPORTED;
            let reason =
                format!("state_version_max is {}, and the binary supports {supported}", self.state_version_max);
            return Err(StartError::Foreign(reason));
        }
        Ok(executes)
    }

    /// Returns default options, suitable for a local network.
    #[must_use]
    pub fn new(node: u64, province: ProvinceId, initial_members: BTreeMap<u64, Member>) -> Self {
        Self {
            node,
            province,
            initial_members,
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(400),
            election_max: Duration::from_millis(800),
            batch_commands_max: 1_024,
            entries_in_flight_max: 4,
            queue_commands_max: 16_384,
            propose_timeout: Duration::from_secs(5),
            segment_bytes: 64 << 20,
            disk_reserve_bytes: 64 << 20,
            snapshot_log_bytes: 256 << 20,
            snapshot_log_percent: 67,
            snapshot_interval: Duration::from_secs(3_600),
            digest_interval_entries: 1_000,
            state_version_max: StateVersion::CURRENT,
            cold_policy: None,
            archive_after: Duration::from_secs(396 * 86_400),
            scrub: ScrubOptions::default(),
        }
    }
}
