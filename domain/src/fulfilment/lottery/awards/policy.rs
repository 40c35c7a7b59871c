//! Updates of the versioned award policy.

use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::awards::AwardPolicy;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Activates a newer award policy.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`], also if the policy is invalid.
pub(crate) fn set_award_policy(state: &mut State, policy: &AwardPolicy) -> Result<Outcome, Refusal> {
    if policy.version <= state.award_policy().version || !policy.is_valid() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.lottery.awards.policy = policy.clone();
    state.entry.digest.feed(policy);
    Ok(Outcome::Done)
}

impl StaffCommand for AwardPolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::PolicySet, "award-policy").before(state.award_policy()).after(self)
    }
}
