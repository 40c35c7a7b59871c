//! Account opening through a channel, with an SMS code as the proof that the phone's holder asked for it.

use serde::{Deserialize, Serialize};

use crate::accounts::open_account::OpenAccount;
use crate::accounts::{Attempt, attempts, open_account};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::number_plan::home_check;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// Time for which a code is valid, in ms.
const VALID_MS: u64 = 10 * 60_000;

/// Opens an account for a caller that must prove possession of the phone. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenAccountByCode {
    /// The account to open.
    pub opening: OpenAccount,
    /// The code to send or to check.
    pub code: OpeningCode,
}

/// The six-digit code of an [`OpenAccountByCode`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OpeningCode {
    /// The caller has no code. This one, drawn by the proposer, is sent and replaces any earlier one.
    New(u32),
    /// The code that the caller has entered.
    Entered(u32),
}

/// Sends a code, or checks one and opens the account. A code opens one account.
///
/// # Errors
/// In this order: those of [`home_check::check_home_is_here`]; without a code, [`Refusal::SmsLimitReached`] or else
/// [`Refusal::SmsCodeNeeded`]; [`Refusal::SmsCodesLocked`]; [`Refusal::WrongCode`], also for an expired code; those of
/// [`open_account::open_account`].
pub(crate) fn open_account_by_code(state: &mut State, command: &OpenAccountByCode) -> Result<Outcome, Refusal> {
    let opening = &command.opening;
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::AccountOpenedWithoutProof) {
        return open_account::open_account(state, opening);
    }
    home_check::check_home_is_here(state, opening.msisdn)?;
    match command.code {
        OpeningCode::New(code) => {
            send_code(state, opening, code % 1_000_000)?;
            Err(Refusal::SmsCodeNeeded)
        }
        OpeningCode::Entered(code) => {
            check_code(state, opening.msisdn, code)?;
            let outcome = open_account::open_account(state, opening)?;
            remove_code(state, opening.msisdn);
            attempts::release(state, opening.msisdn, Attempt::OpeningSms);
            Ok(outcome)
        }
    }
}

fn send_code(state: &mut State, opening: &OpenAccount, code: u32) -> Result<(), Refusal> {
    let &OpenAccount { msisdn, language, .. } = opening;
    attempts::check(state, msisdn, Attempt::OpeningSms, 1)?;
    attempts::count(state, msisdn, Attempt::OpeningSms);
    remove_code(state, msisdn);
    attempts::prune(&mut state.accounts.opening_codes, state.now.business_day());
    let until = state.now.plus_ms(VALID_MS);
    state.accounts.opening_codes.insert((until.business_day(), msisdn), (code, until));
    state.entry.digest.feed(&(code, until));
    state.add_effect(Effect::Sms { to: msisdn, language, content: SmsContent::ConfirmOpening { code, until } });
    Ok(())
}

fn check_code(state: &mut State, msisdn: Msisdn, code: u32) -> Result<(), Refusal> {
    attempts::check(state, msisdn, Attempt::OpeningCode, 1)?;
    let row = keys_of(state, msisdn).iter().find_map(|key| state.accounts.opening_codes.get(key).copied());
    if row.is_some_and(|(sent, until)| sent == code && state.now < until) {
        return Ok(());
    }
    attempts::count(state, msisdn, Attempt::OpeningCode);
    Err(Refusal::WrongCode)
}

pub(super) fn remove_code(state: &mut State, msisdn: Msisdn) {
    for key in keys_of(state, msisdn) {
        state.accounts.opening_codes.remove(&key);
    }
}

/// Returns the possible keys of a number's valid code, which expires today or just after midnight.
fn keys_of(state: &State, msisdn: Msisdn) -> [(BusinessDay, Msisdn); 2] {
    let today = state.now.business_day();
    [(today, msisdn), (today.next(), msisdn)]
}
