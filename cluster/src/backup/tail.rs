//! Replays the entries after a restore point, so that a restore knows what it rolls back.

use mpss_domain::restore::rollback::Rollback;

use super::error::BackupError;
use super::position::{OnProgress, Point};
use super::replay::Replay;
use super::source::Source;

/// What a source has after a restore point.
pub(super) struct Tail {
    pub(super) rollback: Rollback,
    /// An entry that stops every replica may be the reason for the restore, so an error only ends the tail.
    error: Option<BackupError>,
}

impl Tail {
    pub(super) async fn read(source: &Source, point: Point, on_progress: &mut OnProgress<'_>) -> Self {
        let mut rollback = Rollback::default();
        let error = Box::pin(replay_tail(source, point, &mut rollback, on_progress)).await.err();
        Self { rollback, error }
    }

    /// Describes the entries, as lines of text.
    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = self.rollback.lines();
        lines.extend(self.error.as_ref().map(|error| format!("  this list is incomplete: {error}")));
        lines
    }
}

async fn replay_tail(
    source: &Source,
    point: Point,
    rollback: &mut Rollback,
    on_progress: &mut OnProgress<'_>,
) -> Result<(), BackupError> {
    if point == Point::Newest || source.last_entry.is_some_and(|last| point == Point::Entry(last)) {
        return Ok(());
    }
    let mut replay = Replay::before(source, point).await?;
    *rollback = Rollback::after(&replay.state);
    while let Some(frames) = replay.step(Point::Newest, on_progress).await? {
        if replay.is_after(point) {
            let records = frames.iter().filter_map(|frame| frame.decrypt(source.disk.cipher()).ok()?.all().ok());
            rollback.add(replay.last.index, &replay.state, records.flatten().collect());
        } else {
            *rollback = Rollback::after(&replay.state);
        }
    }
    rollback.finish(&replay.state);
    if replay.has_reached(source, Point::Newest) {
        return Ok(());
    }
    Err(BackupError::Incompatible(format!("entry {} cannot be read", replay.last.index + 1)))
}
