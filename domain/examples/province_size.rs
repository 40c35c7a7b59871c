//! Measures the resident memory of a subscriber, and the CPU time of transactions and ticks in two provinces, one with a
//! hundred times the subscribers of the other. Their rows are older than the retention period.
//!
//! `cargo run --release -p mpss-domain --example province_size [subscribers]`
#![allow(
    clippy::print_stdout,
    clippy::float_arithmetic,
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "it measures"
)]
#![allow(dead_code, reason = "the tests use more of their fixture")]

#[path = "../tests/script/cold_disk.rs"]
mod cold_disk;
#[path = "../tests/size/province.rs"]
mod province;
#[path = "../tests/size/traffic.rs"]
mod traffic;

use std::time::{Duration, Instant};

use mpss_domain::products::Application;
use mpss_domain::{AccountKind, PurchaseKind};

use self::province::{DAY_MS, Province};
use self::traffic::{SUBSCRIBERS, Traffic, Transaction};

/// The allocator that the node uses.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const ROUNDS: usize = 7;

fn main() {
    let subscribers = std::env::args().nth(1).map_or(1_000_000, |text| text.parse().expect("a number of subscribers"));
    let mut small = aged_province(subscribers / 100);
    let before = resident_bytes();
    let mut large = aged_province(subscribers);
    println!("{} resident bytes per subscriber\n", (resident_bytes() - before) / subscribers);

    println!("{:<28} {:>12} {:>12} {:>6}", "µs, by subscribers", subscribers / 100, subscribers, "ratio");
    let mut compare = |name: &str, count: u64, work: &dyn Fn(&mut Traffic)| {
        let [small, large] = [&mut small, &mut large].map(|traffic| {
            let fastest = (0..ROUNDS).map(|_| timed(|| work(traffic))).min().expect("there are rounds");
            fastest.as_secs_f64() * 1e6 / count as f64
        });
        println!("{name:<28} {small:>12.1} {large:>12.1} {:>6.2}", large / small);
    };
    compare("the ticks of an idle day", 1, &|traffic| traffic.province.wait(DAY_MS));
    for transaction in Transaction::MIX {
        compare(&format!("{transaction:?}"), SUBSCRIBERS, &|traffic| drop(traffic.run(transaction, SUBSCRIBERS, &[])));
    }
}

/// Returns a province whose subscribers have made one purchase each, 130 days ago. Every second one has a card.
fn aged_province(subscribers: u64) -> Traffic {
    let mut traffic = Traffic::new(Province::new(|_, _| {}));
    let province = &mut traffic.province;
    let product = province.publish(Application::PayPerUse);
    for first in (SUBSCRIBERS..subscribers).step_by(10_000) {
        let page = first..subscribers.min(first + 10_000);
        province.add_subscribers(page.clone(), |subscriber| subscriber % 2 == 0);
        let purchase = |buyer| province.purchase(buyer, product, AccountKind::StoredValue, PurchaseKind::Plain);
        province.run_all(&Vec::from_iter(page.map(purchase)));
        // A bank binds at most 100 000 cards a day.
        province.wait(DAY_MS / 10);
    }
    province.wait(130 * DAY_MS);
    traffic
}

fn timed(work: impl FnOnce()) -> Duration {
    let start = Instant::now();
    work();
    start.elapsed()
}

fn resident_bytes() -> u64 {
    let statm = std::fs::read_to_string("/proc/self/statm").expect("Linux");
    statm.split(' ').nth(1).and_then(|pages| pages.parse::<u64>().ok()).expect("pages") * 4_096
}
