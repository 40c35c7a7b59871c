//! Purchase confirmation (二次确认) with the code from an SMS, entered on a page, in an app or by voice
//! (source §6.3.1). A reply by SMS arrives at the inbound SMS endpoint instead.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api_types::{ConfirmOrderRequest, ConfirmationResponse};
use mpss_domain::Outcome;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};

use crate::access::{Route, route};
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;
use crate::errors::unexpected;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(confirm, AccountUse)]
}

const DECISIONS: [(&str, bool); 2] = [("agree", true), ("refuse", false)];

/// Confirm or decline a purchase (二次确认).
///
/// Requires the code from the confirmation SMS. Three wrong codes decline all of the subscriber's pending purchases.
#[utoipa::path(
    post, path = "/v1/confirmations", tag = "orders", operation_id = "confirm_purchase",
    request_body = ConfirmOrderRequest<'_>,
    responses((status = 201, description = "Recorded", body = ConfirmationResponse)),
)]
pub(crate) async fn confirm(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ConfirmOrderRequest<'_> = call.json()?;
    let msisdn = field::msisdn("msisdn", input.msisdn.as_str())?;
    let code = code_of(input.code.reveal())?;
    let agreed = field::choice("decision", input.decision.as_str(), &DECISIONS)?;
    api.admit(msisdn.number())?;
    if let Some(owner) = api.remote_home(msisdn)? {
        return api.forward(&call, owner).await;
    }
    // The request id covers the code, so that another code under the same key is a different request.
    let reply = api.home.confirm(call.request(key, &(&input, code)), msisdn, code, agreed).await?;
    let Outcome::ConfirmationReply(choice) = &reply.outcome else { return Err(unexpected(&reply)) };
    let body = ConfirmationResponse {
        order_id: choice.order.to_string(),
        title: choice.title.clone(),
        amount: choice.amount.to_string(),
        decision: if choice.agreed { "agree" } else { "refuse" }.to_owned(),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

fn code_of(digits: &str) -> Result<u32, Problem> {
    let six = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let code = six.then(|| digits.parse().ok()).flatten();
    code.ok_or_else(|| Problem::field(ErrorCode::InvalidValue, "code", "six digits"))
}
