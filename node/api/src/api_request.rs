//! An API request, read whole and bounded; not yet parsed.

use std::str::FromStr;

use axum::extract::{FromRequest, FromRequestParts, RawPathParams, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use mpss_core::caller::{Caller, CallerRequest, Who};
use mpss_domain::base::time::IdError;
use mpss_domain::{Msisdn, ProvinceId, Request as RequestId, SpId};
use mpss_http::guard::is_change;
use mpss_http::query::Query;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::validation::{field, json};
use mpss_http::whole_body::{BodyBounds, whole_body};
use mpss_http::{EdgeCode, Problem};
use mpss_secrets::message_signature::Fault;
use serde::{Deserialize, Serialize};

use crate::access::credential::Credential;
use crate::api_state::ApiState;
use crate::path_limits;

/// One caller's request.
pub(crate) struct ApiRequest {
    pub(crate) parts: Parts,
    pub(crate) body: Bytes,
    params: Vec<(String, String)>,
    /// [`Caller::ANYBODY`] where nothing was proved.
    pub(crate) caller: Caller,
}

impl FromRequest<ApiState> for ApiRequest {
    type Rejection = Problem;

    async fn from_request(request: Request, api: &ApiState) -> Result<Self, Problem> {
        let (mut parts, body) = request.into_parts();
        // Only paths with placeholders are worth copying.
        let params = match RawPathParams::from_request_parts(&mut parts, &()).await {
            Ok(params) => params.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            Err(_) => return Err(Problem::detailed(EdgeCode::InvalidId, "the path is not UTF-8")),
        };
        let body = if is_change(&parts.method) {
            let bytes_max = path_limits::body_bytes_max(parts.uri.path()).unwrap_or(api.options.body_bytes_max);
            let bounds = BodyBounds { bytes_max, deadline: api.options.body_deadline };
            whole_body(&parts.headers, body, &bounds, &*api.context.seams.clock).await?
        } else {
            Bytes::new()
        };
        // The door or a page of this node has found out who asks; nobody else can put a value there.
        let known = parts.extensions.remove::<Caller>();
        let credential = parts.extensions.get::<Credential>().copied();
        let mut call = Self { parts, body, params, caller: known.unwrap_or(Caller::ANYBODY) };
        if let Some(credential) = credential {
            call.caller = api.authenticate(&call, credential).await?;
        }
        call.caller.record();
        Ok(call)
    }
}

impl ApiRequest {
    /// A request without placeholders in its path.
    pub(super) const fn new(parts: Parts, body: Bytes, caller: Caller) -> Self {
        Self { parts, body, params: Vec::new(), caller }
    }

    /// The SP that has signed this request.
    ///
    /// # Errors
    /// [`Fault::Missing`] where the route does not ask for a signature.
    pub(super) fn sp(&self) -> Result<SpId, Problem> {
        match self.caller.who {
            Who::Sp(sp) => Ok(sp),
            _ => Err(Fault::Missing.into()),
        }
    }

    pub(crate) fn method(&self) -> &Method {
        &self.parts.method
    }

    pub(crate) fn headers(&self) -> &HeaderMap {
        &self.parts.headers
    }

    /// Path and query.
    pub(crate) fn target(&self) -> &str {
        self.parts.uri.path_and_query().map_or("/", |target| target.as_str())
    }

    /// The caller's request id.
    pub(crate) fn key(&self) -> Result<RequestKey, Problem> {
        RequestKey::read(self.headers())
    }

    /// The request as an operation takes it: who asks, and under which id.
    pub(crate) fn request(&self, key: RequestKey, ask: &impl Serialize) -> CallerRequest {
        CallerRequest::new(self.caller.clone(), self.request_id(key, ask))
    }

    /// The id of the request, with a digest of what was understood.
    pub(super) fn request_id(&self, key: RequestKey, ask: &impl Serialize) -> RequestId {
        key.with_content(self.method().as_str(), self.target(), ask)
    }

    /// The body, which must be one JSON object.
    pub(crate) fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, Problem> {
        self.media_type("application/json")?;
        let given = self.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let parameters = given.split(';').skip(1).filter_map(|parameter| parameter.split_once('='));
        let charset =
            parameters.filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset")).map(|(_, label)| label);
        // Letters in another encoding would be read as other letters.
        let is_utf8 =
            |label: &str| ["utf-8", "utf8", "us-ascii", "ascii"].iter().any(|known| label.eq_ignore_ascii_case(known));
        if charset.map(|label| label.trim().trim_matches(['"', '\''])).any(|label| !is_utf8(label)) {
            return Err(Problem::field(EdgeCode::UnsupportedMediaType, "content-type", "JSON is encoded in UTF-8"));
        }
        json::parse(&self.body)
    }

    /// The body must be of this type and not compressed.
    pub(crate) fn media_type(&self, wanted: &'static str) -> Result<(), Problem> {
        let refuse = |field: &'static str| {
            Err(Problem::field(EdgeCode::UnsupportedMediaType, field, format!("only {wanted} is taken, uncompressed")))
        };
        let given = self.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let given = given.split(';').next().unwrap_or_default().trim();
        if !given.eq_ignore_ascii_case(wanted) {
            return refuse("content-type");
        }
        // `identity` says that nothing was done to it.
        let encodings = self.headers().get_all(CONTENT_ENCODING);
        if encodings.into_iter().any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity")) {
            return refuse("content-encoding");
        }
        Ok(())
    }

    /// The body must be empty, or an empty JSON object as some clients can not help sending.
    pub(crate) fn no_body(&self) -> Result<(), Problem> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Nothing {}
        if self.body.iter().all(u8::is_ascii_whitespace) {
            return Ok(());
        }
        self.json::<Nothing>().map(|Nothing {}| ())
    }

    /// The query parameters, each of which must be one of `known` and given once.
    pub(crate) fn query(&self, known: &'static [&'static str]) -> Result<Query, Problem> {
        Query::read(self.parts.uri.query().unwrap_or_default(), known)
    }

    /// A placeholder of the path.
    pub(super) fn param(&self, name: &'static str) -> &str {
        self.params.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// The identity in the path.
    pub(crate) fn id<T: FromStr<Err = IdError>>(&self) -> Result<T, Problem> {
        field::id("id", self.param("id"))
    }

    /// The subscriber number in the path.
    pub(crate) fn msisdn(&self) -> Result<Msisdn, Problem> {
        field::msisdn("msisdn", self.param("msisdn"))
    }

    /// The province whose node passed this request on.
    pub(crate) fn forwarded_by(&self) -> Option<ProvinceId> {
        self.headers().get(mpss_routing::wire::FORWARDED_HEADER)?.to_str().ok()?.parse().ok()
    }

    /// True when another node passed this request on; it is not passed on again.
    pub(crate) fn is_forwarded(&self) -> bool {
        self.headers().contains_key(mpss_routing::wire::FORWARDED_HEADER)
    }
}

/// Result of a handler.
pub(crate) type Answer = Result<axum::response::Response, Problem>;
