//! Months of the mix on a moved clock, with the memory of each day.
//!
//! The subscribers stay the same, so memory must stop growing once the oldest transactions have passed their retention.
//! No partner sends its daily files, so the days are cut but not closed.

use std::path::Path;
use std::time::Duration;

use mpss_domain::LogTime;
use mpss_domain::base::time::DAY_MS;
use serde::Serialize;

use super::count::bytes_below;
use super::http_load::{self, HttpLoad};
use super::latency::figure;
use super::measure::{Bench, read, rows};
use super::midnight::set_clocks;
use super::mix::Mix;
use super::page::{Section, curve};
use super::processes::{NATION, Province, bench_url, usage_of};
use super::reconcile::AcknowledgedPurchases;
use crate::command_line::{BenchArguments, Failure, Printer};

/// The time of day at which the requests of each day begin.
const MORNING: Duration = Duration::from_secs(8 * 3_600);
/// The real time that one day's requests may take.
const DAY_MAX: Duration = Duration::from_secs(3_600);

/// The province's leader at the end of one day.
#[derive(Debug, Clone, Copy, Serialize)]
struct Day {
    /// Number of purchases so far.
    purchases: u64,
    /// Size of the encoded state, which does not depend on the allocator.
    state_bytes: u64,
    resident_bytes: u64,
    /// Size of the journal and the CDR files.
    disk_bytes: u64,
}

/// Figures of the run.
#[derive(Debug, Serialize)]
pub(super) struct Days(Vec<Day>);

/// Runs the measurement in a new nation.
pub(super) async fn measure(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<Days, Failure> {
    let requests = arguments.day_requests;
    printer.heading(format!(
        "{} days of {} requests; replicas: {}",
        arguments.days,
        figure(requests),
        arguments.replicas
    ));
    let province = Province::start_with(arguments, dir, arguments.replicas, &NATION, &[]).await?;
    let bench = Bench { arguments, province: &province };
    let (buyers, shop) = bench.open_market(printer).await?;
    let mut midnight = LogTime(rows(&province).await?.now_ms).business_day().next().start();
    let mut proof = AcknowledgedPurchases::default();
    let mut days = Vec::new();
    printer.line("  day   purchases  state KiB  resident MiB  disk MiB");
    for number in 1..=arguments.days {
        let morning = midnight.0 + super::proposer::millis(MORNING);
        midnight = midnight.plus_ms(DAY_MS);
        set_clocks(&province, midnight, Duration::from_millis(midnight.0 - morning)).await?;
        province.cluster.clocks.advance(None, LogTime(morning))?;

        let mut pool = bench.connect(arguments.connections, Mix::Full).await?;
        let usual = bench.workload(Mix::Full, &buyers, &shop);
        let load = HttpLoad { requests_max: requests, warm_up: Duration::ZERO, run: DAY_MAX, ..usual };
        let bought = http_load::buy(&mut pool, &load).await;
        // Orders of the first days pass their retention, so only the ledger is compared.
        proof.bought(&bought.done, Vec::new());
        bench.wait_until_evicted().await?;

        let day = read_day(&province, proof.purchases()).await?;
        let sizes = [day.purchases, day.state_bytes >> 10, day.resident_bytes >> 20, day.disk_bytes >> 20];
        let [purchases, state, resident, disk] = sizes.map(figure);
        let errors = bought.done.errors_text();
        printer.line(
            format!("  {number:>3}  {purchases:>10}  {state:>9}  {resident:>12}  {disk:>8}  {errors}").trim_end(),
        );
        days.push(day);
    }
    proof.check(&province, &shop, printer).await?;
    let days = Days(days);
    printer.line(format!("  {}", days.growth()));
    Ok(days)
}

async fn read_day(province: &Province, purchases: u64) -> Result<Day, Failure> {
    let leader = province.leader().await?;
    let resident_bytes = usage_of(leader).resident_bytes;
    let state_bytes = read(province.caller.get(&[bench_url(leader)], "/bench/state-bytes").await?)?;
    let disk = bytes_below(&leader.data_dir);
    let disk = disk.map_err(|error| Failure::check(format!("{}: {error}", leader.data_dir.display())))?;
    Ok(Day { purchases, state_bytes, resident_bytes, disk_bytes: disk.total })
}

impl Days {
    /// Describes the growth during the last fifth of the days.
    fn growth(&self) -> String {
        let count = self.0.len().div_ceil(5);
        let [first, .., last] = self.0[self.0.len().saturating_sub(count + 1)..] else { return String::new() };
        let purchases = (last.purchases - first.purchases).max(1);
        let state = last.state_bytes.saturating_sub(first.state_bytes) / purchases;
        let disk = last.disk_bytes.saturating_sub(first.disk_bytes) / purchases;
        format!("In the last {count} days, each purchase added {state} bytes to the state and {disk} to the disk.")
    }

    /// Returns the plots of the report.
    pub(super) fn sections(&self) -> [Section; 2] {
        let plot = |title: &str, lead: String, of: fn(&Day) -> u64| {
            let values: Vec<u64> = self.0.iter().map(of).collect();
            Section {
                plot: curve(title, &values, |bytes| format!("{} KiB", figure(bytes >> 10))),
                ..Section::new(title, lead)
            }
        };
        let lead = "The leader's process, including the caches of the journal and memory that the allocator keeps.";
        [
            plot("Size of the state by day", self.growth(), |day| day.state_bytes),
            plot("Resident memory by day", lead.to_owned(), |day| day.resident_bytes),
        ]
    }
}
