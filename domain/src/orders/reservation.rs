//! 预留, reservation: a hold for an SP, which later charges all or a part of it (Parlay X `reserveAmount`).
//!
//! ```text
//!  confirmed, reserve ─▶ order `reserved` ─┬─ charge, all or a part ─▶ paid ─▶ delivery, as any order
//!                                          └─ release, or an hour without a word ─▶ reversed: what was set aside is free
//! ```
//!
//! Of a part that is charged the rest is free at once. All of it is taken when the order is delivered, as by any
//! account that holds first.

use crate::accounting::events as accounting;
use crate::base::ids::{EffectId, OrderId};
use crate::base::refusal::Refusal;
use crate::fulfilment::pin_cards;
use crate::orders;
use crate::orders::{OrderEvent, OrderStatus, ReversalReason, reversal};
use crate::rails::payment_calls;
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

impl State {
    /// True when the home province, another one, is asked to hold the money of this order instead of capturing it.
    #[must_use]
    pub fn is_reservation(&self, id: OrderId) -> bool {
        self.orders.reservations.get(&id).is_some()
    }
}

/// An SP charges a part of its reservation; the rest is released. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChargeReservation {
    /// The reserved order.
    pub order: OrderId,
    /// Number of pieces to charge; at least 1.
    pub quantity: u32,
}

/// Charges pieces of a reservation; the others are released.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`]; [`Refusal::AlreadyReversed`]; [`Refusal::WrongOrderStatus`];
/// [`Refusal::SpSuspended`]; [`Refusal::AmountOutOfRange`] for none, or more than are reserved;
/// [`Refusal::WholePiecesOnly`] for a part of what is sold from the vault.
pub(crate) fn charge_reservation(
    state: &mut State,
    &ChargeReservation { order: id, quantity }: &ChargeReservation,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    match order.status {
        OrderStatus::Reserved => {}
        OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
        _ => return Err(Refusal::WrongOrderStatus),
    }
    if state.sp(order.sp).is_none_or(|sp| sp.suspended) {
        return Err(Refusal::SpSuspended);
    }
    if quantity == 0 || quantity > order.quantity {
        return Err(Refusal::AmountOutOfRange);
    }
    let part = quantity < order.quantity;
    if part && pin_cards::reservation::is_from_vault(state, id) {
        return Err(Refusal::WholePiecesOnly);
    }

    // From here it must succeed.
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::end_wait(state, order);
        let terms = state.terms_of(order).expect("a product that was sold is kept");
        let (price, deadline_ms) = (terms.price, terms.delivery_deadline_ms);
        order.quantity = quantity;
        order.amount = price.checked_mul(quantity).expect("less than was reserved");
        orders::progress::order_event(state, order, OrderEvent::Charged(quantity));
        if order.home == state.province {
            if part {
                accounting::note_goods(state, order);
                payment_calls::capture_held(state, order.payment, order.amount);
            }
            order.booked = true;
            orders::paid::order_paid(state, order, deadline_ms);
        } else {
            state.orders.holds.insert(id, EffectId(0));
            if part {
                orders::paid::have_captured(state, order);
            }
            orders::paid::book_payment(state, order);
        }
    });
    Ok(Outcome::Order(id))
}

/// The SP did not charge the reservation in time: releases it.
pub(crate) fn reservation_lapses(state: &mut State, id: OrderId) {
    reversal::begin_reversal(state, id, ReversalReason::ReservationLapsed);
}
