//! Alarms for one-time events.

use crate::accounting::alarms::PER_CODE_MAX;
use crate::alarms::{Alarm, AlarmCode};
use crate::state::State;

/// Retention of a one-time alarm, in ms.
const DISPLAY_MS: u64 = 7 * 86_400_000;

/// Raises an alarm for an event that has just occurred.
pub(crate) fn raise(state: &mut State, code: AlarmCode, about: String) {
    // With the time, a repetition is a new alarm, which an earlier acknowledgement does not cover.
    let object = format!("{about} at {}", state.now);
    let (alarm, raised) = (Alarm::new(code, object, about, state.now), &mut state.accounting.raised);
    state.entry.digest.feed(&alarm);
    if raised.iter().filter(|known| known.code == code).count() < PER_CODE_MAX {
        raised.push(alarm);
    }
}

pub(crate) fn prune_old(state: &mut State) {
    let now = state.now;
    state.accounting.raised.retain(|alarm| now.ms_since(alarm.since) < DISPLAY_MS);
}
