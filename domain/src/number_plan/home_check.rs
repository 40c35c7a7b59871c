//! Home province check. Every debit carries the epoch of the number plan that routed it. A province that is not the
//! home under its own, newer plan refuses, so that the sender routes again (source §4.2).

use mpss_mutants::mutant;

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::state::State;

/// Checks that the active plan lists `msisdn` as our subscriber with the home province `home`, which the sender
/// resolved under `epoch`. The check is skipped if no plan is installed or the sender's plan is newer.
///
/// # Errors
/// [`Refusal::UnknownNumber`], [`Refusal::ForeignOperator`] or [`Refusal::NotHome`].
pub(crate) fn check_home(state: &State, msisdn: Msisdn, home: ProvinceId, epoch: u64) -> Result<(), Refusal> {
    if state.number_plan.active.epoch == 0 || epoch > state.number_plan.active.epoch {
        return Ok(());
    }
    let number_info = state.number_plan.active.home_of(msisdn, state.now)?;
    mutant!(DebitAtWrongProvince, return Ok(()));
    if number_info.home == home { Ok(()) } else { Err(Refusal::NotHome) }
}

/// Checks that this province is the number's home under its own plan. The national platform is never a home.
///
/// # Errors
/// Those of [`check_home`].
pub(crate) fn check_home_is_here(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    check_home(state, msisdn, state.province, state.number_plan.active.epoch)
}
