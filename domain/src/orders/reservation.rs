//! 预留, reservation: a hold for an SP, which later charges all or part of it (Parlay X `reserveAmount`).
//!
//! ```text
//!  confirmed, reserve ─▶ order `reserved` ─┬─ charge all or part ─▶ paid ─▶ delivery, as for any order
//!                                          └─ release, or no charge for an hour ─▶ reversed: the hold is released
//! ```
//!
//! A partial charge is captured immediately, which releases the rest. A full charge is captured on delivery, like any
//! other hold.

use crate::accounting::events as accounting;
use crate::base::ids::{EffectId, OrderId, PaymentId};
use crate::base::refusal::Refusal;
use crate::compliance::merchants::limits;
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::fulfilment::pin_cards;
use crate::orders;
use crate::orders::{OrderEvent, OrderStatus, ReversalReason, reversal};
use crate::rails::payment_calls;
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

impl State {
    /// Returns `true` if this order requests only a hold, not a debit, from a remote home province.
    #[must_use]
    pub fn is_reservation(&self, id: OrderId) -> bool {
        self.orders.reservations.get(&id).is_some()
    }

    /// Checks that the payer's side allows the charge of a held payment. Runs in the home province.
    ///
    /// # Errors
    /// [`Refusal::PaymentNotFound`]; [`Refusal::AccountClosed`] if the line has ended; [`Refusal::AccountFrozen`];
    /// [`Refusal::TransactionNotAllowed`].
    pub fn check_chargeable(&self, id: PaymentId) -> Result<(), Refusal> {
        let payment = self.payment(id).ok_or(Refusal::PaymentNotFound)?;
        let account = payment.account.ok_or(Refusal::PaymentNotFound)?;
        // The end of a line also ends its loss report.
        if self.former_owner_of(account).is_some() {
            return Err(Refusal::AccountClosed);
        }
        MovementRequest {
            kind: MovementKind::ReservationCharge,
            payer: Party::Account(&self.known_account(account)),
            payee: Party::Other,
            amount: payment.amount,
        }
        .check(self)
        .map(drop)
    }
}

/// Charges all or part of an SP's reservation and releases the rest. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChargeReservation {
    /// The reserved order.
    pub order: OrderId,
    /// Number of units to charge; at least 1.
    pub quantity: u32,
    /// Result of [`State::check_chargeable`] in another home province. `None` if the order is local, or was not
    /// reserved when the request arrived.
    pub home_check: Option<Result<(), Refusal>>,
}

/// Charges `quantity` units of a reservation and releases the rest.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`]; [`Refusal::AlreadyReversed`]; [`Refusal::WrongOrderStatus`];
/// the controls of the charge; [`Refusal::AmountOutOfRange`] for zero units or more than are reserved;
/// [`Refusal::WholeUnitsOnly`] for a partial charge of vault cards.
pub(crate) fn charge_reservation(
    state: &mut State,
    &ChargeReservation { order: id, quantity, home_check }: &ChargeReservation,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    match order.status {
        OrderStatus::Reserved => {}
        OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
        _ => return Err(Refusal::WrongOrderStatus),
    }
    MovementRequest {
        kind: MovementKind::ReservationCharge,
        payer: Party::Other,
        payee: Party::Merchant(order.sp),
        amount: order.amount,
    }
    .check(state)?;
    if order.home == state.province {
        state.check_chargeable(order.payment)?;
    } else {
        home_check.unwrap_or(Err(Refusal::WrongOrderStatus))?;
    }
    if quantity == 0 || quantity > order.quantity {
        return Err(Refusal::AmountOutOfRange);
    }
    let part = quantity < order.quantity;
    if part && pin_cards::reservation::is_from_vault(state, id) {
        return Err(Refusal::WholeUnitsOnly);
    }

    // All checks have passed; nothing below may fail.
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::end_wait(state, order);
        let terms = state.terms_of(order).expect("a product that was sold is retained");
        let (price, deadline_ms) = (terms.price, terms.delivery_deadline_ms);
        order.quantity = quantity;
        let charged = price.checked_mul(quantity).expect("less than was reserved");
        limits::release(state, order, order.amount - charged);
        order.amount = charged;
        orders::progress::order_event(state, order, OrderEvent::Charged(quantity));
        if order.home == state.province {
            if part {
                accounting::note_product_details(state, order);
                payment_calls::capture_held(state, order.payment, order.amount);
            }
            order.booked = true;
            orders::paid::order_paid(state, order, deadline_ms);
        } else {
            state.orders.holds.insert(id, EffectId(0));
            if part {
                orders::paid::request_capture(state, order);
            }
            orders::paid::book_payment(state, order);
        }
    });
    Ok(Outcome::Order(id))
}

/// Releases a reservation that the SP did not charge in time.
pub(crate) fn expire_reservation(state: &mut State, id: OrderId) {
    reversal::begin_reversal(state, id, ReversalReason::ReservationExpired);
}
