//! Purchase confirmation (二次确认) with the code from an SMS, entered on a page, in an app or by voice
//! (source §6.3.1). A reply by SMS arrives at the inbound SMS endpoint instead.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::{ConfirmOrderRequest, ConfirmationResponse};
use mpss_domain::Outcome;
use mpss_domain::orders::confirmation::transfer_keys;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::ConfirmationDecision;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(confirm, AccountUse)]
}

/// Confirm or decline a purchase (二次确认).
///
/// Requires the code from the confirmation SMS. This is also the second step of an order or a transfer that is
/// `awaiting_confirmation` although it had the password. Three wrong codes decline the order. After ten in a day,
/// the number's orders can be confirmed only by SMS, by voice or through a channel.
#[utoipa::path(
    post, path = "/v1/confirmations", tag = "orders", operation_id = "confirm_purchase",
    request_body = ConfirmOrderRequest<'_>,
    responses((status = 201, description = "Recorded", body = ConfirmationResponse)),
)]
pub(crate) async fn confirm(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ConfirmOrderRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let code = field::sms_code("code", input.code.reveal())?;
    let agreed = field::parse("decision", &input.decision)? == ConfirmationDecision::Agree;
    let order = field::optional("order_id", &input.order_id)?;
    let order = match &input.transfer_id {
        None => order,
        Some(id) if order.is_none() => Some(transfer_keys(field::parse("transfer_id", id)?).1),
        Some(_) => {
            return Err(Problem::field(
                ErrorCode::ConflictingFields,
                "transfer_id",
                "cannot be combined with order_id",
            ));
        }
    };
    // A wrong code without an order counts against all orders of the number. A forwarding node has made this check.
    if order.is_none() && call.caller.principal().is_none() && !call.is_forwarded() {
        return Err(Problem::field(ErrorCode::MissingField, "order_id", "required without a channel's token"));
    }
    api.admit(call.source(), msisdn.number())?;
    let count_success = || {
        api.count_sale(call.source(), msisdn);
        api.guesses.count_success(call.source(), msisdn);
    };
    if let Some(owner) = api.remote_home(msisdn)? {
        let response = api.forward(&call, owner).await?;
        if agreed && response.status().is_success() {
            count_success();
        }
        return Ok(response);
    }
    // The request id covers the code, so that another code under the same key is a different request.
    let reply = api.home.confirm(call.request(key, &(&input, code)), msisdn, order, code, agreed).await?;
    let Outcome::ConfirmationReply(choice) = &reply.outcome else { return Err(unexpected(&reply)) };
    if choice.agreed {
        count_success();
    }
    let body = ConfirmationResponse {
        order_id: choice.transfer.is_none().then(|| choice.order.into()),
        transfer_id: choice.transfer.map(Into::into),
        title: choice.title.clone(),
        amount: choice.amount.into(),
        decision: if choice.agreed { ConfirmationDecision::Agree } else { ConfirmationDecision::Refuse },
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}
