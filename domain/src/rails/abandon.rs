//! Reversal of unanswered calls and of payments on external rails.

use mpss_mutants::mutant;

use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounts::movement::{self, OpenOrders};
use crate::base::ids::{AnyId, CallId, PaymentId, ReversalId};
use crate::base::refusal::Refusal;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::orders::by_phone_steps;
use crate::orders::payment::PaymentStatus;
use crate::rails;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::payment_calls::{self, account_of, order_of};
use crate::rails::subjects::{self, CallOutcome};
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Gives up an authorization. If it may have reached the provider, adds a reversal call, which is resent until it is
/// acknowledged.
pub(crate) fn supersede(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    assert!(call.step.is_authorization(), "only an authorization can be superseded");
    if matches!(call.phase, Phase::Queued | Phase::Ready) {
        rails::calls::finish_call(state, id, Phase::NotDone, "");
        subjects::on_call_final(state, id, CallOutcome::Abandoned);
        return;
    }
    let subject = call.subject;
    rails::calls::finish_call(state, id, Phase::Superseded, "");
    mutant!(UnknownNotReversed, return subjects::on_call_final(state, id, CallOutcome::Abandoned));
    mutant!(CollectionRetriedUnreversed if matches!(subject, Subject::Collection(_)), return mutant_fail(state, id));
    add_undo(state, id);
    subjects::on_call_final(state, id, CallOutcome::Abandoned);
}

/// Adds the call that reverses the final authorization `id`.
pub(super) fn add_undo(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    let &Call { rail, subject, amount, .. } = call;
    let original = Some(call.as_original());
    rails::calls::add_call(state, Permit::COMPENSATION, rail, CallStep::Undo, subject, amount, original);
}

/// Reverses a pending, held or captured payment on an external rail.
pub(crate) fn reverse_external(state: &mut State, id: PaymentId, reversal: ReversalId, open_orders: OpenOrders) {
    let row = state.rails.payments.get(&id).expect("the caller has found it").clone();
    let payment = state.orders.payments.get_mut(&id).expect("an external payment has a row");
    let before = payment.status;
    let order = order_of(payment);
    let account = account_of(payment);
    let amount = payment.amount;
    let is_paused = before == PaymentStatus::Reserved && row.rail.profile().holds;
    payment.reversal = Some(reversal);
    payment.status = match before {
        PaymentStatus::Pending => PaymentStatus::Reversed,
        PaymentStatus::Reserved if is_paused => PaymentStatus::Released,
        PaymentStatus::Reserved | PaymentStatus::Captured => PaymentStatus::Reversing,
        other => panic!("only a pending, held or captured payment can be reversed: {other:?}"),
    };
    if open_orders == OpenOrders::OneLess {
        payment_calls::decrement_open_orders(state, account);
    }
    payment_calls::uncount_payment(state, id, amount);
    let reason = PostingReason::Reversal(order);
    if before != PaymentStatus::Pending {
        let change = if before == PaymentStatus::Reserved {
            PayableChange::Released
        } else {
            PayableChange::Reversed(AnyId::of(reversal))
        };
        accounting::payment_moved(state, id, row.against, change, amount);
    }
    match before {
        PaymentStatus::Pending => {
            by_phone_steps::payment_failed(state, id, Refusal::Unresolved);
            let authorization = state.calls_of(id).find(|call| call.step.is_authorization() && !call.phase.is_final());
            if let Some(call) = authorization.map(|call| call.id) {
                supersede(state, call);
            }
        }
        _ if is_paused => {
            payment_calls::post_with_statement(
                state,
                Permit::COMPENSATION,
                account,
                reason,
                (row.against, LedgerAccount::RailHeld(row.rail)),
                amount,
                amount,
            );
            let hold = payment_calls::call_of(state, id, CallStep::Hold).map(Call::as_original);
            rails::calls::add_call(
                state,
                Permit::COMPENSATION,
                row.rail,
                CallStep::Release,
                Subject::Payment(id),
                amount,
                hold,
            );
            payment_calls::notify_payer(state, id, |kind| SmsContent::HoldReleased { order, amount, kind });
        }
        _ => {
            movement::post(
                state,
                Permit::COMPENSATION,
                reason,
                row.against,
                LedgerAccount::RailReturning(row.rail),
                amount,
            );
            let step = if row.rail.profile().voids { CallStep::Void } else { CallStep::Refund };
            let original_debit = payment_calls::debit_call(state, id).map(Call::as_original);
            rails::calls::add_call(
                state,
                Permit::COMPENSATION,
                row.rail,
                step,
                Subject::Payment(id),
                amount,
                original_debit,
            );
        }
    }
}

fn mutant_fail(state: &mut State, id: CallId) {
    subjects::on_call_final(state, id, CallOutcome::Failed);
}
