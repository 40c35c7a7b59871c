//! SPs (service providers), their applications and their signing keys.

use mpss_values::{
    AdmissionStatus, Day, DocumentKind, Input, KeyAlgorithm, OrderId, ProvinceId, RiskGrade, SpApplicationId, SpId,
    SpKeyId, SpKeyStatus, SpStatus, Text, Timestamp, WebhookAttemptResult, WebhookEvent,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::{Secret, Str};

/// A request to admit an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AdmitSp)]
pub struct AdmitSpRequest<'a> {
    /// Name of the SP.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "Pearl River Lottery")]
    pub name: Str<'a>,
    /// URL of the SP's delivery webhook.
    #[serde(borrow)]
    #[schema(value_type = String, format = "uri", example = "https://sp.example/webhooks")]
    pub webhook_url: Str<'a>,
}

/// A request to set a signing key.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetSpKey, example = json!({
    "key_id": "2026-a", "algorithm": "ed25519",
    "public_key": "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb"
}))]
pub struct SetKeyRequest<'a> {
    /// The key's id: 1 to 32 letters, digits, `.`, `-` or `_`. An SP cannot reuse an id.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 32, pattern = "^[A-Za-z0-9._-]{1,32}$", example = "2026-a")]
    pub key_id: Str<'a>,
    /// `ed25519`, `sm2-sm3` or `hmac-sha256` (HTTP Message Signatures), or `isag-md5` (the header of the ISAG).
    pub algorithm: Input<KeyAlgorithm>,
    /// For `ed25519` and `sm2-sm3`, the public key in hex: 32 bytes, or a compressed or uncompressed SM2 point.
    #[serde(default, borrow, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb")]
    pub public_key: Option<Str<'a>>,
    /// For `hmac-sha256`, 16 to 64 bytes in hex. For `isag-md5`, 22 to 64 random characters. Never returned.
    #[serde(default, borrow, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password)]
    pub secret: Option<Secret<'a>>,
    /// The start of validity (RFC 3339). Defaults to now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_from: Option<Input<Timestamp>>,
    /// The end of validity (RFC 3339), exclusive. If absent, the key is valid until revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<Input<Timestamp>>,
}

/// The keys of an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpKeys)]
pub struct SpKeysResponse {
    /// Keys in order of their ids; revoked ones until they are pruned.
    pub keys: Vec<SpKeyInfo>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A signing key, without secret material.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpKey)]
pub struct SpKeyInfo {
    /// Id of the key.
    pub key_id: SpKeyId,
    /// The `keyid` of signatures by this key: SP and key.
    #[schema(example = "S20260101120000000-44-00001/2026-a")]
    pub signature_key_id: String,
    /// Signature algorithm.
    pub algorithm: KeyAlgorithm,
    /// Public key in hex; absent for a shared secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_key: Option<String>,
    /// `waiting` (not yet valid), `valid`, `expired` or `revoked`.
    pub status: SpKeyStatus,
    /// Start of validity.
    pub valid_from: Timestamp,
    /// End of validity, exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<Timestamp>,
    /// When the key was set.
    pub set_at: Timestamp,
    /// When it was revoked before its expiry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revoked_at: Option<Timestamp>,
}

/// A page of applications.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpApplicationPage)]
pub struct ApplicationListResponse {
    /// Applications, oldest first.
    pub applications: Vec<ApplicationResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// An SP's application for admission.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpApplication)]
pub struct ApplicationResponse {
    /// Id of the application, which contains its province.
    pub application_id: SpApplicationId,
    /// Status of an SP's application.
    pub status: AdmissionStatus,
    /// The SP, once it is admitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
    /// Risk grade, once it is admitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_grade: Option<RiskGrade>,
    /// The reviewer's reason for rejecting it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rejected_because: Option<String>,
    /// The reviewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reviewed_by: Option<String>,
    /// The SP's name.
    pub name: String,
    /// URL of the SP's delivery webhook.
    pub webhook_url: String,
    /// Name of the contact person.
    pub contact_name: String,
    /// Phone number of the contact person.
    pub contact_phone: String,
    /// The applicant's business.
    pub profile: crate::compliance::merchants::SpProfile,
    /// Supporting documents.
    pub documents: Vec<SpDocument>,
    /// Bank of the settlement account.
    pub settlement_bank: String,
    /// Last four digits of the settlement account.
    #[schema(example = "1234")]
    pub settlement_account_last_four: String,
    /// The full account number; only for a user who may decide the application now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settlement_account: Option<String>,
    /// Staff user who entered the application.
    pub entered_by: String,
    /// Time of the application.
    pub at: Timestamp,
    /// Province of the application.
    pub province: ProvinceId,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A document of an SP or a corporate customer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpDocument)]
pub struct SpDocument {
    /// Kind of an SP's document.
    pub kind: Input<DocumentKind>,
    /// Document number.
    #[schema(value_type = String, max_length = 64, example = "91440000123456789X")]
    pub number: Text,
    /// File name.
    #[schema(value_type = String, max_length = 100, example = "licence-2026.pdf")]
    pub file: Text,
    /// SHA-256 of its file, in hex. Upload an SP's file first, with `POST /v1/sp-documents/scans`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, pattern = "^[0-9a-f]{64}$")]
    pub sha256: Option<Text>,
    /// Expiry date: the last valid day, in China.
    pub valid_until: Input<Day>,
}

/// The uploaded file of a document.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpDocumentScan)]
pub struct ScanResponse {
    /// The file name, whose extension matches the contents.
    #[schema(example = "licence-2026.pdf")]
    pub file: String,
    /// SHA-256 of the file, in hex.
    pub sha256: String,
}

/// An SP's pending webhooks and recent attempts.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WebhookLog)]
pub struct WebhookLogResponse {
    /// A page of the webhooks that the SP has not answered, oldest first.
    pub pending: Vec<PendingWebhook>,
    /// Number of webhooks that the SP has not answered, from this page on.
    pub pending_count: u64,
    /// Whether the outbox has more than 100 000 rows from this page on. `pending` and `pending_count` then cover only
    /// the oldest 100 000, so a page can be empty without being the last.
    pub pending_incomplete: bool,
    /// The `cursor` of the next page of `pending`; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Recent attempts, newest first.
    pub attempts: Vec<WebhookAttemptInfo>,
    /// The time from which the next manual retry is possible; absent if it is possible now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_allowed_at: Option<Timestamp>,
}

/// A webhook that the SP has not answered.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PendingWebhook {
    /// The id that the SP receives.
    #[schema(example = "44-1234")]
    pub webhook_id: String,
    /// What a webhook asks of an SP.
    pub event: WebhookEvent,
    /// The order that the webhook is about.
    pub order_id: OrderId,
    /// The time at which the webhook was queued.
    pub created_at: Timestamp,
    /// The last attempt; absent if none has failed under the current leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<WebhookAttemptInfo>,
    /// The earliest time of the next attempt; absent if the webhook is due or in flight.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_attempt_at: Option<Timestamp>,
}

/// One attempt to deliver a webhook.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WebhookAttempt)]
pub struct WebhookAttemptInfo {
    /// The id that the SP receives.
    #[schema(example = "44-1234")]
    pub webhook_id: String,
    /// What a webhook asks of an SP.
    pub event: WebhookEvent,
    /// The order that the webhook is about.
    pub order_id: OrderId,
    /// Position among the webhook's attempts under the current leader, from 1.
    pub attempt: u32,
    /// The time at which the attempt ended.
    pub at: Timestamp,
    /// The SP's answer, `accepted` or `refused`, or the failure: `no_result` (the response omits the order),
    /// `http_error`, `invalid_response`, `timed_out` or `connection_failed` (DNS, TCP or TLS).
    pub result: WebhookAttemptResult,
    /// The HTTP status, unless it was 2xx or there was no response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http_status: Option<u16>,
}

/// The result of a manual retry of webhooks.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WebhookRetry)]
pub struct WebhookRetryResponse {
    /// False if no pending webhook has failed, or the last retry was less than 10 seconds ago.
    pub started: bool,
}

/// An SP.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Sp)]
pub struct SpResponse {
    /// The SP's id, which names the province that admitted it.
    pub sp_id: SpId,
    /// The SP's name.
    pub name: String,
    /// The URL that delivery webhooks are posted to.
    pub webhook_url: String,
    /// Status of an SP.
    pub status: SpStatus,
    /// The risk grade, if the SP was admitted by application.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_grade: Option<RiskGrade>,
    /// The province that admitted it.
    pub province: ProvinceId,
    /// When the SP was admitted.
    pub admitted_at: Timestamp,
    /// The log index at which this was read.
    pub log_index: u64,
}

/// A page of SPs.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = SpPage)]
pub struct SpPage {
    /// The SPs, ordered by id.
    pub sps: Vec<SpResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// The log index at which this was read.
    pub log_index: u64,
}
