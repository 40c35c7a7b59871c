//! Validation, posting and undoing of allocations. Automatic and manual application both go through this module.

use crate::accounting::balancing::{Difference, DifferenceStatus, suspense};
use crate::accounting::cash::{ALLOCATIONS_MAX, CashTarget, StatementEntry, payouts, queries};
use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::value_dates;
use crate::accounting::posting;
use crate::accounting::reconciliation::Class;
use crate::accounting::settlement::receipts::{pay_settlement, receive};
use crate::accounting::settlement::{Payout, Settlement, SettlementStatus};
use crate::base::ids::{AnyId, DifferenceId};
use crate::base::money::Money;
use crate::corporate::collect;
use crate::ledger::LedgerAccount;
use crate::restore::{debt, hold};
use crate::state::State;
use crate::state::journal::PostingReason;

pub(super) fn entry_mut(state: &mut State, id: DifferenceId) -> &mut StatementEntry {
    state.accounting.cash.entries.get_mut(&id).expect("the caller has found it")
}

/// Returns `true` if `part` is between zero and `whole`, inclusive.
pub(super) fn is_part_of(part: Money, whole: Money) -> bool {
    (whole.min(Money::ZERO)..=whole.max(Money::ZERO)).contains(&part)
}

/// Returns `true` if an entry can take an allocation. Only the release of the hold resolves a lost payout.
pub(super) fn is_applicable(state: &State, id: DifferenceId) -> bool {
    state.statement_entry(id).is_some_and(|entry| {
        entry.amount != Money::ZERO
            && entry.allocations.len() < ALLOCATIONS_MAX
            && hold::lost_reference_in(state, &entry.line).is_none()
    })
}

fn settlement_of<'a>(state: &'a State, target: &CashTarget) -> Option<&'a Settlement> {
    match target {
        CashTarget::Settlement(id) | CashTarget::Fees(id) => state.settlement(*id),
        CashTarget::Payout(reference) => state.settlement(state.payout(*reference)?.settlement),
        _ => None,
    }
}

fn exists(state: &State, target: &CashTarget) -> bool {
    match target {
        CashTarget::Settlement(_) | CashTarget::Fees(_) | CashTarget::Payout(_) => {
            settlement_of(state, target).is_some()
        }
        CashTarget::Movement(number) => state.accounting.settlements.expected.get(number).is_some(),
        CashTarget::Entry(id) => state.statement_entry(*id).is_some(),
        CashTarget::OnAccount(party) => {
            (party.is_settled() || party.is_one_off() || matches!(party, Counterparty::Province(_)))
                && state.party(party).is_some()
        }
        _ => true,
    }
}

/// Returns `true` if `target` can take `amount` from the entry `id`.
pub(super) fn fits(state: &State, id: DifferenceId, target: &CashTarget, amount: Money) -> bool {
    let open = queries::open_amount(state, target);
    let has_room = match target {
        CashTarget::Settlement(_) if amount.is_negative() => amount == open,
        // A later collection would debit the whole amount.
        CashTarget::Settlement(id) if state.collection_of(*id).is_some() => amount == open,
        CashTarget::Fees(settlement) if amount.is_positive() => {
            state.movement_of(*settlement).is_some()
                && state.settlement(*settlement).is_some_and(|row| amount - open <= row.charged_fees)
        }
        CashTarget::Settlement(_) | CashTarget::Fees(_) | CashTarget::Movement(_) | CashTarget::Migration => {
            is_part_of(amount, open)
        }
        CashTarget::Payout(reference) => state.payout(*reference).is_some_and(|payout| {
            let booked_on = if amount.is_positive() { payout.returned_on } else { payout.paid_on };
            amount.abs() == payout.amount && booked_on.is_none()
        }),
        CashTarget::OnAccount(party) if party.is_one_off() => is_part_of(amount, open),
        CashTarget::Entry(other) => *other != id && is_applicable(state, *other) && is_part_of(amount, open),
        _ => true,
    };
    amount != Money::ZERO && has_room && exists(state, target)
}

/// Posts an allocation that [`fits`].
pub(super) fn apply(state: &mut State, id: DifferenceId, target: &CashTarget, amount: Money) {
    let mut add = |id: DifferenceId, target: CashTarget, amount: Money| {
        let entry = entry_mut(state, id);
        entry.allocations.push((target, amount));
        entry.version += 1;
    };
    add(id, target.clone(), amount);
    if let CashTarget::Entry(other) = target {
        add(*other, CashTarget::Entry(id), -amount);
    }
    post(state, id, target, amount, false);
}

/// Undoes the allocations of an entry, except those whose target has been pruned.
pub(super) fn undo_all(state: &mut State, id: DifferenceId) {
    let entry = entry_mut(state, id);
    let (allocations, charged) = (std::mem::take(&mut entry.allocations), std::mem::take(&mut entry.charged));
    let key = (entry.custody.key(), entry.day);
    if let Some(sum) = state.accounting.cash.charges.get_mut(&key) {
        *sum -= charged;
    }
    for (target, amount) in allocations {
        if !exists(state, &target) {
            entry_mut(state, id).allocations.push((target, amount));
            continue;
        }
        if let CashTarget::Entry(other) = target {
            entry_mut(state, other).allocations.retain(|(target, _)| *target != CashTarget::Entry(id));
        }
        post(state, id, &target, amount, true);
    }
}

fn post(state: &mut State, id: DifferenceId, target: &CashTarget, amount: Money, is_undo: bool) {
    let entry = state.statement_entry(id).expect("the caller has found it");
    let day = entry.day;
    let is_manual = entry.applied_by.is_some();
    let credit = if is_undo { -amount } else { amount };
    let settlement = settlement_of(state, target);
    let reason = settlement.map_or(PostingReason::Parked(id), |row| PostingReason::Settlement(row.id));
    let mut party = settlement.map_or(&entry.custody, |row| &row.counterparty).clone();
    state.entry.digest.feed(&(id, target, credit));
    let credits = match target {
        CashTarget::Settlement(settlement) => vec![(pay_settlement(state, *settlement, day, credit), credit)],
        CashTarget::Payout(reference) => {
            let booked_on = (!is_undo).then_some(day);
            let change = |payout: &mut Payout| {
                if amount.is_positive() {
                    (payout.returned_on, payout.evidence.return_entry) = (booked_on, (!is_undo).then_some(id));
                    return;
                }
                payout.paid_on = booked_on;
                if !is_undo && (is_manual || payout.is_cancelled) {
                    payout.evidence.recorded_return = None;
                }
            };
            payouts::update(state, *reference, change).to_vec()
        }
        CashTarget::Fees(settlement) => {
            let fees = &mut state.accounting.cash.fees_due;
            let due = fees.remove(settlement).unwrap_or_default() + credit;
            if due != Money::ZERO {
                fees.insert(*settlement, due);
            }
            vec![(LedgerAccount::CashInTransit, credit)]
        }
        CashTarget::Movement(number) => {
            receive(state, *number, day, credit);
            vec![(LedgerAccount::CashInTransit, credit)]
        }
        CashTarget::Entry(other) => {
            add_to_item(state, *other, credit);
            value_dates::record_offset(state, [id, *other], amount, is_undo);
            Vec::new()
        }
        CashTarget::OnAccount(owner) => {
            party.clone_from(owner);
            write::add_carried(state, owner, credit);
            write::memo(state, Memo::new(owner.clone(), MemoKind::OnAccount, AnyId::of(id), credit));
            if owner.is_sender() {
                reduce_unsent_returns(state, owner);
            }
            vec![(owner.settlement_account().expect("the target was validated"), credit)]
        }
        CashTarget::BankCharges => vec![(LedgerAccount::BankCharges, credit)],
        CashTarget::InterestIncome => vec![(LedgerAccount::InterestIncome, credit)],
        CashTarget::OwnFunds => vec![(LedgerAccount::OwnFunds, credit)],
        CashTarget::WrittenOff => vec![(LedgerAccount::WrittenOff, credit)],
        CashTarget::Migration => vec![(LedgerAccount::Migration, credit)],
    };
    for (account, credit) in credits.into_iter().filter(|(_, credit)| *credit != Money::ZERO) {
        posting::post(state, reason.clone(), LedgerAccount::Suspense, account, credit);
        value_dates::record(state, day, &party, account, credit);
    }
    add_to_item(state, id, -credit);
    if let CashTarget::Settlement(settlement) = target
        && let Some(key) = state.collection_of(*settlement)
    {
        collect::on_transfer(state, key, !is_undo);
    }
}

/// Deducts a sender's debt from the returns that the bank does not have, which stops the return of an undone receipt.
fn reduce_unsent_returns(state: &mut State, sender: &Counterparty) {
    let mut unsent: Vec<_> = state.settlements_of(sender).cloned().collect();
    unsent.retain(|row| matches!(row.status, SettlementStatus::Approved | SettlementStatus::Returned));
    for row in unsent {
        debt::deduct(state, row);
    }
}

/// Changes an entry's unapplied remainder. This invalidates an adjustment that awaits its checker.
fn add_to_item(state: &mut State, id: DifferenceId, more: Money) {
    ensure_difference(state, id);
    let is_manual = state.statement_entry(id).is_some_and(|entry| entry.applied_by.is_some());
    suspense::change(state, id, |row| {
        row.item += more;
        row.status = match (row.item == Money::ZERO, is_manual) {
            (false, _) => DifferenceStatus::Open,
            (true, true) => DifferenceStatus::Decided,
            (true, false) => DifferenceStatus::Gone,
        };
    });
}

/// Creates the difference of an entry that has none, with an empty item.
pub(super) fn ensure_difference(state: &mut State, id: DifferenceId) {
    let Some(entry) = state.statement_entry(id).filter(|_| state.difference(id).is_none()) else { return };
    let day = state.run(entry.run).map_or(entry.day, |run| run.day);
    let row = Difference {
        run: Some(entry.run),
        theirs: Some(Box::new(entry.line.clone())),
        fen: entry.amount,
        parked: entry.amount,
        key: entry.key,
        ..suspense::blank(state, id, entry.custody.clone(), day, Class::TheirsOnly)
    };
    suspense::store(state, row);
}
