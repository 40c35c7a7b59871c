//! SP-initiated purchases (source §6.3.2 with step 1 of 6.3.1). The subscriber confirms by SMS, and the SP reads
//! the result from the order or the event feed. The amount can also be reserved first and captured later.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_sale, unexpected};
use mpss_client::{SpChargeRequest, SpChargeReservationRequest};
use mpss_core::serving::ChargeRequest;
use mpss_domain::command::ReservedPart;
use mpss_domain::{AccountSelector, Channel, Outcome, SpId};
use mpss_http::validation::field::{self, QUANTITY_MAX};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

use super::order_response::SpOrderResponse;
use super::own_key;
use crate::api::orders::refusals::OrderStep;
use crate::api::sp_api::orders::sp_order_of;
use crate::api::sp_api::own_order;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(create, Credential::Sp).confirmed_in_log(), route!(charge, Credential::Sp)]
}

fn quantity_with_amount() -> Problem {
    Problem::field(ErrorCode::InvalidValue, "quantity", "must be 1 or absent with `amount`")
}

pub(super) fn validate(input: &SpChargeRequest, sp: SpId) -> Result<ChargeRequest, Problem> {
    let quantity = field::within("quantity", input.quantity.unwrap_or(1), 1..=QUANTITY_MAX)?;
    if input.amount.is_some() && quantity != 1 {
        return Err(quantity_with_amount());
    }
    Ok(ChargeRequest {
        sp,
        product: field::parse("product_id", &input.product_id)?,
        msisdn: field::parse("msisdn", &input.msisdn)?,
        quantity,
        amount: field::optional("amount", &input.amount)?,
        reference: field::optional("reference", &input.reference)?.map(Box::new),
        account: AccountSelector::Default,
        channel: Channel::Api,
        reserve: input.reserve,
    })
}

/// Request a payment from a subscriber (二次确认).
///
/// The subscriber receives an SMS with the product and the amount, and confirms by replying. The order starts as
/// `awaiting_confirmation`. Get the result from the order with `Prefer: wait=N`, or from the event feed.
/// A `reference` that another order has gets `reference_used`, with that order in `order_id`. Signed.
#[utoipa::path(
    post, path = "/v1/sp/charges", tag = "sp", operation_id = "sp_request_charge",
    request_body = SpChargeRequest,
    responses((status = 201, description = "Confirmation was requested from the subscriber", body = SpOrderResponse)),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: SpChargeRequest = call.json()?;
    let charge = validate(&input, sp)?;
    api.admit(call.source(), charge.msisdn.number())?;
    let ChargeRequest { product, quantity, amount, .. } = charge;
    let requested = api.serving.request_charge(call.request(key, &input), charge).await;
    let reply = requested.map_err(|error| of_sale(&api, product, error))?;
    let Outcome::Order(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let found = sp_order_of(&api, &reply, id).await?;
    Ok(response::created(&found.as_requested(reply.index, quantity, amount), &reply, &format!("/v1/sp/orders/{id}")))
}

/// Capture a held payment.
///
/// Charges all or part of the amount reserved for one of the SP's orders, once, and releases the rest. To release
/// everything, reverse the order. Signed.
#[utoipa::path(
    post, path = "/v1/sp/orders/{id}/charge", tag = "sp", operation_id = "sp_charge_reservation",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = SpChargeReservationRequest,
    responses((status = 200, description = "Charged, or in progress", body = SpOrderResponse)),
)]
pub(crate) async fn charge(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: SpChargeReservationRequest = call.json()?;
    let part = match (field::optional("amount", &input.amount)?, input.quantity) {
        (None, None) => ReservedPart::All,
        (Some(amount), None | Some(1)) => ReservedPart::Amount(amount),
        (None, Some(units)) => ReservedPart::Units(field::within("quantity", units, 1..=QUANTITY_MAX)?),
        (Some(_), Some(_)) => return Err(quantity_with_amount()),
    };
    let id = own_order(&api, sp, &call).await?;
    let charged = api.serving.charge_reservation(call.request(key, &input), id, part, None).await;
    let step = OrderStep::Charge(if input.amount.is_some() { "amount" } else { "quantity" });
    let reply = step.explain(&api, id, charged).await?;
    let found = sp_order_of(&api, &reply, id).await?;
    Ok(response::changed(StatusCode::OK, &found.as_of(reply.index), &reply))
}
