//! 实名等级, real-name tiers. A tier is raised only by recording an identity check, never by the subscriber's own
//! claim: opening an account does not change it, and a new subscriber starts at no more than [`Tier::Basic`].

use crate::accounts::{Subscriber, Tier, movement};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::awards;
use crate::number_plan::home_check;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Returns the tier of a subscriber who opens an account and claims the tier `claimed`.
pub(crate) fn tier_at_opening(known: Option<&Subscriber>, claimed: Tier) -> Tier {
    known.map_or(claimed.min(Tier::Basic), |subscriber| subscriber.tier)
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

/// Records a subscriber's tier and retries prizes that were waiting for a higher maximum balance. The tier's maximums
/// apply immediately; account limits above them are kept but capped.
///
/// # Errors
/// Those of [`home_check::check_home_is_here`], then [`Refusal::AccountNotFound`] for an unknown subscriber.
pub(crate) fn record_tier(state: &mut State, RecordTier { msisdn, tier }: &RecordTier) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, *msisdn)?;
    let subscriber = state.accounts.subscribers.get_mut(msisdn).ok_or(Refusal::AccountNotFound)?;

    // All checks have passed; nothing below may fail.
    let before = std::mem::replace(&mut subscriber.tier, *tier);
    let newest: AccountId = subscriber.accounts.into_iter().flatten().max().expect("a subscriber has had an account");
    let change = AccountChange::TierRecorded { tier: *tier, checked_by: state.entry.actor_name() };
    movement::record_change(state, newest, change);
    if before != *tier {
        notify::notify(state, *msisdn, SmsContent::TierChanged { tier: *tier });
    }
    awards::credit::wake_prizes(state, *msisdn);
    Ok(Outcome::Done)
}
