//! Client money according to the ledger at a cut (accounting 6.5).

use std::collections::BTreeMap;

use crate::accounting::clearing::{ClearingRows, Party};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::value_dates::Holder;
use crate::accounting::days::{CutFunds, Day, Debtor, Liability};
use crate::accounting::settlement::SettlementStatus;
use crate::base::ids::IssuedId;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

/// Maximum number of debtors that a day stores individually.
const DEBTORS_MAX: usize = 1_000;

pub(super) fn wide(amount: Money) -> i128 {
    amount.as_fen().into()
}

/// Saturates, because the amounts in statements are untrusted.
pub(super) fn narrow(fen: i128) -> Money {
    Money::fen(fen.clamp((-i64::MAX).into(), i64::MAX.into()) as i64)
}

impl Debtor {
    /// Returns the part of `debt` that is not overdue at the end of `day`, in fen.
    pub(super) fn due(&self, state: &State, day: BusinessDay, debt: i128) -> i128 {
        let settlements = self.settlements.iter().filter_map(|id| state.settlement(*id));
        let unpaid: Money = settlements.map(|row| row.expected - state.received_upto(row.id, day)).sum();
        (self.unbilled + wide(unpaid)).min(debt).max(0)
    }
}

/// Classifies the ledger at a cut. Returns `None` once the day's checks have passed.
pub(super) fn at_cut(state: &State, row: &Day) -> Option<CutFunds> {
    let day = row.cut.day;
    let books = row.books.as_ref()?;
    let inputs = row.check_inputs.as_deref()?;
    let mut liabilities =
        BTreeMap::from([(Liability::Wallets, books.wallets_total()), (Liability::Suspense, inputs.trade_credits)]);
    let mut debtors = BTreeMap::<PartyKey, Debtor>::new();
    let blank = |counterparty: &Counterparty| Debtor::new(counterparty, day);
    for (account, balance) in books.balances() {
        match Holder::of(account) {
            Holder::Clients(liability) => *liabilities.entry(liability).or_default() -= balance,
            Holder::Party(party) => {
                let debtor = debtors.entry(party.key()).or_insert_with(|| blank(&party));
                debtor.debt += balance;
                if matches!(account, LedgerAccount::RailHeld(_) | LedgerAccount::DueTo(_) | LedgerAccount::DueFrom(_)) {
                    debtor.unbilled += balance;
                }
            }
            Holder::Agents | Holder::Company | Holder::Itemized => {}
        }
    }
    let rows = &inputs.clearing;
    for (key, party) in rows.parties.iter().filter(|(_, party)| !party.counterparty.is_seller()) {
        if party.counterparty.is_one_off() {
            // Such a payee's debt is no cover, and must not offset the payouts to others.
            *liabilities.entry(Liability::Payouts).or_default() -= wide(party.carried).min(0);
            continue;
        }
        let debtor = debtors.entry(*key).or_insert_with(|| blank(&party.counterparty));
        if matches!(party.counterparty, Counterparty::Agent(_)) {
            debtor.debt = -wide(rows.owed_to(party));
        }
        add_due_dates(state, rows, party, day, debtor);
    }
    // A returned payout is paid again in full, so it does not offset the payee's debt.
    for (key, party) in rows.parties.iter().filter(|(_, party)| party.returned.is_positive()) {
        // The ledger account of a one-off payee is counted above.
        if party.counterparty != Counterparty::OwnFunds && !party.counterparty.is_one_off() {
            debtors.entry(*key).or_insert_with(|| blank(&party.counterparty)).debt += wide(party.returned);
            *liabilities.entry(Liability::Payables).or_default() += wide(party.returned);
        }
    }
    for debtor in debtors.values_mut() {
        if let Counterparty::Sp(sp) = debtor.counterparty {
            let covered = debtor.debt.min(-books.balance(LedgerAccount::SpReserve(sp))).max(0);
            debtor.debt -= covered;
            liabilities.entry(Liability::Reserves).and_modify(|fen| *fen -= covered);
        }
    }
    for ((peer, since), _) in rows.pairs.iter() {
        if let Some(debtor) = debtors.get_mut(&Counterparty::Province(*peer).key()) {
            debtor.due_since = debtor.due_since.min(*since);
        }
    }
    *liabilities.entry(Liability::Payables).or_default() +=
        debtors.values().map(|one| (-one.debt).max(0)).sum::<i128>();
    let is_relevant = |one: &Debtor| {
        if matches!(one.counterparty, Counterparty::Sp(_)) {
            one.debt > 0
        } else {
            one.debt != 0 || !one.settlements.is_empty()
        }
    };
    let mut debtors: Vec<_> = debtors.into_values().filter(is_relevant).collect();
    debtors.sort_by_key(|one| std::cmp::Reverse(one.debt));
    let others = debtors.split_off(debtors.len().min(DEBTORS_MAX));
    Some(CutFunds {
        liabilities: liabilities.into_iter().collect(),
        debtors,
        others_due: others.iter().map(|one| one.due(state, day, one.debt)).sum(),
        accounts: state.accounting_policy().custody_parties().collect(),
    })
}

/// Adds what `party` need not have paid by the end of `day`.
fn add_due_dates(state: &State, rows: &ClearingRows, party: &Party, day: BusinessDay, debtor: &mut Debtor) {
    let counterparty = &party.counterparty;
    let terms = state.terms_on(counterparty, day).settle;
    let mut amounts: Vec<_> =
        rows.unsettled_of(counterparty.key()).map(|(since, sums)| (since, -sums.owed_to(counterparty))).collect();
    // A carried debt falls due with the next settlement. Those of a province never collect it.
    let files = state
        .runs_of(counterparty)
        .filter(|run| Some(run.day) > party.settled_upto && run.day <= day && run.posted.carried.is_negative());
    let first_unsettled = files.map(|run| run.day).chain(amounts.first().map(|(since, _)| *since)).min();
    match first_unsettled.or(party.settled_upto.map(BusinessDay::next)) {
        _ if !party.carried.is_negative() => debtor.unbilled -= wide(party.carried),
        Some(since) if counterparty.is_settled() => amounts.push((since, -party.carried)),
        _ => {
            let settled_on = party.last_settlement.map_or(day, |id| id.issued_at().business_day());
            debtor.overdue_since = party.debt_since.unwrap_or(settled_on);
        }
    }
    debtor.unbilled += wide(deducted_credits(state, party, day, &amounts));
    for (since, amount) in amounts {
        if since < day && amount.is_positive() && state.accounting_policy().pay_day(&terms, since) <= day {
            debtor.overdue_since = debtor.overdue_since.min(since);
        } else {
            debtor.unbilled += wide(amount);
            debtor.due_since = debtor.due_since.min(since);
        }
    }
    let approved_by_cut = state.settlements_of(counterparty).filter(|row| {
        row.expected.is_positive()
            && row.status != SettlementStatus::Rejected
            && row.id.issued_at().business_day() <= day
            && (!counterparty.is_settled() || Some(row.upto_day) <= party.settled_upto)
    });
    for row in approved_by_cut {
        if row.due_on > day {
            debtor.settlements.push(row.id);
            debtor.due_since = debtor.due_since.min(row.from_day);
        } else if state.received_upto(row.id, day) < row.expected {
            debtor.overdue_since = debtor.overdue_since.min(row.from_day);
        }
    }
}

/// Returns the credits that `party` may deduct from payments that were due by `day` but have no approved settlement, in
/// fen. They do not reduce its later payments. `amounts` are its debts of the unsettled days.
fn deducted_credits(state: &State, party: &Party, day: BusinessDay, amounts: &[(BusinessDay, Money)]) -> Money {
    let Some(&(first, _)) = amounts.first().filter(|_| party.counterparty.is_settled()) else { return Money::ZERO };
    let (mut amounts, mut carried) = (amounts.to_vec(), party.carried.max(Money::ZERO));
    for run in state.runs_of(&party.counterparty).filter(|run| Some(run.day) > party.settled_upto && run.day <= day) {
        let part = run.posted.carried.clamp(Money::ZERO, carried);
        carried -= part;
        amounts.push((run.day, -part));
    }
    amounts.push((first, -carried));
    let terms = state.terms_on(&party.counterparty, day).settle;
    let mut payments = BTreeMap::<BusinessDay, (Money, Money)>::new();
    for (since, amount) in amounts.into_iter().filter(|(since, _)| *since < day) {
        let (debts, credits) = payments.entry(state.accounting_policy().pay_day(&terms, since)).or_default();
        *debts += amount.max(Money::ZERO);
        *credits -= amount.min(Money::ZERO);
    }
    payments.range(..=day).map(|(_, &(debts, credits))| debts.min(credits)).sum()
}
