//! Changes of the customer-service policy.

use std::sync::Arc;

use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::policy::ServicePolicy;

impl State {
    /// Returns the active deadlines and limits of customer service.
    #[must_use]
    pub fn service_policy(&self) -> &ServicePolicy {
        &self.support.policy
    }
}

impl StaffCommand for ServicePolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::PolicySet, "service-policy").before(state.service_policy()).after(self)
    }
}

/// Replaces the policy.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`] if the version is not higher or a field is out of range.
pub(crate) fn set_service_policy(state: &mut State, new: &ServicePolicy) -> Result<Outcome, Refusal> {
    if new.version <= state.service_policy().version || !new.is_valid() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.entry.digest.feed(new);
    state.support.policy = Arc::new(*new);
    Ok(Outcome::Done)
}
