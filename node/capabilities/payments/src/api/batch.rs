//! Batch endpoints: many requests of one kind, each with its own idempotency key and result.
//!
//! A line behaves like the single request: it has the same request id, counts against the same rate limits and is
//! refused for the same reasons. A line with an unknown outcome can therefore be retried alone or in any batch.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, Request};
use futures::StreamExt;
use mpss_api::access::guesses::{Guess, Secret, Source};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::caller::CallerRequest;
use mpss_domain::{Msisdn, Reply, SpId};
use mpss_http::validation::json::{self, Str};
use mpss_http::validation::request_id::{IDEMPOTENCY_KEY, RequestContent, RequestKey};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{AwardStatus, OrderStatus};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;
use utoipa::openapi::{ObjectBuilder, RefOr, Schema, Type};

const LINES_MAX: usize = 1_000;
/// The number of lines processed concurrently: one full log entry.
const CONCURRENT_LINES: usize = 256;

/// Declares the OpenAPI schema of a batch with this line body. The types are not used for parsing: each line is parsed
/// separately, so that an invalid one does not affect the others.
macro_rules! define_schema {
    ($batch:ident of $line:ident with $body:ident $(<$lifetime:lifetime>)?) => {
        /// A batch of requests, each with its own result.
        #[derive(utoipa::ToSchema, serde::Serialize)]
        #[serde(deny_unknown_fields)]
        struct $batch<'a> {
            /// The requests. Those for the same subscriber are processed in order.
            #[schema(min_items = 1, max_items = 1000)]
            requests: Vec<$line<'a>>,
        }

        /// One request of a batch.
        #[derive(utoipa::ToSchema, serde::Serialize)]
        #[serde(deny_unknown_fields)]
        struct $line<'a> {
            /// The idempotency key, as in the header of a single request.
            #[schema(pattern = "^[!-~]{1,64}$", example = "c2b7-0017")]
            request_id: &'a str,
            /// The body of the single request.
            body: $body $(<$lifetime>)?,
        }
    };
}
pub(super) use define_schema;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BatchRequest<'a> {
    #[serde(borrow)]
    requests: Vec<LineRequest<'a>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LineRequest<'a> {
    #[serde(borrow)]
    request_id: Str<'a>,
    #[serde(borrow)]
    body: &'a RawValue,
}

/// One line of a batch.
pub(super) struct Line<'a> {
    /// The request that contains the line.
    pub(super) batch: &'a ApiRequest,
    /// The path of the equivalent single request.
    path: &'static str,
    input: &'a LineRequest<'a>,
    key: RequestKey,
}

impl<'a> Line<'a> {
    /// Parses the line's body.
    pub(super) fn json<T: Deserialize<'a>>(&self) -> Result<T, Problem> {
        json::parse(self.input.body.get().as_bytes())
    }

    /// Like [`ApiRequest::source`].
    pub(super) fn source(&self) -> Source {
        self.batch.source()
    }

    /// Like [`ApiRequest::sp`].
    pub(super) fn sp(&self) -> Result<SpId, Problem> {
        self.batch.sp()
    }

    /// Like [`ApiRequest::request`]. Each SP has its own namespace of idempotency keys.
    pub(super) fn request(&self, input: &impl RequestContent) -> CallerRequest {
        let key = self.sp().map_or(self.key, |sp| self.key.of_sp(sp));
        CallerRequest::new(self.batch.caller.clone(), self.batch.request_id_at(self.path, key, input))
    }

    /// Returns the line as a single request, for forwarding.
    pub(super) fn to_single_request(&self) -> ApiRequest {
        let (mut parts, ()) = Request::post(self.path).body(()).expect("the path is valid").into_parts();
        parts.headers = HeaderMap::clone(self.batch.headers());
        parts
            .headers
            .insert(IDEMPOTENCY_KEY, self.input.request_id.as_str().parse().expect("checked to be visible ASCII"));
        ApiRequest::new(parts, self.input.body.get().to_owned().into(), self.batch.caller.clone())
    }
}

/// A short description of an accepted request.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AcceptedRequest)]
pub(crate) struct AcceptedRequest {
    /// The order. For an award, the order of the bet.
    pub(super) order_id: values::OrderId,
    /// The award.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) award_id: Option<values::AwardId>,
    /// Status of the order or the award, such as `delivering`.
    pub(super) status: AcceptedStatus,
    /// Position of the change in the province's log.
    pub(super) log_index: u64,
}

/// The outcome of one line.
#[derive(Debug)]
pub(super) enum LineOutcome {
    /// The flag is `true` for a replayed response.
    Accepted(AcceptedRequest, bool),
    Refused(Problem),
    /// The problem document of the province that the line was forwarded to.
    RefusedRemotely(Box<RawValue>),
}

impl LineOutcome {
    pub(super) const fn accepted(request: AcceptedRequest, reply: &Reply) -> Self {
        Self::Accepted(request, reply.replayed)
    }
}

/// The result of one request of a batch: `accepted` or `problem`.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BatchResult)]
struct LineResult<'a> {
    /// The line's idempotency key.
    #[schema(example = "c2b7-0017")]
    request_id: &'a str,
    /// The result, if the request was accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = AcceptedRequest, required = false)]
    accepted: Option<AcceptedRequest>,
    /// True if the request was accepted earlier and this result is a replay.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    replayed: bool,
    /// The error that the single request would return. With `status` 504 the outcome is unknown: retry the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = mpss_http::problem::ProblemDocument<'static>, required = false)]
    problem: Option<Box<RawValue>>,
}

/// The results of a batch.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BatchResults)]
pub(crate) struct BatchResponse<'a> {
    /// Number of accepted requests.
    accepted: usize,
    /// Number of requests with a problem.
    problems: usize,
    /// One result per request, in request order.
    results: Vec<LineResult<'a>>,
}

/// The kind of request that a batch holds.
pub(super) trait BatchKind {
    /// The path of the single request.
    const PATH: &'static str;
    /// The kind of secret that a line may present.
    const SECRET: Option<Secret> = None;
    /// A validated line.
    type Input: Send;

    /// Validates a line and returns the subscriber that it concerns.
    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Input), Problem>;

    /// Executes a validated line.
    fn execute(api: &ApiState, input: Self::Input) -> impl Future<Output = Result<LineOutcome, Problem>> + Send;
}

/// Handles a batch. Lines that are unfinished shortly before the request timeout get a retryable error.
pub(super) async fn handle<K: BatchKind>(api: &ApiState, call: &ApiRequest) -> HandlerResult {
    // Lines are deduplicated by their own keys, so the batch's key is only validated.
    call.key()?;
    let BatchRequest { requests } = call.json()?;
    if !(1..=LINES_MAX).contains(&requests.len()) {
        return Err(Problem::field(ErrorCode::OutOfRange, "requests", format!("1 to {LINES_MAX} requests")));
    }
    let mut by_subscriber = Vec::<Vec<_>>::new();
    let mut positions = BTreeMap::new();
    let mut results = Vec::with_capacity(requests.len());
    for (position, input) in requests.iter().enumerate() {
        let read = RequestKey::parse(input.request_id.as_str().as_bytes())
            .map_err(|problem| problem.with_field("request_id"))
            // The access middleware has already counted the first line.
            .and_then(|key| if position == 0 { Ok(key) } else { api.admit_batch_line(call).map(|()| key) })
            .and_then(|key| K::read(api, &Line { batch: call, path: K::PATH, input, key }));
        results.push(LineOutcome::Refused(match read {
            Ok((msisdn, input)) => {
                let of = *positions.entry(msisdn).or_insert(by_subscriber.len());
                by_subscriber.resize_with(by_subscriber.len().max(of + 1), Vec::new);
                by_subscriber[of].push((position, input));
                ErrorCode::Busy.into()
            }
            Err(problem) => problem,
        }));
    }

    let results = Mutex::new(results);
    let all = futures::stream::iter(by_subscriber)
        .for_each_concurrent(CONCURRENT_LINES, |lines| execute_in_order::<K>(api, call, lines, &results));
    tokio::select! {
        biased;
        () = all => {}
        () = api.context.env.clock.sleep(api.options.request_timeout * 9 / 10) => {}
    }

    let results = unless_credential_ended(results.into_inner())?;
    let results: Vec<_> = requests.iter().zip(results).map(|(input, outcome)| LineResult::of(input, outcome)).collect();
    let accepted = results.iter().filter(|line| line.accepted.is_some()).count();
    Ok(response::found(&BatchResponse { accepted, problems: results.len() - accepted, results }))
}

/// Refuses the whole batch if its credential has ended before any line could take effect.
fn unless_credential_ended(mut results: Vec<LineOutcome>) -> Result<Vec<LineOutcome>, Problem> {
    let has_code = |line: &LineOutcome, code: ErrorCode| match line {
        LineOutcome::Refused(problem) => problem.code() == code.code(),
        _ => false,
    };
    let has_ended =
        |line: &LineOutcome| has_code(line, ErrorCode::CredentialInvalid) || has_code(line, ErrorCode::KeyNotValid);
    if results.iter().all(|line| matches!(line, LineOutcome::Refused(_)) && !has_code(line, ErrorCode::OutcomeUnknown))
        && let Some(position) = results.iter().position(has_ended)
        && let LineOutcome::Refused(problem) = results.swap_remove(position)
    {
        return Err(problem);
    }
    Ok(results)
}

/// Executes one subscriber's lines in order. `results` is accurate if the future is cancelled: not started, unknown or
/// final.
async fn execute_in_order<K: BatchKind>(
    api: &ApiState,
    call: &ApiRequest,
    lines: Vec<(usize, K::Input)>,
    results: &Mutex<Vec<LineOutcome>>,
) {
    for (position, input) in lines {
        let begun = match K::SECRET {
            Some(secret) => api.guesses.begin(secret, call.source(), &call.caller).await,
            None => Ok(Guess::NONE),
        };
        let guess = match begun {
            Ok(guess) => guess,
            Err(problem) => {
                results.lock()[position] = LineOutcome::Refused(problem);
                continue;
            }
        };
        results.lock()[position] = LineOutcome::Refused(ErrorCode::OutcomeUnknown.into());
        let outcome = K::execute(api, input).await.unwrap_or_else(LineOutcome::Refused);
        match &outcome {
            LineOutcome::Accepted(..) => guess.finish(None),
            LineOutcome::Refused(problem) => guess.finish(Some(problem.code())),
            LineOutcome::RefusedRemotely(document) => guess.finish_with_document(document.get().as_bytes()),
        }
        results.lock()[position] = outcome;
    }
}

impl<'a> LineResult<'a> {
    fn of(input: &'a LineRequest<'a>, outcome: LineOutcome) -> Self {
        let blank = Self { request_id: input.request_id.as_str(), accepted: None, replayed: false, problem: None };
        match outcome {
            LineOutcome::Accepted(accepted, replayed) => Self { accepted: Some(accepted), replayed, ..blank },
            LineOutcome::Refused(problem) => Self { problem: serde_json::from_slice(&problem.to_json()).ok(), ..blank },
            LineOutcome::RefusedRemotely(problem) => Self { problem: Some(problem), ..blank },
        }
    }
}

/// The status of what a request has created.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum AcceptedStatus {
    Order(OrderStatus),
    Award(AwardStatus),
}

impl ToSchema for AcceptedStatus {}

/// One enumeration, because client generators handle that better than a union of two.
impl utoipa::PartialSchema for AcceptedStatus {
    fn schema() -> RefOr<Schema> {
        let names =
            OrderStatus::ALL.iter().map(OrderStatus::name).chain(AwardStatus::ALL.iter().map(AwardStatus::name));
        let schema =
            ObjectBuilder::new().schema_type(Type::String).description(Some("Status of an order or of an award."));
        schema.enum_values(Some(names)).into()
    }
}
