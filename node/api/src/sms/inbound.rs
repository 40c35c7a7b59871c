//! Inbound SMS (上行短信) from an SMS centre that speaks JSON over HTTP. One that speaks SMPP uses a line of its own.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::caller::CallerRequest;
use mpss_domain::Msisdn;
use mpss_http::validation::field;
use mpss_http::validation::json::{Secret, Str};
use mpss_http::{EdgeCode, Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::credential::Credential;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(hear, Credential::SmsCentre)]
}

/// Letters of one message at most.
const WORDS_CHARS_MAX: usize = 500;

/// An inbound SMS.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SmsWords)]
pub(crate) struct WordsAsk<'a> {
    /// Sender's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    from: Str<'a>,
    /// Text of the message, up to 500 characters; it may hold a payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, example = "YE")]
    text: Secret<'a>,
}

/// Words were heard.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SmsWordsHeard)]
pub(crate) struct HeardBody {
    /// Always `heard`; what follows from them is told by text.
    #[schema(example = "heard")]
    status: &'static str,
    /// Position in the province's log that has them.
    log_index: u64,
}

/// Process an inbound SMS (上行短信).
///
/// Called by the SMS centre, signed. The same text of the same number within two minutes is the same message, whatever
/// key it comes under: it is executed and answered once.
#[utoipa::path(
    post, path = "/v1/sms/words", tag = "accounts", operation_id = "hear_sms_words",
    request_body = WordsAsk<'_>,
    responses((status = 200, description = "Received, executed and answered", body = HeardBody)),
)]
pub(crate) async fn hear(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.key()?;
    let ask: WordsAsk<'_> = call.json()?;
    // As the network writes it.
    let from = ask.from.as_str();
    let from = Msisdn::as_written(from).map_or_else(|| field::msisdn("from", from), Ok)?;
    let text = ask.text.reveal();
    if text.chars().count() > WORDS_CHARS_MAX {
        return Err(Problem::field(EdgeCode::InvalidText, "text", format!("up to {WORDS_CHARS_MAX} letters")));
    }
    api.admit(from.number())?;
    let reply = api.words.hear(CallerRequest::without_id(call.caller.clone()), from, text).await?;
    Ok(response::changed(StatusCode::OK, &HeardBody { status: "heard", log_index: reply.index }, &reply))
}
