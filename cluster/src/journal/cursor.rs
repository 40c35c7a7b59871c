//! Reads frames of a running replica's journal, and turns the damage that it meets into gaps.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use mpss_domain::{JournalRecord, RecordPosition};

use super::frame::{Frame, Records};
use super::index::{Index, StreamSlot};
use super::reader::FrameReader;
use super::store::{GapKind, JournalError, JournalStore, View};

/// A read position in one view of the journal.
pub(super) struct Cursor<'a> {
    store: &'a JournalStore,
    pub(super) view: Arc<View>,
    reader: FrameReader,
    offset: u64,
    /// The frame of the last slot that was read, with its offset. The next slot is often in it too.
    decrypted: Option<(u64, Records)>,
}

/// The next intact frame, and the gap between it and the previous one.
pub(super) struct Step {
    pub(super) gap: Option<GapKind>,
    /// `None` at the end of the journal.
    pub(super) frame: Option<Frame>,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(store: &'a JournalStore) -> Self {
        Self { store, view: store.view(), reader: FrameReader::new(0..0, None), offset: 0, decrypted: None }
    }

    fn index<R>(&self, work: impl FnOnce(&Index) -> io::Result<R>) -> Result<R, JournalError> {
        self.store.with_index(&self.view, work)?.ok_or(JournalError::Missing)
    }

    /// Returns the frame at `offset`, or the gap from there on.
    fn read(&mut self, offset: u64) -> io::Result<Result<Frame, Range<u64>>> {
        if let Some(gap) = self.view.progress.gaps.get(&offset) {
            return Ok(Err(offset..gap.end));
        }
        if !self.reader.range.contains(&offset) {
            self.reader = self.store.files().reader(offset)?;
        }
        if let Some(frame) = self.reader.frame_at(offset)? {
            return Ok(Ok(frame));
        }
        let damaged = self.reader.damage_in(offset..self.view.progress.end.offset)?;
        self.store.note_damage(&damaged);
        Ok(Err(damaged))
    }

    pub(super) fn step(&mut self) -> io::Result<Step> {
        let mut gap = None;
        while self.offset < self.view.progress.end.offset {
            match self.read(self.offset)? {
                Ok(frame) => {
                    self.offset = frame.end();
                    return Ok(Step { gap, frame: Some(frame) });
                }
                Err(range) => (gap, self.offset) = (gap.max(Some(self.view.kind_of(&range))), range.end),
            }
        }
        Ok(Step { gap, frame: None })
    }

    /// Steps to the frame of the first intact record at or after `position`. The step has a gap if an earlier such
    /// record may exist.
    pub(super) fn seek(&mut self, position: RecordPosition) -> Result<Step, JournalError> {
        let end = self.view.progress.end;
        self.offset =
            if position.index() > end.entry { end.offset } else { self.index(|index| index.offset_before(position))? };
        loop {
            let step = self.step()?;
            match step.frame.as_ref().map(Frame::positions).transpose()? {
                Some(found) if found.end <= position.number() => {}
                Some(found) if found.start <= position.number() => return Ok(Step { gap: None, ..step }),
                _ => return Ok(step),
            }
        }
    }

    /// Returns up to `limit` slots of a stream from number `from` on. Numbers may be missing.
    pub(super) fn slots(&self, stream: u64, from: u64, limit: usize) -> Result<Vec<StreamSlot>, JournalError> {
        let mut slots = self.index(|index| index.slots(stream, from, limit))?;
        slots.retain(|slot| slot.offset < self.view.progress.end.offset);
        Ok(slots)
    }

    /// Returns the record of `slot`, or the kind of the gap that it is in.
    pub(super) fn record_of(&mut self, slot: StreamSlot) -> Result<Result<JournalRecord, GapKind>, JournalError> {
        let records = if let Some((_, records)) = self.decrypted.take().filter(|(offset, _)| *offset == slot.offset) {
            records
        } else if let Ok(frame) = self.read(slot.offset)? {
            frame.decrypt(self.store.files().cipher())?
        } else {
            return Ok(Err(self.view.kind_of(&(slot.offset..slot.offset + 1))));
        };
        let record = (slot.ordinal < records.count).then(|| records.get(slot.ordinal)).transpose()?;
        self.store.count_read(1);
        self.decrypted = Some((slot.offset, records));
        if let Some(record) = record.filter(|record| record.body.stream() == Some((slot.stream, slot.number))) {
            return Ok(Ok(record));
        }
        self.index(|_| Err(io::Error::other(format!("{slot:?} refers to another record"))))
    }
}
