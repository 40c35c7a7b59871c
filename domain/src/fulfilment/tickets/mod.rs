//! Ticketing (票务): tickets are issued when their order is delivered, and checked once at a gate (source §4.4).
//!
//! ```text
//!  order delivered ─▶ valid ─▶ checked
//!                       │ ▲
//!     refund requested, │ │ refund refused
//!            reversed   ▼ │
//!                      void
//! ```
//!
//! Log order decides between gates that check the same ticket: the first check succeeds and is idempotent, and any
//! other is refused with the time of the first. A refund request voids its tickets immediately, so that a ticket cannot
//! be used while it is being refunded.
//!
//! A ticket's encoding and signature are handled outside the state machine. Here a ticket is identified by its order
//! and its position in that order.

pub(crate) mod admit;
pub(crate) mod check;
pub(crate) mod issue;
pub(crate) mod queries;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::{OrderId, RefundId};
use crate::base::table::Table;
use crate::base::time::LogTime;

/// One ticket of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TicketId {
    /// The ticket's order, whose id identifies the selling province.
    pub order: OrderId,
    /// Position in the order, counting from 1.
    pub position: u32,
}

impl fmt::Display for TicketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.order, self.position)
    }
}

/// Life cycle of a ticket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ticket {
    /// Valid for one check.
    Valid,
    /// Checked. Final.
    Checked {
        /// Log time of the check.
        at: LogTime,
        /// Request id of the gate that checked it.
        gate: u128,
    },
    /// Void: refunded, or a refund is in flight.
    Refunded(RefundId),
    /// Void: its order was reversed. Final.
    Reversed,
}

impl Ticket {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Checked { .. } => "checked",
            Self::Refunded(_) => "refunded",
            Self::Reversed => "reversed",
        }
    }
}

/// Table of issued tickets.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Tickets {
    /// The tickets of each order; position 1 is at index 0.
    pub(crate) issued: Table<OrderId, Vec<Ticket>, 32>,
}
