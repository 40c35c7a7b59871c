//! Cash application (认款, accounting 5.7): posts the entries of custody statements and assigns them to what they pay.
//!
//! ```text
//!  custody account ◀── statement entry ──▶ suspense ◀── allocations ──▶ settlements, payouts, charges, other entries
//! ```
//!
//! Only an entry posts to a custody account, so that account follows the bank. An allocation moves part of an entry out
//! of suspense and is limited by what its target has open, so nothing is booked twice. The unapplied remainder of an
//! entry is the difference with the same id.

mod allocate;
pub(crate) mod automatic;
mod batches;
pub mod debits;
pub(crate) mod entries;
pub mod manual;
mod open_items;
pub(crate) mod payouts;
pub mod queries;
pub(crate) mod remittance;
pub mod returns;
mod rules;
pub(crate) mod schedule;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::Side;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::ids::{DifferenceId, RunId, SettlementId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, IdError};

/// Maximum number of allocations of one entry: a full payout file and some more.
pub const ALLOCATIONS_MAX: usize = 1_050;
/// Maximum absolute amount of an allocation.
pub const ALLOCATION_AMOUNT_MAX: Money = Money::INPUT_MAX;
/// The kind of the entry that holds the opening balance of an account's earliest statement.
pub const OPENING: &str = "opening";
/// Largest charge that is booked automatically. It is the regulated maximum fee for one interbank transfer.
const CHARGE_MAX: Money = Money::yuan(200);
/// Number of days within which entries are related without a reference, and over which charges are limited.
const WINDOW_DAYS: u32 = 30;

/// What part of a statement entry is applied to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CashTarget {
    /// A receipt for a settlement or, if negative, its whole payout, which the payer has deducted.
    Settlement(SettlementId),
    /// The debit of the payout with this reference or, if positive, its return. Always the whole amount.
    Payout(u64),
    /// The fees of a settlement that was paid gross or, if negative, their separate debit.
    Fees(SettlementId),
    /// The prize pool deposit or withdrawal with this `custody` clearing entry.
    Movement(u64),
    /// Another statement entry, which gets the opposite allocation.
    Entry(DifferenceId),
    /// A counterparty's account. The amount is carried to its next settlement.
    OnAccount(Counterparty),
    /// The account `bank_charges`.
    BankCharges,
    /// The account `interest_income`.
    InterestIncome,
    /// The account `own_funds`.
    OwnFunds,
    /// The account `written_off`.
    WrittenOff,
    /// The account `migration`, up to its balance.
    Migration,
}

impl CashTarget {
    /// The targets that are plain ledger accounts.
    pub const ACCOUNTS: [Self; 5] =
        [Self::BankCharges, Self::InterestIncome, Self::OwnFunds, Self::WrittenOff, Self::Migration];
}

impl fmt::Display for CashTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Settlement(id) => write!(f, "settlement:{id}"),
            Self::Payout(reference) => write!(f, "payout:{reference:016}"),
            Self::Fees(id) => write!(f, "fees:{id}"),
            Self::Movement(number) => write!(f, "movement:{number}"),
            Self::Entry(id) => write!(f, "entry:{id}"),
            Self::OnAccount(party) => write!(f, "on_account:{party}"),
            Self::BankCharges => f.write_str("bank_charges"),
            Self::InterestIncome => f.write_str("interest_income"),
            Self::OwnFunds => f.write_str("own_funds"),
            Self::WrittenOff => f.write_str("written_off"),
            Self::Migration => f.write_str("migration"),
        }
    }
}

impl FromStr for CashTarget {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let target = match text.split_once(':') {
            Some(("settlement", id)) => id.parse().ok().map(Self::Settlement),
            Some(("payout", reference)) => reference.parse().ok().map(Self::Payout),
            Some(("fees", id)) => id.parse().ok().map(Self::Fees),
            Some(("movement", number)) => number.parse().ok().map(Self::Movement),
            Some(("entry", id)) => id.parse().ok().map(Self::Entry),
            Some(("on_account", party)) => party.parse().ok().map(Self::OnAccount),
            _ => Self::ACCOUNTS.into_iter().find(|account| account.to_string() == text),
        };
        target.ok_or(IdError(
            "a target is settlement:ID, payout:REFERENCE, fees:ID, movement:NUMBER, entry:ID, on_account:COUNTERPARTY, bank_charges, interest_income, own_funds, written_off or migration",
        ))
    }
}

/// A target and the amount applied to it, in fen; positive for money received.
pub type Allocation = (CashTarget, Money);

/// An entry of a custody statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementEntry {
    /// The id, which is also that of the difference for an unapplied remainder.
    pub id: DifferenceId,
    /// The custody account.
    pub custody: Counterparty,
    /// The run of the statement.
    pub run: RunId,
    /// The day on which the bank booked it.
    pub day: BusinessDay,
    /// The statement's line.
    pub line: Side,
    /// The effect on the balance, in fen; zero once a corrected statement has withdrawn the entry.
    pub amount: Money,
    /// The allocations in effect, oldest first.
    pub allocations: Vec<Allocation>,
    /// Increases with each allocation and each manual application.
    pub version: u32,
    /// The maker of the last manual application. If there is one, the entry is left to staff.
    pub applied_by: Option<String>,
    /// The part that was booked as a charge automatically, in fen; positive.
    pub(crate) charged: Money,
    /// The identity of the line in all versions of its statement.
    pub(crate) key: u128,
}

impl StatementEntry {
    /// Describes the entry to a checker.
    fn summary(&self) -> String {
        format!("{} {} {} {}", self.custody, self.day, self.amount, self.line.note)
    }
}

/// Money that a statement is expected to show.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenItem {
    /// The target that clears the item.
    pub target: CashTarget,
    /// The payer or payee.
    pub counterparty: Counterparty,
    /// The open amount, in fen; positive for money to be received.
    pub amount: Money,
    /// The first day of the business that is paid.
    pub since: BusinessDay,
}

/// What must be remembered about a custody account beyond its statements.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AccountHistory {
    /// The day of the earliest statement, and the entry for its opening balance unless that is zero.
    pub(crate) opening: Option<(BusinessDay, Option<DifferenceId>)>,
    /// The day of the latest statement that was pruned.
    pub(crate) pruned_upto: Option<BusinessDay>,
}

/// What the current pass of automatic application does with part payments and overpayments.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Pass {
    /// It defers them, because another entry may match their target exactly.
    #[default]
    Exact,
    /// It has deferred one.
    Deferred,
    /// It applies them.
    Inexact,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CashRows {
    pub(crate) entries: Table<DifferenceId, StatementEntry, 16>,
    pub(crate) by_run: Table<(RunId, u128), DifferenceId, 64>,
    pub(crate) by_amount: Table<(Money, BusinessDay, DifferenceId), (), 64>,
    pub(crate) accounts: Table<PartyKey, AccountHistory, 16>,
    /// Sums of automatic charges by custody account and bank day.
    pub(crate) charges: Table<(PartyKey, BusinessDay), Money, 64>,
    /// Fees that were received with a gross payment and not debited yet.
    pub(crate) fees_due: Table<SettlementId, Money, 64>,
    /// The expected movement of each settlement that has one.
    pub(crate) movements: Table<SettlementId, u64, 64>,
    /// Expected movements with an outstanding amount.
    pub(crate) open_movements: Table<u64, (), 128>,
    /// Approved settlements whose payout the counterparty could deduct from a payment of its own.
    pub(crate) deductible: Table<SettlementId, (), 128>,
    /// Payouts that no statement has debited, or that staff have recorded as returned.
    pub(crate) open_payouts: Table<u64, (), 128>,
    /// Debited payouts by amount and bank day.
    pub(crate) debited: Table<(Money, BusinessDay, u64), (), 64>,
    /// The next entry of an interrupted pass of automatic application.
    pub(crate) cursor: Option<DifferenceId>,
    /// `true` if something has changed since the last pass began.
    pub(crate) needs_pass: bool,
    /// `true` while the timer for automatic application is set.
    pub(crate) is_scheduled: bool,
    /// The references of all payouts of each settlement.
    pub(crate) by_settlement: Table<(SettlementId, u64), (), 128>,
    pass: Pass,
}
