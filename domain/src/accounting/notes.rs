//! Accounting data that another province sends with a clearing message or its response.

use serde::{Deserialize, Serialize};

use crate::accounting::cdrs::ProductDetails;
use crate::base::ids::{AwardId, PaymentId, UppNumber};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::orders::ReversalReason;

/// Accounting data attached to an inter-province message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The product details of a payment, for its CDRs (accounting 1.1).
    Product(PaymentId, ProductDetails),
    /// Tax that was withheld from a prize, in fen.
    Tax(AwardId, Money),
    /// The days of the responding province's clearing entries (accounting 2).
    Days(ClearingDays),
    /// The last moment for the capture of the hold that the responding province has placed.
    CaptureBy(LogTime),
}

/// The days under which the responding province wrote its clearing entries; `None` if it has no such entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearingDays {
    /// Day of the payment's `purchase` entry. Every response about a payment repeats it, since the first may be lost.
    pub purchase: Option<BusinessDay>,
    /// Day of the requested reversal, refund, transfer or prize.
    pub event: Option<BusinessDay>,
}

/// Context that is valid only while one command is applied.
#[derive(Debug, Default)]
pub(crate) struct CommandNotes {
    /// Product details of a payment whose order cannot be read from the order table.
    pub(crate) product_details: Option<(PaymentId, ProductDetails)>,
    pub(crate) tax: Option<(AwardId, Money)>,
    pub(crate) days: ClearingDays,
    pub(crate) capture_by: Option<LogTime>,
    /// Reason for a reversal that has just started.
    pub(crate) reason: Option<(PaymentId, ReversalReason)>,
    /// The UPP's number for an order that is not stored yet.
    pub(crate) upp: Option<UppNumber>,
    /// The UPP's number for the reversal or refund that it requested.
    pub(crate) upp_event: Option<UppNumber>,
}
