//! Orders and their life cycle, kept in the serving province (source §5.3).

pub mod by_phone;
pub(crate) mod by_phone_steps;
pub mod confirmation;
pub(crate) mod debit;
pub(crate) mod delivery;
pub(crate) mod held_refund;
pub(crate) mod incident;
pub mod paid;
pub(crate) mod partner_returns;
pub(crate) mod pay;
pub mod pay_request;
pub mod payment;
pub(crate) mod progress;
pub(crate) mod purchase;
pub(crate) mod record_payment;
pub(crate) mod references;
pub(crate) mod refund;
pub(crate) mod reservation;
pub(crate) mod reversal;
mod unpaid;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::accounts::password::PasswordCheck;
use crate::base::encrypted::EncryptedRecipient;
use crate::base::ids::{
    ApprovalId, EffectId, Msisdn, OrderId, PaymentId, ProductId, ProvinceId, RefundId, ReversalId, SpId, TerminalId,
};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::order_reference::OrderReference;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::compliance::tills::TillSale;
use crate::fulfilment::bills::Bill;
use crate::number_plan::visibility::Scope;
use crate::orders::confirmation::ConfirmationRequest;
use crate::products::{ProductRef, Terms};

/// The orders that this province serves and the payments of its subscribers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct OrderRows {
    pub(crate) by_id: Table<OrderId, Order, 64>,
    pub(crate) payments: Table<PaymentId, payment::Payment, 64>,
    /// The SP's reference of each order that has one.
    pub(crate) references: Table<OrderId, OrderReference, 32>,
    /// Index of `references`. A reference that is used again after the retention period may list several orders.
    pub(crate) by_reference: Table<(SpId, OrderReference, OrderId), (), 32>,
    /// The effect that forwards each refund in flight.
    pub(crate) refund_effects: Table<RefundId, EffectId, 64>,
    /// The refunds that wait, each with its approval request.
    pub(crate) held_refunds: Table<(SpId, RefundId), (HeldRefund, ApprovalId), 32>,
    /// Each SP's refunds, and reversals of delivered orders, that other provinces have not acknowledged, in fen.
    pub(crate) returning: Table<SpId, Money, 64>,
    /// Orders whose home province holds the funds, with the effect that captures them after delivery.
    pub(crate) holds: Table<OrderId, EffectId, 64>,
    /// Orders that only reserve funds in the home province, until they are charged or released.
    pub(crate) reservations: Table<OrderId, (), 64>,
    pub(crate) confirmations: confirmation::Confirmations,
    pub(crate) by_phone: by_phone::PhoneOrders,
    /// By serving province, the highest payment id that was closed without a row.
    watermarks: Table<ProvinceId, PaymentId, 16>,
}

/// An SP's refund that waits for the SP's funds or for a checker.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct HeldRefund {
    pub(crate) sp: SpId,
    pub(crate) refund: RefundId,
    pub(crate) order: OrderId,
    pub(crate) buyer: Msisdn,
    /// In fen.
    pub(crate) amount: Money,
}

named_enum! {
    /// The sales channel of an order.
    Channel {
        /// Desktop web.
        Web "web",
        /// WAP or small-screen web.
        Wap "wap",
        /// SMS.
        Sms "sms",
        /// Voice.
        Ivr "ivr",
        /// Client application.
        App "app",
        /// A vending machine, a gate, a point of sale.
        Pos "pos",
        /// An SP that is connected through the ISAG.
        Isag "isag",
        /// An SP that uses the signed API.
        Api "api",
    }
}

impl Channel {
    /// Returns `true` if the seller places the orders of this channel, and `false` if the buyer does.
    #[must_use]
    pub const fn is_seller_initiated(self) -> bool {
        match self {
            Self::Pos | Self::Isag | Self::Api => true,
            Self::Web | Self::Wap | Self::Sms | Self::Ivr | Self::App => false,
        }
    }
}

named_enum! {
    /// The status of an order (source §5.3).
    OrderStatus {
        /// Recorded; no payment has been requested yet.
        Created "created",
        /// Awaiting the debit by the home province.
        Paying "paying",
        /// Debited; delivery has not been requested yet.
        Paid "paid",
        /// Awaiting the SP's response to the delivery request.
        Delivering "delivering",
        /// The SP has accepted. Final, though it may still be reversed or refunded.
        Delivered "delivered",
        /// Not debited. Final.
        Declined "declined",
        /// Awaiting the home province's acknowledgement of the reversal.
        Reversing "reversing",
        /// Reversed: any debit was undone. Final.
        Reversed "reversed",
        /// Partly refunded. Final, though more may be refunded.
        PartlyRefunded "partly_refunded",
        /// Fully refunded. Final.
        Refunded "refunded",
        /// Awaiting the subscriber's purchase confirmation (二次确认).
        AwaitingConfirmation "awaiting_confirmation",
        /// The subscriber did not confirm in time. Final.
        Expired "expired",
        /// The money is held until the SP charges it or releases it.
        Reserved "reserved",
    }
}

impl OrderStatus {
    /// Returns the status after `event`, or `None` if the transition is not allowed (source §5.3). `left` is the
    /// order's amount less its refunds after the event.
    #[must_use]
    pub fn next(self, event: &OrderEvent, left: Money) -> Option<Self> {
        use OrderEvent as E;
        Some(match (self, event) {
            (Self::Created, E::Created) => Self::Created,
            (Self::Created | Self::Paying, E::ConfirmationRequested) => Self::AwaitingConfirmation,
            (Self::Created | Self::AwaitingConfirmation, E::PaymentRequested) => Self::Paying,
            (Self::AwaitingConfirmation | Self::Paying, E::Reserved) | (Self::Reserved, E::Charged(_)) => {
                Self::Reserved
            }
            (Self::Created | Self::AwaitingConfirmation | Self::Paying | Self::Reserved, E::Paid) => Self::Paid,
            (Self::AwaitingConfirmation, E::Declined(Refusal::ConfirmationExpired)) => Self::Expired,
            (Self::AwaitingConfirmation | Self::Paying, E::Declined(_)) => Self::Declined,
            (Self::Paid, E::DeliveryRequested) => Self::Delivering,
            (Self::Delivering, E::Delivered) => Self::Delivered,
            (
                Self::AwaitingConfirmation | Self::Paying | Self::Reserved | Self::Delivering | Self::Delivered,
                E::ReversalRequested(..),
            ) => Self::Reversing,
            (Self::Reversing, E::Reversed) => Self::Reversed,
            (
                Self::Delivered | Self::PartlyRefunded,
                E::RefundRequested(..)
                | E::RefundHeld(_)
                | E::RefundDeclined(..)
                | E::CardsRevealed
                | E::TicketChecked(_)
                | E::Shipped
                | E::Received,
            ) => self,
            (Self::Delivered | Self::PartlyRefunded, E::Refunded(..)) if left.is_positive() => Self::PartlyRefunded,
            (Self::Delivered | Self::PartlyRefunded, E::Refunded(..)) => Self::Refunded,
            (Self::Reversing | Self::Reversed, E::LateAcceptance | E::LatePayment) => self,
            _ => return None,
        })
    }

    /// Returns `true` if the status cannot change without a new request.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(
            self,
            Self::Delivered | Self::Declined | Self::Expired | Self::Reversed | Self::PartlyRefunded | Self::Refunded
        )
    }
}

named_enum! {
    /// The reason for a reversal.
    ReversalReason {
        /// The SP refused to deliver.
        SpRefused "sp_refused",
        /// The SP did not respond before the deadline.
        DeliveryTimedOut "delivery_timed_out",
        /// The payment result was still unknown at the timeout.
        PaymentUnknown "payment_unknown",
        /// The SP requested it.
        SpRequested "sp_requested",
        /// Customer service, the subscriber or an operator requested it.
        Requested "requested",
        /// The SP did not charge the reservation in time.
        ReservationExpired "reservation_expired",
        /// The SP cancelled the draw of the bet.
        DrawCancelled "draw_cancelled",
    }
}

/// An event in the life cycle of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderEvent {
    /// Created by the serving province.
    Created,
    /// The debit was requested.
    PaymentRequested,
    /// Debited in the home province.
    Paid,
    /// Not debited, for this reason.
    Declined(Refusal),
    /// Delivery was requested from the SP.
    DeliveryRequested,
    /// The SP accepted.
    Delivered,
    /// A reversal was requested.
    ReversalRequested(ReversalId, ReversalReason),
    /// Reversed: the money was returned or never debited.
    Reversed,
    /// A refund was requested; its amount, in fen, is no longer refundable.
    RefundRequested(RefundId, Money),
    /// A refund of this amount, in fen, was completed.
    Refunded(RefundId, Money),
    /// The home province or a checker refused a refund.
    RefundDeclined(RefundId, Refusal),
    /// The SP accepted after the reversal had begun. Changes nothing.
    LateAcceptance,
    /// The home province reported a debit after the reversal had begun. Changes nothing.
    LatePayment,
    /// The order's cards were revealed to the buyer for the first time.
    CardsRevealed,
    /// The order's ticket with this index was accepted at a gate.
    TicketChecked(u32),
    /// The SP has shipped the order.
    Shipped,
    /// The buyer has received the shipment.
    Received,
    /// A purchase confirmation was requested from the subscriber.
    ConfirmationRequested,
    /// The money is held for the SP.
    Reserved,
    /// This much of the reservation was charged, in fen.
    Charged(Money),
    /// A requested refund waits for the SP's funds or for a checker.
    RefundHeld(RefundId),
}

impl OrderEvent {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::PaymentRequested => "payment_requested",
            Self::Paid => "paid",
            Self::Declined(_) => "declined",
            Self::DeliveryRequested => "delivery_requested",
            Self::Delivered => "delivered",
            Self::ReversalRequested(..) => "reversal_requested",
            Self::Reversed => "reversed",
            Self::RefundRequested(..) => "refund_requested",
            Self::Refunded(..) => "refunded",
            Self::RefundDeclined(..) => "refund_declined",
            Self::LateAcceptance => "late_acceptance",
            Self::LatePayment => "late_payment",
            Self::CardsRevealed => "cards_revealed",
            Self::TicketChecked(_) => "ticket_checked",
            Self::Shipped => "shipped",
            Self::Received => "received",
            Self::ConfirmationRequested => "confirmation_requested",
            Self::Reserved => "reserved",
            Self::Charged(_) => "charged",
            Self::RefundHeld(_) => "refund_held",
        }
    }
}

/// One entry of an order's timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEntry {
    /// Log time of the event.
    pub at: LogTime,
    /// Index of the log entry that caused the event.
    pub index: u64,
    /// The event.
    pub event: OrderEvent,
}

/// An order. Its status and refund totals are derived from its timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// Order id; issued by the serving province.
    pub id: OrderId,
    /// The order's payment; issued by the serving province together with the order.
    pub payment: PaymentId,
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// The buyer's home province, which makes the payment.
    pub home: ProvinceId,
    /// The buyer's current province, home or visited, as reported by the channel.
    pub location: ProvinceId,
    /// The product, in the version that was bought.
    pub product: ProductRef,
    /// The SP that sells it.
    pub sp: SpId,
    /// Scope of the sale: local, roaming or national.
    pub scope: Scope,
    /// Number of units.
    pub quantity: u32,
    /// Price × quantity, or the amount of a bill or an open amount, in fen. A partial charge lowers it.
    pub amount: Money,
    /// The account that the buyer chose to pay from.
    pub account: AccountSelector,
    /// Sales channel.
    pub channel: Channel,
    /// Epoch of the number plan used for routing.
    pub epoch: u64,
    /// The current status.
    pub status: OrderStatus,
    /// Sum of the completed refunds, in fen.
    pub refunded: Money,
    /// Sum of the refunds in flight, in fen.
    pub refund_pending: Money,
    /// Whether the sale is posted in the serving province's ledger, against the local debit or `due_from`.
    pub booked: bool,
    /// Log time by which the SP must respond to the delivery request. Before that request it is zero, unless the
    /// order is a reservation whose hold expires.
    pub deliver_by: LogTime,
    /// The effect whose response is pending (delivery, payment or reversal); 0 if none.
    pub pending_effect: EffectId,
    /// Log time at which the current wait times out; zero if there is no timeout.
    pub wait_deadline: LogTime,
    /// All events, oldest first.
    pub timeline: Vec<TimelineEntry>,
}

/// The state of an order as of a log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OrderAsOf<'a> {
    /// Its status at that entry.
    pub status: OrderStatus,
    /// Sum of the refunds completed by that entry, in fen.
    pub refunded: Money,
    /// Sum of the refunds in flight at that entry, in fen.
    pub refund_pending: Money,
    /// The events up to that entry, oldest first.
    pub timeline: &'a [TimelineEntry],
}

impl Order {
    /// Returns the order as of log entry `index`, so that a repeated request gets its original response. An index
    /// before the first event yields a newly created order.
    #[must_use]
    pub fn as_of(&self, index: u64) -> OrderAsOf<'_> {
        let timeline = &self.timeline[..self.timeline.partition_point(|entry| entry.index <= index)];
        let mut then =
            OrderAsOf { status: OrderStatus::Created, refunded: Money::ZERO, refund_pending: Money::ZERO, timeline };
        for entry in timeline {
            then.apply_event(self.amount, timeline, &entry.event);
        }
        then
    }

    /// Applies an event to the order.
    ///
    /// # Panics
    /// If the transition is not allowed; the rule must check the status first.
    pub(crate) fn apply_event(&mut self, at: LogTime, index: u64, event: OrderEvent) {
        let mut now = OrderAsOf {
            status: self.status,
            refunded: self.refunded,
            refund_pending: self.refund_pending,
            timeline: &[],
        };
        now.apply_event(self.amount, &self.timeline, &event);
        (self.status, self.refunded, self.refund_pending) = (now.status, now.refunded, now.refund_pending);
        self.timeline.push(TimelineEntry { at, index, event });
    }

    /// Returns the log time of the debit, or `None` if the order was never paid.
    #[must_use]
    pub fn paid_at(&self) -> Option<LogTime> {
        self.timeline.iter().find(|entry| entry.event == OrderEvent::Paid).map(|entry| entry.at)
    }

    /// Returns `true` if the SP accepted the order, even if it was reversed or refunded later.
    #[must_use]
    pub fn was_delivered(&self) -> bool {
        self.timeline.iter().any(|entry| entry.event == OrderEvent::Delivered)
    }

    /// Returns `true` if a held refund was still unpaid at the end of the period for refunds.
    pub(crate) fn has_overdue_refund(&self) -> bool {
        self.timeline
            .iter()
            .any(|entry| matches!(entry.event, OrderEvent::RefundDeclined(_, Refusal::SpFundsInsufficient)))
    }

    /// Returns the log time at which the order's cards were first revealed to the buyer.
    #[must_use]
    pub fn revealed_at(&self) -> Option<LogTime> {
        self.timeline.iter().find(|entry| entry.event == OrderEvent::CardsRevealed).map(|entry| entry.at)
    }

    /// Returns the id and reason of the order's reversal, if one was requested.
    #[must_use]
    pub fn reversal(&self) -> Option<(ReversalId, ReversalReason)> {
        self.timeline.iter().find_map(|entry| match entry.event {
            OrderEvent::ReversalRequested(id, reason) => Some((id, reason)),
            _ => None,
        })
    }

    /// Returns the amount that can still be refunded, in fen.
    #[must_use]
    pub fn refundable(&self) -> Money {
        self.amount - self.refunded - self.refund_pending
    }
}

impl OrderAsOf<'_> {
    fn apply_event(&mut self, amount: Money, timeline: &[TimelineEntry], event: &OrderEvent) {
        match *event {
            OrderEvent::RefundRequested(_, requested) => self.refund_pending += requested,
            OrderEvent::Refunded(_, refunded) => {
                self.refund_pending -= refunded;
                self.refunded += refunded;
            }
            OrderEvent::RefundDeclined(declined, _) => {
                let requested = timeline.iter().find_map(|entry| match entry.event {
                    OrderEvent::RefundRequested(refund, requested) if refund == declined => Some(requested),
                    _ => None,
                });
                self.refund_pending -= requested.expect("a declined refund was requested");
            }
            _ => {}
        }
        let next = self.status.next(event, amount - self.refunded);
        self.status = next.unwrap_or_else(|| panic!("broken life cycle: {event:?} when {:?}", self.status));
        assert!(
            !self.refund_pending.is_negative() && self.refunded + self.refund_pending <= amount,
            "broken invariant: more is refunded than was paid"
        );
    }
}

/// The result for one order of a [`crate::Command::RefundIncident`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentResult {
    /// The order.
    pub order: OrderId,
    /// The requested amount, in fen.
    pub amount: Money,
    /// The refund, which is final when the order's timeline says so, or the reason why there is none.
    pub refund: Result<RefundId, Refusal>,
}

/// The arguments of [`crate::Command::PlaceOrder`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Purchase {
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// The buyer's home province, by the number plan.
    pub home: ProvinceId,
    /// Epoch of the number plan from which `home` was resolved.
    pub epoch: u64,
    /// The buyer's current province, home or visited.
    pub location: ProvinceId,
    /// The product to buy, in its newest version.
    pub product: ProductId,
    /// Number of units.
    pub quantity: u32,
    /// The amount of a single unit, in fen; `None` for the price. Only a product with an open amount takes a lower one.
    pub amount: Option<Money>,
    /// The SP's own number for the order.
    pub reference: Option<Box<OrderReference>>,
    /// The account to pay from.
    pub account: AccountSelector,
    /// Sales channel.
    pub channel: Channel,
    /// Result of checking the password; `None` when another province is home and checks it.
    pub password_check: Option<PasswordCheck>,
    /// The kind of purchase, with the data that only this kind has.
    pub kind: PurchaseKind,
}

/// The kind of a [`Purchase`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum PurchaseKind {
    /// A purchase that the payment password authorises.
    Plain,
    /// A bill payment (缴费).
    Bill {
        /// The bill to pay.
        bill: Box<Bill>,
        /// True when the payer gives no password.
        without_password: bool,
    },
    /// A purchase of products that are shipped to this recipient (购物). An amount has the meaning of `Quoted`.
    Shipped(Box<EncryptedRecipient>, Option<Money>),
    /// A purchase that the subscriber confirms by SMS (二次确认).
    Confirmed(ConfirmationRequest),
    /// Like `Plain`, and refused unless the total is this amount, which the buyer has heard or written.
    Quoted(Money),
    /// A sale at a till, which a one-time payment code authorises.
    Till(Box<TillSale>),
    /// A payment at this printed sign, which the payment password authorises.
    Sign(TerminalId),
}

impl PurchaseKind {
    /// Returns the bill of a bill payment.
    #[must_use]
    pub fn bill(&self) -> Option<Bill> {
        if let Self::Bill { bill, .. } = self { Some(**bill) } else { None }
    }

    /// Returns the till or sign at which the purchase is made.
    #[must_use]
    pub fn terminal(&self) -> Option<TerminalId> {
        match self {
            Self::Till(sale) => Some(sale.terminal),
            Self::Sign(sign) => Some(*sign),
            _ => None,
        }
    }

    /// Returns the recipient of a shipped purchase.
    #[must_use]
    pub fn recipient(&self) -> Option<&EncryptedRecipient> {
        if let Self::Shipped(recipient, _) = self { Some(recipient) } else { None }
    }
}

impl Purchase {
    /// Returns the amount that the purchase requests for a product with these `terms`, in fen, or `None` on overflow.
    #[must_use]
    pub fn total(&self, terms: &Terms) -> Option<Money> {
        match self.kind.bill() {
            Some(bill) => Some(bill.amount),
            None => self.amount.unwrap_or(terms.price).checked_mul(self.quantity),
        }
    }

    /// Returns the result of the password verification for a local buyer.
    ///
    /// # Errors
    /// [`Refusal::PasswordChanged`] if there is none because the proposer assumed another home province; it will retry.
    fn password(&self) -> Result<PasswordCheck, Refusal> {
        self.password_check.ok_or(Refusal::PasswordChanged)
    }
}
