//! Types and endpoints of the policy file.

use mpss_values::{Input, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// The active policy of a province, with its past and its future.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileResponse {
    /// The active version. Payments and rejections name it.
    pub version: u32,
    /// All keys as commented TOML. The table `accounting` needs the permission `accounting.read`.
    pub file: String,
    /// The last 256 activations, newest first. Version 1 is the default, and has none.
    pub history: Vec<PolicyFileActivation>,
    /// The approved changes that are not active yet, earliest first.
    pub scheduled: Vec<PolicyFileScheduled>,
    /// The last scheduled or published change that was dropped, because it contradicted the values at its time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = PolicyFileScheduled, required = false)]
    pub dropped: Option<PolicyFileScheduled>,
}

/// The activation of a version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileActivation {
    /// The version.
    pub version: u32,
    /// The time from which it applied.
    pub active_from: Timestamp,
    /// Whether the national platform has published it.
    pub national: bool,
}

/// An approved change with its time.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileScheduled {
    /// The number by which it can be cancelled.
    pub number: u64,
    /// The time from which it applies.
    pub active_from: Timestamp,
    /// Whether the national platform has published it.
    pub national: bool,
    /// Whether it is a publication. The province can decline it by cancelling the change.
    pub declinable: bool,
    /// Its keys that differ from the active values.
    pub changes: Vec<PolicyFileChange>,
}

/// A key whose value changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileChange {
    /// The key.
    #[schema(example = "accounts.limits.bank.full.daily")]
    pub key: String,
    /// The active value, as TOML.
    pub before: String,
    /// The new value, as TOML.
    pub after: String,
}

/// A policy file. The keys that it omits keep their values.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyFileRequest {
    /// The file, as TOML.
    #[schema(example = "awards.tax_ppm = 150_000")]
    pub file: String,
    /// The time from which the values apply, within 366 days. It replaces the file's `active_from`. Without either, or
    /// if the time has passed, they apply from the approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub active_from: Option<Input<Timestamp>>,
}

/// An error in a policy file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileError {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The key and its problem.
    pub message: String,
    /// The same in Chinese.
    pub message_zh: String,
}

impl std::fmt::Display for PolicyFileError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}: {}", self.line, self.column, self.message)
    }
}

/// The result of checking a file against the active policy.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyFileCheck {
    /// The active version.
    pub version: u32,
    /// Whether a key that the file changes has changed since the file's `version`, so that it cannot be applied.
    pub outdated: bool,
    /// The errors, in the order of the file; at most 1 000.
    pub errors: Vec<PolicyFileError>,
    /// The keys that the file would change; empty if it has an error.
    pub changes: Vec<PolicyFileChange>,
}

/// The cancellation of a scheduled change.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyFileCancellation {
    /// The number of the scheduled change, 1 to 2147483647.
    #[schema(minimum = 1, maximum = 2147483647_u64, example = 1)]
    pub number: u32,
}

/// Reads the active policy.
pub fn policy_file() -> Request<PolicyFileResponse> {
    Request::at("GET", &["policy-file"])
}

/// Checks a file against the active policy, and changes nothing.
pub fn check_policy_file(body: &PolicyFileRequest) -> Request<PolicyFileCheck> {
    Request::at("POST", &["policy-file", "checks"]).json(body)
}

/// Applies a file to this province. The request awaits a checker.
pub fn apply_policy_file(body: &PolicyFileRequest) -> Request {
    Request::at("POST", &["policy-file", "changes"]).json(body)
}

/// Publishes a file from the national platform to all provinces. The request awaits a checker.
pub fn publish_policy_file(body: &PolicyFileRequest) -> Request {
    Request::at("POST", &["policy-file", "publications"]).json(body)
}

/// Cancels a scheduled change. The request awaits a checker.
pub fn cancel_policy_change(number: u32) -> Request {
    Request::at("POST", &["policy-file", "cancellations"]).json(PolicyFileCancellation { number })
}
