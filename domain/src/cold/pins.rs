//! Pins, which prevent the eviction of an order that another row will access without a command that refers to it.

use serde::Serialize;

use super::{Pin, keys};
use crate::accounting::balancing::Difference;
use crate::base::ids::EffectId;
use crate::state::State;
use crate::state::effect::Effect;

fn exists(state: &State, pin: Pin) -> bool {
    match pin {
        Pin::Effect(id) => state.effect(id).is_some(),
        Pin::Approval(id) => state.approval_request(id).is_some(),
        Pin::Difference(id) => state.difference(id).is_some(),
    }
}

/// Pins the orders and payments whose ids occur in `about`.
pub(crate) fn pin(state: &mut State, about: &impl Serialize, pin: Pin) {
    if state.cold.policy.is_none() {
        return;
    }
    for key in keys::keys_in(state, about, keys::Age::Any) {
        state.cold.pins.get_or_insert_with(key, Vec::new).push(pin);
    }
}

/// Pins the payment of a difference's call.
pub(crate) fn pin_difference(state: &mut State, row: &Difference) {
    pin(state, &row.case.as_ref().map(|case| case.subject), Pin::Difference(row.id));
}

pub(super) fn holds(state: &State, key: u64) -> bool {
    state.cold.pins.get(&key).is_some_and(|pins| pins.iter().any(|pin| exists(state, *pin)))
}

/// Creates the pins for rows that existed before the first policy was set.
pub(super) fn begin(state: &mut State) {
    let before = state.clone();
    for row in before.effects_from(EffectId(0)).filter(|row| matches!(row.effect, Effect::CancelWebhook { .. })) {
        pin(state, &row.effect, Pin::Effect(row.id));
    }
    before.approval_requests().for_each(|row| pin(state, &(&row.pending, row.command()), Pin::Approval(row.id)));
    before.differences_after(None).for_each(|row| pin_difference(state, row));
}
