//! The extractor for API requests: reads the whole body within its size limit, without parsing it.

use std::str::FromStr;

use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, RawPathParams, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use mpss_core::body_budget::BodySender;
use mpss_core::caller::{Caller, CallerIdentity, CallerRequest, in_namespace_of};
use mpss_domain::base::time::IdError;
use mpss_domain::{Msisdn, ProvinceId, Request as RequestId, SpId};
use mpss_http::body::{BodyLimits, read_body};
use mpss_http::guard::is_write;
use mpss_http::query::Query;
use mpss_http::validation::request_id::{RequestContent, RequestKey};
use mpss_http::validation::{field, json};
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::message_signature::Fault;
use serde::Deserialize;

use crate::access::credential::Credential;
use crate::access::guesses::Source;
use crate::access::operations::OwnBodyLimits;
use crate::api_state::{ApiParts, ApiState, WaitSlots};

/// The header in which a forwarding province names the channel that it has authenticated.
pub const FORWARDED_CHANNEL: &str = "mpss-forwarded-channel";

/// An API request with its body and authenticated caller.
pub struct ApiRequest {
    /// The request line, headers and extensions.
    pub parts: Parts,
    /// The whole body; empty for a read.
    pub body: Bytes,
    params: Vec<(String, String)>,
    /// [`Caller::ANONYMOUS`] if the caller is anonymous.
    pub caller: Caller,
}

impl FromRequest<ApiState> for ApiRequest {
    type Rejection = Problem;

    async fn from_request(request: Request, api: &ApiState) -> Result<Self, Problem> {
        let (mut parts, body) = request.into_parts();
        let params = match RawPathParams::from_request_parts(&mut parts, &()).await {
            Ok(params) => params.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            Err(_) => return Err(Problem::detailed(ErrorCode::InvalidId, "the path is not UTF-8")),
        };
        // Only the access middleware and the portal can insert this extension.
        let known = parts.extensions.remove::<Caller>();
        let credential = parts.extensions.get::<Credential>().copied();
        let mut call = Self { parts, body: Bytes::new(), params, caller: known.unwrap_or(Caller::ANONYMOUS) };
        match credential {
            Some(credential) => Box::pin(api.admit_partner(&mut call, body, credential)).await?,
            None => call.body = api.read_body(&call.caller, &call.parts, body).await?,
        }
        call.caller.record();
        Ok(call)
    }
}

impl ApiParts {
    /// Reads the body of a write, within the limits of its route. The body of a read is ignored.
    pub async fn read_body(&self, caller: &Caller, parts: &Parts, body: Body) -> Result<Bytes, Problem> {
        if !is_write(&parts.method) {
            return Ok(Bytes::new());
        }
        let own = parts.extensions.get::<OwnBodyLimits>().copied().unwrap_or_default();
        let bytes_max = own.bytes_max.unwrap_or(self.options.body_bytes_max);
        let timeout = own.timeout.unwrap_or(self.options.body_timeout);
        let bounds = BodyLimits { bytes_max, timeout };
        let reserve = |bytes| self.context.bodies.reserve(body_sender(caller, parts), bytes);
        read_body(&parts.headers, body, &bounds, &*self.context.env.clock, &reserve).await
    }
}

pub(crate) fn body_sender(caller: &Caller, parts: &Parts) -> BodySender {
    match Source::of_request(caller, parts) {
        Source::Anonymous(address) | Source::Subscriber(address) => BodySender::Address(address),
        Source::Named(key) => BodySender::Named(key),
        Source::Forwarded(province) => BodySender::Forwarded(province),
    }
}

impl ApiRequest {
    /// Creates a request without path parameters.
    pub const fn new(parts: Parts, body: Bytes, caller: Caller) -> Self {
        Self { parts, body, params: Vec::new(), caller }
    }

    /// Returns the SP that signed this request.
    ///
    /// # Errors
    /// [`Fault::Missing`] if the route does not require an SP's signature.
    pub fn sp(&self) -> Result<SpId, Problem> {
        match self.caller.identity {
            CallerIdentity::Sp(sp) => Ok(sp),
            _ => Err(Fault::Missing.into()),
        }
    }

    /// Returns the sender, as limits count it.
    pub fn source(&self) -> Source {
        Source::of_request(&self.caller, &self.parts)
    }

    /// Returns the time of `Prefer: wait=N`, with the slots to hold meanwhile. The preference is optional, so it is
    /// ignored if too many requests are waiting.
    pub fn begin_wait(&self, api: &ApiParts) -> Option<(std::time::Duration, WaitSlots)> {
        let wait = mpss_http::prefer::requested_wait(self.headers())?;
        Some((wait, api.wait_slots(self.source(), self.caller.proven_number)?))
    }

    /// Returns the HTTP method.
    pub fn method(&self) -> &Method {
        &self.parts.method
    }

    /// Returns the headers.
    pub fn headers(&self) -> &HeaderMap {
        &self.parts.headers
    }

    /// Returns the path and query.
    pub fn target(&self) -> &str {
        self.parts.uri.path_and_query().map_or("/", |target| target.as_str())
    }

    /// Returns the idempotency key.
    pub fn key(&self) -> Result<RequestKey, Problem> {
        RequestKey::read(self.headers())
    }

    /// Returns the caller together with the request id, for proposing a command.
    pub fn request(&self, key: RequestKey, input: &impl RequestContent) -> CallerRequest {
        CallerRequest::new(self.caller.clone(), self.request_id(key, input))
    }

    /// Returns the request id: the idempotency key with a digest of the parsed request.
    pub fn request_id(&self, key: RequestKey, input: &impl RequestContent) -> RequestId {
        self.request_id_at(self.target(), key, input)
    }

    /// Returns the id of a request to `target`, in the caller's namespace. Staff get theirs in
    /// [`CallerRequest::command`], anonymous callers in [`CallerRequest::about`] and SPs in [`RequestKey::of_sp`].
    pub fn request_id_at(&self, target: &str, key: RequestKey, input: &impl RequestContent) -> RequestId {
        let id = |key: RequestKey| key.with_content(self.method().as_str(), target, input);
        match &self.caller.identity {
            CallerIdentity::Subscriber(msisdn) => in_namespace_of(msisdn.number(), id(key)),
            CallerIdentity::Bank => id(key.in_namespace("bank")),
            CallerIdentity::NamedBank(bank) => id(key.in_namespace(&format!("bank:{bank}"))),
            CallerIdentity::Ismp => id(key.in_namespace("ismp")),
            CallerIdentity::Upp => id(key.in_namespace("upp")),
            CallerIdentity::Smsc => id(key.in_namespace("smsc")),
            _ => id(self.channel_name().map_or(key, |name| key.in_namespace(&name))),
        }
    }

    /// Returns a name that identifies the calling channel, even if it belongs to the forwarding province.
    pub fn channel_name(&self) -> Option<String> {
        if let Some(principal) = self.caller.principal() {
            return principal.channel.map(|_| principal.to_string());
        }
        let name = self.headers().get(FORWARDED_CHANNEL)?.to_str().ok()?;
        Some(format!("{}/{name}", self.forwarded_by()?))
    }

    /// Returns `true` if the caller is a channel of this province or of the forwarding one.
    pub fn is_from_channel(&self) -> bool {
        self.caller.principal().map_or_else(|| self.channel_name().is_some(), |principal| principal.channel.is_some())
    }

    /// Parses the body, which must be one JSON object.
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, Problem> {
        self.media_type("application/json")?;
        let given = self.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let parameters = given.split(';').skip(1).filter_map(|parameter| parameter.split_once('='));
        let charset =
            parameters.filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset")).map(|(_, label)| label);
        // Another encoding would be decoded as the wrong characters.
        let is_utf8 =
            |label: &str| ["utf-8", "utf8", "us-ascii", "ascii"].iter().any(|known| label.eq_ignore_ascii_case(known));
        if charset.map(|label| label.trim().trim_matches(['"', '\''])).any(|label| !is_utf8(label)) {
            return Err(Problem::field(
                ErrorCode::UnsupportedMediaType,
                "content-type",
                "JSON must be encoded in UTF-8",
            ));
        }
        json::parse(&self.body)
    }

    /// Checks that the body has this media type and is not compressed.
    pub fn media_type(&self, wanted: &'static str) -> Result<(), Problem> {
        let refuse = |field: &'static str| {
            Err(Problem::field(ErrorCode::UnsupportedMediaType, field, format!("send {wanted}, uncompressed")))
        };
        let given = self.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let given = given.split(';').next().unwrap_or_default().trim();
        if !given.eq_ignore_ascii_case(wanted) {
            return refuse("content-type");
        }
        // `identity` means no encoding.
        let encodings = self.headers().get_all(CONTENT_ENCODING);
        if encodings.into_iter().any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity")) {
            return refuse("content-encoding");
        }
        Ok(())
    }

    /// Checks that the body is empty or `{}`, which some clients always send.
    pub fn no_body(&self) -> Result<(), Problem> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct EmptyObject {}
        if self.body.iter().all(u8::is_ascii_whitespace) {
            return Ok(());
        }
        self.json::<EmptyObject>().map(|EmptyObject {}| ())
    }

    /// Parses the query parameters. Each must be one of `known` and appear once.
    pub fn query(&self, known: &'static [&'static str]) -> Result<Query, Problem> {
        Query::read(self.parts.uri.query().unwrap_or_default(), known)
    }

    /// Returns a path parameter.
    pub fn param(&self, name: &'static str) -> &str {
        self.params.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// Parses the `id` path parameter.
    pub fn id<T: FromStr<Err = IdError>>(&self) -> Result<T, Problem> {
        field::id("id", self.param("id"))
    }

    /// Parses the `msisdn` path parameter.
    pub fn msisdn(&self) -> Result<Msisdn, Problem> {
        field::msisdn("msisdn", self.param("msisdn"))
    }

    /// Returns the province that forwarded this request.
    pub fn forwarded_by(&self) -> Option<ProvinceId> {
        self.headers().get(mpss_routing::wire::FORWARDED_HEADER)?.to_str().ok()?.parse().ok()
    }

    /// Returns `true` if another node forwarded this request. It is not forwarded again.
    pub fn is_forwarded(&self) -> bool {
        self.headers().contains_key(mpss_routing::wire::FORWARDED_HEADER)
    }
}

/// The result of a handler.
pub type HandlerResult = Result<axum::response::Response, Problem>;
