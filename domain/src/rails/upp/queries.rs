//! Reads orders of the UPP.

use crate::base::ids::{PaymentId, UppNumber};
use crate::orders::payment::Payment;
use crate::rails::upp::{UppOrder, UppView, check as rows};
use crate::state::State;

impl State {
    /// An order of the UPP.
    #[must_use]
    pub fn upp_order(&self, number: UppNumber) -> Option<&UppOrder> {
        self.rails.upp.rows.get(&number)
    }

    /// All orders of the UPP that are kept, by number.
    pub fn upp_orders(&self) -> impl Iterator<Item = &UppOrder> {
        self.rails.upp.rows.iter().map(|(_, row)| row)
    }

    /// An order of the UPP as it is now.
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

/// True when a payment is for an order of the UPP, and so for none that is kept here.
pub(crate) fn is_for_upp(state: &State, payment: PaymentId) -> bool {
    state.rails.upp.numbers.get(&payment).is_some()
}

/// Its payment is forgotten, and with it the order of the UPP, when it is for one.
pub(crate) fn forget_upp(state: &mut State, payment: &Payment) {
    let upp = &mut state.rails.upp;
    if let Some(number) = upp.numbers.remove(&payment.id) {
        upp.rows.remove(&number);
        upp.forgotten += rows::owed_for(payment);
    }
}
