//! Accounting data that another province sends with a clearing message or its response.

use serde::{Deserialize, Serialize};

use crate::accounting::cdrs::Goods;
use crate::base::ids::{AwardId, PaymentId, UppNumber};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::orders::ReversalReason;

/// What another province has said beside a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// What a payment buys, for its charging records (accounting 1.1).
    Goods(PaymentId, Goods),
    /// Tax that was withheld from a prize, in fen.
    Tax(AwardId, Money),
    /// The days of the asked province's lines (accounting 2).
    Days(ClearingDays),
}

/// The days under which the asked province has written its lines; `None` where it has no such line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearingDays {
    /// Of the payment's `purchase` line. Every answer about a payment names it, since the answer that would have may be lost.
    pub purchase: Option<BusinessDay>,
    /// Of the reversal, refund, transfer or prize that was asked for.
    pub event: Option<BusinessDay>,
}

/// Known while one command is applied, and no longer.
#[derive(Debug, Default)]
pub(crate) struct CommandNotes {
    /// Of a payment whose order is not in its table as it stands.
    pub(crate) goods: Option<(PaymentId, Goods)>,
    pub(crate) tax: Option<(AwardId, Money)>,
    pub(crate) days: ClearingDays,
    /// Of a reversal that has just begun.
    pub(crate) reason: Option<(PaymentId, ReversalReason)>,
    /// The UPP's number of an order that is not kept yet.
    pub(crate) upp: Option<UppNumber>,
    /// The UPP's number of the reversal or refund that it asks for.
    pub(crate) upp_event: Option<UppNumber>,
}
