//! Ticket check at a gate.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::base::refusal::Refusal;
use crate::fulfilment::tickets::{self, Ticket, TicketId};
use crate::orders::{self, OrderEvent};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::disputes::amounts;

/// Command from a gate to check a ticket. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckTicket {
    /// The ticket to check.
    pub ticket: TicketId,
    /// The gate's request id, used as the idempotency key.
    pub gate: u128,
}

/// Checks a ticket at a gate. Only the first check succeeds; a retry with the same request id gets the same response
/// while the ticket is retained.
///
/// # Errors
/// In this order: [`Refusal::TicketNotFound`]; [`Refusal::TicketVoid`] if the ticket is refunded or being refunded, or
/// its order was reversed; [`Refusal::TicketUsed`], with the time of the first check; [`Refusal::TicketDisputed`].
pub(crate) fn check_ticket(
    state: &mut State,
    &CheckTicket { ticket: id, gate }: &CheckTicket,
) -> Result<Outcome, Refusal> {
    match state.ticket(id).ok_or(Refusal::TicketNotFound)? {
        Ticket::Refunded(_) | Ticket::Reversed => return Err(Refusal::TicketVoid),
        Ticket::Checked { at, gate: first } if first == gate => return Ok(Outcome::TicketChecked(id, at)),
        Ticket::Checked { .. } if is_planted(Mutant::TicketCheckedTwice) => {}
        Ticket::Checked { at, .. } => return Err(Refusal::TicketUsed(at)),
        Ticket::Valid => amounts::check_ticket_not_claimed(state, id.order)?,
    }

    // All checks have passed; nothing below may fail.
    let at = state.now;
    tickets::issue::change_tickets(state, id.order, |tickets| {
        tickets[id.position as usize - 1] = Ticket::Checked { at, gate }
    });
    orders::progress::change_order(state, id.order, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::TicketChecked(id.position))
    });
    Ok(Outcome::TicketChecked(id, at))
}
