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
mod door;
mod http1;
mod latency;
mod long_run;
mod many_accounts;
mod midnight;
mod postgres;
mod processes;
mod proof;
pub(crate) mod proposer;
mod report;
mod scale;
mod shop;
mod tls_cost;
mod usage;

use door::Errand;
use http1::Manner;
use latency::figure;
use processes::{Province, bench_url};
use proposer::{Done, Load, Purchases};
use report::{Aftermath, Measured, Report};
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
const REST_MAX: Duration = Duration::from_secs(300);

/// Runs `mpss bench`.
pub(crate) fn run(arguments: &BenchArguments, printer: &mut Printer) -> Result<(), Failure> {
    let mut folder = DataDir::open(arguments.data_dir.as_deref(), "bench")?;
    // One thread, to leave as much CPU as possible to the nodes.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("no runtime: {error}")))?;
    let ended = runtime.block_on(bench(arguments, folder.path(), printer));
    ended.map_err(|failure| folder.keep_for(failure))
}

async fn bench(arguments: &BenchArguments, folder: &std::path::Path, printer: &mut Printer) -> Result<(), Failure> {
    if arguments.count {
        return count::run(arguments, folder, printer).await;
    }
    printer.heading("This machine");
    let writes = disk::measure(folder, DISK_TIME)?;
    let mut report = Report::new(writes);
    report.print_disk(printer);

    printer.heading("Starting three replicas of Guangdong as three processes");
    let province = Province::start(&folder.join("province")).await?;
    let bench = Bench { arguments, province: &province, visitors: None };
    let loaded = bench.load(printer).await?;
    let hot = shop::open(&province, 1).await?;
    let many = shop::open(&province, arguments.sps).await?;

    let mut proof = proof::Acknowledged::default();
    bench.rest().await?;
    printer.heading(format!("HTTP API: {} connections, one purchase per request", arguments.connections));
    let mut key = 1;
    for (name, shop) in [("many SPs", &many), ("one hot SP", &hot), ("many SPs, again", &many)] {
        let measured = bench.at_the_door(name, (Manner::Single, None), shop, &loaded, &mut key, &mut proof).await?;
        report.add(measured, printer);
    }
    report.compare_hot(printer);

    printer.heading("HTTP API, other request forms");
    let (open, short, batches) = ("open loop at half", "minimal responses", format!("batches of {}", BATCHES.0));
    let ways = [
        (open, Manner::Single, Some(report.half_of_peak())),
        (short, Manner::Minimal, None),
        (&batches, Manner::Batch(BATCHES.0), None),
    ];
    for (name, manner, rate) in ways {
        report.add(bench.at_the_door(name, (manner, rate), &many, &loaded, &mut key, &mut proof).await?, printer);
    }

    printer.heading(format!("Proposer: {} commands in flight inside the leader", arguments.in_flight));
    let measured = bench.at_the_proposer(&many, loaded.len() as u64, 1, &mut proof).await?;
    report.add(measured, printer);

    printer.heading("Reconciliation");
    let proved = proof.check(&province, arguments.connections, &[&hot, &many], PRICE, printer).await;
    report.proof_failed(proved.as_ref().err().map(|failure| failure.what.clone()));
    drop(province);
    if !arguments.no_postgres {
        printer.heading("PostgreSQL with two standbys, one function call per purchase");
        match postgres::measure(arguments, &folder.join("postgres")) {
            Ok(postgres) => report.compare_postgres(postgres, printer),
            Err(why) => printer.line(format!("  not measured: {why}")),
        }
    }
    printer.heading("Summary");
    report.print_table(printer);
    if arguments.tls_rounds > 0 {
        report.tls_rate_percent = Some(tls_cost::measure(arguments, folder, printer).await?);
    }
    if arguments.midnight {
        report.midnight = Some(midnight::measure(arguments, &folder.join("midnight"), printer).await?);
    }
    if arguments.scale_accounts > 0 {
        let scale = scale::measure(arguments, &folder.join("scale"), printer).await?;
        report.scale(scale);
    }
    if arguments.purchases > 0 {
        report.long_run = Some(long_run::measure(arguments, &folder.join("long-run"), printer).await?);
    }
    if let Some(path) = &arguments.json {
        report::write(&report, path)?;
    }
    proved
}

/// Context of all measurements.
struct Bench<'a> {
    arguments: &'a BenchArguments,
    province: &'a Province,
    visitors: Option<door::Visitors<'a>>,
}

impl Bench<'_> {
    /// Opens and funds the buyers' accounts, and returns their numbers.
    async fn load(&self, printer: &mut Printer) -> Result<Vec<Msisdn>, Failure> {
        self.load_only(self.arguments.accounts.into(), printer).await
    }

    async fn load_only(&self, accounts: u64, printer: &mut Printer) -> Result<Vec<Msisdn>, Failure> {
        let load = Load { accounts, balance: BALANCE, in_flight: 512 };
        let done: Done = self.ask_leader("/bench/load", &load).await?;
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
    async fn at_the_door(
        &self,
        name: &str,
        (manner, rate): (Manner, Option<u64>),
        shop: &Shop,
        buyers: &[Msisdn],
        key: &mut u64,
        proof: &mut proof::Acknowledged,
    ) -> Result<Measured, Failure> {
        let doors = self.doors().await?;
        let connections = match (manner, rate) {
            (Manner::Batch(_), _) => BATCHES.1,
            (_, Some(_)) => self.arguments.connections * OPEN_LOOP_CONNECTIONS,
            (_, None) => self.arguments.connections,
        };
        let errand = Errand {
            visitors: self.visitors,
            manner,
            rate,
            warm_up: Duration::from_secs(self.arguments.warm_up_seconds),
            run: Duration::from_secs(self.arguments.seconds),
            first_key: *key,
            ..Errand::new(&doors, connections, buyers, &shop.products)
        };
        let before = Usage::now(self.province);
        let bought = door::buy(&errand).await;
        let measured = self.to_its_end(format!("HTTP API, {name}"), bought.done.clone(), before).await;
        *key = bought.next_key;
        proof.bought(&bought.done, bought.orders);
        measured
    }

    async fn at_the_proposer(
        &self,
        shop: &Shop,
        accounts: u64,
        run: u64,
        proof: &mut proof::Acknowledged,
    ) -> Result<Measured, Failure> {
        let ask = Purchases {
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
        let done: Done = self.ask_leader("/bench/purchases", &ask).await?;
        proof.bought(&done, Vec::new());
        self.to_its_end("proposer".to_owned(), done, before).await
    }

    /// Ends a measurement once all effects of its purchases are complete.
    async fn to_its_end(&self, name: String, done: Done, before: Usage) -> Result<Measured, Failure> {
        let outbox_waiting = self.rest().await?;
        let all_ms = proposer::millis(before.elapsed());
        let usage = before.until_now(self.province);
        let leader = self.province.leader().await?.name();
        Ok(Measured::new(name, done, usage, &Aftermath { leader, outbox_waiting, all_ms }))
    }

    async fn doors(&self) -> Result<Vec<SocketAddr>, Failure> {
        let mut doors = self.province.doors().await?;
        if self.arguments.target == BenchTarget::Leader {
            doors.truncate(1);
        }
        Ok(doors)
    }

    /// Waits until the outbox is empty and all CDR files are rendered. Returns the number of effects that were pending.
    async fn rest(&self) -> Result<u64, Failure> {
        let waiting = rows(self.province).await?.effects;
        self.until("the province does not become idle", |left| left.effects + left.cdr_files == 0).await?;
        Ok(waiting)
    }

    /// Waits until the leader's row counts satisfy `wanted`.
    async fn until(&self, otherwise: &str, wanted: impl Fn(&proposer::Rows) -> bool) -> Result<(), Failure> {
        let begun = Instant::now();
        loop {
            match rows(self.province).await? {
                rows if wanted(&rows) => return Ok(()),
                rows if begun.elapsed() > REST_MAX => return Err(Failure::check(format!("{otherwise}: {rows:?}"))),
                _ => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }

    async fn ask_leader<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        ask: &impl serde::Serialize,
    ) -> Result<T, Failure> {
        ask_leader(self.province, path, ask).await
    }
}

/// Returns the row counts of the leader's state.
async fn rows(province: &Province) -> Result<proposer::Rows, Failure> {
    let leader = province.leader().await?;
    let answer = province.caller.get(&[bench_url(leader)], "/bench/state").await?;
    read(answer)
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

async fn ask_leader<T: serde::de::DeserializeOwned>(
    province: &Province,
    path: &str,
    ask: &impl serde::Serialize,
) -> Result<T, Failure> {
    let leader = province.leader().await?;
    let body = serde_json::to_value(ask).map_err(|error| Failure::check(error.to_string()))?;
    read(province.caller.post(&[bench_url(leader)], path, &body).await?)
}

fn read<T: serde::de::DeserializeOwned>(answer: mpss_api_types::Response) -> Result<T, Failure> {
    let told = answer.to_string();
    serde_json::from_value(answer.body).map_err(|error| Failure::check(format!("{error}: {told}")))
}
