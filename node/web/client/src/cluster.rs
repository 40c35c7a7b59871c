//! Members and certificates of a Raft group.

use std::collections::BTreeMap;

use mpss_values::{DrainStatus, HealthStatus, Input, MembershipChange, ProvinceId, ReplicaCondition, ReplicaRole};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::Str;

/// A change of the Raft group. Each change names the desired state, so retrying is safe.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ChangeMembers, example = json!({ "change": "transfer_leadership", "node": 2 }))]
pub struct MembersRequest<'a> {
    /// `add_learner` (with node, raft_address, http_url), `change_voters` (with voters),
    /// or, each with node, `remove_learner`, `transfer_leadership`, `drain` or `undrain`.
    pub change: Input<MembershipChange>,
    /// The replica's number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = 4)]
    pub node: Option<u64>,
    /// Raft address: `host:port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "10.44.0.4:8082")]
    #[serde(borrow)]
    pub raft_address: Option<Str<'a>>,
    /// Base URL of its public API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = "uri", example = "http://10.44.0.4:8080")]
    pub http_url: Option<Str<'a>>,
    /// The complete set of voters. Each must already be a member of the group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = json!([1, 2, 4]))]
    pub voters: Option<Vec<u64>>,
    /// For `change_voters`: the voters that the caller has read. The change is refused if another has changed them since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = json!([1, 2, 3]))]
    pub previous_voters: Option<Vec<u64>>,
}

/// A request to install a certificate chain issued by the root CA.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct InstallCa {
    /// The chain in PEM, as written by `mpss ca`.
    #[schema(example = "-----BEGIN CERTIFICATE-----")]
    pub chain: String,
    /// The private key of the province's CA, if the chain is for a new key.
    #[schema(format = Password)]
    pub key: Option<String>,
}

/// Omits the private key.
impl std::fmt::Debug for InstallCa {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("InstallCa").field("chain", &self.chain).finish_non_exhaustive()
    }
}

/// The province's Raft group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Cluster)]
pub struct ClusterResponse {
    /// The province.
    pub province: ProvinceId,
    /// The province's name in English.
    #[schema(example = "Guangdong")]
    pub name: String,
    /// The province's name in Chinese.
    #[schema(example = "广东")]
    pub name_zh: String,
    /// The reporting replica. Only the leader knows the progress of the others.
    pub reported_by: u64,
    /// A replica number that has never been used, for a new replica.
    pub unused_number: u64,
    /// Number of the leader; null while there is none.
    pub leader: Option<u64>,
    /// Raft term.
    pub term: u64,
    /// The active state version at the reporting replica, which selects the business rules.
    #[schema(example = 2)]
    pub state_version: u16,
    /// Every replica of the group.
    pub replicas: Vec<ReplicaInfo>,
    /// Other provinces that this node is connected to, and the national platform (`00`).
    pub provinces: Vec<ConnectedProvince>,
    /// The log positions of the reporting replica.
    pub log: LogInfo,
    /// Number of requests in flight at the reporting node.
    pub requests_in_flight: usize,
    /// Fingerprints of the secrets that all nodes of a province share, by setting. A difference between two nodes is a
    /// misconfiguration.
    #[schema(example = json!({ "password.peppers.1": "5f3c09a1" }))]
    pub secrets: BTreeMap<String, String>,
    /// Whether the province is closed after a restore.
    pub closed: bool,
    /// Whether payouts are held after a restore.
    pub payouts_held: bool,
    /// Number of SPs with the alarm `webhook_failing`.
    pub sps_with_failing_webhooks: usize,
    /// Checks of the reporting node; null unless the request has `node`.
    pub checks: Option<NodeChecks>,
}

/// Log positions of a replica.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ClusterLog)]
pub struct LogInfo {
    /// Oldest log entry it still has.
    pub first: u64,
    /// Last log entry it has.
    pub last: u64,
    /// Last log entry known to be on a quorum.
    pub committed: u64,
    /// Last log entry applied.
    pub applied: u64,
    /// Last log entry in its newest snapshot.
    pub snapshot: u64,
}

/// A replica of the group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ClusterReplica)]
pub struct ReplicaInfo {
    /// The replica's number.
    pub node: u64,
    /// `leader`, `follower`, `candidate`, `learner`, `stopped`, or `voter` if the role is unknown.
    pub role: ReplicaRole,
    /// Whether it is a voter.
    pub votes: bool,
    /// Raft address: `host:port`.
    pub raft_address: String,
    /// Base URL of its public API.
    pub http_url: String,
    /// The last log index that the replica is known to have; null if unknown.
    pub replicated: Option<u64>,
    /// The number of log entries that the replica is behind; null if unknown.
    pub lag: Option<u64>,
    /// `up_to_date`, `behind`, `unreachable` (no contact with the leader for several election timeouts) or `unknown`.
    pub health: ReplicaCondition,
    /// Time since the leader's last contact with the replica, in ms; null if unknown.
    #[schema(example = 40)]
    pub silent_ms: Option<u64>,
    /// The snapshot that the leader is sending to the replica; null if there is none.
    pub snapshot: Option<SnapshotTransfer>,
    /// The oldest state version that the replica's binary supports; null if unknown.
    #[schema(example = 1)]
    pub oldest_state_version: Option<u16>,
    /// The newest state version that the replica's binary supports. The group upgrades to the newest that all replicas
    /// support.
    #[schema(example = 2)]
    pub newest_state_version: Option<u16>,
}

/// Progress of a snapshot that is being sent to a replica. The replica loads it after it has received all of it.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
#[schema(as = ClusterSnapshotTransfer)]
pub struct SnapshotTransfer {
    /// Size of the snapshot, in bytes.
    pub total_bytes: u64,
    /// Number of bytes that the replica has received.
    pub received_bytes: u64,
    /// Number of bytes that the replica has loaded into memory.
    pub loaded_bytes: u64,
}

/// A province that this node is configured to exchange purchases with.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ConnectedProvince)]
pub struct ConnectedProvince {
    /// The province.
    pub province: ProvinceId,
}

/// Readiness and state of one node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NodeChecks {
    /// Why `/readyz` fails; null if the node is ready.
    pub not_ready: Option<String>,
    /// `grace` while a draining node still serves clients, and then `complete`; null if it is not draining.
    pub drain: Option<DrainStatus>,
    /// Whether the debits of its ledger equal the credits.
    pub balanced: bool,
    /// The log position of the ledger and the digest.
    pub log_index: u64,
    /// Digest of the state, as in the trial balance.
    pub digest: String,
}

/// The result of a successful health check.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Health)]
pub struct HealthResponse {
    /// `ok` for the liveness check, `ready` for the readiness check.
    pub status: HealthStatus,
    /// Raft role of the node's replica.
    pub role: ReplicaRole,
}

/// The certificates and key versions of one node. Contains no secrets.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NodeKeys {
    /// The node's certificate, the province's CA, the root CA, the revocation list and certificates from other CAs, in
    /// PEM. Empty without TLS.
    pub certificates: String,
    /// Key versions by key name. For `bank:NAME`, 1 is its `inbound_key` and 2 its `other_inbound_key`.
    pub keys: BTreeMap<String, KeyVersions>,
}

/// The stored passwords that need each version of `password.peppers`. An unused version is absent.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PepperUse {
    /// Number of subscribers by the version of their payment password.
    pub subscribers: BTreeMap<String, u64>,
    /// Number of staff users by the version that encrypts their password and authenticator.
    pub users: BTreeMap<String, u64>,
}

/// The versions of one key.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct KeyVersions {
    /// The active version, which signs or encrypts.
    pub in_use: String,
    /// Key fingerprints by version.
    pub versions: BTreeMap<String, String>,
}
