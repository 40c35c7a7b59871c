//! 实名等级, real-name tiers: who has checked a subscriber's identity records what was found. Nobody vouches for themselves:
//! opening an account changes no tier, and a new subscriber begins with what the
//! operator knows of every number, [`Tier::Basic`], or less.

use crate::accounts::{Subscriber, Tier, movement};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::awards;
use crate::number_plan::home_check;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// The tier of whoever opens an account and says `claimed`.
pub(crate) fn tier_at_opening(known: Option<&Subscriber>, claimed: Tier) -> Tier {
    known.map_or(claimed.min(Tier::Basic), |subscriber| subscriber.tier)
}

/// Result of an identity check of a subscriber. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordTier {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The tier that the check has shown.
    pub tier: Tier,
    /// Name of whoever checked the documents, as the caller gives it; kept in the journal.
    pub checked_by: String,
}

/// Records a subscriber's tier, and looks at prizes that waited for a higher ceiling. Its ceilings hold at once; limits that are
/// above them stay as they are set and bind no more than the ceilings do.
///
/// # Errors
/// In this order: the number ([`home_check::check_home_is_here`]); [`Refusal::AccountNotFound`] for who is no subscriber.
pub(crate) fn record_tier(
    state: &mut State,
    RecordTier { msisdn, tier, checked_by }: &RecordTier,
) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, *msisdn)?;
    let subscriber = state.accounts.subscribers.get_mut(msisdn).ok_or(Refusal::AccountNotFound)?;

    // From here it must succeed.
    subscriber.tier = *tier;
    let newest: AccountId = subscriber.accounts.into_iter().flatten().max().expect("a subscriber has had an account");
    let change = AccountChange::TierRecorded { tier: *tier, checked_by: checked_by.clone() };
    movement::record_change(state, newest, change);
    awards::credit::wake_prizes(state, *msisdn);
    Ok(Outcome::Done)
}
