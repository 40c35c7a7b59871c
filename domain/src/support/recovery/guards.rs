//! The checks that other rules make during a loss report and after a reset or unlock. Payments are checked in
//! `accounts/payer.rs`.

use crate::accounts::AccountKind;
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::{DebitFacts, Purpose};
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

fn is_restricted(state: &State, msisdn: Msisdn) -> bool {
    state.subscriber(msisdn).is_some_and(|row| state.now < row.credential.restricted_until)
}

/// Checks a transfer against the allowance after a reset, and counts it.
///
/// # Errors
/// [`Refusal::LimitAfterResetExceeded`]; nothing has changed.
pub(crate) fn count_transfer(state: &mut State, payer: Msisdn, amount: Money) -> Result<(), Refusal> {
    state.recovery_restriction(payer, AccountKind::StoredValue, amount, state.now).map_or(Ok(()), Err)?;
    add_spending(state, payer, amount);
    Ok(())
}

/// Counts any other debit. All debits share the allowance, because a series of small ones would empty the accounts.
pub(crate) fn count_debit(state: &mut State, debit: &DebitFacts) {
    // A reset leaves a row in this small table, so an ordinary purchase does not look up its subscriber again.
    let may_be_restricted =
        state.compliance.policy.step_up.cooling_off_after_owner_change || rows::get(state, debit.msisdn).is_some();
    if may_be_restricted && debit.purpose != Purpose::Transfer {
        add_spending(state, debit.msisdn, debit.amount);
    }
}

/// Takes back `amount` of a debit that was accepted at `at`, unless that was before the last reset.
pub(crate) fn uncount_debit(state: &mut State, msisdn: Msisdn, amount: Money, at: LogTime) {
    let end = at.plus_ms(state.support.policy.reset_restriction_ms);
    if state.subscriber(msisdn).is_some_and(|row| row.credential.restricted_until <= end) {
        add_spending(state, msisdn, -amount);
    }
}

fn add_spending(state: &mut State, msisdn: Msisdn, amount: Money) {
    if is_restricted(state, msisdn) {
        state.accounts.update_subscriber(msisdn, |subscriber| {
            let credential = &mut subscriber.credential;
            credential.spent_while_restricted = (credential.spent_while_restricted + amount).max(Money::ZERO);
            state.entry.digest.feed(&(msisdn, credential.spent_while_restricted));
        });
    }
}

/// Hands an account whose own freeze has ended to its owner's loss report. Returns `false` if there is no report.
pub(crate) fn keep_frozen(state: &mut State, owner: Msisdn, account: AccountId) -> bool {
    let Some(report) = state.loss_report(owner) else { return false };
    if !report.accounts.contains(&account) {
        rows::change(state, owner, |row| row.loss.iter_mut().for_each(|report| report.accounts.push(account)));
    }
    true
}
