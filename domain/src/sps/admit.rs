//! Direct admission, suspension and resumption of SPs, and their webhook URLs (source §7.1).

use crate::base::ids::SpId;
use crate::base::refusal::Refusal;
use crate::compliance::merchants::licence;
use crate::nation::{Subject, feed};
use crate::sps::Sp;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Command to admit an SP without an application.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AdmitSp {
    /// The SP's name.
    pub name: String,
    /// The SP's webhook URL (HTTP).
    pub webhook_url: String,
}

impl StaffCommand for AdmitSp {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::SpAdd, &self.name).after(json!({ "webhook_url": self.webhook_url }))
    }
}

/// Admits an SP.
///
/// # Errors
/// [`Refusal::SpApplicationRequired`] if the policy requires a profile. Such an SP would have no licence and no grade.
pub(crate) fn admit_sp(state: &mut State, AdmitSp { name, webhook_url }: &AdmitSp) -> Result<Outcome, Refusal> {
    if state.compliance.policy.merchants.profile_required {
        return Err(Refusal::SpApplicationRequired);
    }
    Ok(Outcome::Sp(add_sp(state, name, webhook_url)))
}

/// Creates an active SP and returns its id.
pub(crate) fn add_sp(state: &mut State, name: &str, webhook_url: &str) -> SpId {
    let id: SpId = state.ids.issue(state.now, state.province);
    let sp =
        Sp { id, name: name.to_owned(), webhook_url: webhook_url.to_owned(), suspended: false, admitted_at: state.now };
    state.sps.by_id.insert(id, sp);
    feed::publish(state, Subject::Sp(id));
    id
}

/// Command to suspend or resume an SP, with immediate effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetSpSuspended {
    /// The SP to change.
    pub sp: SpId,
    /// `true` to suspend, `false` to resume.
    pub suspended: bool,
}

impl StaffCommand for SetSpSuspended {
    fn case(&self, state: &State) -> Case {
        Case::of_sp(if self.suspended { Permission::SpSuspend } else { Permission::SpResume }, self.sp)
            .undoes((state.sp(self.sp).map(|sp| sp.suspended), state.is_suspended_for_risk(self.sp)))
    }
}

/// Suspends or resumes an SP. Orders in flight are not affected. Suspending an SP that an expired licence has
/// suspended keeps it suspended after the renewal.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; [`Refusal::WrongSpStatus`] if the SP already has that status;
/// [`Refusal::SpLicenceExpired`] if the SP must renew a licence before it is resumed.
pub(crate) fn set_sp_suspended(
    state: &mut State,
    &SetSpSuspended { sp: id, suspended }: &SetSpSuspended,
) -> Result<Outcome, Refusal> {
    if state.sp(id).ok_or(Refusal::SpNotFound)?.suspended == suspended && !state.is_suspended_for_licence(id) {
        return Err(Refusal::WrongSpStatus);
    }
    if !suspended && licence::overdue(state, id).is_some() {
        return Err(Refusal::SpLicenceExpired);
    }
    licence::hand_over(state, id);
    if !suspended {
        state.sps.suspended_for_risk.remove(&id);
    }
    state.sps.by_id.get_mut(&id).expect("just found").suspended = suspended;
    feed::publish(state, Subject::Sp(id));
    Ok(Outcome::Sp(id))
}

/// Suspends an SP for a risk case, and holds its payouts and refunds. It may be suspended for another reason already.
pub(crate) fn suspend_for_risk(state: &mut State, sp: SpId) {
    let suspended = set_sp_suspended(state, &SetSpSuspended { sp, suspended: true });
    assert!(matches!(suspended, Ok(_) | Err(Refusal::WrongSpStatus)), "the rule has found the SP");
    state.sps.suspended_for_risk.insert(sp, ());
}

impl State {
    /// Returns `true` if a risk case has suspended the SP, and it has not been resumed since.
    #[must_use]
    pub fn is_suspended_for_risk(&self, sp: SpId) -> bool {
        self.sps.suspended_for_risk.get(&sp).is_some()
    }
}

/// Command to change an SP's webhook URL. It requires maker-checker approval, because the receiver confirms deliveries
/// and states the amounts of bills.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetWebhookUrl {
    /// The SP to change.
    pub sp: SpId,
    /// The new URL.
    pub webhook_url: String,
}

impl StaffCommand for SetWebhookUrl {
    fn case(&self, state: &State) -> Case {
        Case::of_sp(Permission::SpWebhook, self.sp)
            .before(state.sp(self.sp).map(|sp| json!({ "webhook_url": sp.webhook_url })))
            .after(json!({ "webhook_url": self.webhook_url }))
    }
}

/// Changes an SP's webhook URL, also for the webhooks that are still queued.
///
/// # Errors
/// [`Refusal::SpNotFound`].
pub(crate) fn set_webhook_url(state: &mut State, command: &SetWebhookUrl) -> Result<Outcome, Refusal> {
    state.sps.by_id.get_mut(&command.sp).ok_or(Refusal::SpNotFound)?.webhook_url.clone_from(&command.webhook_url);
    state.entry.digest.feed(command);
    Ok(Outcome::Done)
}
