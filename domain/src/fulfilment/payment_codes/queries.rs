//! Queries for payment codes.

use crate::fulfilment::payment_codes::{IssuedCode, PaymentCode};
use crate::state::State;

impl State {
    /// Returns the record of a code, unless it has been pruned.
    #[must_use]
    pub fn payment_code(&self, code: PaymentCode) -> Option<&IssuedCode> {
        self.payment_codes.rows.get(&code)
    }

    /// Returns all retained codes.
    pub fn payment_codes(&self) -> impl Iterator<Item = &IssuedCode> {
        self.payment_codes.rows.iter().map(|(_, row)| row)
    }
}
