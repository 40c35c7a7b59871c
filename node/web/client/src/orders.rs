//! Orders, and their confirmation, reversal and refund.

use mpss_values::{
    AccountId, AccountKind, Application, ApprovalId, BillNumber, CallId, CallPhase, CallStep, Channel,
    ConfirmationDecision, DrawId, Input, OrderEvent, OrderId, OrderStatus, PaymentId, PhoneNumber, ProductId,
    ProvinceId, PurchaseChannel, Rail, RefundId, RefundStatus, Scope, ShipmentStatus, SpId, TerminalId, Text,
    Timestamp, TrackingNumber, TransferId, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::{Secret, Str};

/// A request to place an order.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PlaceOrder, example = json!({
    "msisdn": "18912345678", "product_id": "G20260101120000000-44-00001", "quantity": 1, "payment_password": "482913", "channel": "app"
}))]
pub struct PlaceOrderRequest<'a> {
    /// The buyer's number.
    pub msisdn: Input<PhoneNumber>,
    /// Id of the product.
    pub product_id: Input<ProductId>,
    /// Quantity.
    #[schema(minimum = 1, maximum = 1000, example = 1)]
    pub quantity: u32,
    /// The unit price that the buyer has seen, in yuan. An order with a password, and without a bill, is refused with
    /// `price_changed` at any other price. The buyer's home province requires it in such an order for a national product or
    /// another province's, and authorizes no more than this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Input<Yuan>>,
    /// Id of the account to debit. Cannot be combined with `account_kind`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_id: Option<Input<AccountId>>,
    /// Kind of the account to debit. Without this field and `account_id`, the subscriber's default account pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_kind: Option<Input<AccountKind>>,
    /// Payment password, six digits. Optional for a small bill of a customer whose earlier bill was paid with it,
    /// if the payer's home province gets the request with the payer's session, or from a channel that verifies numbers.
    #[serde(default, borrow, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Option<Secret<'a>>,
    /// Sends the buyer a code by SMS instead of checking the password. A reply or `POST /v1/confirmations` pays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(example = false)]
    pub confirm_by_sms: bool,
    /// Sales channel.
    pub channel: Input<PurchaseChannel>,
    /// Province in which the buyer is now. Ignored unless the caller is a channel of the product's province. Without it,
    /// the network locates the buyer of a roaming product.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<Input<ProvinceId>>,
    /// Number of the bill to pay. Required for `bill_payment` products.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill_number: Option<Input<BillNumber>>,
    /// Amount due in yuan, as shown to the payer. Required with `bill_number`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill_amount: Option<Input<Yuan>>,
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
    pub amount: Input<Yuan>,
    /// Reason, kept for audit.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 200, example = "one of three tickets was not used")]
    pub reason: Str<'a>,
}

/// A refund of an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = RefundSummary)]
pub struct RefundSummary {
    /// The refund's id.
    pub refund_id: RefundId,
    /// Amount in yuan.
    pub amount: Yuan,
    /// Status of a refund. A held refund waits for the SP's funds or for approval.
    pub status: RefundStatus,
}

/// A subscriber's reply to a purchase confirmation.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmOrder, example = json!({
    "msisdn": "18912345678", "order_id": "O20260101120000000-44-00001", "code": "482913", "decision": "agree"
}))]
pub struct ConfirmOrderRequest<'a> {
    /// The subscriber's number.
    pub msisdn: Input<PhoneNumber>,
    /// The order that the code is for. Required unless the request has `transfer_id` or a channel's token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Input<OrderId>>,
    /// The transfer that the code is for, instead of an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transfer_id: Option<Input<TransferId>>,
    /// The six-digit code sent by SMS.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){6}$")]
    pub code: Secret<'a>,
    /// Subscriber's reply to a confirmation request.
    pub decision: Input<ConfirmationDecision>,
}

/// The shipment of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Shipment)]
pub struct OrderShipment {
    /// Status of a shipment.
    pub status: ShipmentStatus,
    /// The carrier's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "顺丰")]
    pub carrier: Option<String>,
    /// The carrier's tracking number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tracking_number: Option<TrackingNumber>,
    /// Time of shipment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shipped_at: Option<Timestamp>,
    /// Time of receipt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub received_at: Option<Timestamp>,
}

/// Result of a subscriber's reply to a purchase confirmation.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Confirmation)]
pub struct ConfirmationResponse {
    /// Id of the order; absent for a transfer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<OrderId>,
    /// Id of the transfer; absent for an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transfer_id: Option<TransferId>,
    /// Title of the product, or the masked number of a transfer's payee.
    #[schema(example = "双色球")]
    pub title: String,
    /// Amount in yuan.
    pub amount: Yuan,
    /// `agree` (the order is paid, reserved or being paid) or `refuse` (it is declined).
    pub decision: ConfirmationDecision,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// A maker-checker approval of a change to an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Approval)]
pub struct OrderApproval {
    /// Id of the approval request.
    pub approval_id: ApprovalId,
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
    pub order_id: OrderId,
    /// Status of an order.
    pub status: OrderStatus,
    /// The buyer's number.
    pub msisdn: PhoneNumber,
    /// The serving province.
    pub serving_province: ProvinceId,
    /// The home province, which debits the buyer.
    pub home_province: ProvinceId,
    /// The province the subscriber was in.
    pub location: ProvinceId,
    /// Subscribers to which a product is sold.
    pub scope: Scope,
    /// The product with its terms at the time of purchase.
    pub product: OrderedProduct,
    /// Quantity.
    #[schema(example = 1)]
    pub quantity: u32,
    /// Price times quantity, or the amount of a bill or an open amount, in yuan.
    pub amount: Yuan,
    /// The SP's own number for the order (商户订单号).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reference: Option<mpss_values::OrderReference>,
    /// Number of the bill that the order pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bill_number: Option<BillNumber>,
    /// The draw that the bet is for, when there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub draw_id: Option<DrawId>,
    /// The till or printed sign at which the order was placed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terminal_id: Option<TerminalId>,
    /// Total refunded so far, in yuan.
    pub refunded: Yuan,
    /// Total of refunds still pending, in yuan.
    pub refund_pending: Yuan,
    /// Id of the order's payment.
    pub payment_id: PaymentId,
    /// Kind of the paying account; null while the order awaits confirmation, or if only another province knows it.
    pub account_kind: Option<AccountKind>,
    /// Id of the paying account, if the request named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<AccountId>,
    /// Channel through which an order was placed.
    pub channel: Channel,
    /// Deadline for the SP's delivery result; absent until delivery is requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deliver_by: Option<Timestamp>,
    /// Latest time of the next automatic step of an open order; in responses to GET.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolves_by: Option<Timestamp>,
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
            self.status,
            OrderStatus::Created
                | OrderStatus::AwaitingConfirmation
                | OrderStatus::Paying
                | OrderStatus::Paid
                | OrderStatus::Reserved
                | OrderStatus::Delivering
                | OrderStatus::Reversing
        )
    }

    /// Returns the refundable amount in yuan, if any.
    #[must_use]
    pub fn refundable(&self) -> Option<Yuan> {
        let left = Yuan(self.amount.0 - self.refunded.0 - self.refund_pending.0);
        let is_kept = matches!(self.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
        (is_kept && left > Yuan::ZERO).then_some(left)
    }

    /// Returns the time at which the order was placed.
    #[must_use]
    pub fn placed_at(&self) -> Timestamp {
        self.timeline.first().map_or_else(|| self.order_id.issued_at(), |entry| entry.at)
    }

    /// Returns the error code of a declined order.
    #[must_use]
    pub fn declined_because(&self) -> Option<&str> {
        let declined = self.timeline.iter().find(|entry| entry.event == OrderEvent::Declined)?;
        declined.detail.split(':').next()
    }

    /// Returns `true` if the timeline contains `event`.
    #[must_use]
    pub fn has(&self, event: OrderEvent) -> bool {
        self.timeline.iter().any(|entry| entry.event == event)
    }
}

/// The product bought.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = OrderedProduct)]
pub struct OrderedProduct {
    /// The product.
    pub product_id: ProductId,
    /// The version of its terms, counting from 1.
    pub version: u32,
    /// The SP that sells it.
    pub sp_id: SpId,
    /// The SP's name.
    #[schema(value_type = String)]
    pub sp_name: Text,
    /// Title at the time of purchase.
    #[schema(value_type = String)]
    pub title: Text,
    /// Application type, such as `lottery` or `card_sale`.
    pub application: Application,
    /// Price of one, in yuan.
    pub price: Yuan,
}

/// An event in the timeline of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TimelineEntry)]
pub struct TimelineItem {
    /// Time of the event.
    pub at: Timestamp,
    /// Name of the event, such as `paid`.
    pub event: OrderEvent,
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
    pub call_id: CallId,
    /// External system through which money moves.
    pub rail: Rail,
    /// Purpose of a call to an external system.
    pub step: CallStep,
    /// Progress of a call to an external system.
    pub phase: CallPhase,
    /// Amount in yuan; zero for a recharge card whose value is not known yet.
    pub amount: Yuan,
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
    pub next_at: Option<Timestamp>,
    /// Time after which an unknown outcome is left to reconciliation.
    pub deadline: Timestamp,
}

/// A purchase of the SP's own product that the SP initiates for a subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpCreateCharge)]
pub struct SpChargeRequest {
    /// The payer's number.
    pub msisdn: Input<PhoneNumber>,
    /// Id of the product.
    pub product_id: Input<ProductId>,
    /// Quantity; default 1. It is always 1 with `amount`, and for a product with `open_amount`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1000, example = 1)]
    pub quantity: Option<u32>,
    /// The amount in yuan, up to the price. Required for a product with `open_amount`; any other product costs its
    /// price times the quantity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
    /// The SP's own number for the order (商户订单号). It must differ from those of the SP's other orders of the
    /// retention period (90 days), including the declined ones and those of its tills.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<Input<mpss_values::OrderReference>>,
    /// If true, the amount is only reserved until the SP captures it.
    #[serde(default)]
    pub reserve: bool,
}

impl SpChargeRequest {
    /// Creates a request for one unit of a product, at its price and without a reference.
    pub fn new(msisdn: &str, product: &str) -> Self {
        Self {
            msisdn: msisdn.into(),
            product_id: product.into(),
            quantity: None,
            amount: None,
            reference: None,
            reserve: false,
        }
    }
}

/// A request to charge all or part of a reservation. Without `amount` and `quantity`, all of it is charged.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpChargeReservation, example = json!({ "amount": "8.00" }))]
pub struct SpChargeReservationRequest {
    /// The amount to charge, in yuan. Unless the product has `open_amount`, it is the price of whole units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
    /// The number of units to charge, instead of `amount`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1000, example = 1)]
    pub quantity: Option<u32>,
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
