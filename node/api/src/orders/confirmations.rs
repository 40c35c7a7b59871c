//! Purchase confirmation (二次确认) by the code of the text, on a page, in a client or by voice (product §5, 6.3.1). By
//! text it comes through the SMS door.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::amount::Yuan;
use mpss_domain::{OrderId, Outcome};
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::json::{Secret, Str};
use mpss_http::{EdgeCode, Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::accounts::unexpected;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(confirm, AccountUse)]
}

/// A subscriber's word.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Confirm)]
pub(crate) struct ConfirmAsk<'a> {
    /// The subscriber's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    msisdn: Str<'a>,
    /// The six digits of the text.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    code: Secret<'a>,
    /// `agree` or `refuse`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "agree")]
    decision: Str<'a>,
}

/// Result of a subscriber's reply to a purchase confirmation.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Confirmed)]
pub(crate) struct ConfirmedBody {
    /// The order it was about.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    order_id: Shown<OrderId>,
    /// Title of the product.
    #[schema(example = "双色球")]
    title: String,
    /// Amount in yuan.
    #[schema(value_type = String, example = "12.30")]
    amount: Yuan,
    /// `agree`: it is paid, set aside, or being asked of the system that holds the money; `refuse`: it is declined.
    #[schema(example = "agree")]
    decision: &'static str,
    /// Position in the home province's log.
    log_index: u64,
}

const DECISIONS: [(&str, bool); 2] = [("agree", true), ("refuse", false)];

/// Confirm or decline a purchase (二次确认).
///
/// By the code of the text that asked. Three wrong codes decline every purchase that the subscriber is asked about.
#[utoipa::path(
    post, path = "/v1/confirmations", tag = "orders", operation_id = "confirm_purchase",
    request_body = ConfirmAsk<'_>,
    responses((status = 201, description = "Noted", body = ConfirmedBody)),
)]
pub(crate) async fn confirm(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let ask: ConfirmAsk<'_> = call.json()?;
    let msisdn = field::msisdn("msisdn", ask.msisdn.as_str())?;
    let code = code_of(ask.code.reveal())?;
    let agreed = field::choice("decision", ask.decision.as_str(), &DECISIONS)?;
    api.admit(msisdn.number())?;
    if let Some(elsewhere) = api.home_elsewhere(msisdn)? {
        return api.forward(&call, elsewhere).await;
    }
    // Another code under the same request id is another request.
    let reply = api.home.confirm(call.request(key, &(&ask, code)), msisdn, code, agreed).await?;
    let Outcome::ConfirmationReply(word) = &reply.outcome else { return Err(unexpected(&reply)) };
    let body = ConfirmedBody {
        order_id: Shown(word.order),
        title: word.title.clone(),
        amount: Yuan(word.amount),
        decision: if word.agreed { "agree" } else { "refuse" },
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

fn code_of(digits: &str) -> Result<u32, Problem> {
    let six = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let code = six.then(|| digits.parse().ok()).flatten();
    code.ok_or_else(|| Problem::field(EdgeCode::InvalidValue, "code", "six digits"))
}
