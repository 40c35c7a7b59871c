//! Calls that were correctly left to reconciliation (accounting 4.4). Every simulated system responds eventually, so
//! such calls exist only if a scenario advances the clock past their deadline, or at the OCS, where a repeat is unsafe or
//! inconclusive. Their outcome cannot be derived from the
//! state.

use mpss_domain::rails::call::{Call, Phase};
use mpss_domain::{Money, RailName, State};

/// Returns the calls that were abandoned at their deadline, or that the OCS cannot be asked about.
pub(in crate::oracle) fn past_deadline(state: &State) -> impl Iterator<Item = &Call> {
    // An attempt is the last if the next one would fall after the deadline.
    let is_past = |call: &Call| state.now().plus_ms(call.rail.profile().backoff_ms.1) > call.deadline;
    state.calls().filter(move |call| call.phase == Phase::Abandoned && (call.rail == RailName::Ocs || is_past(call)))
}

/// Returns the total amount of the abandoned calls that match `wanted` and of the refunds that wait for them, in fen.
pub(in crate::oracle) fn in_doubt(state: &State, wanted: impl Fn(&Call) -> bool) -> Money {
    let waiting = state.calls().filter(|call| state.awaits_capture_outcome(call));
    past_deadline(state).chain(waiting).filter(|call| wanted(call)).map(|call| call.amount).sum()
}
