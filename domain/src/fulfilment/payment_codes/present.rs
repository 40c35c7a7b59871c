//! Verification and use of a payment code in its home province, for a local order or another province's.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::base::ids::{Msisdn, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::tills::{Allowance, allowances};
use crate::fulfilment::payment_codes::{CODE_FAILURES_MAX, PaymentCode};
use crate::state::State;
use crate::state::outcome::Outcome;

impl State {
    /// Checks that a serving province is not locked out today.
    ///
    /// # Errors
    /// [`Refusal::PaymentCodesLocked`].
    pub fn check_presenter(&self, by: ProvinceId) -> Result<(), Refusal> {
        let today = self.now.business_day();
        let wrong = self.payment_codes.failures.get(&(today, by)).copied().unwrap_or_default();
        if wrong < CODE_FAILURES_MAX { Ok(()) } else { Err(Refusal::PaymentCodesLocked(today.next().start())) }
    }
}

/// Verifies a code for a payment of `amount` (fen). Does not consume the code; [`use_code`] does. `by` is the
/// serving province if it is another one; only its guesses are counted.
///
/// # Errors
/// In this order: [`Refusal::PaymentCodesLocked`]; [`Refusal::PaymentCodeUnknown`], counted as a guess, also for the
/// code of another subscriber or account; [`Refusal::PaymentCodeUsed`]; [`Refusal::PaymentCodeExpired`];
/// [`Refusal::AmountAboveCode`]; [`Refusal::PasswordFreeLimitExceeded`].
pub(crate) fn check_code(
    state: &mut State,
    code: PaymentCode,
    by: Option<ProvinceId>,
    msisdn: Msisdn,
    account: AccountSelector,
    amount: Money,
) -> Result<(), Refusal> {
    by.map_or(Ok(()), |by| state.check_presenter(by))?;
    let known = state.payment_code(code).filter(|row| row.msisdn == msisdn);
    let Some(row) = known.filter(|row| account == AccountSelector::Id(row.account)).cloned() else {
        return Err(by.map_or(Refusal::PaymentCodeUnknown, |by| count_guess(state, by)));
    };
    if row.used.is_some() && !is_planted(Mutant::CodePaysTwice) {
        return Err(Refusal::PaymentCodeUsed);
    }
    if state.now >= row.until {
        return Err(Refusal::PaymentCodeExpired);
    }
    if amount > row.amount {
        return Err(Refusal::AmountAboveCode);
    }
    if row.is_password_free {
        allowances::check(state, msisdn, Allowance::PasswordFree, amount)?;
    }
    Ok(())
}

/// Marks a code as used by a payment of `amount` (fen). The code stays used even if the payment later fails.
pub(crate) fn use_code(state: &mut State, code: PaymentCode, payment: PaymentId, amount: Money) {
    let row = state.payment_codes.rows.get_mut(&code).expect("the caller has found the code");
    row.used = Some(payment);
    state.entry.digest.feed(&*row);
    if row.is_password_free {
        let payer = row.msisdn;
        allowances::count(state, payment, payer, Allowance::PasswordFree, amount);
    }
}

/// Command to count the presentation of an unknown payment code. Runs in the code's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CountGuess {
    /// The serving province to count it for.
    pub by: ProvinceId,
}

/// Applies [`crate::Command::CountGuess`].
///
/// # Errors
/// Always: [`Refusal::PaymentCodesLocked`] or [`Refusal::PaymentCodeUnknown`].
pub(crate) fn record_guess(state: &mut State, &CountGuess { by }: &CountGuess) -> Result<Outcome, Refusal> {
    state.check_presenter(by)?;
    Err(count_guess(state, by))
}

fn count_guess(state: &mut State, by: ProvinceId) -> Refusal {
    let key = (state.now.business_day(), by);
    let wrong = state.payment_codes.failures.get(&key).copied().unwrap_or_default() + 1;
    state.entry.digest.feed(&(key, wrong));
    state.payment_codes.failures.insert(key, wrong);
    Refusal::PaymentCodeUnknown
}
