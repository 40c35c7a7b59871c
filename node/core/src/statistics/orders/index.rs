//! The index of a day's events: for each cell and kind of event, its sums and the batches in which it occurs.
//!
//! Each event is entered twice: under its seller, and in a summary without seller and product. A search reads only one
//! of the two, so the cost of a seller's search does not depend on the other sellers.

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;

use mpss_cluster::journal::ProjectionStore;
use mpss_domain::statistics::{BATCH_EVENTS, CellKey, EventKind, StatisticsBatch};
use mpss_domain::{BusinessDay, Money, SpId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::filter::{LAST_MINUTE, OrderFilter, minute_of};

/// Maximum number of entries in a stored value.
const PART_ENTRIES: usize = 256;

/// A cell without its hour, and the kind of its events.
type Key = (CellKey, EventKind);
/// First and last of consecutive batches, counted from the first of the day.
type Run = (u32, u32);
/// The entries of one seller, or of the summary.
type Entries = BTreeMap<Key, (Sums, Vec<Run>)>;
/// The sellers of the first and last entry of each part. `None` is the summary, which comes first.
type Directory = Vec<(Option<SpId>, Option<SpId>)>;

/// The times and amounts of the events of one batch.
#[derive(Serialize, Deserialize)]
struct Span {
    /// The batch, counted from the first of the day.
    batch: u32,
    first_minute: u16,
    last_minute: u16,
    least: Money,
    most: Money,
}

impl Span {
    const fn empty(batch: u32) -> Self {
        Self { batch, first_minute: LAST_MINUTE, last_minute: 0, least: Money::INPUT_MAX, most: Money::ZERO }
    }

    fn add(&mut self, minute: u16, amount: Money) {
        self.first_minute = self.first_minute.min(minute);
        self.last_minute = self.last_minute.max(minute);
        self.least = self.least.min(amount);
        self.most = self.most.max(amount);
    }
}

/// The stored values of a day.
#[derive(Clone, Copy)]
enum Value {
    Directory,
    Spans,
    Sums(usize),
    Runs(usize),
}

impl Value {
    /// Bit 30 separates these keys from those of the day's cells.
    fn key(self, day: BusinessDay) -> u64 {
        let (kind, part) = match self {
            Self::Directory => (0, 0),
            Self::Spans => (1, 0),
            Self::Sums(part) => (2, part),
            Self::Runs(part) => (3, part),
        };
        u64::from(day.0) << 32 | 1 << 30 | kind << 28 | part as u64
    }

    fn read<T: DeserializeOwned>(self, store: &ProjectionStore, day: BusinessDay) -> io::Result<T> {
        store.get(self.key(day))?.ok_or_else(|| io::Error::other(format!("a part of the index of {day} is missing")))
    }
}

/// The events of one entry. Amounts are in fen.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Sums {
    count: u64,
    amount: i64,
    least: Money,
    most: Money,
}

/// The number and the sum of the rows that match a filter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    /// Number of rows.
    pub count: u64,
    /// Sum of their amounts, in fen.
    pub amount: i128,
    /// The index cannot decide every condition, so `count` and `amount` are upper bounds.
    pub is_upper_bound: bool,
}

impl Tally {
    pub(super) fn add_row(&mut self, amount: Money) {
        self.count += 1;
        self.amount += i128::from(amount.as_fen());
    }

    pub(super) const fn add(&mut self, other: Self) {
        self.count += other.count;
        self.amount += other.amount;
        self.is_upper_bound |= other.is_upper_bound;
    }
}

/// The result of searching one day.
#[derive(Default)]
pub(super) struct DayMatches {
    pub(super) tally: Tally,
    /// By batch of the day, whether it may have a matching event. Empty if only the tally was requested.
    pub(super) batches: Vec<bool>,
    /// Number of entries and runs that were read.
    pub(super) entries_read: usize,
}

impl DayMatches {
    /// Adds an entry to the tally, and returns `true`, if some of its events may match.
    fn add_entry(&mut self, filter: &OrderFilter, (cell, kind): &Key, sums: &Sums) -> bool {
        self.entries_read += 1;
        let amounts = &filter.amounts;
        let is_by_seller = filter.sellers.is_some() || filter.products.is_some();
        let may_match = cell.sp.is_some() == is_by_seller
            && sums.most >= *amounts.start()
            && sums.least <= *amounts.end()
            && filter.has_cell(cell, Some(*kind));
        if may_match {
            let is_exact =
                amounts.contains(&sums.least) && amounts.contains(&sums.most) && filter.buyer_digits.is_none();
            self.tally.add(Tally { count: sums.count, amount: sums.amount.into(), is_upper_bound: !is_exact });
        }
        may_match
    }

    fn add_runs(&mut self, runs: &[Run]) {
        for &(first, last) in runs {
            self.batches.resize(self.batches.len().max(last as usize + 1), false);
            self.batches[first as usize..=last as usize].fill(true);
        }
    }

    /// Returns `true` if the entries have left a condition undecided.
    fn needs_spans(&self, filter: &OrderFilter, day: BusinessDay) -> bool {
        self.tally.is_upper_bound || filter.minutes_of(day) != (0..=LAST_MINUTE)
    }

    /// Removes the batches that lie outside the filter's amounts, or its minutes of `day`.
    fn keep_spans(&mut self, filter: &OrderFilter, day: BusinessDay, spans: &[Span]) {
        let minutes = filter.minutes_of(day);
        let mut inside = 0;
        self.entries_read += spans.len();
        for span in spans {
            let has_minute = span.first_minute <= *minutes.end() && span.last_minute >= *minutes.start();
            if has_minute && span.least <= *filter.amounts.end() && span.most >= *filter.amounts.start() {
                inside += u64::from(BATCH_EVENTS);
            } else if let Some(may_match) = self.batches.get_mut(span.batch as usize) {
                *may_match = false;
            }
        }
        self.tally.count = self.tally.count.min(inside);
        self.tally.is_upper_bound = self.tally.count > 0;
        if self.tally.count == 0 {
            self.tally.amount = 0;
        }
    }
}

/// Returns `true` if `filter` needs the entries of a seller from `first` to `last`, where `None` is the summary.
fn needs(filter: &OrderFilter, first: Option<SpId>, last: Option<SpId>) -> bool {
    match (&filter.sellers, &filter.products) {
        (None, None) => first.is_none(),
        (None, Some(_)) => last.is_some(),
        (Some(sellers), _) => last.is_some_and(|last| {
            sellers.range((first.map_or(Bound::Unbounded, Bound::Included), Bound::Included(last))).next().is_some()
        }),
    }
}

/// The index of the open day.
#[derive(Default)]
pub(in crate::statistics) struct DayIndex {
    /// Number of the day's first readable batch; 0 until one is added.
    pub(in crate::statistics) first_batch: u64,
    by_seller: BTreeMap<Option<SpId>, Entries>,
    spans: Vec<Span>,
}

impl DayIndex {
    /// Adds the day's next batch.
    pub(in crate::statistics) fn add(&mut self, batch: &StatisticsBatch) {
        if self.first_batch == 0 {
            self.first_batch = batch.number;
        }
        let number = (batch.number - self.first_batch) as u32;
        let mut span = Span::empty(number);
        for (cell, events) in batch.cells.iter().map(|(key, cell)| (CellKey { hour: 0, ..*key }, &cell.events)) {
            let summary = CellKey { sp: None, product: None, ..cell };
            for event in events {
                span.add(minute_of(batch.day, event.at), event.amount);
                for cell in [Some(summary), cell.sp.map(|_| cell)].into_iter().flatten() {
                    self.add_event((cell, event.kind), event.amount, number);
                }
            }
        }
        self.spans.push(span);
    }

    fn add_event(&mut self, key: Key, amount: Money, batch: u32) {
        let none = (Sums { count: 0, amount: 0, least: amount, most: amount }, Vec::new());
        let (sums, runs) = self.by_seller.entry(key.0.sp).or_default().entry(key).or_insert(none);
        sums.count += 1;
        sums.amount = sums.amount.saturating_add(amount.as_fen());
        sums.least = sums.least.min(amount);
        sums.most = sums.most.max(amount);
        match runs.last_mut() {
            Some((_, last)) if *last + 1 >= batch => *last = batch,
            _ => runs.push((batch, batch)),
        }
    }

    /// Stores the index of `day`, which has ended. Blocks.
    pub(in crate::statistics) fn store(&self, store: &ProjectionStore, day: BusinessDay) -> io::Result<()> {
        let entries: Vec<_> = self.by_seller.values().flatten().collect();
        let mut directory = Directory::new();
        for (part, entries) in entries.chunks(PART_ENTRIES).enumerate() {
            let (sums, runs): (Vec<_>, Vec<_>) =
                entries.iter().map(|(key, (sums, runs))| ((**key, *sums), runs)).unzip();
            store.put(Value::Sums(part).key(day), &sums)?;
            store.put(Value::Runs(part).key(day), &runs)?;
            let seller = |position: usize| sums[position].0.0.sp;
            directory.push((seller(0), seller(sums.len() - 1)));
        }
        store.put(Value::Spans.key(day), &self.spans)?;
        store.put(Value::Directory.key(day), &directory).map(drop)
    }

    /// Searches this index, which is that of `day`.
    pub(super) fn search(&self, filter: &OrderFilter, day: BusinessDay, finds_batches: bool) -> DayMatches {
        let mut found = DayMatches::default();
        let wanted = self.by_seller.iter().filter(|(seller, _)| needs(filter, **seller, **seller));
        for (key, (sums, runs)) in wanted.flat_map(|(_, entries)| entries) {
            if found.add_entry(filter, key, sums) && finds_batches {
                found.entries_read += runs.len();
                found.add_runs(runs);
            }
        }
        if found.needs_spans(filter, day) {
            found.keep_spans(filter, day, &self.spans);
        }
        found
    }
}

/// Like [`DayIndex::search`], for a day that is stored. Blocks.
pub(super) fn search_stored(
    store: &ProjectionStore,
    filter: &OrderFilter,
    day: BusinessDay,
    finds_batches: bool,
) -> io::Result<DayMatches> {
    let directory: Directory = Value::Directory.read(store, day)?;
    let mut found = DayMatches { entries_read: directory.len(), ..DayMatches::default() };
    for (part, _) in directory.iter().enumerate().filter(|(_, (first, last))| needs(filter, *first, *last)) {
        let entries: Vec<(Key, Sums)> = Value::Sums(part).read(store, day)?;
        let may_match: Vec<bool> = entries.iter().map(|(key, sums)| found.add_entry(filter, key, sums)).collect();
        if finds_batches && may_match.contains(&true) {
            let runs: Vec<Vec<Run>> = Value::Runs(part).read(store, day)?;
            for (runs, may_match) in runs.iter().zip(may_match) {
                found.entries_read += runs.len();
                if may_match {
                    found.add_runs(runs);
                }
            }
        }
    }
    if found.needs_spans(filter, day) {
        found.keep_spans(filter, day, &Value::Spans.read::<Vec<Span>>(store, day)?);
    }
    Ok(found)
}
