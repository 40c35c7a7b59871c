//! Calls that were rightly left to reconciliation (accounting 4.4). Everybody answers in the end, so there are none unless a
//! scenario has moved the clock past a call's bound; then nobody can say from our rows what the peer has done.

use mpss_domain::rails::call::{Call, Phase};
use mpss_domain::{Money, State};

/// The calls that were given up at their bound.
pub(in crate::oracle) fn past_their_bound(state: &State) -> impl Iterator<Item = &Call> {
    // The last try is the one whose successor would come too late.
    let is_past = |call: &Call| state.now().plus_ms(call.rail.profile().again_ms.1) > call.bound;
    state.calls().filter(move |call| call.phase == Phase::Abandoned && is_past(call))
}

/// The money of those of them that are `wanted`, in fen.
pub(in crate::oracle) fn in_doubt(state: &State, wanted: impl Fn(&Call) -> bool) -> Money {
    past_their_bound(state).filter(|call| wanted(call)).map(|call| call.amount).sum()
}
