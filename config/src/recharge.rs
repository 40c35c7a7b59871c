//! Connection to the recharge-card platform.

use serde::Deserialize;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] =
    &[Key { path: "recharge.url", kind: Kind::UrlOrEmpty }, number("recharge.in_flight_max", 1, 10_000, "calls")];

/// The recharge platform.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RechargeSettings {
    /// Base URL of the platform that verifies and redeems recharge cards; empty to disable top-ups by card.
    pub url: String,
    /// Maximum number of calls that await a response.
    pub in_flight_max: usize,
}

/// Checks that `vault.key` is set, which encrypts a PIN until it is sent to the platform.
pub(crate) fn check(checked: &mut CheckedValues) {
    let has_platform = checked.text("recharge.url").is_some_and(|url| !url.is_empty());
    if has_platform && checked.text("vault.key") == Some("") {
        checked.add("recharge.url", "needs vault.key, which encrypts PINs".to_owned());
    }
}
