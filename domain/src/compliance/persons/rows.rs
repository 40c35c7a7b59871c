//! Writes of persons. A rule calls [`take`], changes the person, and calls [`store`], which derives everything else:
//! the tier of each number, the notices of expiry, the erasure and the timer.

use std::sync::Arc;

use crate::accounts::{AccountKind, AccountStatus, Subscriber, Tier, movement};
use crate::base::ids::{AccountId, CustomerCode, Msisdn};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::compliance::blocklist;
use crate::compliance::persons::{Person, PersonPolicy};
use crate::fulfilment::lottery::awards::credit;
use crate::sms::identity::IdentitySms;
use crate::sms::notify::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::timer::{Timer, TimerKind};

/// Removes and returns a person, who must then be passed to [`store`].
pub(crate) fn take(state: &mut State, code: CustomerCode) -> Option<Person> {
    let rows = &mut state.compliance.persons;
    let person = rows.by_code.remove(&code)?;
    if let Some(national) = &person.identity.national_code {
        rows.by_national_code.remove(national);
    }
    rows.by_tier[person.tier() as usize] -= u64::from(!person.numbers.is_empty());
    if let Some(due) = person.review_at {
        state.timers.remove(&Timer::new(due, TimerKind::Person(code)));
    }
    Some(person)
}

/// Stores a person, or erases one whose retention period has ended.
pub(crate) fn store(state: &mut State, mut person: Person) {
    let all = Arc::clone(&state.compliance.policy);
    let now = state.now;
    let today = state.now.business_day();
    let policy = &all.persons;
    let is_open = person.numbers.iter().any(|msisdn| has_open_account(state, *msisdn));
    person.closed_at = if is_open { None } else { person.closed_at.or(Some(now)) };
    let erased_at = person.erased_at(policy);
    // A subscriber who is changing the number has no row for the moment, so the erasure could not reach it.
    if erased_at.is_some_and(|at| at <= now) && person.numbers.iter().all(|number| state.subscriber(*number).is_some())
    {
        erase(state, &person);
        return;
    }

    let lapses_on = person.lapses_on(policy);
    let was_lapsed = std::mem::replace(&mut person.is_lapsed, lapses_on.is_some_and(|day| day <= today));
    if let Some(mut spending) = state.compliance.persons.spending.get(&person.code) {
        // The spending under a higher tier would use up the limit of the lowest one, and so lock the balance.
        if !person.is_lapsed || person.granted == Tier::Anonymous {
            spending.lapse = None;
        } else if !was_lapsed {
            spending.lapse = Some((now, Money::ZERO));
        }
        state.entry.digest.feed(&spending);
        state.compliance.persons.spending.insert(person.code, &spending);
    }
    let notices = notice_days(&person, policy);
    let is_daytime = state.service_policy().in_service_hours(now) == now;
    let is_notice_due = is_daytime && notices.iter().any(|day| person.notified_on < *day && *day <= today);
    let sms = match person.identity.valid_until {
        _ if person.is_lapsed && !was_lapsed => Some(IdentitySms::Lapsed),
        Some(last_day) if is_notice_due && today <= last_day => Some(IdentitySms::Expiring { last_day }),
        _ => None,
    };
    if is_notice_due {
        person.notified_on = today;
    }
    for &msisdn in &person.numbers {
        if state.subscriber(msisdn).is_some_and(|row| row.tier != person.tier()) {
            set_tier(state, msisdn, person.tier());
            raise_default_limits(state, msisdn);
        }
        if let Some(sms) = sms.filter(|_| has_open_account(state, msisdn)) {
            notify(state, msisdn, SmsContent::Identity(sms));
        }
    }

    let next_notice = notices.into_iter().filter(|day| *day > person.notified_on).min();
    let notice_at = next_notice.map(|day| state.service_policy().in_service_hours(day.start().max(now)));
    let lapses_at = lapses_on.filter(|day| *day > today).map(BusinessDay::start);
    person.review_at = [notice_at, lapses_at, erased_at].into_iter().flatten().min();
    if let Some(due) = person.review_at {
        state.timers.insert(Timer::new(due, TimerKind::Person(person.code)), ());
    }
    state.entry.digest.feed(&person);
    let rows = &mut state.compliance.persons;
    rows.by_tier[person.tier() as usize] += u64::from(!person.numbers.is_empty());
    rows.codes.insert(person.identity.key, &person.code);
    if let Some(national) = person.identity.national_code {
        rows.by_national_code.insert(national, &person.code);
    }
    rows.by_code.insert(person.code, &person);
}

fn notice_days(person: &Person, policy: &PersonPolicy) -> Vec<BusinessDay> {
    let Some(last) = person.identity.valid_until.filter(|_| policy.expiry.enabled) else { return Vec::new() };
    policy.expiry.notice_days.iter().map(|days| BusinessDay(last.0.saturating_sub(u32::from(*days)))).collect()
}

pub(super) fn has_open_account(state: &State, msisdn: Msisdn) -> bool {
    let accounts = state.subscriber(msisdn).into_iter().flat_map(|subscriber| subscriber.accounts).flatten();
    accounts.filter_map(|id| state.account(id)).any(|account| account.status != AccountStatus::Closed)
}

/// Drops a person with the key, the ciphertext and the digest. The remaining numbers become unverified subscribers.
fn erase(state: &mut State, person: &Person) {
    state.entry.digest.feed(&person.code);
    state.compliance.persons.codes.remove(&person.identity.key);
    state.compliance.persons.spending.remove(&person.code);
    let tier = person.tier().min(state.compliance.policy.persons.starting_tier);
    for &msisdn in &person.numbers {
        let Some(()) = state.accounts.subscribers.update(&msisdn, |subscriber| subscriber.tier = tier) else {
            continue;
        };
        state.compliance.persons.unverified += 1;
        let code = issue_code(state);
        set_code(state, msisdn, code);
    }
}

/// Issues the next customer code.
pub(crate) fn issue_code(state: &mut State) -> CustomerCode {
    state.accounts.customers += 1;
    CustomerCode::issue(state.province, state.accounts.customers)
}

/// Gives a subscriber another customer code. The withdrawals follow, because their limit is summed by that code.
pub(super) fn set_code(state: &mut State, msisdn: Msisdn, code: CustomerCode) {
    let old = state.accounts.update_subscriber(msisdn, |row| std::mem::replace(&mut row.customer_code, code));
    blocklist::hooks::follow_code(state, old, code);
    let accounts = &state.accounts.by_id;
    state
        .accounts
        .withdrawals
        .reassign(old, code, |wallet| accounts.get(&wallet).is_some_and(|row| row.msisdn == msisdn));
}

/// Sets and records one subscriber's tier, and retries the prizes and the sweep that awaited a higher one.
pub(crate) fn set_tier(state: &mut State, msisdn: Msisdn, tier: Tier) {
    let replace_tier = |row: &mut Subscriber| (std::mem::replace(&mut row.tier, tier), row.accounts);
    let (before, accounts) = state.accounts.update_subscriber(msisdn, replace_tier);
    let newest = accounts.into_iter().flatten().max().expect("a subscriber has had an account");
    let change = AccountChange::TierRecorded { tier, checked_by: state.entry.actor_name() };
    movement::record_change(state, newest, change);
    if before != tier {
        notify(state, msisdn, SmsContent::TierChanged { tier });
    }
    credit::wake_prizes(state, msisdn);
    if let Some(wallet) = state.subscriber(msisdn).and_then(|row| row.accounts[AccountKind::StoredValue as usize]) {
        movement::schedule_sweep(state, wallet, state.now);
    }
}

/// Records which of an account's limits the subscriber has just chosen, so that they no longer follow the tier.
pub(crate) fn on_limits_chosen(state: &mut State, id: AccountId, per_payment: Option<Money>, daily: Option<Money>) {
    if per_payment.is_some() || daily.is_some() {
        let rows = &mut state.compliance.persons.chosen_limits;
        let before = rows.get(&id).copied().unwrap_or_default();
        rows.insert(id, (before.0 || per_payment.is_some(), before.1 || daily.is_some()));
    }
}

/// Raises the limits that a verified subscriber has never chosen to the tier's maximums, and sends them by SMS. A lower
/// tier changes no limit, because its maximums apply to every debit.
pub(crate) fn raise_default_limits(state: &mut State, msisdn: Msisdn) {
    let Some(Subscriber { tier, accounts, .. }) = state.subscriber(msisdn) else { return };
    for id in accounts.into_iter().flatten() {
        let Some(account) = state.account(id).filter(|row| row.status != AccountStatus::Closed) else { continue };
        let (kind, before) = (account.kind, (account.per_payment_limit, account.daily_limit));
        let maximums = state.policy.limits(kind, tier);
        let chosen = state.compliance.persons.chosen_limits.get(&id).copied().unwrap_or_default();
        let daily = if chosen.1 { before.1 } else { before.1.max(maximums.daily) };
        let per_payment = if chosen.0 { before.0 } else { before.0.max(maximums.per_payment.min(daily)) };
        let limits = (per_payment, daily);
        if limits != before {
            state.accounts.update(id, |account| (account.per_payment_limit, account.daily_limit) = limits);
            movement::record_change(state, id, AccountChange::Changed { password: false, limits });
            let limits = (per_payment, state.automatic_limit(msisdn, kind).map_or(daily, |max| max.min(daily)));
            notify(state, msisdn, SmsContent::AccountChanged { kind, password: false, limits });
        }
    }
}

/// Handles a subscriber who has lost the number. The number's next owner inherits neither the person nor the spending.
pub(crate) fn on_owner_left(state: &mut State, former: &Subscriber) {
    if let Some(mut person) = take(state, former.customer_code) {
        person.numbers.retain(|msisdn| *msisdn != former.msisdn);
        store(state, person);
    } else {
        state.compliance.persons.unverified -= 1;
        state.compliance.persons.spending.remove(&former.customer_code);
    }
}

/// Handles a subscriber who has moved from `old` to `new`, with the customer code.
pub(crate) fn on_number_changed(state: &mut State, code: CustomerCode, old: Msisdn, new: Msisdn) {
    if let Some(mut person) = take(state, code) {
        person.numbers.retain(|msisdn| *msisdn != old);
        person.numbers.push(new);
        store(state, person);
    }
}
