//! The bank accounts to which money is paid out.

use mpss_domain::accounting::settlement::PayoutAccount;
use mpss_domain::{AccountId, Refusal, State as ProvinceState};
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};

use crate::admission::encrypt_account;
use crate::api_state::ApiState;

/// Checks the holder's name, and encrypts a validated account number for that holder.
pub fn encrypted(api: &ApiState, holder: &str, bank: String, number: &str) -> Result<PayoutAccount, Problem> {
    let holder = text::text("name", holder, text::NAME_CHARS_MAX)?;
    Ok(PayoutAccount { account: encrypt_account(api, &holder, bank, number)?, holder })
}

/// Checks that `holder` is the name of a wallet's owner, if that owner is a verified person.
pub fn check_owner(api: &ApiState, state: &ProvinceState, wallet: AccountId, holder: &str) -> Result<(), Problem> {
    let Some(person) = state.customer_of(wallet).and_then(|code| state.person_with_code(code)) else { return Ok(()) };
    let (name, _) = api.card_cipher()?.decrypt_identity(&person.identity).map_err(|_| ErrorCode::VaultNotConfigured)?;
    if name.reveal() == holder {
        Ok(())
    } else {
        Err(Problem::refused(Refusal::AccountNotClaimable).with_detail("the holder is not the wallet's verified owner"))
    }
}
