//! Account opening with an SMS code as the proof that the phone's holder asked for it.

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounts::open_account::{self, OpenAccount};
use crate::accounts::sms_code::{self, SmsCode};
use crate::accounts::{CodePurpose, attempts};
use crate::base::refusal::Refusal;
use crate::number_plan::home_check;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// Opens an account for a caller that must prove possession of the phone. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenAccountByCode {
    /// The account to open.
    pub opening: OpenAccount,
    /// The code to send or to check.
    pub code: SmsCode,
}

/// Sends a code, or checks one and opens the account. A code opens one account.
///
/// # Errors
/// In this order: those of [`home_check::check_home_is_here`]; without a code, [`Refusal::SmsLimitReached`] or else
/// [`Refusal::SmsCodeNeeded`]; [`Refusal::SmsCodesLocked`]; [`Refusal::WrongCode`], also for an expired code; those of
/// [`open_account::open_account`].
pub(crate) fn open_account_by_code(state: &mut State, command: &OpenAccountByCode) -> Result<Outcome, Refusal> {
    let opening = &command.opening;
    mutant!(AccountOpenedWithoutProof, return open_account::open_account(state, opening));
    home_check::check_home_is_here(state, opening.msisdn)?;
    let by_owner = opening.password_check.by_owner;
    match command.code {
        SmsCode::New(code) => {
            let (code, until) = sms_code::issue(state, opening.msisdn, CodePurpose::Opening, code, by_owner)?;
            let content = SmsContent::ConfirmOpening { code, until };
            state.add_effect(Effect::Sms { to: opening.msisdn, language: opening.language, content });
            Err(Refusal::SmsCodeNeeded)
        }
        SmsCode::Entered(code) => {
            sms_code::check(state, opening.msisdn, CodePurpose::Opening, code, by_owner)?;
            let outcome = open_account::open_account(state, opening)?;
            sms_code::consume(state, opening.msisdn, CodePurpose::Opening);
            attempts::release(state, opening.msisdn, CodePurpose::Opening.attempts(by_owner).0);
            Ok(outcome)
        }
    }
}
