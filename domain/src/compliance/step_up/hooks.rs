//! Checks and counts debits for step-up authentication and the velocity limits.

use crate::base::digest::ContentDigest;
use crate::base::ids::Msisdn;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::{DebitFacts, Purpose};
use crate::compliance::step_up::{Activity, VelocityPolicy};
use crate::state::State;

/// The factors with which a payer is authenticated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Factors {
    /// The payment password.
    Password,
    /// The payment password and an SMS code.
    PasswordAndSms,
    /// An SMS code without the password.
    Sms,
    /// A payment code, or the exemption of a small bill. The payer cannot add a factor.
    Indirect,
}

/// Checks that `factors` are enough for a debit.
///
/// # Errors
/// In this order: [`Refusal::StepAtCounter`]; [`Refusal::TooFrequent`]; [`Refusal::StepUpUnavailable`];
/// [`Refusal::SimTooNew`]; [`Refusal::SmsCodeNeeded`], after which the caller requests a confirmation.
pub(crate) fn check_debit(state: &State, facts: &DebitFacts, factors: Factors) -> Result<(), Refusal> {
    let policy = &state.compliance.policy.step_up;
    let amount = facts.amount;
    let now = state.now;
    let velocity = &policy.velocity;
    if !(policy.enabled || velocity.enabled) || !amount.is_positive() {
        return Ok(());
    }
    let row = state.compliance.step_up.activity.get(&facts.msisdn);
    let row = row.as_ref();
    let total = row.filter(|row| is_of_day(row, now)).map_or(Money::ZERO, |row| row.total) + amount;
    let exceeds = |value: Money, limit: Option<Money>| policy.enabled && limit.is_some_and(|limit| value > limit);
    if exceeds(amount, policy.counter_above) || exceeds(total, policy.counter_above_daily) {
        return Err(Refusal::StepAtCounter);
    }
    let earlier = row.map_or(0, |row| row.recent.iter().filter(|(at, _)| is_in_window(velocity, *at, now)).count());
    let reaches = |max: u8| is_limited(velocity, amount) && earlier >= usize::from(max);
    if reaches(velocity.refuse_above) {
        return Err(Refusal::TooFrequent);
    }
    let (is_large, is_frequent) = (policy.needs_two_factors(amount, total), reaches(velocity.sms_above));
    match factors {
        _ if !is_large && !is_frequent => Ok(()),
        Factors::PasswordAndSms => Ok(()),
        Factors::Sms if !is_large => Ok(()),
        // The UPP's interface has no state in which an order waits for its payer.
        Factors::Password if facts.purpose != Purpose::Upp => {
            Err(if state.has_new_sim(facts.msisdn) { Refusal::SimTooNew } else { Refusal::SmsCodeNeeded })
        }
        Factors::Password | Factors::Sms | Factors::Indirect => Err(Refusal::StepUpUnavailable),
    }
}

fn is_of_day(row: &Activity, at: LogTime) -> bool {
    row.since.business_day() == at.business_day()
}

fn is_in_window(velocity: &VelocityPolicy, at: LogTime, now: LogTime) -> bool {
    now < at.plus_ms(velocity.window_ms)
}

fn is_limited(velocity: &VelocityPolicy, amount: Money) -> bool {
    velocity.enabled && amount > velocity.exempt_up_to
}

/// Adds a debit to the day's total and to the window.
pub(crate) fn count_debit(state: &mut State, &DebitFacts { msisdn, amount, .. }: &DebitFacts) {
    let (policy, now) = (&state.compliance.policy.step_up, state.now);
    let velocity = &policy.velocity;
    if !(policy.enabled || velocity.enabled) {
        return;
    }
    let mut seed = ContentDigest::default();
    seed.feed(&(state.compliance.step_up.code_seed, msisdn, amount, now));
    state.compliance.step_up.code_seed = seed.finish();
    let new = || Activity { since: now, total: Money::ZERO, recent: Vec::new() };
    let mut row = state.compliance.step_up.activity.get(&msisdn).unwrap_or_else(new);
    if !is_of_day(&row, now) {
        (row.since, row.total) = (now, Money::ZERO);
    }
    row.total += amount;
    // `check_debit` has left fewer than `refuse_above` debits in the window, which bounds the list.
    row.recent.retain(|(at, _)| is_in_window(velocity, *at, now));
    if is_limited(velocity, amount) {
        row.recent.push((now, amount));
    }
    state.entry.digest.feed(&(msisdn, row.total, row.recent.len()));
    state.compliance.step_up.activity.insert(msisdn, &row);
}

/// Takes back `amount` of a debit that was accepted at `at`. The debit leaves the window only if that is all of it.
pub(crate) fn uncount_debit(state: &mut State, msisdn: Msisdn, amount: Money, at: LogTime) {
    let Some(mut row) = state.compliance.step_up.activity.get(&msisdn) else { return };
    // A debit from before the rule was enabled is not part of the total.
    if at >= row.since && is_of_day(&row, at) {
        row.total -= amount.min(row.total);
    }
    if let Some(position) = row.recent.iter().position(|debit| *debit == (at, amount)) {
        row.recent.remove(position);
    }
    state.entry.digest.feed(&(msisdn, row.total, row.recent.len()));
    state.compliance.step_up.activity.insert(msisdn, &row);
}

/// Removes the counts of a subscriber who leaves a number, or moves them to the subscriber's `next` number.
pub(crate) fn leave_number(state: &mut State, msisdn: Msisdn, next: Option<Msisdn>) {
    let activity = &mut state.compliance.step_up.activity;
    if let Some((next, row)) = next.zip(activity.remove(&msisdn)) {
        activity.insert(next, &row);
    }
}

/// Checks that every row belongs to a subscriber, and that its total is not negative.
pub(crate) fn check_activity(state: &State) -> Result<(), String> {
    let mut rows = state.compliance.step_up.activity.iter();
    match rows.find(|(msisdn, row)| state.subscriber(*msisdn).is_none() || row.total.is_negative()) {
        Some((msisdn, row)) => Err(format!("{msisdn} has the day total {}, or no subscriber", row.total)),
        None => Ok(()),
    }
}
