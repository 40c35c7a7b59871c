//! Tracks each SP's delivery queue, and refuses orders that the SP could not deliver in time.

use mpss_mutants::mutant;

use super::queue::PartnerQueue;
use crate::base::ids::SpId;
use crate::base::refusal::Refusal;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason};
use crate::state::State;

/// Updates the SP's queue when an order enters or leaves the `Delivering` status.
pub(crate) fn update_queue(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    let (was_queued, is_queued) = (before == OrderStatus::Delivering, order.status == OrderStatus::Delivering);
    if was_queued == is_queued {
        return;
    }
    let mut queue: PartnerQueue = state.sps.queues.get(&order.sp).copied().unwrap_or_default();
    if is_queued {
        queue.join(state.now);
    } else {
        let sp_responded =
            matches!(event, OrderEvent::Delivered | OrderEvent::ReversalRequested(_, ReversalReason::SpRefused));
        queue.leave(state.now, sp_responded);
    }
    state.sps.queues.insert(order.sp, queue);
}

/// Checks that the SP's queue has capacity for an order with this delivery deadline.
///
/// # Errors
/// [`Refusal::SpBusy`].
pub(crate) fn check_queue(state: &State, sp: SpId, deadline_ms: u32) -> Result<(), Refusal> {
    mutant!(SpOversold, return Ok(()));
    let is_full = state.sps.queues.get(&sp).is_some_and(|queue| queue.is_full(state.now, deadline_ms));
    if is_full { Err(Refusal::SpBusy) } else { Ok(()) }
}
