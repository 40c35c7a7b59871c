//! The benchmark endpoint inside a node. It opens accounts and proposes purchases in the node's own process, which
//! measures the log without the HTTP layer. Only `mpss bench` opens it, and only on loopback.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Json, Router};
use hdrhistogram::Histogram;
use mpss_cluster::ProposeError;
use mpss_core::context::Context;
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command;
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, CommandEnvelope, Money, Msisdn, OrderId, Outcome, PasswordCheck,
    ProductId, Reply, Request,
};
use mpss_routing::{Subscribers, subscribers_of};
use mpss_runtime::MovableClock;
use mpss_secrets::password::PaymentPassword;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use super::latency::{Latency, new_histogram};
use super::shop::Shop;
use crate::command_line::Failure;

/// The payment password of every account.
pub(super) const PASSWORD: &str = "482913";
/// Backoff before a command is proposed again.
const RETRY_DELAY: Duration = Duration::from_millis(2);
/// Maximum number of pending effects in a paced run.
const OUTBOX_MAX: usize = 50_000;
/// Number of order ids that a run returns, and the number of purchases between two of them.
const NAMED: (u64, u64) = (1_000, 47);
/// Maximum number of attempts per command.
const ATTEMPTS_MAX: u32 = 2_000;

/// Returns the address of the endpoint of the node with this metrics listener. The launcher reserves the port.
pub(super) fn address(metrics: SocketAddr) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, metrics.port().saturating_add(1)).into()
}

/// Opens the endpoint.
///
/// # Errors
/// Fails if its port is in use.
pub(crate) fn listen(context: Context, clock: Arc<MovableClock>) -> Result<(), Failure> {
    let failed = |error: std::io::Error| Failure::start(format!("cannot open the benchmark endpoint: {error}"));
    let listener = TcpListener::bind(address(context.settings.listen.metrics)).map_err(failed)?;
    let router = Router::new()
        .route("/bench/load", post(load))
        .route("/bench/purchases", post(purchases))
        .route("/bench/snapshot", post(snapshot))
        .route("/bench/refunds", post(refunds))
        .route("/bench/scrub", post(scrub))
        .route("/bench/indexed-bytes", get(indexed_bytes))
        .route("/bench/state", get(state))
        .route(
            "/bench/clock",
            post(async move |Json(ahead_ms): Json<i64>| {
                clock.advance(ahead_ms);
                Json(clock.ahead_ms())
            }),
        )
        .with_state(context);
    // The sender is leaked, so the endpoint runs until the process exits.
    let (sender, shutdown) = tokio::sync::watch::channel(false);
    std::mem::forget(sender);
    tokio::spawn(mpss_partners::serve(listener, router, shutdown));
    Ok(())
}

/// A request to open and fund accounts.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Load {
    /// Number of accounts.
    pub(super) accounts: u64,
    /// Opening balance of each, in fen.
    pub(super) balance: i64,
    /// Number of commands in flight.
    pub(super) in_flight: usize,
}

/// A request to make purchases.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Purchases {
    /// Products, chosen round-robin.
    pub(super) products: Vec<String>,
    /// Number of accounts that buy.
    pub(super) accounts: u64,
    /// Number of commands in flight.
    pub(super) in_flight: usize,
    /// Duration of the warm-up, which is not measured, in ms.
    pub(super) warm_up_ms: u64,
    /// Duration of the measurement, in ms.
    pub(super) run_ms: u64,
    /// Number of purchases to make; 0 to run for `run_ms` instead.
    pub(super) count: u64,
    /// Whether to wait while the outbox has a large backlog.
    pub(super) is_paced: bool,
    /// Distinguishes the request ids of different runs.
    pub(super) run: u64,
}

impl Purchases {
    /// Returns a run of `count` purchases, paced by the outbox.
    pub(super) fn counted(shop: &Shop, accounts: u64, count: u64) -> Self {
        Self {
            products: shop.ids(),
            accounts,
            in_flight: 1_024,
            warm_up_ms: 0,
            run_ms: 0,
            count,
            is_paced: true,
            run: 0,
        }
    }
}

/// Orders to refund one fen of, sequentially and alternating between old and new.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Refunds {
    pub(super) old: Vec<String>,
    pub(super) new: Vec<String>,
}

/// A request for a pass of the scrub.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct ScrubRequest {
    /// The rate limit from now on; 0 suspends the scrub.
    pub(super) bytes_per_second: u64,
    /// Whether the response waits for the end of the pass.
    pub(super) waits: bool,
}

/// Result of a proposer run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RunResult {
    /// Number of acknowledged purchases, including the warm-up.
    pub(super) acknowledged: u64,
    /// Number of purchases acknowledged during the measurement.
    pub(super) counted: u64,
    /// Duration of the measurement, in ms.
    pub(super) counted_ms: u64,
    /// Latency of the measured purchases.
    pub(super) latency: Latency,
    /// Number of all other results, by name.
    pub(super) errors: BTreeMap<String, u64>,
    /// A sample of the first orders of a proposer run, far enough apart to be evicted in different blocks.
    pub(super) orders: Vec<String>,
}

impl RunResult {
    /// Adds the counts of a concurrent run.
    pub(super) fn add(&mut self, other: &Self) {
        self.acknowledged += other.acknowledged;
        self.counted += other.counted;
        for (name, count) in &other.errors {
            *self.errors.entry(name.clone()).or_default() += count;
        }
    }
}

/// Size of the state, in rows.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Rows {
    pub(super) accounts: u64,
    pub(super) orders: u64,
    pub(super) payments: u64,
    pub(super) effects: u64,
    /// Number of request ids whose response is still in memory.
    pub(super) requests: u64,
    pub(super) cold_requests: u64,
    pub(super) has_cold_policy: bool,
    /// Number of closed CDR files that are not rendered yet.
    pub(super) cdr_files: u64,
    pub(super) index: u64,
    /// Log time, in ms since 1970.
    pub(super) now_ms: u64,
}

/// State shared by the tasks of one run.
struct Run {
    context: Context,
    next: AtomicU64,
    acknowledged: AtomicU64,
    latency: Mutex<Histogram<u64>>,
    errors: Mutex<BTreeMap<String, u64>>,
    orders: Mutex<Vec<String>>,
}

impl Run {
    fn new(context: Context) -> Arc<Self> {
        Arc::new(Self {
            context,
            next: AtomicU64::new(0),
            acknowledged: AtomicU64::new(0),
            latency: Mutex::new(new_histogram()),
            errors: Mutex::default(),
            orders: Mutex::default(),
        })
    }

    fn error(&self, name: &str) {
        *self.errors.lock().entry(name.to_owned()).or_default() += 1;
    }

    /// Waits while the outbox has a large backlog, which would otherwise grow without limit in a long run.
    async fn keep_pace(&self) {
        while self.context.replica.read(|state| state.row_counts().effects) > OUTBOX_MAX {
            tokio::time::sleep(10 * RETRY_DELAY).await;
        }
    }

    /// Proposes `command` until there is a reply. Its request id makes the retries idempotent.
    async fn propose(&self, command: &CommandEnvelope) -> Option<Reply> {
        for _ in 0..ATTEMPTS_MAX {
            let error = match self.context.replica.propose(command.clone()).await {
                Ok(reply) => return Some(reply),
                Err(error) => error,
            };
            self.error(match error {
                ProposeError::Busy { .. } => "busy",
                ProposeError::Unavailable => "unavailable",
                ProposeError::DiskSpaceLow => "disk_space_low",
                ProposeError::TooLarge { .. } => "too_large",
                ProposeError::Unknown => "unknown",
                ProposeError::Stopped => "stopped",
                ProposeError::RecordLost => "record_lost",
            });
            tokio::time::sleep(RETRY_DELAY).await;
        }
        None
    }

    fn done(&self, counted: u64, counted_ms: u64) -> RunResult {
        RunResult {
            acknowledged: self.acknowledged.load(Ordering::Relaxed),
            counted,
            counted_ms,
            latency: Latency::of(&self.latency.lock()),
            errors: self.errors.lock().clone(),
            orders: self.orders.lock().clone(),
        }
    }
}

async fn load(State(context): State<Context>, Json(load): Json<Load>) -> Json<RunResult> {
    let started = Instant::now();
    let run = Run::new(context);
    let numbers = Arc::new(numbers_of(&run.context));
    let mut tasks = JoinSet::new();
    for _ in 0..load.in_flight {
        let (run, numbers) = (run.clone(), numbers.clone());
        tasks.spawn(async move {
            loop {
                let turn = run.next.fetch_add(1, Ordering::Relaxed);
                if turn >= load.accounts {
                    return;
                }
                let Some(msisdn) = numbers.at(turn) else { continue };
                run.keep_pace().await;
                open(&run, msisdn, turn, load.balance).await;
            }
        });
    }
    while tasks.join_next().await.is_some() {}
    let took = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
    Json(run.done(run.acknowledged.load(Ordering::Relaxed), took))
}

async fn open(run: &Run, msisdn: Msisdn, turn: u64, balance: i64) {
    let password = PaymentPassword::parse(PASSWORD).expect("six digits");
    let verifier = run.context.password_verifier.verifier(msisdn, &password, &*run.context.env.random);
    let command = CommandEnvelope::new(
        Some(request(LOAD_RUN, turn)),
        Command::OpenAccount(command::OpenAccount {
            msisdn,
            kind: AccountKind::StoredValue,
            tier: Tier::Basic,
            language: Language::Chinese,
            verifier,
            password_check: PasswordCheck { verifier_version: 0, matches: false, by_owner: false },
            per_payment_limit: None,
            daily_limit: None,
            funding: None,
        }),
    );
    let account = match run.propose(&command).await.map(|reply| reply.outcome) {
        Some(Outcome::Account(view)) => view.account.id,
        Some(Outcome::Refused(refusal)) => return run.error(refusal.code()),
        _ => return run.error("no_response"),
    };
    let operation = Command::TopUpCash(command::TopUpCash { account, amount: Money::fen(balance) });
    match run
        .propose(&CommandEnvelope::new(Some(request(TOP_UP_RUN, turn)), operation))
        .await
        .map(|reply| reply.outcome)
    {
        Some(Outcome::ToppedUp { .. }) => {
            run.acknowledged.fetch_add(1, Ordering::Relaxed);
        }
        Some(Outcome::Refused(refusal)) => run.error(refusal.code()),
        _ => run.error("no_response"),
    }
}

/// Run numbers of commands other than purchases. Purchase runs count from 0.
const LOAD_RUN: u64 = u64::MAX;
const TOP_UP_RUN: u64 = u64::MAX - 1;
const REFUND_RUN: u64 = u64::MAX - 2;

fn request(run: u64, turn: u64) -> Request {
    // Unordered, like the digests of real idempotency keys, so that the request id tables cost as much as in
    // production.
    let mix = |bits: u64| (bits ^ (bits >> 31)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let high = mix(mix(mix(run).wrapping_add(turn)));
    Request { key: (u128::from(high) << 64) | u128::from(turn), content: turn }
}

async fn purchases(State(context): State<Context>, Json(query): Json<Purchases>) -> Json<RunResult> {
    let run = Run::new(context);
    let products: Vec<ProductId> = query.products.iter().filter_map(|id| id.parse().ok()).collect();
    if products.is_empty() || query.accounts == 0 {
        run.error("nothing_to_buy");
        return Json(run.done(0, 0));
    }
    let epoch = run.context.replica.read(|state| state.plan().epoch);
    let shared = Arc::new((numbers_of(&run.context), products, query.clone()));
    let started = Instant::now();
    let counts_from = started + Duration::from_millis(query.warm_up_ms);
    let ends = counts_from + Duration::from_millis(query.run_ms);
    let counted = Arc::new(AtomicU64::new(0));
    let mut tasks = JoinSet::new();
    for _ in 0..query.in_flight {
        let run = run.clone();
        let shared = shared.clone();
        let counted = counted.clone();
        tasks.spawn(async move {
            let (numbers, products, query) = &*shared;
            loop {
                let turn = run.next.fetch_add(1, Ordering::Relaxed);
                let over = if query.count > 0 { turn >= query.count } else { Instant::now() >= ends };
                if over {
                    return;
                }
                let Some(msisdn) = numbers.at(scattered(turn) % query.accounts) else { continue };
                let product = products[usize::try_from(turn).unwrap_or_default() % products.len()];
                let command = purchase(&run.context, msisdn, product, epoch, request(query.run, turn));
                if query.is_paced {
                    run.keep_pace().await;
                }
                let sent = Instant::now();
                match run.propose(&command).await.map(|reply| reply.outcome) {
                    Some(Outcome::Order(id)) => {
                        let buffered = Instant::now();
                        if turn < NAMED.0 * NAMED.1 && turn.is_multiple_of(NAMED.1) {
                            run.orders.lock().push(id.to_string());
                        }
                        run.acknowledged.fetch_add(1, Ordering::Relaxed);
                        if sent >= counts_from && (buffered <= ends || query.count > 0) {
                            counted.fetch_add(1, Ordering::Relaxed);
                            run.latency.lock().saturating_record(micros(buffered - sent));
                        }
                    }
                    Some(Outcome::Refused(refusal)) => run.error(refusal.code()),
                    _ => run.error("no_response"),
                }
            }
        });
    }
    while tasks.join_next().await.is_some() {}
    let took = if query.count > 0 { millis(started.elapsed()) } else { query.run_ms };
    Json(run.done(counted.load(Ordering::Relaxed), took))
}

fn purchase(context: &Context, msisdn: Msisdn, product: ProductId, epoch: u64, request: Request) -> CommandEnvelope {
    CommandEnvelope::new(
        Some(request),
        Command::PlaceOrder(command::Purchase {
            msisdn,
            home: context.province,
            epoch,
            location: context.province,
            product,
            quantity: 1,
            account: AccountSelector::Kind(AccountKind::StoredValue),
            channel: Channel::App,
            // No account of the benchmark has changed its password.
            password_check: Some(PasswordCheck { verifier_version: 1, matches: true, by_owner: false }),
            kind: command::PurchaseKind::Plain,
        }),
    )
}

/// Refunds the orders and returns the latencies for the old and for the new ones.
async fn refunds(State(context): State<Context>, Json(query): Json<Refunds>) -> Json<Result<[Latency; 2], String>> {
    let mut latencies = [new_histogram(), new_histogram()];
    for (side, id) in query.old.iter().zip(&query.new).flat_map(|(old, new)| [(0, old), (1, new)]) {
        let Ok(order) = id.parse::<OrderId>() else { return Json(Err(format!("{id} is not an order id"))) };
        if context.replica.read(|state| state.may_be_cold(order.into())) != (side == 0) {
            return Json(Err(format!("{id} is in memory although it is old, or evicted although it is new")));
        }
        let operation =
            Command::RefundOrder(command::RefundOrder { order, amount: Money::fen(1), note: String::new() });
        let sent = Instant::now();
        match context.replica.propose(CommandEnvelope::new(Some(request(REFUND_RUN, order.bits())), operation)).await {
            Ok(Reply { outcome: Outcome::Refund(..), .. }) => latencies[side].saturating_record(micros(sent.elapsed())),
            other => return Json(Err(format!("{id} is not refunded: {other:?}"))),
        }
    }
    Json(Ok(latencies.map(|latency| Latency::of(&latency))))
}

async fn snapshot(State(context): State<Context>) -> Json<serde_json::Value> {
    let started = Instant::now();
    let outcome = context.replica.snapshot_now().await;
    let error = outcome.err().map(|error| error.to_string());
    Json(serde_json::json!({ "took_ms": millis(started.elapsed()), "error": error }))
}

/// Requests a pass, and returns the number of bytes that all passes have verified.
async fn scrub(State(context): State<Context>, Json(query): Json<ScrubRequest>) -> Json<u64> {
    let scrub = context.replica.scrub();
    scrub.set_rate(query.bytes_per_second);
    let (request, mut status) = (scrub.request(), scrub.status());
    if query.waits {
        let _ = status.wait_for(|kinds| kinds.values().all(|kind| kind.served_request >= request)).await;
    }
    Json(status.borrow().values().map(|kind| kind.bytes).sum())
}

/// Waits until the whole journal is indexed, and returns its size in bytes.
async fn indexed_bytes(State(context): State<Context>) -> Json<u64> {
    let journal = context.replica.journal_store();
    let _ = journal.watch().wait_for(|_| journal.health().missing_bytes == 0).await;
    Json(journal.health().bytes)
}

async fn state(State(context): State<Context>) -> Json<Rows> {
    Json(context.replica.read(|state| {
        let rows = state.row_counts();
        Rows {
            accounts: rows.accounts as u64,
            orders: rows.orders as u64,
            payments: rows.payments as u64,
            effects: rows.effects as u64,
            requests: state.cold_counts().hot_replies as u64,
            has_cold_policy: state.cold_policy().is_some(),
            cold_requests: state.cold_counts().requests as u64,
            cdr_files: state.cdr_files_after(0).filter(|row| row.rendered.is_none()).count() as u64,
            index: state.index(),
            now_ms: state.now().0,
        }
    }))
}

fn numbers_of(context: &Context) -> Subscribers {
    let plan = context.replica.read(|state| state.plan().clone());
    subscribers_of(&plan, context.province)
}

/// Maps consecutive numbers to distant ones, deterministically, so that no account is hot.
pub(super) const fn scattered(turn: u64) -> u64 {
    turn.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16
}

pub(super) fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
