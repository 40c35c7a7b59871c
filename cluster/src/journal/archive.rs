//! Moves old record files to the archive (accounting 8.3), where they are read as before, only more slowly.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::LogTime;
use mpss_runtime::Clock;

use super::cursor::Cursor;
use super::files::file_name;
use super::store::{JournalError, JournalStore};
use crate::machine::Shared;
use crate::options::ReplicaOptions;
use crate::raft_runtime::NodeScope;

/// Maximum interval between searches for files old enough to archive.
const SEARCH_INTERVAL: Duration = Duration::from_secs(600);

impl JournalStore {
    /// Archives the files that have no gap and whose records precede log time `before`. Blocks.
    pub(super) async fn archive(&self, before: LogTime, node: u64) -> Result<(), JournalError> {
        let Some(last) = Cursor::new(self).seek(self.position_before(before)?)?.frame else { return Ok(()) };
        for range in self.files().plain_ranges()? {
            if range.end <= last.offset && !self.view().progress.gaps.overlaps(&range) {
                self.files().archive(range.start, node).await?;
                tracing::info!(file = file_name(range.start), "a file of the journal was archived");
            }
        }
        Ok(())
    }
}

/// Archives files older than `options.archive_after` until the replica stops.
pub(crate) async fn keep(
    store: JournalStore,
    shared: Arc<Shared>,
    scope: Arc<NodeScope>,
    clock: Arc<dyn Clock>,
    options: ReplicaOptions,
) {
    loop {
        // A repair leaves an archived file uncompressed, so search at least as often as the scrub runs.
        clock.sleep(SEARCH_INTERVAL.min(options.scrub.interval)).await;
        let before = LogTime(shared.state.read().now().0.saturating_sub(options.archive_after.as_millis() as u64));
        let store = store.clone();
        if let Some(Err(error)) =
            scope.on_low_priority("archive", async move { store.archive(before, options.node).await }).await
        {
            tracing::warn!(%error, "a file of the journal was not archived");
        }
    }
}
