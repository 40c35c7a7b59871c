//! Types and requests for automatic limits (自动限额).

use mpss_values::{AccountId, AccountKind, AutomaticLimitStatus, Day, LimitGrade, LimitReason, Timestamp, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;
use crate::support::Bilingual;

/// A subscriber's automatic limit, and the daily limits of the accounts.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimit)]
pub struct AutomaticLimitResponse {
    /// The newest grading. Absent if automatic limits are off, or have not graded the subscriber yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assessment: Option<LimitAssessment>,
    /// The accounts that are not closed.
    pub accounts: Vec<AccountDailyLimits>,
}

/// The result of grading a subscriber.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimitAssessment)]
pub struct LimitAssessment {
    /// The day of the grading.
    pub assessed_on: Day,
    /// Grade that sets a subscriber's automatic limit.
    pub grade: LimitGrade,
    /// The automatic limit as a share of the tier's daily limit, in percent.
    pub percent: u8,
    /// The reason for the last change.
    pub reason: LimitReason,
    /// The reason as the SMS gave it.
    pub reason_text: Bilingual,
    /// The figures behind the grade. Present only for staff who may read risk cases, because the score reveals them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub score: Option<LimitScore>,
}

/// A score and the figures that it was computed from.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimitScore)]
pub struct LimitScore {
    /// The score; may be negative.
    pub points: i64,
    /// Full months since the first account was opened.
    pub months: u32,
    /// Recent completed purchases.
    pub purchases: u32,
    /// Recent days with a locked payment password.
    pub locked_days: u32,
    /// Recent confirmed risk cases.
    pub confirmed_cases: u32,
}

/// The daily limits of one account, in yuan.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimitAccount)]
pub struct AccountDailyLimits {
    /// The account.
    pub account_id: AccountId,
    /// Kind of account.
    pub kind: AccountKind,
    /// The limit of the subscriber's real-name tier.
    pub tier_limit: Yuan,
    /// The automatic limit, if the subscriber is graded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub automatic_limit: Option<Yuan>,
    /// The limit that the subscriber has set.
    pub own_limit: Yuan,
    /// The lowest of the three, which applies.
    pub daily_limit: Yuan,
}

/// The state of automatic limits in a province.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimitSummary)]
pub struct AutomaticLimitSummary {
    /// `off`; `counting` if purchases are counted but no grade applies; or `on`.
    pub status: AutomaticLimitStatus,
    /// The grades, from A to D.
    pub grades: Vec<LimitGradeCount>,
    /// Whether subscribers are being graded now.
    pub is_grading: bool,
    /// When the next grading begins. Absent while one is running, and if automatic limits are off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_grading_at: Option<Timestamp>,
}

/// One grade and its number of subscribers.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AutomaticLimitGrade)]
pub struct LimitGradeCount {
    /// Grade that sets a subscriber's automatic limit.
    pub grade: LimitGrade,
    /// The grade's share of the tier's daily limit, in percent.
    pub percent: u8,
    /// The number of subscribers with this grade.
    pub subscribers: u64,
}

/// Reads a subscriber's automatic limit.
pub fn of_subscriber(msisdn: &str) -> Request<AutomaticLimitResponse> {
    Request::at("GET", &["subscribers", msisdn, "automatic-limit"])
}

/// Reads the number of subscribers in each grade, and the time of the next grading.
pub fn summary() -> Request<AutomaticLimitSummary> {
    Request::at("GET", &["automatic-limits"])
}
