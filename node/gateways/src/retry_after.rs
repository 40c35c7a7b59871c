//! The `Retry-After` response header (RFC 9110, 10.2.3).

use std::time::{Duration, UNIX_EPOCH};

use reqwest::header::{HeaderMap, RETRY_AFTER};

use crate::NoResponse;

/// The longest pause, so that one wrong header does not stop deliveries for days.
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// The earliest time at which a server wants the next request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetryAfter {
    /// Time after the response.
    Delay(Duration),
    /// Time since the Unix epoch.
    Date(Duration),
}

impl RetryAfter {
    pub(crate) fn of(status: u16, headers: &HeaderMap) -> Option<Self> {
        let value = headers.get(RETRY_AFTER).filter(|_| matches!(status, 429 | 503))?.to_str().ok()?;
        match value.parse() {
            Ok(seconds) => Some(Self::Delay(Duration::from_secs(seconds))),
            Err(_) => httpdate::parse_http_date(value).ok()?.duration_since(UNIX_EPOCH).ok().map(Self::Date),
        }
    }

    pub(crate) fn pause(self, now_ms: u64) -> Duration {
        PAUSE_MAX.min(match self {
            Self::Delay(delay) => delay,
            Self::Date(date) => date.saturating_sub(Duration::from_millis(now_ms)),
        })
    }
}

/// Fails unless the status is 2xx.
pub(crate) fn check_status(response: &reqwest::Response) -> Result<(), NoResponse> {
    let status = response.status().as_u16();
    match RetryAfter::of(status, response.headers()) {
        Some(pause) => Err(NoResponse::Throttled(status, pause)),
        None if response.status().is_success() => Ok(()),
        None => Err(NoResponse::Status(status)),
    }
}

#[cfg(test)]
mod tests {
    use reqwest::header::HeaderValue;

    use super::*;

    #[test]
    fn error_of_a_response_has_its_pause() {
        let pauses = [204_u16, 429, 500].map(|status| {
            let response = http::Response::builder().status(status).header(RETRY_AFTER, "7").body("").expect("valid");
            check_status(&reqwest::Response::from(response)).map_err(|error| error.requested_pause(0).as_secs())
        });
        assert_eq!(pauses, [Ok(()), Err(7), Err(0)]);
    }

    #[test]
    fn seconds_and_dates_give_a_bounded_pause() {
        for (status, value, seconds) in [
            (429, "20", Some(20)),
            (503, "Thu, 01 Jan 1970 00:01:00 GMT", Some(50)),
            (429, "18446744073709551615", Some(300)),
            (429, "soon", None),
            (500, "20", None),
        ] {
            let headers: HeaderMap = [(RETRY_AFTER, HeaderValue::from_static(value))].into_iter().collect();
            assert_eq!(RetryAfter::of(status, &headers).map(|after| after.pause(10_000).as_secs()), seconds, "{value}");
        }
    }
}
