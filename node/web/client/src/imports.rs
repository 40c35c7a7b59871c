//! Imports from another system. `mpss data import` sends these requests.

use mpss_formats::migration::FileError;
use mpss_values::{AccountId, BindingId, ImportStatus, SpId, Timestamp, YuanSum};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// Consecutive lines of one file. It has no `Debug` output, because the lines hold password hashes and ID numbers.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportPart {
    /// The file's first line with its line break, in base64.
    #[schema(example = "bXNpc2RuLG9wZXJhdG9yLGRhdGUK")]
    pub header: String,
    /// The number of the first of `lines`; the header is line 1.
    #[schema(example = 2)]
    pub first_line: u32,
    /// Whole lines with their line breaks, in base64.
    #[schema(example = "MTM5MDAwNTAwMDEsY2hpbmEtdGVsZWNvbSwyMDIwLTAxLTAxCg==")]
    pub lines: String,
}

/// A page to check.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckImportPageRequest {
    /// The text of `manifest.toml`.
    #[schema(example = "source = 'old'\ncut_off = 2026-01-01T00:00:00+08:00\nported = { rows = 1, sha256 = '9f2c…' }")]
    pub manifest: String,
    /// One part for each file of the manifest, in the order ported, subscribers, accounts, sps.
    pub parts: Vec<ImportPart>,
    /// `receipt` of the previous page; absent for the first.
    pub receipt: Option<String>,
    /// Whether the files end with this page, so that they are compared with the manifest.
    pub is_last: bool,
}

/// An error in the files of an import. It never quotes a cell.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportError {
    /// The name of the file.
    pub file: String,
    /// The line; the header is line 1, and 0 stands for the whole file.
    pub line: u64,
    /// The column; empty for the whole line.
    pub column: String,
    /// A stable code.
    pub code: String,
    /// The requirement or the remedy.
    pub detail: String,
}

impl From<FileError> for ImportError {
    fn from(FileError { file, line, column, code, detail }: FileError) -> Self {
        Self { file: file.file_name().to_owned(), line, column: column.to_owned(), code: code.to_owned(), detail }
    }
}

/// The result of checking a page.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportPageCheck {
    /// The errors of this page.
    pub errors: Vec<ImportError>,
    /// The rows of this page that an import would skip: ports of other provinces or with a later change, and rows that an
    /// earlier import has applied.
    pub skipped: ImportTotals,
    /// The policy's maximum number of phone numbers of one person.
    pub numbers_max: u8,
    /// The node's signed record of all pages so far, for the next request.
    pub receipt: String,
}

/// A request to start an import.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartImportRequest {
    /// The text of `manifest.toml`.
    #[schema(example = "source = 'old'\ncut_off = 2026-01-01T00:00:00+08:00\nported = { rows = 1, sha256 = '9f2c…' }")]
    pub manifest: String,
    /// `receipt` of the last page.
    pub receipt: String,
    /// The 32-byte digests of all pages in order, in base64.
    #[schema(example = "ypeBEsobvcr6wjGzmiPcTaeG7/gUfE5yuYB3ha/uSLs=")]
    pub page_digests: String,
}

/// A request to allow the keys of an SP file.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportKeysRequest {
    /// SHA-256 of `sps.csv`, in hexadecimal.
    #[schema(example = "4da64b1c49fbebe4998eb0c43bd3838369ac274e2e2b0bff00db9a79390b6ae3")]
    pub sha256: String,
}

/// A page to apply.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplyImportPageRequest {
    /// The number of the import.
    pub import: u32,
    /// The position of the page, from 0.
    pub index: u32,
    /// The text of `manifest.toml`.
    #[schema(example = "source = 'old'\ncut_off = 2026-01-01T00:00:00+08:00\nported = { rows = 1, sha256 = '9f2c…' }")]
    pub manifest: String,
    /// The parts as they were checked.
    pub parts: Vec<ImportPart>,
    /// The hash chain's link for the following page, in base64.
    #[schema(example = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    pub next_link: String,
}

/// A request to stop an import.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelImportRequest {
    /// The number of the import.
    pub import: u32,
}

/// What has become of one account or SP.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportRowResult {
    /// The name of the file.
    pub file: String,
    /// The line; the header is line 1.
    pub line: u64,
    /// The id in the old system.
    pub legacy_id: String,
    /// `applied`, or the reason why the row is skipped.
    pub result: String,
    /// The account, also if an earlier import has created it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<AccountId>,
    /// The binding of a bank account's card.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binding_id: Option<BindingId>,
    /// The SP, also if an earlier import has created it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
}

/// The result of a page.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportPageResult {
    /// One for each account and each SP of the page.
    pub rows: Vec<ImportRowResult>,
}

/// Counts and sums of rows.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportTotals {
    /// The number of ports.
    pub ports: u64,
    /// The number of subscribers.
    pub subscribers: u64,
    /// The number of accounts.
    pub accounts: u64,
    /// The number of SPs.
    pub sps: u64,
    /// The sum of the wallets' balances.
    pub wallets: YuanSum,
    /// The sum of the amounts owed to SPs and of their reserves.
    pub sp_funds: YuanSum,
}

/// An approved import and its progress.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Import)]
pub struct ImportResponse {
    /// Sequence number within the province.
    pub number: u32,
    /// The name of the old system.
    pub source: String,
    /// SHA-256 of the manifest, in hexadecimal.
    pub sha256: String,
    /// Time of the approval.
    pub imported_at: Timestamp,
    /// Status of an import.
    pub status: ImportStatus,
    /// Whether the keys of its SPs still need their checker.
    pub awaits_keys: bool,
    /// The number of its pages.
    pub pages: u32,
    /// The number of pages that are processed.
    pub processed: u32,
    /// All rows of the files.
    pub total: ImportTotals,
    /// The rows that were applied.
    pub applied: ImportTotals,
    /// The rows that were skipped.
    pub skipped: ImportTotals,
}

/// The last 100 imports.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Imports {
    /// Newest first.
    pub imports: Vec<ImportResponse>,
}

/// Checks a page. Changes nothing.
pub fn check_page(request: &CheckImportPageRequest) -> Request<ImportPageCheck> {
    Request::at("POST", &["import-checks"]).json(request)
}

/// Starts an import. The request awaits a checker.
pub fn start(request: &StartImportRequest) -> Request {
    Request::at("POST", &["imports"]).json(request)
}

/// Allows the keys of an SP file. The request awaits a checker.
pub fn allow_keys(request: &ImportKeysRequest) -> Request {
    Request::at("POST", &["import-keys"]).json(request)
}

/// Applies the next page, or returns the result of an earlier one.
pub fn apply_page(request: &ApplyImportPageRequest) -> Request<ImportPageResult> {
    Request::at("POST", &["import-pages"]).json(request)
}

/// Stops the running import.
pub fn cancel(import: u32) -> Request {
    Request::at("POST", &["import-cancellations"]).json(CancelImportRequest { import })
}

/// Lists the recent imports.
pub fn list() -> Request<Imports> {
    Request::at("GET", &["imports"])
}
