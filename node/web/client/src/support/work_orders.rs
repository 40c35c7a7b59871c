//! Types and requests for work orders (工单).

use bytes::Bytes;
use mpss_values::{
    AgentStatus, Audience, DisputeId, EscalationReason, Input, MerchantTopic, OrderId, PhoneNumber, ProvinceId,
    SecondLineResult, SpId, Timestamp, WorkOrderActionKind, WorkOrderAuthor, WorkOrderChannel, WorkOrderCustomer,
    WorkOrderDeadline, WorkOrderEntryKind, WorkOrderId, WorkOrderKind, WorkOrderQueue, WorkOrderStatus,
    WorkOrderTextAction,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Bilingual;
use crate::Request;

/// A new work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = OpenWorkOrder)]
pub struct OpenWorkOrderRequest {
    /// `question`, `complaint` or `fault`. Also `refund` for subscribers, and `merchant` for SPs. Staff can open those
    /// and `dispute`, `loss_report`, `password` and `risk_case`, which the subscriber does not see.
    pub kind: Input<WorkOrderKind>,
    /// The request, which may have several lines. The customer sees it.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "已扣款，但没有收到卡密")]
    pub text: String,
    /// The subscriber's number; for staff only. Without it the work order is internal, unless it is a merchant's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<Input<PhoneNumber>>,
    /// The order that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Input<OrderId>>,
    /// The SP that it is about, by default the order's; for staff only. Required for a merchant's work order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<Input<SpId>>,
    /// The topic of a merchant's work order. `products` and `admission` go to the reviewers; `orders`, `settlement` and
    /// `other` to customer service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<Input<MerchantTopic>>,
}

/// A text to add to a work order, and its effect.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AddWorkOrderEntry)]
pub struct WorkOrderEntryRequest {
    /// `reply` is a message between staff and the customer; the customer's reply to a solved work order reopens it. For
    /// staff only: `ask_customer` and `ask_merchant` wait for an answer; `note` is internal; `record_call` is the
    /// internal summary of a call; `move` passes a merchant's work order to the reviewers or back; `solve` gives the
    /// resolution. The second line ends an escalation with `answer`, or once with `return`.
    pub action: Input<WorkOrderTextAction>,
    /// The text, which may have several lines.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "已向商户核实，卡密将在今天补发")]
    pub text: String,
}

/// An escalation to the second line.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = EscalateWorkOrder)]
pub struct EscalateRequest {
    /// Reason for an escalation to the second line.
    pub reason: Input<EscalationReason>,
    /// What the customer wants.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "退回 60.00 元")]
    pub wanted: String,
    /// What the first line has checked.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "订单已扣款，商户称已发货")]
    pub checked: String,
}

/// The assignment of a work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AssignWorkOrder)]
pub struct AssignRequest {
    /// The sign-in name of a user who works in the work order's queue; by default the caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[!-~]{1,32}$", example = "mei")]
    pub assignee: Option<String>,
}

/// Links to add to a work order. An existing link cannot be changed.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LinkWorkOrder)]
pub struct LinkRequest {
    /// The order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Input<OrderId>>,
    /// The SP; by default the order's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<Input<SpId>>,
}

/// The customer's closing of a work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CloseWorkOrder)]
pub struct CloseRequest {
    /// The rating, 1 to 5; higher is better.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 5, example = 5)]
    pub rating: Option<u8>,
}

/// A work order as of the request that opened or changed it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkOrderReceipt)]
pub struct WorkOrderReceiptResponse {
    /// The work order.
    pub work_order_id: WorkOrderId,
    /// Status of a work order.
    pub status: WorkOrderStatus,
    /// Deadline of the first reply.
    pub reply_due: Timestamp,
    /// Deadline of the resolution.
    pub resolution_due: Timestamp,
}

/// A work order, as the caller may see it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkOrder)]
pub struct WorkOrderResponse {
    /// The work order.
    pub work_order_id: WorkOrderId,
    /// The province that stores it.
    pub province: ProvinceId,
    /// Kind of work order.
    pub kind: WorkOrderKind,
    /// Status of a work order.
    pub status: WorkOrderStatus,
    /// How it was opened: by `staff`, on the `web` or through the API, by `sms`, by `voice`, or by the `system`.
    pub channel: WorkOrderChannel,
    /// The party that gets the replies: the `subscriber`, the `merchant`, or `none` for an internal work order.
    pub customer: WorkOrderCustomer,
    /// The start of the first text that the caller sees. Only a text from the system differs between the languages.
    pub summary: Bilingual,
    /// The linked number. Not for merchants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<PhoneNumber>,
    /// The linked order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<OrderId>,
    /// The linked SP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
    /// The SP's name, if it is of this province.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_name: Option<String>,
    /// The dispute that the work order follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dispute_id: Option<DisputeId>,
    /// The topic of a merchant's work order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<MerchantTopic>,
    /// Time of the opening.
    pub opened_at: Timestamp,
    /// Time of the last entry that the caller sees.
    pub updated_at: Timestamp,
    /// Deadline of the first reply. An objection sets a new one.
    pub reply_due: Timestamp,
    /// Time of that reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replied_at: Option<Timestamp>,
    /// Deadline of the resolution. An objection sets a new one.
    pub resolution_due: Timestamp,
    /// The time by which staff have promised to call back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_back_due: Option<Timestamp>,
    /// For a solved work order, the time at which it is closed; the customer can object until then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closes_at: Option<Timestamp>,
    /// The customer's rating, from 1 (worst) to 5.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rating: Option<u8>,
    /// The team and the users who have it. Only for staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = WorkOrderHandling, required = false)]
    pub handling: Option<WorkOrderHandling>,
    /// The history that the caller sees, oldest first. Empty in a list.
    pub entries: Vec<WorkOrderEntry>,
    /// What the caller may do now: the actions of an entry, and `attach`, `assign`, `link`, `escalate`, `pick_up` and
    /// `close`. Empty in a list.
    pub actions: Vec<WorkOrderActionKind>,
}

/// The internal state of a work order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderHandling {
    /// Team that handles a work order.
    pub queue: WorkOrderQueue,
    /// The user who is the customer's contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "mei")]
    pub assignee: Option<String>,
    /// The reason for the escalation, while the work order is with the second line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub escalation_reason: Option<EscalationReason>,
    /// Deadline of the second line's pick-up, until that has happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pick_up_due: Option<Timestamp>,
    /// The second-line user who has picked it up.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "chen@00")]
    pub second_line_assignee: Option<String>,
    /// How the second line has ended the last escalation, `answered` or `returned`, until staff next address the customer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_line_result: Option<SecondLineResult>,
    /// A reason to escalate that the work order's links show.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suggested_escalation: Option<EscalationReason>,
    /// The missed deadlines, of `first_reply`, `resolution`, `pick_up` and `call_back`.
    pub overdue: Vec<WorkOrderDeadline>,
}

/// One event in the history of a work order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderEntry {
    /// The position in the history that the caller sees, from 1.
    pub number: u32,
    /// Time of the event.
    pub at: Timestamp,
    /// Kind of entry of a work order.
    pub kind: WorkOrderEntryKind,
    /// Author of an entry of a work order.
    pub author: WorkOrderAuthor,
    /// The staff user: for staff the sign-in name, for customers the staff number (工号).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "1001")]
    pub staff: Option<String>,
    /// The readers besides staff: none if it is `internal`, the `customer`, or the `merchant` whom staff have asked.
    pub audience: Audience,
    /// A person's text. For an assignment it is the assignee, and for a link the ids.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The system's text.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Bilingual, required = false)]
    pub system_text: Option<Bilingual>,
    /// The attached file.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = AttachmentInfo, required = false)]
    pub attachment: Option<AttachmentInfo>,
    /// The escalation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = WorkOrderEscalation, required = false)]
    pub escalation: Option<WorkOrderEscalation>,
}

/// What the first line has told the second.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderEscalation {
    /// Reason for an escalation to the second line.
    pub reason: EscalationReason,
    /// What the customer wants. If the system has escalated, the customer's latest message, which may be empty.
    pub wanted: String,
    /// What was checked. If the system has escalated, the latest text from staff, which may be empty.
    pub checked: String,
}

/// An attached file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct AttachmentInfo {
    /// The file name, whose extension matches the contents.
    #[schema(example = "receipt.png")]
    pub name: String,
    /// The media type, as detected from the contents.
    #[schema(example = "image/png")]
    pub media_type: String,
    /// Size in bytes.
    pub bytes: u32,
}

/// A page of work orders.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkOrderPage)]
pub struct WorkOrderListResponse {
    /// The work orders, without their entries.
    pub work_orders: Vec<WorkOrderResponse>,
    /// The cursor of the next page; absent on the last. A page that has a cursor may be short or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// The provinces that were asked and did not respond.
    pub missing_provinces: Vec<ProvinceId>,
}

/// An agent's availability for transferred calls.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetAgentAvailability)]
pub struct AvailabilityRequest {
    /// The agent's extension. Omit it to stop taking calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[0-9]{2,8}$", example = "8001")]
    pub extension: Option<String>,
}

/// An agent's availability for transferred calls.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = AgentAvailability)]
pub struct AvailabilityResponse {
    /// `available`, `busy` with a call, or `away`.
    pub status: AgentStatus,
    /// The extension that the agent gave last.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "8001")]
    pub extension: Option<String>,
    /// The time at which the availability ends, unless the agent is away.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// The work order of the last call that was transferred to the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work_order_id: Option<WorkOrderId>,
}

/// Opens a work order.
pub fn open_work_order(body: &OpenWorkOrderRequest) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders"]).json(body)
}

/// Lists work orders. The filters are `view`, `status`, `kind`, `msisdn`, `order`, `sp`, `everywhere`, `cursor` and
/// `limit`.
pub fn work_orders(filters: &[(&str, &str)]) -> Request<WorkOrderListResponse> {
    Request::at("GET", &["work-orders"]).query(filters)
}

/// Reads a work order with its history.
pub fn work_order(id: &str) -> Request<WorkOrderResponse> {
    Request::at("GET", &["work-orders", id])
}

/// Adds a text; see [`WorkOrderEntryRequest::action`].
pub fn add_entry(id: &str, action: &str, text: &str) -> Request<WorkOrderReceiptResponse> {
    let body = WorkOrderEntryRequest { action: action.into(), text: text.to_owned() };
    Request::at("POST", &["work-orders", id, "entries"]).json(body)
}

/// Assigns a work order to a user, by default the caller.
pub fn assign(id: &str, assignee: Option<&str>) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders", id, "assign"]).json(AssignRequest { assignee: assignee.map(str::to_owned) })
}

/// Links an order or an SP.
pub fn link(id: &str, body: &LinkRequest) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders", id, "links"]).json(body)
}

/// Escalates a work order to the second line.
pub fn escalate(id: &str, body: &EscalateRequest) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders", id, "escalate"]).json(body)
}

/// Picks up an escalated work order for the second line.
pub fn pick_up(id: &str) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders", id, "pick-up"])
}

/// Closes or rates a work order, as its customer.
pub fn close(id: &str, rating: Option<u8>) -> Request<WorkOrderReceiptResponse> {
    Request::at("POST", &["work-orders", id, "close"]).json(CloseRequest { rating })
}

/// Attaches a file. With `is_internal`, only staff see it.
pub fn attach(id: &str, name: &str, is_internal: bool, file: Bytes) -> Request<WorkOrderReceiptResponse> {
    let request = Request::at("POST", &["work-orders", id, "attachments"]).query(&[("name", name)]);
    request.optional_query("internal", is_internal.then_some("true")).body("application/octet-stream", file)
}

/// Downloads the file of the entry with this [`WorkOrderEntry::number`]. The response is not JSON.
pub fn attachment(id: &str, number: u32) -> Request {
    Request::at("GET", &["work-orders", id, "attachments", &number.to_string()])
}

/// Reads the caller's availability for transferred calls.
pub fn availability() -> Request<AvailabilityResponse> {
    Request::at("GET", &["agent-availability"])
}

/// Makes the caller available at an extension, also after a call, or with `None` unavailable.
pub fn set_availability(extension: Option<&str>) -> Request {
    Request::at("PUT", &["agent-availability"]).json(AvailabilityRequest { extension: extension.map(str::to_owned) })
}
