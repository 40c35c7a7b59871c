//! Calls to external providers (bank, ISMP, UPP), stored as rows of the replicated state. A row records whether the
//! call may have taken effect, its query and retry schedule, and the deadline at which reconciliation takes over, so
//! that a new leader can resume it.
//!
//! ```text
//!             ┌────────────────────────── response ──────────────────────────┐
//!  queued ─▶ ready ─▶ sent ──timeout──▶ unknown ─▶ querying ─▶ unknown …     ▼
//!                      │ certainly not            │ queries exhausted     approved, declined
//!                      ▼ delivered                ▼ or unsupported
//!                 not_done                    superseded: reversed by a separate call (hold, debit)
//!                                             sent (again) ─▶ … ─deadline─▶ abandoned (other steps)
//! ```

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{
    AccountId, AwardId, CallId, CorporateId, DifferenceId, EffectId, IssuedId, Msisdn, PayerId, PaymentId, RailName,
    RefundId, SettlementId, TopUpId, TransferId, WithdrawalId,
};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::named_enum::named_enum;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::rails::funding::Card;

named_enum! {
    /// The operation that a call requests.
    CallStep {
        /// Place a hold.
        Hold "hold",
        /// Debit immediately.
        Debit "debit",
        /// Capture a hold, or a part of it.
        Capture "capture",
        /// Release a hold.
        Release "release",
        /// Reverse (冲正) a call whose result is unknown.
        Undo "undo",
        /// Void (撤销) a confirmed debit or capture.
        Void "void",
        /// Refund a debit or capture, in full or in part.
        Refund "refund",
        /// Credit money, such as a prize.
        Credit "credit",
        /// Establish a direct-debit mandate (建立委托). It moves no money.
        Mandate "mandate",
        /// End a direct-debit mandate (解除委托). It moves no money.
        EndMandate "end_mandate",
    }
}

impl CallStep {
    /// Returns `true` for an authorization (a hold or a debit), which is reversed if its result stays unknown. All
    /// other steps must complete and are resent until the provider responds or the deadline passes.
    #[must_use]
    pub const fn is_authorization(self) -> bool {
        matches!(self, Self::Hold | Self::Debit)
    }

    /// Returns `true` if the step debits the subscriber.
    #[must_use]
    pub const fn is_debit(self) -> bool {
        matches!(self, Self::Debit | Self::Capture)
    }

    /// Returns `true` if the step credits the subscriber.
    #[must_use]
    pub const fn is_credit(self) -> bool {
        matches!(self, Self::Void | Self::Refund | Self::Credit)
    }

    /// Returns `true` if the step cancels an authorization, including one that has not reached the provider yet.
    #[must_use]
    pub const fn cancels_authorization(self) -> bool {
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
    /// The part of a payment that was authorized but not captured.
    Remainder(PaymentId),
    /// A prize.
    Award(AwardId),
    /// A top-up by recharge card.
    Recharge(TopUpId),
    /// A top-up by bank card.
    BankTopUp(TopUpId),
    /// A refund made by a reconciliation adjustment.
    AdjustmentRefund(DifferenceId),
    /// The payout of a settlement.
    Payout(SettlementId),
    /// The balance of a closed wallet.
    Withdrawal(WithdrawalId),
    /// A sweep of a wallet's balance to the UPP, or the sweep from the UPP that funds this transfer.
    Sweep(TransferId),
    /// The direct-debit mandate of a corporate customer.
    Mandate(CorporateId),
    /// The collection of a payer account's amount due for a cycle.
    Collection((PayerId, Month)),
    /// A payer account's prepayment with this sequence number, or the return of its prepaid money.
    Prepayment((PayerId, u32)),
    /// A company's part of one number's phone bill for a month. A credit raises it, and a capture lowers it.
    BillCredit((Month, BilledNumber)),
}

impl Subject {
    /// Returns the payment that the subject belongs to, if any.
    #[must_use]
    pub const fn payment(self) -> Option<PaymentId> {
        match self {
            Self::Payment(payment) | Self::Refund(payment, _) | Self::Remainder(payment) => Some(payment),
            _ => None,
        }
    }

    /// Returns `true` for the subjects of corporate pay, whose calls have no account.
    #[must_use]
    pub const fn is_corporate(self) -> bool {
        matches!(self, Self::Mandate(_) | Self::Collection(_) | Self::Prepayment(_) | Self::BillCredit(_))
    }
}

/// Idempotency keys of a call at the provider; identical on every retry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallKeys {
    /// Sequence number of the call within this province. Providers' shorter trace numbers are derived from it.
    pub serial: u64,
    /// Log time at which the call was created.
    pub at: LogTime,
}

/// Reference to the earlier call that a call completes or reverses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OriginalCall {
    /// Id of the original call.
    pub call: CallId,
    /// Operation of the original call.
    pub step: CallStep,
    /// Amount of the original call, in fen.
    pub amount: Money,
    /// Idempotency keys of the original call.
    pub keys: CallKeys,
    /// The provider's reference for the original call; empty if there is none.
    pub reference: String,
}

/// Life cycle of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// Waiting for an earlier call of the same subject to become final.
    Queued,
    /// Due, but not sent yet.
    Ready,
    /// Marked as sent; it may have taken effect.
    Sent,
    /// Sent without a response; it is queried or resent at `next_at`.
    Unknown,
    /// A query for its result is in flight.
    Querying,
    /// Approved by the provider. Final.
    Approved,
    /// Declined by the provider; it will never take effect. Final.
    Declined(Refusal),
    /// Never reached the provider. Final.
    NotDone,
    /// Result unknown; reversed by another call. Final.
    Superseded,
    /// Result still unknown at the deadline; left to reconciliation. Final.
    Abandoned,
}

impl Phase {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Ready => "ready",
            Self::Sent => "sent",
            Self::Unknown => "unknown",
            Self::Querying => "querying",
            Self::Approved => "approved",
            Self::Declined(_) => "declined",
            Self::NotDone => "not_done",
            Self::Superseded => "superseded",
            Self::Abandoned => "abandoned",
        }
    }

    /// Returns `true` if nothing more will be sent for the call.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Approved | Self::Declined(_) | Self::NotDone | Self::Superseded | Self::Abandoned)
    }

    /// Returns `true` if the call was sent and its result is unknown.
    #[must_use]
    pub const fn may_have_happened(self) -> bool {
        matches!(self, Self::Sent | Self::Unknown | Self::Querying | Self::Superseded | Self::Abandoned)
    }
}

/// One call to an external system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Call id; issued by the home province.
    pub id: CallId,
    /// The provider's rail.
    pub rail: RailName,
    /// The requested operation.
    pub step: CallStep,
    /// The business object that the call belongs to.
    pub subject: Subject,
    /// The subscriber's number. A placeholder for a payout, and for a corporate call other than a credit to a
    /// mobile number.
    pub msisdn: Msisdn,
    /// The account whose money the call moves. A placeholder for a payout or a corporate call.
    pub account: AccountId,
    /// The card to use, if the account is funded by one. Fixed when the call becomes ready, so that retries use the
    /// same card even if it is replaced.
    pub card: Option<Box<Card>>,
    /// Amount in fen; zero for a recharge card whose value is not known yet.
    pub amount: Money,
    /// Idempotency keys at the provider.
    pub keys: CallKeys,
    /// The call that this one completes or reverses, if any.
    pub original: Option<OriginalCall>,
    /// The reference in the provider's response; empty if there is none.
    pub reference: String,
    /// Current phase.
    pub phase: Phase,
    /// Number of times the call was sent.
    pub sent: u16,
    /// Number of queries made for its result.
    pub queries: u8,
    /// Log time at which the call was first sent; zero until then.
    pub first_sent_at: LogTime,
    /// Log time of the next step; zero when none is planned.
    pub next_at: LogTime,
    /// Deadline, in log time, after which the call is not resent.
    pub deadline: LogTime,
    /// The effect that sends the call; 0 if none.
    pub pending_effect: EffectId,
    /// Log time of an approval that arrived after the call was superseded. It does not cancel the reversal.
    pub late_approval: Option<LogTime>,
}

impl Call {
    /// Returns `true` if the call belongs to an externally funded account, whose link counts it while it is open.
    #[must_use]
    pub fn has_link(&self) -> bool {
        self.rail.has_accounts() && self.account.bits() != 0
    }

    /// Returns `true` for a hold or a debit that a subscriber waits for.
    #[must_use]
    pub const fn is_awaited(&self) -> bool {
        self.step.is_authorization() && !self.subject.is_corporate()
    }

    /// Returns `true` for a credit that its provider might execute again, so that it must never be repeated.
    #[must_use]
    pub const fn is_sent_once(&self) -> bool {
        self.step.is_credit() && !self.rail.profile().detects_repeats
    }

    /// Returns the subscriber's number, or `None` if the field `msisdn` is a placeholder.
    #[must_use]
    pub fn subscriber(&self) -> Option<Msisdn> {
        (self.msisdn != Msisdn::PLACEHOLDER).then_some(self.msisdn)
    }

    /// Returns the number of queries that may still be made for the call.
    #[must_use]
    pub fn queries_left(&self) -> u8 {
        let profile = self.rail.profile();
        let queries = (0..profile.queries_max).filter(|number| profile.query_after_ms(*number).is_some()).count();
        u8::try_from(queries).unwrap_or(u8::MAX).saturating_sub(self.queries)
    }

    /// Returns the first and last business day whose provider file can list the call. The last is the deadline's day,
    /// or `wait_files` days after the first if that is later.
    pub(crate) fn days_at_peer(&self, wait_files: u32) -> (BusinessDay, BusinessDay) {
        let first = self.first_sent_at.max(self.keys.at).business_day();
        (first, BusinessDay(first.0 + wait_files).max(self.deadline.business_day()))
    }

    /// Returns the reference that a follow-up call holds to this one.
    pub(crate) fn as_original(&self) -> OriginalCall {
        OriginalCall {
            call: self.id,
            step: self.step,
            amount: self.amount,
            keys: self.keys,
            reference: self.reference.clone(),
        }
    }
}

/// Result of a call, or of a query for its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallResult {
    /// Approved by the provider.
    Approved {
        /// The provider's reference, such as a retrieval reference number or reservation id; may be empty.
        reference: String,
    },
    /// Declined; the provider will never execute a call with these keys.
    Declined(Refusal),
    /// The request certainly did not reach the provider.
    NotSent,
    /// No response; the result is unknown.
    NoResponse,
    /// The provider has no record of the call, which may still be in transit.
    NotFound,
    /// The recharge platform has put a hold on the card and reports its value.
    CardValue {
        /// The platform's reference; may be empty.
        reference: String,
        /// Value of the card, in fen.
        amount: Money,
    },
    /// Approved by the provider, with a settlement date.
    Settled {
        /// The provider's reference; may be empty.
        reference: String,
        /// The provider's settlement date.
        on: BusinessDay,
    },
    /// The OCS has granted a hold.
    Granted {
        /// The host that has the session.
        reference: String,
        /// Time for which the hold is valid, in ms; `None` if it is unlimited.
        valid_ms: Option<u64>,
    },
    /// The OCS has granted something other than the requested hold. The call is declined and its session released.
    GrantRejected {
        /// The host that has the session.
        reference: String,
        /// The reason to give to the buyer.
        refusal: Refusal,
    },
    /// The provider has permanently refused a repeated call, possibly because it has executed an earlier attempt.
    Inconclusive,
    /// Like [`Self::NotSent`], for a call that is [sent once](Call::is_sent_once).
    Deferred {
        /// The value of [`Call::sent`] in this attempt. A duplicate of the report must not apply to the next attempt,
        /// which may have been sent.
        attempt: u16,
    },
}

impl CallResult {
    /// Returns the provider's reference and settlement date, if the response has a settlement date.
    #[must_use]
    pub fn settlement(&self) -> Option<(&str, BusinessDay)> {
        match self {
            Self::Settled { reference, on } => Some((reference, *on)),
            _ => None,
        }
    }
}

/// The result of one call, with the call's id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallReport {
    /// Id of the call.
    pub call: CallId,
    /// The result.
    pub result: CallResult,
}
