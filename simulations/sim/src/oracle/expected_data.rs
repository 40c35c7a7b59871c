//! What the disks of a province must hold, and the damage that was injected into them. Derived from the applied entries
//! and the raw files, without the journal's reader.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use bytes::Bytes;
use mpss_cluster::inspect::journal_frames;
use mpss_cluster::journal::{RECORDS_DIR, file_name, file_range};
use mpss_cluster::scrub::DataKind;
use mpss_domain::cold::{ColdJournal, ColdRecord, NotOnDisk};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{JournalRecord, ProvinceId};
use mpss_runtime::memory::Device;

/// A record of the journal and its frame, which its neighbours may share.
pub(crate) struct ExpectedRecord {
    pub(crate) record: JournalRecord,
    pub(crate) offsets: Range<u64>,
    frame: Bytes,
    /// `true` if injected damage has left no durable copy. A log replay may still restore the record.
    pub(super) is_excused: bool,
    /// `true` if the record is excused and the final check found it on no disk.
    pub(super) is_lost: bool,
}

impl ExpectedRecord {
    /// Returns the name of the record's file.
    pub(crate) fn file(&self) -> String {
        file_name(self.offsets.start)
    }

    /// Returns the place of the frame in that file.
    pub(crate) fn place(&self) -> Range<usize> {
        let start = (self.offsets.start - file_range(self.offsets.start).start) as usize;
        start..start + self.frame.len()
    }
}

/// The condition of a record on one disk, from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Presence {
    Absent,
    Unsynced,
    Durable,
}

/// A file outside the journal in which a bit was flipped.
pub(crate) struct DamagedFile {
    pub(crate) machine: String,
    pub(crate) dir: &'static str,
    pub(crate) name: String,
    /// The used part of the file after the flip.
    pub(crate) bytes: Vec<u8>,
}

impl DamagedFile {
    /// Returns `true` if the file has not been repaired, replaced or removed.
    pub(crate) fn is_on(&self, device: &Device) -> bool {
        device.contents(self.dir, &self.name).starts_with(&self.bytes)
    }
}

/// The expected data of one province.
#[derive(Default)]
pub(crate) struct ExpectedData {
    pub(crate) records: Vec<ExpectedRecord>,
    /// Indexes into `records`, by stream and number.
    streams: BTreeMap<(u64, u64), usize>,
    /// The kinds of data that may need a repair.
    pub(crate) damaged_kinds: BTreeSet<DataKind>,
    pub(crate) damaged_files: Vec<DamagedFile>,
}

impl ExpectedData {
    /// Appends the records of the next log entry.
    pub(super) fn append(&mut self, province: ProvinceId, records: &[JournalRecord]) {
        let start = self.records.last().map_or(0, |last| last.offsets.end);
        for (record, (offsets, frame)) in records.iter().zip(journal_frames(province, start, records)) {
            if let Some(slot) = record.body.stream() {
                self.streams.insert(slot, self.records.len());
            }
            let record = record.clone();
            self.records.push(ExpectedRecord { record, offsets, frame, is_excused: false, is_lost: false });
        }
    }

    /// Returns the records of each file.
    pub(crate) fn files(&self) -> impl Iterator<Item = &[ExpectedRecord]> {
        self.records.chunk_by(|one, next| one.offsets == next.offsets || next.place().start > 0)
    }

    /// Returns the condition of each record on `device`.
    pub(super) fn presence_on(&self, device: &Device) -> Vec<Presence> {
        let mut found = Vec::with_capacity(self.records.len());
        for records in self.files() {
            let name = records[0].file();
            let (current, durable) = (device.contents(RECORDS_DIR, &name), device.durable_contents(RECORDS_DIR, &name));
            for record in records {
                let is_in = |file: &[u8]| file.get(record.place()) == Some(&record.frame[..]);
                found.push(match (is_in(&current), is_in(&durable)) {
                    (false, _) => Presence::Absent,
                    (true, false) => Presence::Unsynced,
                    (true, true) => Presence::Durable,
                });
            }
        }
        found
    }

    /// Runs `damage`, and excuses the records that it hits and leaves durable on none of `devices`. Returns the number
    /// of destroyed copies and of excused records.
    pub(crate) fn damage_journal(&mut self, devices: &[Device], damage: impl FnOnce(&Self)) -> (u64, u64) {
        let before: Vec<_> = devices.iter().map(|device| self.presence_on(device)).collect();
        damage(self);
        let after: Vec<_> = devices.iter().map(|device| self.presence_on(device)).collect();
        self.damaged_kinds.insert(DataKind::Journal);
        let (mut destroyed, mut excused) = (0, 0);
        for (index, record) in self.records.iter_mut().enumerate() {
            let hits = before.iter().zip(&after).filter(|(before, after)| after[index] < before[index]).count();
            destroyed += hits as u64;
            if hits > 0 && after.iter().all(|disk| disk[index] != Presence::Durable) {
                record.is_excused = true;
                excused += 1;
            }
        }
        (destroyed, excused)
    }

    /// Returns the records that overlap `offsets`.
    pub(super) fn records_in(&self, offsets: &Range<u64>) -> &[ExpectedRecord] {
        let rest = &self.records[self.records.partition_point(|record| record.offsets.end <= offsets.start)..];
        &rest[..rest.partition_point(|record| record.offsets.start < offsets.end)]
    }

    /// Returns the records that may be lost.
    pub(crate) fn excused(&self) -> impl Iterator<Item = &JournalRecord> {
        self.records.iter().filter(|expected| expected.is_excused).map(|expected| &expected.record)
    }
}

/// A journal that lacks exactly the lost records. A row that can be read from it must be readable on every replica.
impl ColdJournal for ExpectedData {
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk> {
        let Some((_, index)) = self.streams.range((stream, number)..=(stream, u64::MAX)).next() else {
            return Ok(None);
        };
        let expected = &self.records[*index];
        match &expected.record.body {
            _ if expected.is_lost => Err(NotOnDisk::Lost),
            JournalBody::Cold(record) => Ok(Some((**record).clone())),
            _ => Ok(None),
        }
    }

    fn numbers(&self, stream: u64, range: RangeInclusive<u64>) -> Result<Vec<u64>, NotOnDisk> {
        let slots = self.streams.range((stream, *range.start())..=(stream, u64::MAX));
        Ok(slots.map(|((_, number), _)| *number).take_while(|number| range.contains(number)).collect())
    }

    fn index_gap(&self, _: u64) -> Option<NotOnDisk> {
        None
    }
}
