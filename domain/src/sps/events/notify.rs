//! Assigns numbers to SP events and links each webhook to its event.

use crate::base::ids::{EffectId, SpId};
use crate::fulfilment::pin_cards;
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::sps::events::{SpEvent, concerns_sp};
use crate::state::State;
use crate::state::journal::JournalBody;

/// Journals an event under the SP's next number.
pub(crate) fn tell_sp(state: &mut State, sp: SpId, event: SpEvent) {
    let number = state.last_sp_event(sp) + 1;
    state.sps.events.last.insert(sp, number);
    state.entry.record(None, JournalBody::SpTold { sp, number, event });
}

/// Adds an order event to the SP's stream, if it concerns the SP.
pub(crate) fn sp_follows(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    if concerns_sp(order, &event, pin_cards::reservation::is_from_vault(state, order.id)) {
        tell_sp(state, order.sp, SpEvent::Order { order: order.id, event, before });
    }
}

/// Links a newly queued webhook to the SP's most recent event.
pub(crate) fn number_notice(state: &mut State, id: EffectId, sp: SpId) {
    let number = state.last_sp_event(sp);
    state.sps.events.notices.insert(id, number);
}

/// Removes the event number of a webhook that is no longer pending.
pub(crate) fn forget_notice(state: &mut State, id: EffectId) {
    state.sps.events.notices.remove(&id);
}
