//! Top-up from the subscriber's own bank account (银行卡充值). It is accepted here, and the bank is called in the
//! background.

use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::of_path;
use mpss_client::TopUpRequest;
use mpss_domain::{AccountId, Money};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::password::PaymentPassword;

use crate::api::accounts::top_ups::{only_fields, required_field, top_up_accepted};

const BY_BANK_CARD: &str = "by bank card";

/// Returns the amount and password of a top-up by bank card, and rejects the fields of other methods.
pub(crate) fn paid_by(input: &TopUpRequest<'_>, money: Option<Money>) -> Result<(Money, PaymentPassword), Problem> {
    only_fields(input, &["amount", "payment_password"], BY_BANK_CARD)?;
    let money = required_field("amount", money, BY_BANK_CARD)?;
    let password = required_field("payment_password", input.payment_password.as_ref(), BY_BANK_CARD)?;
    Ok((money, field::password("payment_password", password.reveal())?))
}

/// Accepts a top-up by bank card. The result is sent by SMS and can be queried.
pub(crate) async fn accept(
    api: &ApiState,
    call: &ApiRequest,
    input: &TopUpRequest<'_>,
    (account, amount): (AccountId, Money),
    password: PaymentPassword,
) -> HandlerResult {
    let rails = &api.context.rails;
    if rails.bank.is_none() && rails.named_banks.values().all(|bank| bank.rail.is_none()) {
        let detail = "no bank is configured";
        return Err(Problem::field(ErrorCode::TopUpMethodUnsupported, "method", detail));
    }
    let request = call.request(call.key()?, input);
    let reply = api.home.top_up_by_bank(request, account, amount, password).await.map_err(of_path)?;
    top_up_accepted(api, &reply).await
}
