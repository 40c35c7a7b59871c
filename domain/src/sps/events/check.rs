//! Invariants of the SPs' event numbers.

use crate::state::State;
use crate::state::effect::Effect;

/// Checks SP event numbers for [`State::check_all`].
pub(crate) fn check_sp_events(state: &State) -> Result<(), String> {
    for (id, number) in state.sps.events.webhooks.iter() {
        let sp = match state.effect(*id).map(|row| &row.effect) {
            Some(Effect::DeliveryWebhook { sp, .. } | Effect::CancelWebhook { sp, .. }) => *sp,
            other => return Err(format!("event {number} is linked to {other:?}")),
        };
        if *number == 0 || state.skipped_sp_events(sp).ordinal(*number) > state.last_sp_event(sp) {
            return Err(format!("a webhook refers to event {number} of {sp}, the last is {}", state.last_sp_event(sp)));
        }
    }
    for (sp, number) in state.sps.events.last.iter() {
        if state.sp(*sp).is_none() || *number == 0 {
            return Err(format!("{sp} has {number} events but does not exist"));
        }
    }
    Ok(())
}
