//! Ticket issue. Tickets follow their order: issued when it is delivered, void when it comes to nothing.

use crate::base::ids::OrderId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::tickets::Ticket;
use crate::orders::{Order, OrderEvent};
use crate::products::Application;
use crate::state::State;

/// A ticket that nobody has used is kept this long after its order was taken, though the order could be
/// forgotten earlier: a season and a little more. Terms do not say when a ticket ends.
const TICKET_LIFE_MS: u64 = 400 * 86_400_000;

/// Something happened to an order: its tickets go with it.
pub(crate) fn tickets_follow(state: &mut State, order: &Order, event: OrderEvent) {
    match event {
        OrderEvent::Delivered if has_tickets(state, order) => {
            let tickets = vec![Ticket::Valid; order.quantity as usize];
            state.entry.digest.feed(&(order.id, &tickets));
            state.tickets.issued.insert(order.id, tickets);
        }
        // The last ones go first, so that those that are kept are the first of the order.
        OrderEvent::RefundAsked(refund, amount) => {
            let many = tickets_in(order, amount);
            change_tickets(state, order.id, |tickets| {
                let valid = tickets.iter_mut().rev().filter(|ticket| **ticket == Ticket::Valid);
                valid.take(many).for_each(|ticket| *ticket = Ticket::Refunded(refund));
            });
        }
        OrderEvent::RefundDeclined(refund, _) => change_tickets(state, order.id, |tickets| {
            let back = tickets.iter_mut().filter(|ticket| **ticket == Ticket::Refunded(refund));
            back.for_each(|ticket| *ticket = Ticket::Valid);
        }),
        OrderEvent::ReversalAsked(..) => {
            change_tickets(state, order.id, |tickets| tickets.fill(Ticket::Reversed));
        }
        _ => {}
    }
}

/// True when the order comes with tickets issued here.
fn has_tickets(state: &State, order: &Order) -> bool {
    let is_ticketing = |order| state.terms_of(order).is_some_and(|terms| terms.application == Application::Ticketing);
    is_ticketing(order)
}

/// Number of tickets that an amount stands for.
fn tickets_in(order: &Order, amount: Money) -> usize {
    let price = order.amount.as_fen() / i64::from(order.quantity);
    usize::try_from(amount.as_fen() / price).expect("no refund is above its order")
}

pub(crate) fn change_tickets(state: &mut State, order: OrderId, change: impl FnOnce(&mut [Ticket])) {
    if let Some(tickets) = state.tickets.issued.get_mut(&order) {
        change(tickets);
        state.entry.digest.feed(&(order, &*tickets));
    }
}

/// An order is reversed whole, so none of its tickets may have been used.
///
/// # Errors
/// [`Refusal::TicketUsed`], with the time of the first check.
pub(crate) fn check_no_ticket_used(state: &State, order: OrderId) -> Result<(), Refusal> {
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::UsedTicketGivenBack) {
        return Ok(());
    }
    let used = state.tickets_of(order).unwrap_or_default().iter().filter_map(|ticket| match ticket {
        Ticket::Checked { at, .. } => Some(*at),
        _ => None,
    });
    used.min().map_or(Ok(()), |at| Err(Refusal::TicketUsed(at)))
}

/// A refund is of whole tickets, and only of those that are still good.
///
/// # Errors
/// In this order: [`Refusal::WholePiecesOnly`]; [`Refusal::TicketUsed`], with the time of the first
/// check.
pub(crate) fn check_tickets_to_refund(state: &State, order: &Order, amount: Money) -> Result<(), Refusal> {
    let Some(tickets) = state.tickets_of(order.id) else { return Ok(()) };
    let price = order.amount.as_fen() / i64::from(order.quantity);
    if amount.as_fen() % price != 0 {
        return Err(Refusal::WholePiecesOnly);
    }
    let valid = tickets.iter().filter(|ticket| **ticket == Ticket::Valid).count();
    // What is neither good nor used was refunded before, and is no part of what can be.
    if tickets_in(order, amount) > valid { check_no_ticket_used(state, order.id) } else { Ok(()) }
}

/// True when the order has tickets that may still be used. It is kept for them.
pub(crate) fn has_tickets_to_check(state: &State, order: &Order) -> bool {
    let taken = order.timeline.first().expect("an order has a beginning").at;
    state.now.ms_since(taken) <= TICKET_LIFE_MS
        && state.tickets_of(order.id).is_some_and(|tickets| tickets.contains(&Ticket::Valid))
}
