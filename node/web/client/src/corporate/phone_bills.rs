//! Types and requests for billing's monthly files of phone bills.

use mpss_values::{
    ChinaTimestamp, FeeItem, Month, PayerId, PhoneBillFileStatus, PhoneBillLimit, PhoneBillStatus, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// An imported phone bill file and its progress. A bill consists of the lines of one number and month.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PhoneBillFile)]
pub struct PhoneBillFileResponse {
    /// The number of the file.
    #[schema(example = 1)]
    pub number: u32,
    /// SHA-256 of the contents, in hexadecimal.
    pub sha256: String,
    /// `queued` behind an earlier file, `deciding`, `crediting` while the last credits await the ISMP, and then
    /// `done` or `cancelled`.
    pub status: PhoneBillFileStatus,
    /// The months of the bills.
    pub periods: Vec<Month>,
    /// The time of the approval.
    pub imported_at: ChinaTimestamp,
    /// The user who uploaded the file.
    pub imported_by: String,
    /// The number of lines, without the header and empty lines.
    pub lines: u32,
    /// The number of invalid lines.
    pub lines_rejected: u32,
    /// The number of valid lines that are not used, because their bill has an invalid line.
    pub lines_held_back: u32,
    /// The number of bills that the other lines form.
    pub bills: u32,
    /// The sum of the fees of these bills, in yuan.
    pub total: Yuan,
    /// The number of bills that have been processed. It is the sum of the following eight counts.
    pub decided: u32,
    /// The number of bills that another file has decided, and that this one does not change.
    pub already_decided: u32,
    /// The number of bills whose month became too old before they were processed.
    pub expired: u32,
    /// The number of bills that no company covers.
    pub not_covered: u32,
    /// The number of bills of which the company's part is zero.
    pub nothing_to_credit: u32,
    /// The number of bills whose credit awaits the ISMP.
    pub crediting: u32,
    /// The number of bills that were credited.
    pub credited: u32,
    /// The number of bills whose credit was declined.
    pub failed: u32,
    /// The number of bills whose credit got no response and is left to reconciliation.
    pub in_doubt: u32,
    /// The number of bills that were not processed, because the file was cancelled.
    pub cancelled: u32,
    /// The sum that companies have been charged, less what corrections have returned, in yuan; may be negative.
    pub covered: Yuan,
}

/// A page of phone bill files.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PhoneBillFilePage {
    /// The files, newest first.
    pub files: Vec<PhoneBillFileResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The result of one line of a phone bill file. A field that was invalid is absent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PhoneBillLineResult {
    /// Line number; the header is line 1.
    pub line: u32,
    /// `rejected`; `held_back` because of a rejected line of the same bill; `pending`; `cancelled` with its file;
    /// `expired` if the month is too old; `already_decided` by another file; or the status of the bill.
    pub result: PhoneBillStatus,
    /// The masked mobile number, or the product number.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "189****5678")]
    pub msisdn_masked: Option<String>,
    /// The billed month.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub period: Option<Month>,
    /// The fee item.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub item: Option<FeeItem>,
    /// The fee, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<Yuan>,
    /// The company's part of the fee, in yuan, without a change that was declined.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub covered: Option<Yuan>,
    /// The payer account that covered the number in that month.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payer_id: Option<PayerId>,
    /// The reason why the company pays less of the bill than its rule covers: `paused`, or `funds` if the monthly
    /// limit or the funds of the payer account are exhausted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limited_by: Option<PhoneBillLimit>,
    /// For `already_decided`, the number of the other file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decided_by_file: Option<u32>,
    /// The invalid column of a rejected line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The error of a rejected line: `invalid_time`, `period_not_ended`,
    /// `period_too_old`, `invalid_choice`, `duplicate_item`, `invalid_amount` or `conflicting_fields`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The remedy for a line that is rejected or held back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// A page of the results of a phone bill file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PhoneBillResultPage {
    /// The results, in the order of the file.
    pub lines: Vec<PhoneBillLineResult>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// Uploads a phone bill file. It awaits a checker; after the approval, the same contents return the file.
pub fn upload(csv: impl Into<Vec<u8>>) -> Request<PhoneBillFileResponse> {
    let csv: Vec<u8> = csv.into();
    Request::at("POST", &["phone-bill-files"]).body("text/csv", csv)
}

/// Lists phone bill files. The filters are `cursor` and `limit`.
pub fn files(filters: &[(&str, &str)]) -> Request<PhoneBillFilePage> {
    Request::at("GET", &["phone-bill-files"]).query(filters)
}

/// Reads the progress of a phone bill file.
pub fn file(number: u32) -> Request<PhoneBillFileResponse> {
    Request::at("GET", &["phone-bill-files", &number.to_string()])
}

/// Cancels the undecided bills of a phone bill file.
pub fn cancel(number: u32) -> Request<PhoneBillFileResponse> {
    Request::at("POST", &["phone-bill-files", &number.to_string(), "cancellation"])
}

/// Lists the results of a file's lines. The filters are `result`, `msisdn`, `format`, `cursor` and `limit`.
pub fn results(number: u32, filters: &[(&str, &str)]) -> Request<PhoneBillResultPage> {
    Request::at("GET", &["phone-bill-files", &number.to_string(), "results"]).query(filters)
}
