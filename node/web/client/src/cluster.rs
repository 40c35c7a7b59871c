//! Members and certificates of a Raft group.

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
    #[serde(borrow)]
    #[schema(value_type = String, example = "add_learner")]
    pub change: Str<'a>,
    /// The replica's number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = 4)]
    pub node: Option<u64>,
    /// Raft address: `host:port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "10.44.0.4:8082")]
    pub raft_address: Option<Str<'a>>,
    /// Base URL of its public API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = "uri", example = "http://10.44.0.4:8080")]
    pub http_url: Option<Str<'a>>,
    /// The complete set of voters. Each must already be a member of the group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = json!([1, 2, 4]))]
    pub voters: Option<Vec<u64>>,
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
