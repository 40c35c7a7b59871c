//! 账户冻结: freezing and unfreezing an account (source §6.1.3). Unrelated to holds on an amount.

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordCheck;
use crate::accounts::{AccountStatus, movement, open_account, password_check};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::lottery::awards;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::recovery::guards;

/// 账户冻结: freezes an account at the subscriber's request. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FreezeAccount {
    /// The account to freeze.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
    /// Log time at which the account is unfrozen automatically, if any.
    pub until: Option<LogTime>,
}

/// Freezes an account, indefinitely or until a date. An owner who is locked out can do so with any password, which
/// therefore reveals nothing.
///
/// # Errors
/// Checks in this order: account, password, status, date.
pub(crate) fn freeze_account(
    state: &mut State,
    &FreezeAccount { account: id, password_check, until }: &FreezeAccount,
) -> Result<Outcome, Refusal> {
    match password_check::owner_of(state, id, password_check) {
        Err(Refusal::PasswordLocked(_)) if password_check.by_owner => freeze(state, id, until),
        // The password is right.
        Err(Refusal::PhoneNotProven) => freeze(state, id, until),
        checked => checked.and_then(|_| freeze(state, id, until)),
    }
}

/// Freezes an existing account without checking the caller.
///
/// # Errors
/// Checks in this order: status, date.
pub(crate) fn freeze(state: &mut State, id: AccountId, until: Option<LogTime>) -> Result<Outcome, Refusal> {
    let account = state.account(id).expect("the rule has looked up the account");
    let msisdn = account.msisdn;
    if matches!(account.status, AccountStatus::Frozen { .. }) {
        return Err(Refusal::AlreadyFrozen);
    }
    account.check_active()?;
    check_unfreeze_date(state, until)?;

    // All checks have passed; nothing below may fail.
    let kind = state.accounts.update(id, |account| {
        account.status = AccountStatus::Frozen { until };
        account.kind
    });
    if let Some(until) = until {
        state.timers.insert(Timer::new(until, TimerKind::Unfreeze(id)), ());
    }
    movement::record_change(state, id, AccountChange::Frozen { until });
    mutant!(FreezeNotNotified, return Ok(open_account::view_of(state, id, Money::ZERO)));
    sms::notify::notify(state, msisdn, SmsContent::AccountFrozen { kind, until });
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Checks that the unfreeze date, if any, is in the future.
///
/// # Errors
/// [`Refusal::UnfreezeDateInPast`].
pub(crate) fn check_unfreeze_date(state: &State, until: Option<LogTime>) -> Result<(), Refusal> {
    if until.is_some_and(|until| until <= state.now) { Err(Refusal::UnfreezeDateInPast) } else { Ok(()) }
}

/// 解冻: unfreezes an account at the subscriber's request. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfreezeAccount {
    /// The frozen account.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
}

/// Unfreezes an account.
///
/// # Errors
/// Checks in this order: account, password, [`Refusal::AccountNotFrozen`], [`Refusal::FrozenByBackOffice`], loss report
/// or recent reset.
pub(crate) fn unfreeze_account(
    state: &mut State,
    &UnfreezeAccount { account: id, password_check }: &UnfreezeAccount,
) -> Result<Outcome, Refusal> {
    let msisdn = password_check::owner_of(state, id, password_check)?;
    if !matches!(state.account(id).expect("the account was looked up above").status, AccountStatus::Frozen { .. }) {
        return Err(Refusal::AccountNotFrozen);
    }
    if state.accounts.back_office_freezes.get(&id).is_some() {
        return Err(Refusal::FrozenByBackOffice);
    }
    guards::check_unrestricted(state, msisdn)?;

    // All checks have passed; nothing below may fail.
    unfreeze(state, id);
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Unfreezes a frozen account and cancels its unfreeze timer.
pub(crate) fn unfreeze(state: &mut State, id: AccountId) {
    clear_freeze(state, id);
    reactivate(state, id);
}

/// Clears a freeze and its timer without a journal record or an SMS; the caller records what follows.
pub(crate) fn clear_freeze(state: &mut State, id: AccountId) {
    let before = state.accounts.update(id, |account| std::mem::replace(&mut account.status, AccountStatus::Active));
    if let AccountStatus::Frozen { until: Some(until) } = before {
        state.timers.remove(&Timer::new(until, TimerKind::Unfreeze(id)));
    }
}

/// Unfreezes an account whose unfreeze date has come.
pub(crate) fn unfreeze_due(state: &mut State, timer: Timer, id: AccountId) {
    let row = state.known_account(id);
    assert!(
        row.status == AccountStatus::Frozen { until: Some(timer.due) },
        "an unfrozen account has no unfreeze timer"
    );
    state.timers.remove(&timer);
    mutant!(UnfreezeSkipped, return);
    reactivate(state, id);
    mutant!(UnfreezePanics, panic!("planted in the end of a freeze"));
}

/// Reactivates a frozen account and notifies the subscriber, unless a loss report keeps it frozen.
fn reactivate(state: &mut State, id: AccountId) {
    let account = state.account(id).expect("a frozen account exists");
    let (msisdn, kind) = (account.msisdn, account.kind);
    let is_lost = guards::keep_frozen(state, msisdn, id);
    let status = if is_lost { AccountStatus::Frozen { until: None } } else { AccountStatus::Active };
    state.accounts.update(id, |row| row.status = status);
    state.accounts.back_office_freezes.remove(&id);
    if is_lost {
        return;
    }
    movement::record_change(state, id, AccountChange::Unfrozen);
    sms::notify::notify(state, msisdn, SmsContent::AccountUnfrozen { kind });
    awards::credit::wake_prizes(state, msisdn);
    movement::schedule_sweep(state, id, state.now);
}
