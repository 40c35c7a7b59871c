//! Types and requests for the regulator's monthly report.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// A month that has ended, and the editions of its report.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RegulatorReport)]
pub struct RegulatorReportResponse {
    /// The month.
    #[schema(example = "2026-11")]
    pub month: String,
    /// Whether another edition may be requested.
    pub may_request: bool,
    /// The editions, oldest first; at most ten.
    pub editions: Vec<RegulatorReportEdition>,
}

/// One edition of a month's report. It never changes once it is issued.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportEdition {
    /// The number of the edition, from 1.
    pub edition: u32,
    /// `pending` or `issued`.
    #[schema(example = "issued")]
    pub status: String,
    /// The time of the request.
    #[schema(format = DateTime)]
    pub requested_at: String,
    /// The time of the issue.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub issued_at: Option<String>,
    /// The signed summary; absent in a list, and while the edition is pending.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<RegulatorReportSummary>,
}

/// The payload of a report's signature.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportSummary {
    /// Always `mpss-regulator-report`, which distinguishes the payload from that of a day-end certificate.
    pub document: String,
    /// The province.
    #[schema(example = "44")]
    pub province: String,
    /// The operator's registered name; may be empty.
    pub operator: String,
    /// The month.
    #[schema(example = "2026-11")]
    pub month: String,
    /// The number of the edition.
    pub edition: u32,
    /// SHA-256 of the CSV file, in hexadecimal.
    pub file_sha256: String,
    /// Whether figures may be missing because journal records are lost.
    pub incomplete: bool,
    /// The month's totals: the lines of the file that have a count or an amount, and no day.
    pub totals: Vec<RegulatorReportTotal>,
}

/// One total of a month.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportTotal {
    /// The section of the file.
    #[schema(example = "sales")]
    pub section: String,
    /// The item within the section.
    #[schema(example = "delivered")]
    pub item: String,
    /// The count, if the item has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// The amount in yuan, if the item has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "92229.80")]
    pub amount: Option<String>,
}

/// A page of months.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportPage {
    /// The months that have ended, newest first.
    pub reports: Vec<RegulatorReportResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A request for the next edition of a month's report.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RegulatorReportRequest {
    /// A month that has ended, and that began at most 120 days ago.
    #[schema(example = "2026-11", pattern = "^20([2-7][0-9]|8[0-8])-?(0[1-9]|1[0-2])$")]
    pub month: String,
}

/// Lists the months. The filters are `cursor` and `limit`.
pub fn reports(filters: &[(&str, &str)]) -> Request<RegulatorReportPage> {
    Request::at("GET", &["regulator-reports"]).query(filters)
}

/// Requests the next edition of a month's report. [`report`] shows when it is issued.
pub fn request(month: &str) -> Request {
    Request::at("POST", &["regulator-reports"]).json(RegulatorReportRequest { month: month.to_owned() })
}

/// Reads the editions of a month's report, with their summaries.
pub fn report(month: &str) -> Request<RegulatorReportResponse> {
    Request::at("GET", &["regulator-reports", month])
}

/// Downloads the CSV file of an edition.
pub fn file(month: &str, edition: u32) -> Request {
    Request::at("GET", &["regulator-reports", month, "file"]).query(&[("edition", &edition.to_string())])
}

/// Downloads the signed summary of an edition.
pub fn signature(month: &str, edition: u32) -> Request {
    Request::at("GET", &["regulator-reports", month, "signature"]).query(&[("edition", &edition.to_string())])
}
