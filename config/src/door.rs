//! HTTP limits of the public API and the inter-province API: connections, timeouts, sizes.

use std::time::Duration;

use serde::Deserialize;

use crate::check::number;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    number("door.connections_max", 1, 1_000_000, "connections"),
    number("door.address_connections_max", 1, 1_000_000, "connections"),
    Key { path: "door.channel_certificate", kind: Kind::OneOf(&["off", "optional", "required"]) },
    number("door.handshakes_max", 1, 65_536, "handshakes"),
    number("door.requests_in_flight_max", 1, 1_000_000, "requests"),
    number("door.body_bytes_max", 1_024, 16_777_216, "bytes"),
    number("door.header_deadline_ms", 10, 60_000, "ms"),
    number("door.request_deadline_ms", 100, 600_000, "ms"),
    number("door.subscriber_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("door.address_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("door.channel_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("door.person_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("door.token_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
    number("door.province_requests_per_second", 0, 1_000_000, "requests per second (0 for no limit)"),
];

/// Limits of the HTTP listeners.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DoorSettings {
    /// Maximum number of connections per listener.
    pub connections_max: usize,
    /// Maximum number of unauthenticated connections per IP address that stay open beyond the header timeout.
    pub address_connections_max: usize,
    /// Client certificates of channels (`mpss ca channel`).
    pub channel_certificate: crate::ClientCertificate,
    /// Maximum number of concurrent TLS handshakes per listener; a new one evicts the oldest. The header timeout
    /// applies to each.
    pub handshakes_max: usize,
    /// Maximum number of concurrent requests; further requests get 503 immediately.
    pub requests_in_flight_max: usize,
    /// Maximum size of a request body, in bytes.
    pub body_bytes_max: usize,
    /// Timeout for receiving the request headers, in ms.
    pub header_deadline_ms: u64,
    /// Timeout for handling a request, in ms.
    pub request_deadline_ms: u64,
    /// Rate limit per subscriber, in requests per second; 0 for no limit.
    pub subscriber_requests_per_second: u32,
    /// Rate limit per unauthenticated IP address, in requests per second; 0 for no limit.
    pub address_requests_per_second: u32,
    /// Rate limit per channel, in requests per second; 0 for no limit.
    pub channel_requests_per_second: u32,
    /// Rate limit per staff user, in requests per second; 0 for no limit.
    pub person_requests_per_second: u32,
    /// Rate limit per API token, in requests per second; 0 for no limit.
    pub token_requests_per_second: u32,
    /// Rate limit per province, separately for its own and for forwarded requests, in requests per second; 0 for no
    /// limit.
    pub province_requests_per_second: u32,
}

impl DoorSettings {
    /// Returns [`Self::header_deadline_ms`] as a duration.
    #[must_use]
    pub const fn header_deadline(&self) -> Duration {
        Duration::from_millis(self.header_deadline_ms)
    }

    /// Returns [`Self::request_deadline_ms`] as a duration.
    #[must_use]
    pub const fn request_deadline(&self) -> Duration {
        Duration::from_millis(self.request_deadline_ms)
    }
}
