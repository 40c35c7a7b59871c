//! Fuzzing entry point for signature headers, used by `tests/src/decoders.rs`.

use http::{HeaderMap, HeaderName, HeaderValue};

use super::{CONTENT_DIGEST, Kind, Message, ParsedSignature, SIGNATURE, SIGNATURE_INPUT};

/// Creation time of the seed signatures, in seconds since the Unix epoch.
const NOW_S: u64 = 1_795_399_200;

/// Parses `bytes` as the values of `Signature-Input`, `Signature` and `Content-Digest`, one per line, on a `POST` with
/// the body `{}`. Returns `true` if they are acceptable; the signature itself is not verified.
#[must_use]
pub fn decodes(bytes: &[u8]) -> bool {
    let mut headers = HeaderMap::new();
    headers.insert("content-type", HeaderValue::from_static("application/json"));
    headers.insert("idempotency-key", HeaderValue::from_static("k-1"));
    for (name, line) in [SIGNATURE_INPUT, SIGNATURE, CONTENT_DIGEST].into_iter().zip(bytes.split(|byte| *byte == b'\n'))
    {
        let Ok(value) = HeaderValue::from_bytes(line) else { return false };
        headers.insert(HeaderName::from_static(name), value);
    }
    let message = Message {
        method: "POST",
        scheme: "http",
        authority: "node-1.example:8080",
        path: "/v1/sp/charges",
        query: None,
        headers: &headers,
    };
    ParsedSignature::read(&message, b"{}", Kind::Write, NOW_S).is_ok()
}
