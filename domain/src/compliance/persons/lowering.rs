//! Lowers unverified subscribers to the starting tier, after a notice, once the policy allows only earned tiers.

use crate::accounts::Tier;
use crate::base::ids::{EffectId, Msisdn};
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::disclosures::notices::{PAGE, PAGE_INTERVAL_MS, UNSENT_MAX};
use crate::compliance::persons::{Lowering, PersonPolicy, rows};
use crate::sms::identity::IdentitySms;
use crate::sms::notify::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Number of days from the first notice to the lower tier.
const NOTICE_DAYS: u32 = 90;

/// Starts, restarts or cancels the lowering if the policy has changed the highest tier of an unverified subscriber.
pub(super) fn on_policy_changed(state: &mut State, old: &PersonPolicy) {
    let max = state.compliance.policy.persons.unverified_tier_max();
    if max == old.unverified_tier_max() {
        return;
    }
    if let Some(Lowering { due, .. }) = state.compliance.persons.lowering.take() {
        state.timers.remove(&Timer::new(due, TimerKind::TierLowering));
    }
    if max < Tier::Full && state.compliance.persons.unverified > 0 {
        // The notices begin tomorrow, so that a mistaken policy can be withdrawn before every subscriber is told.
        let tomorrow = state.now.business_day().next();
        let lowering = Lowering {
            first_day: BusinessDay(tomorrow.0 + NOTICE_DAYS),
            is_announced: false,
            next: Msisdn::PLACEHOLDER,
            effects: Default::default(),
            due: state.now,
        };
        schedule(state, lowering, tomorrow.start());
    }
}

/// Tells or lowers the next page of subscribers.
pub(crate) fn on_timer(state: &mut State, timer: Timer) {
    state.timers.remove(&timer);
    let Some(mut lowering) = state.compliance.persons.lowering.take() else { return };
    let soon = state.now.plus_ms(PAGE_INTERVAL_MS);
    let (first, end) = lowering.effects;
    let unsent = state.effects_from(first).take_while(|row| row.id < end).count();
    if unsent >= UNSENT_MAX || state.service_policy().in_service_hours(state.now) > state.now {
        return schedule(state, lowering, soon);
    }
    let rest = state.accounts.subscribers.keys_from(lowering.next);
    let numbers: Vec<Msisdn> = rest.take(PAGE + 1).collect();
    let first = next_effect(state);
    for (at, msisdn) in numbers.into_iter().enumerate() {
        if at == PAGE || !state.entry.has_capacity() {
            lowering.effects = (first, next_effect(state));
            return schedule(state, Lowering { next: msisdn, ..lowering }, soon);
        }
        tell_or_lower(state, msisdn, &lowering);
    }
    if !lowering.is_announced {
        let second_pass = Lowering { is_announced: true, next: Msisdn::PLACEHOLDER, ..lowering };
        schedule(state, second_pass, lowering.first_day.start().max(soon));
    }
}

fn tell_or_lower(state: &mut State, msisdn: Msisdn, lowering: &Lowering) {
    let tier = state.compliance.policy.persons.unverified_tier_max();
    if state.person_of(msisdn).is_some() || state.subscriber(msisdn).is_none_or(|row| row.tier <= tier) {
        return;
    }
    if lowering.is_announced {
        rows::set_tier(state, msisdn, tier);
    } else if rows::has_open_account(state, msisdn) {
        notify(state, msisdn, SmsContent::Identity(IdentitySms::VerificationDue { first_day: lowering.first_day }));
    }
}

const fn next_effect(state: &State) -> EffectId {
    EffectId(state.outbox.last_effect.0 + 1)
}

fn schedule(state: &mut State, lowering: Lowering, earliest: LogTime) {
    let due = state.service_policy().in_service_hours(earliest);
    state.timers.insert(Timer::new(due, TimerKind::TierLowering), ());
    state.compliance.persons.lowering = Some(Lowering { due, ..lowering });
}
