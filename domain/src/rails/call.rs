//! Calls to external systems (bank, ISMP, UPP), as rows of the replicated state. A row says whether it may
//! have happened, when and how often it is asked about, and when reconciliation takes over; so a new
//! leader goes on where the last one stopped.
//!
//! ```text
//!             ┌────────────────────────── answered ──────────────────────────┐
//!  queued ─▶ ready ─▶ sent ─no answer─▶ unknown ─▶ asking ─▶ unknown …       ▼
//!                      │ it may have              │ past the budget,     approved, declined
//!                      ▼ happened                 ▼ or it can not be asked
//!                 not_done                    superseded: its undoing is a call of its own
//!             surely never arrived            sent (again) ─▶ … ─past the bound─▶ abandoned
//! ```

use serde::{Deserialize, Serialize};

use crate::base::ids::{
    AccountId, AwardId, CallId, DifferenceId, EffectId, Msisdn, PaymentId, RailName, RefundId, SettlementId, TopUpId,
};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::rails::funding::Card;

/// The operation that a call asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CallStep {
    /// Place a hold.
    Hold,
    /// Debit at once.
    Take,
    /// Capture a hold, or a part of it.
    Capture,
    /// Release a hold.
    Release,
    /// 冲正, reversal of a call whose result is unknown.
    Undo,
    /// 撤销, void of a confirmed capture, as if it had never been.
    Void,
    /// Refund what was taken, whole or in part.
    Refund,
    /// Credit money: a prize.
    Credit,
}

impl CallStep {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Hold => "hold",
            Self::Take => "take",
            Self::Capture => "capture",
            Self::Release => "release",
            Self::Undo => "undo",
            Self::Void => "void",
            Self::Refund => "refund",
            Self::Credit => "credit",
        }
    }

    /// True for a hold or a debit on the subscriber's approval, which may be undone. The others
    /// have to be done: they are sent until they are acknowledged.
    #[must_use]
    pub const fn is_asked(self) -> bool {
        matches!(self, Self::Hold | Self::Take)
    }

    /// True when it takes money from the subscriber.
    #[must_use]
    pub const fn takes(self) -> bool {
        matches!(self, Self::Take | Self::Capture)
    }

    /// True when it releases a hold and forbids what may still come. There may be nothing to release.
    #[must_use]
    pub const fn gives_up(self) -> bool {
        matches!(self, Self::Release | Self::Undo)
    }
}

/// The business object that a call belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Subject {
    /// A payment.
    Payment(PaymentId),
    /// A refund of a payment.
    Refund(PaymentId, RefundId),
    /// The part of a payment that was asked for and not captured.
    Rest(PaymentId),
    /// A prize.
    Award(AwardId),
    /// A top-up by recharge card.
    Recharge(TopUpId),
    /// A top-up by bank card.
    BankTopUp(TopUpId),
    /// Money that an adjustment gives back.
    GiveBack(DifferenceId),
    /// The payout of a settlement.
    Payout(SettlementId),
}

impl Subject {
    /// The payment it belongs to; `None` for all others.
    #[must_use]
    pub const fn payment(self) -> Option<PaymentId> {
        match self {
            Self::Payment(payment) | Self::Refund(payment, _) | Self::Rest(payment) => Some(payment),
            _ => None,
        }
    }
}

/// Idempotency keys of a call at the peer; the same however often it is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// Rises with every call of this province; what a peer counts in fewer digits is taken from it.
    pub serial: u64,
    /// Log time at which the call was decided.
    pub at: LogTime,
}

/// The call that another one completes or undoes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Original {
    /// Its call id.
    pub call: CallId,
    /// The operation it asked for.
    pub step: CallStep,
    /// Its amount, in fen.
    pub amount: Money,
    /// Its idempotency keys at the peer.
    pub keys: Keys,
    /// The peer's reference from its answer; empty without one.
    pub reference: String,
}

/// Life cycle of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// Waits for an earlier call of the same payment to end.
    Queued,
    /// Not sent: it surely did not happen.
    Ready,
    /// Sent: it may have happened.
    Sent,
    /// Sent and not answered: to be asked about, or sent again, at `next_at`.
    Unknown,
    /// A query about its result is under way.
    Asking,
    /// Approved by the peer. Final.
    Approved,
    /// Declined by the peer: it never happens. Final.
    Declined(Refusal),
    /// It never reached the peer. Final.
    RequestError,
    /// Result unknown; undone by another call. Final.
    Superseded,
    /// Result unknown past its bound; left to reconciliation. Final.
    Abandoned,
}

impl Phase {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Ready => "ready",
            Self::Sent => "sent",
            Self::Unknown => "unknown",
            Self::Asking => "asking",
            Self::Approved => "approved",
            Self::Declined(_) => "declined",
            Self::RequestError => "not_done",
            Self::Superseded => "superseded",
            Self::Abandoned => "abandoned",
        }
    }

    /// True when nothing more is sent for it.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Approved | Self::Declined(_) | Self::RequestError | Self::Superseded | Self::Abandoned)
    }

    /// True when it may have happened, as far as is known here.
    #[must_use]
    pub const fn may_have_happened(self) -> bool {
        matches!(self, Self::Sent | Self::Unknown | Self::Asking | Self::Superseded | Self::Abandoned)
    }
}

/// One call to an external system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Call id; issued by the home province.
    pub id: CallId,
    /// The rail of the system that it goes to.
    pub rail: RailName,
    /// The operation asked for.
    pub step: CallStep,
    /// The payment, prize or top-up it belongs to.
    pub subject: Subject,
    /// The subscriber's number; no number for a payout, which has no account here either.
    pub msisdn: Msisdn,
    /// The account whose money it moves.
    pub account: AccountId,
    /// The card it is asked of, from when it may go, when the account stands on one: however often it is sent,
    /// and whatever card the account stands on by then.
    pub card: Option<Box<Card>>,
    /// Amount in fen; zero for a recharge card whose value is not known yet.
    pub amount: Money,
    /// Its idempotency keys at the peer.
    pub keys: Keys,
    /// The call that it completes or undoes; `None` for the first of its subject.
    pub original: Option<Original>,
    /// The peer's reference from its answer; empty without one.
    pub reference: String,
    /// Where it is in its life cycle.
    pub phase: Phase,
    /// Number of times it was sent.
    pub sent: u16,
    /// Number of queries about its result.
    pub asked: u8,
    /// Log time of the first sending; zero before.
    pub first_sent_at: LogTime,
    /// Log time of the next step; zero when none is planned.
    pub next_at: LogTime,
    /// Log time after which nothing is sent any more.
    pub bound: LogTime,
    /// The effect that sends it; 0 when none.
    pub waits_for: EffectId,
    /// Log time of an approval that came after it had been superseded. It revived nothing.
    pub late_approval: Option<LogTime>,
}

impl Call {
    /// Number of queries that may still be made about it.
    #[must_use]
    pub fn asks_left(&self) -> u8 {
        let profile = self.rail.profile();
        let asks = (0..profile.asks_max).filter(|number| profile.ask_after_ms(*number).is_some()).count();
        u8::try_from(asks).unwrap_or(u8::MAX).saturating_sub(self.asked)
    }

    /// The first and the last day whose file can have it: it is sent until its bound, and waits for `wait_files` more files.
    pub(crate) fn days_at_peer(&self, wait_files: u32) -> (BusinessDay, BusinessDay) {
        let first = self.first_sent_at.max(self.keys.at).business_day();
        (first, BusinessDay(first.0 + wait_files).max(self.bound.business_day()))
    }

    /// The call as another one refers to it.
    pub(crate) fn as_original(&self) -> Original {
        Original {
            call: self.id,
            step: self.step,
            amount: self.amount,
            keys: self.keys,
            reference: self.reference.clone(),
        }
    }
}

/// Result of sending a call, or of a query about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// Approved by the peer.
    Approved {
        /// The peer's reference: a retrieval reference number, a reservation id; may be empty.
        reference: String,
    },
    /// Declined, and never done under these keys.
    Declined(Refusal),
    /// It surely never reached the peer.
    NotSent,
    /// No answer: the result is unknown.
    NoAnswer,
    /// The peer was queried and has never seen it. It may still be on its way.
    NeverSeen,
    /// The recharge platform holds the card and says what it is worth.
    Worth {
        /// The platform's reference; may be empty.
        reference: String,
        /// Value of the card, in fen.
        amount: Money,
    },
    /// Approved by the peer, which says when it settles.
    Settled {
        /// The peer's reference; may be empty.
        reference: String,
        /// The peer's settlement date.
        on: BusinessDay,
    },
}

impl Answer {
    /// The peer's reference and settlement date, when it says when it settles.
    #[must_use]
    pub fn settlement(&self) -> Option<(&str, BusinessDay)> {
        match self {
            Self::Settled { reference, on } => Some((reference, *on)),
            _ => None,
        }
    }
}

/// The answer to one call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallAnswer {
    /// The call that was answered.
    pub call: CallId,
    /// The result.
    pub answer: Answer,
}
