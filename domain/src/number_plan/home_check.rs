//! Home province check. Every debit carries the epoch of the number plan that routed it. A province that is not the
//! home under its own, newer plan refuses, so that the sender routes again (source §4.2).

use mpss_mutants::mutant;

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::number_plan::blocks;
use crate::state::State;

/// Checks that `home`, which the sender resolved under `epoch`, is the home province of `msisdn`. That province also
/// checks the operator. The ranges of a sender with a newer plan are trusted, as is any sender before the first plan.
///
/// # Errors
/// [`Refusal::UnknownNumber`], [`Refusal::ForeignOperator`] or [`Refusal::NotHome`].
pub(crate) fn check_home(state: &State, msisdn: Msisdn, home: ProvinceId, epoch: u64) -> Result<(), Refusal> {
    let found = state.home_of(msisdn);
    if state.plan().epoch == 0 || epoch > state.plan().epoch && found != Err(Refusal::ForeignOperator) {
        return Ok(());
    }
    let found = found?;
    let is_released = state.handover(state.province).is_some_and(|own| blocks::contains(&own.blocks, msisdn.prefix()));
    mutant!(DebitAtWrongProvince, return Ok(()));
    if found == home && !(is_released && home == state.province) { Ok(()) } else { Err(Refusal::NotHome) }
}

/// Like [`check_home_is_here`], but accepts a subscriber who has left for another operator and may have a balance to claim.
///
/// # Errors
/// Those of [`check_home`].
pub(crate) fn check_served_here(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    match check_home_is_here(state, msisdn) {
        Err(Refusal::ForeignOperator) if !state.former_owners(msisdn).is_empty() => Ok(()),
        result => result,
    }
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
