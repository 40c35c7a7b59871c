//! Changes of an SP's risk grade, by staff or by a confirmed risk case (compliance 4.3).

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::{SpId, WorkOrderId};
use crate::base::refusal::Refusal;
use crate::compliance::merchants::{MerchantNotice, SupervisionEvent, history};
use crate::sps::admission::RiskGrade;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to change an SP's risk grade (maker-checker). It also counts as the SP's periodic review.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetSpGrade {
    /// The SP to change.
    pub sp: SpId,
    /// The new grade.
    pub grade: RiskGrade,
    /// The reason, which the SP does not see.
    pub reason: String,
}

impl StaffCommand for SetSpGrade {
    fn case(&self, state: &State) -> Case {
        Case { reason: Some(self.reason.clone()), ..Case::new(Permission::SpGrade, self.sp) }
            .before(state.grade_of(self.sp).map(|grade| json!({ "risk_grade": grade.name() })))
            .after(json!({ "risk_grade": self.grade.name() }))
            // A confirmed case leaves the lowest grade as it is.
            .undoes(state.supervision_history(self.sp).iter().rev().find_map(|entry| entry.case))
    }
}

/// Changes an SP's grade. Its limits apply to the next order.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SpGradeUnchanged`].
pub(crate) fn set_sp_grade(state: &mut State, command: &SetSpGrade) -> Result<Outcome, Refusal> {
    let sp = state.sp(command.sp).ok_or(Refusal::SpNotFound)?.id;
    if state.grade_of(sp) == Some(command.grade) {
        return Err(Refusal::SpGradeUnchanged);
    }

    // All checks have passed; nothing below may fail.
    let today = state.now.business_day();
    history::row_mut(state, sp).reviewed_on = Some(today);
    change_grade(state, sp, command.grade);
    history::append(state, sp, SupervisionEvent::Graded, Some(&command.reason), None);
    Ok(Outcome::Done)
}

/// Lowers an SP's grade by one step, once per case. An SP without a grade counts as grade A, because it has no limits
/// either. Does nothing for an SP of another province.
pub(crate) fn on_confirmed_case(state: &mut State, sp: SpId, case: WorkOrderId) {
    if state.sp(sp).is_none() || state.supervision_history(sp).iter().any(|entry| entry.case == Some(case)) {
        return;
    }
    match state.grade_of(sp) {
        None | Some(RiskGrade::A) => change_grade(state, sp, RiskGrade::B),
        Some(RiskGrade::B) => change_grade(state, sp, RiskGrade::C),
        Some(RiskGrade::C) => {}
    }
    history::append(state, sp, SupervisionEvent::CaseConfirmed, None, Some(case));
}

/// Gives an imported SP the grade that it had in the old system.
pub(crate) fn set_initial_grade(state: &mut State, sp: SpId, grade: RiskGrade) {
    history::row_mut(state, sp).grade = Some(grade);
    history::append(state, sp, SupervisionEvent::Graded, None, None);
}

/// The notice is the same for every cause, so that it does not reveal a risk case.
fn change_grade(state: &mut State, sp: SpId, grade: RiskGrade) {
    history::row_mut(state, sp).grade = Some(grade);
    history::notify(state, sp, MerchantNotice::GradeChanged(grade));
}
