//! Direct SP interface over HTTP: our signing key, and rate limits.

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "sp.webhook_key", kind: Kind::LongKeyOrEmpty },
    Key { path: "sp.webhook_algorithm", kind: Kind::OneOf(&["ed25519", "sm2-sm3"]) },
    Key { path: "sp.published_key", kind: Kind::LongKeyOrEmpty },
    Key { path: "sp.target_scheme", kind: Kind::OneOf(&["http", "https"]) },
    number("sp.requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("sp.nonces_max", 1_000, 100_000_000, "signatures"),
    number("sp.bill_queries_in_flight_max", 1, 65_536, "queries"),
];

/// The direct HTTP interface for SPs.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpSettings {
    /// Private key that signs webhooks (RFC 9421): 32 bytes as 64 hex digits, the same on all nodes of a province;
    /// empty for unsigned webhooks. `GET /v1/keys` returns the public key.
    pub webhook_key: String,
    /// Signature algorithm of webhooks: "ed25519" or "sm2-sm3".
    pub webhook_algorithm: String,
    /// A second key whose public key is published but which signs nothing; may be empty.
    pub published_key: String,
    /// Scheme that SPs sign in `@target-uri`.
    pub target_scheme: String,
    /// Rate limit per SP and node, in requests per second; 0 for no limit.
    pub requests_per_second: u32,
    /// Capacity of the replay cache, in signatures; each is kept for at most ten minutes. While it is full, signed
    /// requests are rate-limited.
    pub nonces_max: usize,
    /// Maximum number of bill queries that await one SP, per node. Further ones get 503 immediately.
    pub bill_queries_in_flight_max: usize,
}

impl SpSettings {
    /// Returns the signing key of webhooks, if it is set.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn webhook_key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        bytes(&self.webhook_key)
    }

    /// Returns the second published key, if it is set.
    ///
    /// # Panics
    /// As [`SpSettings::webhook_key_bytes`].
    #[must_use]
    pub fn published_key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        bytes(&self.published_key)
    }
}

fn bytes(key: &str) -> Option<Zeroizing<Vec<u8>>> {
    let decoded = || Zeroizing::new(hex::decode(key).expect("loaded settings have a key in hex"));
    (!key.is_empty()).then(decoded)
}

impl std::fmt::Debug for SpSettings {
    /// Omits the keys.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SpSettings")
            .field("webhook_key", &!self.webhook_key.is_empty())
            .field("webhook_algorithm", &self.webhook_algorithm)
            .field("target_scheme", &self.target_scheme)
            .field("requests_per_second", &self.requests_per_second)
            .field("nonces_max", &self.nonces_max)
            .field("bill_queries_in_flight_max", &self.bill_queries_in_flight_max)
            .finish_non_exhaustive()
    }
}

impl Drop for SpSettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.webhook_key);
        zeroize::Zeroize::zeroize(&mut self.published_key);
    }
}

/// Checks that a second key is published only beside a signing key, for which SPs would otherwise mistake it.
pub(crate) fn check(checked: &mut CheckedValues) {
    let has_other = checked.text("sp.published_key").is_some_and(|key| !key.is_empty());
    if has_other && checked.text("sp.webhook_key") == Some("") {
        // The key itself is never shown.
        checked.add("sp.webhook_algorithm", "sp.published_key needs sp.webhook_key, which signs".to_owned());
    }
}
