//! HTTP limits of the public API and the inter-province API: connections, timeouts, sizes.

use std::time::Duration;

use serde::Deserialize;

use crate::check::number;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    number("http.connections_max", 1, 1_000_000, "connections"),
    number("http.address_connections_max", 1, 1_000_000, "connections"),
    Key { path: "http.channel_certificate", kind: Kind::OneOf(&["off", "optional", "required"]) },
    number("http.handshakes_max", 1, 65_536, "handshakes"),
    number("http.requests_in_flight_max", 1, 1_000_000, "requests"),
    number("http.requests_admitted_max", 1, 1_000_000, "requests"),
    number("http.queue_delay_ms", 1, 60_000, "ms"),
    number("http.body_bytes_max", 1_024, 16_777_216, "bytes"),
    number("http.buffered_bytes_max", 268_435_456, 68_719_476_736, "bytes"),
    number("http.header_timeout_ms", 10, 60_000, "ms"),
    number("http.request_timeout_ms", 100, 600_000, "ms"),
    number("http.drain_grace_ms", 0, 600_000, "ms"),
    number("http.subscriber_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.address_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.channel_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.user_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.token_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.province_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("http.caller_changes_max", 0, 100_000_000, "requests (0 for no limit)"),
    number("http.partner_changes_max", 0, 100_000_000, "requests (0 for no limit)"),
    number("http.address_failures_max", 0, 1_000_000, "failures (0 for no limit)"),
    number("http.channel_failures_max", 0, 1_000_000, "failures (0 for no limit)"),
    number("http.province_failures_max", 0, 1_000_000, "failures (0 for no limit)"),
    number("http.session_failures_max", 0, 1_000_000, "failures"),
    number("http.till_failures_max", 0, 1_000_000, "failures (0 for no limit)"),
    number("http.payment_code_failures_max", 0, 1_000_000, "failures (0 for no limit)"),
];

/// Limits of the HTTP listeners.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpSettings {
    /// Maximum number of connections per listener.
    pub connections_max: usize,
    /// Maximum number of unauthenticated connections per IP address that stay open beyond the header timeout.
    pub address_connections_max: usize,
    /// Client certificates of channels (`mpss ca channel`).
    pub channel_certificate: crate::ClientCertificate,
    /// Maximum number of concurrent TLS handshakes per listener; a new one evicts the oldest of the busiest address.
    /// The header timeout applies to each.
    pub handshakes_max: usize,
    /// Maximum number of requests that run or wait; further requests get 503 immediately.
    pub requests_in_flight_max: usize,
    /// Number of requests of clients and partners that run at once; further requests wait.
    pub requests_admitted_max: usize,
    /// Longest wait of a request, in ms, once requests have been waiting for ten times as long. It then gets 503.
    pub queue_delay_ms: u64,
    /// Maximum size of a request body, in bytes.
    pub body_bytes_max: usize,
    /// Memory for the request bodies of all listeners together, in bytes. One caller gets at most an eighth.
    pub buffered_bytes_max: usize,
    /// Timeout for receiving the request headers, in ms.
    pub header_timeout_ms: u64,
    /// Timeout for handling a request, in ms.
    pub request_timeout_ms: u64,
    /// Time for which a drained node still serves clients, in ms.
    pub drain_grace_ms: u64,
    /// Rate limit per subscriber and caller, in requests per second; 0 for no limit.
    pub subscriber_requests_per_second: u32,
    /// Rate limit per unauthenticated IP address, in requests per second; 0 for no limit.
    pub address_requests_per_second: u32,
    /// Rate limit per channel, in requests per second; 0 for no limit.
    pub channel_requests_per_second: u32,
    /// Rate limit per staff user, in requests per second; 0 for no limit.
    pub user_requests_per_second: u32,
    /// Rate limit per API token, in requests per second; 0 for no limit.
    pub token_requests_per_second: u32,
    /// Rate limit per province, separately for its own and for forwarded requests, in requests per second; 0 for no
    /// limit.
    pub province_requests_per_second: u32,
    /// Changes in 24 hours per anonymous IP address, subscriber and till, and by the users of one SP or company; 0 for no limit.
    pub caller_changes_max: u32,
    /// Changes in 24 hours per channel and bank, and of the UPP; a province has ten times as many. Each sale makes up for ten; 0 for no limit.
    pub partner_changes_max: u32,
    /// Wrong passwords and SMS codes per IP address in 15 minutes, at the API and the portal together; 0 for no limit.
    pub address_failures_max: u32,
    /// Wrong passwords and SMS codes per channel, and of the UPP, in 15 minutes; 0 for no limit.
    pub channel_failures_max: u32,
    /// Wrong passwords and SMS codes per province in 15 minutes, separately for payments and forwarded requests; 0 for no limit.
    pub province_failures_max: u32,
    /// Further wrong passwords per signed-in subscriber in 24 hours, after others have used up a shared budget; 0 for none.
    pub session_failures_max: u32,
    /// Unknown payment codes per till in 24 hours; 0 for no limit.
    pub till_failures_max: u32,
    /// Unknown payment codes of visitors per SP in 24 hours; 0 for no limit.
    pub payment_code_failures_max: u32,
}

impl HttpSettings {
    /// Returns [`Self::request_timeout_ms`] as a duration.
    #[must_use]
    pub const fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_timeout_ms)
    }
}
