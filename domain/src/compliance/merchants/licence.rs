//! The expiry of an SP's licences: notices, the block of new products, suspension and its end (compliance 4.2).
//!
//! Every step is derived from the documents, the policy and the date. One timer compares all SPs with that result each
//! day and after a change of the policy, so no timer depends on a figure of the policy.

use crate::base::ids::SpId;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::CompliancePolicy;
use crate::compliance::merchants::{LicenceScan, MerchantNotice, SupervisionEvent, history};
use crate::nation::{Subject, feed};
use crate::sps::admission::DocumentKind;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Number of SPs that one timer checks.
const SCAN_PAGE: usize = 256;
/// Time between two pages, in ms.
const SCAN_INTERVAL_MS: u64 = 100;

/// The licence of an SP that expires first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Licence {
    /// Kind of document.
    pub kind: DocumentKind,
    /// Its last valid day.
    pub valid_until: BusinessDay,
    /// The day on which the SP is suspended unless it renews the licence; `None` if the policy does not enforce
    /// licences.
    pub suspension_on: Option<BusinessDay>,
}

impl State {
    /// Returns the SP's licence that expires first, or `None` if the SP was admitted without documents.
    #[must_use]
    pub fn licence_of(&self, sp: SpId) -> Option<Licence> {
        let policy = &self.compliance.policy.merchants.licences;
        let licences = self.application_of(sp)?.documents.iter().filter(|document| match document.kind {
            DocumentKind::BusinessLicence => true,
            DocumentKind::TelecomLicence | DocumentKind::TradePermit => policy.includes_permits,
            _ => false,
        });
        let first = licences.min_by_key(|document| document.valid_until)?;
        let grace_from = self.compliance.merchants.licences_enforced_since.map(|day| day.max(first.valid_until.next()));
        let suspension_on = grace_from.map(|day| BusinessDay(day.0 + u32::from(policy.grace_days)));
        Some(Licence { kind: first.kind, valid_until: first.valid_until, suspension_on })
    }

    /// Returns `true` if an SP is suspended only because a licence has expired, so that a renewal resumes it.
    #[must_use]
    pub fn is_suspended_for_licence(&self, sp: SpId) -> bool {
        self.compliance.merchants.by_sp.get(&sp).is_some_and(|row| row.is_suspended_for_licence)
    }
}

/// Checks that an SP may upload and publish products.
///
/// # Errors
/// [`Refusal::SpLicenceExpired`].
pub(crate) fn check_licence(state: &State, sp: SpId) -> Result<(), Refusal> {
    let enforced = state.licence_of(sp).filter(|licence| licence.suspension_on.is_some());
    let has_expired = enforced.is_some_and(|licence| licence.valid_until < state.now.business_day());
    if has_expired { Err(Refusal::SpLicenceExpired) } else { Ok(()) }
}

/// Returns the licence for which an SP must be suspended now.
pub(crate) fn overdue(state: &State, sp: SpId) -> Option<Licence> {
    state.licence_of(sp).filter(|licence| licence.suspension_on.is_some_and(|day| day <= state.now.business_day()))
}

/// Hands the SP's status over to staff, so that a renewal does not end a suspension that they have ordered.
pub(crate) fn hand_over(state: &mut State, sp: SpId) {
    if state.is_suspended_for_licence(sp) {
        history::row_mut(state, sp).is_suspended_for_licence = false;
        state.entry.digest.feed(&sp);
    }
}

/// Suspends, resumes or notifies an SP as its licences require today. Idempotent.
pub(crate) fn enforce(state: &mut State, sp: SpId) {
    if let Some(licence) = overdue(state, sp) {
        if state.sp(sp).is_some_and(|row| !row.suspended) {
            set_suspended(state, sp, true);
            history::notify(state, sp, MerchantNotice::Suspended(licence.kind));
        }
        return;
    }
    if state.is_suspended_for_licence(sp) {
        set_suspended(state, sp, false);
        history::notify(state, sp, MerchantNotice::Resumed);
    }
    send_due_notice(state, sp);
}

fn set_suspended(state: &mut State, sp: SpId, suspended: bool) {
    state.sps.by_id.get_mut(&sp).expect("SPs are never removed").suspended = suspended;
    feed::publish(state, Subject::Sp(sp));
    history::row_mut(state, sp).is_suspended_for_licence = suspended;
    let event = if suspended { SupervisionEvent::Suspended } else { SupervisionEvent::Resumed };
    history::append(state, sp, event, None, None);
}

/// Sends the latest notice whose day has come, unless it was sent. Earlier notices that were missed are skipped.
/// Outside the hours of customer service, the notice is left to a later scan.
fn send_due_notice(state: &mut State, sp: SpId) {
    if state.service_policy().in_service_hours(state.now) > state.now {
        return;
    }
    let Some(Licence { kind, valid_until, suspension_on: Some(suspension_on) }) = state.licence_of(sp) else { return };
    let days_left = valid_until.next().0.saturating_sub(state.now.business_day().0);
    let notice_days = state.compliance.policy.merchants.licences.notice_days.iter().copied().chain([0]);
    let Some(days) = notice_days.filter(|days| days_left <= u32::from(*days)).min() else { return };
    let notified = state.compliance.merchants.by_sp.get(&sp).and_then(|row| row.notified);
    if notified.is_some_and(|(until, sent)| until == valid_until && sent <= days) {
        return;
    }
    history::row_mut(state, sp).notified = Some((valid_until, days));
    let notice = match days_left {
        0 => MerchantNotice::LicenceExpired(kind, suspension_on),
        _ => MerchantNotice::LicenceExpiring(kind, valid_until),
    };
    history::notify(state, sp, notice);
}

fn schedule(state: &mut State, due: LogTime, resume: Option<(SpId, BusinessDay)>) {
    if let Some(old) = state.compliance.merchants.scan.replace(LicenceScan { due, resume }) {
        state.timers.remove(&Timer::new(old.due, TimerKind::LicenceScan));
    }
    state.timers.insert(Timer::new(due, TimerKind::LicenceScan), ());
}

/// Enforces the licences of the next page of SPs.
pub(crate) fn on_timer(state: &mut State, timer: Timer) {
    state.timers.remove(&timer);
    let Some(scan) = state.compliance.merchants.scan.take() else { return };
    let Some((first, day)) = scan.resume.or_else(|| Some((state.sps().next()?.id, state.now.business_day()))) else {
        return schedule_next_scan(state, state.now.business_day());
    };
    let page: Vec<SpId> = state.sps.by_id.iter_from(first).map(|(id, _)| *id).take(SCAN_PAGE + 1).collect();
    for (position, sp) in page.into_iter().enumerate() {
        if position == SCAN_PAGE || !state.entry.has_capacity() {
            return schedule(state, state.now.plus_ms(SCAN_INTERVAL_MS), Some((sp, day)));
        }
        enforce(state, sp);
    }
    schedule_next_scan(state, day);
}

/// Schedules the scan that follows one of `day`. The scan at midnight suspends, and the one in the morning notifies.
fn schedule_next_scan(state: &mut State, day: BusinessDay) {
    if state.compliance.policy.merchants.licences.enabled {
        let morning = state.service_policy().in_service_hours(day.start());
        schedule(state, if state.now < morning { morning } else { day.next().start() }, None);
    }
}

/// Checks all licences again if their rules have changed, and forgets the day's sales if they are no longer limited.
pub(crate) fn on_policy_changed(state: &mut State, old: &CompliancePolicy) {
    let (policy, rows) = (&state.compliance.policy.merchants, &mut state.compliance.merchants);
    if !policy.limits.enabled {
        rows.sales = Table::default();
    }
    let since = rows.licences_enforced_since.unwrap_or(state.now.business_day());
    rows.licences_enforced_since = policy.licences.enabled.then_some(since);
    if policy.licences != old.merchants.licences {
        schedule(state, state.now, None);
    }
}
