//! The background scrub of this node.

use serde::Deserialize;

use crate::check::number;
use crate::key::Key;

pub(crate) const KEYS: &[Key] = &[
    number("scrub.bytes_per_second", 65_536, 17_179_869_184, "bytes per second"),
    number("scrub.interval_ms", 100, 2_592_000_000, "ms"),
];

/// Section `[scrub]`: the background check and repair of all stored data.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScrubSettings {
    /// Maximum read rate for all kinds of data together, in bytes per second.
    pub bytes_per_second: u64,
    /// Pause between two passes over one kind of data, in ms.
    pub interval_ms: u64,
}
