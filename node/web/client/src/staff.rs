//! Staff users, tokens and the audit log.

use mpss_values::{AuditTimestamp, CorporateId, Input, PhoneNumber, Role, SpId, Timestamp, UserStatus, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::Secret;

/// A staff user's credentials.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignIn<'a> {
    /// The user name, in any case.
    #[schema(pattern = "^[A-Za-z0-9_-]{1,32}$", example = "mei")]
    pub name: String,
    /// The password.
    #[serde(borrow)]
    #[schema(value_type = String, format = Password, example = "correct horse battery")]
    pub password: Secret<'a>,
    /// A one-time code (RFC 6238) or a recovery code, each valid once. Empty if the user presents a client certificate.
    #[serde(borrow)]
    #[schema(value_type = String, format = Password, example = "081804")]
    pub code: Secret<'a>,
}

/// The roles and linked identities of a staff user.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "roles": ["service_1"] }))]
pub struct UserRoles {
    /// Any of operator, security, reviewer, service_1, service_2, finance, auditor, compliance, sp, corporate and
    /// national.
    pub roles: Vec<Input<Role>>,
    /// The SP that the user works for. Required for the role sp.
    pub sp_id: Option<Input<SpId>>,
    /// The corporate customer that the user administers. Required for the role corporate.
    pub corporate_id: Option<Input<CorporateId>>,
    /// The user's own phone number. The user cannot initiate or approve requests that concern it. Masked in responses.
    pub msisdn: Option<Input<PhoneNumber>>,
    /// The subject of the user's account at the company's OpenID Connect provider.
    pub company_account: Option<String>,
}

/// A request to create a script's token.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "roles": ["auditor"], "days": 90 }))]
pub struct TokenTerms {
    /// The token's roles. The caller must have each of them, except monitor, which needs operator, national or auditor.
    pub roles: Vec<Input<Role>>,
    /// Validity, 1 to 730 days.
    #[schema(minimum = 1, maximum = 730)]
    pub days: u16,
    /// Allowed source addresses or networks. Empty allows all.
    #[serde(default)]
    pub from: Vec<String>,
}

/// A request to configure a channel.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "days": 365, "from": ["10.44.9.0/24"] }))]
pub struct ChannelTerms {
    /// The daily limit of cash top-ups, in yuan. Setting it makes the channel a cash agent.
    pub daily_limit: Option<Input<Yuan>>,
    /// Validity of the channel's token, 1 to 730 days.
    #[schema(minimum = 1, maximum = 730)]
    pub days: u16,
    /// Allowed source addresses or networks. Empty allows all.
    #[serde(default)]
    pub from: Vec<String>,
}

/// A page of the audit log.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditPage {
    /// The audit records. Each is a JSON object, as the exact text that is hashed.
    pub lines: Vec<String>,
    /// Number of the last record read. Pass it as `after` to get the next page.
    pub upto: u64,
    /// Number of the newest record.
    pub newest: u64,
    /// `true` if this page skips lost records; otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

/// Completed changes from the audit log.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditChanges {
    /// The last change of each requested object that has one.
    pub latest: Vec<LastChange>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// For one object, the audit records of its last 50 changes, newest first. Each is a JSON object.
    pub lines: Vec<String>,
    /// Number of the last record that the node has indexed. Below `newest`, later changes are missing: ask again.
    pub upto: u64,
    /// Number of the newest record.
    pub newest: u64,
    /// `true` if lost records were skipped; otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

/// The last change of an object.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LastChange {
    /// The id or name of the object.
    pub object: String,
    /// The time of the change.
    pub at: AuditTimestamp,
    /// The name of the permission that the change required.
    pub action: String,
    /// The maker.
    pub actor: String,
    /// The checker, if the change needed one.
    pub checker: Option<String>,
}

/// A signed tree head of the audit log.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditCheckpoint {
    /// The checkpoint's sequence number, starting at 1.
    pub number: u64,
    /// The time at which the checkpoint was recorded.
    pub at: Timestamp,
    /// A signed note (c2sp.org/tlog-checkpoint), with the cosignatures of witnesses.
    pub note: String,
    /// The verifier keys of the note's signatures.
    pub keys: Vec<String>,
    /// The roots of the tree's perfect subtrees, largest first, in hex.
    pub edge: Vec<String>,
}

/// A staff user.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct UserInfo {
    /// The user name.
    pub name: String,
    /// The staff number (工号), which customers see instead of the name.
    #[schema(example = 1001)]
    pub staff_number: u32,
    /// Status of a staff user. The administrators of a closed or rejected corporate customer are suspended.
    pub status: UserStatus,
    /// The user's current roles.
    pub grant: UserRoles,
}

/// A page of users.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct UserPage {
    /// The users, ordered by name.
    pub users: Vec<UserInfo>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The token of a script or a channel.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Token {
    /// The token's name.
    pub name: String,
    /// False if the token has expired or was unused for 60 days, or if its owner is suspended.
    pub valid: bool,
    /// For a script, the staff user who owns the token. The initial monitoring token has none.
    pub maker: Option<String>,
    /// For a script, the token's roles.
    pub roles: Vec<Role>,
    /// For a channel, the daily limit of cash top-ups, in yuan.
    pub daily_limit: Option<Yuan>,
    /// Allowed source networks. Empty allows all.
    pub from: Vec<String>,
    /// The time at which the token expires.
    pub until: Timestamp,
    /// The time of the last use, accurate to an hour; initially the creation time.
    pub used_at: Timestamp,
}

/// A page of tokens.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct TokenPage {
    /// The tokens, ordered by name.
    pub tokens: Vec<Token>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}
