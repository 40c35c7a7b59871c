//! Orders, and their confirmation, reversal and refund.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::amount::{fen, yuan};
use crate::strings::{Secret, Str, Text};

/// A request to place an order.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PlaceOrder, example = json!({
    "msisdn": "18912345678", "product_id": "G20260101120000000-44-00001", "quantity": 1, "payment_password": "482913", "channel": "app"
}))]
pub struct PlaceOrderRequest<'a> {
    /// The buyer's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// Id of the product.
    #[serde(borrow)]
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    pub product_id: Str<'a>,
    /// Quantity.
    #[schema(minimum = 1, maximum = 1000, example = 1)]
    pub quantity: u32,
    /// Id of the account to debit. Cannot be combined with `account_kind`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "A20260101120000000-44-00001")]
    pub account_id: Option<Str<'a>>,
    /// Kind of the account to debit: `virtual`, `communication` or `bank`. Without this field and `account_id`, the
    /// subscriber's default account pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "virtual")]
    pub account_kind: Option<Str<'a>>,
    /// Payment password, six digits. Optional for a small bill of a customer whose earlier bill was paid with it,
    /// if the payer's home province gets the request with the payer's session, or from a channel that verifies numbers.
    #[serde(default, borrow, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Option<Secret<'a>>,
    /// Sends the buyer a code by SMS instead of checking the password. A reply or `POST /v1/confirmations` pays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(example = false)]
    pub confirm_by_sms: bool,
    /// Sales channel: `web`, `wap`, `sms`, `ivr` or `app`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "app")]
    pub channel: Str<'a>,
    /// Province in which the buyer is now. Ignored unless the caller is a channel of the product's province. Without it,
    /// the network locates the buyer of a roaming product.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "44")]
    pub location: Option<Str<'a>>,
    /// Number of the bill to pay. Required for `bill_payment` products.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, pattern = "^[!-~]{1,32}$", example = "E-2026-10-008650")]
    pub bill_number: Option<Str<'a>>,
    /// Amount due in yuan, as shown to the payer. Required with `bill_number`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "86.50")]
    pub bill_amount: Option<Str<'a>>,
    /// Recipient's name, at most 64 characters. Required for `shopping` products.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 64, example = "王芳")]
    pub recipient_name: Option<Str<'a>>,
    /// Recipient's phone number, at most 20 characters. Required for `shopping` products.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 20, example = "02088886666")]
    pub recipient_phone: Option<Str<'a>>,
    /// Delivery address, at most 200 characters. Required for `shopping` products.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 200, example = "广州市天河区五山路381号")]
    pub recipient_address: Option<Str<'a>>,
}

impl<'a> PlaceOrderRequest<'a> {
    /// Creates a request for one unit, paid from the stored-value account through the `app` channel.
    #[must_use]
    pub fn new(msisdn: &'a str, product_id: &'a str, password: &'a str) -> Self {
        let msisdn = msisdn.into();
        let product_id = product_id.into();
        let payment_password = Some(password.into());
        Self { msisdn, product_id, quantity: 1, payment_password, channel: "app".into(), ..Self::default() }
    }
}

/// A request to reverse an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReverseOrder)]
pub struct ReverseOrderRequest<'a> {
    /// Reason, kept for audit.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 200, example = "the bus was cancelled")]
    pub reason: Str<'a>,
}

/// A request to refund an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RefundOrder)]
pub struct RefundOrderRequest<'a> {
    /// Amount in yuan; the whole or a part.
    #[serde(borrow)]
    #[schema(value_type = String, example = "2.00")]
    pub amount: Str<'a>,
    /// Reason, kept for audit.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 200, example = "one of three tickets was not used")]
    pub reason: Str<'a>,
}

/// A subscriber's reply to a purchase confirmation.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmOrder, example = json!({
    "msisdn": "18912345678", "order_id": "O20260101120000000-44-00001", "code": "482913", "decision": "agree"
}))]
pub struct ConfirmOrderRequest<'a> {
    /// The subscriber's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// The order that the code is for. Required unless the request has `transfer_id` or a channel's token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "O20260101120000000-44-00001")]
    pub order_id: Option<Str<'a>>,
    /// The transfer that the code is for, instead of an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "T20260101120000000-44-00001")]
    pub transfer_id: Option<Str<'a>>,
    /// The six-digit code sent by SMS.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){6}$")]
    pub code: Secret<'a>,
    /// `agree` or `refuse`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "agree")]
    pub decision: Str<'a>,
}

/// The shipment of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Shipment)]
pub struct OrderShipment {
    /// `not_shipped`, `shipped` or `received`.
    #[schema(example = "shipped")]
    pub status: String,
    /// The carrier's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "顺丰")]
    pub carrier: Option<String>,
    /// The carrier's tracking number.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "SF1020304050607")]
    pub tracking_number: Option<String>,
    /// Time of shipment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub shipped_at: Option<String>,
    /// Time of receipt.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub received_at: Option<String>,
}

/// Result of a subscriber's reply to a purchase confirmation.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Confirmation)]
pub struct ConfirmationResponse {
    /// Id of the order; absent for a transfer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: Option<String>,
    /// Id of the transfer; absent for an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "T20260101120000000-44-00001")]
    pub transfer_id: Option<String>,
    /// Title of the product, or the masked number of a transfer's payee.
    #[schema(example = "双色球")]
    pub title: String,
    /// Amount in yuan.
    #[schema(example = "12.30")]
    pub amount: String,
    /// `agree` (the order is paid, reserved or being paid) or `refuse` (it is declined).
    #[schema(example = "agree")]
    pub decision: String,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// A maker-checker approval of a change to an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Approval)]
pub struct OrderApproval {
    /// Id of the approval request.
    pub approval_id: String,
    /// Staff user who requested the change (maker). Subscribers and SPs get the staff number instead of the name.
    pub maker: String,
    /// Staff user who approved the change (checker), in the same form.
    pub checker: String,
    /// The log index of its entries in the timeline.
    pub log_index: u64,
}

/// An order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Order)]
pub struct OrderResponse {
    /// Id of the order, which contains the serving province.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    pub order_id: Text,
    /// `created`, `awaiting_confirmation`, `paying`, `reserved`, `paid`, `delivering`, `delivered`, `declined`, `expired`,
    /// `reversing`, `reversed`, `partly_refunded` or `refunded`.
    #[schema(value_type = String, example = "delivering")]
    pub status: Text,
    /// The buyer's number.
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Text,
    /// The serving province.
    #[schema(value_type = String, example = "44")]
    pub serving_province: Text,
    /// The home province, which debits the buyer.
    #[schema(value_type = String, example = "51")]
    pub home_province: Text,
    /// The province the subscriber was in.
    #[schema(value_type = String, example = "44")]
    pub location: Text,
    /// `local`, `roaming` or `national`.
    #[schema(value_type = String, example = "roaming")]
    pub scope: Text,
    /// The product with its terms at the time of purchase.
    pub product: OrderedProduct,
    /// Quantity.
    #[schema(example = 1)]
    pub quantity: u32,
    /// Price times quantity, or what the bill comes to, in yuan.
    #[schema(value_type = String, example = "12.30")]
    pub amount: Text,
    /// Number of the bill that the order pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "E-2026-10-008650")]
    pub bill_number: Option<String>,
    /// The draw that the bet is for, when there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "26130")]
    pub draw_id: Option<Text>,
    /// The till or printed sign at which the order was placed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "Y20260101120000000-44-00001")]
    pub terminal_id: Option<Text>,
    /// Total refunded so far, in yuan.
    #[schema(value_type = String, example = "0.00")]
    pub refunded: Text,
    /// Total of refunds still pending, in yuan.
    #[schema(value_type = String, example = "0.00")]
    pub refund_pending: Text,
    /// Id of the order's payment.
    #[schema(value_type = String, example = "P20260101120000000-44-00001")]
    pub payment_id: Text,
    /// Kind of the paying account; null while the order awaits confirmation, or if only another province knows it.
    #[schema(value_type = Option<String>, example = "virtual")]
    pub account_kind: Option<Text>,
    /// Id of the paying account, if the request named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "A20260101120000000-51-00001")]
    pub account_id: Option<Text>,
    /// `web`, `wap`, `sms`, `ivr` or `app`.
    #[schema(value_type = String, example = "app")]
    pub channel: Text,
    /// Deadline for the SP's delivery result; absent until delivery is requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub deliver_by: Option<Text>,
    /// Latest time of the next automatic step of an open order; in responses to GET.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub resolves_by: Option<Text>,
    /// Calls to the external system that holds the buyer's money; in responses to GET from the home province.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<RailCallInfo>,
    /// Shipment of a physical product; in responses to GET.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = OrderShipment, required = false)]
    pub shipment: Option<OrderShipment>,
    /// Changes that staff made under maker-checker.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvals: Vec<OrderApproval>,
    /// Events of the order, oldest first.
    pub timeline: Vec<TimelineItem>,
    /// Position in the serving province's log at which this was read.
    pub log_index: u64,
}

impl OrderResponse {
    /// Returns `true` if the order has not reached a final status.
    #[must_use]
    pub fn is_open(&self) -> bool {
        matches!(
            self.status.as_str(),
            "created" | "awaiting_confirmation" | "paying" | "paid" | "reserved" | "delivering" | "reversing"
        )
    }

    /// Returns the refundable amount in yuan, if any.
    #[must_use]
    pub fn refundable(&self) -> Option<String> {
        let fen = |amount: &str| fen(amount).unwrap_or(0);
        let left = fen(&self.amount) - fen(&self.refunded) - fen(&self.refund_pending);
        let is_kept = matches!(self.status.as_str(), "delivered" | "partly_refunded");
        (is_kept && left > 0).then(|| yuan(left))
    }

    /// Returns the time at which the order was placed.
    #[must_use]
    pub fn placed_at(&self) -> &str {
        self.timeline.first().map_or("", |entry| entry.at.as_str())
    }

    /// Returns the error code of a declined order.
    #[must_use]
    pub fn declined_because(&self) -> Option<&str> {
        let declined = self.timeline.iter().find(|entry| entry.event == "declined")?;
        declined.detail.split(':').next()
    }

    /// Returns `true` if the timeline contains `event`.
    #[must_use]
    pub fn has(&self, event: &str) -> bool {
        self.timeline.iter().any(|entry| entry.event == event)
    }
}

/// The product bought.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = OrderedProduct)]
pub struct OrderedProduct {
    /// The product.
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    pub product_id: Text,
    /// The version of its terms, counting from 1.
    pub version: u32,
    /// The SP that sells it.
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    pub sp_id: Text,
    /// The SP's name.
    #[schema(value_type = String)]
    pub sp_name: Text,
    /// Title at the time of purchase.
    #[schema(value_type = String)]
    pub title: Text,
    /// Application type, such as `lottery` or `card_sale`.
    #[schema(value_type = String, example = "lottery")]
    pub application: Text,
    /// Price of one, in yuan.
    #[schema(value_type = String, example = "12.30")]
    pub price: Text,
}

/// An event in the timeline of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TimelineEntry)]
pub struct TimelineItem {
    /// Time of the event.
    #[schema(value_type = String, format = DateTime)]
    pub at: Text,
    /// Name of the event, such as `paid`.
    #[schema(value_type = String, example = "paid")]
    pub event: Text,
    /// Description of the event.
    #[schema(value_type = String, example = "debited by the home province")]
    pub detail: Text,
    /// Log position of the event.
    pub log_index: u64,
}

/// A call to an external payment system, with the schedule for resolving an unknown outcome.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Call)]
pub struct RailCallInfo {
    /// Id of the call.
    #[schema(example = "C20260101120000000-44-00001")]
    pub call_id: String,
    /// `communication`, `bank_real_time`, `bank_pre_freeze`, `recharge` or `upp`.
    #[schema(example = "bank_real_time")]
    pub rail: String,
    /// `hold`, `debit`, `capture`, `release`, `undo`, `void` or `refund`.
    #[schema(example = "debit")]
    pub step: String,
    /// `queued`, `ready`, `sent`, `unknown`, `querying`, `approved`, `declined`, `not_done`, `superseded` or
    /// `abandoned`.
    #[schema(example = "approved")]
    pub phase: String,
    /// Amount in yuan; zero for a recharge card whose value is not known yet.
    #[schema(example = "12.30")]
    pub amount: String,
    /// Whether the external system may have executed the call.
    pub may_have_happened: bool,
    /// Number of times it was sent.
    pub sent: u16,
    /// Number of status queries made.
    pub queries: u8,
    /// Status queries left before reconciliation decides.
    pub queries_left: u8,
    /// Time of the next automatic step.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub next_at: Option<String>,
    /// Time after which an unknown outcome is left to reconciliation.
    #[schema(format = DateTime)]
    pub deadline: String,
}

/// A purchase of the SP's own product that the SP initiates for a subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpCreateCharge)]
pub struct SpChargeRequest<'a> {
    /// The payer's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// Id of the product.
    #[serde(borrow)]
    #[schema(value_type = String, example = "G20260101120000000-44-00001")]
    pub product_id: Str<'a>,
    /// Quantity.
    #[schema(minimum = 1, maximum = 1000, example = 1)]
    pub quantity: u32,
    /// If true, the amount is only reserved until the SP captures it.
    #[serde(default)]
    pub reserve: bool,
}

/// An SP's request to reverse an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpReverseOrder)]
pub struct SpReversalRequest<'a> {
    /// The reason, for the record.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 200, example = "sold out")]
    pub reason: Str<'a>,
}

/// The checker's decision.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ApprovalDecision {
    /// True approves and executes the request. False rejects it, or withdraws the caller's own.
    pub approved: bool,
    /// The reason for a rejection.
    #[schema(max_length = 200, example = "wrong order")]
    pub reason: Option<String>,
}
