//! Durations of the log's syncs, for monitoring.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::Clock;

/// Upper limits of the buckets of [`crate::Replica::sync_counts`], in ms. The last bucket also has all slower syncs.
pub const SYNC_BUCKETS_MS: [u64; 12] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000];

/// A histogram of sync durations that, unlike a metric, can be read back.
pub(crate) struct SyncTimes {
    pub(super) clock: Arc<dyn Clock>,
    counts: [AtomicU64; SYNC_BUCKETS_MS.len()],
    seconds: metrics::Histogram,
}

impl SyncTimes {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { clock, counts: Default::default(), seconds: metrics::histogram!("mpss_log_sync_seconds") })
    }

    /// Records a sync that began at the monotonic time `started`.
    pub(super) fn record(&self, started: Duration) {
        let elapsed = self.clock.monotonic().saturating_sub(started);
        let bucket = SYNC_BUCKETS_MS.partition_point(|limit| Duration::from_millis(*limit) < elapsed);
        self.counts[bucket.min(SYNC_BUCKETS_MS.len() - 1)].fetch_add(1, Ordering::Relaxed);
        self.seconds.record(elapsed);
    }

    pub(crate) fn counts(&self) -> [u64; SYNC_BUCKETS_MS.len()] {
        self.counts.each_ref().map(|count| count.load(Ordering::Relaxed))
    }
}
