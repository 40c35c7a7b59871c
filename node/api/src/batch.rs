//! Batches: many requests of one kind in one, each with its own request id and its own short result.
//!
//! A line is the request that it stands for. It has the same id, counts against the same rates and is refused for the same
//! reasons, so one whose outcome is unknown may be sent again alone or in any other batch.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, Request};
use futures::StreamExt;
use mpss_core::caller::CallerRequest;
use mpss_domain::{AwardId, Msisdn, OrderId, Reply, SpId};
use mpss_http::validation::field::Shown;
use mpss_http::validation::json::{self, Str};
use mpss_http::validation::request_id::{IDEMPOTENCY_KEY, RequestKey};
use mpss_http::{EdgeCode, Problem, response};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

const LINES_MAX: usize = 1_000;
/// Lines that are under way at once: a full log entry.
const LINES_AT_ONCE: usize = 256;

/// Declares the schema of a batch whose lines have this body. It is only described: each line is read by itself, so that
/// a bad one refuses no other.
macro_rules! described {
    ($batch:ident of $line:ident with $body:ident) => {
        /// Requests, each with a result of its own.
        #[derive(utoipa::ToSchema, serde::Serialize)]
        #[serde(deny_unknown_fields)]
        struct $batch<'a> {
            /// Those about one subscriber are decided in this order.
            #[schema(min_items = 1, max_items = 1000)]
            requests: Vec<$line<'a>>,
        }

        /// One request of a batch.
        #[derive(utoipa::ToSchema, serde::Serialize)]
        #[serde(deny_unknown_fields)]
        struct $line<'a> {
            /// Its idempotency key, as the same request alone has it in its header.
            #[schema(pattern = "^[!-~]{1,64}$", example = "c2b7-0017")]
            request_id: &'a str,
            /// Its body.
            body: $body<'a>,
        }
    };
}
pub(super) use described;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BatchAsk<'a> {
    #[serde(borrow)]
    requests: Vec<LineAsk<'a>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LineAsk<'a> {
    #[serde(borrow)]
    request_id: Str<'a>,
    #[serde(borrow)]
    body: &'a RawValue,
}

/// One line of a batch.
pub(super) struct Line<'a> {
    batch: &'a ApiRequest,
    /// Path of the request that it stands for.
    path: &'static str,
    ask: &'a LineAsk<'a>,
    key: RequestKey,
}

impl<'a> Line<'a> {
    /// Its body.
    pub(super) fn json<T: Deserialize<'a>>(&self) -> Result<T, Problem> {
        json::parse(self.ask.body.get().as_bytes())
    }

    /// As [`ApiRequest::sp`].
    pub(super) fn sp(&self) -> Result<SpId, Problem> {
        self.batch.sp()
    }

    /// As [`ApiRequest::request`]; an SP's ids are its own.
    pub(super) fn request(&self, ask: &impl Serialize) -> CallerRequest {
        let key = self.sp().map_or(self.key, |sp| self.key.of_sp(sp));
        CallerRequest::new(self.batch.caller.clone(), key.with_content("POST", self.path, ask))
    }

    /// The line as a request of its own, to be passed on.
    pub(super) fn alone(&self) -> ApiRequest {
        let (mut parts, ()) = Request::post(self.path).body(()).expect("a path of ours").into_parts();
        parts.headers = HeaderMap::clone(self.batch.headers());
        parts
            .headers
            .insert(IDEMPOTENCY_KEY, self.ask.request_id.as_str().parse().expect("checked to be visible ASCII"));
        ApiRequest::new(parts, self.ask.body.get().to_owned().into(), self.batch.caller.clone())
    }
}

/// What a request has made.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Taken)]
pub(crate) struct Taken {
    /// The order; of an award, its bet.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    pub(super) order_id: Shown<OrderId>,
    /// The award.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "W20260101120000000-44-00001")]
    pub(super) award_id: Option<Shown<AwardId>>,
    /// Status of the order or the award, such as `delivering`.
    #[schema(example = "delivering")]
    pub(super) status: &'static str,
    /// Position of the change in the province's log.
    pub(super) log_index: u64,
}

/// What a line has come to.
#[derive(Debug)]
pub(super) enum Decided {
    /// With true, the first answer again.
    Taken(Taken, bool),
    Refused(Problem),
    /// The problem document of the province that it was passed on to.
    RefusedElsewhere(Box<RawValue>),
}

impl Decided {
    pub(super) const fn taken(taken: Taken, reply: &Reply) -> Self {
        Self::Taken(taken, reply.replayed)
    }
}

/// The result of one request of a batch: `taken` or `problem`.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BatchResult)]
struct LineBody<'a> {
    /// As it was sent.
    #[schema(example = "c2b7-0017")]
    request_id: &'a str,
    /// What it has made.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Taken, required = false)]
    taken: Option<Taken>,
    /// True when it was taken before, and this is the first answer again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    replayed: bool,
    /// What the same request alone would be answered with. With `status` 504 its outcome is unknown: send it again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = mpss_http::problem::ProblemBody<'static>, required = false)]
    problem: Option<Box<RawValue>>,
}

/// The results of a batch.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BatchResults)]
pub(crate) struct BatchBody<'a> {
    /// Number of requests that were taken.
    taken: usize,
    /// Number of those with a problem.
    problems: usize,
    /// One for each request, in their order.
    results: Vec<LineBody<'a>>,
}

/// The kind of request that a batch holds.
pub(super) trait Kind {
    /// Path of such a request alone.
    const PATH: &'static str;
    /// A line that is understood.
    type Ask: Send;

    /// Reads a line, and says which subscriber it is about.
    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Ask), Problem>;

    /// Has it done.
    fn decide(api: &ApiState, ask: Self::Ask) -> impl Future<Output = Result<Decided, Problem>> + Send;
}

/// Answers a batch. What is not decided when the time of a request is nearly over is told to come again.
pub(super) async fn answer<K: Kind>(api: &ApiState, call: &ApiRequest) -> Answer {
    // The lines are known again by their own ids; the key of the whole is checked like any other.
    call.key()?;
    let BatchAsk { requests } = call.json()?;
    if !(1..=LINES_MAX).contains(&requests.len()) {
        return Err(Problem::field(EdgeCode::OutOfRange, "requests", format!("1 to {LINES_MAX} of them")));
    }
    let mut by_subscriber = Vec::<Vec<_>>::new();
    let mut places = BTreeMap::new();
    let mut results = Vec::with_capacity(requests.len());
    for (place, ask) in requests.iter().enumerate() {
        let read = RequestKey::parse(ask.request_id.as_str().as_bytes())
            .map_err(|problem| problem.blaming("request_id"))
            // The door has counted the first.
            .and_then(|key| if place == 0 { Ok(key) } else { api.admit_further(call).map(|()| key) })
            .and_then(|key| K::read(api, &Line { batch: call, path: K::PATH, ask, key }));
        results.push(Decided::Refused(match read {
            Ok((msisdn, ask)) => {
                let of = *places.entry(msisdn).or_insert(by_subscriber.len());
                by_subscriber.resize_with(by_subscriber.len().max(of + 1), Vec::new);
                by_subscriber[of].push((place, ask));
                EdgeCode::Busy.into()
            }
            Err(problem) => problem,
        }));
    }

    let results = Mutex::new(results);
    let all = futures::stream::iter(by_subscriber)
        .for_each_concurrent(LINES_AT_ONCE, |lines| one_by_one::<K>(api, lines, &results));
    tokio::select! {
        biased;
        () = all => {}
        () = api.context.seams.clock.sleep(api.options.request_deadline * 9 / 10) => {}
    }

    let results: Vec<_> =
        requests.iter().zip(results.into_inner()).map(|(ask, decided)| LineBody::of(ask, decided)).collect();
    let taken = results.iter().filter(|line| line.taken.is_some()).count();
    Ok(response::found(&BatchBody { taken, problems: results.len() - taken, results }))
}

/// `results` says at every moment what may be told of each line: not begun, unknown, or its end.
async fn one_by_one<K: Kind>(api: &ApiState, lines: Vec<(usize, K::Ask)>, results: &Mutex<Vec<Decided>>) {
    for (place, ask) in lines {
        results.lock()[place] = Decided::Refused(EdgeCode::OutcomeUnknown.into());
        let decided = K::decide(api, ask).await.unwrap_or_else(Decided::Refused);
        results.lock()[place] = decided;
    }
}

impl<'a> LineBody<'a> {
    fn of(ask: &'a LineAsk<'a>, decided: Decided) -> Self {
        let blank = Self { request_id: ask.request_id.as_str(), taken: None, replayed: false, problem: None };
        match decided {
            Decided::Taken(taken, replayed) => Self { taken: Some(taken), replayed, ..blank },
            Decided::Refused(problem) => Self { problem: serde_json::from_slice(&problem.to_json()).ok(), ..blank },
            Decided::RefusedElsewhere(problem) => Self { problem: Some(problem), ..blank },
        }
    }
}
