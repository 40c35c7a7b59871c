//! Types and requests for the blocklist (黑名单).

use mpss_values::{
    AccountId, BlocklistMode, BlocklistStatus, BlocklistTargetKind, Input, PhoneNumber, SpId, Timestamp, WorkOrderId,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// A new blocklist entry. It names exactly one party: a number, a person, a card or an SP.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BlocklistAddition, example = json!({ "msisdn": "18912345678", "mode": "both", "days": 180, "reason": "公安机关协查" }))]
pub struct AddBlocklistEntryRequest {
    /// A number of this province. The entry stays with the number, and also follows its subscriber to a new one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<Input<PhoneNumber>>,
    /// The customer code of a verified person. The entry applies to all the person's present and future numbers here.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^([0-9]{13}|[0-9]{24})$")]
    pub customer_code: Option<String>,
    /// The ID number of a person, who need not be a customer yet. Only its keyed digest is stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "11010519491231002X")]
    pub id_number: Option<String>,
    /// A bank account. The entry applies to its card, under every number that binds the card.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<Input<AccountId>>,
    /// An SP of this province.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<Input<SpId>>,
    /// `debit` stops money from leaving the party, `credit` stops money from reaching it, and `both` does both.
    /// `alert` stops nothing and opens a risk case. An SP's sales and payouts are credits.
    pub mode: Input<BlocklistMode>,
    /// Days from the approval to the expiry, 1 to 3650.
    #[schema(minimum = 1, maximum = 3650, example = 180)]
    pub days: u16,
    /// The reason. Customer service can read it, so do not include names. Long numbers in it are masked.
    #[schema(max_length = 200, example = "公安机关协查")]
    pub reason: String,
    /// The risk case that has led to the entry. Its history then shows the entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case_id: Option<Input<WorkOrderId>>,
}

/// The removal of a blocklist entry.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BlocklistRemoval)]
pub struct RemoveBlocklistEntryRequest {
    /// The reason for the removal.
    #[schema(max_length = 200, example = "协查已结束")]
    pub reason: String,
}

/// The approved addition or removal of an entry.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = BlocklistDecision)]
pub struct BlocklistDecisionResponse {
    /// When it took effect.
    pub at: Timestamp,
    /// The maker's reason.
    pub reason: String,
    /// The user who requested it.
    pub maker: String,
    /// The user who approved it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checker: Option<String>,
}

/// A blocklist entry.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = BlocklistEntry)]
pub struct BlocklistEntryResponse {
    /// The entry's number within the province.
    pub entry: u64,
    /// The kind of party.
    pub kind: BlocklistTargetKind,
    /// The listed number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<PhoneNumber>,
    /// The customer code of the listed person.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub customer_code: Option<String>,
    /// The reference of the listed ID number, as a search for that number returns it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id_reference: Option<String>,
    /// The bank account by which the card was listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<AccountId>,
    /// The last four digits of the listed card.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub card_last_four: Option<String>,
    /// The listed SP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
    /// The name of that SP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_name: Option<String>,
    /// What a blocklist entry prevents.
    pub mode: BlocklistMode,
    /// Status of a blocklist entry.
    pub status: BlocklistStatus,
    /// When the entry expires.
    pub expires_at: Timestamp,
    /// The risk case that has led to the entry. Present only for a caller who may read that case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case_id: Option<WorkOrderId>,
    /// The addition.
    pub added: BlocklistDecisionResponse,
    /// Whether the entry applies in all provinces. A province can remove it only during its notice period.
    pub national: bool,
    /// The end of a national entry's notice period, before which it stops no sales.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notice_ends_at: Option<Timestamp>,
    /// The removal, if the entry was removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<BlocklistDecisionResponse>,
}

/// A page of blocklist entries, oldest first.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = BlocklistPage)]
pub struct BlocklistResponse {
    /// The entries.
    pub entries: Vec<BlocklistEntryResponse>,
    /// The cursor of the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// Lists blocklist entries. The filters are `status`, `cursor`, `limit`, and one of `msisdn`, `customer_code`,
/// `account_id` and `sp_id`.
pub fn entries(filters: &[(&str, &str)]) -> Request<BlocklistResponse> {
    Request::at("GET", &["blocklist"]).query(filters)
}

/// Reads a blocklist entry.
pub fn entry(entry: &str) -> Request<BlocklistEntryResponse> {
    Request::at("GET", &["blocklist", entry])
}

/// Adds a blocklist entry. The addition awaits a checker.
pub fn add(body: &AddBlocklistEntryRequest) -> Request {
    Request::at("POST", &["blocklist"]).json(body)
}

/// Removes a blocklist entry. The removal awaits a checker.
pub fn remove(entry: &str, reason: &str) -> Request {
    Request::at("POST", &["blocklist", entry, "removal"])
        .json(RemoveBlocklistEntryRequest { reason: reason.to_owned() })
}
