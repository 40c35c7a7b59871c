//! Types and requests for the public disclosures and the service agreement.

use mpss_values::{
    AccountKind, AgreementStatus, Application, ChinaTimestamp, CustodyCoverage, Day, DisclosureTopic, Input,
    ProvinceId, Tier, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// A text in both languages, without markup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DisclosureText {
    /// The Chinese text. Line feeds separate its paragraphs.
    pub zh: String,
    /// The English text. Line feeds separate its paragraphs.
    pub en: String,
}

/// The public information about a province's service (信息披露).
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Disclosures)]
pub struct DisclosuresResponse {
    /// The version of the policy from which the figures come.
    pub version: u32,
    /// SHA-256 of `operator`, `sections`, `fees` and `limits`, in hexadecimal. It changes if and only if one of them does.
    pub sha256: String,
    /// The province.
    pub province: ProvinceId,
    /// The company that operates the service.
    pub operator: DisclosureOperator,
    /// The texts, in reading order.
    pub sections: Vec<DisclosureSection>,
    /// The fee for each application that a merchant without its own fee plan pays; empty if there is none.
    pub fees: Vec<DisclosureFee>,
    /// The maximum limits of each kind of account and real-name tier.
    pub limits: Vec<DisclosureLimit>,
    /// The last custody check that bank statements confirm; absent if there is none in 120 days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub custody: Option<DisclosureCustody>,
    /// The version of the service agreement that is active.
    pub agreement_version: u16,
    /// The version of the service agreement that is announced, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub announced_agreement_version: Option<u16>,
}

/// The details of the operator. A detail that the operator has not published is empty.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DisclosureOperator {
    /// The registered name.
    pub name: DisclosureText,
    /// The number of the payment licence (支付业务许可证).
    pub licence: String,
    /// The registered address.
    pub address: DisclosureText,
    /// The telephone number for service and complaints.
    pub hotline: String,
    /// The contact for questions about personal data.
    pub privacy_contact: String,
    /// The supervising authority.
    pub regulator: String,
}

/// One topic of the disclosures.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisclosureSection {
    /// The topic.
    pub topic: DisclosureTopic,
    /// The heading.
    pub title: DisclosureText,
    /// The text.
    pub text: DisclosureText,
}

/// The standard fee for one delivered order. It never exceeds the order's amount.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisclosureFee {
    /// The application of the product.
    pub application: Application,
    /// The rate, in parts per million.
    pub ppm: u32,
    /// The fixed fee that is added, in yuan.
    pub fixed: Yuan,
    /// The minimum fee, in yuan.
    pub min: Yuan,
    /// The maximum fee, in yuan, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max: Option<Yuan>,
    /// Whether a refund returns its part of the fee.
    pub returned_on_refund: bool,
}

/// The maximum limits of one kind of account and real-name tier.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisclosureLimit {
    /// Kind of account.
    pub account_kind: AccountKind,
    /// Tier of a subscriber, which follows from the proof of identity.
    pub tier: Tier,
    /// The maximum of one payment, in yuan.
    pub per_payment: Yuan,
    /// The maximum of one day, in yuan.
    pub daily: Yuan,
    /// The maximum balance of a wallet, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub balance: Option<Yuan>,
}

/// The result of a custody check (备付金核对). It has no amounts, which are confidential.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisclosureCustody {
    /// The day that was checked.
    pub day: Day,
    /// Whether the custody accounts and the money in transit to them covered client money.
    pub result: CustodyCoverage,
}

/// A version of the service agreement (服务协议).
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ServiceAgreement)]
pub struct ServiceAgreementResponse {
    /// The version.
    pub version: u16,
    /// SHA-256 of the Chinese text, two line feeds, the English text and a line feed, in hexadecimal.
    pub sha256: String,
    /// `announced`, `active`, `superseded`, or `withdrawn` before its first day.
    pub status: AgreementStatus,
    /// The time of the publication; absent for the first version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub published_at: Option<ChinaTimestamp>,
    /// The first day; absent for the first version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effective_on: Option<Day>,
    /// A summary of the changes; empty for the first version.
    pub changes: DisclosureText,
    /// The text; absent in a list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<DisclosureText>,
}

/// A page of versions of the service agreement.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ServiceAgreementPage {
    /// The versions, newest first.
    pub versions: Vec<ServiceAgreementResponse>,
    /// The earliest first day of a version that is approved today.
    pub earliest_effective_on: Day,
    /// Whether some subscribers still have to get the SMS about the newest version.
    pub sending_notices: bool,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A new version of the service agreement. Each line of a text is a paragraph; empty lines are dropped.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceAgreementDraft {
    /// The whole Chinese text.
    #[schema(
        example = "一、协议双方。",
        max_length = 10000,
        pattern = r"^[^\x00-\x09\x0b\x0c\x0e-\x1f\x7f]*[^\x00-\x20\x7f][^\x00-\x09\x0b\x0c\x0e-\x1f\x7f]*$"
    )]
    pub text_zh: String,
    /// The whole English text.
    #[schema(
        example = "1. The parties.",
        max_length = 25000,
        pattern = r"^[^\x00-\x09\x0b\x0c\x0e-\x1f\x7f]*[^\x00-\x20\x7f][^\x00-\x09\x0b\x0c\x0e-\x1f\x7f]*$"
    )]
    pub text_en: String,
    /// A summary of the changes in Chinese, on one line.
    #[schema(example = "调整了挂失条款。", max_length = 1000)]
    pub changes_zh: String,
    /// A summary of the changes in English, on one line.
    #[schema(example = "The clause about loss reports has changed.", max_length = 1000)]
    pub changes_en: String,
    /// The first day. The default is the earliest day after the approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_on: Option<Input<Day>>,
}

/// The version of the service agreement that a subscriber accepts.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceAgreementConsent {
    /// The version that was shown.
    #[schema(example = 2, minimum = 0, maximum = 65535)]
    pub version: u16,
    /// Its `sha256`.
    #[schema(
        example = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        pattern = "^[0-9a-fA-F]{64}$"
    )]
    pub sha256: String,
}

/// A subscriber's acceptance of one version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ServiceAgreementAcceptance {
    /// The version.
    pub version: u16,
    /// Its digest, in hexadecimal.
    pub sha256: String,
    /// The time of the acceptance.
    pub accepted_at: ChinaTimestamp,
    /// Whether the subscriber accepted it by opening an account.
    pub at_opening: bool,
}

/// The versions that a subscriber has accepted, and the one to accept next.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ServiceAgreementStanding {
    /// The acceptances, oldest version first.
    pub acceptances: Vec<ServiceAgreementAcceptance>,
    /// The active version if it is not accepted, or else the announced one if that is not; with its text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to_accept: Option<ServiceAgreementResponse>,
}

/// Reads the disclosures.
pub fn disclosures() -> Request<DisclosuresResponse> {
    Request::at("GET", &["disclosures"])
}

/// Lists the versions of the service agreement. The filters are `cursor` and `limit`.
pub fn agreements(filters: &[(&str, &str)]) -> Request<ServiceAgreementPage> {
    Request::at("GET", &["service-agreements"]).query(filters)
}

/// Reads a version of the service agreement.
pub fn agreement(version: u16) -> Request<ServiceAgreementResponse> {
    Request::at("GET", &["service-agreements", &version.to_string()])
}

/// Publishes a version of the service agreement. It awaits a checker.
pub fn publish(draft: &ServiceAgreementDraft) -> Request {
    Request::at("POST", &["service-agreements"]).json(draft)
}

/// Reads a subscriber's acceptances.
pub fn standing(msisdn: &str) -> Request<ServiceAgreementStanding> {
    Request::at("GET", &["subscribers", msisdn, "service-agreement"])
}

/// Accepts a version, in the subscriber's session.
pub fn accept(msisdn: &str, consent: &ServiceAgreementConsent) -> Request {
    Request::at("POST", &["subscribers", msisdn, "service-agreement", "acceptances"]).json(consent)
}
