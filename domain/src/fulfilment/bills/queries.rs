//! Queries and checks for bills, and the hold that an order has on its bill.

use mpss_mutants::{Mutant, is_planted};

use crate::base::ids::{BillNumber, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::bills::Bill;
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::products::{Application, Terms};
use crate::state::State;

impl State {
    /// Returns the bill that an order pays, if any.
    #[must_use]
    pub fn bill_of(&self, order: OrderId) -> Option<Bill> {
        self.bills.of_order.get(&order).copied()
    }

    /// Returns the status of the order that is paying or has paid an SP's bill.
    #[must_use]
    pub fn bill_status(&self, sp: SpId, number: BillNumber) -> Option<OrderStatus> {
        Some(self.order(self.bill_payer(sp, number)?)?.status)
    }

    /// Returns the order that is paying or has paid an SP's bill, unless it was evicted ([`crate::cold::NaturalKey`]).
    #[must_use]
    pub fn bill_payer(&self, sp: SpId, number: BillNumber) -> Option<OrderId> {
        self.bills.held.get(&(sp, number)).copied()
    }
}

/// Checks that a bill is given exactly if the product is for bill payment, and that no other order holds the bill.
///
/// # Errors
/// In this order: [`Refusal::BillNeeded`], [`Refusal::NotForBills`], [`Refusal::BillBeingPaid`], [`Refusal::BillPaid`].
pub(crate) fn check_bill(state: &State, terms: &Terms, bill: Option<&Bill>) -> Result<(), Refusal> {
    let is_for_bills = terms.application == Application::BillPayment;
    match bill {
        None if is_for_bills => Err(Refusal::BillNeeded),
        None => Ok(()),
        Some(_) if !is_for_bills => Err(Refusal::NotForBills),
        Some(_) if is_planted(Mutant::BillPaidTwice) => Ok(()),
        Some(bill) => match state.bill_status(terms.sp, bill.number) {
            None => Ok(()),
            Some(OrderStatus::Delivered) => Err(Refusal::BillPaid),
            Some(_) => Err(Refusal::BillBeingPaid),
        },
    }
}

/// Assigns the bill to the order.
pub(crate) fn hold_bill(state: &mut State, order: &Order, bill: Bill) {
    state.entry.digest.feed(&(order.id, &bill));
    state.bills.of_order.insert(order.id, bill);
    state.bills.held.insert((order.sp, bill.number), order.id);
}

/// Releases an order's bill when the order is declined, reversed or fully refunded.
pub(crate) fn update_bill(state: &mut State, order: &Order, event: OrderEvent) {
    let is_void = match event {
        OrderEvent::Declined(_) | OrderEvent::Reversed => true,
        OrderEvent::Refunded(..) => order.status == OrderStatus::Refunded,
        _ => false,
    };
    let Some(bill) = state.bill_of(order.id).filter(|_| is_void) else { return };
    state.entry.digest.feed(&(order.id, bill.number));
    release_bill(state, order, bill);
}

fn release_bill(state: &mut State, order: &Order, bill: Bill) {
    let key = (order.sp, bill.number);
    if state.bills.held.get(&key) == Some(&order.id) {
        state.bills.held.remove(&key);
    }
}

/// Checks that a refund of a bill payment is for the full amount.
///
/// # Errors
/// [`Refusal::WholeUnitsOnly`].
pub(crate) fn check_bill_to_refund(state: &State, order: &Order, amount: Money) -> Result<(), Refusal> {
    let whole = amount == order.amount || state.bill_of(order.id).is_none();
    if whole { Ok(()) } else { Err(Refusal::WholeUnitsOnly) }
}
