//! Assigns numbers to SP events and links each webhook to its event.

use crate::base::ids::{EffectId, SpId};
use crate::fulfilment::pin_cards;
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::sps::events::{SpEvent, concerns_sp};
use crate::state::State;
use crate::state::journal::JournalBody;

/// Journals an event under the SP's next number.
pub(crate) fn publish_sp_event(state: &mut State, sp: SpId, event: SpEvent) {
    let number = state.last_sp_event(sp) + 1;
    state.sps.events.last.insert(sp, number);
    let reference = match event {
        SpEvent::Order { order, .. } | SpEvent::Dispute { order, .. } => state.reference_of(order).map(Box::new),
        _ => None,
    };
    state.entry.record(None, JournalBody::SpEventPublished { sp, number, event, reference });
}

/// Adds an order event to the SP's stream, if it concerns the SP.
pub(crate) fn publish_order_event(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    if concerns_sp(order, &event, pin_cards::reservation::is_from_vault(state, order.id)) {
        publish_sp_event(state, order.sp, SpEvent::Order { order: order.id, event, before });
    }
}

/// Links a newly queued webhook to the SP's most recent event.
pub(crate) fn link_webhook(state: &mut State, id: EffectId, sp: SpId) {
    let number = state.skipped_sp_events(sp).number(state.last_sp_event(sp));
    state.sps.events.webhooks.insert(id, number);
}

/// Removes the event number of a webhook that is no longer pending.
pub(crate) fn unlink_webhook(state: &mut State, id: EffectId) {
    state.sps.events.webhooks.remove(&id);
}
