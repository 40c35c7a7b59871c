//! The backup of this node.

use std::time::Duration;

use serde::Deserialize;

use crate::check::number;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "backup.dir", kind: Kind::DirectoryOrEmpty },
    number("backup.snapshot_interval_ms", 1_000, 604_800_000, "ms"),
    number("backup.snapshots_retained", 1, 1_000, "snapshots"),
];

/// Section `[backup]`: continuous backup, about one second behind.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupSettings {
    /// Backup directory, preferably on another machine; empty to disable. Nodes may share it.
    pub dir: String,
    /// Interval between snapshots in the backup, in ms. The log is copied every second.
    pub snapshot_interval_ms: u64,
    /// Number of snapshots to retain. Any point since the oldest can be restored.
    pub snapshots_retained: usize,
}

impl BackupSettings {
    /// Returns [`Self::snapshot_interval_ms`] as a duration.
    #[must_use]
    pub const fn snapshot_interval(&self) -> Duration {
        Duration::from_millis(self.snapshot_interval_ms)
    }
}
