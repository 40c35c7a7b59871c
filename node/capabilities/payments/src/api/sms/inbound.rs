//! Inbound SMS (上行短信) from an SMSC that sends JSON over HTTP. An SMPP SMSC uses its own connection.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::sms::InboundSms;
use mpss_http::validation::field;
use mpss_http::validation::json::Secret;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{InboundSmsStatus, Input, PhoneNumber, Timestamp};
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
    /// The time at which the SMSC received the message (RFC 3339). If it is over ten minutes ago, a command that would
    /// change something is refused by SMS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    received_at: Option<Input<Timestamp>>,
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
    let from = field::lenient_msisdn("from", input.from.as_str())?;
    let text = input.text.reveal();
    if text.chars().count() > MESSAGE_CHARS_MAX {
        return Err(Problem::field(ErrorCode::InvalidText, "text", format!("up to {MESSAGE_CHARS_MAX} characters")));
    }
    let stamp = field::optional("received_at", &input.received_at)?;
    let received_at = stamp.map(|stamp| api.sms_commands.received_at(stamp, 0));
    api.admit(call.source(), from.number())?;
    // A signature outlives the detection of duplicates by their text, so the signed key must identify the message too.
    let digest = api.context.password_verifier.inbound_sms_digest(from, text);
    let request = call.request(key.in_namespace(&digest.0.to_string()), &());
    let reply = api.sms_commands.receive(request, InboundSms { from, text, received_at }).await?;
    Ok(response::changed(
        StatusCode::OK,
        &InboundSmsResponse { status: InboundSmsStatus::Received, log_index: reply.index },
        &reply,
    ))
}
