//! Secrets that are encrypted at rest with the vault key. Nodes encrypt and decrypt them outside the state machine.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! encrypted {
    ($($(#[doc = $doc:literal])* $name:ident, $bytes_max:literal;)*) => {$(
        $(#[doc = $doc])*
        #[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
        pub struct $name(pub(crate) Vec<u8>);

        impl $name {
            /// Maximum length of the ciphertext, in bytes.
            pub const BYTES_MAX: usize = $bytes_max;

            /// Wraps a ciphertext.
            #[must_use]
            pub const fn new(ciphertext: Vec<u8>) -> Self {
                Self(ciphertext)
            }

            /// Returns the ciphertext; empty after it was erased.
            #[must_use]
            pub fn as_bytes(&self) -> &[u8] {
                &self.0
            }

            #[allow(dead_code, reason = "the node encrypts payment codes itself")]
            pub(crate) fn is_well_formed(&self) -> bool {
                (1..=Self::BYTES_MAX).contains(&self.0.len())
            }

            /// Erases a secret that is no longer needed.
            #[allow(dead_code, reason = "a payment code is pruned with its stored reply")]
            pub(crate) fn wipe(&mut self) {
                self.0 = Vec::new();
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("encrypted")
            }
        }
    )*};
}

encrypted! {
    /// Encrypted PIN of a card; revealed to its buyer, or verified with the recharge platform.
    EncryptedPin, 128;
    /// Encrypted bank card number of a binding request; sent to the bank.
    EncryptedCardNumber, 128;
    /// Encrypted number of the bank account that an SP is paid into.
    EncryptedBankAccount, 128;
    /// Encrypted digits of a payment code; shown to the subscriber who requested it.
    EncryptedCode, 128;
    /// Encrypted shared signing secret of an SP.
    EncryptedSpSecret, 128;
    /// Encrypted name, phone number and address of a shipment's recipient; sent to the SP.
    EncryptedRecipient, 2_048;
    /// Encrypted name and ID number of a person; shown masked.
    EncryptedIdentity, 512;
}
