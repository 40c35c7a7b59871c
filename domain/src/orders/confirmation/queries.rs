//! Reads confirmations.

use crate::base::ids::{IssuedId, Msisdn, PaymentId};
use crate::orders::confirmation::Confirmation;
use crate::state::State;

impl State {
    /// The confirmation that is open for a payment.
    #[must_use]
    pub fn confirmation(&self, payment: PaymentId) -> Option<&Confirmation> {
        self.orders.confirmations.rows.get(&payment)
    }

    /// All open confirmations.
    pub fn confirmations(&self) -> impl Iterator<Item = &Confirmation> {
        self.orders.confirmations.rows.iter().map(|(_, row)| row)
    }

    /// Open confirmations of one subscriber, oldest first.
    pub fn confirmations_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &Confirmation> {
        let first = (msisdn, PaymentId::from_bits(0));
        let of = self.orders.confirmations.of.iter_from(first).map(|(key, ())| *key);
        of.take_while(move |(whose, _)| *whose == msisdn).filter_map(|(_, payment)| self.confirmation(payment))
    }
}
