//! Logs and traces.

use serde::Deserialize;

use crate::check::number;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "telemetry.log", kind: Kind::SomeText },
    Key { path: "telemetry.format", kind: Kind::OneOf(&["text", "json"]) },
    Key { path: "telemetry.traces_url", kind: Kind::UrlOrEmpty },
    number("telemetry.trace_one_in", 0, 1_000_000_000, "requests"),
    number("telemetry.address_traces_per_second", 1, 10_000, ""),
];

/// Logs and traces.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TelemetrySettings {
    /// Log filter: a level (error, warn, info, debug, trace), or levels by module such as "info,mpss_cluster=debug".
    pub log: String,
    /// Log format: "text" or "json".
    pub format: String,
    /// URL that receives spans as OTLP over HTTP; empty to disable tracing.
    pub traces_url: String,
    /// One in this many requests is traced; 0 for none except those that callers ask for.
    pub trace_one_in: u64,
    /// Traces per second that one address may ask for at a listener.
    pub address_traces_per_second: u32,
}
