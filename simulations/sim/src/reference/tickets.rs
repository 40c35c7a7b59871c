//! Tickets (source §4.4, ticketing). The status of a ticket is derived from its order's timeline.

use mpss_domain::fulfilment::tickets::{Ticket, TicketId};
use mpss_domain::orders::OrderEvent;
use mpss_domain::{LogTime, Money, Outcome, Refusal, State};

use super::Reference;
use super::difference::same;
use super::orders::Sale;

/// Validity of an unused ticket from the creation of its order, in ms.
const LIFE_MS: u64 = 400 * 86_400_000;

impl Sale {
    /// Returns the order's tickets, starting with number 1.
    pub(super) fn tickets(&self) -> Option<Vec<Ticket>> {
        if !self.has_tickets {
            return None;
        }
        let mut tickets = vec![Ticket::Valid; self.quantity as usize];
        for entry in &self.timeline {
            match entry.event {
                // The last valid tickets are refunded first.
                OrderEvent::RefundRequested(refund, amount) => {
                    for _ in 0..amount.as_fen() / self.price() {
                        if let Some(last) = tickets.iter().rposition(|ticket| *ticket == Ticket::Valid) {
                            tickets[last] = Ticket::Refunded(refund);
                        }
                    }
                }
                OrderEvent::RefundDeclined(refund, _) => {
                    for ticket in &mut tickets {
                        if *ticket == Ticket::Refunded(refund) {
                            *ticket = Ticket::Valid;
                        }
                    }
                }
                OrderEvent::ReversalRequested(..) => tickets.fill(Ticket::Reversed),
                OrderEvent::TicketChecked(position) => {
                    tickets[position as usize - 1] = Ticket::Checked { at: entry.at, gate: self.gates[&position] };
                }
                _ => {}
            }
        }
        Some(tickets)
    }

    /// Time of the first ticket check.
    fn used_at(&self) -> Option<LogTime> {
        let checks = self.timeline.iter().filter(|entry| matches!(entry.event, OrderEvent::TicketChecked(_)));
        checks.map(|entry| entry.at).min()
    }

    pub(super) fn check_not_used(&self) -> Result<(), Refusal> {
        self.used_at().map_or(Ok(()), |at| Err(Refusal::TicketUsed(at)))
    }

    /// Checks that enough valid tickets remain for a refund of `amount`.
    pub(super) fn check_unused(&self, amount: Money) -> Result<(), Refusal> {
        let Some(tickets) = self.tickets() else { return Ok(()) };
        let valid = tickets.iter().filter(|ticket| **ticket == Ticket::Valid).count();
        let enough = i64::try_from(valid).expect("small") * self.price() >= amount.as_fen();
        if enough { Ok(()) } else { self.check_not_used() }
    }

    pub(super) fn has_tickets_to_check(&self, now: LogTime) -> bool {
        let placed_at = self.timeline.first().map_or(LogTime(0), |entry| entry.at);
        let valid = self.tickets().is_some_and(|tickets| tickets.contains(&Ticket::Valid));
        valid && now.0.saturating_sub(placed_at.0) <= LIFE_MS
    }
}

impl Reference {
    /// Checks, in order: ticket, refund or reversal, earlier use by another request.
    pub(super) fn check_ticket(&mut self, id: TicketId, gate: u128) -> Result<Outcome, Refusal> {
        let tickets = self.orders.get(&id.order).and_then(Sale::tickets).unwrap_or_default();
        let position = (id.position as usize).checked_sub(1).ok_or(Refusal::TicketNotFound)?;
        match tickets.get(position) {
            None => Err(Refusal::TicketNotFound),
            Some(Ticket::Refunded(_) | Ticket::Reversed) => Err(Refusal::TicketVoid),
            Some(Ticket::Checked { at, gate: first }) if *first == gate => Ok(Outcome::TicketChecked(id, *at)),
            Some(Ticket::Checked { at, .. }) => Err(Refusal::TicketUsed(*at)),
            Some(Ticket::Valid) => {
                let order = self.orders.get_mut(&id.order).expect("it has tickets");
                order.gates.insert(id.position, gate);
                self.event(id.order, OrderEvent::TicketChecked(id.position));
                Ok(Outcome::TicketChecked(id, self.now))
            }
        }
    }

    /// Returns `true` if the ticket was ever issued.
    pub(super) fn has_ticket(&self, id: TicketId) -> bool {
        let tickets = self.orders.get(&id.order).and_then(Sale::tickets).unwrap_or_default();
        (1..=tickets.len()).contains(&(id.position as usize))
    }

    pub(super) fn compare_tickets(&self, state: &State, out: &mut Vec<String>) {
        for (id, sale) in self.orders.iter().filter(|(id, _)| state.order(**id).is_some()) {
            same(out, format!("the tickets of {id}"), &sale.tickets().as_deref(), &state.tickets_of(*id));
        }
    }
}
