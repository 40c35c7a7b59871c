//! Validation of a request to open an account, for its endpoint and for the pages.

use mpss_client::OpenAccountRequest;
use mpss_core::home::OpenAccount;
use mpss_http::Problem;
use mpss_http::validation::field;

/// Returns the account to open, and the SMS code if the request has one.
pub fn validate_opening(input: &OpenAccountRequest<'_>) -> Result<(OpenAccount, Option<u32>), Problem> {
    let open = OpenAccount {
        msisdn: field::parse("msisdn", &input.msisdn)?,
        kind: field::parse("kind", &input.kind)?,
        password: field::password("payment_password", input.payment_password.reveal())?,
        daily_limit: field::optional("daily_limit", &input.daily_limit)?,
        per_payment_limit: field::optional("per_payment_limit", &input.per_payment_limit)?,
        tier: field::optional("tier", &input.tier)?.unwrap_or_default(),
        language: field::optional("language", &input.language)?.unwrap_or_default(),
    };
    let code = input.sms_code.as_ref().map(|code| field::sms_code("sms_code", code.reveal())).transpose()?;
    Ok((open, code))
}
