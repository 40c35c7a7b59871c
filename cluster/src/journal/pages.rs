//! Reads of the journal by record position and by time.

use mpss_domain::{JournalRecord, LogTime, RecordPosition};

use super::cursor::{Cursor, Step};
use super::store::{GapKind, JournalError, JournalStore};

/// Consecutive records of the journal.
#[derive(Debug)]
pub struct JournalPage {
    /// The records, oldest first.
    pub records: Vec<JournalRecord>,
    /// Start of the next page, even if no record is there yet.
    pub next: RecordPosition,
    /// `true` if an accepted loss was skipped between the requested position and the first record, or the end of the
    /// journal. A page ends before any later gap.
    pub follows_loss: bool,
}

impl JournalStore {
    /// Returns the record at `position`.
    ///
    /// # Errors
    /// [`JournalError`] if the record is missing, lost or unreadable.
    pub fn get(&self, position: RecordPosition) -> Result<JournalRecord, JournalError> {
        match Cursor::new(self).seek(position)? {
            Step { frame: Some(frame), .. } if frame.positions()?.contains(&position.number()) => {
                self.count_read(1);
                let ordinal = position.number() - frame.positions()?.start;
                Ok(frame.decrypt(self.files().cipher())?.get(ordinal as u16)?)
            }
            Step { gap, .. } => Err(gap.map_or(JournalError::Missing, GapKind::error)),
        }
    }

    /// Returns up to `limit` records of one account's chain, newest first, starting at `newest`. The chain ends
    /// before a lost record.
    ///
    /// # Errors
    /// [`JournalError`] if the first record is lost, or any is missing or unreadable.
    pub fn chain(&self, newest: Option<RecordPosition>, limit: usize) -> Result<Vec<JournalRecord>, JournalError> {
        let mut found: Vec<JournalRecord> = Vec::new();
        let mut next = newest;
        while let Some(position) = next.filter(|_| found.len() < limit) {
            let record = match self.get(position) {
                Err(JournalError::Lost) if !found.is_empty() => break,
                record => record?,
            };
            // Follow only backward links, so that the loop terminates.
            next = record.previous.filter(|previous| *previous < position);
            found.push(record);
        }
        Ok(found)
    }

    /// Returns up to `limit` records from `from` on, stopping before the next gap.
    ///
    /// # Errors
    /// [`JournalError`] if `from` may be in a gap other than an accepted loss.
    pub fn page(&self, from: RecordPosition, limit: usize) -> Result<JournalPage, JournalError> {
        let mut cursor = Cursor::new(self);
        let mut step = cursor.seek(from)?;
        if let Some(gap) = step.gap.filter(|gap| *gap != GapKind::Accepted) {
            return Err(gap.error());
        }
        let (mut records, follows_loss) = (Vec::new(), step.gap.is_some());
        let next = 'page: loop {
            let Some(frame) = step.frame else {
                break from.max(RecordPosition::new(cursor.view.progress.end.entry + 1, 0));
            };
            let (positions, decrypted) = (frame.positions()?, frame.decrypt(self.files().cipher())?);
            for number in positions.start.max(from.number())..positions.end {
                if records.len() == limit {
                    break 'page RecordPosition::from_number(number);
                }
                records.push(decrypted.get((number - positions.start) as u16)?);
            }
            step = cursor.step()?;
            if step.gap.is_some() {
                break RecordPosition::from_number(positions.end);
            }
        };
        self.count_read(records.len());
        Ok(JournalPage { records, next, follows_loss })
    }

    /// Returns a position shortly before the first record with log time `at` or later. If that record may be in a gap,
    /// reading from the position runs into the gap.
    ///
    /// # Errors
    /// [`JournalError`] if the index or a file is unreadable.
    pub fn position_before(&self, at: LogTime) -> Result<RecordPosition, JournalError> {
        // Log time is monotonic, so the journal is sorted by it.
        let mut cursor = Cursor::new(self);
        let (mut before, mut behind) = (0, RecordPosition::new(cursor.view.progress.end.entry + 1, 0).number());
        while behind - before > 1 {
            let middle = before.midpoint(behind);
            match cursor
                .seek(RecordPosition::from_number(middle))?
                .frame
                .map(|frame| frame.decrypt(self.files().cipher()))
                .transpose()?
            {
                Some(records) if records.at < at => before = middle,
                _ => behind = middle,
            }
        }
        Ok(RecordPosition::from_number(before))
    }
}
