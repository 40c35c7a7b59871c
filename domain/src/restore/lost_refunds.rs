//! Finds and books the refunds that the lost group has made, so that they are not sent again.

use std::cell::OnceCell;

use crate::accounting::balancing::{CallCase, Difference, chargebacks, refunds, suspense};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::unmatched;
use crate::base::ids::{CallId, DifferenceId};
use crate::base::money::Money;
use crate::cold::pins;
use crate::rails::call::{Call, Subject};
use crate::rails::{calls, payment_calls};
use crate::restore::discarded;
use crate::restore::held_refunds::{key_of, released_holds_of};
use crate::restore::lines::is_lost_refund;
use crate::state::State;
use crate::state::journal::PostingReason;

/// The evidence that the lost group has made a void or refund.
pub(crate) enum LostRefund {
    /// These lines name its payment, or have its amount and its subscriber. Those with its amount come first.
    Certain(Vec<DifferenceId>),
    /// No line is certainly its own, but a discarded log entry has sent a refund of its payment.
    Discarded,
    /// A line may be its own, but names no subscriber or has no item to offset.
    Possible,
}

/// The open and unclaimed lines of the released lost periods that may be refunds, each with the payment that it names.
/// A command collects them at most once.
#[derive(Default)]
pub(crate) struct LostRefundLines(OnceCell<Vec<(DifferenceId, Option<Subject>)>>);

impl LostRefundLines {
    /// Returns the evidence that the lost group has made `call`, if there is any.
    pub(crate) fn evidence_of(&self, state: &State, call: &Call) -> Option<LostRefund> {
        let discarded = discarded::has_refund_for(state, call).then_some(LostRefund::Discarded);
        if released_holds_of(state, call).next().is_none() {
            return discarded;
        }
        let lines = self.0.get_or_init(|| {
            let open = state.open_differences().filter(|row| row.claim_due.is_none() && is_lost_refund(state, row));
            open.map(|row| (row.id, subject_of(state, row))).collect()
        });
        let party = Counterparty::of_rail(call.rail);
        let payment = state.purpose_of(call).0.payment();
        let is_owner =
            |msisdn| msisdn == call.msisdn || state.account(call.account).is_some_and(|row| row.msisdn == msisdn);
        // A line has no item if its agreement does not park differences.
        let has_amount = |row: &Difference| call.amount == -if row.item.is_negative() { row.item } else { row.fen };
        let mut certain = Vec::new();
        let mut is_possible = false;
        for &(id, subject) in lines {
            let Some(row) = state.difference(id).filter(|row| row.counterparty == party && !row.status.is_final())
            else {
                continue;
            };
            let is_match = match subject {
                // A chargeback reduces the call first, and the remainder is a call of its own.
                Some(subject) => {
                    payment.is_some()
                        && subject.payment() == payment
                        && (has_amount(row) || !chargebacks::is_charged_back(state, call))
                }
                None => has_amount(row) && row.msisdn.is_none_or(is_owner),
            };
            if is_match && row.item.is_negative() && (subject.is_some() || row.msisdn.is_some()) {
                certain.push(row);
            } else {
                is_possible |= is_match;
            }
        }
        if certain.is_empty() {
            return discarded.or(is_possible.then_some(LostRefund::Possible));
        }
        certain.sort_by_key(|row| !has_amount(row));
        Some(LostRefund::Certain(certain.into_iter().map(|row| row.id).collect()))
    }
}

/// Returns the subject of the call that a line names. Of several lines that name one call, only the first has a case.
fn subject_of(state: &State, row: &Difference) -> Option<Subject> {
    if let Some(case) = &row.case {
        return Some(case.subject);
    }
    let (id, serial, _) = unmatched::referenced_by(state.run(row.run?)?, ClearingKind::Refund, row.theirs.as_ref()?);
    let call = unmatched::call_named_by(state, id, serial)?;
    (Counterparty::of_rail(call.rail) == row.counterparty).then(|| state.purpose_of(call).0)
}

/// Takes a void or refund out of the hold, and dates it like `line`, the refund that the lost group has made.
pub(crate) fn adopt_line(state: &mut State, refund: CallId, line: DifferenceId) {
    let row = state.difference(line).expect("the caller has found it");
    let sent_at = row.theirs.as_ref().and_then(|line| line.time).unwrap_or(row.day.start());
    let key = key_of(state.call(refund).expect("the caller has found it"));
    state.restore.held_refunds.remove(&key);
    // The month of the refund decides which phone bill it belongs to.
    calls::change_call(state, refund, |_, call| call.first_sent_at = sent_at);
}

/// Offsets the item of an abandoned void or refund against `lines`, and records that amount as returned. The rest stays
/// in doubt.
pub(crate) fn offset(state: &mut State, refund: CallId, lines: &[DifferenceId]) {
    let doubt = state.doubt_of(refund).expect("an abandoned refund has an item").clone();
    for &line in lines {
        if suspense::offset(state, doubt.id, line) {
            link_to_debit(state, line, &doubt);
        }
    }
    let unpaid = state.doubt_of(refund).expect("just found").item;
    let Some(mut case) = doubt.case.filter(|_| unpaid < doubt.item) else { return };
    case.call.amount = doubt.item - unpaid;
    discarded::forget_refunds(state, &case.call);
    let reason = PostingReason::Parked(lines[0]);
    payment_calls::journal_with_statement(state, case.call.account, reason, Vec::new(), case.call.amount);
    refunds::record_return(state, &case, doubt.order, lines[0]);
    if unpaid == Money::ZERO {
        refunds::end_reversal(state, &case);
    }
}

/// Makes an offset line concern the debit that the refund in `doubt` returns. If a corrected file withdraws the line,
/// staff can then pay its amount to that subscriber.
fn link_to_debit(state: &mut State, line: DifferenceId, doubt: &Difference) {
    let case = doubt.case.as_deref().and_then(|refund| {
        let debit = state.call(refund.call.original.as_ref()?.call)?;
        Some(CallCase { call: debit.clone(), subject: state.purpose_of(debit).0, is_correction: true, booked: false })
    });
    let linked = suspense::change(state, line, |row| {
        row.msisdn = row.msisdn.or(doubt.msisdn);
        row.case.is_none().then(|| {
            (row.order, row.sp) = (doubt.order, doubt.sp);
            row.case = case.map(Box::new);
            row.clone()
        })
    });
    if let Some(row) = linked {
        pins::pin_difference(state, &row);
    }
}
