//! Payer accounts (付费账户), their funds, and the transfers between them and the customer's bank account.

use std::ops::{AddAssign, Neg};

use serde::{Deserialize, Serialize};

use crate::base::ids::{CallId, CorporateId, PayerId, SettlementId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::named_enum::named_enum;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Number of days of the next month whose entries still belong to a cycle.
const CYCLE_LAG_DAYS: u32 = 4;
/// Time of day at which a cycle is collected, in ms. The contact gets an SMS, so it is in office hours.
const COLLECTION_TIME_OF_DAY_MS: u64 = 9 * 3_600_000;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct PayerRows {
    /// Payer accounts are never removed, because ledger accounts name them.
    pub(crate) rows: Table<PayerId, Payer, 32>,
    pub(crate) by_customer: Table<(CorporateId, PayerId), (), 32>,
    pub(crate) collections: Table<(PayerId, Month), Collection, 32>,
    /// The keys of the collections that are not collected.
    pub(crate) unpaid: Table<(PayerId, Month), (), 32>,
    pub(crate) prepayments: Table<(PayerId, u32), Prepayment, 32>,
}

/// Returns the cycle whose statement lists the entries of `day`. It ends with the 4th of the next month.
#[must_use]
pub fn cycle_of(day: BusinessDay) -> Month {
    Month::of(BusinessDay(day.0.saturating_sub(CYCLE_LAG_DAYS)))
}

/// Returns the time at which the amount due for `cycle` is fixed and first debited: 09:00 on the 5th of the next month.
#[must_use]
pub fn collection_time(cycle: Month) -> LogTime {
    BusinessDay(cycle.next().first_day().0 + CYCLE_LAG_DAYS).start().plus_ms(COLLECTION_TIME_OF_DAY_MS)
}

/// Returns the bonus (预存优惠) that a prepayment earns: 2 % from 1 000.00 and 5 % from 10 000.00, rounded down.
///
/// # Examples
///
/// ```
/// use mpss_domain::{Money, corporate::payers::bonus_for};
///
/// assert_eq!(bonus_for(Money::fen(99_999)), Money::ZERO);
/// assert_eq!(bonus_for(Money::fen(999_999)), Money::fen(19_999));
/// assert_eq!(bonus_for(Money::yuan(10_000)), Money::yuan(500));
/// ```
#[must_use]
pub const fn bonus_for(prepayment: Money) -> Money {
    Money::fen(match prepayment.as_fen() {
        fen @ 1_000_000.. => fen / 20,
        fen @ 100_000.. => fen / 50,
        _ => 0,
    })
}

named_enum! {
    /// Life cycle of a payer account.
    PayerStatus {
        /// Covers bills.
        Open "open",
        /// A collection has failed for the last time, so no bill is covered.
        Overdue "overdue",
        /// Closed. Final.
        Closed "closed",
    }
}

/// The unspent part of the bonuses that expire together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bonus {
    /// The amount, in fen.
    pub amount: Money,
    /// The midnight from which it covers no bill.
    pub expires_at: LogTime,
}

/// A payer account. Amounts are in fen. Its debt is in the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payer {
    /// Payer account id.
    pub id: PayerId,
    /// The customer that owns the account.
    pub customer: CorporateId,
    /// A name for display, such as that of a department.
    pub name: String,
    /// Current status.
    pub status: PayerStatus,
    /// The most that is covered of one month's bills, from all sources.
    pub monthly_limit: Money,
    /// The most that the customer may owe.
    pub credit_line: Money,
    /// Prepaid money, including the reserved part.
    pub prepaid: Money,
    /// Bonuses, including the reserved part, earliest expiry first.
    pub bonuses: Vec<Bonus>,
    /// The sum of all bonuses that have paid bills.
    pub bonus_spent: Money,
    /// The funds of the bills whose credit the ISMP has not answered yet.
    pub reserved: Funding,
    /// The first cycle that has no statement yet.
    pub next_cycle: Month,
    /// The part of the monthly limit that the bills of each recent month have used or reserved.
    pub(crate) used: Vec<(Month, Money)>,
    pub(crate) last_prepayment: u32,
}

impl Payer {
    /// Returns the part of the monthly limit that the bills of `period` have used or reserved, in fen.
    #[must_use]
    pub fn used_in(&self, period: Month) -> Money {
        self.used.iter().find(|(month, _)| *month == period).map_or(Money::ZERO, |(_, used)| *used)
    }

    /// Returns the sum of the bonuses, including the reserved part, in fen.
    #[must_use]
    pub fn bonus(&self) -> Money {
        self.bonuses.iter().map(|bonus| bonus.amount).sum()
    }
}

/// The sources of an amount that a payer account covers, in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Funding {
    /// The part paid from bonuses.
    pub bonus: Money,
    /// The part paid from prepaid money.
    pub prepaid: Money,
    /// The part paid on credit, which a collection recovers.
    pub credit: Money,
}

impl Funding {
    /// Returns the sum of the parts, in fen.
    #[must_use]
    pub fn total(&self) -> Money {
        self.bonus + self.prepaid + self.credit
    }
}

impl AddAssign for Funding {
    fn add_assign(&mut self, other: Self) {
        self.bonus += other.bonus;
        self.prepaid += other.prepaid;
        self.credit += other.credit;
    }
}

impl Neg for Funding {
    type Output = Self;

    fn neg(self) -> Self {
        Self { bonus: -self.bonus, prepaid: -self.prepaid, credit: -self.credit }
    }
}

named_enum! {
    /// Life cycle of a collection.
    CollectionStatus {
        /// A debit is about to be sent, or awaits the bank's response.
        Open "open",
        /// A debit was not answered and is being reversed.
        Reversing "reversing",
        /// The bank has not confirmed the reversal. Nothing is debited until reconciliation shows the result.
        InDoubt "in_doubt",
        /// An attempt has failed, and another is scheduled.
        Refused "refused",
        /// All scheduled attempts have failed. Further ones are made on request.
        Overdue "overdue",
        /// Paid. Final.
        Collected "collected",
    }
}

/// The collection (托收) of one cycle's amount due.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Collection {
    /// The payer account.
    pub payer: PayerId,
    /// The cycle.
    pub cycle: Month,
    /// The amount due, in fen.
    pub amount: Money,
    /// The settlement whose statement explains the amount.
    pub settlement: SettlementId,
    /// Current status.
    pub status: CollectionStatus,
    /// Number of attempts that have started.
    pub attempts: u32,
    /// Log times of the first and the latest attempt.
    pub attempted_at: Option<(LogTime, LogTime)>,
    /// The earliest time of the next attempt, if none is in progress. An overdue collection also needs a request.
    pub next_attempt_at: Option<LogTime>,
    /// The reason why the latest failed attempt failed.
    pub failure: Option<Refusal>,
    /// Log time at which the last scheduled attempt failed.
    pub overdue_since: Option<LogTime>,
    /// Log time at which the amount was paid.
    pub collected_at: Option<LogTime>,
    /// The debits and their reversals.
    pub(crate) calls: Vec<CallId>,
}

named_enum! {
    /// The direction of a prepayment.
    PrepaymentKind {
        /// From the bank account to the payer account.
        Deposit "deposit",
        /// From a closed payer account back to the bank account.
        Return "return",
    }
}

named_enum! {
    /// Life cycle of a prepayment.
    PrepaymentStatus {
        /// Awaiting the bank's response.
        Pending "pending",
        /// The debit was not answered and is being reversed.
        Reversing "reversing",
        /// The result is unknown until reconciliation shows it.
        InDoubt "in_doubt",
        /// The money has moved. Final.
        Completed "completed",
        /// No money has moved. Final.
        Failed "failed",
    }
}

impl PrepaymentStatus {
    /// Returns `true` if the result is known.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Completed | Self::Failed)
    }
}

/// A prepayment (预存) from the customer's bank account, or the return of prepaid money to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prepayment {
    /// The payer account.
    pub payer: PayerId,
    /// Sequence number within the payer account, from 1.
    pub number: u32,
    /// The direction.
    pub kind: PrepaymentKind,
    /// The amount, in fen.
    pub amount: Money,
    /// The bonus that a completed deposit has earned, in fen.
    pub bonus: Money,
    /// Current status.
    pub status: PrepaymentStatus,
    /// The reason why it failed.
    pub failure: Option<Refusal>,
    /// Log time of the request.
    pub at: LogTime,
    /// The debit and its reversal, or the credit.
    pub(crate) calls: Vec<CallId>,
}
