//! The explanation of an order's outcome, and its timeline across provinces.

use mpss_values::{OrderId, OrderStatus, ProvinceId, TimelineParty, TimelineStepKind, Timestamp, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Bilingual;
use crate::Request;

/// The reason for the outcome of a purchase, and the next steps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Explanation {
    /// Stable name of the cause. For a declined payment it is usually the error code.
    #[schema(example = "delivery_timed_out")]
    pub cause: String,
    /// One sentence that gives the cause, the outcome and the state of the money.
    pub sentence: Bilingual,
    /// The customer's next step. In a response to a merchant, the merchant's.
    pub customer_action: Bilingual,
    /// The next step for customer service; only in responses to staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Bilingual, required = false)]
    pub staff_action: Option<Bilingual>,
    /// The help article, which the portal serves at `/help/{article}`.
    #[schema(example = "not-delivered")]
    pub article: String,
}

/// The summary of an order. Only the serving province knows the optional fields.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OrderSummary {
    /// Id of the order.
    pub order_id: OrderId,
    /// The serving province.
    pub serving_province: ProvinceId,
    /// The buyer's home province.
    pub home_province: ProvinceId,
    /// The buyer's number; masked except for the buyer.
    /// Empty if no province that has responded knows it.
    #[schema(example = "18912345678")]
    pub msisdn: String,
    /// Amount in yuan.
    pub amount: Yuan,
    /// Status of the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<OrderStatus>,
    /// Title of the product.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "游戏点卡")]
    pub title: Option<String>,
    /// Number of units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = 2)]
    pub quantity: Option<u32>,
    /// The SP's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "珠江商户")]
    pub sp_name: Option<String>,
}

/// A party to an order: one column of its sequence diagram.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TimelineParticipant {
    /// `subscriber`, `serving`, `home`, `provider` (a bank, the ISMP or the UPP), `merchant` or `staff`. A local order
    /// has no `home`.
    pub id: TimelineParty,
    /// The name to show.
    pub name: Bilingual,
}

/// One step of an order's timeline.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TimelineStep {
    /// Time of the step, by the clock of `province`. Absent if the step describes a present state or has not happened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
    /// The province that recorded the step, or that has not answered.
    pub province: ProvinceId,
    /// Id of the participant that took the step.
    pub from: TimelineParty,
    /// Id of the participant that was addressed; the same as `from` for an internal step.
    pub to: TimelineParty,
    /// Kind of step in the timeline of an order.
    pub kind: TimelineStepKind,
    /// Description of the step.
    pub text: Bilingual,
    /// Whether the step failed or was refused.
    pub failed: bool,
}

/// The explanation of an order, with its timeline.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = OrderExplanation)]
pub struct WhyResponse {
    /// The order.
    pub order: OrderSummary,
    /// The reason for its outcome.
    pub explanation: Explanation,
    /// The participants that the timeline names, in the order of the diagram's columns.
    pub participants: Vec<TimelineParticipant>,
    /// The steps, ordered by causality and then by time.
    pub timeline: Vec<TimelineStep>,
    /// The provinces whose records are missing. Each also has a step of the kind `no_answer`.
    pub missing_provinces: Vec<ProvinceId>,
    /// For staff: the version of the home province's policy that decided the payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_version: Option<u32>,
    /// For staff: the key or table of that policy that rejected the payment, or else the error code.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "accounts.limits.virtual.basic.daily")]
    pub rule: Option<String>,
}

/// Explains an order.
pub fn explain_order(id: &str) -> Request<WhyResponse> {
    Request::at("GET", &["orders", id, "why"])
}
