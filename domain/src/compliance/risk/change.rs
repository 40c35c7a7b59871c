//! A compliance officer's decision on a risk case, and the measures against its subject.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::WorkOrderId;
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::compliance::blocklist::freeze;
use crate::compliance::merchants::grade;
use crate::compliance::risk::{CaseAction, CaseStatus, RiskCase, RiskSubject, open};
use crate::sps::admit;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::notes::SystemNote;
use crate::support::work_orders::automatic;

/// A decision or a measure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CaseChange {
    /// Ends an open case as a false alarm.
    FalseAlarm,
    /// Ends an open case as confirmed.
    Confirm,
    /// Ends an open or confirmed case as reported, with the regulator's receipt number. Needs a checker.
    Report(String),
    /// Freezes the subject with a blocklist entry.
    Freeze,
    /// Lifts that freeze. Needs a checker.
    Unfreeze,
    /// Suspends the SP, and holds its payouts and refunds.
    Suspend,
    /// Opens no case about the subject for this number of days; zero ends that. Needs a checker.
    Ignore(u8),
}

/// Command to decide a risk case, or to take a measure from it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeRiskCase {
    /// The case.
    pub case: WorkOrderId,
    /// The decision or the measure.
    pub change: CaseChange,
    /// The officer's reason.
    pub text: String,
}

impl StaffCommand for ChangeRiskCase {
    /// Names no subscriber, so that a subscriber's audit records and approval requests do not reveal the case.
    fn case(&self, state: &State) -> Case {
        let (permission, after) = match &self.change {
            CaseChange::FalseAlarm => (Permission::RiskCaseHandle, json!({ "status": "false_alarm" })),
            CaseChange::Confirm => (Permission::RiskCaseHandle, json!({ "status": "confirmed" })),
            CaseChange::Report(receipt) => {
                (Permission::RiskCaseReport, json!({ "status": "reported", "receipt_number": receipt }))
            }
            CaseChange::Freeze => (Permission::RiskCaseHandle, json!({ "action": "freeze" })),
            CaseChange::Unfreeze => (Permission::RiskCaseRelax, json!({ "action": "unfreeze" })),
            CaseChange::Suspend => (Permission::RiskCaseHandle, json!({ "action": "suspend" })),
            CaseChange::Ignore(days) => (Permission::RiskCaseRelax, json!({ "action": "ignore", "days": days })),
        };
        let row = state.risk_case(self.case);
        let customers = row.map(|row| state.risk_numbers(row)).unwrap_or_default();
        let case = Case { customers, reason: Some(self.text.clone()), ..Case::new(permission, self.case) }.after(after);
        match (&self.change, row) {
            (CaseChange::Unfreeze, Some(row)) => case.undoes(freeze::active(state, row)),
            (CaseChange::Ignore(_), Some(row)) => {
                case.undoes(state.risk_cases_of(row.subject).filter_map(|other| other.ignored).collect::<Vec<_>>())
            }
            _ => case,
        }
    }
}

/// Applies a decision or a measure.
///
/// # Errors
/// In this order: [`Refusal::RiskCaseNotFound`]; [`Refusal::RiskCaseDecided`]; [`Refusal::RiskIgnoreTooLong`];
/// [`Refusal::RiskActionNotApplicable`].
pub(crate) fn change_risk_case(state: &mut State, command: &ChangeRiskCase) -> Result<Outcome, Refusal> {
    let mut case = state.risk_case(command.case).ok_or(Refusal::RiskCaseNotFound)?.clone();
    let (id, text) = (case.id, command.text.as_str());
    state.check_risk_case_change(&case, &command.change)?;

    // All checks have passed; nothing below may fail.
    let action = match &command.change {
        CaseChange::FalseAlarm => return Ok(decide(state, case, CaseStatus::FalseAlarm, text)),
        CaseChange::Confirm => return Ok(decide(state, case, CaseStatus::Confirmed, text)),
        CaseChange::Report(receipt) => {
            case.receipt = Some(receipt.clone());
            return Ok(decide(state, case, CaseStatus::Reported, text));
        }
        CaseChange::Freeze => {
            freeze::freeze(state, &case);
            CaseAction::Frozen
        }
        CaseChange::Unfreeze => {
            freeze::unfreeze(state, &case);
            CaseAction::Unfrozen
        }
        CaseChange::Suspend => {
            if let RiskSubject::Sp(sp) = case.subject {
                admit::suspend_for_risk(state, sp);
            }
            CaseAction::Suspended
        }
        CaseChange::Ignore(days) => {
            ignore(state, &case, *days);
            CaseAction::Ignored(*days)
        }
    };
    open::note_action(state, id, action);
    automatic::add_reason(state, id, text);
    Ok(Outcome::Done)
}

/// Replaces the periods in which a case's subject is ignored from now on.
fn ignore(state: &mut State, case: &RiskCase, days: u8) {
    let now = state.now;
    let is_running = |other: &&RiskCase| other.ignored.is_some_and(|(_, until)| until > now);
    let running: Vec<WorkOrderId> = state.risk_cases_of(case.subject).filter(is_running).map(|it| it.id).collect();
    for id in &running {
        let other = state.compliance.risk.cases.get_mut(id).expect("just found");
        other.ignored = other.ignored.map(|(from, _)| (from, now));
    }
    let from = case.ignored.filter(|_| running.contains(&case.id)).map_or(now, |(from, _)| from);
    let period = (from, now.plus_ms(u64::from(days) * DAY_MS));
    state.entry.digest.feed(&(case.id, period));
    state.compliance.risk.cases.get_mut(&case.id).expect("the case exists").ignored = Some(period);
}

fn decide(state: &mut State, mut case: RiskCase, status: CaseStatus, text: &str) -> Outcome {
    let id = case.id;
    let subject = case.subject;
    let before = std::mem::replace(&mut case.status, status);
    (case.closed_at, case.decided_at) = (case.closed_at.or(Some(state.now)), Some(state.now));
    let (zh, en) = match (&case.receipt, status) {
        (Some(receipt), _) => (
            format!("已向监管机构报告，回执编号 {receipt}。"),
            format!("The case was reported to the regulator, with receipt number {receipt}."),
        ),
        (None, CaseStatus::Confirmed) => ("已确认存在风险。".to_owned(), "The risk was confirmed.".to_owned()),
        (None, _) => ("已认定为误报。".to_owned(), "The case was a false alarm.".to_owned()),
    };
    state.entry.digest.feed(&case);
    let cases = &mut state.compliance.risk.counts[case.pattern as usize].cases;
    cases[before as usize] -= 1;
    cases[status as usize] += 1;
    state.compliance.risk.cases.insert(id, case);
    automatic::note_internally(state, id, SystemNote { zh, en });
    automatic::add_reason(state, id, text);
    let retention_ms = u64::from(state.compliance.policy.risk.retention_days) * DAY_MS;
    automatic::close_and_keep(state, id, retention_ms);
    if let RiskSubject::Sp(sp) = subject
        && before == CaseStatus::Open
        && status != CaseStatus::FalseAlarm
        && state.sp(sp).is_some()
    {
        grade::on_confirmed_case(state, sp, id);
    }
    Outcome::Done
}

impl State {
    /// Checks that a decision or a measure is possible now.
    ///
    /// # Errors
    /// In this order: [`Refusal::RiskCaseDecided`]; [`Refusal::RiskIgnoreTooLong`];
    /// [`Refusal::RiskActionNotApplicable`] if the measure would change nothing.
    pub fn check_risk_case_change(&self, case: &RiskCase, change: &CaseChange) -> Result<(), Refusal> {
        let fits_status = match change {
            CaseChange::FalseAlarm | CaseChange::Confirm => case.status == CaseStatus::Open,
            CaseChange::Report(_) => matches!(case.status, CaseStatus::Open | CaseStatus::Confirmed),
            CaseChange::Freeze | CaseChange::Suspend => case.status != CaseStatus::FalseAlarm,
            CaseChange::Unfreeze | CaseChange::Ignore(_) => true,
        };
        if !fits_status {
            return Err(Refusal::RiskCaseDecided);
        }
        let is_applicable = match *change {
            CaseChange::Freeze => freeze::active(self, case).is_some_and(|entries| entries.is_empty()),
            CaseChange::Unfreeze => freeze::active(self, case).is_some_and(|entries| !entries.is_empty()),
            CaseChange::Suspend => {
                matches!(case.subject, RiskSubject::Sp(sp) if self.sp(sp).is_some() && !self.is_suspended_for_risk(sp))
            }
            CaseChange::Ignore(days) if days > self.compliance.policy.risk.ignore_days_max => {
                return Err(Refusal::RiskIgnoreTooLong);
            }
            CaseChange::Ignore(0) => self.ignored_until(case.subject, self.now).is_some(),
            _ => true,
        };
        if is_applicable { Ok(()) } else { Err(Refusal::RiskActionNotApplicable) }
    }
}
