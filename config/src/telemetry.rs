//! Logging.

use serde::Deserialize;

use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "telemetry.log", kind: Kind::SomeText },
    Key { path: "telemetry.format", kind: Kind::OneOf(&["text", "json"]) },
];

/// Logging.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TelemetrySettings {
    /// Log filter: a level (error, warn, info, debug, trace), or levels by module such as "info,mpss_cluster=debug".
    pub log: String,
    /// Log format: "text" or "json".
    pub format: String,
}
