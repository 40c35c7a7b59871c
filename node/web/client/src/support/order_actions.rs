//! Types for the actions that staff can take on an order, and for refunds of an incident.

use mpss_values::{IncidentOrderStatus, Input, OrderActionKind, OrderId, OrderStatus, PaymentId, PhoneNumber, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Bilingual;
use crate::Request;

/// The actions that an order allows now, and the reasons why it does not allow the others.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OrderActions {
    /// Id of the order.
    pub order_id: OrderId,
    /// Id of its payment.
    pub payment_id: PaymentId,
    /// Status of the order.
    pub status: OrderStatus,
    /// The actions. Each also needs its permission.
    pub actions: Vec<OrderAction>,
}

/// An action on an order, with its effect or the reason why it would be refused.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OrderAction {
    /// The operation.
    pub action: OrderActionKind,
    /// The most that the action returns, in yuan. Absent if it would be refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Yuan>,
    /// The error code with which the action would be refused. Absent if it is possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "reversal_window_closed")]
    pub refusal: Option<String>,
    /// The effect of the action, or the reason for the refusal.
    pub text: Bilingual,
}

/// A request to refund the orders of one incident.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RefundIncident)]
pub struct RefundIncidentRequest {
    /// Ids of the orders, all of one serving province. A repeated id counts once.
    #[schema(min_items = 1, max_items = 500)]
    pub order_ids: Vec<Input<OrderId>>,
    /// The amount to refund of each order, in yuan. By default, all that the order has left at the time of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
    /// Description of the incident, for the checker and the audit log.
    #[schema(max_length = 200, example = "The merchant confirmed orders that it did not deliver")]
    pub reason: String,
}

/// An incident, with the result for each of its orders.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Incident {
    /// The sum of the orders that are neither refused nor cancelled, in yuan.
    pub amount: Yuan,
    /// The maker.
    pub maker: String,
    /// The maker's description.
    pub reason: String,
    /// The orders, as the request listed them.
    pub orders: Vec<IncidentOrder>,
}

/// One order of an incident.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IncidentOrder {
    /// Id of the order.
    pub order_id: OrderId,
    /// The buyer's number, masked for staff. Absent if the order is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<PhoneNumber>,
    /// Title of the product. Absent if the order is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The requested amount, in yuan.
    pub amount: Yuan,
    /// `waiting` for the approval, `pending` at the buyer's home province, `refunded`, `refused` (before the approval:
    /// would be refused now), or `cancelled` because the request was rejected or has expired.
    pub status: IncidentOrderStatus,
    /// The error code of a refused order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "already_reversed")]
    pub refusal: Option<String>,
    /// The reason for the refusal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Bilingual, required = false)]
    pub text: Option<Bilingual>,
}

/// Lists the actions on an order.
pub fn order_actions(id: &str) -> Request<OrderActions> {
    Request::at("GET", &["orders", id, "actions"])
}

/// Requests the refunds of an incident.
pub fn refund_incident(incident: &RefundIncidentRequest) -> Request {
    Request::post("/v1/incident-refunds", incident)
}

/// Gets the incident of an approval request.
pub fn incident(approval_id: &str) -> Request<Incident> {
    Request::at("GET", &["approvals", approval_id, "orders"])
}
