//! The endpoint through which voice gateways process IVR (interactive voice response) calls, one step per request.

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_channels::ivr::menu::{self, CallState, NextAction};
use mpss_channels::ivr::prompts::{PromptPart, language_tag};
use mpss_channels::ivr::token::{self, StepId};
use mpss_channels::ivr::voicexml::{self, FormData};
use mpss_channels::ivr::{IvrEngine, StepResult};
use mpss_core::caller::CallerIdentity;
use mpss_domain::{LogTime, Msisdn};
use mpss_http::problem::REPLAYED;
use mpss_http::query::Query;
use mpss_http::response::{self, LOG_INDEX};
use mpss_http::validation::field;
use mpss_http::validation::json::{Secret, Str};
use mpss_http::{ErrorCode, Problem};
use mpss_values::{CallAction, CallStatus, Input, PromptKind, Timestamp, WorkOrderId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(step, Credential::VoiceGateway)]
}

/// The maximum length of a call id, in bytes.
const CALL_BYTES_MAX: usize = 64;
/// The maximum number of keys in one entry: the longest PIN of a recharge card, and `#`.
const KEYS_MAX: usize = 33;
/// The maximum time by which the gateway's clock may be ahead of ours, in ms.
const AHEAD_MS: u64 = 5 * 60_000;

/// The content type of the forms that VoiceXML gateways submit.
const FORM: &str = "application/x-www-form-urlencoded";
const FORM_FIELDS: &[&str] = &["caller", "called", "started_at", "step", "state", "digits", "status"];

/// A step of a call.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = IvrStep)]
pub(crate) struct StepRequest<'a> {
    /// The calling number in any form that the network uses, such as `+8618912345678` or a SIP URI. A caller who is no
    /// subscriber, or whose number is absent or withheld, is transferred to the call centre.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, example = "18912345678")]
    caller: Option<Str<'a>>,
    /// The number that was dialled, in any form. All numbers have the same menu.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, example = "10001")]
    called: Option<Str<'a>>,
    /// The start time of the call, identical in all its steps.
    started_at: Input<Timestamp>,
    /// The step number, starting at 1. Repeat a number if its response was lost.
    #[schema(minimum = 1, example = 2)]
    step: u32,
    /// The `state` of the previous response. Absent in the first step.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>)]
    state: Option<Str<'a>>,
    /// The keys pressed: `0` to `9`, `A` to `D`, `*` and `#`. Empty after a timeout. They may be a payment password.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, format = Password, example = "1")]
    digits: Option<Secret<'a>>,
    /// `in_progress`, or `ended` when the caller has hung up.
    #[serde(default)]
    status: Option<Input<CallStatus>>,
}

/// The next step of a call, for the gateway.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrStepResult)]
pub(crate) struct StepResponse<'a> {
    /// The call id.
    call: &'a str,
    /// The step that this response belongs to.
    step: u32,
    /// The action after the prompts.
    next: CallAction,
    /// Language of the prompts.
    #[schema(example = "zh-CN")]
    language: &'static str,
    /// Prompts to play, in this order.
    prompts: Vec<PromptInfo>,
    /// With `collect`: the input to collect from the caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = CollectInfo, required = false)]
    collect: Option<CollectInfo>,
    /// With `transfer`: the number to transfer the call to, which is a free agent's extension or the call centre.
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer_to: Option<&'a str>,
    /// The work order of a call that has asked for an agent. Pass it on with a transfer.
    #[serde(skip_serializing_if = "Option::is_none")]
    work_order_id: Option<WorkOrderId>,
    /// With `collect`: the state to send with the next step.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<&'a str>,
}

/// One part of a spoken prompt.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrPrompt)]
pub(crate) struct PromptInfo {
    /// The stable name, for selecting a recording. A refusal is named `refusal.` followed by its code.
    #[schema(example = "menu")]
    id: String,
    /// How the voice gateway speaks a prompt.
    kind: PromptKind,
    /// The text to speak, in the language of the response.
    text: String,
    /// The raw value: an amount in yuan, digits, a name, a date, or a time of day in China.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
}

/// Keys to collect from the caller.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrCollect)]
pub(crate) struct CollectInfo {
    /// The maximum number of keys.
    digits_max: u8,
    /// The key that ends the entry early. It need not be sent.
    #[schema(example = "#")]
    ends_with: &'static str,
    /// The timeout in ms, after which the gateway sends an empty entry.
    timeout_ms: u64,
    /// True if the keys are secret and must not be logged or recorded.
    secret: bool,
}

/// A parsed step. The keys in it are never printed.
struct ParsedStep<'a> {
    of: StepId<'a>,
    started_at: &'a str,
    state: Option<&'a str>,
    digits: &'a str,
    ended: bool,
}

/// Process one step of an IVR call.
///
/// Called by a voice gateway, signed. The response names the prompts to play and the keys to collect. It is JSON, or
/// VoiceXML 2.1 if `Accept` requests it; the VoiceXML form is accepted as the next step. A repeated step is not
/// executed again and gets the first response. The state of the call travels in `state`.
#[utoipa::path(
    post, path = "/v1/ivr/calls/{call}/steps", tag = "accounts", operation_id = "step_ivr_call",
    params(
        ("call" = String, Path, pattern = "^[!-~]{1,64}$", description = "The gateway's id of the call: 1 to 64 visible ASCII characters"),
    ),
    request_body = StepRequest<'_>,
    responses((status = 200, description = "Prompts to play and keys to collect", content(
        (StepResponse<'_> = "application/json"),
        (String = "application/voicexml+xml"),
    ))),
)]
pub(crate) async fn step(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    let CallerIdentity::VoiceGateway(gateway) = &call.caller.identity else {
        return Err(Problem::field(
            ErrorCode::BadSignature,
            "mpss-signature",
            "a voice gateway must sign its requests",
        ));
    };
    let Some(key) = api.context.settings.ivr.state_key_bytes() else {
        return Err(Problem::field(ErrorCode::BadSignature, "mpss-signature", "no voice gateway is configured"));
    };
    let form;
    let json;
    let is_form = call.headers().get(CONTENT_TYPE).is_some_and(|given| given.as_bytes().starts_with(FORM.as_bytes()));
    let parsed = if is_form {
        call.media_type(FORM)?;
        let text = std::str::from_utf8(&call.body)
            .map_err(|_| Problem::detailed(ErrorCode::InvalidText, "the body is not UTF-8"))?;
        form = Query::read(text, FORM_FIELDS)?;
        parse_form(&form, gateway, call.param("call"))?
    } else {
        json = call.json::<StepRequest<'_>>()?;
        parse_json(&json, gateway, call.param("call"))?
    };
    // The step of any other caller proposes no command.
    if let Some(caller) = parsed.of.caller {
        api.admit(call.source(), caller.number())?;
    }
    let step_result = advance_call(&api, &key, &parsed).await?;
    metrics::counter!("mpss_ivr_steps_total", "next" => action_of(step_result.next.action).to_string()).increment(1);
    Ok(step_response(&api, &call, &key, &parsed, &step_result))
}

async fn advance_call(api: &ApiParts, key: &[u8], request: &ParsedStep<'_>) -> Result<StepResult, Problem> {
    if request.ended {
        return Ok(menu::hung_up(Default::default()).into());
    }
    let now = api.real_ms();
    if request.of.started_at > now + AHEAD_MS {
        return Err(Problem::field(ErrorCode::InvalidTime, "started_at", "must not be in the future"));
    }
    if now.saturating_sub(request.of.started_at) > api.context.settings.ivr.call_lifetime_ms {
        return Err(Problem::field(ErrorCode::CallExpired, "started_at", "the call has exceeded its maximum duration"));
    }
    let details = request.call_state(key).or_else(|problem| {
        let others = api.context.settings.other_keys(mpss_config::VersionedKey::Ivr);
        others.iter().find_map(|key| request.call_state(key).ok()).ok_or(problem)
    })?;
    Ok(IvrEngine::new(api.context.clone()).step(&request.of, details, request.digits).await?)
}

fn step_response(
    api: &ApiParts,
    call: &ApiRequest,
    key: &[u8],
    request: &ParsedStep<'_>,
    step_result: &StepResult,
) -> Response {
    let (next, settings) = (&step_result.next, &api.context.settings.ivr);
    let state = match next.action {
        NextAction::Collect(details) => {
            let of = StepId { step: request.of.step.saturating_add(1), ..request.of };
            Some(token::sign_state(key, &of, details))
        }
        NextAction::Transfer | NextAction::HangUp => None,
    };
    let transfer_to = step_result.extension.as_deref().unwrap_or(settings.operator.as_str());
    let work_order = step_result.work_order.map(|id| id.to_string());
    let accept_header = call.headers().get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut response = if accept_header.to_ascii_lowercase().contains(voicexml::MEDIA_TYPE) {
        let page = FormData {
            step: &request.of,
            started_at: request.started_at,
            path: call.parts.uri.path(),
            state: state.as_deref(),
            timeout_ms: settings.entry_timeout_ms,
            transfer_to,
            work_order: work_order.as_deref(),
        };
        let mut response = Response::new(Body::from(voicexml::write(next, &page)));
        *response.status_mut() = StatusCode::OK;
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(voicexml::MEDIA_TYPE));
        response
    } else {
        response::found(&StepResponse {
            call: request.of.call,
            step: request.of.step,
            next: action_of(next.action),
            language: language_tag(next.language),
            prompts: next.prompts.iter().map(|part| prompt_info(part, step_result)).collect(),
            collect: match next.action {
                NextAction::Collect(details) => Some(collect_info(details, settings.entry_timeout_ms)),
                NextAction::Transfer | NextAction::HangUp => None,
            },
            transfer_to: (next.action == NextAction::Transfer).then_some(transfer_to),
            work_order_id: step_result.work_order.map(Into::into),
            state: state.as_deref(),
        })
    };
    if let Some(reply) = &step_result.reply {
        response.headers_mut().insert(LOG_INDEX, HeaderValue::from(reply.index));
        if reply.replayed {
            response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
        }
    }
    response
}

impl ParsedStep<'_> {
    /// Verifies and returns the signed state of the call; `None` in the first step.
    fn call_state(&self, key: &[u8]) -> Result<Option<CallState>, Problem> {
        let refuse = |detail: &'static str| Err(Problem::field(ErrorCode::InvalidCallState, "state", detail));
        match (self.of.step, self.state) {
            (1, None) => Ok(None),
            (1, Some(_)) => refuse("must be absent in the first step"),
            (_, None) => refuse("required after the first step"),
            (_, Some(state)) => match token::verify_state(key, &self.of, state) {
                Some(details) => Ok(Some(details)),
                None => refuse("was not issued for this step of this call"),
            },
        }
    }
}

fn parse_json<'a>(input: &'a StepRequest<'_>, gateway: &'a str, call: &'a str) -> Result<ParsedStep<'a>, Problem> {
    let status = input.status.as_deref().unwrap_or(CallStatus::InProgress.name());
    let fields = Fields {
        caller: input.caller.as_ref().map(Str::as_str),
        started_at: input.started_at.as_str(),
        state: input.state.as_ref().map(Str::as_str),
        digits: input.digits.as_ref().map(Secret::reveal),
        status,
    };
    fields.checked(gateway, call, input.step)
}

fn parse_form<'a>(form: &'a Query, gateway: &'a str, call: &'a str) -> Result<ParsedStep<'a>, Problem> {
    let step = form.required("step")?;
    let step = step.parse().map_err(|_| Problem::field(ErrorCode::OutOfRange, "step", "an integer of at least 1"))?;
    let fields = Fields {
        caller: form.get("caller"),
        started_at: form.required("started_at")?,
        state: form.get("state").filter(|state| !state.is_empty()),
        digits: form.get("digits"),
        status: form.get("status").unwrap_or(CallStatus::InProgress.name()),
    };
    fields.checked(gateway, call, step)
}

/// The raw fields of a step, from JSON or a form.
struct Fields<'a> {
    caller: Option<&'a str>,
    started_at: &'a str,
    state: Option<&'a str>,
    digits: Option<&'a str>,
    status: &'a str,
}

impl<'a> Fields<'a> {
    fn checked(self, gateway: &'a str, call: &'a str, step: u32) -> Result<ParsedStep<'a>, Problem> {
        let caller = self.caller.and_then(Msisdn::parse_lenient);
        if call.is_empty() || call.len() > CALL_BYTES_MAX || !call.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Problem::field(ErrorCode::InvalidId, "call", "1 to 64 visible ASCII characters"));
        }
        if step == 0 {
            return Err(Problem::field(ErrorCode::OutOfRange, "step", "an integer of at least 1"));
        }
        let LogTime(started_at) = field::time("started_at", self.started_at)?;
        let ended = field::parse_as::<CallStatus>("status", self.status)? == CallStatus::Ended;
        let digits = self.digits.unwrap_or_default();
        // The form submits `?` if no grammar matched, which no menu accepts.
        let is_key = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'A'..=b'D' | b'a'..=b'd' | b'*' | b'#' | b'?');
        if !digits.bytes().all(is_key) {
            return Err(Problem::field(ErrorCode::InvalidValue, "digits", "only 0 to 9, A to D, * and #"));
        }
        // A phone can send these, so they are a wrong entry and not a wrong request.
        let is_unusable = digits.len() > KEYS_MAX || digits.bytes().any(|byte| byte.is_ascii_alphabetic());
        let digits = if is_unusable { "?" } else { digits };
        let of = StepId { gateway, call, caller, started_at, step };
        Ok(ParsedStep { of, started_at: self.started_at, state: self.state, digits, ended })
    }
}

fn prompt_info(part: &PromptPart, step_result: &StepResult) -> PromptInfo {
    PromptInfo { id: part.id(), kind: part.kind(), text: part.text(step_result.next.language), value: part.value() }
}

fn collect_info(details: CallState, timeout_ms: u64) -> CollectInfo {
    let position = details.position;
    CollectInfo { digits_max: position.digits_max(), ends_with: "#", timeout_ms, secret: position.is_secret() }
}

const fn action_of(then: NextAction) -> CallAction {
    match then {
        NextAction::Collect(_) => CallAction::Collect,
        NextAction::Transfer => CallAction::Transfer,
        NextAction::HangUp => CallAction::HangUp,
    }
}
