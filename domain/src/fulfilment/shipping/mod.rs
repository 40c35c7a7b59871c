//! Shopping (购物): products that are shipped to a recipient. Shipment and receipt are tracked separately from the
//! order's status (source §4.4).
//!
//! ```text
//!  ordered, with a recipient ─▶ delivered: the SP has accepted ─▶ shipped ─▶ received
//!       │ declined, reversed          │ reversed                     │ unconfirmed for 15 days
//!       └──────────▶ the recipient is erased ◀───────────────────────┘
//! ```
//!
//! An order can be reversed until it is shipped; after that it can only be refunded. The buyer confirms receipt, or
//! receipt is assumed after [`RECEIPT_MS`]. The recipient is personal data: it is stored encrypted, and
//! erased on receipt or when the order is void.

pub(crate) mod check;
pub(crate) mod order_hooks;
pub(crate) mod queries;
pub(crate) mod steps;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::encrypted::EncryptedRecipient;
use crate::base::ids::{OrderId, TrackingNumber};
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Time after shipping at which receipt is assumed, in ms.
pub const RECEIPT_MS: u64 = 15 * 86_400_000;

/// Maximum length of a recipient's or carrier's name, in characters.
pub const NAME_CHARS_MAX: usize = 64;

/// Maximum length of an address, in characters.
pub const ADDRESS_CHARS_MAX: usize = 200;

/// Maximum length of a recipient's phone number, in characters.
pub const PHONE_CHARS_MAX: usize = 20;

/// Recipient and delivery address of a shipment, in plaintext. Never part of a command or the state.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    /// The recipient's name.
    pub name: String,
    /// A telephone number the carrier can call.
    pub phone: String,
    /// Delivery address.
    pub address: String,
}

impl fmt::Debug for Recipient {
    /// Omits all fields, because debug output may be logged.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Recipient(******)")
    }
}

/// Carrier and time of a shipment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dispatch {
    /// The carrier's name.
    pub carrier: String,
    /// Tracking number; issued by the carrier.
    pub tracking: TrackingNumber,
    /// Log time at which the SP reported it.
    pub at: LogTime,
}

/// Shipment of one order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shipment {
    /// The recipient; `None` once erased.
    pub to: Option<EncryptedRecipient>,
    /// Carrier and time; `None` before it was shipped.
    pub sent: Option<Dispatch>,
    /// Log time of the receipt; `None` until then.
    pub received_at: Option<LogTime>,
}

impl Shipment {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match (&self.sent, self.received_at) {
            (_, Some(_)) => "received",
            (Some(_), None) => "shipped",
            (None, None) => "not_shipped",
        }
    }
}

/// Shipments by order.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Shipping {
    pub(crate) rows: Table<OrderId, Shipment, 32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipient_is_redacted_in_debug() {
        let to = Recipient { name: "王芳".into(), phone: "02088886666".into(), address: "五山路381号".into() };
        assert_eq!(format!("{to:?}"), "Recipient(******)");
    }
}
