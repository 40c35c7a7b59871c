//! Balancing (平账, accounting 4): differences, the items that they hold in `suspense`, and the adjustments that end them.
//!
//! ```text
//!  a file differs ──▶ parked ─┐                  ┌─ by the agreement, or by one person ─────────▶ decided
//!  a call is given up ▶ doubt ─┴─▶ open item ────┴─ proposed ─▶ a second person ────────────────▶ decided ─▶ reversed by two
//!                                   └─ a later file explains it ─▶ gone
//! ```
//!
//! The balance of `suspense` is the sum of the items, after every command. An adjustment is always a new posting.

pub mod adjust;
pub(crate) mod give_back;
pub mod queries;
pub(crate) mod suspense;
mod ways;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::accounting::words::words;
use crate::base::ids::{AdjustmentId, CallId, DifferenceId, Msisdn, OrderId, RunId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, Subject};

/// Most differences that one adjustment decides.
pub const DECISIONS_MAX: usize = 500;
/// The last day of each band of ages (账龄); the fifth band is everything older.
pub const AGE_BANDS: [u32; 4] = [1, 3, 7, 30];

words! {
    /// How a difference is decided (accounting 4.3).
    Way {
        /// A call in doubt goes where its approval or refusal would have put it.
        TheirWord "their_word",
        /// 退还: back to the subscriber by the original channel.
        GiveBack "give_back",
        /// Into the subscriber's stored value, after that channel has refused.
        IntoWallet "into_wallet",
        /// 追讨: claimed from the counterparty; the difference stays open.
        Claim "claim",
        /// To the SP's account.
        SpBears "sp_bears",
        /// 核销: written off.
        WriteOff "write_off",
        /// Closed with a note; for differences that hold no money.
        Explain "explain",
    }
}

impl Way {
    /// True when it takes a second person whatever the amount.
    #[must_use]
    pub const fn always_needs_two(self) -> bool {
        matches!(self, Self::IntoWallet | Self::SpBears)
    }
}

words! {
    /// Life cycle of a difference.
    DifferenceStatus {
        /// Nobody has decided it.
        Open "open",
        /// A decision waits for its second person.
        Proposed "proposed",
        /// Decided.
        Decided "decided",
        /// Decided, and a corrected file has changed it since.
        ToLookAt "to_look_at",
        /// A later file has explained it.
        Gone "gone",
    }
}

impl DifferenceStatus {
    /// True when nobody has to do anything about it.
    #[must_use]
    pub const fn is_over(self) -> bool {
        matches!(self, Self::Decided | Self::Gone)
    }
}

words! {
    /// The fate of a call in doubt, by the peer's files.
    Verdict {
        /// No file has said anything yet.
        Unknown "unknown",
        /// Their file has it.
        Done "done",
        /// Every file that could have had it is without it.
        NotDone "not_done",
        /// The peer has declined it.
        Declined "declined",
        /// Their file has it with another amount.
        Disputed "disputed",
    }
}

/// One side's line, as it is shown beside the other's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Side {
    /// Its number among our lines, or in their file; 0 when it has none.
    pub line: u64,
    /// Its kind as written.
    pub kind: String,
    /// Our id as written; may be empty.
    pub our_id: String,
    /// Their id; may be empty.
    pub their_id: String,
    /// This side's time of it.
    pub time: Option<LogTime>,
    /// In fen.
    pub amount: Money,
    /// In fen.
    pub fee: Money,
    /// `done`, `failed`, `open`, or a call's phase.
    pub status: String,
    /// This side's day of it.
    pub day: Option<BusinessDay>,
    /// Why it is unreadable or rejected, or a statement's remittance text; may be empty.
    pub note: String,
}

impl Side {
    pub(crate) fn is_done(&self) -> bool {
        self.status == "done"
    }

    /// Its amount in fen when it is done, else zero.
    pub(crate) fn done_amount(&self) -> Money {
        if self.is_done() { self.amount } else { Money::ZERO }
    }
}

/// The call that a difference is about. A copy: an item may stay open for longer than calls are kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallCase {
    /// The call as it ended.
    pub call: Call,
    /// The payment, prize or top-up behind it, through however many attempts to give money back.
    pub subject: Subject,
    /// True when what goes back was never charged by a record of ours.
    pub(crate) is_correction: bool,
    /// True while a doubt is booked as done, on their word.
    pub(crate) booked: bool,
}

/// Something that two books do not agree on (差错).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// Difference id.
    pub id: DifferenceId,
    /// The other side.
    pub counterparty: Counterparty,
    /// The day of the file that showed it, or of the call.
    pub day: BusinessDay,
    /// The run that has spoken of it last.
    pub run: Option<RunId>,
    /// Its class by that run.
    pub class: Class,
    /// Changed by adjustments and by later files.
    pub status: DifferenceStatus,
    /// Our line.
    pub ours: Option<Box<Side>>,
    /// Their line.
    pub theirs: Option<Box<Side>>,
    /// What they have more than our books, in fen.
    pub fen: Money,
    /// What it holds in `suspense` now, in fen; positive in credit.
    pub item: Money,
    /// What was parked for it, in fen; positive in credit.
    pub parked: Money,
    /// Log time at which it was found.
    pub since: LogTime,
    /// Log time of its last change.
    pub changed_at: LogTime,
    /// The order concerned.
    pub order: Option<OrderId>,
    /// The subscriber concerned.
    pub msisdn: Option<Msisdn>,
    /// The SP concerned, when it is one of this province.
    pub sp: Option<SpId>,
    /// The call concerned.
    pub case: Option<Box<CallCase>>,
    /// Of a call in doubt.
    pub verdict: Verdict,
    /// The newest adjustment about it.
    pub adjustment: Option<AdjustmentId>,
    /// The day by which a claim is to be paid.
    pub claim_due: Option<BusinessDay>,
    /// The account that it is parked against.
    pub(crate) account: Option<LedgerAccount>,
    /// Given by matching; the same across corrected files, so that the difference keeps its id.
    pub(crate) key: u128,
    /// Calls that give its money back.
    pub(crate) calls: Vec<CallId>,
}

impl Difference {
    pub(crate) fn is_booked(&self) -> bool {
        self.case.as_ref().is_some_and(|case| case.booked)
    }

    /// Its age on `today`, in days.
    #[must_use]
    pub const fn age_days(&self, today: BusinessDay) -> u32 {
        today.0.saturating_sub(self.since.business_day().0)
    }

    /// The place of its age among [`AGE_BANDS`], from 0 to 4.
    #[must_use]
    pub fn age_band(&self, today: BusinessDay) -> usize {
        AGE_BANDS.partition_point(|last| *last < self.age_days(today))
    }
}

words! {
    /// Life cycle of an adjustment.
    AdjustmentStatus {
        /// Waits for its second person.
        Proposed "proposed",
        /// In the books.
        Posted "posted",
        /// Refused by the second person, or withdrawn.
        Refused "refused",
        /// Undone by another adjustment.
        Reversed "reversed",
    }
}

/// The decision of one difference.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The difference.
    pub difference: DifferenceId,
    /// The way.
    pub way: Way,
    /// The reason, for the record.
    pub note: String,
    /// For `sp_bears`: the SP, when the difference names none, as with money that an SP pays in.
    pub sp: Option<SpId>,
}

/// An adjustment (调账): decisions that are made and approved together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Adjustment {
    /// Adjustment id.
    pub id: AdjustmentId,
    /// Each decision with the item that it was made about, in fen.
    pub decisions: Vec<(Decision, Money)>,
    /// `Proposed` while it waits for a second person.
    pub status: AdjustmentStatus,
    /// The adjustment that this one undoes.
    pub reverses: Option<AdjustmentId>,
    /// The newest adjustment that is to undo this one.
    pub reversal: Option<AdjustmentId>,
    /// Its maker; empty when the agreement has decided.
    pub by: String,
    /// Its second person; empty without one.
    pub decided_by: String,
    /// Log time of its last change.
    pub at: LogTime,
}

impl Adjustment {
    /// Sum of its items, whatever their side; in fen.
    #[must_use]
    pub fn fen(&self) -> Money {
        self.decisions.iter().map(|(_, item)| item.abs()).sum()
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct BalancingRows {
    pub(crate) differences: Table<DifferenceId, Difference, 16>,
    /// Those that are not over.
    pub(crate) open: Table<DifferenceId, (), 128>,
    pub(crate) by_run: Table<(RunId, u128), DifferenceId, 64>,
    pub(crate) doubts: Table<CallId, DifferenceId, 64>,
    pub(crate) adjustments: Table<AdjustmentId, Adjustment, 16>,
    /// Sum of all items, in fen.
    pub(crate) items: Money,
}
