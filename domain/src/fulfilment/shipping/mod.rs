//! 购物, shopping: goods that are shipped to a recipient. Shipped and received are states of their own
//! (product §3).
//!
//! ```text
//!  ordered, with a recipient ─▶ delivered: the SP has accepted ─▶ shipped ─▶ received
//!       │ declined, reversed          │ reversed                     │ nobody says so for 15 days
//!       └──────────▶ the recipient is forgotten ◀────────────────────┘
//! ```
//!
//! An order is undone until its goods are on their way; from then on money goes back by a refund. Whoever
//! received says so, or it is taken for received after [`RECEIPT_MS`]. The recipient is personal: it is kept
//! where the order is, until the goods are there or will never be.

pub(crate) mod check;
pub(crate) mod follow;
pub(crate) mod queries;
pub(crate) mod steps;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::{OrderId, TrackingNumber};
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Goods on their way are taken for received after this many milliseconds.
pub const RECEIPT_MS: u64 = 15 * 86_400_000;

/// Most letters of a recipient's name, and of a carrier's.
pub const NAME_CHARS_MAX: usize = 64;

/// Most letters of an address.
pub const ADDRESS_CHARS_MAX: usize = 200;

/// Most letters of a recipient's telephone number.
pub const PHONE_CHARS_MAX: usize = 20;

/// Recipient and delivery address of a shipment.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    /// The recipient's name.
    pub name: String,
    /// A telephone number the carrier can call.
    pub phone: String,
    /// Delivery address.
    pub address: String,
}

impl Recipient {
    /// True when name, telephone number and address are there and not too long.
    #[must_use]
    pub fn is_well_formed(&self) -> bool {
        let within = |text: &str, most| (1..=most).contains(&text.chars().count());
        within(&self.name, NAME_CHARS_MAX)
            && within(&self.phone, PHONE_CHARS_MAX)
            && within(&self.address, ADDRESS_CHARS_MAX)
    }
}

impl fmt::Debug for Recipient {
    /// Without a word of it: debug output ends in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Recipient(******)")
    }
}

/// Carrier and time of a shipment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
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
    /// The recipient; `None` once it is forgotten.
    pub to: Option<Recipient>,
    /// Carrier and time; `None` before it was shipped.
    pub sent: Option<Sent>,
    /// Log time of the receipt; `None` before.
    pub received_at: Option<LogTime>,
}

impl Shipment {
    /// Its name in the API.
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
    fn a_recipient_is_whole_and_never_printed() {
        let to = |name: &str, phone: &str, address: &str| Recipient {
            name: name.into(),
            phone: phone.into(),
            address: address.into(),
        };
        let right = to("王芳", "02088886666", "广州市天河区五山路381号");
        assert!(right.is_well_formed());
        assert!(!format!("{right:?}").contains('王'), "{right:?}");
        let long = "长".repeat(ADDRESS_CHARS_MAX + 1);
        for wrong in [to("", "1", "x"), to("x", "", "x"), to("x", "1", ""), to("x", "1", &long)] {
            assert!(!wrong.is_well_formed());
        }
    }
}
