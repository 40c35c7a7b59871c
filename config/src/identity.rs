//! Connection to the identity service.

use serde::Deserialize;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "identity.url", kind: Kind::UrlOrEmpty },
    number("identity.timeout_ms", 10, 60_000, "ms"),
    number("identity.in_flight_max", 1, 10_000, "calls"),
];

/// The identity service.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdentitySettings {
    /// Base URL of the service that verifies names and ID documents; empty to verify only in person.
    pub url: String,
    /// Time to wait for its response, in ms.
    pub timeout_ms: u64,
    /// Maximum number of checks that await a response at one node. Further ones are refused at once.
    pub in_flight_max: usize,
}

/// Checks that `vault.key` is set, which protects names and ID numbers.
pub(crate) fn check(checked: &mut CheckedValues) {
    let has_service = checked.text("identity.url").is_some_and(|url| !url.is_empty());
    if has_service && checked.text("vault.key") == Some("") {
        checked.add("identity.url", "needs vault.key, which encrypts names and ID numbers".to_owned());
    }
}
