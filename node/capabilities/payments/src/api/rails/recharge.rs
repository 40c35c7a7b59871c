//! Top-up by recharge card (充值卡充值). It is accepted here, then checked and redeemed at the recharge platform. The
//! PIN is never stored in plaintext.

use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::TopUpRequest;
use mpss_domain::AccountId;
use mpss_domain::base::ids::IssuedId;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::card_cipher::CardPin;

use crate::api::accounts::top_ups::{only_fields, required_field, top_up_accepted};

const BY_RECHARGE_CARD: &str = "by recharge card";

/// Returns the card PIN of a top-up request, and rejects the fields of other methods.
pub(crate) fn card_of(input: &TopUpRequest<'_>) -> Result<CardPin, Problem> {
    only_fields(input, &["card_pin"], BY_RECHARGE_CARD)?;
    let pin = required_field("card_pin", input.card_pin.as_ref(), BY_RECHARGE_CARD)?;
    let malformed = || {
        Problem::field(ErrorCode::InvalidValue, "card_pin", "the PIN of a recharge card has 8 to 32 digits")
            .in_chinese("充值卡密码应为 8 至 32 位数字")
    };
    CardPin::parse_recharge(&field::ungrouped(pin.reveal())).ok_or_else(malformed)
}

/// Accepts a top-up by recharge card. The result is sent by SMS and can be queried.
pub(crate) async fn accept(
    api: &ApiState,
    call: &ApiRequest,
    input: &TopUpRequest<'_>,
    account: AccountId,
    pin: CardPin,
) -> HandlerResult {
    if api.context.rails.recharge.is_none() {
        let detail = "no recharge platform is configured";
        return Err(Problem::field(ErrorCode::TopUpMethodUnsupported, "method", detail));
    }
    let cipher = api.context.pins.as_ref().ok_or_else(|| Problem::new(ErrorCode::VaultNotConfigured))?;
    // The request id covers a keyed digest, because the PIN must not be stored in plaintext.
    let request = call.request(call.key()?, &(input, cipher.recharge_card(&pin))).about(account.bits());
    let session = api.session_holder(call).await?;
    let reply = api.home.top_up_by_card(request, cipher, account, &pin, session).await;
    drop(pin);
    let reply = reply.map_err(|error| of_field(error.into()))?;
    top_up_accepted(api, &reply).await
}

/// Attributes an error to the card's PIN or to the account in the path.
fn of_field(problem: Problem) -> Problem {
    let of_card = problem.code().starts_with("recharge_card");
    if of_card { problem.with_field("card_pin") } else { problem.for_path_resource() }
}
