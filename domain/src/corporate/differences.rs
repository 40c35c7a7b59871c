//! Resolutions of the differences about collections, prepayments and bill credits (accounting 5.10).
//!
//! A debit whose reversal has failed has up to two differences: the doubt about the reversal, which holds no money, and
//! the line of class `undone_here` if a file lists the debit. That line pays the collection or the prepayment. Without
//! it, the doubt ends with the debit not executed, and only then may the customer be debited again.

use crate::accounting::balancing::{Difference, DifferenceStatus, DoubtOutcome, Resolution, suspense};
use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::posting;
use crate::accounting::reconciliation::{Class, coverage};
use crate::accounting::settlement::receipts;
use crate::base::ids::{AdjustmentId, AnyId, CallId, DifferenceId, PayerId};
use crate::base::money::Money;
use crate::corporate::payers::PayerStatus;
use crate::corporate::{bill_credit, collect, prepay};
use crate::ledger::LedgerAccount;
use crate::rails::call::{CallStep, OriginalCall, Subject};
use crate::state::State;
use crate::state::journal::PostingReason;

/// The effect of a decision about a call of a payer account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CorporateMove {
    /// The bank has executed a debit and not its reversal, whose doubt is this difference.
    Debited(DifferenceId),
    /// The files show that a call in doubt had no effect.
    NotExecuted,
    /// The item goes on the next statement.
    ToStatement,
}

/// Returns the payer account of a difference's call, or `None` for a mandate or a bill that has been pruned.
fn payer_of(state: &State, row: &Difference) -> Option<PayerId> {
    match row.case.as_ref()?.subject {
        Subject::Collection((payer, _)) | Subject::Prepayment((payer, _)) => Some(payer),
        Subject::BillCredit((period, number)) => state.bill_decision(period, number)?.payer,
        _ => None,
    }
}

/// Returns the debit whose reversal `row` doubts.
fn doubted_debit(row: &Difference) -> Option<&OriginalCall> {
    let call = &row.case.as_ref()?.call;
    call.original.as_ref().filter(|_| row.class == Class::InDoubt && call.step == CallStep::Undo)
}

/// Returns the abandoned debit that `row` shows to be executed in full.
pub(crate) fn listed_debit(row: &Difference) -> Option<CallId> {
    let call = &row.case.as_ref()?.call;
    (row.class == Class::UndoneHere && row.fen == call.amount).then_some(call.id)
}

/// Returns the open doubt about the debit that `row` lists.
fn doubt_of_line<'a>(state: &'a State, row: &Difference) -> Option<&'a Difference> {
    let debit = listed_debit(row)?;
    state.open_differences().find(|other| doubted_debit(other).is_some_and(|doubted| doubted.call == debit))
}

/// Returns `true` if every file that could list the debit of `doubt` or its reversal is matched.
fn has_all_files(state: &State, doubt: &Difference) -> bool {
    let bank = &doubt.counterparty;
    doubt.doubt_outcome == DoubtOutcome::NotDone
        && doubted_debit(doubt)
            .is_some_and(|debit| coverage::run_for(state, bank, debit.keys.at.business_day()).is_some())
        && !state.runs_of(bank).any(|run| state.is_to_match(run))
}

/// Returns `true` if only the counterparty's files may resolve `row`, because a payer account waits for the outcome.
pub(crate) fn awaits_files(state: &State, row: &Difference) -> bool {
    let is_known = matches!(row.doubt_outcome, DoubtOutcome::Disputed | DoubtOutcome::Declined);
    let is_doubt = row.class == Class::InDoubt && !row.is_booked() && !is_known;
    is_doubt && payer_of(state, row).is_some() || doubt_of_line(state, row).is_some()
}

/// Returns the open differences about the debits of payer accounts that `bank` may not have reversed.
pub(crate) fn unreversed_debits(state: &State, bank: &Counterparty) -> Vec<DifferenceId> {
    let rows = state.open_differences().filter(|row| {
        row.counterparty == *bank
            && (doubted_debit(row).is_some() || listed_debit(row).is_some())
            && payer_of(state, row).is_some()
    });
    rows.map(|row| row.id).collect()
}

/// Returns the amount with which a file lists the call of a disputed doubt, in fen, or zero for any other difference.
/// The customer has received it, and the file's line holds it as a loss in a difference of its own.
fn executed_part(row: &Difference) -> Money {
    let is_disputed = row.doubt_outcome == DoubtOutcome::Disputed && row.item.is_positive();
    row.theirs.as_ref().filter(|_| is_disputed).map_or(Money::ZERO, |line| line.amount)
}

/// Returns the effect of `resolution` on a difference about a call of corporate pay, or `None` if it is not possible.
pub(crate) fn move_of(state: &State, row: &Difference, resolution: Resolution) -> Option<CorporateMove> {
    let payer = state.payer(payer_of(state, row)?)?;
    match (resolution, doubted_debit(row)) {
        (Resolution::AcceptCounterparty, Some(debit)) => {
            let is_listed = state.open_differences().any(|other| listed_debit(other) == Some(debit.call));
            (!is_listed && has_all_files(state, row)).then_some(CorporateMove::NotExecuted)
        }
        (Resolution::AcceptCounterparty, None) if row.class == Class::InDoubt => {
            (row.doubt_outcome == DoubtOutcome::NotDone && !row.is_booked() && row.item == row.fen)
                .then_some(CorporateMove::NotExecuted)
        }
        (Resolution::AcceptCounterparty, None) => doubt_of_line(state, row)
            .filter(|doubt| row.item == row.fen && has_all_files(state, doubt))
            .map(|doubt| CorporateMove::Debited(doubt.id)),
        (Resolution::ChargePayer, _) if !awaits_files(state, row) => {
            let owed = row.item - executed_part(row);
            // A closed payer account can still be paid, but no longer be collected from.
            (owed.is_positive() || owed.is_negative() && payer.status != PayerStatus::Closed)
                .then_some(CorporateMove::ToStatement)
        }
        _ => None,
    }
}

/// Moves `item` out of `suspense` for a validated decision, and reports the end of a doubt.
pub(crate) fn post(state: &mut State, id: AdjustmentId, row: &Difference, effect: CorporateMove, item: Money) {
    let (payer, case) = payer_of(state, row).zip(row.case.as_ref()).expect("the resolution was validated");
    let (reason, suspense_account) = (PostingReason::Adjustment(id), LedgerAccount::Suspense);
    match (effect, case.subject) {
        (CorporateMove::ToStatement, _) | (CorporateMove::NotExecuted, Subject::BillCredit(_)) => {
            add_to_statement(state, id, row, payer, item);
        }
        (CorporateMove::Debited(_), Subject::Collection((_, cycle))) => {
            posting::post(state, reason, suspense_account, LedgerAccount::CorporateReceivable(payer), item);
            let settlement = state.collection(payer, cycle).expect("a collection in doubt is retained").settlement;
            receipts::pay_settlement(state, settlement, row.day, item);
        }
        // A prepayment that was debited, a return that was not credited, or a debit without effect, whose item is zero.
        _ => posting::post(state, reason, suspense_account, LedgerAccount::CorporatePrepaid(payer), item),
    }
    match effect {
        CorporateMove::Debited(doubt) => {
            suspense::change(state, doubt, |doubt| {
                (doubt.status, doubt.adjustment) = (DifferenceStatus::Decided, Some(id));
            });
            end_doubt(state, case.subject, true);
        }
        CorporateMove::NotExecuted => end_doubt(state, case.subject, false),
        CorporateMove::ToStatement => {}
    }
}

/// Credits `item` to the next statement of `payer`; a negative one is a charge. The executed part of a disputed call is
/// written off instead, and cancels out the write-off of the file's line.
fn add_to_statement(state: &mut State, id: AdjustmentId, row: &Difference, payer: PayerId, item: Money) {
    let case = row.case.as_ref().expect("the resolution was validated");
    // The balance of a statement may be paid out, so the part of a bill that a bonus has paid lapses instead.
    let bonus = match case.subject {
        Subject::BillCredit((period, number)) => state.bill_decision(period, number).map(|bill| {
            let change = bill.change.as_ref().filter(|_| bill.calls.last() == Some(&case.call.id));
            change.map_or(bill.funding.bonus, |change| change.funding.bonus)
        }),
        _ => None,
    };
    let executed = executed_part(row);
    let bonus = bonus.unwrap_or_default().min(item - executed).max(Money::ZERO);
    let party = Counterparty::Corporate(payer);
    let account = LedgerAccount::CorporateReceivable(payer);
    let owed = item - executed - bonus;
    suspense::change(state, row.id, |row| row.assigned += item);
    posting::post(state, PostingReason::Adjustment(id), LedgerAccount::Suspense, LedgerAccount::WrittenOff, executed);
    posting::post(state, PostingReason::Adjustment(id), LedgerAccount::Suspense, LedgerAccount::BonusExpense, bonus);
    posting::post(state, PostingReason::Adjustment(id), LedgerAccount::Suspense, account, owed);
    posting::carry(state, &party, account, -owed);
    let kind = match row.class {
        Class::Chargeback if owed.is_negative() => MemoKind::Chargeback,
        Class::Chargeback => MemoKind::ChargebackReversal,
        _ => MemoKind::Adjustment,
    };
    write::memo(state, Memo { reference: case.call.id.to_string(), ..Memo::new(party, kind, AnyId::of(row.id), owed) });
}

/// Tells the subject of a call in doubt whether the call was executed. Its money is already posted.
pub(crate) fn end_doubt(state: &mut State, subject: Subject, was_executed: bool) {
    match subject {
        Subject::Collection(key) => collect::on_doubt_resolved(state, key, was_executed),
        Subject::Prepayment(key) => prepay::on_doubt_resolved(state, key, was_executed),
        Subject::BillCredit(key) => bill_credit::on_doubt_resolved(state, key, was_executed),
        _ => {}
    }
}
