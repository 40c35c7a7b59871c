//! Reads tickets.

use crate::base::ids::OrderId;
use crate::fulfilment::tickets::{Ticket, TicketId};
use crate::state::State;

impl State {
    /// The tickets of an order, the first at place 1; `None` when none were issued.
    #[must_use]
    pub fn tickets_of(&self, order: OrderId) -> Option<&[Ticket]> {
        self.tickets.issued.get(&order).map(Vec::as_slice)
    }

    /// One ticket.
    #[must_use]
    pub fn ticket(&self, id: TicketId) -> Option<Ticket> {
        let at = usize::try_from(id.place.checked_sub(1)?).ok()?;
        self.tickets_of(id.order)?.get(at).copied()
    }
}
