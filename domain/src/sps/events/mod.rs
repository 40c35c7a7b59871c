//! Event stream of an SP, numbered for each SP from 1 on without a gap (product §6 "SP direct").
//!
//! ```text
//!  an order or award moves on ─▶ the SP's next number ─▶ journal (kept on the read side of every replica)
//!                                        └─ delivery and cancel notices carry the same number
//! ```
//!
//! The number is given by the state machine, with what happened and in its order: an SP that was away for a day reads
//! on from the last number it knows, from whichever node, and misses nothing. What is told to the SP at once
//! (`effect.rs`) is the same sequence, as far as it is told. The state keeps the last number of each SP, and the
//! number that each open notice is about; the rest is the journal's.

pub(crate) mod check;
pub(crate) mod notify;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AwardId, EffectId, OrderId, SettlementId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::fulfilment::lottery::awards::AwardStatus;
use crate::orders::{Order, OrderEvent, OrderStatus};

/// An event that concerns an SP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpEvent {
    /// An order of its products moved on. [`OrderEvent::DeliveryAsked`] asks it to deliver.
    Order {
        /// The order that moved on.
        order: OrderId,
        /// The event.
        event: OrderEvent,
        /// The order's status before it.
        before: OrderStatus,
    },
    /// An award that it gives moved on.
    Award {
        /// The award that moved on.
        award: AwardId,
        /// The order of the bet.
        order: OrderId,
        /// The award's status after it.
        status: AwardStatus,
    },
    /// The bank has returned its payout; it is paid again once its account is changed.
    PayoutReturned {
        /// The settlement.
        settlement: SettlementId,
        /// In fen.
        amount: Money,
    },
}

/// Event numbers of all SPs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SpEvents {
    /// The last number of each SP that has any.
    pub(crate) last: Table<SpId, u64, 64>,
    /// Event number of each open notice to an SP.
    pub(crate) notices: Table<EffectId, u64, 64>,
}

/// What an SP has to know of its orders: from the moment it has to deliver them, and of those from our own stock
/// when they were delivered.
pub(crate) fn concerns_sp(order: &Order, event: &OrderEvent, from_vault: bool) -> bool {
    use OrderEvent as E;
    match event {
        // Whether the SP is asked at all is seen where it is asked.
        E::DeliveryAsked => false,
        E::Delivered | E::Refunded(..) | E::RefundDeclined(..) => true,
        E::CardsShown | E::TicketChecked(_) | E::Received => true,
        // An order that came to nothing before it was paid is no concern of an SP's, unless its subscriber was asked
        // about it: then the SP may have begun it, and waits.
        E::ReversalAsked(..) | E::Reversed => {
            let known = if from_vault { E::Delivered } else { E::DeliveryAsked };
            happened(order, E::ConfirmationAsked) || happened(order, known)
        }
        E::Declined(_) | E::Reserved => happened(order, E::ConfirmationAsked),
        E::Created | E::PaymentAsked | E::Paid | E::ConfirmationAsked => false,
        // What it has done itself, and what changes nothing.
        E::RefundAsked(..) | E::Shipped | E::Charged(_) | E::LateAcceptance | E::LatePayment => false,
    }
}

fn happened(order: &Order, event: OrderEvent) -> bool {
    order.timeline.iter().any(|entry| entry.event == event)
}
