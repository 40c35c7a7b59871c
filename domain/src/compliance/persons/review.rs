//! The timers of persons: notices of expiry, the end of the grace period, and erasure.

use crate::base::ids::CustomerCode;
use crate::compliance::CompliancePolicy;
use crate::compliance::persons::{lowering, rows};
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Number of persons that one timer reviews after a change of the policy.
const SCAN_PAGE: usize = 256;
/// Time between two such pages, in ms.
const SCAN_INTERVAL_MS: u64 = 100;
/// Number of switches of the spending limits that are remembered.
const SWITCHES_MAX: usize = 32;

fn review(state: &mut State, code: CustomerCode) {
    if let Some(person) = rows::take(state, code) {
        rows::store(state, person);
    }
}

pub(crate) fn on_timer(state: &mut State, timer: Timer, code: CustomerCode) {
    state.timers.remove(&timer);
    review(state, code);
}

/// Records a switch of the spending limits, and starts a review of all persons if a period of their timers has changed.
pub(crate) fn on_policy_changed(state: &mut State, old: &CompliancePolicy) {
    lowering::on_policy_changed(state, &old.persons);
    let (old, new) = (&old.persons, &state.compliance.policy.persons);
    let is_changed = old.expiry != new.expiry || old.retention_days != new.retention_days;
    if old.spending.enabled != new.spending.enabled {
        let switches = &mut state.compliance.persons.switched_at;
        switches.push(state.now);
        if switches.len() > SWITCHES_MAX {
            *switches = switches.split_off(2);
        }
    }
    if let Some(first) = state.compliance.persons.by_code.first_key().filter(|_| is_changed) {
        state.timers.insert(Timer::new(state.now, TimerKind::PersonScan(first)), ());
    }
}

pub(crate) fn on_scan_timer(state: &mut State, timer: Timer, first: CustomerCode) {
    state.timers.remove(&timer);
    let codes = state.compliance.persons.by_code.iter_from(first).map(|(code, _)| code);
    let page: Vec<_> = codes.take(SCAN_PAGE + 1).collect();
    for (at, code) in page.into_iter().enumerate() {
        if at == SCAN_PAGE || !state.entry.has_capacity() {
            state.timers.insert(Timer::new(state.now.plus_ms(SCAN_INTERVAL_MS), TimerKind::PersonScan(code)), ());
            return;
        }
        review(state, code);
    }
}
