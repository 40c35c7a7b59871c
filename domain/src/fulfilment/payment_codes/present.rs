//! Presentation of a payment code in its home province: with an order of its own, or for one of another province.

use crate::accounts::AccountSelector;
use crate::accounts::payer::Payer;
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::payment_codes::{PaymentCode, Presenter, WRONG_CODES_MAX};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

impl State {
    /// Checks that a presenter is not locked out today.
    ///
    /// # Errors
    /// [`Refusal::PaymentCodesLocked`].
    pub fn check_presenter(&self, by: Presenter) -> Result<(), Refusal> {
        let today = self.now.business_day();
        let wrong = self.payment_codes.wrong.get(&(today, by)).copied().unwrap_or_default();
        if wrong < WRONG_CODES_MAX { Ok(()) } else { Err(Refusal::PaymentCodesLocked(today.next().start())) }
    }
}

/// The payer behind a code. It is not used yet: see [`State::use_code`].
///
/// # Errors
/// In this order: [`Refusal::PaymentCodesLocked`]; [`Refusal::PaymentCodeUnknown`], counted, also when the code is
/// another subscriber's or another account's; [`Refusal::PaymentCodeUsed`]; [`Refusal::PaymentCodeExpired`];
/// [`Refusal::AmountAboveCode`]; then the list of [`crate::orders::purchase`] from 9 on.
pub(crate) fn check_payer_by_code(
    state: &mut State,
    code: PaymentCode,
    by: Presenter,
    msisdn: Msisdn,
    account: AccountSelector,
    amount: Money,
) -> Result<Payer, Refusal> {
    state.check_presenter(by)?;
    let known = state.payment_code(code).filter(|row| row.msisdn == msisdn);
    let Some(row) = known.filter(|row| account == AccountSelector::Id(row.account)).cloned() else {
        return Err(count_guess(state, by));
    };
    #[cfg(feature = "mutants")]
    let row = crate::fulfilment::payment_codes::IssuedCode {
        used: row.used.filter(|_| !state.is_mutant(crate::base::mutant::Mutant::CodePaysTwice)),
        ..row
    };
    if row.used.is_some() {
        return Err(Refusal::PaymentCodeUsed);
    }
    if state.now >= row.until {
        return Err(Refusal::PaymentCodeExpired);
    }
    if amount > row.amount {
        return Err(Refusal::AmountAboveCode);
    }
    let subscriber = state.accounts.subscribers.find(&msisdn).expect("a code belongs to a subscriber");
    let slot = state.accounts.by_id.find(&row.account).expect("an account is kept for ever");
    let rail = state.link(row.account).map(|link| link.means.rail());
    let account = state.accounts.by_id.at(slot);
    let tier = state.accounts.subscribers.at(subscriber).tier;
    let ceilings = state.policy.ceilings(account.kind, tier);
    account.check_debit(amount, state.now.business_day(), ceilings, rail.is_none())?;
    Ok(Payer { id: row.account, account: slot, subscriber, rail, bill: None })
}

/// A payment is made by a code, or asked of whoever has the money: the code pays nothing else, whatever becomes of
/// that.
pub(crate) fn use_code(state: &mut State, code: PaymentCode, payment: PaymentId) {
    let row = state.payment_codes.rows.get_mut(&code).expect("the verb has found the code");
    row.used = Some(payment);
    state.entry.digest.feed(row);
}

/// An unknown payment code was presented. The code's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CountGuess {
    /// The presenter to count it for.
    pub by: Presenter,
}

/// Somebody presented a code that is not known here. See [`crate::Verb::CountGuess`].
///
/// # Errors
/// Always: [`Refusal::PaymentCodesLocked`], or [`Refusal::PaymentCodeUnknown`].
pub(crate) fn guessed(state: &mut State, &CountGuess { by }: &CountGuess) -> Result<Outcome, Refusal> {
    state.check_presenter(by)?;
    Err(count_guess(state, by))
}

fn count_guess(state: &mut State, by: Presenter) -> Refusal {
    let key = (state.now.business_day(), by);
    let wrong = state.payment_codes.wrong.get(&key).copied().unwrap_or_default() + 1;
    state.entry.digest.feed(&(key, wrong));
    state.payment_codes.wrong.insert(key, wrong);
    Refusal::PaymentCodeUnknown
}
