//! Policy for awards, put in force by version.

use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::awards::AwardPolicy;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Puts newer rules for awards in force.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`] when they are not newer, or contradict themselves.
pub(crate) fn set_award_policy(state: &mut State, policy: &AwardPolicy) -> Result<Outcome, Refusal> {
    if policy.version <= state.award_policy().version || !policy.is_sound() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.lottery.awards.policy = policy.clone();
    state.entry.digest.feed(policy);
    Ok(Outcome::Done)
}
