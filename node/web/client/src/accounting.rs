//! Clearing postings, payout accounts, reconciliation files, and adjustments of differences.

use std::collections::BTreeMap;

use mpss_values::{
    AdjustmentId, AdjustmentStatus, ApprovalId, Counterparty, Day, MatchPhase, OrderStatus, ProvinceId, RunId,
    RunStatus, Timestamp, Yuan, YuanSum,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::Secret;

/// A page of postings against other provinces.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = ClearingPostingPage)]
pub struct PostingPage {
    /// The postings, oldest first. A page may be empty although more follow.
    pub postings: Vec<ClearingPosting>,
    /// The cursor of the next page. At the end of the journal it points to future postings.
    #[schema(example = "7864320")]
    pub next_cursor: String,
    /// The log index up to which the pages so far are complete. Continue until it reaches `log_index` of the trial
    /// balance.
    pub log_index: u64,
    /// `true` if lost journal records were skipped before this page; otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// With `booked_in`, that province's claim on this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<ProvinceClaim>,
    /// With `order_id`, the status of the order; absent if there is no such order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_status: Option<OrderStatus>,
}

/// The balance of a province's clearing accounts with another province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ProvinceClaim {
    /// The claim, in yuan; negative for a debt.
    pub amount: YuanSum,
    /// The last log entry that it includes.
    pub log_index: u64,
}

/// One posting against another province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ClearingPosting)]
pub struct ClearingPosting {
    /// Log time of the entry that booked it (RFC 3339), by the clock of this province.
    pub at: Timestamp,
    /// The other province.
    pub province: ProvinceId,
    /// The order, transfer or award, or `positions:DAY`; the other province books it under the same reference.
    #[schema(example = "O20260101120000000-44-00001")]
    pub reference: String,
    /// Change of the claim on the other province, in yuan; negative for a debt.
    pub amount: Yuan,
    /// The log entry that booked it.
    pub log_index: u64,
}

/// A request to change a payout account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetPayoutAccount, example = json!({"name": "南粤彩票", "bank": "工商银行", "number": "440100012345"}))]
pub struct PayoutAccountRequest<'a> {
    /// Account holder. Defaults to the previous holder, or else the name of the SP or agent.
    #[schema(max_length = 64, example = "南粤彩票")]
    pub name: Option<String>,
    /// The bank's 12-digit CNAPS code, its BIC, or its name.
    #[schema(max_length = 64, example = "中国工商银行广州分行")]
    pub bank: String,
    /// Account number. Only its last four digits are ever shown.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){8,32}$", example = "440100012345")]
    pub number: Secret<'a>,
}

/// A request to return a stray receipt to its sender.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReturnReceipt)]
pub struct ReturnReceiptRequest<'a> {
    /// The entry's whole unapplied amount, in fen.
    #[schema(minimum = 1, maximum = 1000000000000.0, example = 8800)]
    pub amount_fen: i64,
    /// Holder of the account that the money came from.
    #[schema(min_length = 1, max_length = 64, example = "张三")]
    pub name: String,
    /// Name of the bank.
    #[schema(min_length = 1, max_length = 64, example = "中国工商银行广州分行")]
    pub bank: String,
    /// Account number. It is stored encrypted.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){8,32}$", example = "440100012345")]
    pub number: Secret<'a>,
    /// Reason, shown to the checker and kept for audit.
    #[schema(min_length = 1, max_length = 200, example = "sent to the wrong account")]
    pub note: String,
}

/// Result of importing a file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationFileImported)]
pub struct FileImportResponse {
    /// The run of its counterparty and day.
    pub run_id: RunId,
    /// Version of that day's file, counting from 1.
    pub version: u32,
    /// True if the same bytes were imported before. The newest version remains current.
    pub repeated: bool,
}

/// Result of checking a file without importing it.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationFileChecked)]
pub struct FileCheckResponse {
    /// Number of its lines, without the total.
    pub lines: u64,
    /// Sums of its completed lines.
    pub sums: FileSums,
    /// The first 100 parse errors.
    pub unreadable: Vec<FileParseError>,
    /// Error code with which the import would be refused; null if it would succeed.
    #[schema(example = "file_incomplete")]
    pub refusal: Option<String>,
}

/// Unsigned sums of a file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationFileSums)]
pub struct FileSums {
    /// Amounts, in fen.
    pub amount_fen: u64,
    /// Fees, in fen.
    pub fee_fen: u64,
}

/// A parse error in a file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationFileFault)]
pub struct FileParseError {
    /// The line; the header is 1, and 0 is the file as a whole.
    pub line: u64,
    /// The column's name; may be empty.
    pub column: String,
    /// Description of the error.
    pub reason: String,
}

/// Progress of the matching.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationProgress)]
pub struct MatchProgress {
    /// `waiting` (for the file or its turn), `reading` (our entries), `matching`, `recording` (the result) or `done`.
    pub phase: MatchPhase,
    /// Lines, or parts of the result, that are done in this phase.
    pub done: u64,
    /// Total number of lines or parts in this phase.
    pub of: u64,
}

/// Status of an adjustment after a request.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct AdjustmentSummary {
    /// Id of the adjustment.
    pub adjustment_id: AdjustmentId,
    /// `proposed` (pending approval), `posted`, `refused` or `reversed`.
    pub status: AdjustmentStatus,
    /// Sum of the absolute amounts of its items, in fen.
    pub fen: i64,
    /// The approval request, if a checker is needed. It is decided at `POST /v1/approvals/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_id: Option<ApprovalId>,
}

/// Result of a file of resolutions.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct DifferenceFileResult {
    /// Number of lines that are in an adjustment.
    pub accepted: usize,
    /// Number of refused lines.
    pub refused: usize,
    /// Number of lines without a resolution. They have no result.
    pub skipped: usize,
    /// One adjustment for every 500 lines with a resolution, unless all of them were refused.
    pub adjustments: Vec<AdjustmentSummary>,
    /// Result of each line with a resolution, in file order.
    pub lines: Vec<DifferenceLine>,
}

/// Result of one line.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct DifferenceLine {
    /// Line number; the header is line 1.
    #[schema(example = 2)]
    pub line: u64,
    /// Id of the difference, if the line could be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference_id: Option<String>,
    /// Id of the adjustment that contains the line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub adjustment_id: Option<AdjustmentId>,
    /// `posted`, `proposed` (pending approval) or `refused`.
    pub status: AdjustmentStatus,
    /// Error code, if the line was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "resolution_not_allowed")]
    pub refused: Option<String>,
    /// The invalid column and the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// The trial balance at one log index. Debits equal credits.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = TrialBalance)]
pub struct TrialBalanceResponse {
    /// The ledger accounts. All subscribers' wallets are combined into one.
    pub accounts: Vec<TrialBalanceLine>,
    /// Sum of debits, in yuan.
    pub debits: YuanSum,
    /// Sum of credits, in yuan.
    pub credits: YuanSum,
    /// The log index at which this was read.
    pub log_index: u64,
    /// The state digest at that index, identical on all replicas.
    #[schema(example = "0f343b0931126a20f133d67c2b018a3b")]
    pub digest: String,
}

/// One ledger account.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = TrialBalanceLine)]
pub struct TrialBalanceLine {
    /// `wallets`, `sp_payable:S…`, `due_to:51`, `due_to:upp`, `due_from:51`, `agent_cash`, and so on.
    #[schema(example = "due_to:51")]
    pub name: String,
    /// Debit turnover since the beginning, in yuan.
    pub debit: YuanSum,
    /// Credit turnover since the beginning, in yuan.
    pub credit: YuanSum,
}

/// The reconciliation of one counterparty and one day.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Reconciliation)]
pub struct RunResponse {
    /// Run id.
    pub run_id: RunId,
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The day of the file.
    pub day: Day,
    /// Version of the current file; 0 before the first.
    pub version: usize,
    /// Status of a reconciliation run.
    pub status: RunStatus,
    /// The current file; null before the first.
    pub file: Option<ImportedFileInfo>,
    /// The current dispute file; null if there is none.
    pub dispute_file: Option<ImportedFileInfo>,
    /// Fees in the files, net of returned fees, in fen.
    pub fees_fen: i64,
    /// Amount by which the fees of matching transactions exceed those agreed, in fen.
    pub excess_fees_fen: i64,
    /// Number of lines in each class, in the newest complete result.
    pub counts: BTreeMap<String, u64>,
    /// Sum of each class, in fen.
    pub sums_fen: BTreeMap<String, i64>,
    /// Progress of the matching.
    pub progress: MatchProgress,
    /// True when differences of this run were parked in suspense.
    pub posted: bool,
    /// Amount that its differences currently hold in suspense, in fen; positive for a credit.
    pub parked_fen: i64,
    /// True when it was matched without an agreement: nothing is posted.
    pub no_agreement: bool,
    /// True if so many lines differ that the file or layout is probably wrong. Nothing is posted.
    pub too_many_differences: bool,
    /// True if some of our entries are lost, so that their lines appear one-sided and are not posted; otherwise absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incomplete: Option<bool>,
}

/// An imported file of a counterparty.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ReconciliationFile)]
pub struct ImportedFileInfo {
    /// SHA-256 of its bytes, in hex.
    pub sha256: String,
    /// Number of its lines, without the total.
    pub lines: u64,
    /// Unsigned sum of its completed lines, in fen.
    pub sum_fen: i64,
    /// The layout with which it is parsed.
    pub layout: String,
    /// The uploader; may be empty.
    pub by: String,
    /// Time of the import.
    pub imported_at: Timestamp,
}
