//! The grading of subscribers: each new one at once, and all of them monthly and after a change of the policy.

use crate::accounts::{AccountSelector, AccountStatus};
use crate::base::ids::Msisdn;
use crate::base::month::Month;
use crate::base::time::{BusinessDay, DAY_MS, LogTime};
use crate::compliance::CompliancePolicy;
use crate::compliance::automatic_limits::{
    Assessment, AutomaticLimitPolicy, LimitReason, LimitScan, ScoreFacts, hooks,
};
use crate::sms::automatic_limits::AutomaticLimitSms;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Time between two pages of a scan, in ms.
const PAGE_INTERVAL_MS: u64 = 1_000;

/// Time after the start of a month at which its scan begins, in ms, so that the SMS arrive by day.
const SCAN_START_MS: u64 = 9 * 3_600_000;

/// The share of a subscriber who has no assessment, in percent.
const UNGRADED_PERCENT: u8 = 100;

/// Starts a new scan if the parameters of automatic limits have changed.
pub(crate) fn on_policy_changed(state: &mut State, old: &CompliancePolicy) {
    let (old, new) = (&old.automatic_limits, &state.compliance.policy.automatic_limits);
    if old != new && (old.enabled || new.enabled) {
        schedule(state, Some(LimitScan { due: state.now, from: None }));
    }
}

/// Grades a subscriber who opens an account and has no assessment. The SMS of the opening names the limit.
pub(crate) fn on_account_opened(state: &mut State, msisdn: Msisdn) {
    if state.compliance.policy.automatic_limits.is_applied() && state.limit_assessment(msisdn).is_none() {
        assess(state, msisdn);
    }
}

/// Grades the next page of subscribers, and schedules the following page or the next month's scan.
pub(crate) fn on_timer(state: &mut State, timer: Timer) {
    state.timers.remove(&timer);
    let policy = state.compliance.policy.automatic_limits.clone();
    let (page, subscribers) = (usize::from(policy.subscribers_per_second), &state.accounts.subscribers);
    let from = state.compliance.automatic_limits.scan.and_then(|scan| scan.from);
    let rows = from.or(subscribers.first_key()).into_iter().flat_map(|from| subscribers.keys_from(from));
    let numbers: Vec<Msisdn> = rows.take(page + 1).collect();
    let mut sent = 0;
    for (done, msisdn) in numbers.into_iter().enumerate() {
        if done == page || sent == policy.sms_per_second {
            schedule(state, Some(LimitScan { due: state.now.plus_ms(PAGE_INTERVAL_MS), from: Some(msisdn) }));
            return;
        }
        if let Some((percent, reason)) = assess(state, msisdn) {
            sent += u16::from(send_sms(state, msisdn, percent, reason));
        }
    }
    let due = Month::at(state.now).next().first_day().start().plus_ms(SCAN_START_MS);
    schedule(state, policy.enabled.then_some(LimitScan { due, from: None }));
}

fn schedule(state: &mut State, next: Option<LimitScan>) {
    if let Some(old) = std::mem::replace(&mut state.compliance.automatic_limits.scan, next) {
        state.timers.remove(&Timer::new(old.due, TimerKind::LimitScan));
    }
    if let Some(next) = next {
        state.timers.insert(Timer::new(next.due, TimerKind::LimitScan), ());
    }
    state.entry.digest.feed(&next);
}

/// Replaces a subscriber's assessment, or removes it if grades do not apply. Returns the new share and its reason if
/// the share has changed.
fn assess(state: &mut State, msisdn: Msisdn) -> Option<(u8, LimitReason)> {
    let (policy, today) = (state.compliance.policy.automatic_limits.clone(), state.now.business_day());
    let cases_since = LogTime(state.now.0.saturating_sub(u64::from(policy.case_days) * DAY_MS));
    let confirmed_cases = state.confirmed_cases_since(msisdn, cases_since);
    let (old, new) = hooks::update_history(state, msisdn, |history| {
        let old = history.assessment;
        let new = policy.is_applied().then(|| {
            let facts = ScoreFacts {
                months: full_months(history.opened, today),
                purchases: history.purchases.iter().fold(0_u32, |sum, (_, count)| sum.saturating_add(*count)),
                locked_days: history.locks.len() as u32,
                confirmed_cases,
            };
            let score = policy.score(&facts);
            let grade = policy.grade(score);
            let percent = policy.grade_percent[grade as usize];
            Assessment { day: today, facts, score, grade, percent, reason: reason(&policy, old, &facts, percent) }
        });
        history.assessment = new;
        (old, new)
    })?;
    state.entry.digest.feed(&(msisdn, new));
    let rows = &mut state.compliance.automatic_limits;
    if let Some(old) = old {
        rows.by_grade[old.grade as usize] -= 1;
    }
    if let Some(new) = new {
        rows.by_grade[new.grade as usize] += 1;
    }
    if !policy.enabled {
        rows.remove(msisdn);
    }
    let (percent, reason) = new.map_or((UNGRADED_PERCENT, LimitReason::Review), |new| (new.percent, new.reason));
    (percent != old.map_or(UNGRADED_PERCENT, |old| old.percent)).then_some((percent, reason))
}

/// Returns the number of full months from `opened` to `today`.
fn full_months(opened: BusinessDay, today: BusinessDay) -> u32 {
    let [(from, from_day), (to, to_day)] = [opened, today].map(|day| {
        let (year, month) = Month::of(day).year_and_month();
        (year * 12 + month, day.0 - Month::of(day).first_day().0)
    });
    to.saturating_sub(from + u32::from(to_day < from_day))
}

/// Returns the reason for a share of `percent`: a figure that has moved in the same direction, if there is one.
fn reason(policy: &AutomaticLimitPolicy, old: Option<Assessment>, facts: &ScoreFacts, percent: u8) -> LimitReason {
    let Some(old) = old else {
        return match (facts.confirmed_cases, facts.locked_days) {
            (0, 0) if percent < UNGRADED_PERCENT => LimitReason::ShortHistory,
            (0, 1..) if percent < UNGRADED_PERCENT => LimitReason::PasswordLocked,
            _ => LimitReason::Review,
        };
    };
    let (before, is_raised) = (&old.facts, percent > old.percent);
    let purchases = policy.purchase_points(facts).cmp(&policy.purchase_points(before));
    match is_raised {
        _ if percent == old.percent => old.reason,
        _ if facts.confirmed_cases != before.confirmed_cases => LimitReason::Review,
        true if purchases.is_gt() => LimitReason::MorePurchases,
        true if policy.month_points(facts) > policy.month_points(before) => LimitReason::LongerUse,
        false if facts.locked_days > before.locked_days => LimitReason::PasswordLocked,
        false if purchases.is_lt() => LimitReason::FewerPurchases,
        _ => LimitReason::Review,
    }
}

/// Tells a subscriber of a new share. Returns `false`, and sends nothing, if all the accounts are closed.
fn send_sms(state: &mut State, msisdn: Msisdn, percent: u8, reason: LimitReason) -> bool {
    let account = state.select_account(msisdn, AccountSelector::Default);
    let Some(account) = account.filter(|account| account.status != AccountStatus::Closed) else { return false };
    let sms = AutomaticLimitSms { percent, reason, kind: account.kind, daily: state.limits_of(&account).1 };
    notify::notify(state, msisdn, SmsContent::AutomaticLimit(sms));
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn month_is_full_on_the_same_day_of_a_later_month() {
        let day = |month: &str, day: u32| BusinessDay(month.parse::<Month>().expect("a month").first_day().0 + day - 1);
        let opened = day("2026-11", 23);
        let later = [opened, day("2026-12", 22), day("2026-12", 23), day("2027-03", 1), day("2029-02", 1)];
        assert_eq!(later.map(|today| full_months(opened, today)), [0, 0, 1, 3, 26]);
    }
}
