//! Payment password lockout (source §12.1). A failed attempt is counted in the log before the caller gets a
//! response, so parallel requests cannot bypass the attempt limit.
//!
//! Wrong passwords of any sender lock out strangers. Only those of the owner, who has the phone or a session, lock out
//! the owner too.

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounts::Subscriber;
use crate::accounts::password::{Credential, PasswordCheck};
use crate::accounts::{Attempt, attempts, movement};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::automatic_limits;
use crate::compliance::tills::allowances;
use crate::number_plan::home_check;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;

/// Counts a failed attempt and returns the end of the lock if this attempt triggers one.
fn count_failure(credential: &mut Credential, by_owner: bool, now: LogTime, max: u8) -> Option<LogTime> {
    let today = now.business_day();
    if credential.failures_day != today {
        credential.failures = 0;
        credential.owner_failures = 0;
        credential.failures_day = today;
    }
    credential.failures = credential.failures.saturating_add(1);
    credential.owner_failures = credential.owner_failures.saturating_add(by_owner.into());
    (credential.failures.max(credential.owner_failures) >= max).then(|| {
        credential.locked_until = today.next().start();
        credential.failures = 0;
        credential.locked_until
    })
}

/// Applies the result of a password verification. A lock refuses even a correct password, and a result for an outdated
/// verifier is not counted as a failure. A new lock is recorded in the statement of `account`. A change of
/// `subscriber` is also stored.
///
/// # Errors
/// In this order: [`Refusal::PasswordLocked`], [`Refusal::PasswordChanged`], [`Refusal::WrongPassword`],
/// [`Refusal::PhoneNotProven`].
pub(crate) fn check_password(
    state: &mut State,
    subscriber: &mut Subscriber,
    account: AccountId,
    password_check: PasswordCheck,
) -> Result<(), Refusal> {
    let msisdn = subscriber.msisdn;
    let credential = &mut subscriber.credential;
    check_lock(state, credential, password_check.by_owner)?;
    if credential.version != password_check.verifier_version {
        return Err(Refusal::PasswordChanged);
    }
    if password_check.matches {
        if credential.has_unproven_number {
            if !password_check.by_owner {
                return Err(Refusal::PhoneNotProven);
            }
            credential.has_unproven_number = false;
            state.accounts.subscribers.insert(msisdn, subscriber);
        }
        // Success does not reset the count; otherwise an attacker would get four guesses after each payment.
        return Ok(());
    }
    let max = state.policy.password_failures_max;
    let locked_until = count_failure(credential, password_check.by_owner, state.now, max);
    state.accounts.subscribers.insert(msisdn, subscriber);
    if let Some(until) = locked_until {
        movement::record_change(state, account, AccountChange::PasswordLocked { until });
        sms::notify::notify_in(state, msisdn, subscriber.language, SmsContent::PasswordLocked { until });
        // A stranger must not be able to lower the subscriber's limit.
        if password_check.by_owner {
            automatic_limits::hooks::count_lock(state, msisdn);
        }
    }
    Err(Refusal::WrongPassword)
}

/// Verifies the payment password for a sign-in. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckPassword {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Result of the proposer's password verification.
    pub password_check: PasswordCheck,
}

/// Applies a password verification for a sign-in. A correct password starts the period for password-free codes.
///
/// # Errors
/// In this order: those of [`home_check::check_home_is_here`]; those of [`check_password_of`];
/// [`Refusal::LossReported`].
pub(crate) fn check_sign_in_password(
    state: &mut State,
    &CheckPassword { msisdn, password_check }: &CheckPassword,
) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    check_password_of(state, msisdn, password_check)?;
    guards::check_not_lost(state, msisdn)?;
    allowances::note_sign_in(state, msisdn);
    Ok(Outcome::Done)
}

/// Counts a repeated request as a password attempt. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CountReplay {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Whether the request has the password of the original one.
    pub matches: bool,
    /// See [`PasswordCheck::by_owner`].
    pub by_owner: bool,
}

/// Applies the comparison of a repeated request's password. A match changes nothing.
///
/// # Errors
/// In this order: [`Refusal::PasswordLocked`], [`Refusal::WrongPassword`].
pub(crate) fn count_replay(
    state: &mut State,
    &CountReplay { msisdn, matches, by_owner }: &CountReplay,
) -> Result<Outcome, Refusal> {
    check_unlocked(state, msisdn, by_owner)?;
    if !matches {
        let verifier_version = state.subscriber(msisdn).map_or(0, |subscriber| subscriber.credential.version);
        check_password_of(state, msisdn, PasswordCheck { verifier_version, matches, by_owner })?;
    }
    Ok(Outcome::Done)
}

/// Like [`check_password`], for any number. For a number without a password every attempt is wrong and counts towards
/// the same lock, with the same SMS, so neither the refusals nor the log index reveal who is a subscriber.
pub(crate) fn check_password_of(
    state: &mut State,
    msisdn: Msisdn,
    password_check: PasswordCheck,
) -> Result<(), Refusal> {
    let Some(mut subscriber) = state.subscriber(msisdn) else {
        mutant!(AccountRevealedBeforeProof, return Err(Refusal::AccountNotFound));
        check_unlocked(state, msisdn, false)?;
        attempts::count(state, msisdn, Attempt::Password);
        if let Err(Refusal::PasswordLocked(until)) = check_unlocked(state, msisdn, false) {
            sms::notify::notify_number(state, msisdn, SmsContent::PasswordLocked { until });
        }
        return Err(Refusal::WrongPassword);
    };
    let newest = subscriber.accounts.into_iter().flatten().max().expect("a subscriber has had an account");
    check_password(state, &mut subscriber, newest, password_check)
}

/// Checks that wrong passwords have not locked a number, which need not be a subscriber's.
///
/// # Errors
/// [`Refusal::PasswordLocked`].
pub(crate) fn check_unlocked(state: &State, msisdn: Msisdn, by_owner: bool) -> Result<(), Refusal> {
    match state.subscriber(msisdn) {
        Some(subscriber) => check_lock(state, &subscriber.credential, by_owner),
        None if by_owner => Ok(()),
        None => attempts::check(state, msisdn, Attempt::Password, 1),
    }
}

fn check_lock(state: &State, credential: &Credential, by_owner: bool) -> Result<(), Refusal> {
    let end = credential.lock_end(by_owner, state.now, state.policy.password_failures_max);
    end.map_or(Ok(()), |until| Err(Refusal::PasswordLocked(until)))
}

/// Checks the password of the account's owner and returns the owner's number.
///
/// # Errors
/// [`Refusal::AccountNotFound`], also for a former owner's account; then those of [`check_password`].
pub(crate) fn owner_of(
    state: &mut State,
    account: AccountId,
    password_check: PasswordCheck,
) -> Result<Msisdn, Refusal> {
    let row = state.account(account).filter(|_| state.former_owner_of(account).is_none());
    let msisdn = row.ok_or(Refusal::AccountNotFound)?.msisdn;
    let mut subscriber = state.subscriber(msisdn).expect("an account belongs to a subscriber");
    check_password(state, &mut subscriber, account, password_check)?;
    Ok(msisdn)
}
