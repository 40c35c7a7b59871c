//! The memory that subscribers and finished transactions take. These tests count the heap's bytes, so they have their own
//! allocator and program.

#[path = "../script/cold_disk.rs"]
mod cold_disk;
mod province;
mod traffic;

use mpss_domain::JournalRecord;
use mpss_domain::products::Application;
use mpss_domain::{AccountKind, PurchaseKind};

use self::cold_disk::Disk;
use self::province::{DAY_MS, Province};
use self::traffic::{Traffic, Transaction};

/// The target for a finished transaction, in bytes.
const TRANSACTION_BYTES_MAX: i64 = 16;

/// The room of a table's last leaf, by which any two states may differ, in bytes.
const LEAF_BYTES: i64 = 4_096;

fn write_uncounted(disk: &mut Disk, records: &[JournalRecord]) {
    allocation_counter::opt_out(|| drop(disk.feed(records.to_vec())));
}

/// Returns the bytes that `run` has allocated and not freed.
fn growth(run: impl FnOnce()) -> i64 {
    allocation_counter::measure(run).bytes_current
}

/// Returns the bytes that each transaction leaves after five days. The difference between two numbers of transactions
/// leaves out the rows that the days and the subscribers have anyway.
fn bytes_left_by(transaction: Transaction) -> i64 {
    const COUNT: u64 = 2_048;
    let growth_with = |count| {
        let mut traffic = Traffic::new(Province::new(write_uncounted));
        let earlier = traffic.prepare(transaction, count);
        traffic.run(transaction, count, &earlier);
        traffic.province.wait(5 * DAY_MS);
        traffic.province.state.check_all().expect("the invariants hold");
        -growth(|| drop(traffic.province.state))
    };
    (growth_with(2 * COUNT) - growth_with(COUNT) - LEAF_BYTES) / COUNT as i64
}

#[test]
fn transaction_of_any_kind_leaves_few_bytes_after_five_days() {
    let all =
        Transaction::MIX.into_iter().chain([Transaction::ReferencedPurchase, Transaction::Refund, Transaction::Award]);
    let figures: Vec<_> = all.map(|transaction| (transaction, bytes_left_by(transaction))).collect();
    let exceeding =
        figures.iter().filter(|(transaction, bytes)| *bytes > transaction.entries() * TRANSACTION_BYTES_MAX);
    assert!(exceeding.count() == 0, "{figures:?}");
}

#[test]
fn full_subscriber_takes_few_bytes() {
    const COUNT: u64 = 8_192;
    let mut province = Province::new(write_uncounted);
    let product = province.publish(Application::PayPerUse);
    province.add_subscribers(0..COUNT, |subscriber| subscriber % 2 == 0);
    let purchase = |subscriber| province.purchase(subscriber, product, AccountKind::StoredValue, PurchaseKind::Plain);
    province.run_all(&Vec::from_iter((0..COUNT).map(purchase)));
    province.wait(5 * DAY_MS);
    let bytes = -growth(|| drop(province.state)) / COUNT as i64;
    assert!(bytes <= 800, "{bytes}");
}

#[test]
fn imported_subscriber_takes_at_most_a_tenth_more_than_an_opened_one() {
    const COUNT: u64 = 8_192;
    let [opened, imported] = [Province::add_subscribers, Province::import_subscribers].map(|add| {
        let mut province = Province::new(write_uncounted);
        add(&mut province, 0..COUNT, |subscriber| subscriber % 2 == 0);
        province.wait(5 * DAY_MS);
        -growth(|| drop(province.state)) / COUNT as i64
    });
    assert!(10 * imported <= 11 * opened, "{imported} bytes against {opened}");
}

#[test]
fn memory_under_mixed_traffic_is_flat_after_the_retention_period() {
    const DAILY: u64 = 8;
    // As above, the difference between two rates leaves out the rows of the days.
    let bytes_by_day = |daily| {
        let mut traffic = Traffic::new(Province::new(write_uncounted));
        traffic.province.requests = Some(0);
        let mut total = 0;
        let mut days = Vec::new();
        for _ in 0..150 {
            total += growth(|| {
                for transaction in Transaction::MIX {
                    traffic.run(transaction, daily, &[]);
                }
                traffic.province.wait(DAY_MS);
            });
            days.push(total);
        }
        traffic.province.state.check_all().expect("the invariants hold");
        days
    };
    let slow = bytes_by_day(DAILY);
    let fast = bytes_by_day(5 * DAILY);
    let added: Vec<i64> = fast.iter().zip(&slow).map(|(fast, slow)| fast - slow).collect();
    let daily = 4 * DAILY as i64 * Transaction::MIX.len() as i64;
    assert!(added[119] - added[59] <= 60 * daily * TRANSACTION_BYTES_MAX, "{added:?}");
    assert!(3 * (added[149] - added[129]) < added[119] - added[99], "{added:?}");
}
