//! Checks the journal of a source against its log, and decides whether the source may be restored.

use std::io;
use std::path::Path;

use rangemap::RangeSet;

use super::error::BackupError;
use super::files;
use super::journal_sum::{FOREIGN, JournalSum};
use super::position::{OnProgress, Point};
use super::replay::{self, Refill, Replay};
use super::source::Source;
use crate::journal::frame::Frame;
use crate::journal::{JournalRange, RECORDS_DIR, file_name, file_range};
use crate::scrub::DataKind;

/// The defects of a source that a restore accepts. Each level includes the previous one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tolerance {
    /// The source must be intact.
    Nothing,
    /// Damage that does not affect the restored data.
    Damage,
    /// Loss of journal records or blobs. The state itself is always complete.
    Loss,
}

/// The condition of a source with regard to one restore point.
pub(crate) struct Inspection {
    replay: Replay,
    /// Offsets that were written and cannot be read, including accepted losses.
    pub(crate) unreadable: RangeSet<u64>,
    /// Offsets that operators have accepted as lost.
    pub(crate) accepted: RangeSet<u64>,
    /// Offsets before the restore point that can be neither read nor replayed, including accepted losses.
    pub(crate) lost: RangeSet<u64>,
    /// Size of the records after the last intact one that only the log holds, in bytes.
    pub(crate) unwritten_bytes: u64,
    /// `true` if the log leads to the restore point.
    pub(crate) is_reached: bool,
    has_foreign_records: bool,
}

impl Inspection {
    pub(crate) async fn of(source: &Source, to: Point, on_progress: &mut OnProgress<'_>) -> Result<Self, BackupError> {
        let io = || BackupError::io("reading the journal");
        let (intact, sum) = intact_offsets(source, on_progress).map_err(io())?;
        let (tail, mut written) = (end_of(&intact), source.synced.clone());
        // A replica appends in order, so only what follows its last intact record can be an unfinished write.
        written.extend((!source.is_backup && tail > 0).then_some(0..tail));
        let mut replay = Replay::before(source, to).await?;
        let mut refill = Refill { missing: intact.gaps(&(0..replay.encoder.end())).collect(), writer: None };
        while let Some(frames) = replay.step(to, on_progress).await? {
            for frame in frames {
                if !source.is_backup && frame.offset >= tail && is_garbled(source, &frame).await.map_err(io())? {
                    written.insert(tail..frame.end());
                }
            }
        }
        replay.state.check_all().map_err(replay::corrupt_state)?;
        refill.replay(source, to, on_progress).await?;
        let accepted = replay.state.accepted_losses().filter(|range| !range.is_empty()).collect();
        Ok(Self {
            unreadable: without(&written, &intact),
            accepted,
            lost: refill.missing,
            unwritten_bytes: replay.encoder.end().saturating_sub(tail.max(end_of(&written))),
            is_reached: replay.has_reached(source, to),
            has_foreign_records: sum.contradicts(&source.journal_sum),
            replay,
        })
    }

    /// Returns the offset after the records of the restore point, or `None` if the log does not lead there.
    pub(crate) fn journal_end(&self) -> Option<u64> {
        self.is_reached.then_some(self.replay.encoder.end().max(end_of(&self.unreadable)))
    }

    /// Describes each damaged file, and each range of records that is damaged or lacking and not accepted as lost.
    pub(crate) fn findings(&self, source: &Source) -> Vec<String> {
        let mut findings: Vec<String> = source.damage.iter().map(|(_, what)| what.clone()).collect();
        findings.extend(self.has_foreign_records.then(|| FOREIGN.to_owned()));
        let lacking = without(&self.lost, &self.unreadable);
        for (what, offsets) in [("the journal is damaged at", &self.unreadable), ("it lacks the journal at", &lacking)]
        {
            for range in without(offsets, &self.accepted) {
                let note = if self.lost.overlaps(&range) { "; its log cannot replace these records" } else { "" };
                findings.push(format!("{what} {}{note}", JournalRange::describe(&source.records, range)));
            }
        }
        findings
    }
}

/// Returns the state at `to` and the tolerated findings, or the reason why `source` cannot be restored.
pub(super) async fn approve(
    source: &Source,
    to: Point,
    tolerance: Tolerance,
    on_progress: &mut OnProgress<'_>,
) -> Result<(Replay, Vec<String>), BackupError> {
    let inspection = Box::pin(Inspection::of(source, to, on_progress)).await?;
    let mut findings = inspection.findings(source);
    let lacking = super::blobs::lacking(&source.disk, &inspection.replay.state).await;
    let mut lacking = lacking.map_err(BackupError::io("reading the blobs"))?;
    lacking.retain(|what| !findings.contains(what));
    findings.extend_from_slice(&lacking);
    let has_loss = !without(&inspection.lost, &inspection.accepted).is_empty()
        || !lacking.is_empty()
        || source.damage.iter().any(|(kind, _)| *kind == DataKind::Blobs);
    let remedy = if !inspection.is_reached || inspection.replay.last.index == 0 {
        drop(inspection);
        let points = replay::describe_points(source).await?;
        if findings.is_empty() {
            return Err(BackupError::Incompatible(format!("the requested point is outside the backup: {points}")));
        }
        format!(
            "the requested point cannot be restored: {points}; use another source, or restore with --until-entry and --allow-damage"
        )
    } else if inspection.has_foreign_records {
        "use another source, or remove the record files that came from another backup".to_owned()
    } else if has_loss && tolerance < Tolerance::Loss {
        "use another source, or restore without these records or blobs with --allow-loss".to_owned()
    } else if !findings.is_empty() && tolerance < Tolerance::Damage {
        "the requested point is not affected: use another source, or restore with --allow-damage".to_owned()
    } else {
        return Ok((inspection.replay, findings));
    };
    Err(BackupError::Rejected { findings, remedy })
}

/// Returns the offsets of `set` that are not in `removed`.
pub(crate) fn without(set: &RangeSet<u64>, removed: &RangeSet<u64>) -> RangeSet<u64> {
    set.iter().flat_map(|range| removed.gaps(range)).collect()
}

fn end_of(set: &RangeSet<u64>) -> u64 {
    set.iter().next_back().map_or(0, |range| range.end)
}

fn intact_offsets(source: &Source, on_progress: &mut OnProgress<'_>) -> io::Result<(RangeSet<u64>, JournalSum)> {
    let end = end_of(&source.synced).max(source.records.plain_ranges()?.last().map_or(0, |range| range.end));
    let mut intact = RangeSet::new();
    let mut sum = JournalSum::default();
    let mut offset = 0;
    while offset < end {
        on_progress(&format!("reading the journal: {} %", offset * 100 / end));
        let scan = source.records.scan(offset..end)?;
        intact.insert(offset..scan.end);
        scan.damaged.into_iter().for_each(|range| intact.remove(range));
        sum.add_listed(scan.frames, &source.journal_sum);
        offset = scan.end;
    }
    Ok((intact, sum))
}

/// Returns `true` if the place of `frame` holds bytes that an interrupted write of it cannot have left.
async fn is_garbled(source: &Source, frame: &Frame) -> io::Result<bool> {
    let dir = source.disk.dir_at(Path::new(RECORDS_DIR)).await?;
    let file = match dir.open_existing(&file_name(frame.offset)).await {
        Err(error) if files::is_damage(&error) => return Ok(false),
        file => file?,
    };
    let at = frame.offset - file_range(frame.offset).start;
    let mut found = vec![0; frame.bytes.len().min(file.len().await?.saturating_sub(at) as usize)];
    if !found.is_empty() && file.read_at(at, &mut found).await.is_err() {
        return Ok(true);
    }
    Ok(found
        .iter()
        .zip(frame.bytes.iter())
        .skip_while(|(found, expected)| found == expected)
        .any(|(found, _)| *found != 0))
}
