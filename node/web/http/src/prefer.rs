//! The `Prefer` request header (RFC 7240).

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::Response;
use mpss_routing::prefer;

/// Name of the header.
pub const PREFER: HeaderName = HeaderName::from_static("prefer");

fn values(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    headers.get_all(PREFER).iter().filter_map(|value| value.to_str().ok())
}

/// Returns the value of each `name=value` pair in the `Prefer` headers whose name is `expected`, ignoring case.
pub fn preferences<'a>(headers: &'a HeaderMap, expected: &'static str) -> impl Iterator<Item = &'a str> {
    values(headers).flat_map(move |value| prefer::preferences(value, expected))
}

/// Returns the wait requested by `Prefer: wait=N`, capped at 60 s.
pub fn requested_wait(headers: &HeaderMap) -> Option<Duration> {
    values(headers).find_map(prefer::wait)
}

/// The response header that confirms a `Prefer` preference (RFC 7240).
pub const PREFERENCE_APPLIED: HeaderName = HeaderName::from_static("preference-applied");

/// Adds the header that confirms `Prefer: wait`.
pub fn preference_applied(response: &mut Response, wait: Duration) {
    let applied = HeaderValue::from_str(&format!("wait={}", wait.as_secs())).expect("digits are ASCII");
    response.headers_mut().insert(PREFERENCE_APPLIED, applied);
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    #[test]
    fn wait_preference_is_parsed_and_capped() {
        for (text, seconds) in [
            ("wait=5", Some(5)),
            ("respond-async, wait=7", Some(7)),
            ("Wait = \"3\"; x", Some(3)),
            ("wait=0", Some(0)),
            ("wait=99999999", Some(60)),
            ("wait=-1", None),
            ("wait", None),
            ("return=minimal", None),
            ("", None),
        ] {
            let headers = HeaderMap::from_iter([(PREFER, HeaderValue::from_static(text))]);
            assert_eq!(requested_wait(&headers), seconds.map(Duration::from_secs), "{text}");
        }
    }
}
