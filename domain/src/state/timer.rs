//! Timers for deadlines and expiry. They are part of the state and fire on [`crate::Command::Tick`], so all replicas fire
//! the same timers at the same log entry.

use serde::{Deserialize, Serialize};

use crate::base::ids::{
    AccountId, ApprovalId, AwardId, BindingId, BindingRequestId, DifferenceId, DisputeId, OrderId, PaymentId,
    ReversalId,
};
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::fulfilment::pin_cards::card::CardSerial;

/// A timer. Timers sort by due time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Timer {
    pub(crate) due: LogTime,
    pub(crate) kind: TimerKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum TimerKind {
    /// The SP has not responded to the delivery request: reverses the order.
    DeliveryDeadline(OrderId),
    /// The payment result is still unknown: reverses the order.
    PaymentTimeout(OrderId),
    /// A frozen account reaches its unfreeze date.
    Unfreeze(AccountId),
    /// The serving province has neither captured nor released a hold: assumes delivery and captures it.
    HoldTimeout(PaymentId),
    /// The subscriber has not confirmed a binding.
    BindingExpiry(BindingId),
    /// Crediting a waiting prize is retried.
    PrizeDue(AwardId),
    /// A card expires, or its retention period ends.
    CardExpiry(CardSerial),
    /// The buyer has not confirmed receipt of a shipment: it counts as received.
    ReceiptDue(OrderId),
    /// The bank has not responded to a binding request.
    BindingRequestExpiry(BindingRequestId),
    /// The subscriber has not replied to a purchase confirmation.
    ConfirmationExpiry(PaymentId),
    /// The SP has not charged a reservation.
    ReservationExpiry(OrderId),
    /// The next batch of bets of a cancelled draw is refunded.
    DrawCancelled(ReversalId),
    /// An approval request expires, or its retention period ends.
    ApprovalExpiry(ApprovalId),
    /// Unapplied statement entries are matched with open items.
    CashApplication,
    /// Follow-up to a day cut: expects counterparty files and prunes old accounting rows.
    AfterDayCut(BusinessDay),
    /// Part of the reserve of the counterparty with this key is released.
    ReserveRelease(u64),
    /// The next settlement of the counterparty with this key is drawn, if it is due.
    SettlementDraw(u64),
    /// The due settlements of all counterparties from this key on are drawn.
    SettlementScan(u64),
    /// The balance of a wallet that the UPP keeps is swept there.
    Sweep(AccountId),
    /// A work order is escalated at half time, closed, or removed.
    WorkOrder(crate::base::ids::WorkOrderId),
    /// A dispute is reviewed, because a deadline has come or its order has changed, or it is removed.
    Dispute(DisputeId),
    /// A chargeback whose item has changed opens or updates its dispute.
    Chargeback(DifferenceId),
    /// A payer account's cycle is drawn and collected.
    PayerCycle(crate::base::ids::PayerId),
    /// The collection of this cycle is attempted again.
    Collection(crate::base::ids::PayerId, crate::base::month::Month),
    /// A bonus of a payer account expires.
    BonusExpiry(crate::base::ids::PayerId),
    /// The next page of a payer account's members is told of a pause or its end.
    MemberNotices(crate::base::ids::PayerId),
    /// A company's contact is told how many coverages have ended since the last SMS.
    CoverageReport(crate::base::ids::CorporateId),
    /// A person is told of the document's expiry, loses the tier, or is erased.
    Person(crate::base::ids::CustomerCode),
    /// The persons from this customer code on are reviewed under a new policy.
    PersonScan(crate::base::ids::CustomerCode),
    /// The next page of unverified subscribers is told of a lower tier, or gets it.
    TierLowering,
    /// The licences of the next page of SPs are checked.
    LicenceScan,
    /// The next page of subscribers is graded for automatic limits.
    LimitScan,
    /// The blocklist entry with this number expires, or its retention period ends.
    BlocklistEntry(u64),
    /// The next page of subscribers is told of a new service agreement.
    AgreementNotices,
    /// An SP's held refunds are compared with its funds.
    HeldRefunds(crate::base::ids::SpId),
    /// No payment was accepted for an order by SMS or voice: gives it up.
    PhoneOrderExpiry(crate::orders::by_phone::PhoneOrderKey),
}

/// All timers, ordered by due time.
pub(crate) type Timers = Table<Timer, (), 128>;

impl Timer {
    pub(crate) const fn new(due: LogTime, kind: TimerKind) -> Self {
        Self { due, kind }
    }
}
