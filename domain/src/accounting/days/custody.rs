//! Coverage of client money by the custody accounts (备付金, accounting 6.5).
//!
//! A day's figures are the ledger at its cut plus the later postings for statement entries and channels' files up to
//! that day, so they do not depend on when those were imported.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::accounting::cash::queries::unverified_income;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::client_money::{self, narrow, wide};
use crate::accounting::days::value_dates::Holder;
use crate::accounting::days::{CutFunds, Day, Debtor, Liability};
use crate::accounting::reconciliation::RUN_DAYS;
use crate::accounting::reconciliation::bank_statements::{AccountBalance, BalanceStatus};
use crate::base::ids::DifferenceId;
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Maximum number of receivables, and of unexplained debits, listed for a day.
const LISTED_MAX: usize = 50;
/// The balances with which a check can fail, but not pass.
const UNCONFIRMED: [BalanceStatus; 3] = [BalanceStatus::Provisional, BalanceStatus::Interim, BalanceStatus::Missing];

named_enum! {
    /// The result of comparing client money with a balance.
    Coverage {
        /// The balance covers client money.
        Passed "passed",
        /// At least one fen is missing.
        Failed "failed",
        /// The statements do not establish the result.
        Unknown "unknown",
    }
}

/// Money that a counterparty has collected for us and not paid in yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receivable {
    /// The party that has collected the money and not paid it in yet.
    pub counterparty: Counterparty,
    /// The amount, in fen.
    pub amount: Money,
    /// The oldest day included in the amount.
    pub since: BusinessDay,
    /// `true` if the due date has passed.
    pub overdue: bool,
}

/// Client money at the end of a day, and the receivables that will cover it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientMoney {
    /// The amount held on behalf of others, in fen.
    pub client: Money,
    /// The non-zero parts of `client`.
    pub liabilities: Vec<(Liability, Money)>,
    /// Total of the receivables that are not overdue, in fen.
    pub due: Money,
    /// The largest receivables, overdue ones first.
    pub receivables: Vec<Receivable>,
}

/// The part of a statement entry that is neither applied nor resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnexplainedEntry {
    /// The entry's difference.
    pub difference: DifferenceId,
    /// The custody account.
    pub account: Counterparty,
    /// The bank's booking day.
    pub day: BusinessDay,
    /// The amount, in fen; negative for a debit.
    pub amount: Money,
}

/// Client money and its coverage at the end of a day.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Custody {
    /// Client money and receivables.
    pub money: ClientMoney,
    /// The balance of each custody account.
    pub accounts: Vec<AccountBalance>,
    /// Sum of those balances, in fen; `None` unless all are known.
    pub balance: Option<Money>,
    /// `true` if a balance is interim or taken from an earlier day, and no statement confirms it yet.
    pub provisional: bool,
    /// Coverage by the balance alone.
    pub strict: Coverage,
    /// Credits that were booked as income but could be payments of the receivables that are not overdue, in fen.
    pub unverified_income: Money,
    /// Coverage by the balance plus receivables that are not overdue, less `unverified_income`.
    pub with_due: Coverage,
    /// The amount by which `with_due` fails, in fen; otherwise zero.
    pub shortfall: Money,
    /// Total of the unexplained debits up to the day, in fen; never negative.
    pub unexplained: Money,
    /// The largest of those debits.
    pub unexplained_debits: Vec<UnexplainedEntry>,
}

impl State {
    /// Returns the custody figures of a day that is cut.
    #[must_use]
    pub fn custody(&self, day: BusinessDay) -> Option<Custody> {
        let row = self.day(day)?;
        let funds = cut_funds(self, row)?;
        let (mut debits, credits): (Vec<_>, Vec<_>) =
            self.unexplained_entries().filter(|entry| entry.day <= day).partition(|entry| entry.amount.is_negative());
        let total = |entries: &[UnexplainedEntry]| entries.iter().map(|entry| wide(entry.amount)).sum::<i128>();
        let (mut money, unexplained) = (restate(self, row, &funds, total(&credits)), narrow(-total(&debits)));
        let accounts = balances(self, row);
        let balance = total_balance(&accounts);
        let provisional = accounts.iter().any(|one| one.balance.is_some() && UNCONFIRMED.contains(&one.status));
        // A missing statement may hold the payment of a receivable, and a debit of the same amount.
        // So may the days before the first statement.
        let first_day =
            |one: &AccountBalance| self.runs_of(&one.account).find_map(|run| Some(run.file()?.first_day(run.day)));
        let eve = accounts.iter().filter_map(first_day).min().map(|first| BusinessDay(first.0.saturating_sub(1)));
        let missing_day = accounts.iter().filter_map(|account| account.missing_day).chain(eve).max();
        let doubtful = money.receivables.iter().filter(|row| !row.overdue && Some(row.since) <= missing_day);
        let doubtful: i128 = doubtful.map(|row| wide(row.amount)).sum();
        // A payment that was taken for income would count twice: in the balance, and as a receivable.
        let oldest = money.receivables.iter().filter(|row| !row.overdue).map(|row| row.since).min();
        let income = oldest.map_or(Money::ZERO, |since| unverified_income(self, since..=day)).min(money.due);
        let due = wide(money.due) - wide(income);
        let surplus = balance.map(|balance| balance - wide(money.client));
        let cover = |due: i128, doubtful: i128| match surplus {
            Some(surplus) if surplus + due < 0 => Coverage::Failed,
            Some(surplus) if surplus + due >= doubtful && !provisional => Coverage::Passed,
            _ => Coverage::Unknown,
        };
        money.receivables.sort_by_key(|row| std::cmp::Reverse((row.overdue, row.amount)));
        money.receivables.truncate(LISTED_MAX);
        debits.sort_by_key(|entry| (entry.amount, entry.difference));
        debits.truncate(LISTED_MAX);
        Some(Custody {
            strict: cover(0, 0),
            unverified_income: income,
            with_due: cover(due, doubtful.min(due)),
            shortfall: narrow(surplus.map_or(0, |surplus| (-surplus - due).max(0))),
            balance: balance.map(narrow),
            money,
            accounts,
            provisional,
            unexplained,
            unexplained_debits: debits,
        })
    }

    /// Returns the newest cut day for which statements confirm every balance, with its figures.
    #[must_use]
    pub fn newest_custody(&self) -> Option<(BusinessDay, Custody)> {
        let (row, _) = days_with_balances(self)
            .find(|(_, accounts)| accounts.iter().all(|one| !UNCONFIRMED.contains(&one.status)))?;
        Some((row.cut.day, self.custody(row.cut.day)?))
    }

    /// Returns the day and the figures of the current shortfall. An interim or provisional balance can show one, but
    /// cannot end one.
    #[must_use]
    pub fn custody_shortfall(&self) -> Option<(BusinessDay, Custody)> {
        for (row, accounts) in days_with_balances(self) {
            let has = |status: BalanceStatus| accounts.iter().any(|one| one.status == status);
            let figures = self.custody(row.cut.day)?;
            // The next statement may show that overdue amounts were paid during the holiday.
            let doubtful: i128 = if has(BalanceStatus::Provisional) {
                receivables(self, row).iter().filter(|one| one.overdue).map(|one| wide(one.amount)).sum()
            } else {
                0
            };
            if wide(figures.shortfall) > doubtful {
                return Some((row.cut.day, figures));
            }
            if !has(BalanceStatus::Provisional) && !has(BalanceStatus::Interim) {
                break;
            }
        }
        None
    }

    /// Returns the unexplained entries of all custody accounts.
    pub fn unexplained_entries(&self) -> impl Iterator<Item = UnexplainedEntry> {
        let runs = self.accounting.runs.custody_accounts.iter().flat_map(move |account| self.runs_of(account));
        runs.flat_map(move |run| {
            self.differences_of(run.id).filter(|row| !row.status.is_final()).filter_map(move |row| {
                // A difference that is not posted to suspense has no item.
                let amount = if (row.item, row.parked) == (Money::ZERO, Money::ZERO) { row.fen } else { row.item };
                (amount != Money::ZERO).then(|| UnexplainedEntry {
                    difference: row.id,
                    account: run.counterparty.clone(),
                    day: run.bank_day(row.theirs.as_ref().and_then(|side| side.day)),
                    amount,
                })
            })
        })
    }
}

/// Returns all receivables of a day that is cut, whereas [`Custody`] lists only the largest.
pub(super) fn receivables(state: &State, row: &Day) -> Vec<Receivable> {
    cut_funds(state, row).map(|funds| restate(state, row, &funds, 0).receivables).unwrap_or_default()
}

fn cut_funds<'a>(state: &State, row: &'a Day) -> Option<Cow<'a, CutFunds>> {
    match &row.report {
        Some(report) => Some(Cow::Borrowed(&report.client_money)),
        None => client_money::at_cut(state, row).map(Cow::Owned),
    }
}

/// Returns the balances of the accounts that were configured on the day, or that held money then.
fn balances(state: &State, row: &Day) -> Vec<AccountBalance> {
    let policy = state.accounting_policy();
    let was_configured =
        |party: &Counterparty| row.report.as_ref().is_none_or(|report| report.client_money.accounts.contains(party));
    let mut accounts: BTreeSet<_> = policy.custody_parties().filter(was_configured).collect();
    let with_statements = state.accounting.runs.custody_accounts.iter();
    accounts.extend(with_statements.filter(|account| state.is_in_use(account, row.cut.day)).cloned());
    let mut all: Vec<_> = accounts.iter().map(|account| state.custody_balance(account, row.cut.day)).collect();
    // An idle account may get no statements, which must not suspend the check of the others.
    if all.iter().any(|one| one.balance.is_some()) {
        for one in all.iter_mut().filter(|one| one.status == BalanceStatus::Missing) {
            one.balance = last_known_balance(state, &one.account, row.cut.day);
        }
    }
    all
}

/// Returns the balance to assume for `day`, once its statement is overdue.
fn last_known_balance(state: &State, account: &Counterparty, day: BusinessDay) -> Option<Money> {
    let due = state.agreement_on(account, day).and_then(|terms| terms.file_due_at(day));
    if state.now < due.unwrap_or_else(|| day.next().next().start()) {
        return None;
    }
    // It has never had a statement, or the last one is pruned.
    if state.runs_of(account).all(|run| run.files.is_empty()) {
        return Some(narrow(state.balance(account.account()?)));
    }
    state.statement_before(account, day).map(|(_, closing)| closing)
}

fn total_balance(accounts: &[AccountBalance]) -> Option<i128> {
    accounts.iter().map(|account| account.balance.map(wide)).sum::<Option<i128>>().filter(|_| !accounts.is_empty())
}

/// Adds the day's late postings and the `unidentified` credits, in fen, to the figures of its cut.
fn restate(state: &State, row: &Day, funds: &CutFunds, unidentified: i128) -> ClientMoney {
    let day = row.cut.day;
    let mut liabilities: BTreeMap<_, _> = funds.liabilities.iter().copied().collect();
    let mut add = |liability: Liability, fen: i128| *liabilities.entry(liability).or_default() += fen;
    add(Liability::Suspense, unidentified + row.late.trade_credits);
    let mut received = BTreeMap::<PartyKey, i128>::new();
    for (&(account, party), &credit) in row.late.credits.iter() {
        match Holder::of(account) {
            Holder::Clients(liability) => add(liability, credit),
            Holder::Party(_) | Holder::Agents => *received.entry(party).or_default() += credit,
            Holder::Company | Holder::Itemized => {}
        }
    }
    let mut receivables = Vec::new();
    let mut debtors: BTreeMap<_, _> = funds.debtors.iter().map(|one| (one.counterparty.key(), one.clone())).collect();
    for (key, late) in row.late.debtors.iter() {
        let debtor = debtors.entry(*key).or_insert_with(|| Debtor::new(&late.counterparty, day));
        debtor.unbilled += late.unbilled;
        debtor.due_since = debtor.due_since.min(late.due_since);
        debtor.overdue_since = debtor.overdue_since.min(late.overdue_since);
        *received.entry(*key).or_default() -= late.debt;
    }
    for (key, debtor) in &debtors {
        let debt = debtor.debt - received.remove(key).unwrap_or(0);
        add(Liability::Payables, (-debt).max(0) - (-debtor.debt).max(0));
        let due = debtor.due(state, day, debt);
        for (fen, since, overdue) in [(due, debtor.due_since, false), (debt - due, debtor.overdue_since, true)] {
            if fen > 0 && !debtor.counterparty.is_seller() {
                let counterparty = debtor.counterparty.clone();
                receivables.push(Receivable { counterparty, amount: narrow(fen), since, overdue });
            }
        }
    }
    // The balances of the other counterparties are not stored, so only the unfavourable direction counts.
    add(Liability::Payables, received.into_values().map(|credit| credit.max(0)).sum());
    // A deposit that is only announced must not offset the payouts in `cash_in_transit`.
    for (counterparty, since, amount, is_approved) in state.inflows_in_transit(day) {
        add(Liability::Payouts, wide(amount));
        // One user can record a return that never happened.
        let overdue =
            !is_approved || (since.0 + 1..=day.0).any(|day| state.accounting_policy().is_working_day(BusinessDay(day)));
        receivables.push(Receivable { counterparty, amount, since, overdue });
    }
    liabilities.retain(|_, fen| *fen > 0);
    let due: i128 = receivables.iter().filter(|row| !row.overdue).map(|row| wide(row.amount)).sum();
    ClientMoney {
        client: narrow(liabilities.values().sum()),
        liabilities: liabilities.into_iter().map(|(liability, fen)| (liability, narrow(fen))).collect(),
        due: narrow(due + funds.others_due),
        receivables,
    }
}

/// Returns the recent days on which every account has a balance, newest first.
fn days_with_balances(state: &State) -> impl Iterator<Item = (&Day, Vec<AccountBalance>)> {
    let today = state.open_day().0;
    let count = if state.accounting.runs.custody_accounts.is_empty() { 0 } else { RUN_DAYS };
    (today.saturating_sub(count)..today).rev().filter_map(move |day| {
        let row = state.day(BusinessDay(day))?;
        let accounts = balances(state, row);
        total_balance(&accounts).is_some().then_some((row, accounts))
    })
}
