//! The steps that all measurements share: opening accounts, running a workload, and waiting for its effects.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_domain::Msisdn;
use mpss_routing::{national_plan, subscribers_of};
use serde::Serialize;

use super::http_load::{self, Buyers, HttpLoad, HttpLoadResult, Pace, Pool};
use super::latency::{Second, figure, per_second};
use super::processes::{Province, bench_url};
use super::proposer::{Load, Purchases, Rows, RunResult, millis};
use super::reconcile::AcknowledgedPurchases;
use super::shop::Shop;
use super::spikes::Spike;
use super::usage::{Usage, UsageDelta};
use super::watch::Watch;
use crate::command_line::{BenchArguments, Failure, Printer};

/// Opening balance of each account, in fen; enough for all purchases of the benchmark.
const BALANCE: i64 = 500_000;
/// Time after the last response at which the SMSC stops delaying, so that a backlog does not hold up the benchmark.
pub(super) const DRAIN_LIMIT: Duration = Duration::from_secs(5);
/// Timeout for a province to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The counter of the quorum rounds for linearizable reads.
const READ_INDEX_ROUNDS: &str = "mpss_read_index_rounds_total";

/// One measurement. Its CPU times run until all SMS, receipts, webhooks and closed CDR files are complete.
#[derive(Debug, Serialize)]
pub(super) struct Measurement {
    pub(super) name: String,
    pub(super) purchases_per_second: u64,
    /// Rate of all purchases, including the warm-up, over the time until their effects were complete.
    pub(super) sustained_per_second: u64,
    pub(super) leader: String,
    /// Number of connections to each node.
    pub(super) connections: BTreeMap<String, usize>,
    pub(super) processes: Vec<UsageDelta>,
    pub(super) busiest: String,
    /// CPU time per purchase of the busiest node, and of all nodes together, in ns.
    pub(super) busiest_ns: u64,
    pub(super) sum_ns: u64,
    /// Purchases per second at which the busiest node would use all of two, and of four, dedicated cores.
    pub(super) on_two_cores: u64,
    pub(super) on_four_cores: u64,
    /// Number of ReadIndex rounds of all nodes; `None` if they have no such counter.
    pub(super) read_index_rounds: Option<u64>,
    pub(super) drain: Drain,
    #[serde(flatten)]
    pub(super) done: RunResult,
    /// The start of the first of `seconds`, in ms since 1970.
    pub(super) counted_from_ms: i64,
    pub(super) seconds: Vec<Second>,
    /// The seconds with unusually high latency; `None` unless the pace is [`Pace::Open`].
    pub(super) spikes: Option<Vec<Spike>>,
}

/// The outbox after the last response of a measurement.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Drain {
    /// Number of effects (SMS, webhooks) pending at the last response.
    pub(super) waiting: u64,
    /// Time until none was pending, in ms; `None` if that exceeds [`DRAIN_LIMIT`].
    pub(super) empty_after_ms: Option<u64>,
    /// Number of effects pending at [`DRAIN_LIMIT`].
    pub(super) backlog: u64,
}

/// The readings at the start of a measurement.
pub(super) struct Start {
    read_index_rounds: Option<u64>,
    connections: BTreeMap<String, usize>,
    counted_from_ms: i64,
    usage: Usage,
}

/// Context of all measurements.
#[derive(Clone, Copy)]
pub(super) struct Bench<'a> {
    pub(super) arguments: &'a BenchArguments,
    pub(super) province: &'a Province,
}

impl Bench<'_> {
    /// Opens and funds the buyers' accounts, and connects the SMSC.
    pub(super) async fn load(&self, accounts: u64, printer: &mut Printer) -> Result<Buyers, Failure> {
        let buyers = self.open_accounts(accounts, self.arguments.roaming_percent, printer).await?;
        self.province.connect_smpp(&[], &[]).await?;
        self.province.set_smsc_delay(self.arguments.smsc_delay_ms);
        Ok(buyers)
    }

    /// Opens and funds this many accounts and, if there is a home province, a share of that number there.
    pub(super) async fn open_accounts(
        &self,
        accounts: u64,
        roaming_percent: u64,
        printer: &mut Printer,
    ) -> Result<Buyers, Failure> {
        let mut buyers = Buyers { local: open_accounts(self.province, accounts, printer).await?, ..Buyers::default() };
        if let Some(home) = &self.province.home {
            buyers.visitors = open_accounts(home, (accounts * roaming_percent).div_ceil(100), printer).await?;
            buyers.roaming_percent = roaming_percent;
        }
        self.wait_until_idle().await?;
        Ok(buyers)
    }

    /// Opens connections to the nodes of `--target`.
    pub(super) async fn connect(&self, connections: u32) -> Result<Pool, Failure> {
        Pool::open(self.province.spread(self.arguments.target, connections).await?).await
    }

    /// Returns a closed loop of single purchases with the durations of the arguments.
    pub(super) fn workload<'a>(&self, buyers: &'a Buyers, shop: &'a Shop) -> HttpLoad<'a> {
        HttpLoad {
            buyers,
            products: &shop.products,
            roaming_products: &shop.roaming_products,
            batch: None,
            pace: Pace::Closed,
            warm_up: Duration::from_secs(self.arguments.warm_up_seconds),
            run: Duration::from_secs(self.arguments.seconds),
            purchases_max: u64::MAX,
            first_key: self.province.first_key(),
            each: &|_, _| {},
        }
    }

    /// Measures a workload over this many new connections.
    pub(super) async fn measure_http(
        &self,
        name: &str,
        connections: u32,
        load: &HttpLoad<'_>,
        proof: &mut AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        let mut pool = self.connect(connections).await?;
        let start = self.start(Some(&pool)).await?;
        let measure = Box::pin(async {
            let bought = http_load::buy(&mut pool, load).await;
            self.finish(name, start, bought, proof).await
        });
        let (measured, watch) = tokio::try_join!(measure, Watch::during(self.province, load))?;
        Ok(Measurement { spikes: watch.map(|watch| watch.spikes(&measured.seconds)), ..measured })
    }

    pub(super) async fn measure_proposer(
        &self,
        shop: &Shop,
        accounts: u64,
        run: u64,
        proof: &mut AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        let request = Purchases {
            products: shop.ids(),
            accounts,
            in_flight: self.arguments.in_flight as usize,
            warm_up_ms: self.arguments.warm_up_seconds * 1_000,
            run_ms: self.arguments.seconds * 1_000,
            count: 0,
            is_paced: true,
            run,
        };
        let start = self.start(None).await?;
        let done = self.query_leader("/bench/purchases", &request).await?;
        self.finish("proposer", start, HttpLoadResult { done, orders: Vec::new(), seconds: Vec::new() }, proof).await
    }

    /// Starts a measurement.
    pub(super) async fn start(&self, pool: Option<&Pool>) -> Result<Start, Failure> {
        let nodes = self.province.nodes.iter();
        Ok(Start {
            read_index_rounds: self.read_index_rounds().await?,
            connections: nodes.filter_map(|node| Some((node.name().to_owned(), pool?.count(node.public)))).collect(),
            counted_from_ms: jiff::Timestamp::now().as_millisecond()
                + self.arguments.warm_up_seconds.cast_signed() * 1_000,
            usage: Usage::now(self.province),
        })
    }

    /// Ends a measurement once all effects of its purchases are complete.
    pub(super) async fn finish(
        &self,
        name: &str,
        start: Start,
        HttpLoadResult { done, orders, seconds }: HttpLoadResult,
        proof: &mut AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        proof.bought(&done, orders);
        if done.acknowledged == 0 {
            return Err(Failure::check(format!("{name}: no purchase was accepted: {:?}", done.errors)));
        }
        let drain = self.drain().await?;
        let all_ms = millis(start.usage.elapsed());
        let processes = start.usage.until_now(self.province, done.acknowledged);
        let nodes = processes.iter().filter(|used| used.is_node());
        let busiest = nodes.clone().max_by_key(|used| used.cpu_ms).expect("a node runs");
        let rounds = self.read_index_rounds().await?;
        Ok(Measurement {
            name: name.to_owned(),
            purchases_per_second: per_second(done.counted, done.counted_ms),
            sustained_per_second: per_second(done.acknowledged, all_ms),
            leader: self.province.leader().await?.name().to_owned(),
            connections: start.connections,
            busiest: busiest.process.clone(),
            busiest_ns: busiest.purchase_ns,
            sum_ns: nodes.map(|used| used.purchase_ns).sum(),
            on_two_cores: 2_000_000_000 / busiest.purchase_ns.max(1),
            on_four_cores: 4_000_000_000 / busiest.purchase_ns.max(1),
            processes,
            read_index_rounds: rounds.map(|rounds| rounds.saturating_sub(start.read_index_rounds.unwrap_or(0))),
            drain,
            done,
            counted_from_ms: start.counted_from_ms,
            seconds,
            spikes: None,
        })
    }

    /// Returns the number of ReadIndex rounds of all running nodes so far.
    pub(super) async fn read_index_rounds(&self) -> Result<Option<u64>, Failure> {
        let mut sum = None::<u64>;
        for node in self.province.cluster.nodes().iter().filter(|node| node.is_running()) {
            let (status, text) = self.province.monitor(node, "/metrics").await?;
            if status != 200 {
                return Err(Failure::check(format!("{} returns no metrics: {status} {text}", node.name())));
            }
            let series = text.lines().filter(|line| line.starts_with(READ_INDEX_ROUNDS));
            let counts = series.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok());
            sum = counts.chain(sum).reduce(u64::saturating_add);
        }
        Ok(sum)
    }

    /// Waits until the provinces are idle, and reports how long their outboxes took.
    async fn drain(&self) -> Result<Drain, Failure> {
        let (started, waiting) = (Instant::now(), self.pending().await?.0);
        let mut backlog = waiting;
        while backlog > 0 && started.elapsed() < DRAIN_LIMIT {
            tokio::time::sleep(POLL_INTERVAL).await;
            backlog = self.pending().await?.0;
        }
        let empty_after_ms = (backlog == 0).then(|| millis(started.elapsed()));
        self.province.set_smsc_delay(0);
        self.wait_until_idle().await?;
        self.province.set_smsc_delay(self.arguments.smsc_delay_ms);
        Ok(Drain { waiting, empty_after_ms, backlog })
    }

    /// Returns the number of pending effects, and that of unrendered CDR files and unrecorded receipts.
    pub(super) async fn pending(&self) -> Result<(u64, u64), Failure> {
        let (mut effects, mut others) = (0, 0);
        for province in self.province.with_home() {
            let rows = rows(province).await?;
            (effects, others) = (effects + rows.effects, others + rows.cdr_files);
        }
        Ok((effects, others + self.province.cluster.sms().pending_receipts()))
    }

    /// Waits until the outboxes are empty, all receipts are recorded and all closed CDR files are rendered.
    pub(super) async fn wait_until_idle(&self) -> Result<(), Failure> {
        wait("the province does not become idle", async || {
            Ok(Some(self.pending().await?).filter(|left| *left != (0, 0)))
        })
        .await
    }

    /// Waits until the leader's row counts satisfy `wanted`.
    pub(super) async fn until(&self, otherwise: &str, wanted: impl Fn(&Rows) -> bool) -> Result<(), Failure> {
        wait(otherwise, async || Ok(Some(rows(self.province).await?).filter(|rows| !wanted(rows)))).await
    }

    pub(super) async fn query_leader<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        request: &impl Serialize,
    ) -> Result<T, Failure> {
        query_leader(self.province, path, request).await
    }
}

/// Polls `left` until it returns `None`.
pub(super) async fn wait<T: std::fmt::Debug>(
    otherwise: &str,
    left: impl AsyncFn() -> Result<Option<T>, Failure>,
) -> Result<(), Failure> {
    let started = Instant::now();
    while let Some(left) = left().await? {
        if started.elapsed() > IDLE_TIMEOUT {
            return Err(Failure::check(format!("{otherwise}: {left:?}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn open_accounts(province: &Province, accounts: u64, printer: &mut Printer) -> Result<Vec<Msisdn>, Failure> {
    let load = Load { accounts, balance: BALANCE, in_flight: 1_024 };
    let done: RunResult = query_leader(province, "/bench/load", &load).await?;
    if done.acknowledged != accounts {
        let opened = done.acknowledged;
        return Err(Failure::start(format!("{opened} of {accounts} accounts were opened: {:?}", done.errors)));
    }
    let (id, rate) = (province.id, figure(per_second(done.counted, done.counted_ms)));
    printer.line(format!("  {} accounts of province {id} opened and funded, {rate} per second", figure(accounts)));
    Ok(numbers(province, accounts))
}

/// Returns the numbers of the first `accounts` accounts.
pub(super) fn numbers(province: &Province, accounts: u64) -> Vec<Msisdn> {
    let numbers = subscribers_of(&national_plan(), province.id);
    (0..accounts).filter_map(|position| numbers.at(position)).collect()
}

/// Returns the row counts of the leader's state.
pub(super) async fn rows(province: &Province) -> Result<Rows, Failure> {
    let leader = province.leader().await?;
    read(province.caller.get(&[bench_url(leader)], "/bench/state").await?)
}

/// Waits until the leader of a new group has set the eviction policy, so that it does not change during a measurement.
pub(super) async fn wait_for_eviction_policy(province: &Province) -> Result<(), Failure> {
    let otherwise = "the province has not set its eviction policy";
    wait(otherwise, async || Ok(Some(rows(province).await?).filter(|rows| !rows.has_cold_policy))).await
}

pub(super) async fn query_leader<T: serde::de::DeserializeOwned>(
    province: &Province,
    path: &str,
    request: &impl Serialize,
) -> Result<T, Failure> {
    let leader = province.leader().await?;
    let body = serde_json::to_value(request).map_err(|error| Failure::check(error.to_string()))?;
    read(province.caller.post(&[bench_url(leader)], path, &body).await?)
}

pub(super) fn read<T: serde::de::DeserializeOwned>(response: mpss_client::Response) -> Result<T, Failure> {
    let reported = response.to_string();
    serde_json::from_value(response.body).map_err(|error| Failure::check(format!("{error}: {reported}")))
}
