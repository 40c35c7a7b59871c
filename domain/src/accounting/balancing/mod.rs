//! Balancing (平账, accounting 4): differences, their items in `suspense`, and the adjustments that resolve them.
//!
//! ```text
//!  a file differs ────▶ parked ─┐                 ┌─ automatically, or by one user ─▶ decided
//!  a call is abandoned ▶ doubt ─┴─▶ open item ────┴─ proposed ─▶ checker ───────────▶ decided ─▶ reversed (maker-checker)
//!                                    └─ a later file explains it ─▶ gone
//! ```
//!
//! After every command, the balance of `suspense` equals the sum of the items. An adjustment is always a new posting.

pub mod adjust;
pub(crate) mod chargebacks;
pub mod queries;
pub(crate) mod refunds;
pub(crate) mod related;
pub(crate) mod resolutions;
pub(crate) mod suspense;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::base::ids::{
    AccountId, AdjustmentId, ApprovalId, CallId, DifferenceId, IssuedId, Msisdn, OrderId, RunId, SpId,
};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, Subject};

/// Maximum number of differences in one adjustment.
pub const DECISIONS_MAX: usize = 500;
/// Inclusive upper limit of each aging band (账龄), in days. The fifth band has no limit.
pub const AGE_BANDS: [u32; 4] = [1, 3, 7, 30];

named_enum! {
    /// The resolution of a difference (accounting 4.3).
    Resolution {
        /// Accepts the counterparty's outcome for a call in doubt, and posts it as if it had been the response.
        /// For a wrong fee, posts the deviation to `channel_fees`.
        AcceptCounterparty "accept_counterparty",
        /// 退还: refunds the subscriber through the original channel, or pays an unexecuted prize again.
        Refund "refund",
        /// Credits the subscriber's stored value, after the original channel has declined, or has withdrawn the line of a
        /// lost credit.
        CreditWallet "credit_wallet",
        /// 追讨: claims the amount from the counterparty; the difference stays open.
        Claim "claim",
        /// Posts the amount to the SP's account.
        ChargeSp "charge_sp",
        /// Recovers the chargeback of a top-up, or a withdrawal that a restore has lost, from the wallet, up to its
        /// available balance; or returns what was recovered.
        ChargeWallet "charge_wallet",
        /// 核销: writes the amount off.
        WriteOff "write_off",
        /// Closes a difference that holds no money, with a note.
        Explain "explain",
        /// Posts the amount to the next statement of the payer account that the call belongs to.
        ChargePayer "charge_payer",
    }
}

impl Resolution {
    /// Returns `true` if the resolution requires a checker regardless of amount.
    #[must_use]
    pub const fn always_needs_approval(self) -> bool {
        matches!(self, Self::CreditWallet | Self::ChargeSp | Self::ChargeWallet | Self::ChargePayer)
    }
}

named_enum! {
    /// Life cycle of a difference.
    DifferenceStatus {
        /// Not yet resolved.
        Open "open",
        /// A resolution awaits its checker.
        Proposed "proposed",
        /// Resolved.
        Decided "decided",
        /// Resolved, but since changed by a corrected file; needs review.
        NeedsReview "needs_review",
        /// Explained by a later file.
        Gone "gone",
    }
}

impl DifferenceStatus {
    /// Returns `true` if no further action is needed.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Decided | Self::Gone)
    }
}

named_enum! {
    /// The outcome of a call in doubt, according to the peer's files.
    DoubtOutcome {
        /// No file has settled the question yet.
        Unknown "unknown",
        /// The peer's file lists the call.
        Done "done",
        /// No file that could list the call does.
        NotDone "not_done",
        /// The peer declined the call.
        Declined "declined",
        /// The peer's file lists the call with a different amount.
        Disputed "disputed",
    }
}

/// One side of a difference: our clearing entry or their file line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Side {
    /// Number of our clearing entry or of their file line; 0 if there is none.
    pub line: u64,
    /// The kind, as written.
    pub kind: String,
    /// Our id as written; may be empty.
    pub our_id: String,
    /// Their id; may be empty.
    pub their_id: String,
    /// The time recorded by this side.
    pub time: Option<LogTime>,
    /// The amount, in fen.
    pub amount: Money,
    /// The fee, in fen.
    pub fee: Money,
    /// `done`, `failed`, `open`, or a call's phase.
    pub status: String,
    /// The business day recorded by this side.
    pub day: Option<BusinessDay>,
    /// The reason it is unreadable or rejected, or a statement's remittance information; may be empty.
    pub note: String,
}

impl Side {
    pub(crate) fn is_done(&self) -> bool {
        self.status == "done"
    }

    /// Returns the amount in fen if the status is `done`, otherwise zero.
    pub(crate) fn done_amount(&self) -> Money {
        if self.is_done() { self.amount } else { Money::ZERO }
    }
}

/// The call that a difference concerns. It is a copy, because an item may stay open after the call is pruned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallCase {
    /// The call in its final state.
    pub call: Call,
    /// The underlying payment, prize or top-up, preserved across refund attempts.
    pub subject: Subject,
    /// `true` if the money to refund was never charged by one of our CDRs.
    pub(crate) is_correction: bool,
    /// `true` while a call in doubt is booked as successful on the counterparty's evidence.
    pub(crate) booked: bool,
}

/// A discrepancy between our books and a counterparty's (差错).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// Difference id.
    pub id: DifferenceId,
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The day of the file that revealed the difference, or of the call.
    pub day: BusinessDay,
    /// The last run that reported the difference.
    pub run: Option<RunId>,
    /// The class assigned by that run.
    pub class: Class,
    /// The status, changed by adjustments and by later files.
    pub status: DifferenceStatus,
    /// Our clearing entry.
    pub ours: Option<Box<Side>>,
    /// Their file line.
    pub theirs: Option<Box<Side>>,
    /// Their amount minus ours, in fen.
    pub fen: Money,
    /// The amount currently held in `suspense`, in fen; credit is positive.
    pub item: Money,
    /// The amount posted to `suspense` by reconciliation, in fen; credit is positive.
    pub parked: Money,
    /// Log time at which the difference was found.
    pub since: LogTime,
    /// Log time of the last change.
    pub changed_at: LogTime,
    /// The order concerned.
    pub order: Option<OrderId>,
    /// The subscriber concerned.
    pub msisdn: Option<Msisdn>,
    /// The SP concerned, if it belongs to this province.
    pub sp: Option<SpId>,
    /// The call concerned.
    pub case: Option<Box<CallCase>>,
    /// The outcome, for a call in doubt.
    pub doubt_outcome: DoubtOutcome,
    /// The latest adjustment of this difference.
    pub adjustment: Option<AdjustmentId>,
    /// The due date of a claim.
    pub claim_due: Option<BusinessDay>,
    /// The contra account of the suspense posting.
    pub(crate) account: Option<LedgerAccount>,
    /// Key assigned by matching. It is stable across corrected files, so that the difference keeps its id.
    pub(crate) key: u128,
    /// The amount that `charge_wallet` has debited, in fen; negative if it has credited the wallet.
    pub(crate) recovered: Money,
    /// The wallet of the subscriber for whom a lost credit is booked. Its number may change, or pass to a new owner.
    pub(crate) wallet: Option<AccountId>,
    /// The part of the item that was written off, or posted to an SP or a payer account, in fen; negative for a loss.
    pub(crate) assigned: Money,
    /// Calls that refund the money.
    pub(crate) calls: Vec<CallId>,
}

impl Difference {
    pub(crate) fn is_booked(&self) -> bool {
        self.case.as_ref().is_some_and(|case| case.booked)
    }

    /// Returns this difference's part of [`BalancingRows::trade_credits`].
    pub(crate) fn trade_credit(&self) -> i128 {
        if self.counterparty.is_custody() { 0 } else { self.item.as_fen().max(0).into() }
    }

    /// Returns the age on `today`, in days.
    #[must_use]
    pub const fn age_days(&self, today: BusinessDay) -> u32 {
        today.0.saturating_sub(self.since.business_day().0)
    }

    /// Returns the index of the aging band, from 0 to 4, according to [`AGE_BANDS`].
    #[must_use]
    pub fn age_band(&self, today: BusinessDay) -> usize {
        AGE_BANDS.partition_point(|last| *last < self.age_days(today))
    }
}

named_enum! {
    /// Life cycle of an adjustment.
    AdjustmentStatus {
        /// Awaiting its checker.
        Proposed "proposed",
        /// Posted to the ledger.
        Posted "posted",
        /// Rejected by the checker, or withdrawn.
        Refused "refused",
        /// Reversed by another adjustment.
        Reversed "reversed",
    }
}

/// The resolution chosen for one difference.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The difference.
    pub difference: DifferenceId,
    /// The resolution.
    pub resolution: Resolution,
    /// The reason, for the audit trail.
    pub note: String,
    /// The SP for `charge_sp` if the difference names none, such as for money that an SP pays in.
    pub sp: Option<SpId>,
    /// The subscriber for `charge_wallet` if the difference is a withdrawal that a restore has lost. A provider's file
    /// does not name the subscriber.
    pub msisdn: Option<Msisdn>,
}

/// An adjustment (调账): decisions that are made and approved together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Adjustment {
    /// Adjustment id.
    pub id: AdjustmentId,
    /// Each decision with the amount of its suspense item that it resolves, in fen.
    pub decisions: Vec<(Decision, Money)>,
    /// The status; `Proposed` while awaiting a checker.
    pub status: AdjustmentStatus,
    /// The adjustment that this one reverses.
    pub reverses: Option<AdjustmentId>,
    /// The latest adjustment proposed to reverse this one.
    pub reversal: Option<AdjustmentId>,
    /// The maker; empty for an automatic adjustment.
    pub by: String,
    /// The checker; empty if there is none.
    pub decided_by: String,
    /// The approval request; `None` if no checker is needed.
    pub approval: Option<ApprovalId>,
    /// Log time of the last change.
    pub at: LogTime,
}

impl Adjustment {
    /// Returns the sum of the items' absolute amounts, in fen.
    #[must_use]
    pub fn fen(&self) -> Money {
        self.decisions.iter().map(|(_, item)| item.abs()).sum()
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct BalancingRows {
    pub(crate) differences: Table<DifferenceId, Difference, 16>,
    /// Index of the differences that are not final.
    pub(crate) open: Table<DifferenceId, (), 128>,
    pub(crate) by_run: Table<(RunId, u128), DifferenceId, 64>,
    pub(crate) doubts: Table<CallId, DifferenceId, 64>,
    /// Index of the differences of each dispute, under each of its keys.
    pub(crate) disputes: Table<(u128, DifferenceId), (), 64>,
    /// Index of the chargebacks of each wallet's top-ups.
    pub(crate) top_up_chargebacks: Table<(AccountId, DifferenceId), (), 64>,
    /// Index of the differences about each payment, top-up or prize.
    pub(crate) related: Table<(u128, DifferenceId), (), 64>,
    pub(crate) adjustments: Table<AdjustmentId, Adjustment, 16>,
    /// Sum of all items, in fen.
    pub(crate) items: Money,
    /// Sum of the credit items other than those of custody statements, in fen.
    pub(crate) trade_credits: i128,
}

impl BalancingRows {
    /// Extends the chargebacks of a wallet's top-ups to the wallet that receives its balance.
    pub(crate) fn follow_balance(&mut self, from: AccountId, to: AccountId) {
        let keys = self.top_up_chargebacks.iter_from((from, DifferenceId::from_bits(0))).map(|(key, ())| *key);
        for (_, id) in keys.take_while(|key| key.0 == from).collect::<Vec<_>>() {
            self.top_up_chargebacks.insert((to, id), ());
        }
    }
}
