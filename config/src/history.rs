//! Where what is over is kept: in memory, on the disk, in the archive.

use std::time::Duration;

use mpss_domain::cold::ColdPolicy;
use serde::Deserialize;

use crate::check::number;
use crate::key::Key;

pub(crate) const KEYS: &[Key] = &[
    number("history.hot_ms", 0, 86_400_000, "ms"),
    number("history.hot_rows_max", 1, 1_000_000_000, "rows"),
    number("history.archive_after_days", 1, 36_500, "days"),
];

/// Section `[history]`: when what is over leaves memory for the disk, and when it is compressed there.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HistorySettings {
    /// Time for which what is over stays in memory, in ms; 0 leaves the group as it is.
    pub hot_ms: u64,
    /// With more orders, payments or answers than this in memory, they leave after 30 s.
    pub hot_rows_max: u64,
    /// Age at which files of the journal are compressed.
    pub archive_after_days: u64,
}

/// With less, a row could leave between its recall and the command that needs it; in ms.
const HOT_MIN_MS: u64 = 1_000;

impl HistorySettings {
    /// Age at which files of the journal are compressed.
    #[must_use]
    pub const fn archive_after(&self) -> Duration {
        Duration::from_secs(self.archive_after_days * 86_400)
    }

    /// The policy that this node puts in force when it leads.
    #[must_use]
    pub fn cold_policy(&self) -> Option<ColdPolicy> {
        (self.hot_ms > 0).then(|| ColdPolicy { after_ms: self.hot_ms.max(HOT_MIN_MS), rows_max: self.hot_rows_max })
    }
}
