//! The company's own money in custody (accounting 5.9).
//!
//! A business that is paid T+1 always has a day's turnover in transit, which exceeds months of fees. So money in transit
//! covers the client money that it has created, and in return the fees of those days stay in custody until it arrives.

use std::collections::BTreeMap;

use crate::accounting::counterparty::PartyKey;
use crate::accounting::days::client_money::{narrow, wide};
use crate::accounting::days::custody::{self, Coverage, Custody};
use crate::accounting::days::{Day, Liability};
use crate::accounting::general_ledger::entries::turnover_without_entries;
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

named_enum! {
    /// The reason why no more can be swept.
    SweepConstraint {
        /// The net income that is not swept yet.
        Income "income",
        /// The custody surplus.
        Surplus "surplus",
        /// The statements of more than one working day are missing or not matched.
        StatementMissing "statement_missing",
        /// A statement does not continue the previous one.
        StatementGap "statement_gap",
        /// A debit is neither applied nor resolved.
        DebitUnexplained "debit_unexplained",
    }
}

impl SweepConstraint {
    /// Returns the explanation and the remedy, in Chinese and English.
    #[must_use]
    pub const fn explain(self) -> (&'static str, &'static str) {
        match self {
            Self::Income => ("以尚未结转的净收入为限。", "The limit is the net income that is not swept yet."),
            Self::Surplus => (
                "其余收入尚未到账，或须用于覆盖客户资金。请导入后续对账单、完成认款并催收逾期款项。",
                "The other income has not arrived, or covers client money. Import the next statement, apply its receipts and collect overdue amounts.",
            ),
            Self::StatementMissing => (
                "请先导入并核对各备付金账户的最新对账单。",
                "Import and reconcile the latest statements of all custody accounts.",
            ),
            Self::StatementGap => (
                "对账单余额不连续，请导入缺失或更正的对账单。",
                "The balances are not continuous. Import the missing or corrected statement.",
            ),
            Self::DebitUnexplained => {
                ("备付金账户有不明扣款，请先处理。", "A custody debit is unexplained. Apply or resolve it.")
            }
        }
    }
}

/// The calculation of the custody surplus. Amounts are in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Surplus {
    /// The newest day for which statements confirm every balance.
    pub day: BusinessDay,
    /// The custody balance at the end of that day.
    pub balance: Money,
    /// Client money at that time, including unpaid sweeps.
    pub client: Money,
    /// The receivables that count as cover. None of them is overdue.
    pub in_transit: Money,
    /// Fees less channel fees, from the oldest day of those receivables.
    pub uncollected_fees: Money,
    /// Sweeps, other withdrawals and costs after that day.
    pub spent_since: Money,
}

impl Surplus {
    /// Returns the surplus at the end of the day; may be negative.
    #[must_use]
    pub fn confirmed(&self) -> Money {
        narrow(wide(self.balance) - wide(self.client) + wide(self.in_transit) - wide(self.uncollected_fees))
    }

    /// Returns the part that is not spent yet; never negative.
    #[must_use]
    pub fn remaining(&self) -> Money {
        narrow((wide(self.confirmed()) - wide(self.spent_since)).max(0))
    }
}

impl State {
    /// Returns the custody surplus.
    ///
    /// # Errors
    /// Fails if the statements do not establish it.
    pub fn custody_surplus(&self) -> Result<Surplus, SweepConstraint> {
        if self.statement_gaps().next().is_some() {
            return Err(SweepConstraint::StatementGap);
        }
        if self.unexplained_entries().any(|entry| entry.amount.is_negative()) {
            return Err(SweepConstraint::DebitUnexplained);
        }
        let is_recent = |surplus: &Surplus| {
            let later_days = (surplus.day.0 + 1..self.open_day().0).map(BusinessDay);
            later_days.filter(|day| self.accounting_policy().is_working_day(*day)).count() <= 1
        };
        newest(self).filter(is_recent).ok_or(SweepConstraint::StatementMissing)
    }

    /// Returns the amount that the company can withdraw from custody without using client money, in fen.
    #[must_use]
    pub fn sweepable_surplus(&self) -> Money {
        self.custody_surplus().map_or(Money::ZERO, |surplus| surplus.remaining())
    }
}

fn newest(state: &State) -> Option<Surplus> {
    let (day, figures) = state.newest_custody()?;
    let row = state.day(day)?;
    let books = row.books.as_ref()?;
    let spent = LedgerAccount::OWN.iter().map(|&account| {
        let then = turnover_without_entries(state, books, day, account);
        let now = turnover_without_entries(state, &state.books, state.open_day(), account);
        if account == LedgerAccount::OwnFunds {
            return now.debit - then.debit - row.late.withdrawals;
        }
        ((now.debit - now.credit) - (then.debit - then.credit) + late_credit(row, account)).max(0)
    });
    let (in_transit, uncollected_fees) = cover_in_transit(state, row, &figures).unwrap_or_default();
    Some(Surplus {
        day,
        balance: figures.balance?,
        client: figures.money.client,
        in_transit: narrow(in_transit),
        uncollected_fees: narrow(uncollected_fees),
        spent_since: narrow(spent.sum()),
    })
}

fn late_credit(row: &Day, account: LedgerAccount) -> i128 {
    row.late.credits.get(&(account, PartyKey::default())).copied().unwrap_or(0)
}

/// Returns the receivables that count and the fees that are withheld for them, in fen. An old receivable is left out if
/// it would withhold more than it adds.
fn cover_in_transit(state: &State, row: &Day, figures: &Custody) -> Option<(i128, i128)> {
    if figures.with_due != Coverage::Passed {
        return None;
    }
    let mut by_day = BTreeMap::<BusinessDay, i128>::new();
    for receivable in custody::receivables(state, row) {
        *by_day.entry(receivable.since).or_default() += if receivable.overdue { 0 } else { wide(receivable.amount) };
    }
    // A deposit or return that staff have only announced is no cover.
    for (_, since, amount, _) in state.inflows_in_transit(row.cut.day) {
        by_day.entry(since).and_modify(|fen| *fen = (*fen - wide(amount)).max(0));
    }
    // Approved payouts need cash.
    let others = figures.money.liabilities.iter().filter(|(liability, _)| *liability != Liability::Payouts);
    let cover_max: i128 = others.map(|(_, amount)| wide(*amount)).sum();
    let fees = net_fees(state, row.cut.day)?;
    let mut cover = -wide(figures.unverified_income);
    let mut best = (0, 0);
    for (since, fen) in by_day.into_iter().rev() {
        let Some(fees_before) = net_fees(state, BusinessDay(since.0.saturating_sub(1))) else { break };
        cover = (cover + fen).min(cover_max);
        let withheld = (fees - fees_before).max(0);
        if cover - withheld > best.0 - best.1 {
            best = (cover, withheld);
        }
    }
    Some(best)
}

/// Returns all fees less channel fees up to the end of `day`, in fen, or `None` if its ledger is no longer kept.
fn net_fees(state: &State, day: BusinessDay) -> Option<i128> {
    if day < state.first_ledger_day() {
        return Some(0);
    }
    let row = state.day(day)?;
    let books = row.books.as_ref()?;
    let turnovers = [LedgerAccount::FeeIncome, LedgerAccount::ChannelFees]
        .map(|account| turnover_without_entries(state, books, day, account));
    Some(
        turnovers.iter().map(|turnover| turnover.credit - turnover.debit).sum::<i128>()
            + late_credit(row, LedgerAccount::ChannelFees),
    )
}
