//! The staff commands that change, schedule, publish and cancel values of the policy.

use std::sync::Arc;

use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::policy::{
    AUDIT_SUBJECT, ApplyPolicy, CancelPolicyChange, PolicySetting, SCHEDULED_MAX, ScheduledPolicy, activate,
    is_accounting_key, is_publishable_key, publish,
};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum time from the approval of a change to its activation, in ms.
const LEAD_MS_MAX: u64 = 366 * 86_400_000;

/// Describes a change of `settings`.
///
/// The permission follows from the keys that the command names, not from the values that differ now. Otherwise a key
/// could be approved while it was equal, and take effect after another change had made it differ.
fn case_of(state: &State, settings: &[PolicySetting], active_from: Option<LogTime>, is_published: bool) -> Case {
    let permission = if is_published {
        Permission::PolicyPublish
    } else if settings.iter().any(|setting| is_accounting_key(&setting.key)) {
        Permission::AgreementSet
    } else {
        Permission::PolicySet
    };
    let [mut before, mut after] = activate::audit_values(state, settings);
    // A checker sees only the keys that differ. An equal value may still undo a scheduled change, or a province's value.
    if let Some(before) = before.as_object_mut() {
        before.retain(|key, value| after[key.as_str()] != *value);
    }
    if let Some(at) = active_from {
        after["active_from"] = at.to_string().into();
    }
    Case::new(permission, AUDIT_SUBJECT).before(before).after(after)
}

impl StaffCommand for ApplyPolicy {
    fn case(&self, state: &State) -> Case {
        case_of(state, &self.settings, self.active_from, self.publish)
    }
}

/// Activates, schedules or publishes new values.
///
/// # Errors
/// In this order: [`Refusal::PolicyNotNational`], [`Refusal::PolicyOutdated`], [`Refusal::PolicyUnchanged`] if there is
/// no setting, [`Refusal::PolicyInconsistent`], also for a provincial key in a publication, and
/// [`Refusal::PolicyScheduleExceeded`].
pub(crate) fn apply_policy(state: &mut State, command: &ApplyPolicy) -> Result<Outcome, Refusal> {
    let (settings, now) = (&command.settings, state.now);
    if command.publish && !state.province.is_national() {
        return Err(Refusal::PolicyNotNational);
    }
    if command.based_on.is_some_and(|version| state.policy_rows.is_outdated(version, settings)) {
        return Err(Refusal::PolicyOutdated);
    }
    if settings.is_empty() {
        return Err(Refusal::PolicyUnchanged);
    }
    if command.publish && !settings.iter().all(|setting| is_publishable_key(&setting.key)) {
        return Err(Refusal::PolicyInconsistent);
    }
    activate::checked(state, settings)?;
    let active_from = command.active_from.unwrap_or(now).max(now);
    let own = state.policy_rows.scheduled.iter().filter(|row| is_own(state, row));
    if active_from > now && (own.count() >= SCHEDULED_MAX || active_from.ms_since(now) > LEAD_MS_MAX) {
        return Err(Refusal::PolicyScheduleExceeded);
    }
    state.entry.digest.feed(command);
    let authors = activate::authors(state);
    if command.publish {
        publish::publish(state, settings.clone(), active_from)?;
    } else if active_from > now {
        Arc::make_mut(&mut state.policy_rows).schedule(active_from, settings.clone(), None, false, authors);
    } else {
        activate::activate(state, settings, now, false, authors)?;
    }
    Ok(Outcome::Done)
}

/// Returns `true` unless another group, the national platform, has decided the change.
fn is_own(state: &State, row: &ScheduledPolicy) -> bool {
    row.publication.is_none() || state.province.is_national()
}

fn scheduled(state: &State, number: u64) -> Option<&ScheduledPolicy> {
    state.policy_rows.scheduled.iter().find(|row| row.number == number)
}

impl StaffCommand for CancelPolicyChange {
    /// A cancellation needs the permission of its change, because it can keep a weaker rule active.
    fn case(&self, state: &State) -> Case {
        let Some(row) = scheduled(state, self.number) else { return Case::new(Permission::PolicySet, AUDIT_SUBJECT) };
        let change =
            case_of(state, &row.settings, Some(row.active_from), row.publication.is_some() && !row.is_declinable);
        let mut case = Case::new(change.permission, AUDIT_SUBJECT).before(change.after);
        case.about.push(format!("cancellation:{}", self.number));
        case
    }
}

/// Cancels a scheduled change.
///
/// # Errors
/// [`Refusal::PolicyNotScheduled`].
pub(crate) fn cancel_change(state: &mut State, command: &CancelPolicyChange) -> Result<Outcome, Refusal> {
    let row = scheduled(state, command.number).ok_or(Refusal::PolicyNotScheduled)?;
    let publication = row.publication.filter(|_| state.province.is_national());
    state.entry.digest.feed(command);
    match publication {
        Some(id) => publish::withdraw(state, id),
        None => Arc::make_mut(&mut state.policy_rows).scheduled.retain(|row| row.number != command.number),
    }
    Ok(Outcome::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file with keys of both kinds is checked against `agreement.set` alone.
    #[test]
    fn permission_for_accounting_keys_is_at_least_as_strict_as_that_for_other_keys() {
        let [other, accounting, national] =
            [Permission::PolicySet, Permission::AgreementSet, Permission::PolicyPublish].map(Permission::rule);
        assert!(accounting.makers.iter().all(|role| other.makers.contains(role)));
        assert!(accounting.checkers.iter().chain(national.checkers).all(|role| other.checkers.contains(role)));
        assert!(Permission::AgreementSet.always_needs_approval() && Permission::PolicyPublish.always_needs_approval());
    }
}
