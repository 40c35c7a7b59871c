//! Top-up by recharge card (充值卡充值). It is accepted here, then checked and redeemed at the recharge platform. The
//! PIN is never stored in plaintext.

use mpss_api_types::TopUpRequest;
use mpss_domain::AccountId;
use mpss_http::{EdgeCode, Problem};
use mpss_secrets::card_cipher::CardPin;

use crate::accounts::top_ups::{needed, only_fields, taken};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

const BY_RECHARGE_CARD: &str = "by recharge card";

/// Returns the card PIN of a top-up request, and rejects the fields of other methods.
pub(crate) fn card_of(ask: &TopUpRequest<'_>) -> Result<CardPin, Problem> {
    only_fields(ask, &["card_pin"], BY_RECHARGE_CARD)?;
    let pin = needed("card_pin", ask.card_pin.as_ref(), BY_RECHARGE_CARD)?;
    let malformed =
        || Problem::field(EdgeCode::InvalidValue, "card_pin", "the PIN of a recharge card has 8 to 32 digits");
    CardPin::parse_recharge(pin.reveal()).ok_or_else(malformed)
}

/// Accepts a top-up by recharge card. The result is sent by SMS and can be queried.
pub(crate) async fn take(
    api: &ApiState,
    call: &ApiRequest,
    ask: &TopUpRequest<'_>,
    account: AccountId,
    pin: CardPin,
) -> Answer {
    if api.context.rails.recharge.is_none() {
        let what = "no recharge platform is configured";
        return Err(Problem::field(EdgeCode::TopUpMethodUnsupported, "method", what));
    }
    let safe = api.context.pins.as_ref().ok_or_else(|| Problem::edge(EdgeCode::VaultClosed))?;
    // The request id covers a keyed digest, because the PIN must not be stored in plaintext.
    let request = call.request(call.key()?, &(ask, safe.recharge_card(&pin)));
    let reply = api.home.top_up_by_card(request, safe, account, &pin).await;
    drop(pin);
    let reply = reply.map_err(|error| of_field(error.into()))?;
    taken(api, &reply).await
}

/// Attributes an error to the card's PIN or to the account in the path.
fn of_field(problem: Problem) -> Problem {
    let of_card = problem.code().starts_with("recharge_card");
    if of_card { problem.blaming("card_pin") } else { problem.of_path() }
}
