//! The endpoint through which voice gateways process IVR (interactive voice response) calls, one step per request.

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use mpss_channels::ivr::menu::{Standing, Then};
use mpss_channels::ivr::prompts::{Part, tag};
use mpss_channels::ivr::token::StepOf;
use mpss_channels::ivr::voicexml::Sheet;
use mpss_channels::ivr::{Stepped, menu, token, voicexml};
use mpss_core::caller::Who;
use mpss_domain::LogTime;
use mpss_http::problem::REPLAYED;
use mpss_http::query::Query;
use mpss_http::response::{self, LOG_INDEX};
use mpss_http::validation::field;
use mpss_http::validation::json::{Secret, Str};
use mpss_http::{EdgeCode, Problem};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::credential::Credential;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::{ApiParts, ApiState};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(step, Credential::VoiceGateway)]
}

/// The maximum length of a call id, in bytes.
const CALL_BYTES_MAX: usize = 64;
/// The maximum length of the dialled number.
const CALLED_DIGITS_MAX: usize = 20;
/// The maximum number of keys in one entry, which is more than any prompt needs.
const KEYS_MAX: usize = 32;
/// The maximum time by which the gateway's clock may be ahead of ours, in ms.
const AHEAD_MS: u64 = 5 * 60_000;

/// The content type of the forms that VoiceXML gateways submit.
const FORM: &str = "application/x-www-form-urlencoded";
const FORM_FIELDS: &[&str] = &["caller", "called", "started_at", "step", "state", "digits", "status"];

const STATUSES: [(&str, bool); 2] = [("in_progress", false), ("ended", true)];

/// A step of a call.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = IvrStep)]
pub(crate) struct StepAsk<'a> {
    /// The caller's phone number, as asserted by the gateway.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    caller: Str<'a>,
    /// The number that was dialled, up to 20 digits.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, example = "10001")]
    called: Option<Str<'a>>,
    /// The start time of the call, identical in all its steps.
    #[serde(borrow)]
    #[schema(value_type = String, format = DateTime)]
    started_at: Str<'a>,
    /// The step number, starting at 1. Repeat a number if its response was lost.
    #[schema(minimum = 1, example = 2)]
    step: u32,
    /// The `state` of the previous response. Absent in the first step.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>)]
    state: Option<Str<'a>>,
    /// The keys pressed: `0` to `9`, `*` and `#`. Empty after a timeout. They may be a payment password.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, format = Password, example = "1")]
    digits: Option<Secret<'a>>,
    /// `in_progress`, or `ended` when the caller has hung up.
    #[serde(borrow, default)]
    #[schema(value_type = Option<String>, example = "in_progress")]
    status: Option<Str<'a>>,
}

/// The next step of a call, for the gateway.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrStepResult)]
pub(crate) struct AnswerBody<'a> {
    /// The call id.
    call: &'a str,
    /// The step that this response belongs to.
    step: u32,
    /// The action after the prompts: `collect`, `transfer` or `hang_up`.
    #[schema(example = "collect")]
    next: &'static str,
    /// Language of the prompts.
    #[schema(example = "zh-CN")]
    language: &'static str,
    /// Prompts to play, in this order.
    prompts: Vec<PromptBody>,
    /// With `collect`: the input to collect from the caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = CollectBody, required = false)]
    collect: Option<CollectBody>,
    /// With `transfer`: the number to transfer the call to.
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer_to: Option<&'a str>,
    /// With `collect`: the state to send with the next step.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<&'a str>,
}

/// One part of a spoken prompt.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrPrompt)]
pub(crate) struct PromptBody {
    /// The stable name, for selecting a recording. A refusal is named `refusal.` followed by its code.
    #[schema(example = "menu")]
    id: String,
    /// `prompt`, `amount`, `digits` or `name`.
    #[schema(example = "prompt")]
    kind: &'static str,
    /// The text to speak, in the language of the response.
    text: String,
    /// The raw value: an amount in yuan, digits or a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
}

/// Keys to collect from the caller.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = IvrCollect)]
pub(crate) struct CollectBody {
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
struct Understood<'a> {
    of: StepOf<'a>,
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
    request_body = StepAsk<'_>,
    responses((status = 200, description = "Prompts to play and keys to collect", content(
        (AnswerBody<'_> = "application/json"),
        (String = "application/voicexml+xml"),
    ))),
)]
pub(crate) async fn step(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.key()?;
    let Who::VoiceGateway(gateway) = &call.caller.who else {
        return Err(Problem::field(EdgeCode::BadSignature, "mpss-signature", "a voice gateway must sign its requests"));
    };
    let Some(key) = api.context.settings.ivr.state_key_bytes() else {
        return Err(Problem::field(EdgeCode::BadSignature, "mpss-signature", "no voice gateway is configured"));
    };
    let form;
    let json;
    let is_form = call.headers().get(CONTENT_TYPE).is_some_and(|given| given.as_bytes().starts_with(FORM.as_bytes()));
    let understood = if is_form {
        call.media_type(FORM)?;
        let text = std::str::from_utf8(&call.body)
            .map_err(|_| Problem::detailed(EdgeCode::InvalidText, "the body is not UTF-8"))?;
        form = Query::read(text, FORM_FIELDS)?;
        understand_form(&form, gateway, call.param("call"))?
    } else {
        json = call.json::<StepAsk<'_>>()?;
        understand(&json, gateway, call.param("call"))?
    };
    api.admit(understood.of.caller.number())?;
    let stepped = api.step(&key, &understood).await?;
    metrics::counter!("mpss_ivr_steps_total", "next" => next_name(stepped.next.then)).increment(1);
    Ok(api.told(&call, &key, &understood, &stepped))
}

impl ApiParts {
    async fn step(&self, key: &[u8], asked: &Understood<'_>) -> Result<Stepped, Problem> {
        if asked.ended {
            return Ok(menu::ended(Default::default()).into());
        }
        let now = self.real_ms();
        if asked.of.started_at > now + AHEAD_MS {
            return Err(Problem::field(EdgeCode::InvalidTime, "started_at", "must not be in the future"));
        }
        if now.saturating_sub(asked.of.started_at) > self.context.settings.ivr.call_lifetime_ms {
            return Err(Problem::field(
                EdgeCode::CallExpired,
                "started_at",
                "the call has exceeded its maximum duration",
            ));
        }
        let standing = asked.standing(key).or_else(|problem| {
            let others = self.context.settings.other_keys(mpss_config::VersionedKey::Ivr);
            others.iter().find_map(|key| asked.standing(key).ok()).ok_or(problem)
        })?;
        Ok(self.calls.step(&asked.of, standing, asked.digits).await?)
    }

    fn told(&self, call: &ApiRequest, key: &[u8], asked: &Understood<'_>, stepped: &Stepped) -> Response {
        let (next, settings) = (&stepped.next, &self.context.settings.ivr);
        let state = match next.then {
            Then::Collect(standing) => {
                let of = StepOf { step: asked.of.step.saturating_add(1), ..asked.of };
                Some(token::seal(key, &of, standing))
            }
            Then::Transfer | Then::HangUp => None,
        };
        let wants = call.headers().get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let mut response = if wants.to_ascii_lowercase().contains(voicexml::MEDIA_TYPE) {
            let sheet = Sheet {
                of: &asked.of,
                started_at: asked.started_at,
                path: call.parts.uri.path(),
                state: state.as_deref(),
                timeout_ms: settings.entry_timeout_ms,
                operator: &settings.operator,
            };
            let mut response = Response::new(Body::from(voicexml::write(next, &sheet)));
            *response.status_mut() = StatusCode::OK;
            response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(voicexml::MEDIA_TYPE));
            response
        } else {
            response::found(&AnswerBody {
                call: asked.of.call,
                step: asked.of.step,
                next: next_name(next.then),
                language: tag(next.language),
                prompts: next.says.iter().map(|part| shown(part, stepped)).collect(),
                collect: match next.then {
                    Then::Collect(standing) => Some(collected(standing, settings.entry_timeout_ms)),
                    Then::Transfer | Then::HangUp => None,
                },
                transfer_to: (next.then == Then::Transfer).then_some(settings.operator.as_str()),
                state: state.as_deref(),
            })
        };
        if let Some(reply) = &stepped.reply {
            response.headers_mut().insert(LOG_INDEX, HeaderValue::from(reply.index));
            if reply.replayed {
                response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
            }
        }
        response
    }
}

impl Understood<'_> {
    /// Verifies and returns the signed state of the call; `None` in the first step.
    fn standing(&self, key: &[u8]) -> Result<Option<Standing>, Problem> {
        let refuse = |what: &'static str| Err(Problem::field(EdgeCode::InvalidCallState, "state", what));
        match (self.of.step, self.state) {
            (1, None) => Ok(None),
            (1, Some(_)) => refuse("must be absent in the first step"),
            (_, None) => refuse("required after the first step"),
            (_, Some(state)) => match token::open(key, &self.of, state) {
                Some(standing) => Ok(Some(standing)),
                None => refuse("was not issued for this step of this call"),
            },
        }
    }
}

fn understand<'a>(ask: &'a StepAsk<'_>, gateway: &'a str, call: &'a str) -> Result<Understood<'a>, Problem> {
    let status = ask.status.as_ref().map_or(STATUSES[0].0, Str::as_str);
    let fields = Fields {
        caller: ask.caller.as_str(),
        called: ask.called.as_ref().map(Str::as_str),
        started_at: ask.started_at.as_str(),
        state: ask.state.as_ref().map(Str::as_str),
        digits: ask.digits.as_ref().map(Secret::reveal),
        status,
    };
    fields.checked(gateway, call, ask.step)
}

fn understand_form<'a>(form: &'a Query, gateway: &'a str, call: &'a str) -> Result<Understood<'a>, Problem> {
    let step = form.required("step")?;
    let step = step.parse().map_err(|_| Problem::field(EdgeCode::OutOfRange, "step", "an integer of at least 1"))?;
    let fields = Fields {
        caller: form.required("caller")?,
        called: form.get("called"),
        started_at: form.required("started_at")?,
        state: form.get("state").filter(|state| !state.is_empty()),
        digits: form.get("digits"),
        status: form.get("status").unwrap_or(STATUSES[0].0),
    };
    fields.checked(gateway, call, step)
}

/// The raw fields of a step, from JSON or a form.
struct Fields<'a> {
    caller: &'a str,
    called: Option<&'a str>,
    started_at: &'a str,
    state: Option<&'a str>,
    digits: Option<&'a str>,
    status: &'a str,
}

impl<'a> Fields<'a> {
    fn checked(self, gateway: &'a str, call: &'a str, step: u32) -> Result<Understood<'a>, Problem> {
        let caller = field::msisdn("caller", self.caller)?;
        let called = self.called.unwrap_or_default();
        if called.len() > CALLED_DIGITS_MAX || !called.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(Problem::field(EdgeCode::InvalidValue, "called", "up to 20 digits"));
        }
        if call.is_empty() || call.len() > CALL_BYTES_MAX || !call.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Problem::field(EdgeCode::InvalidId, "call", "1 to 64 visible ASCII characters"));
        }
        if step == 0 {
            return Err(Problem::field(EdgeCode::OutOfRange, "step", "an integer of at least 1"));
        }
        let LogTime(started_at) = field::time("started_at", self.started_at)?;
        let ended = field::choice("status", self.status, &STATUSES)?;
        let digits = self.digits.unwrap_or_default();
        // The form submits `?` if no grammar matched, which no menu accepts.
        let is_key = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'*' | b'#' | b'?');
        if digits.len() > KEYS_MAX || !digits.bytes().all(is_key) {
            return Err(Problem::field(EdgeCode::InvalidValue, "digits", "up to 32 of 0 to 9, * and #"));
        }
        let of = StepOf { gateway, call, caller, called, started_at, step };
        Ok(Understood { of, started_at: self.started_at, state: self.state, digits, ended })
    }
}

fn shown(part: &Part, stepped: &Stepped) -> PromptBody {
    PromptBody { id: part.id(), kind: part.kind(), text: part.text(stepped.next.language), value: part.value() }
}

fn collected(standing: Standing, timeout_ms: u64) -> CollectBody {
    let place = standing.place;
    CollectBody { digits_max: place.digits_max(), ends_with: "#", timeout_ms, secret: place.is_secret() }
}

const fn next_name(then: Then) -> &'static str {
    match then {
        Then::Collect(_) => "collect",
        Then::Transfer => "transfer",
        Then::HangUp => "hang_up",
    }
}
