//! Replays the entries after a restore point, so that a restore can list what it rolls back.

use mpss_domain::restore::rollback::Rollback;

use super::error::BackupError;
use super::position::{OnProgress, Point};
use super::replay::Replay;
use super::source::Source;

/// Describes the entries of `source` after log index `after`, as lines of text.
pub(super) async fn describe(source: &Source, after: u64, on_progress: &mut OnProgress<'_>) -> Vec<String> {
    let mut rollback = Rollback::default();
    // An entry that stops every replica may be the reason for the restore, so an error only ends the list.
    let result = replay_tail(source, after, &mut rollback, on_progress).await;
    let mut lines = rollback.lines();
    lines.extend(result.err().map(|error| format!("  this list is incomplete: {error}")));
    lines
}

async fn replay_tail(
    source: &Source,
    after: u64,
    rollback: &mut Rollback,
    on_progress: &mut OnProgress<'_>,
) -> Result<(), BackupError> {
    if source.last_entry == Some(after) {
        return Ok(());
    }
    let mut replay = Replay::before(source, Point::Entry(after)).await?;
    while let Some(frames) = replay.step(Point::Newest, on_progress).await? {
        if replay.last.index > after {
            let records = frames.iter().filter_map(|frame| frame.decrypt(source.disk.cipher()).ok()?.all().ok());
            rollback.add(replay.last.index, replay.state.now(), records.flatten().collect());
        }
    }
    if replay.has_reached(source, Point::Newest) {
        return Ok(());
    }
    Err(BackupError::Incompatible(format!("entry {} cannot be read", replay.last.index + 1)))
}
