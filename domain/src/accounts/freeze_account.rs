//! 账户冻结, account suspension: freezing an account and thawing it (product §2, source §6.1.3). Not a hold on an amount.

use crate::accounts::AccountStatus;
use crate::accounts::password::PasswordVerdict;
use crate::accounts::{movement, open_account, password_check};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::lottery::awards;
use crate::sms;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

/// 账户冻结, account suspension. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FreezeAccount {
    /// The account to freeze.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub verdict: PasswordVerdict,
    /// Log time at which it thaws by itself; `None`: frozen until unfrozen.
    pub until: Option<LogTime>,
}

/// Freezes an account, for ever or until a date.
///
/// # Errors
/// In this order: the account, the password, the status, the date.
pub(crate) fn freeze_account(
    state: &mut State,
    &FreezeAccount { account: id, verdict, until }: &FreezeAccount,
) -> Result<Outcome, Refusal> {
    password_check::owner_of(state, id, verdict)?;
    freeze(state, id, until)
}

/// Freezes an account that exists, whoever asks.
///
/// # Errors
/// In this order: the status, the date.
pub(crate) fn freeze(state: &mut State, id: AccountId, until: Option<LogTime>) -> Result<Outcome, Refusal> {
    let account = state.account(id).expect("the verb has found the account");
    let msisdn = account.msisdn;
    if matches!(account.status, AccountStatus::Frozen { .. }) {
        return Err(Refusal::AlreadyFrozen);
    }
    account.check_active()?;
    check_thaw_date(state, until)?;

    // From here it must succeed.
    let account = state.accounts.by_id.get_mut(&id).expect("it has an owner");
    account.status = AccountStatus::Frozen { until };
    let kind = account.kind;
    if let Some(until) = until {
        state.timers.insert(Timer::new(until, TimerKind::Thaw(id)), ());
    }
    movement::record_change(state, id, AccountChange::Frozen { until });
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::FreezeNotTold) {
        return Ok(open_account::view_of(state, id, Money::ZERO));
    }
    sms::tell::tell(state, msisdn, SmsText::AccountFrozen { kind, until });
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// # Errors
/// [`Refusal::ThawDateInPast`].
pub(crate) fn check_thaw_date(state: &State, until: Option<LogTime>) -> Result<(), Refusal> {
    if until.is_some_and(|until| until <= state.now) { Err(Refusal::ThawDateInPast) } else { Ok(()) }
}

/// 解冻, end of an account suspension. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfreezeAccount {
    /// The frozen account.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub verdict: PasswordVerdict,
}

/// Thaws an account.
///
/// # Errors
/// In this order: the account, the password, the account is not frozen, [`Refusal::FrozenByOffice`].
pub(crate) fn unfreeze_account(
    state: &mut State,
    &UnfreezeAccount { account: id, verdict }: &UnfreezeAccount,
) -> Result<Outcome, Refusal> {
    password_check::owner_of(state, id, verdict)?;
    if !matches!(state.account(id).expect("it has an owner").status, AccountStatus::Frozen { .. }) {
        return Err(Refusal::AccountNotFrozen);
    }
    if state.accounts.office_freezes.get(&id).is_some() {
        return Err(Refusal::FrozenByOffice);
    }

    // From here it must succeed.
    unfreeze(state, id);
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Thaws a frozen account before its date, if it has one.
pub(crate) fn unfreeze(state: &mut State, id: AccountId) {
    lay_aside(state, id);
    thaw(state, id);
}

/// Ends a freeze without a word: the caller says what comes after it.
pub(crate) fn lay_aside(state: &mut State, id: AccountId) {
    let account = state.accounts.by_id.get_mut(&id).expect("a frozen account is kept");
    let before = std::mem::replace(&mut account.status, AccountStatus::Active);
    if let AccountStatus::Frozen { until: Some(until) } = before {
        state.timers.remove(&Timer::new(until, TimerKind::Thaw(id)));
    }
}

/// The date has come until which an account was frozen.
pub(crate) fn thaw_due(state: &mut State, timer: Timer, id: AccountId) {
    let row = state.account(id).expect("an account is kept for ever");
    assert!(row.status == AccountStatus::Frozen { until: Some(timer.due) }, "a thawed account has no timer");
    state.timers.remove(&timer);
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::ThawForgotten) {
        return;
    }
    thaw(state, id);
}

/// Puts a frozen account in use again.
fn thaw(state: &mut State, id: AccountId) {
    let account = state.accounts.by_id.get_mut(&id).expect("a frozen account is kept");
    let (msisdn, kind) = (account.msisdn, account.kind);
    account.status = AccountStatus::Active;
    state.accounts.office_freezes.remove(&id);
    movement::record_change(state, id, AccountChange::Thawed);
    sms::tell::tell(state, msisdn, SmsText::AccountThawed { kind });
    awards::credit::wake_prizes(state, msisdn);
}
