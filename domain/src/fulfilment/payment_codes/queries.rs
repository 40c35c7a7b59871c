//! Reads payment codes.

use crate::fulfilment::payment_codes::{IssuedCode, PaymentCode};
use crate::state::State;

impl State {
    /// A code, as long as it is remembered.
    #[must_use]
    pub fn payment_code(&self, code: PaymentCode) -> Option<&IssuedCode> {
        self.payment_codes.rows.get(&code)
    }

    /// All codes that are remembered.
    pub fn payment_codes(&self) -> impl Iterator<Item = &IssuedCode> {
        self.payment_codes.rows.iter().map(|(_, row)| row)
    }
}
