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
use crate::base::money::Money;
use crate::base::order_reference::OrderReference;
use crate::base::refusal::Refusal;
use crate::compliance::merchants::limits;
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::fulfilment::pin_cards;
use crate::orders;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason, references, reversal};
use crate::products::Terms;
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

    /// Returns `true` if another home province has yet to acknowledge the capture of this order's hold.
    #[must_use]
    pub fn awaits_capture(&self, id: OrderId) -> bool {
        self.orders.holds.get(&id).is_some_and(|effect| *effect != EffectId(0))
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
    /// The part to charge.
    pub part: ReservedPart,
    /// Result of [`State::check_chargeable`] in another home province. `None` if the order is local, or was not
    /// reserved when the request arrived.
    pub home_check: Option<Result<(), Refusal>>,
    /// The SP's reference for the order. Ignored if the order has one.
    pub reference: Option<Box<OrderReference>>,
}

/// The part of a reservation that its SP charges.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReservedPart {
    /// All of it.
    All,
    /// This many units; at least 1.
    Units(u32),
    /// This amount, in fen. Unless the product has an open amount, it is the price of whole units.
    Amount(Money),
}

impl ReservedPart {
    /// Returns the quantity and the amount of this part of `order`, which was sold on `terms`.
    fn of(self, order: &Order, terms: &Terms) -> Result<(u32, Money), Refusal> {
        let unit_fen = order.amount.as_fen() / i64::from(order.quantity);
        let amount = match self {
            Self::All => Some(order.amount),
            Self::Units(units) => Money::fen(unit_fen).checked_mul(units),
            Self::Amount(amount) => Some(amount),
        };
        let amount = amount.filter(|amount| amount.is_positive() && *amount <= order.amount);
        let amount = amount.ok_or(Refusal::AmountOutOfRange)?;
        if terms.has_open_amount {
            return Ok((1, amount));
        }
        if amount.as_fen() % unit_fen != 0 {
            return Err(Refusal::AmountNotOpen);
        }
        Ok((u32::try_from(amount.as_fen() / unit_fen).expect("at most the reserved quantity"), amount))
    }
}

/// Charges a part of a reservation and releases the rest.
///
/// # Errors
/// In this order: [`Refusal::OrderNotFound`]; [`Refusal::AlreadyReversed`]; [`Refusal::WrongOrderStatus`];
/// [`Refusal::AmountOutOfRange`] for nothing or more than is reserved; [`Refusal::AmountNotOpen`]; the controls of the charge;
/// [`Refusal::WholeUnitsOnly`] for a partial charge of vault cards; [`Refusal::ReferenceUsed`].
pub(crate) fn charge_reservation(
    state: &mut State,
    &ChargeReservation { order: id, part, home_check, ref reference }: &ChargeReservation,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    match order.status {
        OrderStatus::Reserved => {}
        OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
        _ => return Err(Refusal::WrongOrderStatus),
    }
    let terms = state.terms_of(order).expect("a product that was sold is retained");
    let deadline_ms = terms.delivery_deadline_ms;
    let (quantity, charged) = part.of(order, terms)?;
    MovementRequest {
        kind: MovementKind::ReservationCharge,
        payer: Party::Other,
        payee: Party::Merchant(order.sp),
        amount: charged,
    }
    .check(state)?;
    if order.home == state.province {
        state.check_chargeable(order.payment)?;
    } else {
        home_check.unwrap_or(Err(Refusal::WrongOrderStatus))?;
    }
    let is_partial = charged < order.amount;
    if is_partial && pin_cards::reservation::is_from_vault(state, id) {
        return Err(Refusal::WholeUnitsOnly);
    }
    let reference = reference.as_deref().copied().filter(|_| state.reference_of(id).is_none());
    if let Some(other) = reference.and_then(|reference| state.order_by_reference(order.sp, reference)) {
        return Err(Refusal::ReferenceUsed(Some(other.id)));
    }

    // All checks have passed; nothing below may fail.
    orders::progress::change_order(state, id, |state, order| {
        if let Some(reference) = reference {
            references::record(state, order, reference);
        }
        let rest = order.amount - charged;
        orders::progress::end_wait(state, order);
        order.quantity = quantity;
        limits::release(state, order, rest);
        order.amount = charged;
        orders::progress::order_event(state, order, OrderEvent::Charged(charged));
        if order.home == state.province {
            if is_partial {
                accounting::note_product_details(state, order);
                payment_calls::capture_held(state, order.payment, order.amount);
            }
            order.booked = true;
            orders::paid::order_paid(state, order, deadline_ms);
        } else {
            state.orders.holds.insert(id, EffectId(0));
            if is_partial {
                orders::paid::request_capture(state, order, rest);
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
