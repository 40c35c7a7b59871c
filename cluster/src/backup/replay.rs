//! Rebuilds the state at a recovery target from the newest snapshot before it and the subsequent log.

use std::panic::AssertUnwindSafe;

use mpss_domain::{JournalRecord, State, StateVersion};

use super::BackupPosition;
use super::source::{self, Source};
use super::{BackupError, Point};
use crate::snapshot::file;
use crate::stored::LogIdRow;
use crate::supported_versions::SupportedVersions;

/// Number of entries between progress reports.
const PROGRESS_ENTRIES: u64 = 10_000;

/// A replayed state and the id of its last entry.
pub(super) struct ReplayResult {
    pub(super) state: State,
    pub(super) last: LogIdRow,
}

/// Callback for the journal records of each entry after the snapshot.
pub(super) type OnJournal<'a> = dyn FnMut(u64, Vec<JournalRecord>) -> Result<(), BackupError> + Send + 'a;

pub(super) async fn replay(
    source: &Source,
    to: Point,
    on_journal: &mut OnJournal<'_>,
    on_progress: &mut (dyn FnMut(BackupPosition) + Send),
) -> Result<ReplayResult, BackupError> {
    let ReplayResult { mut state, mut last } = load_base(source, to).await?;
    let mut entries = source.entries(if last.term == 0 { 0 } else { last.index + 1 }).await?;
    while let Some(entry) = entries.next().await? {
        let index = entry.id.index;
        if matches!(to, Point::Entry(upto) if index > upto) {
            break;
        }
        let mut journal = Vec::new();
        if let Some(batch) = source::commands(&entry)? {
            if matches!(to, Point::Time(upto) if batch.at > upto) {
                break;
            }
            if let Some(version) = batch.raises_to().filter(|version| *version > StateVersion::NEWEST) {
                let reason = SupportedVersions::everything()
                    .unsupported_message(&format!("the log requires {version}"), version);
                return Err(BackupError::Incompatible(reason));
            }
            let applied = std::panic::catch_unwind(AssertUnwindSafe(|| state.apply(index, &batch)));
            let applied = applied.map_err(|_| corrupt_state(format!("entry {index} breaks an invariant")))?;
            if applied.diverged.is_some() {
                return Err(corrupt_state(format!("the state differs from the group's at entry {index}")));
            }
            journal = applied.journal;
        }
        last = entry.id;
        on_journal(index, journal)?;
        if index > 0 && index.is_multiple_of(PROGRESS_ENTRIES) {
            on_progress(BackupPosition::by(&state, index));
        }
    }
    state.check_all().map_err(corrupt_state)?;
    Ok(ReplayResult { state, last })
}

fn corrupt_state(reason: String) -> BackupError {
    BackupError::Damaged { file: "the state".to_owned(), reason }
}

/// Loads the newest snapshot at or before the target, or returns an empty state if the log starts at index 0.
async fn load_base(source: &Source, to: Point) -> Result<ReplayResult, BackupError> {
    for (name, last) in &source.snapshots {
        if matches!(to, Point::Entry(upto) if last.index > upto) {
            continue;
        }
        let damaged = |error: std::io::Error| BackupError::Damaged { file: name.clone(), reason: error.to_string() };
        let snapshot =
            file::open(&source.snapshots_disk, name, SupportedVersions::everything()).await.map_err(damaged)?;
        let state = file::load(&source.snapshots_disk, &snapshot).await.map_err(damaged)?;
        if !matches!(to, Point::Time(upto) if state.now() > upto) {
            return Ok(ReplayResult { state, last: *last });
        }
    }
    let mut entries = source.entries(0).await?;
    match entries.next().await {
        Ok(Some(_)) => Ok(ReplayResult {
            state: State::new(source.identity.province),
            last: LogIdRow { term: 0, node: 0, index: 0 },
        }),
        Ok(None) => Err(BackupError::Incompatible("the directory is empty".to_owned())),
        Err(_) => Err(BackupError::Incompatible(
            "the backup does not reach back that far: its oldest snapshot is newer".to_owned(),
        )),
    }
}
