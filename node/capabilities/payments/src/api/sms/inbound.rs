//! Inbound SMS (上行短信) from an SMSC that sends JSON over HTTP. An SMPP SMSC uses its own connection.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::Msisdn;
use mpss_http::validation::field;
use mpss_http::validation::json::Secret;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{InboundSmsStatus, Input, PhoneNumber};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(receive, Credential::Smsc)]
}

/// The maximum length of a message, in characters.
const MESSAGE_CHARS_MAX: usize = 500;

/// An inbound SMS.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = InboundSms)]
pub(crate) struct InboundSmsRequest<'a> {
    /// Sender's number.
    from: Input<PhoneNumber>,
    /// Text of the message, up to 500 characters. It may contain a payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, example = "YE")]
    text: Secret<'a>,
}

/// The acknowledgement of an inbound SMS.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = InboundSmsReceipt)]
pub(crate) struct InboundSmsResponse {
    /// Always `received`. The result of the command is sent to the subscriber by SMS.
    status: InboundSmsStatus,
    /// The log index of the message.
    log_index: u64,
}

/// Process an inbound SMS (上行短信).
///
/// Called by the SMSC, signed. Identical messages from one number within two minutes are executed and replied to once,
/// regardless of their idempotency keys. With the same key they are duplicates for 72 hours.
#[utoipa::path(
    post, path = "/v1/sms/inbound", tag = "accounts", operation_id = "receive_sms",
    request_body = InboundSmsRequest<'_>,
    responses((status = 200, description = "Received, executed and replied to", body = InboundSmsResponse)),
)]
pub(crate) async fn receive(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: InboundSmsRequest<'_> = call.json()?;
    // Networks format numbers in various ways.
    let from = input.from.as_str();
    let from = Msisdn::parse_lenient(from).map_or_else(|| field::msisdn("from", from), Ok)?;
    let text = input.text.reveal();
    if text.chars().count() > MESSAGE_CHARS_MAX {
        return Err(Problem::field(ErrorCode::InvalidText, "text", format!("up to {MESSAGE_CHARS_MAX} characters")));
    }
    api.admit(call.source(), from.number())?;
    // A signature outlives the detection of duplicates by their text, so the signed key must identify the message too.
    let digest = api.context.password_verifier.inbound_sms_digest(from, text);
    let request = call.request(key.in_namespace(&digest.0.to_string()), &());
    let reply = api.sms_commands.receive(request, from, text).await?;
    Ok(response::changed(
        StatusCode::OK,
        &InboundSmsResponse { status: InboundSmsStatus::Received, log_index: reply.index },
        &reply,
    ))
}
