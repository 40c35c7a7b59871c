//! The SMS that announce a new version of the service agreement to every subscriber with an open account.

use crate::accounts::{AccountSelector, AccountStatus, Subscriber};
use crate::base::ids::Msisdn;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::disclosures::Notices;
use crate::sms::notify::notify_number;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::timer::{Timer, TimerKind};

/// Number of subscribers that one step examines.
pub(crate) const PAGE: usize = 250;
/// Interval between two steps, in ms. It leaves room in the outbox for the SMS of payments.
pub(crate) const PAGE_INTERVAL_MS: u64 = 1_000;
/// Number of unsent SMS of the previous page from which the next page waits, so that an outage cannot fill the outbox.
pub(crate) const UNSENT_MAX: usize = PAGE / 5;

/// Starts an announcement. One that is in progress starts again from the first subscriber, and keeps its timer.
pub(super) fn start(state: &mut State, first_day: BusinessDay) {
    if state.compliance.disclosures.notices.replace(Notices { first_day, after: None, page: None }).is_none() {
        schedule(state, state.now);
    }
}

/// Tells a number that had no open account before, unless the announcement will still reach it.
pub(crate) fn on_first_account(state: &mut State, msisdn: Msisdn) {
    let is_passed = state.compliance.disclosures.notices.is_none_or(|notices| Some(msisdn) <= notices.after);
    if is_passed && let Some((_, first_day)) = state.announced_agreement().and_then(|row| row.announcement) {
        notify_number(state, msisdn, SmsContent::AgreementAnnounced { first_day });
    }
}

/// Tells the next page of subscribers.
pub(crate) fn on_timer(state: &mut State, timer: Timer) {
    state.timers.remove(&timer);
    let Some(Notices { first_day, after, page }) = state.compliance.disclosures.notices else { return };
    let unsent = page.map_or(0, |(first, last)| state.effects_from(first).take_while(|row| row.id <= last).count());
    if unsent >= UNSENT_MAX || state.service_policy().in_service_hours(state.now) > state.now {
        return schedule(state, state.now.plus_ms(PAGE_INTERVAL_MS));
    }
    let rest = state.accounts.subscribers.keys_from(after.unwrap_or(Msisdn::PLACEHOLDER));
    let numbers: Vec<Msisdn> = rest.filter(|msisdn| Some(*msisdn) > after).take(PAGE).collect();
    let mut page = None;
    for &to in &numbers {
        // The default account is closed only if all others are.
        let default = state.select_account(to, AccountSelector::Default);
        let is_open = default.is_some_and(|account| account.status != AccountStatus::Closed);
        if is_open && let Some(Subscriber { language, .. }) = state.subscriber(to) {
            let id =
                state.add_effect(Effect::Sms { to, language, content: SmsContent::AgreementAnnounced { first_day } });
            page = Some((page.map_or(id, |(first, _)| first), id));
        }
    }
    let has_more = numbers.len() == PAGE;
    state.compliance.disclosures.notices =
        has_more.then_some(Notices { first_day, after: numbers.last().copied(), page });
    if has_more {
        schedule(state, state.now.plus_ms(PAGE_INTERVAL_MS));
    }
}

fn schedule(state: &mut State, earliest: LogTime) {
    let due = state.service_policy().in_service_hours(earliest);
    state.timers.insert(Timer::new(due, TimerKind::AgreementNotices), ());
}
