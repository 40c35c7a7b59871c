//! Sums batches into days.
//!
//! The open day is in memory. A day that has ended is stored, and then the cursor, so a start continues after the last
//! complete day. What is stored depends only on the batches. Buyers are stored as counts, never as phone numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;

use mpss_cluster::journal::ProjectionStore;
use mpss_domain::base::encoding::encode_onto;
use mpss_domain::statistics::{CellKey, EventKind, Measure, Measures, NetSales, StatisticsBatch};
use mpss_domain::{BusinessDay, Msisdn, ProvinceId, SpId};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::orders::index::DayIndex;

/// The key of the [`Cursor`]. Day 0 has no cells.
pub(super) const CURSOR: u64 = 0;
/// Maximum number of cells in a stored value.
const PART_CELLS: usize = 8_192;

type Cells = BTreeMap<CellKey, Measures>;
/// A serving province, or an SP in it.
type Seller = (ProvinceId, Option<SpId>);
type Buyers = BTreeMap<Seller, BTreeSet<Msisdn>>;

/// The statistics of one node, which are opened on first use. Cheap to clone.
#[derive(Clone, Default)]
pub struct SharedProjection(pub(super) Arc<Mutex<Option<Projection>>>);

/// The list of stored days, and the last batch in them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cursor {
    pub(super) batch: u64,
    pub(super) days: BTreeMap<BusinessDay, StoredDay>,
    /// The first and last day to which each run of lost batches may belong.
    pub(super) losses: Vec<(BusinessDay, BusinessDay)>,
    /// SHA-256 chain over all stored cells.
    pub(super) digest: [u8; 32],
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredDay {
    /// Number of values with the cells of the whole day, and with those of its hours.
    parts: [usize; 2],
    /// Number of its first readable batch.
    pub(super) first_batch: u64,
    pub(super) counted: NetSales,
    /// `None` if the day's last batch is lost.
    pub(super) ledger: Option<NetSales>,
}

#[derive(Default)]
struct OpenDay {
    day: BusinessDay,
    cells: Cells,
    buyers: Buyers,
    index: DayIndex,
}

/// The sums of all batches up to [`Self::last_batch`]. Blocks. After an error it must not be used again.
pub(super) struct Projection {
    pub(super) store: ProjectionStore,
    pub(super) cursor: Cursor,
    pub(super) last_batch: u64,
    province: ProvinceId,
    open: Option<OpenDay>,
}

pub(super) fn part_key(day: BusinessDay, by_hour: bool, part: usize) -> u64 {
    u64::from(day.0) << 32 | u64::from(by_hour) << 31 | part as u64
}

/// Calls `each` with the cells of `batch`. A buyer counts in the first cell for which `is_new` returns `true`.
fn count_buyers(
    batch: &StatisticsBatch,
    mut is_new: impl FnMut(Seller, Msisdn) -> bool,
    mut each: impl FnMut(&CellKey, &Measures),
) {
    for (key, cell) in &batch.cells {
        let mut measures = cell.measures;
        for buyer in cell.events.iter().filter(|event| event.kind == EventKind::Sale).map(|event| event.buyer) {
            let is_new_here = is_new((key.serving, None), buyer);
            measures[Measure::NewBuyers] += i64::from(is_new_here);
            measures[Measure::NewBuyersOfSp] +=
                i64::from(if key.sp.is_some() { is_new((key.serving, key.sp), buyer) } else { is_new_here });
        }
        each(key, &measures);
    }
}

impl Projection {
    /// Continues after the last day in `store`.
    pub(super) fn load(store: ProjectionStore, province: ProvinceId) -> io::Result<Self> {
        let cursor: Cursor = store.get(CURSOR)?.unwrap_or_default();
        Ok(Self { store, last_batch: cursor.batch, cursor, province, open: None })
    }

    /// Adds the next readable batch. Batches that it skips are lost.
    pub(super) fn add(&mut self, batch: &StatisticsBatch) -> io::Result<()> {
        if let Some(unfinished) = self.open.take_if(|open| open.day != batch.day) {
            self.store_day(unfinished, None)?;
        }
        self.cursor.losses.extend(self.loss_before(batch));
        let mut open = self.open.take().unwrap_or_else(|| OpenDay { day: batch.day, ..OpenDay::default() });
        count_buyers(
            batch,
            |seller, buyer| open.buyers.entry(seller).or_default().insert(buyer),
            |key, measures| *open.cells.entry(*key).or_default() += measures,
        );
        open.index.add(batch);
        self.last_batch = batch.number;
        if batch.ledger.is_some() {
            return self.store_day(open, batch.ledger);
        }
        self.open = Some(open);
        Ok(())
    }

    fn loss_before(&self, batch: &StatisticsBatch) -> Option<(BusinessDay, BusinessDay)> {
        let first = self.last_stored_day().map_or(BusinessDay(0), BusinessDay::next);
        (batch.number > self.last_batch + 1).then_some((first, batch.day))
    }

    pub(super) fn last_stored_day(&self) -> Option<BusinessDay> {
        self.cursor.days.keys().next_back().copied()
    }

    /// Returns the open day and the index of its events.
    pub(super) fn open_index(&self) -> Option<(BusinessDay, &DayIndex)> {
        self.open.as_ref().map(|open| (open.day, &open.index))
    }

    fn store_day(&mut self, open: OpenDay, ledger: Option<NetSales>) -> io::Result<()> {
        let OpenDay { day, cells: hours, index, .. } = open;
        index.store(&self.store, day)?;
        let (mut whole_day, mut sold_here) = (Cells::new(), Measures::default());
        for (key, measures) in &hours {
            *whole_day.entry(CellKey { hour: 0, ..*key }).or_default() += measures;
            if key.serving == self.province {
                sold_here += measures;
            }
        }
        let (mut digest, mut parts) = (Sha256::new_with_prefix(self.cursor.digest), [0; 2]);
        digest.update(day.0.to_le_bytes());
        for (by_hour, cells) in [(false, whole_day), (true, hours)] {
            for (part, cells) in Vec::from_iter(cells).chunks(PART_CELLS).enumerate() {
                digest.update(self.store.put(part_key(day, by_hour, part), &cells)?);
                parts[usize::from(by_hour)] += 1;
            }
        }
        self.cursor
            .days
            .insert(day, StoredDay { parts, first_batch: index.first_batch, counted: sold_here.net_sales(), ledger });
        (self.cursor.batch, self.cursor.digest) = (self.last_batch, digest.finalize().into());
        self.store.put(CURSOR, &self.cursor).map(drop)
    }

    /// Returns `true` if a lost batch may belong to `days`. `newest` is the state's open batch.
    pub(super) fn is_incomplete(&self, days: &RangeInclusive<BusinessDay>, newest: &StatisticsBatch) -> bool {
        let mut losses = self.cursor.losses.iter().copied().chain(self.loss_before(newest));
        losses.any(|(first, last)| first <= *days.end() && last >= *days.start())
            || self.cursor.days.range(days.clone()).any(|(_, stored)| stored.ledger.is_none())
    }

    /// Calls `each` with the cells of `days`, including those of `newest`, the state's open batch. A key may occur more
    /// than once, and its hour is valid only if `by_hour`.
    pub(super) fn for_each_cell(
        &self,
        days: &RangeInclusive<BusinessDay>,
        by_hour: bool,
        newest: &StatisticsBatch,
        each: &mut dyn FnMut(BusinessDay, &CellKey, &Measures),
    ) -> io::Result<()> {
        for (&day, stored) in self.cursor.days.range(days.clone()) {
            for part in 0..stored.parts[usize::from(by_hour)] {
                let cells: Option<Vec<(CellKey, Measures)>> = self.store.get(part_key(day, by_hour, part))?;
                let cells = cells.ok_or_else(|| io::Error::other(format!("a part of {day} is missing")))?;
                cells.iter().for_each(|(key, measures)| each(day, key, measures));
            }
        }
        if let Some(open) = self.open.as_ref().filter(|open| days.contains(&open.day)) {
            open.cells.iter().for_each(|(key, measures)| each(open.day, key, measures));
        }
        // Another request may have added that batch since the state was read.
        if newest.number > self.last_batch && days.contains(&newest.day) {
            let (earlier, mut new) = (self.open.as_ref().filter(|open| open.day == newest.day), BTreeSet::new());
            let is_new = |seller, buyer| {
                let known = earlier.and_then(|open| open.buyers.get(&seller));
                !known.is_some_and(|buyers| buyers.contains(&buyer)) && new.insert((seller, buyer))
            };
            count_buyers(newest, is_new, |key, measures| each(newest.day, key, measures));
        }
        Ok(())
    }

    /// Returns the SHA-256 of the stored days' digest and of all later cells.
    pub(super) fn digest(&self, newest: &StatisticsBatch) -> io::Result<[u8; 32]> {
        let (mut digest, mut bytes) = (Sha256::new_with_prefix(self.cursor.digest), Vec::new());
        let later = self.last_stored_day().map_or(BusinessDay(0), BusinessDay::next)..=BusinessDay(u32::MAX);
        self.for_each_cell(&later, true, newest, &mut |day, key, measures| {
            bytes.clear();
            encode_onto(&(day, key, measures), &mut bytes);
            digest.update(&bytes);
        })?;
        Ok(digest.finalize().into())
    }
}
