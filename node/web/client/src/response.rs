//! A response with any status.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use mpss_routing::PeerReply;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::amount::expect_fen;

/// A response with any status. `Display` shows the status and the beginning of the body.
#[derive(Debug, Clone)]
pub struct Response {
    /// HTTP status.
    pub status: u16,
    /// Whether this is the stored response to an earlier request with the same idempotency key.
    pub replayed: bool,
    /// The body; null if it is not JSON.
    pub body: Value,
    /// The body if it is not JSON; otherwise empty.
    pub file: Bytes,
    /// Number of attempts, including the last.
    pub attempts: u32,
    /// Time from the first attempt to this response.
    pub elapsed: Duration,
    headers: Vec<(String, String)>,
}

impl From<PeerReply> for Response {
    fn from(reply: PeerReply) -> Self {
        let (status, replayed) = (reply.status, reply.header("idempotent-replayed").is_some());
        let body: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        let file = if body.is_null() { reply.body } else { Bytes::new() };
        Self { status, replayed, body, file, attempts: 1, elapsed: Duration::ZERO, headers: reply.headers }
    }
}

impl Response {
    /// Returns `true` for a 2xx status.
    #[must_use]
    pub const fn is_success(&self) -> bool {
        matches!(self.status, 200..300)
    }

    /// Returns `true` if the request was not processed (429, 503) or its outcome is unknown (504).
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        matches!(self.status, 429 | 503 | 504)
    }

    /// Returns the value of a header. `name` is in lower case.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Deserializes the body.
    ///
    /// # Errors
    /// Returns an error if the body is not a `T`.
    pub fn parse<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        T::deserialize(&self.body)
    }

    /// Returns the error code; empty for a success.
    #[must_use]
    pub fn code(&self) -> &str {
        self.text("code")
    }

    /// Returns a string field of the body; empty if there is none.
    #[must_use]
    pub fn text(&self, field: &str) -> &str {
        self.body[field].as_str().unwrap_or_default()
    }

    /// Like [`Response::text`], for tests.
    ///
    /// # Panics
    /// Panics if the body has no such string.
    #[must_use]
    pub fn expect_text(&self, field: &str) -> String {
        self.body[field].as_str().unwrap_or_else(|| panic!("no {field:?} in {} {}", self.status, self.body)).to_owned()
    }

    /// Returns an amount field of the body in fen, for tests.
    ///
    /// # Panics
    /// Panics if the body has no such amount.
    #[must_use]
    pub fn expect_fen(&self, field: &str) -> i64 {
        expect_fen(&self.expect_text(field))
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:.300}", self.status, self.body.to_string())
    }
}
