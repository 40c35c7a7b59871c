//! `mpss bench`: durable purchases per second of one province with three replica processes, next to the disk's durable
//! write rate in the same run.
//!
//! ```text
//!  this process ── load ──▶ HTTP API ──┐
//!                           proposer ──┴─▶ node 1 ◀─▶ node 2 ◀─▶ node 3      simulators: SPs, SMSC
//! ```
//!
//! Every request that is not acknowledged at once is counted and reported. Afterwards every acknowledged order is read,
//! and the ledger must match the acknowledged purchases to the fen.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use mpss_domain::Msisdn;
use mpss_routing::{national_plan, subscribers_of};

use crate::command_line::{BenchArguments, BenchTarget, Failure, Printer};
use crate::launcher::DataDir;

mod count;
mod disk;
mod http1;
mod http_load;
mod latency;
mod long_run;
mod many_accounts;
mod midnight;
mod postgres;
mod processes;
pub(crate) mod proposer;
mod reconcile;
mod report;
mod scale;
mod scrub;
mod shop;
mod tls_cost;
mod usage;

use http_load::HttpLoad;
use http1::RequestStyle;
use latency::figure;
use processes::{Province, bench_url};
use proposer::{Load, Purchases, RunResult};
use report::{DrainResult, Measurement, Report};
use shop::{PRICE, Shop};
use usage::Usage;

/// Opening balance of each account, in fen; enough for all purchases of the benchmark.
const BALANCE: i64 = 500_000;
/// Duration of the disk measurement.
const DISK_TIME: Duration = Duration::from_secs(3);
/// Number of purchases per batch request, and number of batch requests in flight.
const BATCHES: (usize, u32) = (256, 4);
/// An open loop has this many times the connections of a closed loop, so that it rarely waits for one.
const OPEN_LOOP_CONNECTIONS: u32 = 4;
/// Timeout for the outbox to drain between two measurements.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);

/// Runs `mpss bench`.
pub(crate) fn run(arguments: &BenchArguments, printer: &mut Printer) -> Result<(), Failure> {
    let mut dir = DataDir::open(arguments.data_dir.as_deref(), "bench")?;
    // One thread, to leave as much CPU as possible to the nodes.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("no runtime: {error}")))?;
    let ended = runtime.block_on(bench(arguments, dir.path(), printer));
    ended.map_err(|failure| dir.keep_on_failure(failure))
}

async fn bench(arguments: &BenchArguments, dir: &std::path::Path, printer: &mut Printer) -> Result<(), Failure> {
    if arguments.count {
        return count::run(arguments, dir, printer).await;
    }
    printer.heading("This machine");
    let writes = disk::measure(dir, DISK_TIME)?;
    let mut report = Report::new(writes);
    report.print_disk(printer);

    printer.heading("Starting three replicas of Guangdong as three processes");
    let province = Province::start(&dir.join("province")).await?;
    let bench = Bench { arguments, province: &province, roaming_buyers: None };
    let loaded = bench.load(printer).await?;
    let hot = shop::open(&province, 1).await?;
    let many = shop::open(&province, arguments.sps).await?;

    let mut proof = reconcile::AcknowledgedPurchases::default();
    bench.wait_until_idle().await?;
    printer.heading(format!("HTTP API: {} connections, one purchase per request", arguments.connections));
    let mut key = 1;
    for (name, shop) in [("many SPs", &many), ("one hot SP", &hot), ("many SPs, again", &many)] {
        let measured =
            bench.measure_http(name, (RequestStyle::Single, None), shop, &loaded, &mut key, &mut proof).await?;
        report.add(measured, printer);
    }
    report.compare_hot(printer);

    printer.heading("HTTP API, other request forms");
    let (open, short, batches) = ("open loop at half", "minimal responses", format!("batches of {}", BATCHES.0));
    let variants = [
        (open, RequestStyle::Single, Some(report.half_of_peak())),
        (short, RequestStyle::Minimal, None),
        (&batches, RequestStyle::Batch(BATCHES.0), None),
    ];
    for (name, style, rate) in variants {
        report.add(bench.measure_http(name, (style, rate), &many, &loaded, &mut key, &mut proof).await?, printer);
    }

    printer.heading(format!("Proposer: {} commands in flight inside the leader", arguments.in_flight));
    let measured = bench.measure_proposer(&many, loaded.len() as u64, 1, &mut proof).await?;
    report.add(measured, printer);

    printer.heading("Reconciliation");
    let reconciled = proof.check(&province, arguments.connections, &[&hot, &many], PRICE, printer).await;
    report.reconciliation_failed(reconciled.as_ref().err().map(|failure| failure.message.clone()));
    drop(province);
    if !arguments.no_postgres {
        printer.heading("PostgreSQL with two standbys, one function call per purchase");
        match postgres::measure(arguments, &dir.join("postgres")) {
            Ok(postgres) => report.compare_postgres(postgres, printer),
            Err(reason) => printer.line(format!("  not measured: {reason}")),
        }
    }
    printer.heading("Summary");
    report.print_table(printer);
    if arguments.tls_rounds > 0 {
        report.tls_rate_percent = Some(tls_cost::measure(arguments, dir, printer).await?);
    }
    if arguments.midnight {
        report.midnight = Some(midnight::measure(arguments, &dir.join("midnight"), printer).await?);
    }
    if arguments.scale_accounts > 0 {
        let scale = scale::measure(arguments, &dir.join("scale"), printer).await?;
        report.scale(scale);
    }
    if arguments.purchases > 0 {
        report.long_run = Some(long_run::measure(arguments, &dir.join("long-run"), printer).await?);
    }
    if arguments.scrub_orders > 0 {
        report.scrub = Some(Box::pin(scrub::measure(arguments, &dir.join("scrub"), printer)).await?);
    }
    if let Some(path) = &arguments.json {
        report::write(&report, path)?;
    }
    reconciled
}

/// Context of all measurements.
struct Bench<'a> {
    arguments: &'a BenchArguments,
    province: &'a Province,
    roaming_buyers: Option<http_load::RoamingBuyers<'a>>,
}

impl Bench<'_> {
    /// Opens and funds the buyers' accounts, and returns their numbers.
    async fn load(&self, printer: &mut Printer) -> Result<Vec<Msisdn>, Failure> {
        self.load_only(self.arguments.accounts.into(), printer).await
    }

    async fn load_only(&self, accounts: u64, printer: &mut Printer) -> Result<Vec<Msisdn>, Failure> {
        let load = Load { accounts, balance: BALANCE, in_flight: 512 };
        let done: RunResult = self.query_leader("/bench/load", &load).await?;
        if done.acknowledged != accounts {
            return Err(Failure::start(format!(
                "{} of {accounts} accounts were opened: {:?}",
                done.acknowledged, done.errors
            )));
        }
        let rate = latency::per_second(done.counted, done.counted_ms);
        printer.line(format!("  {} accounts opened and funded, {} per second", figure(accounts), figure(rate)));
        Ok(self.buyers(accounts))
    }

    /// Returns the numbers of the first `accounts` accounts.
    fn buyers(&self, accounts: u64) -> Vec<Msisdn> {
        let province = self.province.nodes[0].province_id();
        let plan = national_plan();
        let numbers = subscribers_of(&plan, province);
        (0..accounts).filter_map(|position| numbers.at(position)).collect()
    }

    /// Measures purchases over HTTP in this form; in an open loop if there is a rate.
    async fn measure_http(
        &self,
        name: &str,
        (style, rate): (RequestStyle, Option<u64>),
        shop: &Shop,
        buyers: &[Msisdn],
        key: &mut u64,
        proof: &mut reconcile::AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        let urls = self.urls().await?;
        let connections = match (style, rate) {
            (RequestStyle::Batch(_), _) => BATCHES.1,
            (_, Some(_)) => self.arguments.connections * OPEN_LOOP_CONNECTIONS,
            (_, None) => self.arguments.connections,
        };
        let request = HttpLoad {
            roaming_buyers: self.roaming_buyers,
            request_style: style,
            rate,
            warm_up: Duration::from_secs(self.arguments.warm_up_seconds),
            run: Duration::from_secs(self.arguments.seconds),
            first_key: *key,
            ..HttpLoad::new(&urls, connections, buyers, &shop.products)
        };
        let before = Usage::now(self.province);
        let bought = http_load::buy(&request).await;
        let measured = self.run_to_completion(format!("HTTP API, {name}"), bought.done.clone(), before).await;
        *key = bought.next_key;
        proof.bought(&bought.done, bought.orders);
        measured
    }

    async fn measure_proposer(
        &self,
        shop: &Shop,
        accounts: u64,
        run: u64,
        proof: &mut reconcile::AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        let request = Purchases {
            products: shop.ids(),
            accounts,
            in_flight: self.arguments.in_flight as usize,
            warm_up_ms: self.arguments.warm_up_seconds * 1_000,
            run_ms: self.arguments.seconds * 1_000,
            count: 0,
            is_paced: false,
            run,
        };
        let before = Usage::now(self.province);
        let done: RunResult = self.query_leader("/bench/purchases", &request).await?;
        proof.bought(&done, Vec::new());
        self.run_to_completion("proposer".to_owned(), done, before).await
    }

    /// Ends a measurement once all effects of its purchases are complete.
    async fn run_to_completion(&self, name: String, done: RunResult, before: Usage) -> Result<Measurement, Failure> {
        let outbox_waiting = self.wait_until_idle().await?;
        let all_ms = proposer::millis(before.elapsed());
        let usage = before.until_now(self.province);
        let leader = self.province.leader().await?.name();
        Ok(Measurement::new(name, done, usage, &DrainResult { leader, outbox_waiting, all_ms }))
    }

    async fn urls(&self) -> Result<Vec<SocketAddr>, Failure> {
        let mut listeners = self.province.urls().await?;
        if self.arguments.target == BenchTarget::Leader {
            listeners.truncate(1);
        }
        Ok(listeners)
    }

    /// Waits until the outbox is empty and all CDR files are rendered. Returns the number of effects that were pending.
    async fn wait_until_idle(&self) -> Result<u64, Failure> {
        let waiting = rows(self.province).await?.effects;
        self.until("the province does not become idle", |left| left.effects + left.cdr_files == 0).await?;
        Ok(waiting)
    }

    /// Waits until the leader's row counts satisfy `wanted`.
    async fn until(&self, otherwise: &str, wanted: impl Fn(&proposer::Rows) -> bool) -> Result<(), Failure> {
        let started = Instant::now();
        loop {
            match rows(self.province).await? {
                rows if wanted(&rows) => return Ok(()),
                rows if started.elapsed() > IDLE_TIMEOUT => {
                    return Err(Failure::check(format!("{otherwise}: {rows:?}")));
                }
                _ => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }

    async fn query_leader<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        request: &impl serde::Serialize,
    ) -> Result<T, Failure> {
        query_leader(self.province, path, request).await
    }
}

/// Returns the row counts of the leader's state.
async fn rows(province: &Province) -> Result<proposer::Rows, Failure> {
    let leader = province.leader().await?;
    let response = province.caller.get(&[bench_url(leader)], "/bench/state").await?;
    read(response)
}

/// Waits until the leader of a new group has set the eviction policy, so that it does not change during a measurement.
async fn wait_for_eviction_policy(province: &Province) -> Result<(), Failure> {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !rows(province).await?.has_cold_policy {
        if Instant::now() > deadline {
            return Err(Failure::start("the province has not set its eviction policy"));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

async fn query_leader<T: serde::de::DeserializeOwned>(
    province: &Province,
    path: &str,
    request: &impl serde::Serialize,
) -> Result<T, Failure> {
    let leader = province.leader().await?;
    let body = serde_json::to_value(request).map_err(|error| Failure::check(error.to_string()))?;
    read(province.caller.post(&[bench_url(leader)], path, &body).await?)
}

fn read<T: serde::de::DeserializeOwned>(response: mpss_api_types::Response) -> Result<T, Failure> {
    let reported = response.to_string();
    serde_json::from_value(response.body).map_err(|error| Failure::check(format!("{error}: {reported}")))
}
