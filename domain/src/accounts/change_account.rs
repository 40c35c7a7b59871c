//! Change of payment password and limits (source §5.2).

use crate::accounts::movement;
use crate::accounts::open_account::check_limits;
use crate::accounts::password::{PasswordCheck, PasswordVerifier};
use crate::accounts::{open_account, password_check};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::persons;
use crate::fulfilment::payment_codes;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;
use serde::{Deserialize, Serialize};

/// Changes the payment password or the limits. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeAccount {
    /// The account to change.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
    /// Verifier of the new password; `None` keeps the current one.
    pub verifier: Option<PasswordVerifier>,
    /// Whether the new password is the end of the owner's number. Only a caller with the current password may learn it.
    pub is_from_number: bool,
    /// New per-payment limit, in fen; `None` keeps the current one.
    pub per_payment_limit: Option<Money>,
    /// New daily limit, in fen; `None` keeps the current one.
    pub daily_limit: Option<Money>,
}

/// Changes an active account. A frozen account may be compromised, so it cannot be changed.
///
/// # Errors
/// Checks in this order: account, password, new password, status, limits, a recent reset if a limit rises.
pub(crate) fn change_account(
    state: &mut State,
    &ChangeAccount {
        account: id,
        password_check,
        ref verifier,
        is_from_number,
        per_payment_limit: per_payment,
        daily_limit: daily,
    }: &ChangeAccount,
) -> Result<Outcome, Refusal> {
    let verifier = verifier.as_ref();
    let msisdn = password_check::owner_of(state, id, password_check)?;
    if is_from_number {
        return Err(Refusal::PasswordFromNumber);
    }
    let account = state.account(id).expect("the account was looked up above");
    account.check_active()?;
    let kind = account.kind;
    let limits = (per_payment.unwrap_or(account.per_payment_limit), daily.unwrap_or(account.daily_limit));
    let tier = state.subscriber(msisdn).expect("an account belongs to a subscriber").tier;
    if per_payment.is_some() || daily.is_some() {
        check_limits(limits, state.policy.limits(kind, tier))?;
    }
    if limits.0 > account.per_payment_limit || limits.1 > account.daily_limit {
        guards::check_unrestricted(state, msisdn)?;
    }

    // All checks have passed; nothing below may fail.
    if let Some(verifier) = verifier {
        // The day's failure count belongs to the subscriber, so a new password does not reset it.
        state.accounts.update_subscriber(msisdn, |subscriber| {
            subscriber.credential.version += 1;
            subscriber.credential.verifier = verifier.clone();
        });
        payment_codes::issue::expire_codes_of(state, msisdn);
    }
    state.accounts.update(id, |account| (account.per_payment_limit, account.daily_limit) = limits);
    persons::rows::on_limits_chosen(state, id, per_payment, daily);
    let password = verifier.is_some();
    movement::record_change(state, id, AccountChange::Changed { password, limits });
    // The SMS must not promise more than the automatic limit allows.
    let limits = (limits.0, state.automatic_limit(msisdn, kind).map_or(limits.1, |daily| daily.min(limits.1)));
    sms::notify::notify(state, msisdn, SmsContent::AccountChanged { kind, password, limits });
    Ok(open_account::view_of(state, id, Money::ZERO))
}
