//! Risk grades of SPs, and the prices they allow.

use crate::base::ids::SpId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::sps::admission::{AdmissionPolicy, AdmissionStatus, RiskGrade};
use crate::state::State;
use crate::state::outcome::Outcome;

impl AdmissionPolicy {
    /// The highest price of one piece that SPs of a grade may ask, in fen; `None` for no bound.
    #[must_use]
    pub const fn price_max(&self, grade: RiskGrade) -> Option<Money> {
        self.price_max[grade as usize]
    }

    /// True when every bound is an amount and no lower grade has a higher one.
    fn is_sound(&self) -> bool {
        let bound = |at: usize| self.price_max[at].unwrap_or(Money::fen(i64::MAX));
        (0..3).all(|at| bound(at).is_positive()) && bound(0) >= bound(1) && bound(1) >= bound(2)
    }
}

impl State {
    /// The admission policy in force.
    #[must_use]
    pub fn admission_policy(&self) -> &AdmissionPolicy {
        &self.sps.admissions.policy
    }

    /// Risk grade of an SP; `None` for one admitted without an application.
    #[must_use]
    pub fn grade_of(&self, sp: SpId) -> Option<RiskGrade> {
        match self.application_of(sp)?.status {
            AdmissionStatus::Admitted { grade, .. } => Some(grade),
            _ => None,
        }
    }
}

/// Puts newer rules for SPs in force. What is on sale stays on sale.
///
/// # Errors
/// [`Refusal::PolicyNotNewer`], also for rules that contradict themselves.
pub(crate) fn set_admission_policy(state: &mut State, policy: &AdmissionPolicy) -> Result<Outcome, Refusal> {
    if policy.version <= state.admission_policy().version || !policy.is_sound() {
        return Err(Refusal::PolicyNotNewer);
    }
    state.entry.digest.feed(policy);
    state.sps.admissions.policy = policy.clone();
    Ok(Outcome::Done)
}

/// An SP may not ask more than its grade allows.
///
/// # Errors
/// [`Refusal::PriceAboveGrade`].
pub(crate) fn check_grade(state: &State, sp: SpId, price: Money) -> Result<(), Refusal> {
    let max = state.grade_of(sp).and_then(|grade| state.admission_policy().price_max(grade));
    if max.is_none_or(|max| price <= max) { Ok(()) } else { Err(Refusal::PriceAboveGrade) }
}
