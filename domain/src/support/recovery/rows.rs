//! Access to the recovery row of a subscriber.

use crate::base::ids::Msisdn;
use crate::state::State;
use crate::support::recovery::Recovery;

pub(super) fn get(state: &State, msisdn: Msisdn) -> Option<&Recovery> {
    state.support.recovery.subscribers.get(&msisdn)
}

/// Changes the row of a subscriber, after creating it if necessary.
pub(super) fn change(state: &mut State, msisdn: Msisdn, edit: impl FnOnce(&mut Recovery)) {
    let row = state.support.recovery.subscribers.get_or_insert_with(msisdn, Recovery::default);
    edit(row);
    state.entry.digest.feed(&(msisdn, &*row));
}
