//! The checks that other rules make during a loss report and after a reset or unlock. Payments are checked in
//! `accounts/payer.rs`.

use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::state::State;
use crate::support::recovery::rows;

/// Checks that a number has no loss report.
///
/// # Errors
/// [`Refusal::LossReported`].
pub(crate) fn check_not_lost(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    state.loss_report(msisdn).map_or(Ok(()), |_| Err(Refusal::LossReported))
}

/// Checks an operation that would reach further money, or take it beyond the restriction after a reset.
///
/// # Errors
/// In this order: [`Refusal::LossReported`], [`Refusal::RestrictedAfterReset`].
pub(crate) fn check_unrestricted(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    check_not_lost(state, msisdn)?;
    if is_restricted(state, msisdn) { Err(Refusal::RestrictedAfterReset) } else { Ok(()) }
}

pub(super) fn is_restricted(state: &State, msisdn: Msisdn) -> bool {
    state.subscriber(msisdn).is_some_and(|row| state.now < row.credential.restricted_until)
}

/// Counts a transfer of a restricted subscriber. All transfers share the limit of one payment, because they cannot be
/// undone and a series of them would empty the wallet.
///
/// # Errors
/// [`Refusal::LimitAfterResetExceeded`]; nothing has changed.
pub(crate) fn count_transfer(state: &mut State, payer: Msisdn, amount: Money) -> Result<(), Refusal> {
    if !is_restricted(state, payer) {
        return Ok(());
    }
    let total = rows::get(state, payer).map_or(Money::ZERO, |row| row.transferred) + amount;
    if total > state.support.policy.reset_payment_max {
        return Err(Refusal::LimitAfterResetExceeded);
    }
    rows::change(state, payer, |row| row.transferred = total);
    Ok(())
}

/// Hands an account whose own freeze has ended to its owner's loss report. Returns `false` if there is no report.
pub(crate) fn keep_frozen(state: &mut State, owner: Msisdn, account: AccountId) -> bool {
    let Some(report) = state.loss_report(owner) else { return false };
    if !report.accounts.contains(&account) {
        rows::change(state, owner, |row| row.loss.iter_mut().for_each(|report| report.accounts.push(account)));
    }
    true
}
