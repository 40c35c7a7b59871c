//! The steps that a purchase at a till or a sign takes in addition to those of any other. Runs in the serving province.

use crate::base::ids::{IssuedId, OrderId, SaleReference, TerminalId};
use crate::base::refusal::Refusal;
use crate::compliance::tills::{Expiring, SALE_RETENTION_MS, SaleRecord, Terminal, TerminalKind};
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
/// In this order: those of [`usable`]; [`Refusal::SaleReversed`] or [`Refusal::SaleReferenceUsed`];
/// [`Refusal::BarcodeLicenceMissing`];
/// [`Refusal::ProductNotFound`] for a product that the terminal does not sell; [`Refusal::NotPayPerUse`];
/// [`Refusal::AmountOutOfRange`]; [`Refusal::PriceChanged`] at a sign without an open amount;
/// [`Refusal::AmountAbovePrice`].
pub(crate) fn check_sale(
    state: &State,
    terminal: TerminalId,
    purchase: &Purchase,
    terms: &Terms,
) -> Result<(), Refusal> {
    let reference = reference_of(&purchase.kind);
    let row = usable(state, terminal, reference.is_none())?;
    match reference.and_then(|reference| state.till_sale(terminal, reference)) {
        Some(SaleRecord::Cancelled) => return Err(Refusal::SaleReversed),
        Some(SaleRecord::Placed(_)) => return Err(Refusal::SaleReferenceUsed),
        None => {}
    }
    if !state.compliance.policy.tills.has_barcode_licence {
        return Err(Refusal::BarcodeLicenceMissing);
    }
    let is_listed = [Some(row.terms.product), row.terms.roaming_product].contains(&Some(purchase.product));
    if terms.sp != row.terms.sp || (row.terms.kind.is_sign() && !is_listed) {
        return Err(Refusal::ProductNotFound);
    }
    if terms.application != Application::PayPerUse {
        return Err(Refusal::NotPayPerUse);
    }
    let Some(amount) = purchase.kind.open_amount() else { return Ok(()) };
    if purchase.quantity != 1 || !amount.is_positive() {
        return Err(Refusal::AmountOutOfRange);
    }
    if matches!(row.terms.kind, TerminalKind::Sign { has_open_amount: false }) && amount != terms.price {
        return Err(Refusal::PriceChanged);
    }
    if amount > terms.price { Err(Refusal::AmountAbovePrice) } else { Ok(()) }
}

fn reference_of(kind: &PurchaseKind) -> Option<SaleReference> {
    if let PurchaseKind::Till(sale) = kind { Some(sale.reference) } else { None }
}

/// Records the terminal of a new order. Must precede the payment, which then delivers the order at once.
pub(crate) fn record_sale(state: &mut State, order: OrderId, terminal: TerminalId, reference: Option<SaleReference>) {
    let (rows, position) = (&mut state.compliance.tills, !order.bits());
    rows.of_order.insert(order, terminal);
    rows.recent.insert((terminal, position), reference);
    rows.expiry.insert((state.now.plus_ms(SALE_RETENTION_MS), Expiring::Recent(terminal, position)), ());
    state.entry.digest.feed(&(order, terminal));
    if let Some(reference) = reference {
        record_reference(state, terminal, reference, SaleRecord::Placed(order));
    }
}

/// Stores what a new reference of a till stands for.
pub(crate) fn record_reference(state: &mut State, terminal: TerminalId, reference: SaleReference, row: SaleRecord) {
    // The reversal of an unknown reference succeeds, so a reference must last while its order can be refunded.
    let keep_ms = match row {
        SaleRecord::Placed(_) => state.policy.retention_ms.max(SALE_RETENTION_MS),
        SaleRecord::Cancelled => SALE_RETENTION_MS,
    };
    let rows = &mut state.compliance.tills;
    rows.references.insert((terminal, reference), row);
    rows.expiry.insert((state.now.plus_ms(keep_ms), Expiring::Reference(terminal, reference)), ());
    state.entry.digest.feed(&(terminal, reference, row));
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
