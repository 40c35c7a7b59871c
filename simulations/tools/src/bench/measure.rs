//! The steps that all measurements share: opening accounts, running a workload, and waiting for its effects.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_client::compliance::policy::{self, PolicyFileRequest};
use mpss_domain::Msisdn;
use mpss_partners::upp_accounts::VirtualAccount;
use mpss_routing::{national_plan, subscribers_of};
use serde::Serialize;

use super::http_load::{self, HttpLoad, HttpLoadResult, Pace, Pool};
use super::http1::Endpoint;
use super::latency::{Second, figure, per_second};
use super::mix::{Buyers, Mix, Requests};
use super::processes::{Province, bench_url};
use super::proposer::{Load, Loaded, Rows, RunResult, millis};
use super::reconcile::AcknowledgedPurchases;
use super::shop::{self, Shop};
use super::spikes::Spike;
use super::subscribers::{has_card, has_upp_wallet};
use super::usage::{Usage, UsageDelta};
use super::watch::Watch;
use crate::command_line::{BenchArguments, Failure, Printer};

/// Opening balance of each account, in fen; enough for all purchases of the benchmark.
const BALANCE: i64 = 500_000;
/// The rules of the mix.
const POLICY: &str = include_str!("../../../../config/policies/payment-institution.toml");
/// The quotas that one bank and one SP would exceed with a whole province's traffic.
const QUOTAS: &str = "[quotas]\nbank_bindings_daily = 100_000_000\nsp_requests_daily = 100_000_000\n";
/// Number of the province's subscribers for each visitor, and of the buyers' connections for each of the SP's.
const SUBSCRIBERS_PER_VISITOR: u64 = 10;
const CONNECTIONS_PER_REFUNDER: usize = 16;
/// Time after the last response at which the SMSC stops delaying, so that a backlog does not hold up the benchmark.
pub(super) const DRAIN_LIMIT: Duration = Duration::from_secs(5);
/// Timeout for a province to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The counter of the quorum rounds for linearizable reads.
const READ_INDEX_ROUNDS: &str = "mpss_read_index_rounds_total";

/// One measurement. Its CPU times run until all SMS, receipts, webhooks, closed CDR files and evictions are complete.
/// They are divided by the purchases alone, which thus bear the cost of top-ups, refunds and wrong passwords.
#[derive(Debug, Serialize)]
pub(super) struct Measurement {
    pub(super) name: String,
    pub(super) purchases_per_second: u64,
    /// Rate of all purchases, including the warm-up, over the time until their effects were complete.
    pub(super) sustained_per_second: u64,
    pub(super) leader: String,
    /// Number of connections to each node.
    pub(super) connections: BTreeMap<String, usize>,
    /// The load generator, and the nodes of the groups that take part.
    pub(super) processes: Vec<UsageDelta>,
    pub(super) busiest: String,
    /// CPU time per purchase of the busiest node, and of all nodes together, in ns.
    pub(super) busiest_ns: u64,
    pub(super) sum_ns: u64,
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
    mix: Mix,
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
    /// Opens the shop and the buyers' accounts, and connects the SMSC. With rails, also applies the policy.
    pub(super) async fn open_market(&self, printer: &mut Printer) -> Result<(Buyers, Shop), Failure> {
        let province = self.province;
        let accounts = u64::from(self.arguments.accounts);
        for group in province.groups() {
            wait_for_eviction_policy(group).await?;
        }
        // The policy admits an SP only by an application, so the shop comes first.
        let shop = shop::open(province, self.arguments.sps).await?;
        for group in province.groups().filter(|_| province.has_rails()) {
            let file = PolicyFileRequest { file: [POLICY, QUOTAS].concat(), active_from: None };
            group.send(policy::apply_policy_file(&file)).await?;
        }
        let buyers = self.open_accounts(accounts, accounts.div_ceil(SUBSCRIBERS_PER_VISITOR), printer).await?;
        self.connect_partners().await?;
        Ok((buyers, shop))
    }

    /// Restarts the nodes with SMPP, and gives the SMSC and the rails their latency.
    pub(super) async fn connect_partners(&self) -> Result<(), Failure> {
        self.province.connect_smpp(&[], &[]).await?;
        self.province.set_smsc_delay(self.arguments.smsc_delay_ms);
        self.province.set_rail_delay(self.arguments.rail_delay_ms);
        Ok(())
    }

    /// Opens and funds the accounts of this many subscribers and, if there is a home province, of its `visitors`.
    pub(super) async fn open_accounts(
        &self,
        subscribers: u64,
        visitors: u64,
        printer: &mut Printer,
    ) -> Result<Buyers, Failure> {
        let mut buyers = open_accounts(self.province, subscribers, printer).await?;
        if let Some(home) = self.province.home() {
            buyers.visitors = open_accounts(home, visitors, printer).await?.with_wallet;
        }
        self.wait_until_idle().await?;
        Ok(buyers)
    }

    /// Opens connections to the nodes of `--target`.
    pub(super) async fn connect(&self, connections: u32, mix: Mix) -> Result<Pool, Failure> {
        let province = self.province;
        let channel = province.spread(self.arguments.target, connections).await?;
        let node = |endpoint: &Endpoint| province.nodes.iter().find(|node| node.public == endpoint.address);
        let nodes = channel.iter().step_by(CONNECTIONS_PER_REFUNDER).filter_map(node).filter(|_| mix == Mix::Full);
        let sp = nodes.map(|node| province.as_sp(node)).collect();
        Pool::open(channel, sp).await
    }

    /// Returns a closed loop of single requests with the durations of the arguments.
    pub(super) fn workload<'b>(&'b self, mix: Mix, buyers: &'b Buyers, shop: &'b Shop) -> HttpLoad<'b> {
        HttpLoad {
            requests: Requests { mix, buyers, shop },
            refunds: &self.province.refunds,
            batch: None,
            pace: Pace::Closed,
            warm_up: Duration::from_secs(self.arguments.warm_up_seconds),
            run: Duration::from_secs(self.arguments.seconds),
            requests_max: u64::MAX,
            first_key: self.province.first_key(),
            each: &|_, _| {},
        }
    }

    /// Measures a workload over this many new connections. In the middle of the full mix, the nodes of the province
    /// write a snapshot.
    pub(super) async fn measure_http(
        &self,
        name: &str,
        connections: u32,
        load: &HttpLoad<'_>,
        proof: &mut AcknowledgedPurchases,
    ) -> Result<Measurement, Failure> {
        let mix = load.requests.mix;
        let mut pool = self.connect(connections, mix).await?;
        let start = self.start(&pool, mix).await?;
        let snapshot = async {
            if mix == Mix::Full {
                tokio::time::sleep(load.warm_up + load.run / 2).await;
                let nodes = self.province.nodes.iter().filter(|node| node.is_running());
                futures::future::try_join_all(nodes.map(|node| self.province.snapshot(node))).await?;
            }
            Ok(())
        };
        let measure = Box::pin(async {
            let (bought, snapshot): (_, Result<(), Failure>) = tokio::join!(http_load::buy(&mut pool, load), snapshot);
            snapshot?;
            self.finish(name, start, bought, proof).await
        });
        let (measured, watch) = tokio::try_join!(measure, Watch::during(self.province, load))?;
        Ok(Measurement { spikes: watch.map(|watch| watch.spikes(&measured.seconds)), ..measured })
    }

    /// Starts a measurement.
    pub(super) async fn start(&self, pool: &Pool, mix: Mix) -> Result<Start, Failure> {
        let nodes = self.province.nodes.iter();
        Ok(Start {
            mix,
            read_index_rounds: self.read_index_rounds().await?,
            connections: nodes.map(|node| (node.name().to_owned(), pool.count(node.public))).collect(),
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
        if self.province.has_rails() {
            self.wait_until_evicted().await?;
        }
        let mut processes = start.usage.until_now(self.province, done.acknowledged);
        processes.retain(|used| used.group().is_none_or(|group| start.mix.involves(group)));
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
        for province in self.province.groups() {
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

    /// Waits until no group has an order or a payment in memory, and all are idle.
    pub(super) async fn wait_until_evicted(&self) -> Result<(), Failure> {
        for group in self.province.groups() {
            let left = async || Ok(Some(rows(group).await?).filter(|rows| rows.orders + rows.payments > 0));
            wait("orders and payments are not evicted", left).await?;
        }
        self.wait_until_idle().await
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

async fn open_accounts(province: &Province, accounts: u64, printer: &mut Printer) -> Result<Buyers, Failure> {
    let Loaded { done, wallets_with_card } = load(province, accounts, BALANCE).await?;
    let rate = figure(per_second(done.counted, done.counted_ms));
    printer.line(format!(
        "  {} subscribers of province {} registered, {rate} per second",
        figure(accounts),
        province.id
    ));
    let numbers = numbers(province, accounts);
    let Some(rails) = &province.cluster.simulators.rails else {
        return Ok(Buyers { with_wallet: numbers, ..Buyers::default() });
    };
    let those =
        |has: fn(u64) -> bool| (0..).zip(&numbers).filter(|(at, _)| has(*at)).map(|(_, number)| *number).collect();
    let buyers = Buyers {
        with_wallet: those(|position| !has_upp_wallet(position)),
        with_card: those(has_card),
        with_upp_wallet: those(has_upp_wallet),
        topped_up: wallets_with_card,
        visitors: Vec::new(),
    };
    let mut book = rails.upp.accounts.book.lock();
    for number in &buyers.with_upp_wallet {
        book.set_account(*number, VirtualAccount { balance_fen: BALANCE, reserved_fen: 0 });
    }
    Ok(buyers)
}

/// Registers this many subscribers with `balance` fen each. They are full subscribers if the province has rails.
pub(super) async fn load(province: &Province, accounts: u64, balance: i64) -> Result<Loaded, Failure> {
    let load = Load { accounts, balance, is_full: province.has_rails() };
    let loaded: Loaded = query_leader(province, "/bench/load", &load).await?;
    let RunResult { acknowledged, errors, .. } = &loaded.done;
    if *acknowledged != accounts {
        return Err(Failure::start(format!("{acknowledged} of {accounts} subscribers were registered: {errors:?}")));
    }
    Ok(loaded)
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
