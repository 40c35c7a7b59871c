//! Types and requests for corporate customers (集团客户) and their direct-debit mandates (托收协议).

use mpss_values::{CorporateId, CorporateKind, CorporateStatus, Input, MandateStatus, PhoneNumber, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Request, Secret, SpDocument};

/// An organization that applies for corporate pay.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AdmitCorporateCustomer)]
pub struct CorporateAdmissionRequest<'a> {
    /// Registered name. The bank account must be held under this name.
    #[schema(max_length = 50, example = "广州珠江物流有限公司")]
    pub name: String,
    /// Kind of corporate customer.
    pub kind: Input<CorporateKind>,
    /// Unified social credit code (GB 32100), with its check character.
    #[schema(pattern = "^[0-9A-HJ-NP-RTUW-Y]{2}[0-9]{6}[0-9A-HJ-NP-RTUW-Y]{10}$", example = "91440101MA5900001Y")]
    pub credit_code: String,
    /// The mobile number that receives the customer's SMS.
    pub contact_msisdn: Input<PhoneNumber>,
    /// At most one document of each kind. A business licence is required; a government body or an institution submits
    /// its registration certificate as one.
    #[schema(max_items = 20)]
    pub documents: Vec<SpDocument>,
    /// The direct-debit mandate.
    #[serde(borrow)]
    pub mandate: CorporateMandateRequest<'a>,
}

/// A direct-debit mandate that the bank is asked to confirm.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetCorporateMandate)]
pub struct CorporateMandateRequest<'a> {
    /// The bank that keeps the account.
    #[schema(max_length = 64, example = "中国工商银行广州分行")]
    pub bank: String,
    /// The account number: 8 to 28 digits. Only the checker sees more than the last four.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){8,28}$", example = "440100012345")]
    pub account_number: Secret<'a>,
    /// The number of the signed agreement.
    #[schema(pattern = "^[0-9A-Za-z-]{1,32}$", example = "TS-2026-001")]
    pub reference: String,
    /// The name of an additional bank in the node's settings. By default the first bank receives the requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[a-z0-9]{1,12}$")]
    pub bank_name: Option<String>,
}

/// A new document of a corporate customer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RenewCorporateDocument)]
pub struct CorporateDocumentRequest {
    /// The document.
    pub document: SpDocument,
}

/// A new contact of a corporate customer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetCorporateContact)]
pub struct CorporateContactRequest {
    /// The mobile number that receives the customer's SMS.
    pub contact_msisdn: Input<PhoneNumber>,
}

/// The result of an approved admission.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CorporateAdmission)]
pub struct CorporateAdmissionResponse {
    /// Id of the new customer.
    pub corporate_id: CorporateId,
    /// Always `in_review`: the bank had not answered yet. Read the customer for its current status.
    pub status: CorporateStatus,
    /// Position in the province's log.
    pub log_index: u64,
}

/// A direct-debit mandate.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CorporateMandate)]
pub struct CorporateMandateResponse {
    /// Status of a direct-debit mandate.
    pub status: MandateStatus,
    /// The bank that keeps the account.
    pub bank: String,
    /// Last four digits of the account number.
    #[schema(example = "2345")]
    pub last_four: String,
    /// The number of the signed agreement.
    pub reference: String,
    /// The additional bank that receives the requests; absent for the first bank.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bank_name: Option<String>,
}

/// A corporate customer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CorporateCustomer)]
pub struct CorporateCustomerResponse {
    /// Id of the customer.
    pub corporate_id: CorporateId,
    /// Registered name.
    pub name: String,
    /// Kind of corporate customer.
    pub kind: CorporateKind,
    /// Unified social credit code.
    #[schema(example = "91440101MA5900001Y")]
    pub credit_code: String,
    /// `in_review` until the bank confirms the mandate, then `active`, `suspended` or `closed`; `rejected` if the bank
    /// declines it or never answers.
    pub status: CorporateStatus,
    /// The mobile number that receives the customer's SMS.
    pub contact_msisdn: PhoneNumber,
    /// Its documents.
    pub documents: Vec<SpDocument>,
    /// The confirmed mandate, or the last one if none is confirmed.
    pub mandate: CorporateMandateResponse,
    /// During a replacement, the mandate that the bank is asked to confirm or to end. Debits wait meanwhile.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changing_mandate: Option<CorporateMandateResponse>,
    /// The error code with which the latest mandate failed, if it did.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "declined_by_provider")]
    pub mandate_refusal: Option<String>,
    /// After a replacement of the mandate, the time until which no prepaid money is returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub returns_held_until: Option<Timestamp>,
    /// The time at which the admission was approved.
    pub created_at: Timestamp,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A page of corporate customers.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CorporateCustomerList)]
pub struct CorporateCustomerListResponse {
    /// The customers, oldest first.
    pub customers: Vec<CorporateCustomerResponse>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// Admits a customer. The request awaits a checker; repeat it after the approval to get the customer's id.
pub fn admit(body: &CorporateAdmissionRequest<'_>) -> Request<CorporateAdmissionResponse> {
    Request::at("POST", &["corporate-customers"]).json(body)
}

/// Lists customers. The filters are `name`, `credit_code`, `status`, `cursor` and `limit`.
pub fn customers(filters: &[(&str, &str)]) -> Request<CorporateCustomerListResponse> {
    Request::at("GET", &["corporate-customers"]).query(filters)
}

/// Reads a customer.
pub fn customer(id: &str) -> Request<CorporateCustomerResponse> {
    Request::at("GET", &["corporate-customers", id])
}

/// Suspends a customer.
pub fn suspend(id: &str) -> Request {
    Request::at("POST", &["corporate-customers", id, "suspension"])
}

/// Resumes a suspended customer. The request awaits a checker.
pub fn resume(id: &str) -> Request {
    Request::at("POST", &["corporate-customers", id, "resumption"])
}

/// Closes a customer. The request awaits a checker.
pub fn close(id: &str) -> Request {
    Request::at("POST", &["corporate-customers", id, "closure"])
}

/// Replaces a customer's mandate. The request awaits a checker.
pub fn replace_mandate(id: &str, body: &CorporateMandateRequest<'_>) -> Request {
    Request::at("PUT", &["corporate-customers", id, "mandate"]).json(body)
}
