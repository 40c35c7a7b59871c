//! Validation of a request to open an account, for its endpoint and for the pages.

use mpss_client::OpenAccountRequest;
use mpss_core::home::OpenAccount;
use mpss_domain::accounts::{Language, Tier};
use mpss_http::Problem;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;

/// The tiers that an account can be opened with. `full` requires an identity check in person.
const FIRST_TIERS: [(&str, Tier); 2] = [("anonymous", Tier::Anonymous), ("basic", Tier::Basic)];

const LANGUAGES: [(&str, Language); 2] = [("zh", Language::Chinese), ("en", Language::English)];

/// Returns the account to open, and the SMS code if the request has one.
pub fn validate_opening(input: &OpenAccountRequest<'_>) -> Result<(OpenAccount, Option<u32>), Problem> {
    let open = OpenAccount {
        msisdn: field::msisdn("msisdn", input.msisdn.as_str())?,
        kind: field::account_kind("kind", input.kind.as_str())?,
        password: field::password("payment_password", input.payment_password.reveal())?,
        daily_limit: input.daily_limit.as_ref().map(|text| amount("daily_limit", text.as_str())).transpose()?,
        per_payment_limit: (input.per_payment_limit.as_ref())
            .map(|text| amount("per_payment_limit", text.as_str()))
            .transpose()?,
        tier: input
            .tier
            .as_ref()
            .map_or(Ok(Tier::default()), |choice| field::choice("tier", choice.as_str(), &FIRST_TIERS))?,
        language: (input.language.as_ref())
            .map_or(Ok(Language::default()), |choice| field::choice("language", choice.as_str(), &LANGUAGES))?,
    };
    let code = input.sms_code.as_ref().map(|code| field::sms_code("sms_code", code.reveal())).transpose()?;
    Ok((open, code))
}
