//! Rail engine callbacks for the refunds that adjustments make through the original channel.

use crate::accounting::balancing::{CallCase, related, suspense};
use crate::accounting::cdrs::write as cdrs;
use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::accounting::events;
use crate::accounts::movement;
use crate::base::ids::{AdjustmentId, AnyId, CallId, DifferenceId, IssuedId, OrderId};
use crate::base::money::Money;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::orders::payment::PaymentStatus;
use crate::rails::call::{Call, Subject};
use crate::rails::payment_calls;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Handles a refund that the peer approved.
pub(crate) fn approved(state: &mut State, id: DifferenceId, call: &Call) {
    let row = state.difference(id).expect("a difference is retained while it has calls");
    let case = CallCase { call: call.clone(), ..*row.case.clone().expect("a refunded difference has a call") };
    let (order, adjustment) = (row.order, row.adjustment.expect("a refunded difference has an adjustment"));
    let (returning, clearing) = (LedgerAccount::RailReturning(call.rail), LedgerAccount::clearing(call.rail));
    payment_calls::post_with_statement(
        state,
        Permit::CORRECTION,
        call.account,
        PostingReason::Adjustment(adjustment),
        (returning, clearing),
        call.amount,
        call.amount,
    );
    complete_return(state, &case, order, adjustment);
}

/// Handles a declined or abandoned refund: the money returns to suspense.
pub(crate) fn failed(state: &mut State, _: DifferenceId, call: &Call) {
    let returning = LedgerAccount::RailReturning(call.rail);
    movement::post(
        state,
        Permit::CORRECTION,
        PostingReason::Settled(call.id),
        returning,
        LedgerAccount::Suspense,
        call.amount,
    );
    suspense::open_doubt(state, call, call.amount);
    if let Some(item) = state.doubt_of(call.id).map(|row| row.id) {
        related::offset(state, item);
    }
}

/// Offsets the CDR and the statement line of an approved call of which `amount` was not executed. The new payment
/// writes its own.
pub(super) fn retract(state: &mut State, case: &CallCase, order: Option<OrderId>, id: AdjustmentId, amount: Money) {
    payment_calls::journal_with_statement(state, case.call.account, PostingReason::Adjustment(id), Vec::new(), -amount);
    cdrs::charge(state, |state| {
        let record = correction(state, CdrKind::CorrectionDebit, case, order, id).via_external(state, &case.call);
        Cdr { amount, reason: "not_executed".to_owned(), ..record }
    });
}

/// Completes a reversal, refund or correction that has reached the subscriber.
pub(super) fn complete_return(state: &mut State, case: &CallCase, order: Option<OrderId>, cause: impl IssuedId) {
    record_return(state, case, order, cause);
    end_reversal(state, case);
}

/// Writes the CDR and queues the SMS for money that has reached the subscriber.
pub(crate) fn record_return(state: &mut State, case: &CallCase, order: Option<OrderId>, cause: impl IssuedId) {
    let (call, amount) = (&case.call, case.call.amount);
    let cdr = match case.is_correction {
        true => correction(state, CdrKind::CorrectionCredit, case, order, cause).via_external(state, call),
        false => events::record_of_call(state, call, case.subject),
    };
    crate::corporate::uncoverable::count(state, call, &cdr);
    crate::corporate::bill_refunds::count(state, call, &cdr);
    cdrs::charge(state, |_| cdr);
    let kind = state.known_account(call.account).kind;
    let content = match (order, case.subject) {
        (Some(order), Subject::Payment(_)) => SmsContent::ReversedExternal { order, amount, kind },
        (Some(order), _) => SmsContent::RefundedExternal { order, amount, kind },
        (None, _) => SmsContent::AdjustmentRefunded { amount, kind },
    };
    notify::notify_owner(state, call.account, content);
}

/// Marks the payment as reversed if its reversal was waiting for this money.
pub(crate) fn end_reversal(state: &mut State, case: &CallCase) {
    if let Subject::Payment(id) = case.subject
        && !case.is_correction
        && let Some(payment) =
            state.orders.payments.get_mut(&id).filter(|payment| payment.status == PaymentStatus::Reversing)
    {
        payment.status = PaymentStatus::Reversed;
    }
}

/// Builds a stored-value CDR of type 90 or 91 for the amount of the case's call.
pub(super) fn correction(
    state: &State,
    kind: CdrKind,
    case: &CallCase,
    order: Option<OrderId>,
    cause: impl IssuedId,
) -> Cdr {
    let plain = cdrs::plain(state, kind, case.call.msisdn, case.call.amount);
    let reason = if case.is_correction { "never_charged" } else { "call_in_doubt" }.to_owned();
    let record = Cdr { order, event: Some(AnyId::of(cause)), reason, ..plain };
    match case.subject.payment() {
        Some(payment) => record.for_payment(state, payment),
        None => record,
    }
}

/// Sets a refund that was not sent against the failed capture of its payment, which the subscriber never paid.
pub(crate) fn offset_failed_capture(state: &mut State, refund: CallId, capture: CallId) {
    let item = |call| state.doubt_of(call).map(|row| row.id);
    let Some((credit, debit)) = item(refund).zip(item(capture)) else { return };
    suspense::offset(state, credit, debit);
    if let Some(case) = state.difference(credit).filter(|row| row.item == Money::ZERO).and_then(|row| row.case.clone())
    {
        end_reversal(state, &case);
    }
}
