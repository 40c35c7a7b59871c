//! Types and requests for disputes (争议) and chargebacks.

use mpss_values::{
    AdjustmentId, DifferenceId, DisputeActionKind, DisputeEntryAction, DisputeEvent, DisputeGround, DisputeId,
    DisputeOutcome, DisputeParty, DisputeReason, DisputeStatus, Input, OrderId, PhoneNumber, ProvinceId, SpId,
    Timestamp, WorkOrderId, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Bilingual;
use super::work_orders::AttachmentInfo;
use crate::Request;

/// A buyer's claim against an order.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = OpenDispute)]
pub struct OpenDisputeRequest {
    /// Reason for which a customer can open a dispute.
    pub reason: Input<DisputeGround>,
    /// The buyer's statement, which may have several lines. The SP sees it.
    #[schema(
        min_length = 1,
        max_length = 1000,
        pattern = r"^\S([^\x00-\x09\x0b-\x1f\x7f-\x9f]*\S)?$",
        example = "已扣款，但点卡没有到账"
    )]
    pub text: String,
    /// The amount claimed, in yuan; by default all that can be refunded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
}

/// An action of the buyer or of the SP.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AddDisputeEntry)]
pub struct DisputeEntryRequest {
    /// The SP contests the claim with `answer`, or grants it with `accept`. The buyer can `withdraw` it. Either party can
    /// `comment`, and `appeal` against a decision.
    pub action: Input<DisputeEntryAction>,
    /// The statement, which both parties see. Required, except to accept or to withdraw.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(
        min_length = 1,
        max_length = 1000,
        pattern = r"^\S([^\x00-\x09\x0b-\x1f\x7f-\x9f]*\S)?$",
        example = "点卡已于 10:02 充入游戏账号，见附件"
    )]
    pub text: Option<String>,
}

/// The second line's decision.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = DecideDispute)]
pub struct DisputeDecisionRequest {
    /// The version of the dispute that was reviewed, 1 to 1000. The decision is refused if there is a newer one.
    #[schema(minimum = 1, maximum = 1000, example = 2)]
    pub version: u32,
    /// The part of the claim that the SP must bear, in yuan, including what is already refunded. Zero rejects the claim.
    pub amount: Input<Yuan>,
    /// The reason, which both parties see.
    #[schema(
        min_length = 1,
        max_length = 1000,
        pattern = r"^\S([^\x00-\x09\x0b-\x1f\x7f-\x9f]*\S)?$",
        example = "商户未能提供充值记录"
    )]
    pub text: String,
}

/// A dispute as of the request that opened or changed it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = DisputeReceipt)]
pub struct DisputeReceiptResponse {
    /// The dispute.
    pub dispute_id: DisputeId,
    /// Status of a dispute.
    pub status: DisputeStatus,
    /// Position in the serving province's log.
    pub log_index: u64,
}

/// A dispute, as the caller may see it. Amounts are in yuan.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Dispute)]
pub struct DisputeResponse {
    /// The dispute.
    pub dispute_id: DisputeId,
    /// The number of events other than comments. A decision names it.
    pub version: u32,
    /// The order.
    pub order_id: OrderId,
    /// The title of the product.
    pub title: String,
    /// The SP.
    pub sp_id: SpId,
    /// The SP's name.
    pub sp_name: String,
    /// The buyer's number; masked for all but the buyer.
    pub msisdn: PhoneNumber,
    /// The buyer's home province.
    pub home_province: ProvinceId,
    /// `not_delivered`, `not_as_described`, `duplicate`, `unauthorized`, `other`, or the bank's `chargeback`.
    pub reason: DisputeReason,
    /// `awaiting_merchant`, `unanswered` (the SP has missed its deadline), `under_review`, `decided` (open to appeal),
    /// `appealed` or `closed`.
    pub status: DisputeStatus,
    /// Once it is closed: `accepted` by the SP, `unanswered`, `decided`, `withdrawn`, `returned` in another way,
    /// `not_refundable` any more, or `chargeback_resolved` by the bank or by finance staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<DisputeOutcome>,
    /// The amount claimed.
    pub amount: Yuan,
    /// The part that the SP must bear as things stand.
    pub awarded: Yuan,
    /// The sum of the completed refunds that the dispute has made.
    pub refunded: Yuan,
    /// The part of the refunds that the operator repays to the SP if its finance staff approve. Absent if there is none,
    /// and for the buyer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compensated: Option<Yuan>,
    /// Time of the opening.
    pub opened_at: Timestamp,
    /// The deadline of the next step: the answer, a late answer, the decision or an appeal. Absent once it is closed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub due: Option<Timestamp>,
    /// Whether the second line has missed its deadline.
    pub is_overdue: bool,
    /// The chargeback's difference, in the home province. Only for staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference_id: Option<DifferenceId>,
    /// The adjustment that posts a chargeback's result, or makes the repayment to the SP. Only for staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub adjustment_id: Option<AdjustmentId>,
    /// The work order that follows the dispute, if it is in this province. Not for the SP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work_order_id: Option<WorkOrderId>,
    /// The events, oldest first. Empty in a list.
    pub history: Vec<DisputeEntry>,
    /// The attached files, oldest first. Empty in a list.
    pub evidence: Vec<DisputeEvidence>,
    /// What the caller may do now: the actions of an entry, and `attach` and `decide`. Empty in a list.
    pub actions: Vec<DisputeActionKind>,
}

/// One event in the history of a dispute.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisputeEntry {
    /// Time of the event.
    pub at: Timestamp,
    /// Event in a dispute.
    pub event: DisputeEvent,
    /// The party that caused the event, `customer` or `merchant`. Absent for the second line, the bank and deadlines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub party: Option<DisputeParty>,
    /// The user who caused it. Only for staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The amount awarded after the event, in yuan.
    pub awarded: Yuan,
    /// The statement or the reason; may be empty.
    pub text: String,
}

/// A file that a party has attached.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DisputeEvidence {
    /// The position among the files, from 1.
    pub number: u32,
    /// Party to a dispute.
    pub party: DisputeParty,
    /// The time at which it was attached.
    pub at: Timestamp,
    /// The file.
    pub file: AttachmentInfo,
}

/// A page of disputes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = DisputePage)]
pub struct DisputeListResponse {
    /// The disputes, newest first.
    pub disputes: Vec<DisputeResponse>,
    /// The cursor of the next page; absent on the last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// The provinces that were asked and did not respond.
    pub missing_provinces: Vec<ProvinceId>,
}

/// The disputes about an order, and whether its buyer can open one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = OrderDisputes)]
pub struct OrderDisputesResponse {
    /// The disputes, oldest first.
    pub disputes: Vec<DisputeResponse>,
    /// The highest amount that the buyer can claim now, in yuan; absent if the order cannot be disputed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disputable: Option<Yuan>,
    /// The reason why it cannot.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Bilingual, required = false)]
    pub obstacle: Option<Bilingual>,
}

/// Opens a dispute about an order.
pub fn open_dispute(order: &str, body: &OpenDisputeRequest) -> Request<DisputeReceiptResponse> {
    Request::at("POST", &["orders", order, "disputes"]).json(body)
}

/// Lists the disputes about an order.
pub fn disputes_of_order(order: &str) -> Request<OrderDisputesResponse> {
    Request::at("GET", &["orders", order, "disputes"])
}

/// Lists disputes. The filters are `view`, `everywhere`, `cursor` and `limit`.
pub fn disputes(filters: &[(&str, &str)]) -> Request<DisputeListResponse> {
    Request::at("GET", &["disputes"]).query(filters)
}

/// Reads a dispute with its history.
pub fn dispute(id: &str) -> Request<DisputeResponse> {
    Request::at("GET", &["disputes", id])
}

/// Sends a party's action; see [`DisputeEntryRequest::action`].
pub fn add_entry(id: &str, action: &str, text: Option<&str>) -> Request<DisputeReceiptResponse> {
    let body = DisputeEntryRequest { action: action.into(), text: text.map(str::to_owned) };
    Request::at("POST", &["disputes", id, "entries"]).json(body)
}

/// Attaches a file, which the caller adds as the body.
pub fn attach(id: &str, name: &str) -> Request<DisputeReceiptResponse> {
    let request = Request::at("POST", &["disputes", id, "attachments"]).query(&[("name", name)]);
    request.header("content-type", "application/octet-stream")
}

/// Downloads the file with this [`DisputeEvidence::number`]. The response is not JSON.
pub fn attachment(id: &str, number: &str) -> Request {
    Request::at("GET", &["disputes", id, "attachments", number])
}

/// Decides a dispute or its appeal. The decision may await a checker.
pub fn decide(id: &str, body: &DisputeDecisionRequest) -> Request {
    Request::at("POST", &["disputes", id, "decision"]).json(body)
}
