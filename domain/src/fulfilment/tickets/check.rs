//! Invariants between tickets and their orders.

use crate::fulfilment::tickets::Ticket;
use crate::orders::{OrderEvent, OrderStatus};
use crate::state::State;

/// Checks tickets for [`State::check_all`].
pub(crate) fn check_tickets(state: &State) -> Result<(), String> {
    for (id, tickets) in state.tickets.issued.iter() {
        let order = state.order(*id).ok_or_else(|| format!("{id} has tickets but was pruned"))?;
        if tickets.len() != order.quantity as usize {
            return Err(format!("{id} has the quantity {} but {} tickets", order.quantity, tickets.len()));
        }
        let count = |is: fn(&Ticket) -> bool| tickets.iter().filter(|ticket| is(ticket)).count();
        let checked = count(|ticket| matches!(ticket, Ticket::Checked { .. }));
        let refunded = count(|ticket| matches!(ticket, Ticket::Refunded(_)));
        let reversed = count(|ticket| *ticket == Ticket::Reversed);
        let events = order.timeline.iter().filter(|entry| matches!(entry.event, OrderEvent::TicketChecked(_)));
        if checked != events.count() {
            return Err(format!("the timeline of {id} does not record {checked} checks"));
        }
        let price = order.amount.as_fen() / i64::from(order.quantity);
        let refunded_fen = (order.refunded + order.refund_pending).as_fen();
        let matches_order = match order.status {
            OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => {
                reversed == 0 && refunded as i64 * price == refunded_fen
            }
            OrderStatus::Reversing | OrderStatus::Reversed => reversed == tickets.len(),
            _ => false,
        };
        if !matches_order {
            return Err(format!("{id} is {:?} with {refunded_fen} fen refunded and has {tickets:?}", order.status));
        }
    }
    Ok(())
}
