//! Coverage of client money by the custody account (备付金, accounting 6.5).

use std::collections::BTreeMap;

use crate::accounting::clearing::Party;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::{ClientMoney, Day, Receivable};
use crate::accounting::named_enum::named_enum;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

/// Maximum number of receivables listed for a day.
const LISTED_MAX: usize = 50;

named_enum! {
    /// The result of comparing client money with a balance.
    Coverage {
        /// The balance covers client money.
        Passed "passed",
        /// At least one fen is missing.
        Failed "failed",
        /// There is no statement for the day.
        Unknown "unknown",
    }
}

/// Client money and its coverage at a day cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Custody {
    /// Client money according to the ledger at the cut.
    pub money: ClientMoney,
    /// Closing balance of the day's statement, in fen.
    pub balance: Option<Money>,
    /// Coverage by the balance alone.
    pub strict: Coverage,
    /// Coverage by the balance plus receivables that are not overdue.
    pub with_due: Coverage,
}

impl State {
    /// Returns the custody figures of a day that is cut.
    #[must_use]
    pub fn custody(&self, day: BusinessDay) -> Option<Custody> {
        let row = self.day(day)?;
        let money =
            row.report.as_ref().map(|report| report.client_money.clone()).or_else(|| client_money(self, row))?;
        let balance =
            self.run_of(&Counterparty::Custody, day).and_then(|run| run.file()?.balances).map(|(_, closing)| closing);
        let cover = |more: Money| match balance {
            Some(balance) if balance >= money.client - more => Coverage::Passed,
            Some(_) => Coverage::Failed,
            None => Coverage::Unknown,
        };
        Some(Custody { strict: cover(Money::ZERO), with_due: cover(money.due), balance, money })
    }
}

/// Computes client money at a cut. Returns `None` once the day's snapshot is dropped.
pub(super) fn client_money(state: &State, row: &Day) -> Option<ClientMoney> {
    let (day, books, lines) = (row.cut.day, row.books.as_ref()?, &row.check_inputs.as_ref()?.clearing);
    let (mut client, mut provinces) = (books.wallets_total(), BTreeMap::new());
    for (account, balance) in books.balances() {
        use LedgerAccount::*;
        match account {
            SpPayable(_) | DueToUpp => client += (-balance).max(0),
            SpReserve(_) | PrizePool(_) | AwardsPending | AwardsWaiting => client -= balance,
            DueTo(peer) | DueFrom(peer) => *provinces.entry(peer).or_insert(0) += balance,
            _ => {}
        }
    }
    client += provinces.values().map(|balance| (-balance).max(0)).sum::<i128>();
    let fen = |fen: i128| Money::fen(i64::try_from(fen).expect("the total fits in 64 bits"));
    let mut receivables = Vec::new();
    for (peer, balance) in provinces.into_iter().filter(|(_, balance)| *balance > 0) {
        let since = lines
            .pairs
            .iter_from((peer, BusinessDay(0)))
            .next()
            .filter(|((of, _), _)| *of == peer)
            .map_or(day, |((_, since), _)| *since);
        receivables.push(Receivable {
            counterparty: Counterparty::Province(peer),
            amount: fen(balance),
            since,
            overdue: false,
        });
    }
    for (key, party) in
        lines.parties.iter().filter(|(_, party)| party.counterparty.is_settled() && !party.counterparty.is_seller())
    {
        let terms = state.terms_on(&party.counterparty, day).settle;
        let days = lines.unsettled.iter_from((*key, BusinessDay(0))).take_while(|((of, _), _)| of == key);
        let parts = days.map(|((_, since), sums)| {
            (*since, state.accounting_policy().pay_day(&terms, *since), -sums.owed_to(&party.counterparty))
        });
        receivables.extend(owed_by(party, day, parts.chain(expected_from(state, party, day))));
    }
    let due = receivables.iter().filter(|row| !row.overdue).map(|row| row.amount).sum();
    receivables.sort_by_key(|row| std::cmp::Reverse((row.overdue, row.amount)));
    receivables.truncate(LISTED_MAX);
    Some(ClientMoney { client: fen(client), due, receivables })
}

/// Returns the start day, due day and amount of each settlement that a counterparty had not paid at the cut of `day`.
fn expected_from(state: &State, party: &Party, day: BusinessDay) -> Vec<(BusinessDay, BusinessDay, Money)> {
    let settled = state
        .settlements_of(&party.counterparty)
        .filter(|row| row.expected.is_positive() && Some(row.upto_day) <= party.settled_upto);
    let unpaid = settled.filter(|row| {
        row.status != crate::accounting::settlement::SettlementStatus::Rejected
            && row.paid_on.is_none_or(|paid| paid > day)
    });
    unpaid.map(|row| (row.from_day, row.due_on, row.expected)).collect()
}

/// Returns what `party` owes as up to two receivables: the amount that is not overdue on `day`, including the balance
/// carried to its next settlement, and then the overdue amount.
fn owed_by(
    party: &Party,
    day: BusinessDay,
    parts: impl Iterator<Item = (BusinessDay, BusinessDay, Money)>,
) -> Vec<Receivable> {
    let blank =
        |overdue| Receivable { counterparty: party.counterparty.clone(), amount: Money::ZERO, since: day, overdue };
    let mut both = [Receivable { amount: -party.carried, ..blank(false) }, blank(true)];
    for (since, pay_day, amount) in parts {
        let row = &mut both[usize::from(pay_day <= day && since < day && amount.is_positive())];
        (row.amount, row.since) = (row.amount + amount, row.since.min(since));
    }
    both.into_iter().filter(|row| row.amount != Money::ZERO).collect()
}
