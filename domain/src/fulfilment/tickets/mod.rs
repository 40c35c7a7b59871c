//! 票务, ticketing: tickets are issued with the delivery of their order, and checked once at a gate
//! (product §3).
//!
//! ```text
//!  order delivered ─▶ valid ─▶ checked
//!                       │ ▲
//!         refund asked, │ │ refund refused
//!            reversed   ▼ │
//!                      void
//! ```
//!
//! Issue and check are two steps. Two gates that see the same ticket race each other through the log: the
//! first check stands, and is answered the same to whoever repeats it; any other one is told when that was.
//! A refund that was asked for takes its tickets out of use at once, so that nobody enters on a ticket
//! that is being paid back.
//!
//! What a ticket looks like, and that nobody can make one up, is the edge's: here a ticket is its order and
//! its place in it.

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
    /// The order it came with; names the province that sold it.
    pub order: OrderId,
    /// Its place in the order, counting from 1.
    pub place: u32,
}

impl fmt::Display for TicketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.order, self.place)
    }
}

/// Life cycle of a ticket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ticket {
    /// Good for one check.
    Valid,
    /// Checked. Final.
    Checked {
        /// Log time of the check.
        at: LogTime,
        /// Request id of the gate that checked it.
        gate: u128,
    },
    /// Void: refunded, or a refund is under way.
    Refunded(RefundId),
    /// Void: its order was reversed. Final.
    Reversed,
}

impl Ticket {
    /// Its name in the API.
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

/// The tickets of all orders that have some.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Tickets {
    /// By order; place 1 is the first.
    pub(crate) issued: Table<OrderId, Vec<Ticket>, 32>,
}
