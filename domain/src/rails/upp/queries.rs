//! Queries for UPP orders.

use crate::base::ids::{PaymentId, UppNumber};
use crate::rails::upp::{UppOrder, UppView};
use crate::state::State;

impl State {
    /// Returns the UPP order with this number.
    #[must_use]
    pub fn upp_order(&self, number: UppNumber) -> Option<&UppOrder> {
        self.rails.upp.rows.get(&number)
    }

    /// Returns the UPP orders in memory, by number.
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
