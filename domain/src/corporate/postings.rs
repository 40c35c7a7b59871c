//! The postings and clearing entries of corporate pay (accounting 5.10).
//!
//! No CDR is written: no subscriber's account moves, and billing learns of each credit from the ISMP.

use crate::accounting::balancing::{DifferenceStatus, DoubtOutcome, suspense};
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::posting;
use crate::accounting::settlement::{Settlement, receipts, settle};
use crate::accounts::movement;
use crate::base::ids::{AnyId, CallId, DifferenceId, PayerId, SettlementId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::controls::Permit;
use crate::corporate::bills::BillKey;
use crate::corporate::coverages::{FeeItem, ItemAmounts};
use crate::corporate::payers::Funding;
use crate::corporate::statements::{CYCLES_KEPT, CycleDays, PayerStatement};
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, Phase};
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason};

/// Charges a payer account for a change of its part of a bill. The amounts are negative where the part falls. If the
/// call was abandoned, their sum waits in suspense for the ISMP's files.
pub(crate) fn bill_changed(
    state: &mut State,
    payer: PayerId,
    call: &Call,
    (period, number): BillKey,
    items: &ItemAmounts,
    funding: Funding,
) {
    let account =
        if call.phase == Phase::Approved { LedgerAccount::clearing(call.rail) } else { LedgerAccount::Suspense };
    let mut postings = vec![
        (LedgerAccount::CorporateBonus(payer), funding.bonus),
        (LedgerAccount::CorporatePrepaid(payer), funding.prepaid),
        (LedgerAccount::CorporateReceivable(payer), funding.credit),
        (account, -funding.total()),
    ];
    postings.retain(|(_, amount)| *amount != Money::ZERO);
    state.books.post(Permit::COMPLETION, &postings);
    state
        .entry
        .record(None, JournalBody::Posted { reason: PostingReason::BillCredit(call.id), postings, statement: None });

    let fees = FeeItem::ALL.iter().zip(items).map(|(item, amount)| (ClearingKind::CoveredFee, Some(*item), *amount));
    let funds = [(ClearingKind::BonusUsed, None, funding.bonus), (ClearingKind::PrepaidUsed, None, funding.prepaid)];
    let key = (payer, state.open_cycle());
    let mut row = state.corporate.statements.rows.get(&key).copied().unwrap_or_default();
    for (kind, item, amount) in fees.chain(funds).filter(|(.., amount)| *amount != Money::ZERO) {
        let plain = write::plain(state, Counterparty::Corporate(payer), kind, Some(AnyId::of(call.id)), amount);
        let last = write::write(state, ClearingEntry { detail: Detail::Bill { number, period, item }, ..plain });
        row.entries = Some((row.entries.map_or(last, |(first, _)| first), last));
    }
    row.bills += 1;
    row.items.iter_mut().zip(items).for_each(|(total, amount)| *total += *amount);
    row.funding += funding;
    store(state, key, row);
    if call.phase == Phase::Abandoned {
        suspense::open_doubt(state, call, funding.total());
    }
}

fn store(state: &mut State, key: (PayerId, Month), row: PayerStatement) {
    state.entry.digest.feed(&row);
    state.corporate.statements.rows.insert(key, row);
}

/// Draws and approves the settlement of a cycle whose days are cut. Returns it with the amount to collect, which is zero
/// if the customer owes nothing, or `None` if the cycle has neither bills nor adjustments.
pub(crate) fn draw_cycle(state: &mut State, payer: PayerId, cycle: Month) -> Option<(SettlementId, Money)> {
    let (counterparty, CycleDays { from_day, upto_day, due_on }) =
        (Counterparty::Corporate(payer), CycleDays::of(cycle));
    let party = state.party(&counterparty)?;
    let memos = (party.last_settled_memo + 1, party.last_memo);
    let preview = state.settlement_preview(&counterparty, upto_day)?;
    let row = state.corporate.statements.rows.get(&(payer, cycle)).copied();
    if row.is_none() && preview.carried_in == Money::ZERO {
        return None;
    }
    let (id, amount) = (state.ids.issue(state.now, state.province), preview.expected);
    let row = PayerStatement {
        adjustments: -preview.carried_in,
        memos: Some(memos).filter(|(first, last)| first <= last),
        settlement: Some(id),
        ..row.unwrap_or_default()
    };
    store(state, (payer, cycle), row);
    let (from_day, by) = (from_day.max(preview.from_day), state.entry.actor_name());
    settle::approve(state, Settlement { id, from_day, due_on, memos, by, ..preview });
    for old in state.statement_cycles(payer).take_while(|old| *old < cycle.minus(CYCLES_KEPT)).collect::<Vec<_>>() {
        state.corporate.statements.rows.remove(&(payer, old));
    }
    Some((id, amount))
}

/// Posts a collection that the bank has approved, and marks its settlement as paid.
pub(crate) fn collected(state: &mut State, payer: PayerId, settlement: SettlementId, call: &Call) {
    let (bank, receivable) = (LedgerAccount::clearing(call.rail), LedgerAccount::CorporateReceivable(payer));
    movement::post(state, Permit::COMPLETION, PostingReason::Collection(call.id), bank, receivable, call.amount);
    let today = state.open_day();
    receipts::pay_settlement(state, settlement, today, call.amount);
}

/// Like [`collected`], for a debit that a restore has lost and that the bank's file shows as the item of `difference`.
pub(crate) fn collected_by_lost_debit(
    state: &mut State,
    payer: PayerId,
    settlement: SettlementId,
    difference: DifferenceId,
) {
    let (day, amount) = suspense::change(state, difference, |row| {
        row.status = DifferenceStatus::Decided;
        (row.day, std::mem::take(&mut row.item))
    });
    let receivable = LedgerAccount::CorporateReceivable(payer);
    posting::post(state, PostingReason::Parked(difference), LedgerAccount::Suspense, receivable, amount);
    receipts::pay_settlement(state, settlement, day, amount);
}

/// Leaves a debit whose reversal `undo` has failed to the bank's files. Nothing is posted, so its item is zero.
pub(crate) fn debit_in_doubt(state: &mut State, _: PayerId, undo: &Call) {
    suspense::open_doubt(state, undo, Money::ZERO);
    // A declined reversal says nothing about the debit.
    let id = state.doubt_of(undo.id).expect("just opened").id;
    suspense::change(state, id, |row| row.doubt_outcome = DoubtOutcome::Unknown);
}

/// Posts a prepayment that the bank has approved.
pub(crate) fn prepaid(state: &mut State, payer: PayerId, call: &Call) {
    let (bank, prepaid) = (LedgerAccount::clearing(call.rail), LedgerAccount::CorporatePrepaid(payer));
    movement::post(state, Permit::COMPLETION, PostingReason::Prepayment(call.id), bank, prepaid, call.amount);
}

/// Moves `amount` fen of a difference's item to the prepaid money. It is negative for a return.
pub(crate) fn prepaid_by_lost_line(state: &mut State, payer: PayerId, difference: DifferenceId, amount: Money) {
    suspense::change(state, difference, |row| {
        row.item -= amount;
        if row.item == Money::ZERO {
            row.status = DifferenceStatus::Decided;
        }
    });
    let prepaid = LedgerAccount::CorporatePrepaid(payer);
    posting::post(state, PostingReason::Parked(difference), LedgerAccount::Suspense, prepaid, amount);
}

/// Posts a new bonus of `amount` fen, which may be zero.
pub(crate) fn bonus_granted(state: &mut State, payer: PayerId, amount: Money) {
    post_bonus(state, payer, LedgerAccount::BonusExpense, LedgerAccount::CorporateBonus(payer), amount);
}

/// Posts the end of `amount` fen of bonuses, which may be zero.
pub(crate) fn bonus_lapsed(state: &mut State, payer: PayerId, amount: Money) {
    post_bonus(state, payer, LedgerAccount::CorporateBonus(payer), LedgerAccount::BonusExpense, amount);
}

fn post_bonus(state: &mut State, payer: PayerId, debit: LedgerAccount, credit: LedgerAccount, amount: Money) {
    if amount.is_positive() {
        movement::post(state, Permit::BOOKKEEPING, PostingReason::Bonus(payer), debit, credit, amount);
    }
}

/// Posts the start of a return of prepaid money, whose call has just been added.
pub(crate) fn return_started(state: &mut State, permit: Permit, payer: PayerId, call: CallId) {
    let &Call { rail, amount, .. } = state.call(call).expect("the call has just been added");
    let (prepaid, returning) = (LedgerAccount::CorporatePrepaid(payer), LedgerAccount::RailReturning(rail));
    movement::post(state, permit, PostingReason::Prepayment(call), prepaid, returning, amount);
}

/// Posts a return of prepaid money that the bank has approved.
pub(crate) fn returned(state: &mut State, _: PayerId, call: &Call) {
    let (returning, bank) = (LedgerAccount::RailReturning(call.rail), LedgerAccount::clearing(call.rail));
    movement::post(state, Permit::COMPLETION, PostingReason::Prepayment(call.id), returning, bank, call.amount);
}

/// Posts a return that has failed. A declined one is prepaid money again, and an abandoned one waits in suspense.
pub(crate) fn return_failed(state: &mut State, payer: PayerId, call: &Call) {
    let (reason, returning) = (PostingReason::Prepayment(call.id), LedgerAccount::RailReturning(call.rail));
    if call.phase == Phase::Abandoned {
        movement::post(state, Permit::COMPENSATION, reason, returning, LedgerAccount::Suspense, call.amount);
        suspense::open_doubt(state, call, call.amount);
    } else {
        movement::post(
            state,
            Permit::COMPENSATION,
            reason,
            returning,
            LedgerAccount::CorporatePrepaid(payer),
            call.amount,
        );
    }
}
