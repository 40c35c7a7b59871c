//! The steps that a purchase at a till or a sign takes in addition to those of any other. Runs in the serving province.

use crate::base::ids::{IssuedId, OrderId, TerminalId};
use crate::base::order_reference::OrderReference;
use crate::base::refusal::Refusal;
use crate::compliance::tills::{Expiring, SALE_RETENTION_MS, SaleRecord, Terminal};
use crate::orders::{OrderStatus, Purchase, PurchaseKind};
use crate::products::{Application, Terms};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Returns a sign or, without `is_sign`, a till.
///
/// # Errors
/// [`Refusal::TerminalNotFound`], also for a terminal of the other kind; [`Refusal::TerminalBlocked`].
pub(crate) fn usable(state: &State, id: TerminalId, is_sign: bool) -> Result<&Terminal, Refusal> {
    let row = state.terminal(id).filter(|row| row.terms.kind.is_sign() == is_sign).ok_or(Refusal::TerminalNotFound)?;
    if row.blocked_at.is_some() { Err(Refusal::TerminalBlocked) } else { Ok(row) }
}

/// Checks a purchase at `terminal` of the product with these `terms`.
///
/// # Errors
/// In this order: those of [`usable`]; [`Refusal::SaleReversed`]; [`Refusal::BarcodeLicenceMissing`];
/// [`Refusal::ProductNotFound`] for a product that the terminal does not sell; [`Refusal::NotPayPerUse`].
pub(crate) fn check_sale(
    state: &State,
    terminal: TerminalId,
    purchase: &Purchase,
    terms: &Terms,
) -> Result<(), Refusal> {
    let row = usable(state, terminal, matches!(purchase.kind, PurchaseKind::Sign(_)))?;
    let sale = purchase.reference.as_deref().and_then(|reference| state.till_sale(terminal, *reference));
    if sale == Some(SaleRecord::Cancelled) {
        return Err(Refusal::SaleReversed);
    }
    if !state.compliance.policy.tills.has_barcode_licence {
        return Err(Refusal::BarcodeLicenceMissing);
    }
    let is_listed = [Some(row.terms.product), row.terms.roaming_product].contains(&Some(purchase.product));
    if terms.sp != row.terms.sp || (row.terms.kind.is_sign() && !is_listed) {
        return Err(Refusal::ProductNotFound);
    }
    if terms.application == Application::PayPerUse { Ok(()) } else { Err(Refusal::NotPayPerUse) }
}

/// Records the terminal of a new order. Must precede the payment, which then delivers the order at once.
pub(crate) fn record_sale(state: &mut State, order: OrderId, terminal: TerminalId) {
    let (rows, position) = (&mut state.compliance.tills, !order.bits());
    rows.of_order.insert(order, terminal);
    rows.recent.insert((terminal, position), ());
    rows.expiry.insert((state.now.plus_ms(SALE_RETENTION_MS), Expiring::Recent(terminal, position)), ());
    state.entry.digest.feed(&(order, terminal));
}

/// Ensures that a till's sale with this reference never creates an order.
pub(crate) fn cancel_reference(state: &mut State, terminal: TerminalId, reference: OrderReference) {
    let rows = &mut state.compliance.tills;
    rows.cancelled.insert((terminal, reference), ());
    rows.expiry.insert((state.now.plus_ms(SALE_RETENTION_MS), Expiring::Cancelled(terminal, reference)), ());
    state.entry.digest.feed(&(terminal, reference));
}

/// Moves the payment timeout of a till's new order forward to the time by which the till must have its answer.
pub(crate) fn shorten_wait(state: &mut State, id: OrderId) {
    let due = state.now.plus_ms(state.compliance.policy.tills.answer_within_ms);
    let order = state.orders.by_id.get_mut(&id).expect("just placed");
    if order.status == OrderStatus::Paying && due < order.wait_deadline {
        let kind = TimerKind::PaymentTimeout(id);
        state.timers.remove(&Timer::new(std::mem::replace(&mut order.wait_deadline, due), kind));
        state.timers.insert(Timer::new(due, kind), ());
    }
}
