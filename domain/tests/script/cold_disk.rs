//! An in-memory store for a journal's cold records.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use mpss_domain::JournalRecord;
use mpss_domain::cold::{ColdJournal, ColdRecord, NotOnDisk};
use mpss_domain::state::journal::JournalBody;

/// The cold records of a journal.
#[derive(Default)]
pub(crate) struct Disk(BTreeMap<(u64, u64), ColdRecord>);

impl Disk {
    /// Stores the cold records and returns the others.
    pub(crate) fn feed(&mut self, journal: Vec<JournalRecord>) -> Vec<JournalRecord> {
        let other = |record: JournalRecord| match record.body {
            JournalBody::Cold(cold) => self.0.insert(cold.stream().expect("it is found by one"), *cold).and(None),
            _ => Some(record),
        };
        journal.into_iter().filter_map(other).collect()
    }
}

impl ColdJournal for Disk {
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk> {
        Ok(self.0.range((stream, number)..=(stream, u64::MAX)).next().map(|(_, record)| record.clone()))
    }

    fn numbers(&self, stream: u64, range: RangeInclusive<u64>) -> Result<Vec<u64>, NotOnDisk> {
        let numbers = self.0.range((stream, *range.start())..=(stream, u64::MAX)).map(|((_, number), _)| *number);
        Ok(numbers.take_while(|number| range.contains(number)).collect())
    }

    fn index_gap(&self, _: u64) -> Option<NotOnDisk> {
        None
    }
}
