//! Home province check. Every debit names the epoch it was routed by, and a province that is
//! not home under its own newer plan refuses, so that the sender looks it up again (product §1).

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::state::State;

/// Checks that the plan in force here has `msisdn` as ours and at home in `home`, as the sender
/// found under `epoch`. Nothing is checked before the first plan is installed, nor when the
/// sender's plan is newer: it knows better.
///
/// # Errors
/// [`Refusal::UnknownNumber`], [`Refusal::ForeignOperator`] or [`Refusal::NotHome`].
pub(crate) fn check_home(state: &State, msisdn: Msisdn, home: ProvinceId, epoch: u64) -> Result<(), Refusal> {
    if state.number_plan.active.epoch == 0 || epoch > state.number_plan.active.epoch {
        return Ok(());
    }
    let belonging = state.number_plan.active.home_of(msisdn, state.now)?;
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::DebitAtWrongProvince) {
        return Ok(());
    }
    if belonging.home == home { Ok(()) } else { Err(Refusal::NotHome) }
}

/// Checks that this province is the number's home, by its own plan. The national platform is nobody's.
///
/// # Errors
/// As [`State::check_home`].
pub(crate) fn check_home_is_here(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    check_home(state, msisdn, state.province, state.number_plan.active.epoch)
}
