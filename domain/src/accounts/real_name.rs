//! 实名等级, real-name tiers. A tier is raised only by recording an identity check, never by the subscriber's own
//! claim: opening an account does not change it, and a new subscriber starts at no more than the policy's starting
//! tier. The checks that earn a tier are in [`crate::compliance::persons`].

use crate::accounts::Tier;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::compliance::persons::rows;
use crate::number_plan::home_check;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Returns the tier of a subscriber who opens an account and claims the tier `claimed`.
pub(crate) fn tier_at_opening(state: &State, msisdn: Msisdn, claimed: Tier) -> Tier {
    state
        .subscriber(msisdn)
        .map_or(claimed.min(state.compliance.policy.persons.starting_tier), |subscriber| subscriber.tier)
}

/// Records the result of a subscriber's identity check. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordTier {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The tier that the check established.
    pub tier: Tier,
}

impl StaffCommand for RecordTier {
    fn case(&self, state: &State) -> Case {
        let current = state.subscriber(self.msisdn).map(|row| row.tier.name());
        Case::new(Permission::SubscriberTier, "tier")
            .customer(Some(self.msisdn))
            .before(current)
            .after(self.tier.name())
    }
}

/// Records the tier of a subscriber, or of all numbers of the subscriber's person. The tier's maximums apply
/// immediately; account limits above them are kept but capped. A tier below the earned one discards the person's checks.
/// Only a person's limits rise with the tier; an unverified subscriber's stay as they are.
///
/// # Errors
/// In this order: those of [`home_check::check_home_is_here`]; [`Refusal::AccountNotFound`];
/// [`Refusal::IdDocumentExpired`]; [`Refusal::TierNotEarned`].
pub(crate) fn record_tier(state: &mut State, &RecordTier { msisdn, tier }: &RecordTier) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    let subscriber = state.subscriber(msisdn).ok_or(Refusal::AccountNotFound)?;
    let code = subscriber.customer_code;
    let before = subscriber.tier;
    let policy = &state.compliance.policy.persons;
    let person = state.person_with_code(code);
    if tier > Tier::Anonymous && person.as_ref().is_some_and(|person| person.is_lapsed) {
        return Err(Refusal::IdDocumentExpired);
    }
    let earned = person.map_or(Tier::Anonymous, |person| person.earned_tier(policy));
    if policy.earned_tiers_only && tier > before.max(earned).max(policy.starting_tier) {
        return Err(Refusal::TierNotEarned);
    }

    // All checks have passed; nothing below may fail.
    rows::set_tier(state, msisdn, tier);
    if let Some(mut person) = rows::take(state, code) {
        if tier < earned {
            (person.checks, person.checked_in_person_at) = (Vec::new(), None);
        }
        person.granted = tier;
        rows::raise_default_limits(state, msisdn);
        rows::store(state, person);
    }
    Ok(Outcome::Done)
}
