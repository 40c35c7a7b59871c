//! Storage of differences and their suspense items. Items change only through this module.

use crate::accounting::balancing::{CallCase, Difference, DifferenceStatus, DoubtOutcome, Side};
use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::{ClearingKind, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::value_dates;
use crate::accounting::posting;
use crate::accounting::reconciliation::{Class, coverage, import};
use crate::base::ids::{AnyId, DifferenceId, IssuedId, Msisdn};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::cold::pins;
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, Phase, Subject};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::timer::{Timer, TimerKind};

/// Returns an open difference with a new id, zero amounts and no details.
pub(crate) fn new_difference(
    state: &mut State,
    counterparty: Counterparty,
    day: BusinessDay,
    class: Class,
) -> Difference {
    let id = state.ids.issue(state.now, state.province);
    blank(state, id, counterparty, day, class)
}

/// Like [`new_difference`], with a given id.
pub(crate) fn blank(
    state: &State,
    id: DifferenceId,
    counterparty: Counterparty,
    day: BusinessDay,
    class: Class,
) -> Difference {
    Difference {
        id,
        account: counterparty.account(),
        counterparty,
        day,
        run: None,
        class,
        status: DifferenceStatus::Open,
        ours: None,
        theirs: None,
        fen: Money::ZERO,
        item: Money::ZERO,
        parked: Money::ZERO,
        since: state.now,
        changed_at: state.now,
        order: None,
        msisdn: None,
        sp: None,
        case: None,
        doubt_outcome: DoubtOutcome::Unknown,
        adjustment: None,
        claim_due: None,
        key: 0,
        recovered: Money::ZERO,
        wallet: None,
        assigned: Money::ZERO,
        calls: Vec::new(),
    }
}

/// Returns `row` with the call, order and subscriber of `case` filled in.
pub(crate) fn with_call(state: &State, row: Difference, case: CallCase) -> Difference {
    let order = match case.subject {
        Subject::Award(award) => state.prize(award).map(|prize| prize.order),
        subject => subject.payment().and_then(|payment| state.payment(payment)?.order),
    };
    let sp = order.and_then(|order| state.order(order)).map(|order| order.sp);
    let msisdn = Some(case.call.msisdn).filter(|msisdn| *msisdn != Msisdn::PLACEHOLDER);
    Difference { order, sp, msisdn, case: Some(Box::new(case)), ..row }
}

/// Inserts a difference whose item is already posted to the ledger.
pub(crate) fn store(state: &mut State, row: Difference) -> DifferenceId {
    pins::pin_difference(state, &row);
    let (id, rows) = (row.id, &mut state.accounting.balancing);
    state.entry.digest.feed(&row);
    rows.items += row.item;
    rows.trade_credits += row.trade_credit();
    rows.open.insert(id, ());
    row.run.map(|run| rows.by_run.insert((run, row.key), id));
    rows.differences.insert(id, row);
    id
}

/// Updates a difference. The caller must post any change of the item to the ledger within the same command.
pub(crate) fn change<R>(state: &mut State, id: DifferenceId, change: impl FnOnce(&mut Difference) -> R) -> R {
    let rows = &mut state.accounting.balancing;
    let row = rows.differences.get_mut(&id).expect("the caller has found it");
    let (before, order) = ((row.item, row.status), row.order);
    rows.trade_credits -= row.trade_credit();
    let result = change(row);
    rows.trade_credits += row.trade_credit();
    if (row.item, row.status) != before {
        row.changed_at = state.now;
    }
    rows.items += row.item - before.0;
    if row.status.is_final() {
        rows.open.remove(&id);
    } else {
        rows.open.insert(id, ());
    }
    if row.class == Class::Chargeback && (row.item, row.order) != (before.0, order) {
        state.timers.insert(Timer::new(state.now, TimerKind::Chargeback(id)), ());
    }
    state.entry.digest.feed(row);
    result
}

/// Returns the memo for a difference that changes what we owe `party` by `owed`. It must be written directly after its
/// posting, whose voucher it describes.
pub(super) fn memo_of(row: &Difference, party: &Counterparty, owed: Money) -> Memo {
    let (line, is_dispute) = (row.theirs.as_deref(), row.class == Class::Chargeback);
    let reduces_trade = party.is_seller() == owed.is_negative();
    let kind = match line.and_then(|line| ClearingKind::from_name(&line.kind)) {
        Some(ClearingKind::Chargeback) if is_dispute && reduces_trade => MemoKind::Chargeback,
        Some(ClearingKind::ChargebackReversal) if is_dispute && !reduces_trade => MemoKind::ChargebackReversal,
        _ if is_dispute => MemoKind::ChargebackCorrection,
        _ if row.class == Class::FeeDiffers => MemoKind::FeeDifference,
        _ => MemoKind::Adjustment,
    };
    // Staff can charge an SP with a difference about someone else's order or bank transfer.
    let order = row.order.filter(|_| party.is_channel() || row.sp.map(Counterparty::Sp).as_ref() == Some(party));
    let line = line.filter(|_| *party == row.counterparty || is_dispute && order == row.order);
    let reference = line.map(|line| line.their_id.clone()).unwrap_or_default();
    Memo { order, reference, ..Memo::new(party.clone(), kind, AnyId::of(row.id), owed) }
}

/// Posts the change that brings a difference's parked amount to `credit`. No subscriber balance changes.
pub(crate) fn park(state: &mut State, id: DifferenceId, credit: Money) {
    let row = state.difference(id).expect("the caller has found it");
    let (more, counterparty) = (credit - row.parked, row.counterparty.clone());
    let Some(account) = row.account.filter(|_| more != Money::ZERO) else { return };
    let (day, credit_items) = (row.day, (row.item + more).max(Money::ZERO) - row.item.max(Money::ZERO));
    let memo = memo_of(row, &counterparty, -more);
    value_dates::record_file(state, day, &counterparty, more, credit_items);
    posting::post(state, PostingReason::Parked(id), account, LedgerAccount::Suspense, more);
    posting::carry(state, &counterparty, account, more);
    write::memo(state, memo);
    change(state, id, |row| {
        (row.parked, row.item) = (credit, row.item + more);
        row.status = match row.status {
            DifferenceStatus::Decided | DifferenceStatus::NeedsReview if row.item == Money::ZERO => {
                DifferenceStatus::Decided
            }
            DifferenceStatus::Decided | DifferenceStatus::NeedsReview => DifferenceStatus::NeedsReview,
            // A pending proposal referred to the old amount.
            _ => DifferenceStatus::Open,
        };
    });
}

/// Offsets two items, and returns `true`, if their signs are opposite. Both are in `suspense`, so nothing is posted.
pub(crate) fn offset(state: &mut State, one: DifferenceId, other: DifferenceId) -> bool {
    let item = |id: DifferenceId| state.difference(id).map_or(Money::ZERO, |row| row.item);
    let (credit, debit) = if item(one).is_positive() { (one, other) } else { (other, one) };
    let amount = item(credit).min(-item(debit));
    if !amount.is_positive() {
        return false;
    }
    let later = [credit, debit].into_iter().filter_map(|id| state.difference(id)).max_by_key(|row| row.day);
    if let Some((day, party)) = later.map(|row| (row.day, row.counterparty.clone())) {
        value_dates::record_file(state, day, &party, Money::ZERO, -amount);
    }
    for (id, more) in [(credit, -amount), (debit, amount)] {
        change(state, id, |row| {
            row.item += more;
            // A pending proposal referred to the old amount.
            row.status = if row.item == Money::ZERO { DifferenceStatus::Decided } else { DifferenceStatus::Open };
        });
    }
    true
}

/// Opens an item for a mandatory call that was declined or timed out. `credit` (fen) is already posted to `suspense`.
pub(crate) fn open_doubt(state: &mut State, call: &Call, credit: Money) {
    let (counterparty, day) = (Counterparty::of_rail(call.rail), call.keys.at.business_day());
    let ours = Side {
        kind: call.step.name().to_owned(),
        our_id: call.id.to_string(),
        time: Some(call.keys.at),
        amount: call.amount,
        status: call.phase.name().to_owned(),
        day: Some(day),
        ..Side::default()
    };
    let row = Difference {
        ours: Some(Box::new(ours)),
        fen: credit,
        item: credit,
        doubt_outcome: if call.phase == Phase::Abandoned { DoubtOutcome::Unknown } else { DoubtOutcome::Declined },
        account: Some(LedgerAccount::clearing(call.rail)),
        key: call.id.bits().into(),
        ..new_difference(state, counterparty.clone(), day, Class::InDoubt)
    };
    let (subject, is_correction) = state.purpose_of(call);
    let id =
        store(state, with_call(state, row, CallCase { call: call.clone(), subject, is_correction, booked: false }));
    state.accounting.balancing.doubts.insert(call.id, id);
    // The files that resolve it may have arrived already.
    let (_, last) = call.days_at_peer(state.terms_on(&counterparty, day).files_to_wait());
    let run = coverage::run_for(state, &counterparty, last).or_else(|| state.run_of(&counterparty, last));
    if let Some(run) = run.map(|run| run.id) {
        import::schedule_rematch(state, run);
    }
}

/// Asserts that `suspense` equals the sum of its items.
///
/// # Panics
/// Panics on a mismatch, because the replica must not continue.
pub(crate) fn check(state: &State) {
    let (books, items) = (-state.balance(LedgerAccount::Suspense), state.accounting.balancing.items.as_fen());
    assert!(books == i128::from(items), "broken invariant: suspense is {books} fen and its items are {items}");
}
