//! Settlement (结算, accounting 5): what a counterparty is paid, or pays, for a range of days that are cut.
//!
//! ```text
//!  Settle ─▶ drawn ─a second person─▶ approved ─InstructPayouts─▶ instructed ─the bank's statement─┬─▶ paid
//!                                        └─ they pay us: paid when the statement has it            └─▶ returned ─▶ instructed
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | approved: our fees | `sp_payable` | `fee_income` |
//! | approved: their fees | `channel_fees` | their account |
//! | approved: reserve | `sp_payable` | `sp_reserve` |
//! | approved: payout | their account | `payouts_under_way` |
//! | paid | `payouts_under_way` | `settlement_account` |
//! | they have paid | `settlement_account` | their account |

pub(crate) mod awaited;
pub mod instruct;
pub(crate) mod payout_calls;
pub mod queries;
pub mod settle;
pub mod statement;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::lines::Sums;
use crate::accounting::words::words;
use crate::base::ids::{CallId, PayoutFileId, RunId, SettlementId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::sps::admission::SettlementAccount;

/// Most payouts in one instruction to the bank.
pub const PAYOUTS_MAX: usize = 1_000;

words! {
    /// Life cycle of a settlement.
    SettlementStatus {
        /// Computed; waits for its second person. Nothing is posted.
        Drawn "drawn",
        /// Posted. Final when nothing is to be paid.
        Approved "approved",
        /// Its payout is in a file for the bank.
        Instructed "instructed",
        /// The money has moved.
        Paid "paid",
        /// The bank has returned its payout; it can be instructed again once the account is changed.
        Returned "returned",
        /// Refused by the second person, or withdrawn; its days are to be settled again.
        Rejected "rejected",
    }
}

words! {
    /// What a settlement is for.
    SettlementKind {
        /// The lines of a range of days.
        Period "period",
        /// A part of an SP's reserve whose time is over.
        Reserve "reserve",
    }
}

/// A settlement (结算单). Amounts are in fen; for an SP
/// `sales − back − fees + carried_in − reserve = payout + carried`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settlement {
    /// Settlement id.
    pub id: SettlementId,
    /// With whom.
    pub counterparty: Counterparty,
    /// What it is for.
    pub kind: SettlementKind,
    /// Its first day.
    pub from_day: BusinessDay,
    /// Its last day.
    pub upto_day: BusinessDay,
    /// `Drawn` while it waits for a second person.
    pub status: SettlementStatus,
    /// Its lines and their sums. For others than SPs, `fees` are those that their files charge.
    pub sums: Sums,
    /// From earlier settlements, parkings and adjustments; positive when we owe it.
    pub carried_in: Money,
    /// Put into the reserve; negative when it is taken from there.
    pub reserve: Money,
    /// Left for the next settlement: negative as a debt, positive when it is below the minimum.
    pub carried: Money,
    /// To be paid by us.
    pub payout: Money,
    /// To be paid by them.
    pub expected: Money,
    /// The day on which that is due.
    pub due_on: BusinessDay,
    /// The day on which it was paid.
    pub paid_on: Option<BusinessDay>,
    /// Reference of its newest payout: 16 digits.
    pub payout_reference: Option<u64>,
    /// Its maker; empty for the return of a reserve.
    pub by: String,
    /// Its second person; empty without one.
    pub decided_by: String,
    /// Log time of its last change.
    pub at: LogTime,
    /// The calls of its payouts.
    pub(crate) calls: Vec<CallId>,
    /// The runs whose fees it takes, with how much of each.
    pub(crate) run_fees: Vec<(RunId, Money)>,
}

impl Settlement {
    /// True when nothing more will happen to it.
    #[must_use]
    pub fn is_over(&self) -> bool {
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
    /// Its holder; the number is sealed for this name.
    pub holder: String,
    /// Bank and number.
    pub account: SettlementAccount,
}

/// One transfer that the bank was instructed to make (出款).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payout {
    /// Province, `yymmdd` and eight digits of a serial: MT940 leaves 16 characters for it.
    pub reference: u64,
    /// The settlement that it pays.
    pub settlement: SettlementId,
    /// Its call, whose answer is the statement.
    pub call: CallId,
    /// In fen.
    pub amount: Money,
    /// The day of its instruction.
    pub day: BusinessDay,
    /// Version of the account: 0 is that of the SP's application.
    pub account: u32,
    /// True once the money has left the custody account.
    pub is_paid: bool,
    /// True once the bank has refused it or brought it back.
    pub is_returned: bool,
    /// The run of the statement that has its debit.
    pub paid_in: Option<RunId>,
    /// The run of the statement that has its return.
    pub returned_in: Option<RunId>,
}

words! {
    /// The form of an instruction to the bank.
    PayoutFormat {
        /// ISO 20022 customer credit transfer initiation.
        Pain001 "pain.001.001.09",
        /// Plain CSV.
        Csv "csv",
    }
}

/// An instruction to the bank (出款指令). Any node renders the same file from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayoutFile {
    /// Payout file id.
    pub id: PayoutFileId,
    /// Its form.
    pub format: PayoutFormat,
    /// References of its payouts.
    pub payouts: Vec<u64>,
    /// The account to pay from, as the policy named it then.
    pub from: crate::accounting::terms::CustodyAccount,
    /// Who has released it.
    pub by: String,
    /// Log time of the instruction.
    pub at: LogTime,
    /// SHA-256 of the file; `None` until it was rendered.
    pub sha256: Option<[u8; 32]>,
}

/// Money that is to arrive in the custody account, or to leave it without an instruction of ours.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Awaited {
    /// Number of its line of `custody`.
    pub line: u64,
    /// The other side.
    pub payer: Counterparty,
    /// In fen; negative when it leaves.
    pub amount: Money,
    /// The settlement that it pays; `None` for what is in the books already: prize pools, positions between provinces.
    pub settlement: Option<SettlementId>,
    /// The day of its line.
    pub day: BusinessDay,
    /// The run of the statement that has it.
    pub met_in: Option<RunId>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct SettlementRows {
    pub(crate) rows: Table<SettlementId, Settlement, 16>,
    pub(crate) by_party: Table<(PartyKey, SettlementId), (), 128>,
    pub(crate) payouts: Table<u64, Payout, 32>,
    pub(crate) last_payout: u64,
    pub(crate) files: Table<PayoutFileId, PayoutFile, 8>,
    pub(crate) awaited: Table<u64, Awaited, 16>,
    /// Every version from 1 on.
    pub(crate) accounts: Table<PartyKey, Vec<PayoutAccount>, 16>,
    /// The version of the account that a payout came back from.
    pub(crate) failed_accounts: Table<PartyKey, u32, 32>,
    /// Sum of the payouts that are approved or instructed, in fen.
    pub(crate) under_way: Money,
}
