//! Types and requests for the regulator's monthly report.

use mpss_values::{ChinaTimestamp, Input, Month, ProvinceId, ReportEditionStatus, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// A month that has ended, and the editions of its report.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = RegulatorReport)]
pub struct RegulatorReportResponse {
    /// The month.
    pub month: Month,
    /// Whether another edition may be requested.
    pub may_request: bool,
    /// The editions, oldest first; at most ten.
    pub editions: Vec<RegulatorReportEdition>,
}

/// One edition of a month's report. It never changes once it is issued.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportEdition {
    /// The number of the edition, from 1.
    pub edition: u32,
    /// Status of an edition of a report to the regulator.
    pub status: ReportEditionStatus,
    /// The time of the request.
    pub requested_at: ChinaTimestamp,
    /// The time of the issue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issued_at: Option<ChinaTimestamp>,
    /// The signed summary; absent in a list, and while the edition is pending.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<RegulatorReportSummary>,
}

/// The payload of a report's signature.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RegulatorReportSummary {
    /// Always `mpss-regulator-report`, which distinguishes the payload from that of a day-end certificate.
    pub document: String,
    /// The province.
    pub province: ProvinceId,
    /// The operator's registered name; may be empty.
    pub operator: String,
    /// The month.
    pub month: Month,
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
    pub amount: Option<Yuan>,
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
    pub month: Input<Month>,
}

/// Lists the months. The filters are `cursor` and `limit`.
pub fn reports(filters: &[(&str, &str)]) -> Request<RegulatorReportPage> {
    Request::at("GET", &["regulator-reports"]).query(filters)
}

/// Requests the next edition of a month's report. [`report`] shows when it is issued.
pub fn request(month: &str) -> Request {
    Request::at("POST", &["regulator-reports"]).json(RegulatorReportRequest { month: month.into() })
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
