//! A request, independent of the node that it is sent to.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use mpss_routing::PeerCall;
use mpss_secrets::shared_key_signature::{signed, with_request_id};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde_json::Value;

/// Percent-encodes all but the unreserved characters of `text`, for a path segment or a query value.
#[must_use]
pub fn encoded(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// A request whose successful response has a body of type `T`.
///
/// [`endpoints`](crate::endpoints) creates typed requests. The constructors here accept any path and body, for the other
/// endpoints, for invalid input and for other servers.
#[must_use]
pub struct Request<T = Value> {
    /// HTTP method, in upper case.
    pub method: &'static str,
    /// Path and query.
    pub path: String,
    /// Idempotency key. If it is `None`, the client generates one for every method except `GET`.
    pub key: Option<String>,
    headers: Vec<(String, String)>,
    body: Bytes,
    signing_key: Option<Vec<u8>>,
    response: PhantomData<fn() -> T>,
}

impl Request {
    /// Creates a request without a body.
    pub fn new(method: &'static str, path: impl Into<String>) -> Self {
        let path = path.into();
        let headers = Vec::new();
        let body = Bytes::new();
        Self { method, path, key: None, headers, body, signing_key: None, response: PhantomData }
    }

    /// Creates a `GET` request.
    pub fn get(path: impl Into<String>) -> Self {
        Self::new("GET", path)
    }

    /// Creates a `POST` request with a JSON body.
    pub fn post(path: impl Into<String>, body: impl Serialize) -> Self {
        Self::new("POST", path).json(body)
    }

    /// Creates a `PUT` request with a JSON body.
    pub fn put(path: impl Into<String>, body: impl Serialize) -> Self {
        Self::new("PUT", path).json(body)
    }
}

impl<T> Request<T> {
    /// Creates a request without a body for the path `/v1/` followed by `segments`, which are percent-encoded.
    pub fn at(method: &'static str, segments: &[&str]) -> Self {
        let path = segments.iter().fold("/v1".to_owned(), |path, segment| format!("{path}/{}", encoded(segment)));
        Request::new(method, path).cast()
    }

    /// Appends query parameters. The values are percent-encoded.
    pub fn query(mut self, parameters: &[(&str, &str)]) -> Self {
        for (name, value) in parameters {
            let separator = if self.path.contains('?') { '&' } else { '?' };
            self.path = format!("{}{separator}{name}={}", self.path, encoded(value));
        }
        self
    }

    /// Appends a query parameter if it has a value.
    pub fn optional_query(self, name: &str, value: Option<&str>) -> Self {
        self.query(value.map(|value| (name, value)).as_slice())
    }

    /// Sets the idempotency key.
    pub fn with_key(self, key: impl Into<String>) -> Self {
        Self { key: Some(key.into()), ..self }
    }

    /// Adds a header. `name` is in lower case.
    pub fn header(mut self, name: &str, value: impl Into<String>) -> Self {
        self.headers.push((name.to_owned(), value.into()));
        self
    }

    /// Sets the body and its media type.
    pub fn body(self, media_type: &str, body: impl Into<Bytes>) -> Self {
        Self { body: body.into(), ..self }.header("content-type", media_type)
    }

    /// Sets a JSON body.
    ///
    /// # Panics
    /// Panics if `body` has no JSON representation, like a map whose keys are not strings.
    pub fn json(self, body: impl Serialize) -> Self {
        self.body("application/json", serde_json::to_vec(&body).expect("a request body is JSON"))
    }

    /// Sets one field of the JSON body, without any check of its name or value.
    ///
    /// # Panics
    /// Panics if the body is not a JSON object.
    pub fn with_field(self, name: &str, value: impl Into<Value>) -> Self {
        let mut body: Value = serde_json::from_slice(&self.body).expect("a JSON body");
        body[name] = value.into();
        Self { body: body.to_string().into(), ..self }
    }

    /// Lets the node wait up to `seconds` for a final status before it responds.
    pub fn wait(self, seconds: u32) -> Self {
        self.header("prefer", format!("wait={seconds}"))
    }

    /// Signs every attempt with the HMAC key of an external system, such as the bank.
    pub fn signed(self, key: &[u8]) -> Self {
        Self { signing_key: Some(key.to_vec()), ..self }
    }

    /// Returns a copy that expects another response type.
    pub fn cast<U>(&self) -> Request<U> {
        let path = self.path.clone();
        let key = self.key.clone();
        let headers = self.headers.clone();
        let body = self.body.clone();
        let signing_key = self.signing_key.clone();
        Request { method: self.method, path, key, headers, body, signing_key, response: PhantomData }
    }

    /// Returns the HTTP message of one attempt. `now_ms` is the time of its signature, in ms since the Unix epoch.
    #[must_use]
    pub fn message(&self, now_ms: u64) -> PeerCall {
        let mut headers = self.headers.clone();
        headers.extend(self.key.clone().map(|key| ("idempotency-key".to_owned(), key)));
        if let Some(key) = &self.signing_key {
            let target = with_request_id(&self.path, self.key.as_deref());
            headers.push(("mpss-signature".to_owned(), signed(key, now_ms, self.method, &target, &self.body)));
        }
        PeerCall { method: self.method.to_owned(), path: self.path.clone(), headers, body: self.body.clone() }
    }
}

impl<T> Clone for Request<T> {
    fn clone(&self) -> Self {
        self.cast()
    }
}

/// Omits headers and body, which may contain secrets.
impl<T> fmt::Debug for Request<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)?;
        self.key.as_ref().map_or(Ok(()), |key| write!(f, " (key {key})"))
    }
}
