//! Types and requests for the supervision of merchants: licences, periodic reviews, risk grades and their limits.

use mpss_values::{
    Day, DocumentKind, Input, RiskGrade, SpApplicationId, SpId, SpStatus, SupervisionEvent, Timestamp, WorkOrderId,
    Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// The number of days before its due date from which a periodic review is a task.
pub const REVIEW_DAYS_AHEAD: u16 = 14;

/// The business of an applicant. The policy `merchants.profile_required` makes all fields mandatory.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SpProfile {
    /// Unified social credit code (GB 32100), with its check character. No two SPs of a province share one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[0-9A-HJ-NP-RTUW-Y]{2}[0-9]{6}[0-9A-HJ-NP-RTUW-Y]{10}$", example = "91350100M000100Y43")]
    pub credit_code: Option<String>,
    /// The trade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 64, example = "便利店零售")]
    pub trade: Option<String>,
    /// Expected sales per month, in yuan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_monthly_sales: Option<Input<Yuan>>,
    /// The assessment of the risks. The SP does not see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 1000, example = "已实地核查门店，经营三年，无处罚记录。")]
    pub risk_assessment: Option<String>,
}

/// The status, the limits and the licence of an SP, as the SP itself may see them.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpStanding)]
pub struct SpStandingResponse {
    /// The SP.
    pub sp_id: SpId,
    /// Status of an SP.
    pub status: SpStatus,
    /// True if an expired licence is the only reason for the suspension, so that a renewal ends it.
    pub suspended_for_licence: bool,
    /// Risk grade of an SP; absent if the SP has no grade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_grade: Option<RiskGrade>,
    /// The maximum unit price, in yuan; absent if it is unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price_max: Option<Yuan>,
    /// The maximum sales per day, in yuan; absent if they are unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub daily_limit: Option<Yuan>,
    /// With `daily_limit`: today's orders that are not declined, expired or reversed, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sales_today: Option<Yuan>,
    /// The licence that expires first; absent if the SP was admitted without documents.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub licence: Option<SpLicence>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A licence of an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SpLicence {
    /// Kind of an SP's document.
    pub kind: DocumentKind,
    /// The last valid day, in China.
    pub valid_until: Day,
    /// True if the licence has expired.
    pub expired: bool,
    /// The day on which the SP is suspended unless it renews the licence; absent if the policy does not enforce
    /// licences.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspension_on: Option<Day>,
}

/// The supervision of an SP, for staff.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpSupervision)]
pub struct SpSupervisionResponse {
    /// The status, the limits and the licence.
    pub standing: SpStandingResponse,
    /// The application, which has the profile and the documents; absent if the SP was admitted without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application_id: Option<SpApplicationId>,
    /// The day of the latest review; absent if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reviewed_on: Option<Day>,
    /// The day on which the next review is due; absent if the policy requires none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub review_due_on: Option<Day>,
    /// The terms that the grade proposes; absent if the SP has no grade. `PUT /v1/agreements/{counterparty}` sets them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposed_terms: Option<SpRiskTerms>,
    /// The terms that apply today.
    pub agreed_terms: SpRiskTerms,
    /// The latest 100 events, newest first.
    pub history: Vec<SpSupervisionEntry>,
}

/// The reserve and the payout delay of an SP, as in `settle` of an agreement.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SpRiskTerms {
    /// The part of net sales that is kept as a reserve, in parts per million.
    pub reserve_ppm: u32,
    /// Days after which a part of the reserve is released.
    pub reserve_days: u16,
    /// Working days from the end of a settlement period to its payout.
    pub delay_days: u16,
}

/// An event in the supervision of an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SpSupervisionEntry {
    /// Time of the event.
    pub at: Timestamp,
    /// Event in the supervision of an SP; for an expired licence, `suspended` or `resumed`. A caller without
    /// `risk_case.read` gets `risk_control` in place of `case_confirmed`.
    pub event: SupervisionEvent,
    /// The grade after the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_grade: Option<RiskGrade>,
    /// The staff user; absent if a rule has caused the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// That user's finding or reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// With `case_confirmed`: the risk case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work_order_id: Option<WorkOrderId>,
}

/// A periodic review that is due.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SpReviewTask {
    /// The SP.
    pub sp_id: SpId,
    /// The SP's name.
    pub name: String,
    /// The current grade; absent if the task is to set the first one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_grade: Option<RiskGrade>,
    /// The day on which the review is due.
    pub due_on: Day,
    /// True if that day has passed.
    pub overdue: bool,
}

/// A page of the reviews that are due.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SpReviewTaskList)]
pub struct SpReviewTaskListResponse {
    /// The reviews, ordered by SP id.
    pub reviews: Vec<SpReviewTask>,
    /// The number of reviews on all pages.
    pub total: usize,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A review that leaves the grade unchanged.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordSpReview)]
pub struct SpReviewRequest {
    /// What was checked and found. The SP does not see it.
    #[schema(max_length = 1000, example = "证照有效，交易与申报的行业相符。")]
    pub finding: String,
}

/// A new risk grade.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetSpGrade)]
pub struct SpGradeRequest {
    /// Risk grade of an SP.
    pub risk_grade: Input<RiskGrade>,
    /// The reason. The SP does not see it.
    #[schema(max_length = 200, example = "退款率持续偏高")]
    pub reason: String,
}

/// Reads the status, the limits and the licence of an SP.
pub fn standing(sp: &str) -> Request<SpStandingResponse> {
    Request::at("GET", &["sps", sp, "standing"])
}

/// Reads the supervision of an SP.
pub fn supervision(sp: &str) -> Request<SpSupervisionResponse> {
    Request::at("GET", &["sps", sp, "supervision"])
}

/// Lists the reviews that are due. The filters are `due_within_days`, `cursor` and `limit`.
pub fn due_reviews(filters: &[(&str, &str)]) -> Request<SpReviewTaskListResponse> {
    Request::at("GET", &["sp-reviews"]).query(filters)
}

/// Records a review.
pub fn record_review(sp: &str, body: &SpReviewRequest) -> Request {
    Request::at("POST", &["sps", sp, "reviews"]).json(body)
}

/// Changes an SP's grade. The request awaits a checker.
pub fn set_grade(sp: &str, body: &SpGradeRequest) -> Request {
    Request::at("PUT", &["sps", sp, "grade"]).json(body)
}
