//! The policies that the national platform publishes. It applies them as a province does, but without notice.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::encoding;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::nation::{Subject, feed};
use crate::policy::{
    PolicyAuthors, PolicyPublication, PolicySetting, PolicyValue, SCHEDULED_MAX, activate, is_publishable_key,
};
use crate::state::State;

/// Maximum length of the list. It exceeds the number of scheduled changes by so much that the first two are active.
const PUBLICATIONS_MAX: usize = 2 * SCHEDULED_MAX;

/// Maximum size of the list, in bytes, so that its page fits into a log entry.
const BYTES_MAX: usize = 512 << 10;

/// Adds a publication.
///
/// # Errors
/// [`Refusal::PolicyScheduleExceeded`] if the list becomes too large.
pub(super) fn publish(state: &mut State, settings: Vec<PolicySetting>, active_from: LogTime) -> Result<(), Refusal> {
    let mut list = state.policy_rows.publications.clone();
    let id = list.iter().map(|row| row.id.plus_ms(1)).fold(state.now, LogTime::max);
    list.push(PolicyPublication { id, active_from, settings });
    list.sort_by_key(|row| (row.active_from, row.id));
    if list.len() > PUBLICATIONS_MAX {
        let mut first = list.remove(0);
        let second = &mut list[0];
        first.settings.retain(|old| second.settings.iter().all(|new| new.key != old.key));
        second.settings.extend(first.settings);
        second.id = second.id.max(first.id);
    }
    let mut bytes = Vec::new();
    encoding::encode_onto(&list, &mut bytes);
    if bytes.len() > BYTES_MAX {
        return Err(Refusal::PolicyScheduleExceeded);
    }
    receive(state, &list);
    feed::publish(state, Subject::Policies);
    Ok(())
}

pub(super) fn withdraw(state: &mut State, id: LogTime) {
    let mut list = state.policy_rows.publications.clone();
    list.retain(|row| row.id != id);
    receive(state, &list);
    feed::publish(state, Subject::Policies);
}

/// Schedules the publications that are new to this group, and forgets the withdrawn ones. One that changes a
/// province's values waits at least for its notice period.
pub(crate) fn receive(state: &mut State, list: &[PolicyPublication]) {
    let now = state.now;
    let mut list: Vec<_> = list.iter().take(PUBLICATIONS_MAX).cloned().collect();
    // The province does not rely on the platform to leave its own keys alone.
    list.iter_mut().for_each(|row| row.settings.retain(|setting| is_publishable_key(&setting.key)));
    if list == state.policy_rows.publications {
        return;
    }
    let active = state.policies().keys();
    let changes = |new: &PolicySetting| active.iter().any(|old| old.key == new.key && !is_same(&old.value, &new.value));
    let authors = if state.province.is_national() { activate::authors(state) } else { PolicyAuthors::default() };
    let rows = Arc::make_mut(&mut state.policy_rows);
    let after_notice = rows.nation.notice_end(now);
    let known = std::mem::replace(&mut rows.publications, list.clone());
    rows.scheduled.retain(|change| change.publication.is_none_or(|id| list.iter().any(|row| row.id == id)));
    for row in list.into_iter().filter(|row| known.iter().all(|old| old.id != row.id)) {
        let is_declinable = !state.province.is_national();
        // Values that are equal now could undo a later change of the province.
        let needs_notice = is_declinable && (row.active_from > now || row.settings.iter().any(changes));
        let active_from = row.active_from.max(if needs_notice { after_notice } else { now });
        rows.schedule(active_from, row.settings, Some(row.id), is_declinable, authors);
    }
    activate::activate_due(state, now);
}

fn is_same(one: &PolicyValue, other: &PolicyValue) -> bool {
    // A valid amount has exactly two decimals, but may have leading zeros.
    let number = |value: &PolicyValue| value.plain().replace('.', "").parse::<i64>().ok();
    one == other || number(one).is_some_and(|one| Some(one) == number(other))
}

impl State {
    /// Returns the keys whose values differ from the publications that no longer await their time here. The province has
    /// declined or changed them, or they contradicted its other values.
    #[must_use]
    pub fn keys_unlike_publications(&self) -> Vec<String> {
        published_keys(self, false)
    }

    /// Returns the keys whose active values are those that the national platform has published.
    #[must_use]
    pub fn keys_from_publications(&self) -> Vec<String> {
        published_keys(self, true)
    }
}

/// Returns the keys whose current values are, or are not, those that the platform has published.
fn published_keys(state: &State, are_same: bool) -> Vec<String> {
    let rows = &state.policy_rows;
    let mut published = BTreeMap::new();
    for row in rows.publications.iter().filter(|row| row.active_from <= state.now) {
        let is_waiting = rows.scheduled.iter().any(|change| change.publication == Some(row.id));
        published.extend(row.settings.iter().map(|setting| (&setting.key, (!is_waiting).then_some(&setting.value))));
    }
    if published.is_empty() {
        return Vec::new();
    }
    let found = state.policies().keys().into_iter().filter(|own| {
        let value = published.get(&own.key).copied().flatten();
        value.is_some_and(|value| is_same(value, &own.value) == are_same)
    });
    found.map(|own| own.key).collect()
}
