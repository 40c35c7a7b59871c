//! Issues tickets when their order is delivered, and voids them when it is reversed or refunded.

use mpss_mutants::mutant;

use crate::base::ids::OrderId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::tickets::Ticket;
use crate::orders::{Order, OrderEvent};
use crate::products::Application;
use crate::state::State;

/// Time from the order for which unused tickets keep it from being pruned, in ms. Product terms have no expiry date, so
/// this covers a season with a margin.
const TICKET_LIFE_MS: u64 = 400 * 86_400_000;

/// Updates an order's tickets after an order event.
pub(crate) fn update_tickets(state: &mut State, order: &Order, event: OrderEvent) {
    match event {
        OrderEvent::Delivered if has_tickets(state, order) => {
            let tickets = vec![Ticket::Valid; order.quantity as usize];
            state.entry.digest.feed(&(order.id, &tickets));
            state.tickets.issued.insert(order.id, tickets);
        }
        // Void from the end, so that the remaining tickets are the first of the order.
        OrderEvent::RefundRequested(refund, amount) => {
            let count = tickets_in(order, amount);
            change_tickets(state, order.id, |tickets| {
                let valid = tickets.iter_mut().rev().filter(|ticket| **ticket == Ticket::Valid);
                valid.take(count).for_each(|ticket| *ticket = Ticket::Refunded(refund));
            });
        }
        OrderEvent::RefundDeclined(refund, _) => change_tickets(state, order.id, |tickets| {
            let refunded = tickets.iter_mut().filter(|ticket| **ticket == Ticket::Refunded(refund));
            refunded.for_each(|ticket| *ticket = Ticket::Valid);
        }),
        OrderEvent::ReversalRequested(..) => {
            change_tickets(state, order.id, |tickets| tickets.fill(Ticket::Reversed));
        }
        _ => {}
    }
}

/// Returns `true` if the order's product is a ticketing product.
fn has_tickets(state: &State, order: &Order) -> bool {
    let is_ticketing = |order| state.terms_of(order).is_some_and(|terms| terms.application == Application::Ticketing);
    is_ticketing(order)
}

/// Returns the number of tickets that `amount` pays for.
fn tickets_in(order: &Order, amount: Money) -> usize {
    let price = order.amount.as_fen() / i64::from(order.quantity);
    usize::try_from(amount.as_fen() / price).expect("no refund exceeds its order")
}

pub(crate) fn change_tickets(state: &mut State, order: OrderId, change: impl FnOnce(&mut [Ticket])) {
    if let Some(tickets) = state.tickets.issued.get_mut(&order) {
        change(tickets);
        state.entry.digest.feed(&(order, &*tickets));
    }
}

/// Checks that no ticket of the order was used, as required for a reversal.
///
/// # Errors
/// [`Refusal::TicketUsed`], with the time of the first check.
pub(crate) fn check_no_ticket_used(state: &State, order: OrderId) -> Result<(), Refusal> {
    mutant!(UsedTicketRefunded, return Ok(()));
    let used = state.tickets_of(order).unwrap_or_default().iter().filter_map(|ticket| match ticket {
        Ticket::Checked { at, .. } => Some(*at),
        _ => None,
    });
    used.min().map_or(Ok(()), |at| Err(Refusal::TicketUsed(at)))
}

/// Checks that a refund covers whole tickets, and only valid ones.
///
/// # Errors
/// In this order: [`Refusal::WholeUnitsOnly`]; [`Refusal::TicketUsed`], with the time of the first check.
pub(crate) fn check_tickets_to_refund(state: &State, order: &Order, amount: Money) -> Result<(), Refusal> {
    let Some(tickets) = state.tickets_of(order.id) else { return Ok(()) };
    let price = order.amount.as_fen() / i64::from(order.quantity);
    if amount.as_fen() % price != 0 {
        return Err(Refusal::WholeUnitsOnly);
    }
    let valid = tickets.iter().filter(|ticket| **ticket == Ticket::Valid).count();
    // Tickets that are neither valid nor used are already refunded, and excluded from the refundable amount.
    if tickets_in(order, amount) > valid { check_no_ticket_used(state, order.id) } else { Ok(()) }
}

/// Returns `true` if the order has tickets that can still be used. Such an order must be retained.
pub(crate) fn has_tickets_to_check(state: &State, order: &Order) -> bool {
    let ordered_at = order.timeline.first().expect("an order's timeline is never empty").at;
    state.now.ms_since(ordered_at) <= TICKET_LIFE_MS
        && state.tickets_of(order.id).is_some_and(|tickets| tickets.contains(&Ticket::Valid))
}
