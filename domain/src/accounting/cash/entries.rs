//! Posting and withdrawal of statement entries. No other code changes the balance of a custody account.

use crate::accounting::balancing::{DifferenceStatus, Side, suspense};
use crate::accounting::cash::{AccountHistory, OPENING, Pass, StatementEntry, allocate, automatic};
use crate::accounting::reconciliation::Run;
use crate::base::ids::DifferenceId;
use crate::base::money::Money;
use crate::state::State;

/// Posts a line that changes the balance by `amount`, unless it is posted already.
pub(crate) fn record(state: &mut State, run: &Run, key: u128, line: &Side, amount: Money) -> DifferenceId {
    let known = state.accounting.cash.by_run.get(&(run.id, key)).copied();
    let id = known.unwrap_or_else(|| state.ids.issue(state.now, state.province));
    state.accounting.cash.by_run.insert((run.id, key), id);
    let entry = state.accounting.cash.entries.get_or_insert_with(id, || StatementEntry {
        id,
        custody: run.counterparty.clone(),
        run: run.id,
        day: run.bank_day(line.day),
        line: line.clone(),
        amount: Money::ZERO,
        allocations: Vec::new(),
        version: 0,
        applied_by: None,
        charged: Money::ZERO,
        key,
    });
    entry.line.line = line.line;
    if entry.amount != amount {
        set_amount(state, id, amount);
        automatic::apply_at_import(state, id);
    }
    id
}

/// Takes back an entry that a corrected statement no longer has, with its allocations; idempotent. An adjustment stays
/// posted, and its difference needs review.
pub(crate) fn withdraw(state: &mut State, id: DifferenceId) {
    if state.statement_entry(id).is_some_and(|entry| entry.amount != Money::ZERO) {
        allocate::undo_all(state, id);
        set_amount(state, id, Money::ZERO);
        suspense::change(state, id, |row| {
            row.status = if row.item == Money::ZERO { DifferenceStatus::Gone } else { DifferenceStatus::NeedsReview };
        });
    }
}

fn set_amount(state: &mut State, id: DifferenceId, amount: Money) {
    allocate::ensure_difference(state, id);
    let entry = allocate::entry_mut(state, id);
    let (before, day) = (std::mem::replace(&mut entry.amount, amount), entry.day);
    state.accounting.cash.by_amount.remove(&(before, day, id));
    state.accounting.cash.by_amount.insert((amount, day, id), ());
    suspense::change(state, id, |row| row.fen = amount);
    suspense::park(state, id, amount);
}

/// Completes a statement: posts its opening balance if it is the account's earliest, and applies what can be applied.
pub(crate) fn finish_statement(state: &mut State, run: &Run) {
    let account = run.counterparty.key();
    let before = state.accounting.cash.accounts.get(&account).and_then(|history| history.opening);
    if before.is_none_or(|(day, _)| run.day <= day) {
        let amount = run.file().and_then(|file| file.balances).map_or(Money::ZERO, |(opening, _)| opening);
        let line =
            Side { kind: OPENING.to_owned(), amount: amount.abs(), status: "done".to_owned(), ..Side::default() };
        let key = u128::from(amount.as_fen().cast_unsigned());
        let entry = (amount != Money::ZERO).then(|| record(state, run, key, &line, amount));
        if let Some(replaced) = before.and_then(|(_, old)| old).filter(|old| Some(*old) != entry) {
            withdraw(state, replaced);
        }
        let history = state.accounting.cash.accounts.get_or_insert_with(account, AccountHistory::default);
        history.opening = Some((run.day, entry));
    }
    state.accounting.cash.needs_pass = true;
    state.accounting.cash.pass = Pass::Exact;
    automatic::run_passes(state);
}
