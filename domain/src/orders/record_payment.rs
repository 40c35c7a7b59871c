//! Payment results of the home province for orders taken here (product §5, 6.3.3 steps 3 to 5).

use crate::accounting::events as accounting;
use crate::base::ids::{EffectId, OrderId};
use crate::base::refusal::Refusal;
use crate::orders;
use crate::orders::{OrderEvent, OrderStatus, ReversalReason, reversal};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// The home province's answer to a payment request. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayment {
    /// The order that was to be paid.
    pub order: OrderId,
    /// Debited, or the refusal.
    pub result: Result<(), Refusal>,
}

/// See [`RecordPayment`].
pub(crate) fn record(state: &mut State, &RecordPayment { order, result }: &RecordPayment) -> Result<Outcome, Refusal> {
    record_payment(state, order, result)
}

/// Records home's answer. Harmless when repeated, and when it comes after the reversal has begun:
/// the debit is then undone at home by that reversal, so nothing is booked here.
///
/// A transient refusal is no answer that home keeps under the payment id: the same payment might
/// still debit when a copy of the request arrives late. So it ends in a reversal, after which
/// it can not, and never in `declined`.
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn record_payment(state: &mut State, id: OrderId, result: Result<(), Refusal>) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    match (order.status, result) {
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Ok(())) => {
            orders::progress::change_order(state, id, orders::paid::book_payment);
        }
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Err(refusal)) if refusal.is_transient() => {
            reversal::begin_reversal(state, id, ReversalReason::PaymentUnknown);
        }
        (OrderStatus::Paying | OrderStatus::AwaitingConfirmation, Err(refusal)) => {
            orders::progress::change_order(state, id, |state, order| {
                orders::progress::end_wait(state, order);
                orders::progress::order_event(state, order, OrderEvent::Declined(refusal));
            });
        }
        (OrderStatus::Reversing | OrderStatus::Reversed, Ok(())) if order.home != state.province => {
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

/// The home province has placed a pre-authorisation hold for an order. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordHold {
    /// The order whose money is held.
    pub order: OrderId,
}

/// The home province holds the money: the order is paid, and the money is taken once it is
/// delivered. Harmless as [`State::record_payment`] is.
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn record_hold(state: &mut State, &RecordHold { order: id }: &RecordHold) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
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

/// The home province has acknowledged a capture. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCapture {
    /// The order whose hold was captured.
    pub order: OrderId,
}

/// The home province has acknowledged a capture, or has nothing more to take. Harmless when
/// repeated.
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
        state.end_effect(effect);
        orders::progress::change_order(state, id, |state, order| accounting::capture_answered(state, order));
    }
    Ok(Outcome::Order(id))
}

/// The reply for an order; a declined one names its refusal.
fn outcome_of(state: &State, id: OrderId) -> Outcome {
    let order = state.order(id).expect("the verb has found the order");
    match order.timeline.last().map(|entry| entry.event) {
        Some(OrderEvent::Declined(refusal)) => Outcome::OrderDeclined(id, refusal),
        _ => Outcome::Order(id),
    }
}
