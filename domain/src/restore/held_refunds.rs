//! The voids and refunds that the lost group may have made. During the hold they wait in an index, which `credits.rs`
//! matches with the lines of the providers' files. After it, `lost_refunds.rs` compares each with the remaining lines.

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::ids::{CallId, IssuedId, Msisdn};
use crate::base::money::Money;
use crate::rails::call::{Call, CallStep, Phase};
use crate::restore::PayoutHold;
use crate::restore::files::{are_files_matched, lost_days_of};
use crate::state::State;

impl State {
    /// Returns `true` if a void or refund must wait, because the lost group may have made it. It waits for the release,
    /// and then for its provider's files of the lost period.
    #[must_use]
    pub fn is_refund_held(&self, call: &Call) -> bool {
        let lacks_files = |hold| {
            let party = Counterparty::of_rail(call.rail);
            !are_files_matched(self, hold, &party, lost_days_of(self, hold, &party))
        };
        matches!(call.phase, Phase::Queued | Phase::Ready)
            && (self.restore.held_refunds.get(&key_of(call)).is_some()
                || released_holds_of(self, call).any(lacks_files))
    }
}

pub(super) fn key_of(call: &Call) -> (PartyKey, Money, Msisdn, CallId) {
    (Counterparty::of_rail(call.rail).key(), call.amount, call.msisdn, call.id)
}

/// Returns `true` if a call returns a payment or another debit from before the restore.
fn returns_earlier_debit(call: &Call, hold: PayoutHold) -> bool {
    let debit = call.original.as_ref().filter(|_| matches!(call.step, CallStep::Void | CallStep::Refund));
    // An earlier payment may have been captured since, as the lost group has done.
    debit.is_some_and(|debit| call.subject.payment().map_or(debit.keys.at, |id| id.issued_at()) <= hold.until)
}

/// Returns the ended holds in whose lost periods a call may have been made under another id.
pub(super) fn released_holds_of(state: &State, call: &Call) -> impl Iterator<Item = PayoutHold> {
    // A provider recognizes the repeat of a call that was open at the restore point.
    let may_be_lost = |hold: &PayoutHold| call.keys.at > hold.from && returns_earlier_debit(call, *hold);
    state.restore.released.iter().copied().filter(may_be_lost)
}

/// Holds a new call if it returns a payment or another debit from before the restore.
pub(crate) fn on_call_added(state: &mut State, call: &Call) {
    if state.restore.hold.is_some_and(|hold| returns_earlier_debit(call, hold)) {
        state.restore.held_refunds.insert(key_of(call), ());
    }
}

/// Returns `true` for an unsent void or refund that the lost group may have made. A line of a provider's file is
/// evidence of that, and not the result of this call.
pub(crate) fn is_to_compare(state: &State, call: &Call) -> bool {
    matches!(call.phase, Phase::Queued | Phase::Ready)
        && (released_holds_of(state, call).next().is_some() || state.is_refund_held(call))
}
