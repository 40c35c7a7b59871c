//! In-process client of the public API: the same routes, the same handlers, the same limits for one subscriber, no socket.
//! Pages of this node ask by it, each for the caller that its session has shown.

use axum::Router;
use axum::body::Body;
use axum::http::header::{ACCEPT, CONTENT_TYPE, LOCATION};
use axum::http::request::Builder;
use axum::http::{Request, StatusCode};
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_core::caller::Caller;
use mpss_core::request_error::RequestError;
use mpss_core::staff::Staff;
use mpss_domain::staff::Name;
use mpss_domain::{Msisdn, Refusal};
use mpss_http::percent::encoded;
use mpss_http::validation::field;
use mpss_http::validation::request_id::IDEMPOTENCY_KEY;
use mpss_http::{EdgeCode, Problem};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;
use tower::ServiceExt;

use crate::api_state::ApiState;

/// The public API without a socket. Cheap to clone.
#[derive(Clone)]
pub struct InProcessClient {
    pub(super) state: ApiState,
    router: Router,
    caller: Caller,
}

/// An error of the public API, as in-process callers see it.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct ApiProblem {
    /// The HTTP status.
    pub status: u16,
    /// Stable name.
    pub code: String,
    /// In English.
    pub detail: String,
    /// In Chinese.
    pub detail_zh: String,
    /// The field to blame.
    #[serde(default)]
    pub field: Option<String>,
}

impl From<Problem> for ApiProblem {
    fn from(problem: Problem) -> Self {
        serde_json::from_slice(&problem.to_json()).expect("a problem is written as one")
    }
}

impl From<RequestError> for ApiProblem {
    fn from(error: RequestError) -> Self {
        Problem::from(error).into()
    }
}

impl From<EdgeCode> for ApiProblem {
    fn from(code: EdgeCode) -> Self {
        Problem::edge(code).into()
    }
}

impl InProcessClient {
    pub(super) fn new(state: ApiState, router: Router) -> Self {
        Self { state, router, caller: Caller::ANYBODY }
    }

    /// The same client, asking for this caller.
    #[must_use]
    pub fn as_caller(&self, caller: Caller) -> Self {
        Self { caller, ..self.clone() }
    }

    /// Reads `/v1/` and these parts of a path, with these parameters.
    ///
    /// # Errors
    /// The body of a successful answer, read as `T`.
    pub async fn get<T: DeserializeOwned>(&self, path: &[&str], query: &[(&str, &str)]) -> Result<T, ApiProblem> {
        self.ask(Request::get(target_with(path, query)), None).await
    }

    /// The same for a file: the answer as it is, its body still to come.
    ///
    /// # Errors
    /// What the API refuses.
    pub async fn download(&self, path: &[&str], query: &[(&str, &str)]) -> Result<Response, ApiProblem> {
        let response = self.send(Request::get(target_with(path, query)), Body::empty()).await?;
        if response.status().is_success() {
            return Ok(response);
        }
        told::<IgnoredAny>(response).await.and(Err(EdgeCode::Internal.into()))
    }

    /// Sends a file of the media type `media` as it comes, under the request id `key`.
    ///
    /// # Errors
    /// What the API refuses.
    pub async fn upload<T: DeserializeOwned>(
        &self,
        (path, query): (&[&str], &[(&str, &str)]),
        key: &str,
        (media, file): (&str, Body),
    ) -> Result<T, ApiProblem> {
        let request = Request::post(target_with(path, query)).header(IDEMPOTENCY_KEY, key).header(CONTENT_TYPE, media);
        told(self.send(request, file).await?).await
    }

    /// Has something done once under the request id `key`, with this body where the operation takes one.
    ///
    /// # Errors
    /// The body of a successful answer, read as `T`.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &[&str],
        key: &str,
        body: Option<&Value>,
    ) -> Result<T, ApiProblem> {
        self.ask(Request::post(target_of(path)).header(IDEMPOTENCY_KEY, key), body).await
    }

    /// The same with `PUT`.
    ///
    /// # Errors
    /// The body of a successful answer, read as `T`.
    pub async fn put<T: DeserializeOwned>(
        &self,
        path: &[&str],
        key: &str,
        body: Option<&Value>,
    ) -> Result<T, ApiProblem> {
        self.ask(Request::put(target_of(path)).header(IDEMPOTENCY_KEY, key), body).await
    }

    /// The same with `PATCH`.
    ///
    /// # Errors
    /// The body of a successful answer, read as `T`.
    pub async fn patch<T: DeserializeOwned>(&self, path: &[&str], key: &str, body: &Value) -> Result<T, ApiProblem> {
        self.ask(Request::patch(target_of(path)).header(IDEMPOTENCY_KEY, key), Some(body)).await
    }

    async fn ask<T: DeserializeOwned>(&self, mut request: Builder, body: Option<&Value>) -> Result<T, ApiProblem> {
        let mut bytes = Body::empty();
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").header(ACCEPT, "application/json");
            bytes = serde_json::to_vec(body).expect("a value can be written as JSON").into();
        }
        told(self.send(request, bytes).await?).await
    }

    async fn send(&self, request: Builder, body: Body) -> Result<Response, ApiProblem> {
        let request = request.extension(self.caller.clone()).body(body);
        let request = request.map_err(|_| ApiProblem::from(EdgeCode::InvalidId))?;
        // Purchases wait for other provinces: on the heap, so that no page has room for them.
        let Ok(response) = Box::pin(self.router.clone().oneshot(request)).await;
        Ok(response)
    }

    /// Proves who a subscriber of this province is. Gives the number, and the version of the password that was right.
    pub async fn sign_in(&self, msisdn: &str, password: &str) -> Result<(Msisdn, u32), ApiProblem> {
        let (msisdn, password) = (field::msisdn("msisdn", msisdn)?, field::password("payment_password", password)?);
        self.state.admit(msisdn.number())?;
        if self.state.home_elsewhere(msisdn)?.is_some() {
            return Err(Problem::refused(Refusal::NotHome).blaming("msisdn").into());
        }
        let version = self.state.home.sign_in(self.caller.clone(), msisdn, password).await.map_err(Problem::from)?;
        Ok((msisdn, version))
    }

    /// Judges the credentials of staff.
    #[must_use]
    pub fn staff(&self) -> &Staff {
        &self.state.staff
    }

    /// Counts an attempt to sign in, against the same rates as the API's.
    ///
    /// # Errors
    /// `too_many_requests`.
    pub fn admit_sign_in(&self, name: Option<Name>, address: &str) -> Result<(), ApiProblem> {
        Ok(self.state.admit_sign_in(name, address)?)
    }

    /// A linearizable read of the state.
    pub async fn look<R: Send>(&self, look: impl Fn(&mpss_domain::State) -> R + Send + Sync) -> Result<R, ApiProblem> {
        let found = self.state.context.replica.read_linearizable(look).await;
        found.map_err(|error| Problem::from(RequestError::from(error)).into())
    }
}

/// The path with these parts, of which none can name another.
fn target_of(path: &[&str]) -> String {
    path.iter().fold("/v1".to_owned(), |target, part| format!("{target}/{}", encoded(part)))
}

/// The same with these parameters.
fn target_with(path: &[&str], query: &[(&str, &str)]) -> String {
    let mut target = target_of(path);
    for (place, (name, value)) in query.iter().enumerate() {
        let sign = if place == 0 { '?' } else { '&' };
        target.push_str(&format!("{sign}{name}={}", encoded(value)));
    }
    target
}

/// Decodes the body of an answer.
async fn told<T: DeserializeOwned>(response: Response) -> Result<T, ApiProblem> {
    let status = response.status();
    if response.headers().get(LOCATION).is_some_and(|location| location.as_bytes().starts_with(b"/v1/acts/")) {
        // A page must not go on as if it were done.
        return Err(EdgeCode::AwaitsApproval.into());
    }
    let body = response.into_body().collect().await.map(|body| body.to_bytes()).unwrap_or_default();
    let unclear = |error: serde_json::Error| {
        tracing::error!(%error, %status, "an answer of the callers' interface was not understood");
        // The change may have been made: nothing may claim that it was not.
        ApiProblem::from(EdgeCode::OutcomeUnknown)
    };
    if status.is_success() {
        serde_json::from_slice(&body).map_err(unclear)
    } else {
        let mut problem: ApiProblem = serde_json::from_slice(&body).map_err(unclear)?;
        if StatusCode::from_u16(problem.status).is_err() {
            problem.status = status.as_u16();
        }
        Err(problem)
    }
}
