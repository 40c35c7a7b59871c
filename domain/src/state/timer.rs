//! Timers: deadlines and expiry. They are rows of state and fire on
//! [`crate::Verb::Tick`], so every replica fires the same ones at the same log entry.

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, ActId, AwardId, BindingId, BindingRequestId, OrderId, PaymentId, ReversalId};
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::fulfilment::pin_cards::card::CardSerial;

/// One timer; they sort by the time they are due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Timer {
    pub(crate) due: LogTime,
    pub(crate) what: TimerKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum TimerKind {
    /// The SP has not answered the delivery notice: reverse.
    DeliveryDeadline(OrderId),
    /// The home province has not answered the payment request: reverse.
    PaymentBound(OrderId),
    /// A frozen account thaws.
    Thaw(AccountId),
    /// The serving province has neither captured nor released a hold: it was delivered, so capture it.
    HoldBound(PaymentId),
    /// The subscriber has not confirmed a binding.
    BindingLapses(BindingId),
    /// A waiting prize is tried again.
    PrizeDue(AwardId),
    /// The last day of a card is over, or it has been remembered long enough.
    CardEnds(CardSerial),
    /// The buyer has not confirmed the receipt of goods: they count as received.
    ReceiptDue(OrderId),
    /// The bank has not answered a binding request.
    BindingRequestLapses(BindingRequestId),
    /// The subscriber has not answered a purchase confirmation.
    ConfirmationLapses(PaymentId),
    /// The SP has not charged a reservation.
    ReservationLapses(OrderId),
    /// The bets of a cancelled draw get their money back, some at a time.
    DrawCancelled(ReversalId),
    /// An act has waited long enough, or its row has been kept long enough.
    ActLapses(ActId),
    /// A day was cut: files are expected, and old rows of accounting forgotten.
    DayWasCut(BusinessDay),
    /// A part of the reserve of the counterparty with this key returns.
    ReserveReturns(u64),
}

/// All timers, by the time they are due.
pub(crate) type Timers = Table<Timer, (), 128>;

impl Timer {
    pub(crate) const fn new(due: LogTime, what: TimerKind) -> Self {
        Self { due, what }
    }
}
