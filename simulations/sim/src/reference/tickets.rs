//! Tickets (source §4.4, ticketing). Each is used once, and a used one is never returned.

use mpss_domain::command::CheckTicket;
use mpss_domain::fulfilment::tickets::Ticket;
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::{Money, Order, Outcome, Refusal};

use super::refunds::unit_price;
use super::step::Step;

/// Refuses with the time of the first ticket check, if there was one.
pub(super) fn check_not_used(order: &Order) -> Result<(), Refusal> {
    let first = order.timeline.iter().find(|entry| matches!(entry.event, OrderEvent::TicketChecked(_)));
    first.map_or(Ok(()), |entry| Err(Refusal::TicketUsed(entry.at)))
}

/// Checks that enough valid tickets remain for a refund of `amount`.
pub(super) fn check_enough_unused(order: &Order, tickets: Option<&[Ticket]>, amount: Money) -> Result<(), Refusal> {
    let Some(tickets) = tickets else { return Ok(()) };
    let valid = tickets.iter().filter(|ticket| **ticket == Ticket::Valid).count();
    if valid as i64 * unit_price(order) >= amount.as_fen() { Ok(()) } else { check_not_used(order) }
}

impl Step<'_> {
    /// Applies an order's event to its tickets.
    pub(super) fn update_tickets(&mut self, order: &Order, event: OrderEvent) {
        if event == OrderEvent::Delivered && self.terms_of(order).application == Application::Ticketing {
            self.details_mut(order.id).tickets = Some(vec![Ticket::Valid; order.quantity as usize]);
        }
        let Some(tickets) = &mut self.details_mut(order.id).tickets else { return };
        match event {
            // The last valid tickets are refunded first.
            OrderEvent::RefundRequested(refund, amount) => {
                let valid = tickets.iter_mut().rev().filter(|ticket| **ticket == Ticket::Valid);
                let count = (amount.as_fen() / unit_price(order)) as usize;
                valid.take(count).for_each(|ticket| *ticket = Ticket::Refunded(refund));
            }
            OrderEvent::RefundDeclined(refund, _) => {
                let refunded = tickets.iter_mut().filter(|ticket| **ticket == Ticket::Refunded(refund));
                refunded.for_each(|ticket| *ticket = Ticket::Valid);
            }
            OrderEvent::ReversalRequested(..) => tickets.fill(Ticket::Reversed),
            _ => {}
        }
    }

    /// Checks, in order: ticket, refund or reversal, earlier use by another request.
    pub(super) fn check_ticket(&mut self, &CheckTicket { ticket: id, gate }: &CheckTicket) -> Result<Outcome, Refusal> {
        let mut tickets = self.details(id.order).and_then(|details| details.tickets).unwrap_or_default();
        let ticket = (id.position as usize).checked_sub(1).and_then(|position| tickets.get_mut(position));
        let ticket = ticket.ok_or(Refusal::TicketNotFound)?;
        match *ticket {
            Ticket::Refunded(_) | Ticket::Reversed => Err(Refusal::TicketVoid),
            Ticket::Checked { at, gate: first } if first == gate => Ok(Outcome::TicketChecked(id, at)),
            Ticket::Checked { at, .. } => Err(Refusal::TicketUsed(at)),
            Ticket::Valid => {
                *ticket = Ticket::Checked { at: self.now, gate };
                self.details_mut(id.order).tickets = Some(tickets);
                self.event(id.order, OrderEvent::TicketChecked(id.position));
                Ok(Outcome::TicketChecked(id, self.now))
            }
        }
    }
}
