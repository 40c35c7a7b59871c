//! Applies the results of calls to their payments.

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounts::{AccountSelector, movement};
use crate::base::ids::{PaymentId, ReversalId};
use crate::base::refusal::Refusal;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::orders::by_phone_steps;
use crate::orders::payment::PaymentStatus;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason};
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::payment_calls::{account_of, order_of};
use crate::rails::{payment_calls, upp};
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::support::rejections::record::{self as rejections, Checked, Declined};
use crate::{orders, rails};

/// Handles an approved call of a payment.
pub(crate) fn approved(state: &mut State, payment: PaymentId, call: &Call) {
    let id = call.id;
    let rail = call.rail;
    match call.step {
        CallStep::Hold => payment_made(state, payment, PaymentStatus::Reserved, LedgerAccount::RailHeld(rail)),
        CallStep::Debit => {
            let hold = state.rail_payment(payment).is_some_and(|row| row.hold);
            let status = if hold { PaymentStatus::Reserved } else { PaymentStatus::Captured };
            accounting::call_charged(state, call);
            payment_made(state, payment, status, LedgerAccount::clearing(rail));
        }
        CallStep::Capture => {
            let (held, clearing) = (LedgerAccount::RailHeld(rail), LedgerAccount::clearing(rail));
            movement::post(state, Permit::COMPLETION, PostingReason::Settled(id), clearing, held, call.amount);
            accounting::call_charged(state, call);
        }
        CallStep::Release | CallStep::Undo | CallStep::Credit | CallStep::Mandate | CallStep::EndMandate => {}
        CallStep::Void | CallStep::Refund => {
            let (returning, clearing) = (LedgerAccount::RailReturning(rail), LedgerAccount::clearing(rail));
            let order = order_of(state.payment(payment).expect("an external payment has a row"));
            // The statement shows the money only now that it has reached the subscriber.
            let reason = match call.subject {
                Subject::Payment(_) => PostingReason::Reversal(order),
                Subject::Refund(_, refund) => PostingReason::Refund(order, refund),
                _ => PostingReason::Settled(id),
            };
            payment_calls::post_with_statement(
                state,
                Permit::COMPENSATION,
                call.account,
                reason,
                (returning, clearing),
                call.amount,
                call.amount,
            );
            accounting::call_charged(state, call);
            payment_calls::notify_payer(state, payment, |kind| match call.subject {
                Subject::Payment(_) => SmsContent::ReversedExternal { order, amount: call.amount, kind },
                _ => SmsContent::RefundedExternal { order, amount: call.amount, kind },
            });
            complete_reversal(state, payment, call.subject);
        }
    }
}

/// Marks a payment as reversed if the completed call was its reversal, and has left no remainder to another call.
fn complete_reversal(state: &mut State, id: PaymentId, subject: Subject) {
    if subject == Subject::Payment(id)
        && !state.calls_of(id).any(|call| call.subject == subject && !call.phase.is_final())
    {
        let payment = state.orders.payments.get_mut(&id).expect("an external payment has a row");
        if payment.status == PaymentStatus::Reversing {
            payment.status = PaymentStatus::Reversed;
        }
    }
}

/// Handles a call of a payment that was declined, never arrived, or was abandoned.
pub(crate) fn failed(state: &mut State, payment: PaymentId, call: &Call) {
    let id = call.id;
    let rail = call.rail;
    match (call.step, call.phase) {
        (CallStep::Hold | CallStep::Debit, Phase::Declined(refusal)) => payment_refused(state, payment, refusal),
        (CallStep::Hold | CallStep::Debit, _) => payment_refused(state, payment, Refusal::RailUnavailable),
        (CallStep::Capture, _) => {
            movement::post(
                state,
                Permit::COMPLETION,
                PostingReason::Settled(id),
                LedgerAccount::Suspense,
                LedgerAccount::RailHeld(rail),
                call.amount,
            );
            suspense::open_doubt(state, call, -call.amount);
        }
        // A hold expires by itself, and a call that the provider never saw needs no reversal.
        (CallStep::Release | CallStep::Undo | CallStep::Credit | CallStep::Mandate | CallStep::EndMandate, _) => {}
        // A bank declines voids after its day cut, so refund instead.
        (CallStep::Void, Phase::Declined(_)) => {
            rails::calls::add_call(
                state,
                Permit::COMPENSATION,
                rail,
                CallStep::Refund,
                call.subject,
                call.amount,
                call.original.clone(),
            );
        }
        (CallStep::Void | CallStep::Refund, _) => {
            movement::post(
                state,
                Permit::COMPENSATION,
                PostingReason::Settled(id),
                LedgerAccount::RailReturning(rail),
                LedgerAccount::Suspense,
                call.amount,
            );
            suspense::open_doubt(state, call, call.amount);
        }
    }
}

/// Handles an authorization that was given up without a response. If the payment is still pending, it is reversed and
/// can never succeed.
pub(crate) fn abandoned(state: &mut State, payment: PaymentId, _: &Call) {
    let here = payment_calls::is_for_order_here(state, payment);
    let row = state.orders.payments.get_mut(&payment).expect("an external payment has a row");
    if row.status != PaymentStatus::Pending {
        return;
    }
    let reversal: ReversalId = state.ids.issue(state.now, state.province);
    row.status = PaymentStatus::Reversed;
    row.reversal = Some(reversal);
    let order = order_of(row);
    let account = account_of(row);
    let amount = row.amount;
    payment_calls::uncount_payment(state, payment, amount);
    upp::notify::notify_upp(state, payment);
    by_phone_steps::payment_failed(state, payment, Refusal::Unresolved);
    if here && state.order(order).is_some_and(|order| order.status == OrderStatus::Paying) {
        payment_calls::decrement_open_orders(state, account);
        orders::progress::change_order(state, order, |state, order| {
            orders::progress::end_wait(state, order);
            orders::progress::order_event(
                state,
                order,
                OrderEvent::ReversalRequested(reversal, ReversalReason::PaymentUnknown),
            );
            orders::progress::order_event(state, order, OrderEvent::Reversed);
        });
    }
}

/// Posts a payment that the provider has held or debited, and advances its order.
fn payment_made(state: &mut State, id: PaymentId, status: PaymentStatus, debit: LedgerAccount) {
    let row = state.rails.payments.get(&id).expect("the caller has found it").clone();
    let here = payment_calls::is_for_order_here(state, id);
    let payment = state.orders.payments.get_mut(&id).expect("an external payment has a row");
    assert!(payment.status == PaymentStatus::Pending, "only a pending payment can be approved: {payment:?}");
    payment.status = status;
    payment.index = state.index;
    let order = order_of(payment);
    let account = account_of(payment);
    let amount = payment.amount;
    payment_calls::post_with_statement(
        state,
        Permit::COMPLETION,
        account,
        PostingReason::Purchase(order),
        (debit, row.against),
        amount,
        -amount,
    );
    let change = if status == PaymentStatus::Reserved { PayableChange::Held } else { PayableChange::Debited };
    accounting::payment_moved(state, id, row.against, change, amount);
    if status == PaymentStatus::Reserved {
        payment_calls::set_hold_timeout(state, id);
    }
    by_phone_steps::unfollow(state, id);
    let title = row.title;
    payment_calls::notify_payer(state, id, |kind| SmsContent::PaidExternal { order, title, amount, kind });
    upp::notify::notify_upp(state, id);
    if here {
        orders::progress::change_order(state, order, |state, order| {
            orders::progress::end_wait(state, order);
            if row.hold {
                orders::paid::order_reserved(state, order);
                return;
            }
            order.booked = true;
            let deadline_ms = state.terms_of(order).expect("a product that was sold is retained").delivery_deadline_ms;
            orders::paid::order_paid(state, order, deadline_ms);
        });
    }
}

/// Declines a payment that the provider declined or never received.
fn payment_refused(state: &mut State, id: PaymentId, refusal: Refusal) {
    let here = payment_calls::is_for_order_here(state, id);
    let payment = state.orders.payments.get_mut(&id).expect("an external payment has a row");
    if payment.status != PaymentStatus::Pending {
        return;
    }
    payment.status = PaymentStatus::Declined(refusal);
    payment.index = state.index;
    let order = order_of(payment);
    let account = account_of(payment);
    let amount = payment.amount;
    let (payer, serving) = (payment.msisdn, payment.serving);
    payment_calls::uncount_payment(state, id, amount);
    by_phone_steps::payment_failed(state, id, refusal);
    upp::notify::notify_upp(state, id);
    if here {
        payment_calls::decrement_open_orders(state, account);
        orders::progress::change_order(state, order, |state, order: &mut Order| {
            orders::progress::end_wait(state, order);
            orders::progress::order_event(state, order, OrderEvent::Declined(refusal));
        });
    } else if let Some(msisdn) = payer {
        let (order, account) = ((serving != state.province).then_some(order), AccountSelector::Id(account));
        let declined =
            Declined { msisdn, order, serving, location: None, account, amount, checked: Checked::Elsewhere };
        rejections::payment_declined(state, &declined, refusal);
    }
}
