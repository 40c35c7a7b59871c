//! Tests of both store implementations and of `JournalStore` on top of them.
#![allow(clippy::unwrap_used)]

use std::fs::File;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::{AccountChange, JournalBody};
use mpss_domain::{AccountId, AwardId, LogTime, OrderId, SpId};
use mpss_runtime::real::TokioClock;
use mpss_runtime::{BoxFuture, Clock};

use super::memory_store::MemoryStore;
use super::sled_store::SledStore;
use super::store::StreamSlot;
use super::streams::StreamStop;
use super::*;

const DAY_MS: u64 = 86_400_000;

/// Runs `check` with a factory for each store implementation.
fn on_both(check: impl Fn(&dyn Fn() -> Box<dyn JournalBackend>)) {
    check(&|| Box::new(MemoryStore::default()));
    let dir = tempfile::tempdir().unwrap();
    let used = std::cell::Cell::new(0);
    check(&|| {
        used.set(used.get() + 1);
        Box::new(sled_at(&dir.path().join(format!("{}", used.get()))))
    });
}

/// Opens a sled store, waiting until its previous user has closed it.
fn sled_at(path: &Path) -> SledStore {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async { SledStore::open(path, &TokioClock::new()).await }).unwrap()
}

fn row(index: u64, offset: u16, value: &'static [u8]) -> Row {
    Row::new(RowKey::of(RecordPosition::new(index, offset)), bytes::Bytes::from_static(value))
}

fn key(index: u64, offset: u16) -> RowKey {
    RowKey::of(RecordPosition::new(index, offset))
}

#[test]
fn store_returns_rows_in_key_order() {
    on_both(|make| {
        let store = make();
        assert!(store.last_at_or_before(key(9, 0)).unwrap().is_none());
        assert!(store.progress().unwrap().is_none());
        let rows = vec![row(1, 0, b"a"), row(300, 0, b"b"), row(300, 7, b"c"), row(70_000, 0, b"d")];
        store.write(WriteBatch { rows: rows.clone(), days: vec![], streams: vec![], progress: b"p".to_vec() }).unwrap();
        assert_eq!(store.rows_from(key(0, 0), 10).unwrap(), rows);
        assert_eq!(store.rows_from(key(300, 1), 10).unwrap(), rows[2..]);
        assert_eq!(store.rows_from(key(2, 0), 1).unwrap(), rows[1..2]);
        assert_eq!(store.last_at_or_before(key(300, 6)).unwrap(), Some(rows[1].clone()));
        assert_eq!(store.last_at_or_before(key(u64::MAX >> 16, u16::MAX)).unwrap(), Some(rows[3].clone()));
        assert_eq!(store.last_at_or_before(key(0, 5)).unwrap(), None);
        assert_eq!(store.progress().unwrap(), Some(b"p".to_vec()));
        store.flush().unwrap();
    });
}

#[test]
fn day_index_keeps_smallest_position() {
    on_both(|make| {
        let store = make();
        for position in [50, 20, 70] {
            store
                .write(WriteBatch { rows: vec![], days: vec![(3, position)], streams: vec![], progress: vec![] })
                .unwrap();
        }
        assert_eq!(store.day(3).unwrap(), Some(20));
        assert_eq!(store.day(4).unwrap(), None);
    });
}

#[test]
fn stream_index_handles_overlapping_runs() {
    on_both(|make| {
        let store = make();
        let write = |run: std::ops::RangeInclusive<u64>| {
            let streams = run.map(|number| StreamSlot { stream: 7, number, position: number * 10 }).collect();
            store.write(WriteBatch { streams, ..WriteBatch::default() }).unwrap();
        };
        // A long run, parts of it again as another replica split them, and a run after a gap.
        for run in [5..=204, 60..=61, 100..=101, 300..=300] {
            write(run);
        }
        let found = |from: u64, limit: usize| {
            let slots = store.stream_from(7, from, limit).unwrap();
            assert!(slots.iter().all(|slot| (slot.stream, slot.position) == (7, slot.number * 10)), "{slots:?}");
            slots.iter().map(|slot| slot.number).collect::<Vec<_>>()
        };
        assert_eq!(found(0, 1_000), (5..=204).chain([300]).collect::<Vec<_>>());
        assert_eq!(
            [found(62, 3), found(102, 3), found(204, 3)],
            [vec![62, 63, 64], vec![102, 103, 104], vec![204, 300]]
        );
        assert_eq!(found(301, 3), [0_u64; 0]);
    });
}

fn record(index: u64, offset: u16, previous: Option<RecordPosition>) -> JournalRecord {
    JournalRecord {
        position: RecordPosition::new(index, offset),
        // One day per ten entries.
        at: LogTime(index / 10 * DAY_MS),
        previous,
        body: JournalBody::AccountChanged { account: AccountId::from_bits(index), change: AccountChange::Opened },
    }
}

/// Returns entry `index` with `count` records. The records of all entries form one chain.
fn entry(index: u64, count: u16) -> (u64, Vec<JournalRecord>) {
    let previous = |offset: u16| match offset.checked_sub(1) {
        Some(before) => Some(RecordPosition::new(index, before)),
        None if index > 1 => Some(RecordPosition::new(index - 1, count - 1)),
        None => None,
    };
    (index, (0..count).map(|offset| record(index, offset, previous(offset))).collect())
}

#[test]
fn records_are_readable_by_position_chain_and_range() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        journal_store.record(&(1..=30).map(|index| entry(index, 3)).collect::<Vec<_>>()).unwrap();
        assert_eq!(journal_store.cursor(), 30);
        let one = journal_store.get(RecordPosition::new(17, 2)).unwrap();
        assert_eq!(one, record(17, 2, Some(RecordPosition::new(17, 1))));
        assert!(matches!(journal_store.get(RecordPosition::new(17, 3)), Err(JournalError::Missing(_))));
        assert!(matches!(journal_store.get(RecordPosition::new(31, 0)), Err(JournalError::Missing(_))));
        let chain = journal_store.chain(Some(RecordPosition::new(30, 2)), 7).unwrap();
        let positions: Vec<_> =
            chain.iter().map(|record| (record.position.index(), record.position.offset())).collect();
        assert_eq!(positions, [(30, 2), (30, 1), (30, 0), (29, 2), (29, 1), (29, 0), (28, 2)]);
        assert_eq!(journal_store.chain(Some(RecordPosition::new(30, 2)), 1_000).unwrap().len(), 90);
        assert!(journal_store.chain(None, 5).unwrap().is_empty());
        let range = journal_store.range(RecordPosition::new(12, 1), 4).unwrap();
        let positions: Vec<_> =
            range.iter().map(|record| (record.position.index(), record.position.offset())).collect();
        assert_eq!(positions, [(12, 1), (12, 2), (13, 0), (13, 1)]);
        assert_eq!(journal_store.range(RecordPosition::from_number(0), usize::MAX).unwrap().len(), 90);
        let day = LogTime(20 * DAY_MS / 10).business_day();
        assert_eq!(journal_store.first_of_day(day).unwrap(), Some(RecordPosition::new(20, 0)));
    });
}

#[test]
fn large_entry_is_split_into_rows_and_read_back() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        let (_, many) = entry(1, 9_000);
        assert!(row::rows_of(&many).len() > 3, "in several rows");
        assert!(row::rows_of(&many).iter().all(|row| row.value.len() <= (32 << 10) + 16));
        journal_store.record(&[(1, many.clone()), (2, Vec::new()), entry(3, 1)]).unwrap();
        for offset in [0, 1, 4_999, 8_999] {
            assert_eq!(journal_store.get(RecordPosition::new(1, offset)).unwrap(), many[usize::from(offset)]);
        }
        assert_eq!(journal_store.range(RecordPosition::new(1, 4_000), 10).unwrap(), many[4_000..4_010]);
        assert_eq!((journal_store.cursor(), journal_store.gaps()), (3, vec![]));
    });
}

#[test]
fn gap_is_reported_and_filled_in_parts() {
    on_both(|make| {
        let complete = JournalStore::open(make()).unwrap();
        complete.record(&(1..=100).map(|index| entry(index, 5)).collect::<Vec<_>>()).unwrap();
        let journal_store = JournalStore::open(make()).unwrap();
        journal_store.record(&[entry(1, 5), entry(2, 5)]).unwrap();
        journal_store.jump(90).unwrap();
        journal_store.record(&[entry(91, 5)]).unwrap();
        assert_eq!((journal_store.cursor(), journal_store.gaps()), (91, vec![(2, 90)]));
        assert!(matches!(journal_store.get(RecordPosition::new(50, 0)), Err(JournalError::Missing(_))));
        assert!(matches!(journal_store.chain(Some(RecordPosition::new(91, 4)), 100), Err(JournalError::Missing(_))));
        assert!(matches!(journal_store.range(RecordPosition::new(50, 0), 9), Err(JournalError::Missing(_))));
        assert_eq!(journal_store.range(RecordPosition::new(1, 0), 100).unwrap().len(), 10, "up to the gap");
        let mut parts = 0;
        while let Some((after, upto)) = journal_store.gaps().first().copied() {
            let (after, upto, rows) = complete.part(after, upto, 600).unwrap();
            journal_store.fill(after, upto, rows).unwrap();
            parts += 1;
        }
        assert!(parts > 5, "in parts of bounded size");
        let all = complete.range(RecordPosition::from_number(0), 91 * 5).unwrap();
        assert_eq!(journal_store.range(RecordPosition::from_number(0), usize::MAX).unwrap(), all);
        let day = LogTime(5 * DAY_MS).business_day();
        assert_eq!(journal_store.first_of_day(day).unwrap(), complete.first_of_day(day).unwrap());
        assert!(journal_store.part(91, 200, 600).unwrap().2.is_empty(), "missing entries are not returned");
    });
}

/// Returns entry `index` with `count` events of one SP, numbered from `first` and interleaved with other records.
fn sp_events(index: u64, sp: u64, first: u64, count: u16) -> (u64, Vec<JournalRecord>) {
    let (_, mut records) = entry(index, count * 2);
    for (number, record) in (first..).zip(records.iter_mut().skip(1).step_by(2)) {
        let (award, order) = (AwardId::from_bits(1), OrderId::from_bits(index));
        let event = SpEvent::Award { award, order, status: AwardStatus::Crediting };
        record.body = JournalBody::SpEventPublished { sp: SpId::from_bits(sp), number, event };
    }
    (index, records)
}

fn numbers(journal_store: &JournalStore, sp: u64, after: u64, limit: usize) -> Vec<u64> {
    let records = journal_store.stream(sp, after, limit).unwrap();
    records.iter().map(|record| record.body.stream().unwrap().1).collect()
}

#[test]
fn stream_is_readable_from_any_number_and_isolated() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        let entries =
            [sp_events(1, 7, 1, 2), sp_events(2, 8, 1, 3), entry(3, 2), sp_events(4, 7, 3, 200), sp_events(5, 9, 1, 1)];
        journal_store.record(&entries).unwrap();
        assert_eq!(numbers(&journal_store, 7, 0, 1_000), (1..=202).collect::<Vec<_>>());
        assert_eq!(numbers(&journal_store, 7, 0, 3), [1, 2, 3]);
        assert_eq!(numbers(&journal_store, 7, 2, 2), [3, 4]);
        assert_eq!(numbers(&journal_store, 7, 201, 9), [202]);
        assert_eq!(numbers(&journal_store, 8, 0, 9), [1, 2, 3]);
        for (sp, after) in [(7, 202), (7, 203), (7, u64::MAX), (6, 0), (10, 0)] {
            assert_eq!(numbers(&journal_store, sp, after, 9), [0_u64; 0], "{sp} {after}");
        }
        let record = journal_store.stream(8, 1, 1).unwrap().remove(0);
        assert_eq!((record.position, record.at), (RecordPosition::new(2, 3), LogTime(0)));
        // Recording the same entries again changes nothing.
        journal_store.record(&entries).unwrap();
        assert_eq!(numbers(&journal_store, 7, 200, 9), [201, 202]);
    });
}

#[test]
fn stream_stops_at_gap_until_it_is_filled() {
    on_both(|make| {
        let complete = JournalStore::open(make()).unwrap();
        complete.record(&(1..=60).map(|index| sp_events(index, 7, index * 2 - 1, 2)).collect::<Vec<_>>()).unwrap();
        let journal_store = JournalStore::open(make()).unwrap();
        journal_store.record(&[sp_events(1, 7, 1, 2), sp_events(2, 7, 3, 2)]).unwrap();
        journal_store.jump(50).unwrap();
        journal_store.record(&[sp_events(51, 7, 101, 2)]).unwrap();
        assert_eq!(numbers(&journal_store, 7, 0, 1_000), [1, 2, 3, 4]);
        assert_eq!(numbers(&journal_store, 7, 4, 1_000), [0_u64; 0]);
        assert_eq!(numbers(&journal_store, 7, 100, 1_000), [101, 102]);
        while let Some((after, upto)) = journal_store.gaps().first().copied() {
            let (after, upto, rows) = complete.part(after, upto, 600).unwrap();
            journal_store.fill(after, upto, rows).unwrap();
        }
        let (here, there) = (journal_store.stream(7, 0, 1_000).unwrap(), complete.stream(7, 0, 102).unwrap());
        assert_eq!((here.len(), here == there), (102, true), "filled from another replica");
    });
}

#[test]
fn sled_rows_and_progress_survive_restart() {
    let dir = tempfile::tempdir().unwrap();
    let journal_store = JournalStore::open(Box::new(sled_at(dir.path()))).unwrap();
    journal_store.record(&[sp_events(1, 7, 1, 2), entry(2, 2)]).unwrap();
    journal_store.jump(5).unwrap();
    journal_store.flush().unwrap();
    drop(journal_store);
    let again = JournalStore::open(Box::new(sled_at(dir.path()))).unwrap();
    assert_eq!((again.cursor(), again.gaps()), (5, vec![(2, 5)]));
    assert_eq!(again.get(RecordPosition::new(2, 1)).unwrap().position, RecordPosition::new(2, 1));
    assert_eq!(numbers(&again, 7, 0, 9), [1, 2]);
    again.record(&[entry(1, 2), entry(4, 2), entry(6, 2)]).unwrap();
    assert_eq!((again.cursor(), again.gaps()), (6, vec![(2, 3), (4, 5)]), "stored entries are skipped");
}

/// A clock whose sleeps return immediately and advance its time.
#[derive(Default)]
struct InstantClock {
    now: Mutex<Duration>,
    /// A file that is dropped at the given time.
    holds: Mutex<Option<(Duration, File)>>,
}

impl Clock for InstantClock {
    fn monotonic(&self) -> Duration {
        *self.now.lock()
    }

    fn wall_ms(&self) -> u64 {
        0
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        *self.now.lock() = deadline;
        drop(self.holds.lock().take_if(|(until, _)| *until <= deadline));
        Box::pin(std::future::ready(()))
    }
}

#[test]
fn locked_store_is_awaited_and_not_treated_as_corrupt() {
    let dir = tempfile::tempdir().unwrap();
    let opened = |clock: &InstantClock| futures::executor::block_on(SledStore::open(dir.path(), clock)).map(|_| ());
    drop(sled_at(dir.path()));
    let holder = || {
        let file = File::open(dir.path().join("db")).unwrap();
        // sled's background threads may still be releasing the lock.
        file.lock().unwrap();
        file
    };
    let held = holder();
    let clock = InstantClock::default();
    let refused = opened(&clock).unwrap_err();
    assert!(matches!(refused, StoreError::Held), "{refused:?}");
    assert!(JournalError::from(refused).leaves_data_intact());
    assert!(clock.monotonic() >= Duration::from_secs(1), "it was waited for");
    drop(held);
    let until = Duration::from_millis(500);
    let clock = InstantClock { holds: Mutex::new(Some((until, holder()))), ..InstantClock::default() };
    opened(&clock).unwrap();
    assert_eq!(clock.monotonic(), until, "opened once it was free, not later");
}

#[test]
fn full_disk_is_not_treated_as_corruption() {
    let sled_failed = |kind: std::io::ErrorKind| JournalError::from(StoreError::Sled(sled::Error::Io(kind.into())));
    assert!(sled_failed(std::io::ErrorKind::StorageFull).leaves_data_intact());
    assert!(!sled_failed(std::io::ErrorKind::InvalidData).leaves_data_intact());
    assert!(!JournalError::from(StoreError::Key(3)).leaves_data_intact());
}

/// A store that panics on demand, as sled does on some corruption.
struct PanickingStore(MemoryStore, std::sync::Arc<std::sync::atomic::AtomicBool>);

impl PanickingStore {
    fn checked(&self) -> &MemoryStore {
        assert!(!self.1.load(Ordering::Relaxed), "a page with a flipped bit");
        &self.0
    }
}

impl JournalBackend for PanickingStore {
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        self.checked().write(batch)
    }
    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError> {
        self.checked().last_at_or_before(key)
    }
    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError> {
        self.checked().rows_from(key, limit)
    }
    fn day(&self, day: u32) -> Result<Option<u64>, StoreError> {
        self.checked().day(day)
    }
    fn stream_from(&self, stream: u64, number: u64, limit: usize) -> Result<Vec<StreamSlot>, StoreError> {
        self.checked().stream_from(stream, number, limit)
    }
    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError> {
        self.checked().progress()
    }
    fn flush(&self) -> Result<(), StoreError> {
        self.checked().flush()
    }
}

#[test]
fn corrupt_store_is_replaced_and_refilled() {
    let entries: Vec<_> = (1..=9).map(|index| (index, vec![record(index, 0, None)])).collect();
    let other = JournalStore::open(Box::new(MemoryStore::default())).unwrap();
    other.record(&entries).unwrap();

    let broken = std::sync::Arc::new(std::sync::atomic::AtomicBool::new(false));
    let journal_store = JournalStore::open(Box::new(PanickingStore(MemoryStore::default(), broken.clone()))).unwrap();
    journal_store.record(&entries).unwrap();
    let (newest, damaged) = (RecordPosition::new(9, 0), journal_store.damaged());
    assert!(journal_store.get(newest).is_ok() && !*damaged.borrow());
    broken.store(true, Ordering::Relaxed);
    assert!(matches!(journal_store.get(newest), Err(JournalError::Store(_))) && *damaged.borrow());

    journal_store.reset(Box::new(MemoryStore::default())).unwrap();
    assert!(!*damaged.borrow());
    assert_eq!((journal_store.cursor(), journal_store.gaps()), (9, vec![(0, 9)]));
    assert!(matches!(journal_store.get(newest), Err(JournalError::Missing(_))));
    let (after, upto, rows) = other.part(0, 9, 1 << 20).unwrap();
    journal_store.fill(after, upto, rows).unwrap();
    assert_eq!(journal_store.gaps(), []);
    assert_eq!(journal_store.get(newest).unwrap(), other.get(newest).unwrap());
}

#[test]
fn pages_from_a_time_are_complete_and_stop_at_gap() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        let entries: Vec<_> = (1..=25).map(|index| entry(index, 3)).collect();
        journal_store.record(&entries).unwrap();
        journal_store.jump(35).unwrap();
        journal_store.record(&(36..=45).map(|index| entry(index, 3)).collect::<Vec<_>>()).unwrap();
        let before_day = |day| journal_store.position_before(LogTime(day * DAY_MS)).unwrap();
        assert_eq!([0, 1, 3, 4, 9].map(|day| before_day(day).index()), [0, 9, 25, 39, 45]);

        let (mut next, mut read) = (before_day(1), Vec::new());
        while next.index() <= 25 {
            let page = journal_store.page(next, 4).unwrap();
            read.extend(page.records);
            next = page.next;
        }
        assert_eq!(read, entries.into_iter().skip(8).flat_map(|(_, records)| records).collect::<Vec<_>>());
        assert!(matches!(journal_store.page(next, 4), Err(JournalError::Missing(_))));
        assert_eq!(journal_store.page(before_day(9), 4).unwrap().next, RecordPosition::new(46, 0));
    });
}

#[test]
fn stream_part_distinguishes_end_from_gap() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        let part = |stream, from, limit| {
            let part = journal_store.stream_part(stream, from, limit).unwrap();
            (part.records.len(), part.stop)
        };
        // Spans many rows and more than one index read.
        let first = sp_events(1, 7, 1, 5_000);
        journal_store.record(&[first.clone(), sp_events(2, 8, 1, 1)]).unwrap();
        let numbered: Vec<_> = first.1.into_iter().skip(1).step_by(2).collect();
        assert!(journal_store.stream_part(7, 1, 9_000).unwrap().records == numbered);
        assert_eq!(part(7, 2, 10), (10, StreamStop::Limit));
        assert_eq!(part(7, 4_999, 10), (2, StreamStop::End { entry: 2 }));
        assert_eq!(part(u64::MAX, u64::MAX, 10), (0, StreamStop::End { entry: 2 }));
        journal_store.jump(5).unwrap();
        journal_store.record(&[sp_events(6, 8, 4, 1)]).unwrap();
        assert_eq!([part(7, 5_001, 9), part(8, 1, 9), part(9, 1, 9)], [0, 1, 0].map(|found| (found, StreamStop::Gap)));
        assert_eq!([part(8, 4, 9), part(8, 5, 9)], [1, 0].map(|found| (found, StreamStop::End { entry: 6 })));
        journal_store.fill(2, 5, row::rows_of(&sp_events(4, 8, 2, 2).1)).unwrap();
        assert_eq!([part(7, 5_001, 9), part(8, 1, 9)], [0, 4].map(|found| (found, StreamStop::End { entry: 6 })));
    });
}

#[test]
fn late_fill_does_not_shorten_stored_run() {
    on_both(|make| {
        let journal_store = JournalStore::open(make()).unwrap();
        journal_store.jump(2).unwrap();
        journal_store.record(&[sp_events(1, 7, 1, 2), sp_events(2, 7, 3, 2)]).unwrap();
        journal_store.fill(0, 1, row::rows_of(&sp_events(1, 7, 1, 2).1)).unwrap();
        assert_eq!(numbers(&journal_store, 7, 0, 9), [1, 2, 3, 4]);
    });
}

#[test]
fn row_files_survive_a_torn_tail_and_detect_a_flipped_bit() {
    let dir = tempfile::tempdir().unwrap();
    let journal_store = JournalStore::open(Box::new(sled_at(dir.path()))).unwrap();
    let entries = [sp_events(1, 7, 1, 2), sp_events(2, 7, 3, 2_000), sp_events(3, 7, 2_003, 2)];
    journal_store.record(&entries[..1]).unwrap();
    journal_store.record(&entries[1..2]).unwrap();
    journal_store.flush().unwrap();
    drop(journal_store);

    let file = dir.path().join("rows/00000000");
    let mut bytes = std::fs::read(&file).unwrap();
    std::fs::write(&file, [&bytes[..], b"half of a row"].concat()).unwrap();
    let journal_store = JournalStore::open(Box::new(sled_at(dir.path()))).unwrap();
    journal_store.record(&entries[2..]).unwrap();
    let all: Vec<_> = entries.into_iter().flat_map(|(_, records)| records).collect();
    let numbered: Vec<_> = all.iter().filter(|record| record.body.stream().is_some()).cloned().collect();
    assert_eq!(journal_store.stream(7, 0, usize::MAX).unwrap().len(), numbered.len());
    assert!(all.iter().all(|record| journal_store.get(record.position).unwrap() == *record));

    let middle = bytes.len() / 8;
    bytes[middle] ^= 1;
    std::fs::write(&file, bytes).unwrap();
    assert!(journal_store.get(RecordPosition::new(2, 0)).is_err());
    assert!(*journal_store.damaged().borrow());
}

#[test]
fn full_row_file_rolls_over() {
    let dir = tempfile::tempdir().unwrap();
    let open = || row_files::RowFiles::new(dir.path().join("rows"), 4);
    let rows = [row(1, 0, b"abc"), row(2, 0, b"de"), row(3, 0, b"f"), row(4, 0, b"g")];
    let (before, after) = (open(), open());
    let append = |(at, row): (usize, &Row)| {
        if at < 3 { &before } else { &after }.append(std::slice::from_ref(row)).unwrap().remove(0)
    };
    let addresses: Vec<_> = rows.iter().enumerate().map(append).collect();
    assert_eq!(std::fs::read(dir.path().join("rows/00000001")).unwrap(), b"fg");
    assert!(rows.iter().zip(addresses).all(|(row, address)| after.row(row.key, &address).unwrap() == *row));
}

#[test]
fn archived_file_remains_readable() {
    let dir = tempfile::tempdir().unwrap();
    let files = row_files::RowFiles::new(dir.path().join("rows"), 200_000);
    let text = |index: u64| format!("row {index} ").repeat(3_000).into_bytes();
    let rows: Vec<_> = (1..=25).map(|index| row(index, 0, text(index).leak())).collect();
    let addresses: Vec<_> = rows.iter().map(|row| files.append(std::slice::from_ref(row)).unwrap().remove(0)).collect();
    assert!(!files.archive_one_before(&addresses[9]).unwrap(), "its own file is the oldest");
    assert_eq!([(); 3].map(|()| files.archive_one_before(&addresses[24]).unwrap()), [true, true, false]);

    let archived = dir.path().join("archive/00000000");
    assert!(!dir.path().join("rows/00000000").exists() && std::fs::metadata(&archived).unwrap().len() < 20_000);
    assert!(rows.iter().zip(&addresses).all(|(row, address)| files.row(row.key, address).unwrap() == *row));
    let mut bytes = std::fs::read(&archived).unwrap();
    bytes[70] ^= 1;
    std::fs::write(&archived, bytes).unwrap();
    assert!(files.row(rows[0].key, &addresses[0]).is_err());
}
