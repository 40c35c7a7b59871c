//! Builds the state of an earlier moment: the newest snapshot before it, and the log from there on.

use std::panic::AssertUnwindSafe;

use mpss_domain::{JournalRecord, State, StateVersion};

use super::Reached;
use super::source::{self, Source};
use super::{BackupError, Point};
use crate::executes::Executes;
use crate::snapshot::file;
use crate::stored::LogIdRow;

/// Entries between two reports of progress.
const TELL_ENTRIES: u64 = 10_000;

/// A state and the last entry in it.
pub(super) struct Replayed {
    pub(super) state: State,
    pub(super) last: LogIdRow,
}

/// Receives the journal of each entry behind the snapshot.
pub(super) type OnJournal<'a> = dyn FnMut(u64, Vec<JournalRecord>) -> Result<(), BackupError> + Send + 'a;

pub(super) async fn replay(
    source: &Source,
    to: Point,
    on_journal: &mut OnJournal<'_>,
    tell: &mut (dyn FnMut(Reached) + Send),
) -> Result<Replayed, BackupError> {
    let Replayed { mut state, mut last } = begin(source, to).await?;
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
                let what = Executes::everything().objection(&format!("the log asks for {version}"), version);
                return Err(BackupError::Unfit(what));
            }
            let applied = std::panic::catch_unwind(AssertUnwindSafe(|| state.apply(index, &batch)));
            let applied = applied.map_err(|_| broken(format!("entry {index} breaks an invariant")))?;
            if applied.diverged.is_some() {
                return Err(broken(format!("the state is another one than its group had at entry {index}")));
            }
            journal = applied.journal;
        }
        last = entry.id;
        on_journal(index, journal)?;
        if index > 0 && index.is_multiple_of(TELL_ENTRIES) {
            tell(Reached::by(&state, index));
        }
    }
    state.check_all().map_err(broken)?;
    Ok(Replayed { state, last })
}

fn broken(what: String) -> BackupError {
    BackupError::Damaged { file: "the state".to_owned(), what }
}

/// The newest snapshot that is not behind the point, or nothing where the log begins at its beginning.
async fn begin(source: &Source, to: Point) -> Result<Replayed, BackupError> {
    for (name, last) in &source.snapshots {
        if matches!(to, Point::Entry(upto) if last.index > upto) {
            continue;
        }
        let damaged = |error: std::io::Error| BackupError::Damaged { file: name.clone(), what: error.to_string() };
        let snapshot = file::open(&source.snapshots_disk, name, Executes::everything()).await.map_err(damaged)?;
        let state = file::load(&source.snapshots_disk, &snapshot).await.map_err(damaged)?;
        if !matches!(to, Point::Time(upto) if state.now() > upto) {
            return Ok(Replayed { state, last: *last });
        }
    }
    let mut entries = source.entries(0).await?;
    match entries.next().await {
        Ok(Some(_)) => {
            Ok(Replayed { state: State::new(source.identity.province), last: LogIdRow { term: 0, node: 0, index: 0 } })
        }
        Ok(None) => Err(BackupError::Unfit("there is nothing in the folder yet".to_owned())),
        Err(_) => {
            Err(BackupError::Unfit("the folder does not reach back that far: its oldest snapshot is newer".to_owned()))
        }
    }
}
