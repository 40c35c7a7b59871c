//! Automatic cash application: passes over the unapplied entries until nothing changes, in steps of bounded work.

use crate::accounting::balancing::{DifferenceStatus, adjust, suspense};
use crate::accounting::cash::open_items::{self, OpenItems};
use crate::accounting::cash::{
    ALLOCATIONS_MAX, Allocation, CashTarget, Pass, StatementEntry, allocate, rules, schedule,
};
use crate::base::ids::{DifferenceId, IssuedId};
use crate::base::money::Money;
use crate::state::State;
use crate::state::timer::Timer;

/// Number of rows after which a step ends.
const STEP_ROWS_MAX: usize = 200_000;
/// The cost of one entry apart from the open items, in rows.
const ENTRY_ROWS: usize = 400;
/// Pause between two steps, in ms.
const PAUSE_MS: u64 = 50;

pub(crate) fn on_timer(state: &mut State, timer: Timer) {
    state.timers.remove(&timer);
    state.accounting.cash.is_scheduled = false;
    run_passes(state);
}

/// Runs one step, and schedules the next if work remains.
pub(super) fn run_passes(state: &mut State) {
    let (mut items, mut work) = (None, 0);
    loop {
        let rows = &mut state.accounting.cash;
        let from = match rows.cursor {
            Some(next) => next,
            None if rows.needs_pass || rows.pass == Pass::Deferred => {
                rows.pass = if rows.needs_pass { Pass::Exact } else { Pass::Inexact };
                (rows.needs_pass, items) = (false, None);
                DifferenceId::from_bits(0)
            }
            None => return,
        };
        rows.cursor = state.accounting.balancing.open.iter_from(from).next().map(|(id, ())| *id);
        let Some(id) = rows.cursor else { continue };
        if work >= STEP_ROWS_MAX || !state.entry.has_capacity() {
            return schedule::set_timer(state, PAUSE_MS);
        }
        rows.cursor = Some(DifferenceId::from_bits(id.bits() + 1));
        work += 1;
        if is_automatic(state, id) {
            let open = items.get_or_insert_with(|| {
                work += state.accounting.cash.open_payouts.len().min(STEP_ROWS_MAX / 2);
                OpenItems::of(state)
            });
            work += ENTRY_ROWS + open.rows;
            if try_entry(state, open, id) {
                items = None;
            }
        }
    }
}

fn is_automatic(state: &State, id: DifferenceId) -> bool {
    state.statement_entry(id).is_some_and(|entry| entry.applied_by.is_none() && entry.amount != Money::ZERO)
        && state.unapplied(id) != Money::ZERO
}

/// Applies a new entry if that needs no search, as for nearly all payouts.
pub(super) fn apply_at_import(state: &mut State, id: DifferenceId) {
    let entry = state.statement_entry(id).filter(|_| is_automatic(state, id));
    if let Some(allocations) = entry.and_then(|entry| rules::direct(state, entry)) {
        apply(state, id, &allocations);
    }
}

/// Applies or classifies an entry. Returns `true` if that has opened items which the following entries must see.
fn try_entry(state: &mut State, items: &OpenItems, id: DifferenceId) -> bool {
    let entry = state.statement_entry(id).expect("the caller has found it").clone();
    let proposal = if allocate::is_applicable(state, id) { rules::propose(state, items, &entry) } else { None };
    if let Some(allocations) = proposal {
        if state.accounting.cash.pass != Pass::Inexact && open_items::is_inexact(state, &entry, &allocations) {
            state.accounting.cash.pass = Pass::Deferred;
            return false;
        }
        // A reversal undoes the allocations of the original entry.
        if let [(CashTarget::Entry(original), _)] = allocations[..] {
            allocate::undo_all(state, original);
        }
        if apply(state, id, &allocations) {
            let fees = allocations.iter().filter(|(target, _)| matches!(target, CashTarget::Fees(_)));
            let fees: Vec<_> = fees.map(|(_, amount)| *amount).filter(|amount| amount.is_positive()).collect();
            let has_fees = !fees.is_empty();
            if has_fees {
                reopen_fee_debits(state, &entry, fees);
            }
            state.accounting.cash.needs_pass = true;
            return has_fees;
        }
    }
    let (class, ours) = rules::classify(state, &entry);
    suspense::change(state, id, |row| (row.class, row.ours) = (class, ours.map(Box::new)));
    let is_last_pass = !state.accounting.cash.needs_pass && state.accounting.cash.pass != Pass::Deferred;
    // The agreement's limits apply to each entry, so they would hide a theft in many small debits.
    if is_last_pass && state.unapplied(id).is_positive() {
        adjust::auto_resolve(state, id, entry.day);
    }
    false
}

/// Takes the debits of a gross payment's fees back out of `bank_charges`: one for their total, or else one for each.
fn reopen_fee_debits(state: &mut State, entry: &StatementEntry, fees: Vec<Money>) {
    let total: Money = fees.iter().copied().sum();
    let amounts = if open_items::early_fee_debit(state, entry, total).is_some() { vec![total] } else { fees };
    for amount in amounts {
        if let Some(debit) = open_items::early_fee_debit(state, entry, amount) {
            allocate::undo_all(state, debit);
        }
    }
}

/// Posts allocations with distinct targets. Returns `false` without a change unless all are valid.
fn apply(state: &mut State, id: DifferenceId, allocations: &[Allocation]) -> bool {
    let total: Money = allocations.iter().map(|(_, amount)| *amount).sum();
    let is_valid = total != Money::ZERO
        && allocate::is_part_of(total, state.unapplied(id))
        && state
            .statement_entry(id)
            .is_some_and(|entry| entry.allocations.len() + allocations.len() <= ALLOCATIONS_MAX)
        && allocations.iter().all(|(target, amount)| allocate::fits(state, id, target, *amount));
    if !is_valid {
        return false;
    }
    for (target, amount) in allocations {
        allocate::apply(state, id, target, *amount);
        match target {
            CashTarget::BankCharges | CashTarget::InterestIncome if amount.is_negative() => {
                let entry = allocate::entry_mut(state, id);
                entry.charged -= *amount;
                let key = (entry.custody.key(), entry.day);
                *state.accounting.cash.charges.get_or_insert_with(key, Money::default) -= *amount;
            }
            CashTarget::Entry(other) => remove_transient_difference(state, *other),
            _ => {}
        }
    }
    remove_transient_difference(state, id);
    true
}

/// Removes the difference of an entry that was applied while its statement was being matched.
fn remove_transient_difference(state: &mut State, id: DifferenceId) {
    let Some(row) = state.difference(id) else { return };
    let Some(run) = row.run.and_then(|run| state.run(run)) else { return };
    let is_new = run.stale && run.files.last().is_some_and(|(_, at, _)| *at <= row.since);
    if is_new && row.status == DifferenceStatus::Gone && row.adjustment.is_none() {
        let key = (run.id, row.key);
        state.accounting.balancing.by_run.remove(&key);
        state.accounting.balancing.differences.remove(&id);
    }
}
