//! Types and requests for work orders (工单).

use bytes::Bytes;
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
    #[schema(example = "complaint")]
    pub kind: String,
    /// The request, which may have several lines. The customer sees it.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "已扣款，但没有收到卡密")]
    pub text: String,
    /// The subscriber's number; for staff only. Without it the work order is internal, unless it is a merchant's.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "18912345678")]
    pub msisdn: Option<String>,
    /// The order that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: Option<String>,
    /// The SP that it is about, by default the order's; for staff only. Required for a merchant's work order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "S20260101120000000-44-00001")]
    pub sp_id: Option<String>,
    /// The topic of a merchant's work order. `products` and `admission` go to the reviewers; `orders`, `settlement` and
    /// `other` to customer service.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "other")]
    pub topic: Option<String>,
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
    #[schema(example = "reply")]
    pub action: String,
    /// The text, which may have several lines.
    #[schema(min_length = 1, max_length = 1000, pattern = r"\S", example = "已向商户核实，卡密将在今天补发")]
    pub text: String,
}

/// An escalation to the second line.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = EscalateWorkOrder)]
pub struct EscalateRequest {
    /// `provinces_disagree`, `sp_of_other_province`, `money_in_suspense`, `large_dispute`, `half_time_gone` or
    /// `customer_asked_again`.
    #[schema(example = "sp_of_other_province")]
    pub reason: String,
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
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: Option<String>,
    /// The SP; by default the order's.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "S20260101120000000-44-00001")]
    pub sp_id: Option<String>,
}

/// The customer's closing of a work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CloseWorkOrder)]
pub struct CloseRequest {
    /// The rating, 1 to 5; higher is better.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = 5)]
    pub rating: Option<u8>,
}

/// A work order as of the request that opened or changed it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkOrderReceipt)]
pub struct WorkOrderReceiptResponse {
    /// The work order.
    #[schema(example = "K20260101120000000-44-00001")]
    pub work_order_id: String,
    /// `new`, `in_progress`, `waiting_customer`, `waiting_merchant`, `solved` or `closed`.
    #[schema(example = "new")]
    pub status: String,
    /// Deadline of the first reply.
    #[schema(format = DateTime)]
    pub reply_due: String,
    /// Deadline of the resolution.
    #[schema(format = DateTime)]
    pub resolution_due: String,
}

/// A work order, as the caller may see it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkOrder)]
pub struct WorkOrderResponse {
    /// The work order.
    #[schema(example = "K20260101120000000-44-00001")]
    pub work_order_id: String,
    /// The province that stores it.
    #[schema(example = "44")]
    pub province: String,
    /// `question`, `complaint`, `dispute`, `loss_report`, `password`, `refund`, `merchant`, `fault` or `risk_case`.
    #[schema(example = "complaint")]
    pub kind: String,
    /// `new`, `in_progress`, `waiting_customer`, `waiting_merchant`, `solved` or `closed`.
    #[schema(example = "in_progress")]
    pub status: String,
    /// How it was opened: by `staff`, on the `web` or through the API, by `sms`, by `voice`, or by the `system`.
    #[schema(example = "web")]
    pub channel: String,
    /// The party that gets the replies: the `subscriber`, the `merchant`, or `none` for an internal work order.
    #[schema(example = "subscriber")]
    pub customer: String,
    /// The start of the first text that the caller sees. Only a text from the system differs between the languages.
    pub summary: Bilingual,
    /// The linked number. Not for merchants.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "18912345678")]
    pub msisdn: Option<String>,
    /// The linked order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: Option<String>,
    /// The linked SP.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "S20260101120000000-44-00001")]
    pub sp_id: Option<String>,
    /// The SP's name, if it is of this province.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_name: Option<String>,
    /// The dispute that the work order follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "E20260101120000000-44-00001")]
    pub dispute_id: Option<String>,
    /// For a merchant's work order: `products`, `admission`, `orders`, `settlement` or `other`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "products")]
    pub topic: Option<String>,
    /// Time of the opening.
    #[schema(format = DateTime)]
    pub opened_at: String,
    /// Time of the last entry that the caller sees.
    #[schema(format = DateTime)]
    pub updated_at: String,
    /// Deadline of the first reply. An objection sets a new one.
    #[schema(format = DateTime)]
    pub reply_due: String,
    /// Time of that reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub replied_at: Option<String>,
    /// Deadline of the resolution. An objection sets a new one.
    #[schema(format = DateTime)]
    pub resolution_due: String,
    /// The time by which staff have promised to call back.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub call_back_due: Option<String>,
    /// For a solved work order, the time at which it is closed; the customer can object until then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub closes_at: Option<String>,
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
    pub actions: Vec<String>,
}

/// The internal state of a work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderHandling {
    /// `first_line`, `second_line`, `reviewers` or `compliance`.
    #[schema(example = "first_line")]
    pub queue: String,
    /// The user who is the customer's contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "mei")]
    pub assignee: Option<String>,
    /// While it is with the second line: `provinces_disagree`, `sp_of_other_province`, `money_in_suspense`,
    /// `large_dispute`, `half_time_gone` or `customer_asked_again`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "half_time_gone")]
    pub escalation_reason: Option<String>,
    /// Deadline of the second line's pick-up, until that has happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub pick_up_due: Option<String>,
    /// The second-line user who has picked it up.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "chen@00")]
    pub second_line_assignee: Option<String>,
    /// How the second line has ended the last escalation, `answered` or `returned`, until staff next address the customer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "answered")]
    pub second_line_result: Option<String>,
    /// A reason to escalate that the work order's links show.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "sp_of_other_province")]
    pub suggested_escalation: Option<String>,
    /// The missed deadlines, of `first_reply`, `resolution`, `pick_up` and `call_back`.
    pub overdue: Vec<String>,
}

/// One event in the history of a work order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderEntry {
    /// The position in the history that the caller sees, from 1.
    pub number: u32,
    /// Time of the event.
    #[schema(format = DateTime)]
    pub at: String,
    /// `opened`, `message`, `note`, `system`, `attachment`, `assigned`, `linked`, `moved`, `escalated`, `picked_up`,
    /// `returned`, `answered`, `solved`, `objected`, `closed`, `call_transferred`, `call_back_promised` or `called`.
    #[schema(example = "message")]
    pub kind: String,
    /// `subscriber`, `merchant`, `staff` or `system`.
    #[schema(example = "staff")]
    pub author: String,
    /// The staff user: for staff the sign-in name, for customers the staff number (工号).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "1001")]
    pub staff: Option<String>,
    /// The readers besides staff: none if it is `internal`, the `customer`, or the `merchant` whom staff have asked.
    #[schema(example = "customer")]
    pub audience: String,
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
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct WorkOrderEscalation {
    /// `provinces_disagree`, `sp_of_other_province`, `money_in_suspense`, `large_dispute`, `half_time_gone` or
    /// `customer_asked_again`.
    #[schema(example = "half_time_gone")]
    pub reason: String,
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
    /// The cursor of the next page; absent on the last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// The provinces that were asked and did not respond.
    pub missing_provinces: Vec<String>,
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
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = AgentAvailability)]
pub struct AvailabilityResponse {
    /// `available`, `busy` with a call, or `away`.
    #[schema(example = "available")]
    pub status: String,
    /// The extension that the agent gave last.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "8001")]
    pub extension: Option<String>,
    /// The time at which the availability ends, unless the agent is away.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub until: Option<String>,
    /// The work order of the last call that was transferred to the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "K20260101120000000-44-00001")]
    pub work_order_id: Option<String>,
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
    let body = WorkOrderEntryRequest { action: action.to_owned(), text: text.to_owned() };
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
