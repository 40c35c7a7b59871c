//! A verified subscriber's own withdrawal to the bound card, with the password and an SMS code.

use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordCheck;
use crate::accounts::sms_code::{self, SmsCode};
use crate::accounts::withdrawal::WithdrawalProof;
use crate::accounts::withdrawal::payout::{self, Destination};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus, CodePurpose, open_account, password_check};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::rails::funding::FundingSource;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::outcome::Outcome;

/// 提现: pays money from an open or closed wallet to its owner's bound card. Runs in the wallet's province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Withdraw {
    /// The wallet.
    pub account: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
    /// The code to send or to check.
    pub code: SmsCode,
}

/// Sends a code for a withdrawal that would succeed, or checks the code and starts the withdrawal.
///
/// # Errors
/// In this order: amount; account; password; [`Refusal::AccountKindUnsupported`]; [`Refusal::IdentityRequired`];
/// [`Refusal::NoBankAccount`]; those of [`payout::check`]; [`Refusal::SimTooNew`]; without a code,
/// [`Refusal::SmsLimitReached`] or else [`Refusal::SmsCodeNeeded`]; those of [`sms_code::check`].
pub(crate) fn withdraw(state: &mut State, command: &Withdraw) -> Result<Outcome, Refusal> {
    let &Withdraw { account: id, amount, password_check, code } = command;
    amount.check_request()?;
    let msisdn = password_check::owner_of(state, id, password_check)?;
    let wallet =
        state.account(id).filter(|row| row.kind == AccountKind::StoredValue).ok_or(Refusal::AccountKindUnsupported)?;
    if state.person_of(msisdn).and_then(|key| state.person(key)).is_none_or(|person| person.is_lapsed) {
        return Err(Refusal::IdentityRequired);
    }
    let (card, last_four) = bound_card(state, msisdn).ok_or(Refusal::NoBankAccount)?;
    let payout = payout::check(state, &wallet, Destination::External(card), amount, WithdrawalProof::StepUp)?;
    if state.has_new_sim(msisdn) {
        return Err(Refusal::SimTooNew);
    }
    let purpose =
        CodePurpose::Withdrawal { wallet: id, card, amount, password_version: password_check.verifier_version };
    match code {
        SmsCode::New(drawn) => {
            let (code, until) = sms_code::issue(state, msisdn, purpose, drawn, password_check.by_owner)?;
            notify::notify(state, msisdn, SmsContent::ConfirmWithdrawal { amount, last_four, code, until });
            return Err(Refusal::SmsCodeNeeded);
        }
        SmsCode::Entered(code) => sms_code::check(state, msisdn, purpose, code, password_check.by_owner)?,
    }

    // All checks have passed; nothing below may fail. The SMS stays counted, which bounds a day's withdrawals.
    sms_code::consume(state, msisdn, purpose);
    payout.execute(state);
    Ok(open_account::view_of(state, id, Money::ZERO))
}

/// Returns the subscriber's open bank account, and the last four digits of its card.
fn bound_card(state: &State, msisdn: Msisdn) -> Option<(AccountId, String)> {
    let account = state.select_account(msisdn, AccountSelector::Kind(AccountKind::Bank))?;
    match &state.link(account.id)?.source {
        FundingSource::Card(card) if account.status != AccountStatus::Closed => {
            Some((account.id, card.last_four.clone()))
        }
        _ => None,
    }
}
