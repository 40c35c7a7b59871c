//! Keeps the line of each SP, and refuses an order that would be told too late.

use super::delivery_line::DeliveryLine;
use crate::base::ids::SpId;
use crate::base::refusal::Refusal;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason};
use crate::state::State;

/// An order of the SP has moved on.
pub(crate) fn line_follows(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    let (was_told, is_told) = (before == OrderStatus::Delivering, order.status == OrderStatus::Delivering);
    if was_told == is_told {
        return;
    }
    let mut line: DeliveryLine = state.sps.queues.get(&order.sp).copied().unwrap_or_default();
    if is_told {
        line.join(state.now);
    } else {
        let by_the_sp =
            matches!(event, OrderEvent::Delivered | OrderEvent::ReversalAsked(_, ReversalReason::SpRefused));
        line.leave(state.now, by_the_sp);
    }
    state.sps.queues.insert(order.sp, line);
}

/// # Errors
/// [`Refusal::SpBusy`].
pub(crate) fn check_line(state: &State, sp: SpId, deadline_ms: u32) -> Result<(), Refusal> {
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::SpOversold) {
        return Ok(());
    }
    let is_full = state.sps.queues.get(&sp).is_some_and(|line| line.is_full(state.now, deadline_ms));
    if is_full { Err(Refusal::SpBusy) } else { Ok(()) }
}
