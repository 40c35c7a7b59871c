//! Sealed secrets (encrypted at rest): sealed at the edge with the vault's key, and only opened there.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! sealed {
    ($($(#[doc = $doc:literal])* $name:ident;)*) => {$(
        $(#[doc = $doc])*
        #[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
        pub struct $name(pub(crate) Vec<u8>);

        impl $name {
            /// Most bytes of one sealed secret.
            pub const BYTES_MAX: usize = 128;

            /// A secret that the edge has sealed.
            #[must_use]
            pub const fn new(sealed: Vec<u8>) -> Self {
                Self(sealed)
            }

            /// The sealed bytes; empty once wiped.
            #[must_use]
            pub fn as_bytes(&self) -> &[u8] {
                &self.0
            }

            #[allow(dead_code, reason = "a payment code is sealed by the node itself")]
            pub(crate) fn is_well_formed(&self) -> bool {
                (1..=Self::BYTES_MAX).contains(&self.0.len())
            }

            /// Wipes the secret: nobody will ask for it any more.
            #[allow(dead_code, reason = "a payment code is never wiped: it goes with the answer it is in")]
            pub(crate) fn wipe(&mut self) {
                self.0 = Vec::new();
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("sealed")
            }
        }
    )*};
}

sealed! {
    /// PIN of a card, sealed; shown to its buyer, or checked with the recharge platform.
    SealedPin;
    /// Bank card number of a binding request, sealed; sent to the bank.
    SealedCardNumber;
    /// Number of the bank account that an SP is paid into, sealed.
    SealedBankAccount;
    /// Digits of a payment code, sealed; shown to the subscriber who asked for it.
    SealedCode;
    /// Shared signing secret of an SP, sealed.
    SealedSpSecret;
}
