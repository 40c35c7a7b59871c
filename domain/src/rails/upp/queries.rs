//! Queries for UPP orders.

use crate::base::ids::{PaymentId, UppNumber};
use crate::orders::payment::Payment;
use crate::rails::upp::{UppOrder, UppView, check as rows};
use crate::state::State;

impl State {
    /// Returns the UPP order with this number.
    #[must_use]
    pub fn upp_order(&self, number: UppNumber) -> Option<&UppOrder> {
        self.rails.upp.rows.get(&number)
    }

    /// Returns all retained UPP orders, by number.
    pub fn upp_orders(&self) -> impl Iterator<Item = &UppOrder> {
        self.rails.upp.rows.iter().map(|(_, row)| row)
    }

    /// Returns a UPP order with the current status of its payment.
    #[must_use]
    pub fn upp_view(&self, number: UppNumber) -> Option<UppView> {
        let row = self.upp_order(number)?;
        let payment = self.payment(row.payment)?;
        Some(UppView {
            number,
            payment: row.payment,
            order: payment.order,
            msisdn: row.msisdn,
            amount: payment.amount,
            refunded: payment.refunded,
            status: payment.status,
            reversal: row.reversal,
            confirmed_at: row.confirmed_at,
        })
    }
}

/// Returns `true` if the payment belongs to a UPP order, and therefore has no local order.
pub(crate) fn is_for_upp(state: &State, payment: PaymentId) -> bool {
    state.rails.upp.numbers.get(&payment).is_some()
}

/// Removes the UPP order of a payment that is being pruned, if there is one.
pub(crate) fn prune_upp(state: &mut State, payment: &Payment) {
    let upp = &mut state.rails.upp;
    if let Some(number) = upp.numbers.remove(&payment.id) {
        upp.rows.remove(&number);
        upp.pruned += rows::owed_for(payment);
    }
}
