//! The default account, which pays if a purchase names no account (source §4.2).
//!
//! It is the subscriber's first account until the subscriber chooses another. Opening or freezing an account does not
//! move it, so a purchase never debits an account that the subscriber does not expect.

use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordCheck;
use crate::accounts::{AccountSelector, AccountStatus, movement, open_account, password_check};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;

/// Makes an account its subscriber's default account. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetDefaultAccount {
    /// The new default account.
    pub account: AccountId,
    /// Result of checking the payment password.
    pub password_check: PasswordCheck,
}

/// Applies [`SetDefaultAccount`].
///
/// # Errors
/// Checks in this order: account, password, status.
pub(crate) fn set_default_account(
    state: &mut State,
    &SetDefaultAccount { account: id, password_check }: &SetDefaultAccount,
) -> Result<Outcome, Refusal> {
    let msisdn = password_check::owner_of(state, id, password_check)?;
    state.account(id).expect("the account was looked up above").check_active()?;

    // All checks have passed; nothing below may fail.
    make_default(state, msisdn, id);
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Replaces a closed default account by the subscriber's oldest open account, if there is one.
pub(crate) fn replace_if_closed(state: &mut State, msisdn: Msisdn) {
    if !is_default_open(state, msisdn)
        && let Some(oldest) = oldest_open(state, msisdn)
    {
        make_default(state, msisdn, oldest);
    }
}

/// Returns `true` if the number has a default account that is not closed.
fn is_default_open(state: &State, msisdn: Msisdn) -> bool {
    state.select_account(msisdn, AccountSelector::Default).is_some_and(|row| row.status != AccountStatus::Closed)
}

fn oldest_open(state: &State, msisdn: Msisdn) -> Option<AccountId> {
    let accounts = state.subscriber(msisdn)?.accounts.into_iter().flatten();
    accounts.filter(|id| state.account(*id).is_some_and(|row| row.status != AccountStatus::Closed)).min()
}

fn make_default(state: &mut State, msisdn: Msisdn, id: AccountId) {
    let kind = state.account(id).expect("the caller has found the account").kind;
    state.accounts.update_subscriber(msisdn, |row| row.default_kind = kind);
    movement::record_change(state, id, AccountChange::MadeDefault);
    notify::notify(state, msisdn, SmsContent::DefaultAccountChanged { kind });
}

/// Checks that every subscriber with an open account has an open default account.
pub(crate) fn check_defaults(state: &State) -> Result<(), String> {
    let mut numbers = state.accounts.subscribers.iter().map(|(msisdn, _)| msisdn);
    match numbers.find(|msisdn| !is_default_open(state, *msisdn) && oldest_open(state, *msisdn).is_some()) {
        Some(msisdn) => Err(format!("{} has an open account, but no open default account", msisdn.masked())),
        None => Ok(()),
    }
}
