//! The value of a `Prefer` request header (RFC 7240). The node that forwards a request and the node that serves it
//! must read it alike.

use std::time::Duration;

/// Maximum wait that `Prefer: wait=N` can request. Such a request's timeout is extended by this much.
pub const WAIT_MAX: Duration = Duration::from_secs(60);

/// Returns the value of each `name=value` pair in `header` whose name is `expected`, ignoring case.
pub fn preferences<'a>(header: &'a str, expected: &'static str) -> impl Iterator<Item = &'a str> {
    let named = header.split([',', ';']).filter_map(|preference| preference.split_once('='));
    named
        .filter(move |(name, _)| name.trim().eq_ignore_ascii_case(expected))
        .map(|(_, value)| value.trim().trim_matches('"'))
}

/// Returns the time of `wait=N` in `header`, capped at [`WAIT_MAX`].
#[must_use]
pub fn wait(header: &str) -> Option<Duration> {
    let seconds = preferences(header, "wait").find_map(|value| value.parse().ok())?;
    Some(Duration::from_secs(seconds).min(WAIT_MAX))
}
