//! Idempotency keys: the caller's request id, which identifies retries of a request.

use axum::http::{HeaderMap, HeaderName};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Request, SpId};
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::{ErrorCode, Problem};

/// Request header with the idempotency key.
pub const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Name of the header, as reported in the `field` member of a problem document.
const HEADER_NAME: &str = "idempotency-key";
/// Maximum length of a key, in characters.
const KEY_CHARS_MAX: usize = 64;
/// Error detail for an invalid key.
const DETAIL: &str = "1 to 64 visible ASCII characters, once";

/// A parsed request body, as its digest covers it.
pub trait RequestContent {
    /// Appends an encoding that differs for any two different requests. It must not contain a password.
    fn write_content(&self, content: &mut Vec<u8>);
}

impl<T: Serialize> RequestContent for T {
    fn write_content(&self, content: &mut Vec<u8>) {
        serde_json::to_writer(content, self).expect("a request's struct can be written as JSON");
    }
}

/// A validated idempotency key, as a 128-bit digest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestKey(u128);

impl RequestKey {
    /// Reads the header: 1 to 64 visible ASCII characters, exactly once.
    pub fn read(headers: &HeaderMap) -> Result<Self, Problem> {
        let mut given = headers.get_all(IDEMPOTENCY_KEY).iter();
        let Some(value) = given.next() else {
            let detail = "every write needs a unique request id in this header";
            return Err(Problem::field(ErrorCode::MissingIdempotencyKey, HEADER_NAME, detail));
        };
        if given.next().is_some() {
            return Err(Problem::field(ErrorCode::InvalidIdempotencyKey, HEADER_NAME, DETAIL));
        }
        Self::parse(value.as_bytes())
    }

    /// Parses a key of 1 to 64 visible ASCII characters.
    pub fn parse(bytes: &[u8]) -> Result<Self, Problem> {
        if bytes.is_empty() || bytes.len() > KEY_CHARS_MAX || !bytes.iter().all(u8::is_ascii_graphic) {
            return Err(Problem::field(ErrorCode::InvalidIdempotencyKey, HEADER_NAME, DETAIL));
        }
        let digest = Sha256::new().chain_update(b"mpss-request").chain_update(bytes).finalize();
        Ok(Self(u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes"))))
    }

    /// Returns the key in the namespace of `sp`, so that it cannot collide with another caller's key.
    pub fn of_sp(self, sp: SpId) -> Self {
        let digest = Sha256::new().chain_update(b"mpss-sp-request").chain_update(sp.bits().to_be_bytes());
        let digest = digest.chain_update(self.0.to_be_bytes()).finalize();
        Self(u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes")))
    }

    /// Derives a key from a partner's own transaction number.
    pub fn of_reference(reference: &str) -> Self {
        Self(0).in_namespace(reference)
    }

    /// Returns the key in the namespace `name`.
    pub fn in_namespace(self, name: &str) -> Self {
        let digest = Sha256::new().chain_update(b"mpss-namespace").chain_update(self.0.to_be_bytes());
        let digest = digest.chain_update(name).finalize();
        Self(u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes")))
    }

    /// Returns the value that the state stores.
    pub const fn number(self) -> u128 {
        self.0
    }

    /// Derives the key of one line of a file that was uploaded under this key.
    pub fn of_line(self, line: u64) -> Self {
        let digest = Sha256::new().chain_update(b"mpss-request-line").chain_update(self.0.to_be_bytes());
        let digest = digest.chain_update(line.to_be_bytes()).finalize();
        Self(u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes")))
    }

    /// Combines the key with a digest of the request. `body` is the parsed request, so white space and field order do
    /// not matter. Passwords are never serialized, so no digest of a six-digit secret is stored.
    pub fn with_content(self, method: &str, target: &str, body: &impl RequestContent) -> Request {
        // Buffered, because JSON is written in many small pieces.
        let mut content = Vec::with_capacity(256);
        // Length prefixes keep the parts unambiguous.
        for part in [method, target] {
            content.extend_from_slice(&(part.len() as u64).to_be_bytes());
            content.extend_from_slice(part.as_bytes());
        }
        body.write_content(&mut content);
        let digest = Sha256::digest(content);
        Request { key: self.0, content: u64::from_be_bytes(digest[..8].try_into().expect("SHA-256 has 32 bytes")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    fn headers(values: &[&[u8]]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(IDEMPOTENCY_KEY, HeaderValue::from_bytes(value).expect("a header value"));
        }
        headers
    }

    #[test]
    fn keys_are_1_to_64_visible_ascii_characters() {
        assert_eq!(RequestKey::read(&HeaderMap::new()).expect_err("none").code(), "missing_idempotency_key");
        let long = [b'k'; 65];
        for values in
            [&[b"".as_slice()][..], &[b"a b"], &[b"a\tb"], &["键".as_bytes()], &[b"\xff"], &[&long], &[b"a", b"a"]]
        {
            let problem = RequestKey::read(&headers(values)).expect_err("refused");
            assert_eq!((problem.code(), problem.field_name()), ("invalid_idempotency_key", Some("idempotency-key")));
        }
        for value in [b"k".as_slice(), &[b'~'; 64], b"9f8c-{}\"'\\"] {
            assert!(RequestKey::read(&headers(&[value])).is_ok());
        }
    }

    #[test]
    fn digests_are_stable() {
        // Golden values: if they changed, a retry after an upgrade would count as a new request.
        let key = RequestKey::read(&headers(&[b"key-1"])).expect("valid");
        assert_eq!(key.0, 0xb6c83304dfb35549a75112c3bd6f2897);
        assert_eq!(key.with_content("POST", "/v1/orders", &serde_json::json!({"a": 1})).content, 0xf7b53fabc1b477e3);
    }

    #[test]
    fn digest_depends_on_method_path_and_body() {
        let key = RequestKey::read(&headers(&[b"key-1"])).expect("valid");
        let one = key.with_content("POST", "/v1/orders", &1);
        assert_ne!(one, key.with_content("PUT", "/v1/orders", &1));
        assert_ne!(one, key.with_content("POST", "/v1/order", &1));
        assert_ne!(one, key.with_content("POST", "/v1/orders", &11));
        assert_eq!(one, key.with_content("POST", "/v1/orders", &1));
    }
}
