//! Types for real-name verification and persons.

use mpss_values::{Day, IdDocumentStatus, IdentitySource, Input, PhoneNumber, SpendingPeriod, Tier, Timestamp, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Request, Secret};

/// A name and a resident identity card (居民身份证) or, in person, a passport or a travel permit.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PersonDocument)]
pub struct PersonDocumentRequest<'a> {
    /// The name on the card: letters of any script, middle dots and spaces.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, min_length = 2, max_length = 50, pattern = r"^\s*\S.*\S\s*$", example = "张三")]
    pub full_name: Secret<'a>,
    /// The ID number (GB 11643-1999). Its date of birth and check digit are validated; its district is not.
    /// The number of a passport or a travel permit follows the holder's country or region, as in HKG:H12345678.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, example = "11010519491231002X")]
    pub id_number: Secret<'a>,
    /// The last day of the card's validity. Omit it for a card that does not expire (长期).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<Input<Day>>,
}

/// The real-name status of a customer.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PersonStatus)]
pub struct PersonStatusResponse {
    /// The customer code (客户识别编码). All verified numbers of a person have the same one.
    #[schema(example = "4400000000016")]
    pub customer_code: String,
    /// The real-name tier that applies: `anonymous` (Ⅰ), `basic` (Ⅱ) or `full` (Ⅲ).
    pub tier: Tier,
    /// The verified person; absent for a number that is not verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<PersonInfo>,
    /// The limit on spending from the balance; absent if the policy has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spending: Option<PersonSpendingInfo>,
    /// The number of outside sources that earn the tier `basic`.
    pub basic_sources: u8,
    /// The number of outside sources that earn the tier `full`. A check in person also earns it.
    pub full_sources: u8,
    /// Whether this province has an identity service for online checks.
    pub online_checks: bool,
    /// The number of online checks that may still fail today; 0 while they are locked. Only a number has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempts_left: Option<u8>,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// A verified person.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Person)]
pub struct PersonInfo {
    /// The last character of the name; only stars if this node cannot decrypt it.
    #[schema(example = "**三")]
    pub name_masked: String,
    /// The first three digits of the ID number; only stars if this node cannot decrypt it.
    #[schema(example = "110***************")]
    pub id_number_masked: String,
    /// The last day of the document's validity; absent if it does not expire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<Day>,
    /// `valid`, `expired` (the tier is kept) or `lapsed` (the tier `anonymous` applies until a renewal).
    pub document_status: IdDocumentStatus,
    /// The first day on which the expired document lowers the tier; absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lapses_on: Option<Day>,
    /// The recorded checks.
    pub checks: Vec<PersonCheckInfo>,
    /// The person's numbers in this province; at most 20. A subscriber gets the others masked.
    pub numbers: Vec<PhoneNumber>,
    /// The time at which the name and the ID number will be erased; absent while an account is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erased_at: Option<Timestamp>,
}

/// The latest confirmation of an identity by one source.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PersonCheck)]
pub struct PersonCheckInfo {
    /// Source that has confirmed an identity.
    pub source: IdentitySource,
    /// The time of the check.
    pub at: Timestamp,
}

/// The limit on spending from the balance, summed over a person's numbers in the province.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PersonSpending)]
pub struct PersonSpendingInfo {
    /// `total`, or `year` for the calendar year.
    pub period: SpendingPeriod,
    /// The limit, in yuan.
    pub limit: Yuan,
    /// The spending that counts against it, in yuan. A reversal lowers it; a refund does not.
    pub used: Yuan,
    /// The amount that can still be spent, in yuan.
    pub remaining: Yuan,
    /// Whether the tier may send transfers.
    pub transfers_allowed: bool,
}

/// A search for a person by ID number.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PersonSearch)]
pub struct PersonSearchRequest<'a> {
    /// The ID number (GB 11643-1999), or that of a passport or a travel permit, as in HKG:H12345678.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, example = "11010519491231002X")]
    pub id_number: Secret<'a>,
}

/// What this province has about an ID number.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PersonSearchResult)]
pub struct PersonSearchResponse {
    /// The name of the ID number in approval requests, blocklist entries and the audit log.
    pub id_reference: String,
    /// The customer code; absent unless the person is verified here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub customer_code: Option<String>,
    /// The numbers of the person's blocklist entries, active or not.
    pub blocklist_entries: Vec<u64>,
}

/// A request for access to a person's name and ID number.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = IdentityAccess)]
pub struct IdentityAccessRequest {
    /// The purpose, for the checker and the audit log.
    #[schema(min_length = 1, max_length = 200, example = "填写可疑交易报告")]
    pub reason: String,
}

/// A person's name and ID number, unmasked.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = FullIdentity)]
pub struct FullIdentityResponse {
    /// The name on the card.
    #[schema(example = "张三")]
    pub full_name: String,
    /// The ID number.
    #[schema(example = "11010519491231002X")]
    pub id_number: String,
}

impl std::fmt::Debug for FullIdentityResponse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FullIdentityResponse").finish_non_exhaustive()
    }
}

/// Requests access to a person's name and ID number, as a compliance officer.
pub fn request_identity_access(customer_code: &str, reason: &str) -> Request {
    Request::at("POST", &["persons", customer_code, "identity-access"])
        .json(IdentityAccessRequest { reason: reason.to_owned() })
}

/// Gets a person's name and ID number, once that access is approved.
pub fn full_identity(customer_code: &str) -> Request<FullIdentityResponse> {
    Request::at("GET", &["persons", customer_code, "identity"])
}

/// Gets the real-name status of a number.
pub fn identity(msisdn: &str) -> Request<PersonStatusResponse> {
    Request::at("GET", &["subscribers", msisdn, "identity"])
}

/// Gets the person with a customer code, as staff.
pub fn person(customer_code: &str) -> Request<PersonStatusResponse> {
    Request::at("GET", &["persons", customer_code])
}

fn post(msisdn: &str, action: &str) -> Request {
    Request::at("POST", &["subscribers", msisdn, action])
}

/// Verifies the subscriber's own identity online.
pub fn verify_identity(msisdn: &str, body: &PersonDocumentRequest<'_>) -> Request {
    post(msisdn, "identity-verifications").json(body)
}

/// Requests the record of a document that was shown at a service outlet, as staff.
pub fn verify_in_person(msisdn: &str, body: &PersonDocumentRequest<'_>) -> Request {
    post(msisdn, "in-person-verifications").json(body)
}
