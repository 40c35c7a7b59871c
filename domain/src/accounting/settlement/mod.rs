//! Settlement (结算, accounting 5): the amount paid to or by a counterparty for a range of cut days.
//!
//! ```text
//!  Settle ─▶ drawn ─checker─▶ approved ─InstructPayouts─▶ instructed ─the bank's statement─┬─▶ paid
//!                                └─ they pay us: paid when the statement has it            └─▶ returned ─▶ instructed
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | approved: reserve | `sp_payable` | `sp_reserve` |
//! | approved: payout | their account | `payouts_in_flight` |
//! | paid | `payouts_in_flight` | `settlement_account` |
//! | they have paid | `settlement_account` | their account |

pub(crate) mod automatic;
pub mod cancel;
mod cut_off;
pub(crate) mod expected;
pub mod instruct;
pub(crate) mod late;
pub mod queries;
pub(crate) mod receipts;
pub mod settle;
pub mod statement;
pub mod sweep;
pub(crate) mod withhold;

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::Sums;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::ids::{ApprovalId, CallId, DifferenceId, PayoutFileId, RunId, SettlementId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::LedgerAccount;
use crate::sps::admission::SettlementAccount;

/// Maximum number of payouts in one payout file.
pub const PAYOUTS_MAX: usize = 1_000;

named_enum! {
    /// Life cycle of a settlement.
    SettlementStatus {
        /// Computed and awaiting its checker. Nothing is posted.
        Drawn "drawn",
        /// Posted. Final when nothing is to be paid.
        Approved "approved",
        /// Its payout is in a file for the bank.
        Instructed "instructed",
        /// The money has moved.
        Paid "paid",
        /// The bank has returned its payout; it can be instructed again once the account is changed.
        Returned "returned",
        /// Rejected by the checker, or withdrawn. Its days remain unsettled.
        Rejected "rejected",
    }
}

named_enum! {
    /// The subject of a settlement.
    SettlementKind {
        /// The clearing entries of a range of days.
        Period "period",
        /// The release of a matured part of an SP's reserve.
        Reserve "reserve",
        /// The net of a netting's positions with one other province.
        Positions "positions",
        /// A transfer of earned fees from custody to the company's own account.
        Sweep "sweep",
        /// The return of a stray receipt to its sender.
        ReceiptReturn "receipt_return",
        /// The payout of a claimed balance to a bank account of its owner.
        Claim "claim",
    }
}

/// A settlement (结算单). Amounts are in fen; for an SP
/// `sales − back − fees + carried_in − reserve = payout + carried`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settlement {
    /// Settlement id.
    pub id: SettlementId,
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The subject of the settlement.
    pub kind: SettlementKind,
    /// The first day covered.
    pub from_day: BusinessDay,
    /// The last day covered.
    pub upto_day: BusinessDay,
    /// The status; `Drawn` while awaiting a checker.
    pub status: SettlementStatus,
    /// Totals of the clearing entries. For counterparties other than SPs, `fees` includes [`Self::file_fees`].
    pub sums: Sums,
    /// Carried in from earlier settlements, suspense postings and adjustments; positive if we owe it.
    pub carried_in: Money,
    /// Added to the reserve; negative if withdrawn from it.
    pub reserve: Money,
    /// Carried to the next settlement: negative for a debt, positive for an amount that is withheld or below the payout
    /// minimum. For a channel it includes the entries that belong to the file of another period.
    pub carried: Money,
    /// The amount that we must pay.
    pub payout: Money,
    /// The amount that the counterparty must pay.
    pub expected: Money,
    /// The due date of the payment.
    pub due_on: BusinessDay,
    /// The day on which the payment was made.
    pub paid_on: Option<BusinessDay>,
    /// The 16-digit reference of the latest payout.
    pub payout_reference: Option<u64>,
    /// The maker: `node` if drawn automatically; empty for the release of a reserve and for positions.
    pub by: String,
    /// The checker; empty if there is none.
    pub decided_by: String,
    /// The approval request; `None` if no checker is needed.
    pub approval: Option<ApprovalId>,
    /// Log time of the last change.
    pub at: LogTime,
    /// The calls of its payouts.
    pub(crate) calls: Vec<CallId>,
    /// The fees that a channel has charged in the period's files, rightly or not. A gross payment includes them.
    pub(crate) charged_fees: Money,
    /// The runs whose fees are included, with the amount from each.
    pub(crate) run_fees: Vec<(RunId, Money)>,
    /// The numbers of the first and the last memo in `carried_in`, for an SP or a payer account. There are none if the
    /// first is greater.
    pub memos: (u64, u64),
}

impl Settlement {
    /// Returns the fees that a channel's files added to those of the clearing entries, in fen.
    #[must_use]
    pub fn file_fees(&self) -> Money {
        self.run_fees.iter().map(|(_, fees)| *fees).sum()
    }

    /// Returns the debt that an SP carries forward, in fen; zero for a channel, which is billed instead.
    #[must_use]
    pub fn debt(&self) -> Money {
        if self.counterparty.is_channel() { Money::ZERO } else { (-self.carried).max(Money::ZERO) }
    }

    /// Returns the account that the payout is taken from, and that a receipt or a return goes to.
    ///
    /// # Panics
    /// Never for a settlement of the state.
    #[must_use]
    pub fn account(&self) -> LedgerAccount {
        self.counterparty.settlement_account().expect("the counterparty of a settlement has an account")
    }

    /// Returns `true` if the settlement is final.
    #[must_use]
    pub fn is_final(&self) -> bool {
        match self.status {
            SettlementStatus::Paid | SettlementStatus::Rejected => true,
            SettlementStatus::Approved => (self.payout, self.expected) == (Money::ZERO, Money::ZERO),
            _ => false,
        }
    }
}

/// A bank account that a counterparty is paid into.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayoutAccount {
    /// The account holder. The encrypted number is tied to this name.
    pub holder: String,
    /// Bank and number.
    pub account: SettlementAccount,
}

/// One transfer that the bank was instructed to make (出款).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payout {
    /// Province code, `yymmdd` and an eight-digit serial, which fit MT940's 16-character field.
    pub reference: u64,
    /// The settlement that it pays.
    pub settlement: SettlementId,
    /// The payout's call, which gets its response from the custody statement.
    pub call: CallId,
    /// The amount, in fen.
    pub amount: Money,
    /// The day on which the payout was instructed.
    pub day: BusinessDay,
    /// The execution date requested from the bank: the first working day from the due date and from `day`.
    pub execute_on: BusinessDay,
    /// `true` if staff withdrew the payout because the bank did not execute it. It then also counts as returned.
    pub is_cancelled: bool,
    /// Version of the payout account; 0 is the account in the SP's application.
    pub account: u32,
    /// `true` once the money has left the custody account.
    pub is_paid: bool,
    /// `true` once the bank has declined or returned the payout.
    pub is_returned: bool,
    /// The day on which the bank booked the debit, according to a statement.
    pub paid_on: Option<BusinessDay>,
    /// The day on which the bank booked the return, according to a statement.
    pub returned_on: Option<BusinessDay>,
    /// The other facts from which `is_paid` and `is_returned` follow.
    pub(crate) evidence: PayoutEvidence,
    /// The file that instructs it.
    pub file: PayoutFileId,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PayoutEvidence {
    /// `true` if staff have recorded the payout as paid.
    pub(crate) is_recorded_paid: bool,
    /// The day on which staff recorded it as returned.
    pub(crate) recorded_return: Option<BusinessDay>,
    /// The statement entry of the return.
    pub(crate) return_entry: Option<DifferenceId>,
    /// `true` if the bank paid it although it was replaced, so that the payee owes the amount.
    pub(crate) is_duplicate: bool,
}

impl Payout {
    /// Returns the movement that the outcome implies and no statement has shown, in fen; positive for a credit.
    pub(crate) fn in_transit(&self) -> Money {
        let amount_if = |holds: bool| if holds { self.amount } else { Money::ZERO };
        amount_if(self.paid_on.is_some())
            - amount_if(self.returned_on.is_some())
            - amount_if(self.is_paid && !self.is_returned)
    }
}

named_enum! {
    /// The format of a payout file.
    PayoutFormat {
        /// ISO 20022 customer credit transfer initiation.
        Pain001 "pain.001.001.09",
        /// Plain CSV.
        Csv "csv",
    }
}

/// A payout file (出款指令): an instruction to the bank. Every node renders identical bytes from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayoutFile {
    /// Payout file id.
    pub id: PayoutFileId,
    /// The file format.
    pub format: PayoutFormat,
    /// References of its payouts.
    pub payouts: Vec<u64>,
    /// The paying account: `custody` or `custody:NAME`.
    pub custody: Counterparty,
    /// The account to pay from, according to the policy at the time of the instruction.
    pub from: crate::accounting::terms::CustodyAccount,
    /// The staff user who released the file.
    pub by: String,
    /// Log time of the instruction.
    pub at: LogTime,
    /// SHA-256 of the file; `None` until it was rendered.
    pub sha256: Option<[u8; 32]>,
}

/// An expected inflow to the custody account, or an outflow that we do not instruct.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedMovement {
    /// Number of the `custody` clearing entry.
    pub entry: u64,
    /// The other side.
    pub payer: Counterparty,
    /// The amount, in fen; negative for an outflow.
    pub amount: Money,
    /// The settlement being paid; `None` for a prize pool, whose amount is in `cash_in_transit`.
    pub settlement: Option<SettlementId>,
    /// The day of the clearing entry.
    pub day: BusinessDay,
    /// The amounts applied, in fen, in order of the day on which the bank booked them.
    pub received: Vec<(BusinessDay, Money)>,
}

impl ExpectedMovement {
    /// Returns the amount that no statement has shown yet, in fen; negative for an outflow.
    #[must_use]
    pub fn outstanding(&self) -> Money {
        self.amount - self.received_upto(BusinessDay(u32::MAX))
    }

    pub(crate) fn received_upto(&self, day: BusinessDay) -> Money {
        self.received.iter().filter(|(on, _)| *on <= day).map(|(_, amount)| *amount).sum()
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct SettlementRows {
    pub(crate) rows: Table<SettlementId, Settlement, 16>,
    pub(crate) by_party: Table<(PartyKey, SettlementId), (), 128>,
    /// The settlements that are not final.
    pub(crate) open: Table<SettlementId, (), 128>,
    pub(crate) payouts: Table<u64, Payout, 32>,
    pub(crate) last_payout: u64,
    pub(crate) files: Table<PayoutFileId, PayoutFile, 8>,
    pub(crate) expected: Table<u64, ExpectedMovement, 16>,
    /// All versions of each payout account, from version 1.
    pub(crate) accounts: Table<PartyKey, Vec<PayoutAccount>, 16>,
    /// The latest account version from which a payout was returned.
    pub(crate) failed_accounts: Table<PartyKey, u32, 32>,
    /// Sum of all fee sweeps, in fen.
    pub(crate) swept: Money,
    /// Sum of the payouts that are approved or instructed, in fen.
    pub(crate) in_flight: Money,
}
