//! Timeouts, retries and circuit breakers for calls to other provinces.

use std::time::Duration;

use serde::Deserialize;

use crate::check::number;
use crate::key::Key;

pub(crate) const KEYS: &[Key] = &[
    number("dispatch.try_deadline_ms", 10, 60_000, "ms"),
    number("dispatch.payment_deadline_ms", 10, 300_000, "ms"),
    number("dispatch.pause_min_ms", 1, 60_000, "ms"),
    number("dispatch.pause_max_ms", 1, 300_000, "ms"),
    number("dispatch.circuit_failures", 1, 10_000, "failures"),
    number("dispatch.circuit_open_ms", 1, 300_000, "ms"),
    number("dispatch.national_goods_ms", 10, 3_600_000, "ms"),
];

/// Calls to other provinces.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DispatchSettings {
    /// Timeout of one request to another province, in ms.
    pub try_deadline_ms: u64,
    /// Total time for all attempts while the buyer waits, in ms. The payment then continues in the background.
    pub payment_deadline_ms: u64,
    /// Initial retry backoff, in ms; it doubles with each attempt, with jitter.
    pub pause_min_ms: u64,
    /// Maximum retry backoff, in ms.
    pub pause_max_ms: u64,
    /// Number of consecutive failures that open a province's circuit breaker.
    pub circuit_failures: u32,
    /// Time for which an open circuit breaker rejects calls before it allows a probe, in ms.
    pub circuit_open_ms: u64,
    /// Interval at which the leader polls the national platform for product changes, in ms.
    pub national_goods_ms: u64,
}

impl DispatchSettings {
    /// Returns [`Self::try_deadline_ms`] as a duration.
    #[must_use]
    pub const fn try_deadline(&self) -> Duration {
        Duration::from_millis(self.try_deadline_ms)
    }

    /// Returns [`Self::payment_deadline_ms`] as a duration.
    #[must_use]
    pub const fn payment_deadline(&self) -> Duration {
        Duration::from_millis(self.payment_deadline_ms)
    }

    /// Returns [`Self::pause_min_ms`] as a duration.
    #[must_use]
    pub const fn pause_min(&self) -> Duration {
        Duration::from_millis(self.pause_min_ms)
    }

    /// Returns [`Self::pause_max_ms`] as a duration.
    #[must_use]
    pub const fn pause_max(&self) -> Duration {
        Duration::from_millis(self.pause_max_ms)
    }

    /// Returns [`Self::circuit_open_ms`] as a duration.
    #[must_use]
    pub const fn circuit_open(&self) -> Duration {
        Duration::from_millis(self.circuit_open_ms)
    }
}
