//! The benchmark endpoint inside a node. It opens accounts and proposes purchases in the node's own process, which
//! fills a province faster than the API. Only `mpss bench` opens it, and only on loopback.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Json, Router};
use mpss_cluster::ProposeError;
use mpss_core::context::Context;
use mpss_domain::base::encoding::encode_onto;
use mpss_domain::command;
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, Channel, Command, CommandEnvelope, Money, Msisdn, Outcome, ProductId,
    Reply, Request,
};
use mpss_routing::{Subscribers, subscribers_of};
use mpss_runtime::MovableClock;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use super::latency::{Latency, figure};
use super::shop::Shop;
use super::subscribers::{self, RIGHT_PASSWORD, has_card, has_upp_wallet};
use crate::command_line::Failure;

/// The payment password of every account.
pub(super) const PASSWORD: &str = "482913";
/// Backoff before a command is proposed again.
const RETRY_DELAY: Duration = Duration::from_millis(2);
/// Maximum number of pending effects in a paced run.
const OUTBOX_MAX: usize = 50_000;
/// Number of commands in flight.
const IN_FLIGHT: usize = 1_024;
/// Maximum number of wallets whose ids are returned, so that the response stays small.
const NAMED_WALLETS_MAX: usize = 50_000;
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
        .route("/bench/scrub", post(scrub))
        .route("/bench/indexed-bytes", get(indexed_bytes))
        .route("/bench/state", get(state))
        .route("/bench/state-bytes", get(state_bytes))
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
    /// Whether each subscriber also gets a verified name and accounts on the rails.
    pub(super) is_full: bool,
}

/// The result of a [`Load`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Loaded {
    pub(super) done: RunResult,
    /// The ids of wallets whose owners have a card.
    pub(super) wallets_with_card: Vec<String>,
}

/// A request to make purchases.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Purchases {
    /// Products, chosen round-robin.
    pub(super) products: Vec<String>,
    /// Number of accounts that buy.
    pub(super) accounts: u64,
    /// Number of purchases to make.
    pub(super) count: u64,
    /// Whether to wait while the outbox has a large backlog.
    pub(super) is_paced: bool,
}

impl Purchases {
    /// Returns a run of `count` purchases, paced by the outbox. A province can have only one run.
    pub(super) fn counted(shop: &Shop, accounts: u64, count: u64) -> Self {
        Self { products: shop.ids(), accounts, count, is_paced: true }
    }
}

/// A request for a pass of the scrub.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct ScrubRequest {
    /// The rate limit from now on; 0 suspends the scrub.
    pub(super) bytes_per_second: u64,
    /// Whether the response waits for the end of the pass.
    pub(super) waits: bool,
}

/// Result of a run.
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
    /// Number of requests with the expected response, including the warm-up, by kind.
    pub(super) by_kind: BTreeMap<String, u64>,
    /// Number of all other results, by name.
    pub(super) errors: BTreeMap<String, u64>,
}

impl RunResult {
    /// Adds the counts of a concurrent run.
    pub(super) fn add(&mut self, other: &Self) {
        self.acknowledged += other.acknowledged;
        self.counted += other.counted;
        for (own, others) in [(&mut self.by_kind, &other.by_kind), (&mut self.errors, &other.errors)] {
            for (name, count) in others {
                *own.entry(name.clone()).or_default() += count;
            }
        }
    }

    /// Lists the unexpected results with their counts.
    pub(super) fn errors_text(&self) -> String {
        counts_text(&self.errors)
    }
}

/// Formats counts as `name: count, …`.
pub(super) fn counts_text(counts: &BTreeMap<String, u64>) -> String {
    counts.iter().map(|(name, count)| format!("{name}: {}", figure(*count))).collect::<Vec<_>>().join(", ")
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
    errors: Mutex<BTreeMap<String, u64>>,
    wallets_with_card: Mutex<Vec<String>>,
}

impl Run {
    fn new(context: Context) -> Arc<Self> {
        Arc::new(Self {
            context,
            next: AtomicU64::new(0),
            acknowledged: AtomicU64::new(0),
            errors: Mutex::default(),
            wallets_with_card: Mutex::default(),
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

    /// Proposes one step of a turn. Returns `None`, and counts the reason, unless it is accepted.
    async fn apply(&self, step: u64, turn: u64, command: Command) -> Option<Outcome> {
        match self.propose(&CommandEnvelope::new(Some(request(step, turn)), command)).await.map(|reply| reply.outcome) {
            Some(Outcome::Refused(refusal) | Outcome::OrderDeclined(_, refusal)) => self.error(refusal.code()),
            None => self.error("no_response"),
            accepted => return accepted,
        }
        None
    }

    /// Runs `turns` turns of `work` concurrently, and counts those that return `Some`.
    async fn repeat<F: Future<Output = Option<()>> + Send>(
        self: &Arc<Self>,
        turns: u64,
        work: impl Fn(Arc<Self>, u64) -> F + Clone + Send + 'static,
    ) -> RunResult {
        let started = Instant::now();
        let mut tasks = JoinSet::new();
        for _ in 0..IN_FLIGHT {
            let run = self.clone();
            let work = work.clone();
            tasks.spawn(async move {
                loop {
                    let turn = run.next.fetch_add(1, Ordering::Relaxed);
                    if turn >= turns {
                        return;
                    }
                    let step = work(run.clone(), turn);
                    if step.await.is_some() {
                        run.acknowledged.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
        while tasks.join_next().await.is_some() {}
        let acknowledged = self.acknowledged.load(Ordering::Relaxed);
        let counted_ms = millis(started.elapsed());
        RunResult {
            acknowledged,
            counted: acknowledged,
            counted_ms,
            errors: self.errors.lock().clone(),
            ..RunResult::default()
        }
    }
}

async fn load(State(context): State<Context>, Json(load): Json<Load>) -> Json<Loaded> {
    let numbers = Arc::new(numbers_of(&context));
    let run = Run::new(context);
    let done = run.repeat(load.accounts, move |run, turn| {
        let msisdn = numbers.at(turn);
        async move { Box::pin(open(&run, msisdn?, turn, load)).await }
    });
    let done = done.await;
    Json(Loaded { done, wallets_with_card: std::mem::take(&mut run.wallets_with_card.lock()) })
}

async fn open(run: &Run, msisdn: Msisdn, turn: u64, load: Load) -> Option<()> {
    run.keep_pace().await;
    let is_at_upp = load.is_full && has_upp_wallet(turn);
    let wallet = subscribers::open_wallet(&run.context, msisdn, is_at_upp.then_some(FundingSource::Upp));
    let mut commands = if load.is_full { subscribers::complete(&run.context, &wallet, turn) } else { Vec::new() };
    let Outcome::Account(view) = run.apply(OPENING_STEP, turn, Command::OpenAccount(wallet)).await? else {
        return None;
    };
    let account: AccountId = view.account.id;
    if !is_at_upp {
        commands.push(Command::TopUpCash(command::TopUpCash { account, amount: Money::fen(load.balance) }));
    }
    for (step, command) in (OPENING_STEP + 1..).zip(commands) {
        run.apply(step, turn, command).await?;
    }
    let mut named = run.wallets_with_card.lock();
    if load.is_full && has_card(turn) && named.len() < NAMED_WALLETS_MAX {
        named.push(account.to_string());
    }
    Some(())
}

/// The steps that distinguish the request ids of one turn. An opening has further ones.
const PURCHASE_STEP: u64 = 0;
const OPENING_STEP: u64 = 1;

fn request(step: u64, turn: u64) -> Request {
    // Unordered, like the digests of real idempotency keys, so that the request id tables cost as much as in
    // production.
    let mix = |bits: u64| (bits ^ (bits >> 31)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let high = mix(mix(mix(step).wrapping_add(turn)));
    Request { key: (u128::from(high) << 64) | u128::from(turn), content: turn }
}

async fn purchases(State(context): State<Context>, Json(query): Json<Purchases>) -> Json<RunResult> {
    let products: Arc<[ProductId]> = query.products.iter().filter_map(|id| id.parse().ok()).collect();
    let Purchases { accounts, count, is_paced, .. } = query;
    let epoch = context.replica.read(|state| state.plan().epoch);
    let numbers = Arc::new(numbers_of(&context));
    let run = Run::new(context);
    let done = run.repeat(count, move |run, turn| {
        let msisdn = numbers.at(scattered(turn) % accounts);
        let product = products[usize::try_from(turn).unwrap_or_default() % products.len()];
        async move {
            if is_paced {
                run.keep_pace().await;
            }
            run.apply(PURCHASE_STEP, turn, purchase(&run.context, msisdn?, product, epoch)).await.map(drop)
        }
    });
    Json(done.await)
}

fn purchase(context: &Context, msisdn: Msisdn, product: ProductId, epoch: u64) -> Command {
    Command::PlaceOrder(command::Purchase {
        msisdn,
        home: context.province,
        epoch,
        location: context.province,
        product,
        quantity: 1,
        amount: None,
        reference: None,
        account: AccountSelector::Kind(AccountKind::StoredValue),
        channel: Channel::App,
        password_check: Some(RIGHT_PASSWORD),
        kind: command::PurchaseKind::Plain,
    })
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
            cdr_files: state.cdr_files_after(0).filter(|row| row.rendered.is_none()).count() as u64,
            index: state.index(),
            now_ms: state.now().0,
        }
    }))
}

/// Returns the size of the encoded state, in bytes.
async fn state_bytes(State(context): State<Context>) -> Json<usize> {
    let view = context.replica.read(mpss_domain::State::clone);
    let encoded = tokio::task::spawn_blocking(move || {
        let mut bytes = Vec::new();
        encode_onto(&view, &mut bytes);
        bytes.len()
    });
    Json(encoded.await.expect("encoding does not panic"))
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
