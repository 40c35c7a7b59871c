//! Pruning state. Duplicates of ids older than the retention period cannot be detected.

use serde::{Deserialize, Serialize};

use crate::base::time::LogTime;

/// The progress of pruning.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Retention {
    /// Payments and transfers issued before this time may have been pruned.
    pub(crate) pruned_before: LogTime,
    /// Earliest log time of the next scan.
    pub(crate) due: LogTime,
    /// Scan cursor for this table, as the bits of an id; likewise for the following fields.
    pub(crate) orders: u64,
    pub(crate) payments: u64,
    pub(crate) transfers: u64,
    pub(crate) incoming: u64,
}
