//! Records the home province's payment results for orders served by this province (source §6.3.3
//! steps 3 to 5).

use crate::accounting::events as accounting;
use crate::base::ids::{EffectId, OrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::orders;
use crate::orders::{OrderEvent, OrderStatus, ReversalReason, reversal};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Records the home province's response to a payment request. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayment {
    /// The order that was to be paid.
    pub order: OrderId,
    /// `Ok` if debited, otherwise the refusal. [`Refusal::SmsCodeNeeded`] decides nothing: the home province awaits a
    /// step-up code.
    pub result: Result<(), Refusal>,
}

/// Applies a [`RecordPayment`] command through [`record_payment`].
pub(crate) fn record(state: &mut State, &RecordPayment { order, result }: &RecordPayment) -> Result<Outcome, Refusal> {
    record_payment(state, order, result)
}

/// Records the home province's response. Idempotent. If a reversal has already begun, nothing is posted, because the
/// reversal undoes the debit in the home province.
///
/// The home province does not store a transient refusal under the payment id, so a late duplicate of the request could
/// still debit. A transient refusal therefore reverses the order, which prevents that, instead of declining it.
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn record_payment(state: &mut State, id: OrderId, result: Result<(), Refusal>) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    match (order.status, result) {
        // The debit of a local order decides it. No other province can report that.
        _ if order.home == state.province => {}
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Ok(())) => {
            orders::progress::change_order(state, id, orders::paid::book_payment);
        }
        (OrderStatus::Paying, Err(Refusal::SmsCodeNeeded)) => {
            orders::progress::change_order(state, id, |state, order| {
                orders::progress::end_wait(state, order);
                orders::progress::await_remote_confirmation(state, order);
            });
        }
        (_, Err(Refusal::SmsCodeNeeded)) => {}
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Err(refusal)) if refusal.is_transient() => {
            reversal::begin_reversal(state, id, ReversalReason::PaymentUnknown);
        }
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Err(refusal)) => {
            orders::progress::change_order(state, id, |state, order| {
                orders::progress::end_wait(state, order);
                orders::progress::order_event(state, order, OrderEvent::Declined(refusal));
            });
        }
        (OrderStatus::Reversing | OrderStatus::Reversed, Ok(())) => {
            let known = |event: &OrderEvent| matches!(event, OrderEvent::Paid | OrderEvent::LatePayment);
            if !order.timeline.iter().any(|entry| known(&entry.event)) {
                orders::progress::change_order(state, id, |state, order| {
                    orders::progress::order_event(state, order, OrderEvent::LatePayment)
                });
            }
        }
        _ => {}
    }
    Ok(outcome_of(state, id))
}

/// Records that the home province placed a pre-authorisation hold for an order. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordHold {
    /// The order whose money is held.
    pub order: OrderId,
}

/// Records a hold. A reservation becomes reserved; any other order counts as paid and is captured on delivery.
/// Idempotent, like [`record_payment`].
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn record_hold(state: &mut State, &RecordHold { order: id }: &RecordHold) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    if order.home == state.province {
        return Ok(outcome_of(state, id));
    }
    if order.status == OrderStatus::AwaitingConfirmation && state.is_reservation(id) {
        orders::progress::change_order(state, id, |state, order| {
            orders::progress::end_wait(state, order);
            orders::paid::order_reserved(state, order);
        });
        return Ok(Outcome::Order(id));
    }
    if matches!(order.status, OrderStatus::Paying | OrderStatus::AwaitingConfirmation) {
        state.orders.holds.insert(id, EffectId(0));
    }
    record_payment(state, id, Ok(()))
}

/// Records that the home province acknowledged a capture. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCapture {
    /// The order whose hold was captured.
    pub order: OrderId,
}

/// Records that the home province captured the hold or has nothing left to capture. Idempotent.
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn record_capture(
    state: &mut State,
    &RecordCapture { order: id }: &RecordCapture,
) -> Result<Outcome, Refusal> {
    state.order(id).ok_or(Refusal::OrderNotFound)?;
    if let Some(effect) = state.orders.holds.get(&id).copied().filter(|effect| *effect != EffectId(0)) {
        state.orders.holds.remove(&id);
        let rest = match state.effect(effect).map(|row| &row.effect) {
            Some(&Effect::CapturePayment { rest, .. }) => rest,
            _ => Money::ZERO,
        };
        state.remove_effect(effect);
        orders::progress::change_order(state, id, |state, order| accounting::on_capture_response(state, order, rest));
    }
    Ok(Outcome::Order(id))
}

/// Returns the outcome for an order, with the refusal if it was declined.
fn outcome_of(state: &State, id: OrderId) -> Outcome {
    let order = state.order(id).expect("the rule has looked up the order");
    match order.timeline.last().map(|entry| entry.event) {
        Some(OrderEvent::Declined(refusal)) => Outcome::OrderDeclined(id, refusal),
        _ => Outcome::Order(id),
    }
}
