//! Loss reports (挂失). A report lies on top of any other freeze: it replaces none, outlasts each, and its lift ends
//! none.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::lines::events;
use crate::accounts::sign_out::{self, RevokeSessions};
use crate::accounts::{AccountStatus, Attempt, attempts, freeze_account};
use crate::base::ids::{AccountId, Msisdn, StaffName};
use crate::base::refusal::Refusal;
use crate::fulfilment::payment_codes;
use crate::sms::notify::notify;
use crate::sms::recovery::RecoverySms;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::ManualChange;
use crate::state::outcome::Outcome;
use crate::support::notes::SystemNote;
use crate::support::recovery::{LossReport, guards, identity, line_changes, rows};
use crate::support::work_orders::{WorkOrderKind, WorkOrderStatus, automatic};

/// Time after a lift in which the same caller must prove their identity to report the number again, in ms.
const REPEAT_AFTER_MS: u64 = 30 * 86_400_000;

/// Freezes all accounts of a lost phone, without an identity check. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReportLoss {
    /// The number of the lost phone.
    pub msisdn: Msisdn,
    /// The mobile number from which the loss is reported; `None` for a fixed line or a withheld number.
    pub caller: Option<Msisdn>,
}

impl StaffCommand for ReportLoss {
    fn case(&self, state: &State) -> Case {
        let caller = self.caller.map(|caller| state.audit_name_of(caller));
        Case::new(Permission::LossReport, "loss-report").customer(Some(self.msisdn)).after(json!({ "caller": caller }))
    }
}

/// Applies [`ReportLoss`], and revokes everything that the phone could still use.
///
/// # Errors
/// In this order: those of [`identity::subscriber_at_home`]; [`Refusal::NotPermitted`] without an agent;
/// [`Refusal::LossReported`]; [`Refusal::LossReportLimitReached`].
pub(crate) fn report_loss(state: &mut State, command: &ReportLoss) -> Result<Outcome, Refusal> {
    let &ReportLoss { msisdn, caller } = command;
    let all = identity::subscriber_at_home(state, msisdn)?.accounts;
    let by = state.entry.actor.ok_or(Refusal::NotPermitted)?;
    guards::check_not_lost(state, msisdn)?;
    let taken = check_limits(state, command, by)?;

    // All checks have passed; nothing below may fail.
    let today = state.now.business_day();
    state.support.recovery.reports.insert(by, (today, taken + 1));
    if let Some(caller) = caller {
        attempts::count(state, caller, Attempt::LossReport);
    }
    let is_active = |id: &AccountId| state.account(*id).is_some_and(|row| row.status == AccountStatus::Active);
    let accounts: Vec<AccountId> = all.into_iter().flatten().filter(is_active).collect();
    for &account in &accounts {
        freeze_account::freeze(state, account, None).expect("the account is active");
        state.entry.record_initiator(ManualChange::Frozen(account), &by.to_string(), "loss report");
    }
    sign_out::revoke_sessions(state, &RevokeSessions { msisdn }).expect("a revocation never fails");
    events::expire_sms_codes(state, msisdn);
    payment_codes::issue::expire_codes_of(state, msisdn);

    let received = note("已受理挂失。", "The loss of the phone was reported.");
    let work_order = automatic::open(state, WorkOrderKind::LossReport, msisdn, None, None, None, received);
    let frozen = note("全部账户已冻结，核验身份后方可解除。", "All accounts are frozen until an identity check.");
    automatic::set_status(state, work_order, WorkOrderStatus::Solved, frozen);
    let at = state.now;
    rows::change(state, msisdn, |row| {
        line_changes::withdraw(row);
        row.loss = Some(Box::new(LossReport { at, by, caller, accounts, is_sim_replaced: false, work_order }));
    });
    notify(state, msisdn, SmsContent::Recovery(RecoverySms::LossReported));
    Ok(Outcome::Done)
}

/// Records a loss that was reported to the old system `source`. The caller has frozen `accounts` for it.
pub(crate) fn adopt_report(state: &mut State, msisdn: Msisdn, source: StaffName, accounts: Vec<AccountId>) {
    // The old system keeps the work order, so this id names none, like that of a removed one.
    let work_order = state.ids.issue(state.now, state.province);
    let report = LossReport { at: state.now, by: source, caller: None, accounts, is_sim_replaced: false, work_order };
    rows::change(state, msisdn, |row| row.loss = Some(Box::new(report)));
}

/// Checks the limits of the agent and the caller, and returns the number of the agent's reports today. No limit is per
/// victim, because an attacker could use it up before stealing the phone.
fn check_limits(state: &State, &ReportLoss { msisdn, caller }: &ReportLoss, agent: StaffName) -> Result<u8, Refusal> {
    let today = state.now.business_day();
    let taken = state.support.recovery.reports.get(&agent).filter(|(day, _)| *day == today).map_or(0, |row| row.1);
    if taken >= state.support.policy.loss_reports_per_agent_max {
        return Err(Refusal::LossReportLimitReached);
    }
    if identity::proof_of_maker(state, msisdn).is_err() {
        // Callers without a number share no limit, because one of them could use it up. The agent's limit bounds them.
        caller.map_or(Ok(()), |caller| attempts::check(state, caller, Attempt::LossReport, 1))?;
        let lifted = rows::get(state, msisdn).and_then(|row| row.lifted);
        if lifted.is_some_and(|(earlier, at)| earlier == caller && state.now < at.plus_ms(REPEAT_AFTER_MS)) {
            return Err(Refusal::LossReportLimitReached);
        }
    }
    Ok(taken)
}

fn note(zh: &str, en: &str) -> SystemNote {
    SystemNote { zh: zh.to_owned(), en: en.to_owned() }
}

/// Lifts a loss report (解除挂失) after an identity check. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LiftLossReport {
    /// The subscriber's number.
    pub msisdn: Msisdn,
}

impl StaffCommand for LiftLossReport {
    fn case(&self, state: &State) -> Case {
        identity::case_with_proof(state, Permission::LossLift, "loss-report", self.msisdn)
            .undoes(state.loss_report(self.msisdn).map(|report| report.work_order))
    }
}

/// Applies [`LiftLossReport`]. The thief can read three of the four answers on the phone, so a recorded ID document must
/// be known. Without one, the subscriber must visit.
///
/// # Errors
/// In this order: those of [`identity::subscriber_at_home`]; [`Refusal::LossNotReported`];
/// [`Refusal::IdentityCheckNeeded`]; [`Refusal::IdDocumentNeeded`]; [`Refusal::InPersonOnly`].
pub(crate) fn lift_loss_report(
    state: &mut State,
    &LiftLossReport { msisdn }: &LiftLossReport,
) -> Result<Outcome, Refusal> {
    identity::subscriber_at_home(state, msisdn)?;
    let report = state.loss_report(msisdn).ok_or(Refusal::LossNotReported)?.clone();
    let proof = identity::proof_of_maker(state, msisdn)?;
    identity::check_id_document_known(state, msisdn, proof)?;
    if proof.is_weak() {
        return Err(Refusal::InPersonOnly);
    }

    // All checks have passed; nothing below may fail.
    let now = state.now;
    rows::change(state, msisdn, |row| {
        (row.loss, row.lifted) = (None, Some((report.caller, now)));
    });
    for account in report.accounts {
        let is_frozen = state.account(account).is_some_and(|row| matches!(row.status, AccountStatus::Frozen { .. }));
        if is_frozen && state.accounts.back_office_freezes.get(&account).is_none() {
            freeze_account::unfreeze(state, account);
            state.entry.record_initiator(ManualChange::Unfrozen(account), &state.entry.actor_name(), "loss report");
        }
    }
    automatic::note(state, report.work_order, note("挂失已解除。", "The loss report was lifted."));
    notify(state, msisdn, SmsContent::Recovery(RecoverySms::LossLifted));
    Ok(Outcome::Done)
}
