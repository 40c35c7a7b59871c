//! Payment password check, counted and locked where it is ordered by the log (product §2): an
//! attempt is counted before it is answered, so nobody guesses faster by asking in parallel.

use crate::accounts::movement;
use crate::accounts::password::{Credential, PasswordVerdict};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::base::table::Slot;
use crate::base::time::LogTime;
use crate::number_plan::home_check;
use crate::sms;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Counts a wrong attempt; gives the end of the lock when this one locks.
fn count_failure(credential: &mut Credential, now: LogTime, max: u8) -> Option<LogTime> {
    let today = now.business_day();
    if credential.failures_day != today {
        (credential.failures, credential.failures_day) = (0, today);
    }
    credential.failures = credential.failures.saturating_add(1);
    (credential.failures >= max).then(|| {
        credential.locked_until = today.next().start();
        credential.failures = 0;
        credential.locked_until
    })
}

/// Judges a verdict. Locked comes first, even for a right password; then whether the verdict is
/// about the password in force (if not, nothing is counted); then right or wrong. `account` is
/// the one whose statement tells of a lock.
///
/// # Errors
/// [`Refusal::PasswordLocked`], [`Refusal::PasswordChanged`] or [`Refusal::WrongPassword`].
pub(crate) fn check_password(
    state: &mut State,
    subscriber: Slot,
    account: AccountId,
    verdict: PasswordVerdict,
) -> Result<(), Refusal> {
    let credential = &state.accounts.subscribers.at(subscriber).credential;
    if credential.locked_until > state.now {
        return Err(Refusal::PasswordLocked(credential.locked_until));
    }
    if credential.version != verdict.verifier_version {
        return Err(Refusal::PasswordChanged);
    }
    if verdict.matches {
        // The day's count stays: else a guesser had four tries between any two of the owner's payments.
        return Ok(());
    }
    let max = state.policy.password_failures_max;
    let credential = &mut state.accounts.subscribers.at_mut(subscriber).credential;
    if let Some(until) = count_failure(credential, state.now, max) {
        movement::record_change(state, account, AccountChange::PasswordLocked { until });
        sms::tell::tell_at(state, subscriber, SmsText::PasswordLocked { until });
    }
    Err(Refusal::WrongPassword)
}

/// Authentication by the payment password alone, for a sign-in. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckPassword {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Result of checking the password at the edge.
    pub verdict: PasswordVerdict,
}

/// Judges a verdict for whoever signs in: nothing comes of a right one but that it was right.
///
/// # Errors
/// As [`State::check_home_is_here`]; [`Refusal::AccountNotFound`] of who never had an account; then what
/// [`State::check_password`] refuses.
pub(crate) fn check_password_alone(
    state: &mut State,
    &CheckPassword { msisdn, verdict }: &CheckPassword,
) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    let subscriber = state.accounts.subscribers.find(&msisdn).ok_or(Refusal::AccountNotFound)?;
    let accounts = state.accounts.subscribers.at(subscriber).accounts;
    let told = accounts.into_iter().flatten().max().expect("a subscriber has had an account");
    check_password(state, subscriber, told, verdict)?;
    Ok(Outcome::Done)
}

/// The account of a command that names one, when the password is right.
///
/// # Errors
/// [`Refusal::AccountNotFound`], then what [`State::check_password`] refuses.
pub(crate) fn owner_of(state: &mut State, account: AccountId, verdict: PasswordVerdict) -> Result<Msisdn, Refusal> {
    let msisdn = state.account(account).ok_or(Refusal::AccountNotFound)?.msisdn;
    let subscriber = state.accounts.subscribers.find(&msisdn).expect("an account belongs to a subscriber");
    check_password(state, subscriber, account, verdict)?;
    Ok(msisdn)
}
