//! 账户冻结 by the back office, that is, the bank or customer service (source §6.1.3). It needs no payment password,
//! and the password cannot lift it, because the thief of a phone may know the password.

use crate::accounts::{AccountStatus, freeze_account, open_account};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::state::State;
use crate::state::journal::ManualChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// 账户冻结 by customer service or the bank, without the payment password. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FreezeByBackOffice {
    /// The account to freeze.
    pub account: AccountId,
    /// Log time at which the account is unfrozen automatically, if any.
    pub until: Option<LogTime>,
}

/// Freezes an account for the back office, replacing any freeze by the subscriber.
///
/// # Errors
/// Checks in this order: account, status, date.
pub(crate) fn freeze_by_back_office(
    state: &mut State,
    &FreezeByBackOffice { account: id, until }: &FreezeByBackOffice,
) -> Result<Outcome, Refusal> {
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    let is_frozen = matches!(account.status, AccountStatus::Frozen { .. });
    if is_frozen && state.accounts.back_office_freezes.get(&id).is_none() {
        freeze_account::check_unfreeze_date(state, until)?;
        freeze_account::clear_freeze(state, id);
    }
    let outcome = freeze_account::freeze(state, id, until)?;
    let by = state.entry.actor_name();
    state.entry.digest.feed(&(id, &by));
    state.accounts.back_office_freezes.insert(id, by.clone());
    state.entry.record_initiator(ManualChange::Frozen(id), &by, "");
    Ok(outcome)
}

/// 解冻 by customer service or the bank. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfreezeByBackOffice {
    /// The frozen account.
    pub account: AccountId,
}

/// Lifts a back-office freeze.
///
/// # Errors
/// In this order: [`Refusal::AccountNotFound`]; [`Refusal::AccountNotFrozen`], also if the subscriber froze it.
pub(crate) fn unfreeze_by_back_office(
    state: &mut State,
    &UnfreezeByBackOffice { account: id }: &UnfreezeByBackOffice,
) -> Result<Outcome, Refusal> {
    state.account(id).ok_or(Refusal::AccountNotFound)?;
    state.accounts.back_office_freezes.get(&id).ok_or(Refusal::AccountNotFrozen)?;

    // All checks have passed; nothing below may fail.
    freeze_account::unfreeze(state, id);
    state.entry.record_initiator(ManualChange::Unfrozen(id), &state.entry.actor_name(), "");
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Checks that every account with a back-office freeze is frozen.
pub(crate) fn check_back_office_freezes(state: &State) -> Result<(), String> {
    for (id, by) in state.accounts.back_office_freezes.iter() {
        let is_frozen = state.account(*id).is_some_and(|row| matches!(row.status, AccountStatus::Frozen { .. }));
        if !is_frozen {
            return Err(format!("{id} was frozen by {by} and is not frozen"));
        }
    }
    Ok(())
}
