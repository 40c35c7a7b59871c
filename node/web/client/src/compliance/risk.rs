//! Types and requests for risk cases (风险事件), the rules that open them, and backtests.

use mpss_values::{
    BacktestStatus, Day, Input, PhoneNumber, RiskCaseStatus, RiskPattern, RiskSubjectKind, RiskTransactionKind,
    RiskVerdict, SpId, Timestamp, WorkOrderId, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;
use crate::support::Bilingual;

/// The party that a risk case is about.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RiskSubjectInfo {
    /// What a risk case is about.
    pub kind: RiskSubjectKind,
    /// The subject's numbers. Empty for an SP, for an erased person, and for a number that has changed hands.
    pub numbers: Vec<PhoneNumber>,
    /// The person's customer code.
    pub customer_code: Option<String>,
    /// The SP.
    pub sp_id: Option<SpId>,
    /// The SP's name, if it belongs to this province.
    pub sp_name: Option<String>,
}

/// A transaction in the evidence of a risk case.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RiskEvidence {
    /// The time of the transaction.
    pub at: Timestamp,
    /// Kind of transaction in the evidence of a risk case.
    pub kind: RiskTransactionKind,
    /// The id of the order, payment or transfer.
    pub reference: Option<String>,
    /// The amount in yuan.
    pub amount: Yuan,
    /// The subscriber whose money moved.
    pub msisdn: Option<PhoneNumber>,
    /// The other subscriber of a transfer.
    pub other_msisdn: Option<PhoneNumber>,
    /// The seller.
    pub sp_id: Option<SpId>,
}

/// A risk case. Its history, notes, attachments and assignment are those of the work order with the same id.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskCase)]
pub struct RiskCaseResponse {
    /// The id of the case and of its work order.
    pub case_id: WorkOrderId,
    /// Suspicious pattern.
    pub pattern: RiskPattern,
    /// Status of a risk case.
    pub status: RiskCaseStatus,
    /// The subject.
    pub subject: RiskSubjectInfo,
    /// One sentence that says what was seen.
    pub summary: Bilingual,
    /// The number of hits before the first decision.
    pub hits: u32,
    /// The time of the transaction that completed the first hit.
    pub first_hit_at: Timestamp,
    /// The same for the last hit.
    pub last_hit_at: Timestamp,
    /// The time at which the case was opened.
    pub opened_at: Timestamp,
    /// The deadline of the decision.
    pub due: Timestamp,
    /// Whether the case is open after its deadline.
    pub is_overdue: bool,
    /// The officer who has the case.
    pub assignee: Option<String>,
    /// The time of the last decision.
    pub decided_at: Option<Timestamp>,
    /// The regulator's receipt number.
    pub receipt_number: Option<String>,
    /// The time until which no case is opened about the subject.
    pub ignored_until: Option<Timestamp>,
    /// The latest transactions of all its hits, oldest first; at most 30. Empty in a list.
    pub evidence: Vec<RiskEvidence>,
    /// What the caller can do now, out of false_alarm, confirm, report, freeze, unfreeze, suspend, ignore and
    /// stop_ignoring. Empty in a list.
    pub actions: Vec<String>,
    /// The ids of the latest 20 other cases about the subject, newest first. Empty in a list.
    pub other_case_ids: Vec<WorkOrderId>,
}

/// A page of risk cases.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskCaseList)]
pub struct RiskCaseListResponse {
    /// The cases.
    pub cases: Vec<RiskCaseResponse>,
    /// The number of cases that match the filters, on all pages. Null if that takes reading more than 100 000
    /// cases; open cases and those of one subject are always counted.
    pub total: Option<u64>,
    /// The cursor of the next page, if there is one. A page that has a cursor may be short or empty.
    pub next_cursor: Option<String>,
}

/// The decision on a risk case.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RiskDecision)]
pub struct RiskDecisionRequest {
    /// Decision about a risk case.
    pub status: Input<RiskVerdict>,
    /// The reason.
    #[schema(min_length = 1, max_length = 200, example = "付款人均为新开账户，资金随即转出")]
    pub reason: String,
}

/// The record of a report to the regulator.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RiskReport)]
pub struct RiskReportRequest {
    /// The number of the regulator's receipt.
    #[schema(min_length = 1, max_length = 64, example = "STR-2026-0042")]
    pub receipt_number: String,
    /// The reason.
    #[schema(min_length = 1, max_length = 200, example = "已提交可疑交易报告")]
    pub reason: String,
}

/// The reason for a measure against the subject of a risk case.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RiskMeasure)]
pub struct RiskMeasureRequest {
    /// The reason. The subject does not see it.
    #[schema(min_length = 1, max_length = 200, example = "等待核实资金来源")]
    pub reason: String,
}

/// A period in which no case is opened about a subject.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RiskIgnore)]
pub struct RiskIgnoreRequest {
    /// The number of days from the approval, 0 to 90. Zero ends the current period.
    #[schema(minimum = 0, maximum = 90, example = 30)]
    pub days: u8,
    /// The reason.
    #[schema(min_length = 1, max_length = 200, example = "班级代收费用，已核实")]
    pub reason: String,
}

/// The results of one rule since the province began.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RiskRuleInfo {
    /// The pattern, as in a risk case.
    pub pattern: RiskPattern,
    /// Whether the rule is active.
    pub is_enabled: bool,
    /// The number of hits, including those that opened no case.
    pub hits: u64,
    /// The number of open cases.
    pub open: u64,
    /// The number of false alarms.
    pub false_alarms: u64,
    /// The number of confirmed cases that are not reported.
    pub confirmed: u64,
    /// The number of reported cases.
    pub reported: u64,
    /// The share of false alarms among the decided cases, in whole percent; absent if none is decided.
    pub false_alarm_percent: Option<u64>,
}

/// The rules that open risk cases.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskRuleList)]
pub struct RiskRuleListResponse {
    /// All rules.
    pub rules: Vec<RiskRuleInfo>,
    /// The time up to which the journal has been searched; absent while the patterns are disabled.
    pub checked_until: Option<Timestamp>,
}

/// A new backtest.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RiskBacktestStart)]
pub struct RiskBacktestRequest {
    /// A policy file, or a part of one. A key that it omits has its active value.
    #[schema(example = "[risk.structuring]\ndebits = 4\n")]
    pub policy_file: String,
    /// The first business day.
    pub from: Input<Day>,
    /// The last business day; the period has at most 366 days.
    pub to: Input<Day>,
}

/// The result of a backtest for one pattern.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RiskBacktestRule {
    /// The pattern, as in a risk case.
    pub pattern: RiskPattern,
    /// The number of hits.
    pub hits: u64,
    /// The number of cases: one for each subject with a hit. Counting stops at 100 000.
    pub cases: u64,
    /// The number of cases that were really opened for hits in the period.
    pub actual_cases: u64,
}

/// A case that a backtest would have opened.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RiskBacktestCase {
    /// The time of the first hit.
    pub at: Timestamp,
    /// The pattern, as in a risk case.
    pub pattern: RiskPattern,
    /// The subject.
    pub subject: RiskSubjectInfo,
    /// One sentence that says what was seen.
    pub summary: Bilingual,
    /// The real case of this pattern and subject in the period, if there is one.
    pub case_id: Option<WorkOrderId>,
    /// The status of that case.
    pub case_status: Option<RiskCaseStatus>,
}

/// A run of the patterns with other thresholds over past days.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskBacktest)]
pub struct RiskBacktestResponse {
    /// The backtest's number.
    pub number: u32,
    /// The first business day.
    pub from: Day,
    /// The last business day.
    pub to: Day,
    /// Status of a backtest of risk rules.
    pub status: BacktestStatus,
    /// The progress, 0 to 100.
    pub percent: u8,
    /// The result for each pattern. Empty until the backtest is done, and in a list.
    pub rules: Vec<RiskBacktestRule>,
    /// The first 50 cases of each pattern, oldest first. Empty until the backtest is done, and in a list.
    pub cases: Vec<RiskBacktestCase>,
}

/// The backtests that are kept.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskBacktestList)]
pub struct RiskBacktestListResponse {
    /// The latest eight, newest first.
    pub backtests: Vec<RiskBacktestResponse>,
}

/// The receipt for a new backtest.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RiskBacktestReceipt {
    /// The backtest's number.
    pub number: u32,
}

/// Lists risk cases. The filters are `status`, `pattern`, `msisdn`, `sp`, `overdue`, `cursor` and `limit`.
pub fn risk_cases(filters: &[(&str, &str)]) -> Request<RiskCaseListResponse> {
    Request::at("GET", &["risk-cases"]).query(filters)
}

/// Reads a risk case with its evidence.
pub fn risk_case(id: &str) -> Request<RiskCaseResponse> {
    Request::at("GET", &["risk-cases", id])
}

/// Ends a case as `false_alarm` or `confirmed`.
pub fn decide(id: &str, status: &str, reason: &str) -> Request {
    let body = RiskDecisionRequest { status: status.into(), reason: reason.to_owned() };
    Request::at("POST", &["risk-cases", id, "decision"]).json(body)
}

/// Requests that a case is recorded as reported.
pub fn report(id: &str, receipt_number: &str, reason: &str) -> Request {
    let body = RiskReportRequest { receipt_number: receipt_number.to_owned(), reason: reason.to_owned() };
    Request::at("POST", &["risk-cases", id, "report"]).json(body)
}

/// Takes the measure `freeze`, `unfreeze` or `suspend`.
pub fn measure(id: &str, measure: &str, reason: &str) -> Request {
    Request::at("POST", &["risk-cases", id, measure]).json(RiskMeasureRequest { reason: reason.to_owned() })
}

/// Requests that the subject of a case is ignored.
pub fn ignore(id: &str, days: u8, reason: &str) -> Request {
    Request::at("POST", &["risk-cases", id, "ignore"]).json(RiskIgnoreRequest { days, reason: reason.to_owned() })
}

/// Lists the rules with their hits and false-alarm rates.
pub fn risk_rules() -> Request<RiskRuleListResponse> {
    Request::at("GET", &["risk-rules"])
}

/// Starts a backtest.
pub fn start_backtest(body: &RiskBacktestRequest) -> Request<RiskBacktestReceipt> {
    Request::at("POST", &["risk-backtests"]).json(body)
}

/// Lists the latest backtests.
pub fn backtests() -> Request<RiskBacktestListResponse> {
    Request::at("GET", &["risk-backtests"])
}

/// Reads the progress or the result of a backtest.
pub fn backtest(number: u32) -> Request<RiskBacktestResponse> {
    Request::at("GET", &["risk-backtests", &number.to_string()])
}
