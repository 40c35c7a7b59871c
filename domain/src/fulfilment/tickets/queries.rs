//! Queries for tickets.

use crate::base::ids::OrderId;
use crate::fulfilment::tickets::{Ticket, TicketId};
use crate::state::State;

impl State {
    /// Returns an order's tickets, with position 1 at index 0, or `None` if none were issued.
    #[must_use]
    pub fn tickets_of(&self, order: OrderId) -> Option<&[Ticket]> {
        self.tickets.issued.get(&order).map(Vec::as_slice)
    }

    /// Returns the ticket with this id.
    #[must_use]
    pub fn ticket(&self, id: TicketId) -> Option<Ticket> {
        let at = usize::try_from(id.position.checked_sub(1)?).ok()?;
        self.tickets_of(id.order)?.get(at).copied()
    }
}
