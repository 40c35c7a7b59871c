//! Disputes (争议): a buyer's claim, or a card chargeback, against an order. A dispute is stored in the serving province;
//! a work order in the home province follows it.
//!
//! ```text
//!  awaiting_merchant ── answer ──▶ under_review ── decision ──▶ decided ── appeal ──▶ appealed
//!     │ deadline                      ▲                           │ deadline             │ decision
//!     ▼                               │                           ▼                      │
//!  unanswered ────── late answer ─────┘   deadline ───────────▶ closed ◀─────────────────┘
//! ```
//!
//! The buyer is refunded as soon as the SP accepts, misses its deadline or loses, and never pays that back: if the SP
//! wins afterwards, the company repays it if finance approves. A chargeback is posted only when its dispute closes,
//! because the cardholder already has the money. Every refund since the opening counts towards the claim.
//!
//! A missed deadline leads to `under_review`, without a refund, if the buyer may have used the goods, the SP has
//! contested an earlier dispute about the order, or the province was restored from a backup meanwhile.

pub(crate) mod amounts;
pub(crate) mod chargebacks;
pub(crate) mod check;
pub(crate) mod decide;
pub(crate) mod follow;
pub(crate) mod open;
pub(crate) mod parties;
pub(crate) mod progress;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::base::ids::{
    AdjustmentId, DifferenceId, DisputeId, Msisdn, OrderId, PaymentId, ProvinceId, RefundId, SpId, WorkOrderId,
};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::support::notes::Attachment;

/// Maximum length of a statement or of a decision's reason, in characters.
pub const TEXT_CHARS_MAX: usize = 1_000;
/// Maximum number of comments, and of attachments, that one party can add to a dispute.
pub const ADDITIONS_MAX: usize = 10;
/// Maximum number of the buyer's disputes about one order, and of its chargeback disputes.
const PER_ORDER_MAX: usize = 3;
/// The highest version that a party can cause or another province can report.
const VERSION_MAX: u32 = 64;

named_enum! {
    /// The ground of a dispute.
    DisputeReason {
        /// The product did not arrive.
        NotDelivered "not_delivered",
        /// The product is defective or differs from its description.
        NotAsDescribed "not_as_described",
        /// The buyer paid twice for the same thing.
        Duplicate "duplicate",
        /// The subscriber denies the purchase.
        Unauthorized "unauthorized",
        /// Another ground, which the statement gives.
        Other "other",
        /// The bank has charged the payment back.
        Chargeback "chargeback",
    }
}

named_enum! {
    /// The life cycle of a dispute.
    DisputeStatus {
        /// The SP has not answered yet.
        AwaitingMerchant "awaiting_merchant",
        /// The SP has missed its deadline and loses unless it answers before the decision is due.
        Unanswered "unanswered",
        /// The second line must decide.
        UnderReview "under_review",
        /// Decided; a party that has lost may appeal.
        Decided "decided",
        /// The second line must decide the appeal.
        Appealed "appealed",
        /// Final, unless the home province declines its refund.
        Closed "closed",
    }
}

named_enum! {
    /// The way in which a dispute ended.
    DisputeOutcome {
        /// The SP accepted the claim.
        Accepted "accepted",
        /// The SP never answered.
        Unanswered "unanswered",
        /// The second line's decision is final.
        Decided "decided",
        /// The buyer withdrew the claim.
        Withdrawn "withdrawn",
        /// A refund, a reversal or a chargeback has returned the money.
        Returned "returned",
        /// The order can no longer be refunded: its tickets were used, or its draw has closed.
        NotRefundable "not_refundable",
        /// The bank reversed the chargeback, or finance staff resolved it.
        ChargebackResolved "chargeback_resolved",
    }
}

named_enum! {
    /// A side of a dispute.
    DisputeParty {
        /// The buyer, or staff on the buyer's behalf.
        Customer "customer",
        /// The SP.
        Merchant "merchant",
    }
}

named_enum! {
    /// An event in the history of a dispute.
    DisputeEvent {
        /// The dispute was opened.
        Opened "opened",
        /// The SP contested the claim.
        Answered "answered",
        /// A party added a statement.
        Commented "commented",
        /// The SP missed its deadline.
        Unanswered "unanswered",
        /// The second line decided.
        Decided "decided",
        /// A party appealed.
        Appealed "appealed",
        /// The home province declined the refund, so the second line must decide again.
        RefundFailed "refund_failed",
        /// The dispute ended.
        Closed "closed",
    }
}

/// One entry of a dispute's history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisputeEntry {
    /// Log time of the event.
    pub at: LogTime,
    /// Index of the log entry that caused it.
    pub index: u64,
    /// The event.
    pub event: DisputeEvent,
    /// The party that caused the event; `None` for the second line, the bank and deadlines.
    pub party: Option<DisputeParty>,
    /// The name of the caller; `node` for a deadline.
    pub by: String,
    /// The status after the event.
    pub status: DisputeStatus,
    /// The amount awarded to the buyer after the event, in fen.
    pub amount: Money,
    /// The statement or the reason; may be empty.
    pub text: String,
}

/// A file that a party has attached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// The party that attached it.
    pub party: DisputeParty,
    /// Log time at which it was attached.
    pub at: LogTime,
    /// The file.
    pub file: Attachment,
}

/// The chargeback behind a dispute.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chargeback {
    /// Its difference, in the home province.
    pub difference: DifferenceId,
    /// The loss that is still in the home province's suspense account, in fen. It never increases.
    pub outstanding: Money,
}

/// A dispute about an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dispute {
    /// Dispute id; issued by the serving province.
    pub id: DisputeId,
    /// The disputed order.
    pub order: OrderId,
    /// The order's payment.
    pub payment: PaymentId,
    /// The title of the product, which outlives the order.
    pub title: String,
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// The buyer's home province.
    pub home: ProvinceId,
    /// The SP that sold the order.
    pub sp: SpId,
    /// The ground.
    pub reason: DisputeReason,
    /// The chargeback, if the bank is the claimant.
    pub chargeback: Option<Chargeback>,
    /// The amount claimed, in fen.
    pub amount: Money,
    /// The part of `amount` that the SP must bear as things stand, in fen.
    pub awarded: Money,
    /// Sum of the completed refunds that the dispute has made, in fen.
    pub refunded: Money,
    /// The part of `refunded` that the company repays to the SP once finance approves `adjustment`, in fen.
    pub compensated: Money,
    /// The refunds that the dispute has requested, oldest first.
    pub refunds: Vec<RefundId>,
    /// Whether the last of `refunds` awaits the home province's response.
    pub is_refunding: bool,
    /// The adjustment that posts the result of a local chargeback, or repays and writes off `compensated`.
    pub adjustment: Option<AdjustmentId>,
    /// The current status.
    pub status: DisputeStatus,
    /// The way in which it ended; `None` until it is closed.
    pub outcome: Option<DisputeOutcome>,
    /// The SP's deadline.
    pub answer_by: LogTime,
    /// The second line's deadline, and the last time for a late answer.
    pub decide_by: LogTime,
    /// The deadline for an appeal; `None` before the first decision.
    pub appeal_by: Option<LogTime>,
    /// All events, oldest first; never empty.
    pub history: Vec<DisputeEntry>,
    /// The attached files, oldest first.
    pub evidence: Vec<Evidence>,
    /// The length of the order's timeline at the opening.
    pub(crate) timeline_start: u32,
}

impl Dispute {
    /// Returns the number of events other than comments.
    #[must_use]
    pub fn version(&self) -> u32 {
        self.history.iter().map(|entry| u32::from(entry.event != DisputeEvent::Commented)).sum()
    }

    /// Returns the newest entry with this event.
    #[must_use]
    pub fn last(&self, event: DisputeEvent) -> Option<&DisputeEntry> {
        self.history.iter().rfind(|entry| entry.event == event)
    }

    /// Returns the status after log entry `index`, so that a repeated request gets its original response.
    #[must_use]
    pub fn status_at(&self, index: u64) -> DisputeStatus {
        let entry = self.history.iter().rfind(|entry| entry.index <= index);
        entry.map_or(DisputeStatus::AwaitingMerchant, |entry| entry.status)
    }

    /// Returns `true` until the dispute is closed and its refund is complete.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.status != DisputeStatus::Closed || self.is_refunding
    }

    /// Returns `true` if the second line must decide.
    #[must_use]
    pub fn awaits_decision(&self) -> bool {
        matches!(self.status, DisputeStatus::UnderReview | DisputeStatus::Appealed)
    }

    /// Returns `true` if the dispute can be decided, if only against the claim.
    #[must_use]
    pub fn may_be_decided(&self) -> bool {
        !matches!(self.status, DisputeStatus::Decided | DisputeStatus::Closed) && !self.is_refunding
    }

    /// Returns `true` if the SP can contest the claim: once, until the decision.
    #[must_use]
    pub fn may_be_answered(&self) -> bool {
        self.status != DisputeStatus::Closed && self.appeal_by.is_none() && self.last(DisputeEvent::Answered).is_none()
    }

    /// Returns `true` if the buyer can withdraw the claim.
    #[must_use]
    pub fn may_be_withdrawn(&self) -> bool {
        matches!(self.status, DisputeStatus::AwaitingMerchant | DisputeStatus::UnderReview)
            && self.chargeback.is_none()
            && self.refunds.is_empty()
    }

    /// Returns `true` if `party` has lost at least a part, and the one appeal is still available at `now`.
    #[must_use]
    pub fn may_appeal(&self, party: DisputeParty, now: LogTime) -> bool {
        let has_lost = match party {
            DisputeParty::Customer => self.chargeback.is_none() && self.awarded.max(self.refunded) < self.amount,
            DisputeParty::Merchant => self.awarded.is_positive(),
        };
        has_lost
            && self.status == DisputeStatus::Decided
            && self.appeal_by.is_some_and(|deadline| now < deadline)
            && self.last(DisputeEvent::Appealed).is_none()
    }

    /// Returns the state that the home province shows to the buyer.
    #[must_use]
    pub fn notice(&self) -> DisputeNotice {
        DisputeNotice {
            dispute: self.id,
            order: self.order,
            payment: self.payment,
            sp: self.sp,
            version: self.version(),
            is_chargeback: self.chargeback.is_some(),
            status: self.status,
            outcome: self.outcome,
            amount: self.amount,
            awarded: self.awarded,
            deadline: self.appeal_by.filter(|_| self.status == DisputeStatus::Decided).unwrap_or(self.decide_by),
            reason: self.last(DisputeEvent::Decided).map(|entry| entry.text.clone()).unwrap_or_default(),
        }
    }
}

/// The state of a dispute, as the serving province reports it to the home province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisputeNotice {
    /// The dispute.
    pub dispute: DisputeId,
    /// Its order.
    pub order: OrderId,
    /// The order's payment, which identifies the buyer.
    pub payment: PaymentId,
    /// The SP that sold the order.
    pub sp: SpId,
    /// The dispute's [version](Dispute::version). A notice that is not newer than the last one is ignored.
    pub version: u32,
    /// Whether the bank is the claimant.
    pub is_chargeback: bool,
    /// The status.
    pub status: DisputeStatus,
    /// The way in which it ended, if it is closed.
    pub outcome: Option<DisputeOutcome>,
    /// The amount claimed, in fen.
    pub amount: Money,
    /// The amount awarded, in fen.
    pub awarded: Money,
    /// The deadline for an appeal if the status is `decided`; otherwise for the decision.
    pub deadline: LogTime,
    /// The reason of the newest decision; empty if there is none.
    pub reason: String,
}

/// What the home province remembers of a dispute.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Followed {
    /// The number that paid.
    pub(crate) msisdn: Msisdn,
    /// `None` if the buyer had left before the dispute began.
    pub(crate) work_order: Option<WorkOrderId>,
    pub(crate) version: u32,
    pub(crate) status: DisputeStatus,
    /// Log time of the newest notice.
    pub(crate) at: LogTime,
}

/// Disputes and their indexes. A `u64` in a key is the complement of a dispute id's bits, so that the newest is first.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct DisputeRows {
    pub(crate) by_id: Table<u64, Dispute, 16>,
    pub(crate) by_order: Table<(OrderId, DisputeId), (), 64>,
    pub(crate) by_subscriber: Table<(Msisdn, u64), (), 64>,
    pub(crate) by_sp: Table<(SpId, u64), (), 64>,
    pub(crate) open_by_sp: Table<(SpId, u64), (), 64>,
    /// The disputes for which [`Dispute::is_open`] holds.
    pub(crate) open: Table<u64, (), 64>,
    /// The disputes of this province's subscribers, wherever they are stored.
    pub(crate) followed: Table<(OrderId, DisputeId), Followed, 64>,
}
