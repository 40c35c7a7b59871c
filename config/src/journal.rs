//! Eviction of completed rows from memory, and archiving of the journal.

use std::time::Duration;

use mpss_domain::cold::ColdPolicy;
use serde::Deserialize;

use crate::check::number;
use crate::key::Key;

pub(crate) const KEYS: &[Key] = &[
    number("journal.hot_ms", 0, 86_400_000, "ms"),
    number("journal.hot_rows_max", 1, 1_000_000_000, "rows"),
    number("journal.archive_after_days", 1, 36_500, "days"),
];

/// Section `[journal]`: eviction and archiving.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JournalSettings {
    /// Time after which completed orders, payments and stored responses are evicted from memory, in ms; at least 1000.
    /// 0 leaves the group's policy unchanged.
    pub hot_ms: u64,
    /// Number of orders, payments or stored responses in memory above which they are evicted after 30 s.
    pub hot_rows_max: u64,
    /// Age at which journal files are archived, in days.
    pub archive_after_days: u64,
}

/// Minimum of `hot_ms`. With less, a row could be evicted between its reload and the command that needs it.
const HOT_MIN_MS: u64 = 1_000;

impl JournalSettings {
    /// Age at which files of the journal are archived.
    #[must_use]
    pub const fn archive_after(&self) -> Duration {
        Duration::from_secs(self.archive_after_days * 86_400)
    }

    /// Returns the eviction policy that this node proposes as leader.
    #[must_use]
    pub fn cold_policy(&self) -> Option<ColdPolicy> {
        (self.hot_ms > 0).then(|| ColdPolicy { after_ms: self.hot_ms.max(HOT_MIN_MS), rows_max: self.hot_rows_max })
    }
}
