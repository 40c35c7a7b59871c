//! HTTP load generator. Each connection has one request in flight. A request without a response, or with a refusal
//! for overload, is retried with the same idempotency key, and its latency runs from the first attempt. Every
//! unexpected response is counted by name.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;

use super::http1::{Connection, Endpoint, ID_BYTES, orders_of, values_of};
use super::latency::{Latency, Second, new_histogram};
use super::mix::{Kind, Requests};
use super::proposer::{RunResult, micros, millis};
use crate::command_line::Failure;

/// Backoff before a retry that ignores `Retry-After`.
const RETRY_DELAY: Duration = Duration::from_millis(5);
/// The HTTP statuses after which a request is repeated.
const RETRIED: [u16; 3] = [429, 503, 504];
/// Timeout of a single attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout for all attempts of a purchase, after which its outcome is unknown.
const ATTEMPTS_MAX: Duration = Duration::from_secs(240);
/// Number of connections that are opened concurrently.
const CONCURRENT_HANDSHAKES: usize = 32;
/// Age at which an order is refunded. By then it has usually been delivered and evicted.
const REFUND_AFTER: Duration = Duration::from_secs(3);
/// Interval at which an idle connection of the SP looks for an order to refund.
const REFUND_INTERVAL: Duration = Duration::from_millis(20);
/// The name under which refunds are counted.
pub(super) const REFUND: &str = "refund";
/// The errors after which money may have moved.
pub(super) const UNKNOWN: [&str; 3] = ["timed_out", "no_response", "order_paying"];

/// When purchases are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    /// A closed loop: a connection sends the next purchase when it gets the response.
    Closed,
    /// Like `Closed`, but obeys `Retry-After`. The latency is that of each attempt, accepted or refused.
    BackingOff,
    /// An open loop: this many purchases are due per second, and each latency runs from the due time. A stall then
    /// counts against every purchase that would have arrived during it.
    Open(u64),
    /// Like `Open`, but purchases that are overdue at the end are not sent.
    Flood(u64),
}

/// A connection that is reopened after a failure.
struct Link {
    endpoint: Endpoint,
    open: Option<Connection>,
}

/// The connections of the buyers' channel, and those of the SP that refunds.
pub(super) struct Pool {
    channel: Vec<Link>,
    sp: Vec<Link>,
}

impl Pool {
    /// Opens one connection to each endpoint of the channel, so that its handshakes precede the measurement.
    pub(super) async fn open(channel: Vec<Endpoint>, sp: Vec<Endpoint>) -> Result<Self, Failure> {
        let opened = futures::stream::iter(channel).map(|endpoint| async move {
            let mut connection = Connection::open(&endpoint).await?;
            // A node closes a new connection that sends no request.
            connection.send(endpoint.get("/healthz").as_bytes()).await?;
            Ok(Link { endpoint, open: Some(connection) })
        });
        let opened: std::io::Result<_> = opened.buffer_unordered(CONCURRENT_HANDSHAKES).try_collect().await;
        let channel =
            opened.map_err(|error| Failure::check(format!("a connection was not opened (see ulimit -n): {error}")))?;
        Ok(Self { channel, sp: sp.into_iter().map(|endpoint| Link { endpoint, open: None }).collect() })
    }

    /// Returns the number of the channel's connections to `address`.
    pub(super) fn count(&self, address: std::net::SocketAddr) -> usize {
        self.channel.iter().filter(|link| link.endpoint.address == address).count()
    }
}

/// The orders that await their refund, each with the time at which it is due. They outlast a workload.
pub(super) type DueRefunds = RefCell<VecDeque<(Instant, [u8; ID_BYTES])>>;

/// A purchase workload.
pub(super) struct HttpLoad<'a> {
    pub(super) requests: Requests<'a>,
    pub(super) refunds: &'a DueRefunds,
    /// Number of purchases per batch request; `None` for single purchases.
    pub(super) batch: Option<u64>,
    pub(super) pace: Pace,
    pub(super) warm_up: Duration,
    pub(super) run: Duration,
    /// Number of buyers' requests after which the run ends early.
    pub(super) requests_max: u64,
    /// The first idempotency key; each request uses the next.
    pub(super) first_key: u64,
    /// Called with the send time and the latency of each acknowledged purchase.
    pub(super) each: &'a dyn Fn(Instant, Duration),
}

/// Result of a purchase workload.
pub(super) struct HttpLoadResult {
    pub(super) done: RunResult,
    /// Every acknowledged order.
    pub(super) orders: Vec<[u8; ID_BYTES]>,
    /// The requests that were due in each second after the warm-up.
    pub(super) seconds: Vec<Second>,
}

/// State shared by the connections, which all run on one thread.
struct Run<'a> {
    load: &'a HttpLoad<'a>,
    counts_from: Instant,
    ends: Instant,
    tally: RefCell<Tally>,
    is_over: Cell<bool>,
}

struct Tally {
    by_kind: BTreeMap<&'static str, u64>,
    sent: u64,
    counted: u64,
    latency: Histogram<u64>,
    /// The latencies of each second, in µs.
    seconds: Vec<Vec<u64>>,
    errors: BTreeMap<String, u64>,
    orders: Vec<[u8; ID_BYTES]>,
}

/// Runs a workload and returns when every request has ended.
pub(super) async fn buy(pool: &mut Pool, load: &HttpLoad<'_>) -> HttpLoadResult {
    let (by_kind, seconds, errors, orders) = Default::default();
    let tally = RefCell::new(Tally { by_kind, sent: 0, counted: 0, latency: new_histogram(), seconds, errors, orders });
    let counts_from = Instant::now() + load.warm_up;
    let run = Run { load, counts_from, ends: counts_from + load.run, tally, is_over: Cell::new(false) };
    // One thread, so that no memory is shared between cores.
    let buyers = async {
        futures::future::join_all(pool.channel.iter_mut().map(|link| run.buy(link))).await;
        run.is_over.set(true);
    };
    tokio::join!(buyers, futures::future::join_all(pool.sp.iter_mut().map(|link| run.refund(link))));
    let Tally { by_kind, counted, latency, seconds, errors, orders, .. } = run.tally.into_inner();
    let done = RunResult {
        acknowledged: orders.len() as u64,
        counted,
        counted_ms: millis(load.run),
        latency: Latency::of(&latency),
        by_kind: by_kind.into_iter().map(|(kind, count)| (kind.to_owned(), count)).collect(),
        errors,
    };
    HttpLoadResult { done, orders, seconds: seconds.into_iter().map(Second::of).collect() }
}

impl Run<'_> {
    /// Sends buyers' requests over one connection until the run ends.
    async fn buy(&self, link: &mut Link) {
        let load = self.load;
        let size = load.batch.unwrap_or(1);
        let started = self.counts_from - load.warm_up;
        loop {
            let before = self.tally.borrow().sent;
            let now = Instant::now();
            let due = match load.pace {
                Pace::Open(rate) | Pace::Flood(rate) => {
                    started + Duration::from_micros(before * 1_000_000 / rate.max(1))
                }
                Pace::Closed | Pace::BackingOff => now,
            };
            let is_cut_off = matches!(load.pace, Pace::Flood(_)) && now >= self.ends;
            if due >= self.ends || is_cut_off || before >= load.requests_max {
                return;
            }
            self.tally.borrow_mut().sent += size;
            if due > now {
                tokio::time::sleep_until(due.into()).await;
            }
            let key = load.first_key + before;
            let request = |endpoint: &Endpoint| match load.batch {
                Some(lines) => load.requests.batch(endpoint, key..key + lines),
                None => load.requests.single(endpoint, key),
            };
            let Some((status, body)) = self.send_with_retries(link, request).await else { continue };
            let kind = load.requests.mix.kind(key);
            match orders_in(kind, status, &body) {
                Ok(orders) => self.count(key, due, orders),
                Err(name) => self.error(name),
            }
        }
    }

    /// Counts a request that has had the expected response.
    fn count(&self, key: u64, due: Instant, orders: Vec<[u8; ID_BYTES]>) {
        let load = self.load;
        let mix = load.requests.mix;
        *self.tally.borrow_mut().by_kind.entry(mix.kind(key).name()).or_default() += load.batch.unwrap_or(1);
        let Some(first) = orders.first() else { return };
        let now = Instant::now();
        if mix.is_refunded(key) {
            load.refunds.borrow_mut().push_back((now + REFUND_AFTER, *first));
        }
        (load.each)(due, due.elapsed());
        if load.pace != Pace::BackingOff {
            self.record(due);
        }
        let mut tally = self.tally.borrow_mut();
        if (self.counts_from..=self.ends).contains(&now) {
            tally.counted += orders.len() as u64;
        }
        tally.orders.extend(orders);
    }

    /// Sends the refunds that are due over one connection, until the buyers have finished.
    async fn refund(&self, link: &mut Link) {
        while !self.is_over.get() {
            let due = self.load.refunds.borrow_mut().pop_front_if(|(due, _)| *due <= Instant::now());
            let Some((_, order)) = due else {
                tokio::time::sleep(REFUND_INTERVAL).await;
                continue;
            };
            match self.send_with_retries(link, |endpoint| self.load.requests.shop.refund(endpoint, &order)).await {
                Some((201, _)) => *self.tally.borrow_mut().by_kind.entry(REFUND).or_default() += 1,
                Some((status, body)) => self.error(format!("refund_{}", problem_name(status, &body))),
                None => {}
            }
        }
    }

    /// Records the latency of a request that has just been answered.
    fn record(&self, sent: Instant) {
        let Some(since) = sent.checked_duration_since(self.counts_from) else { return };
        let (second, us) = (usize::try_from(since.as_secs()).unwrap_or_default(), micros(sent.elapsed()));
        let Tally { latency, seconds, .. } = &mut *self.tally.borrow_mut();
        latency.saturating_record(us);
        seconds.resize_with(seconds.len().max(second + 1), Vec::new);
        seconds[second].push(us);
    }

    fn error(&self, name: String) {
        *self.tally.borrow_mut().errors.entry(name).or_default() += 1;
    }

    /// Retries a request while that is safe, and returns the final status and body; `None` after a timeout.
    async fn send_with_retries(&self, link: &mut Link, request: impl Fn(&Endpoint) -> String) -> Option<(u16, String)> {
        let abandon = Instant::now() + ATTEMPTS_MAX;
        let backs_off = self.load.pace == Pace::BackingOff;
        while Instant::now() < abandon {
            let attempt = async {
                let mut connection = match link.open.take() {
                    Some(connection) => connection,
                    None => Connection::open(&link.endpoint).await?,
                };
                let response = connection.send(request(&link.endpoint).as_bytes()).await?;
                let answer = (response.status, response.retry_after, response.body.to_owned());
                link.open = Some(connection);
                Ok::<_, std::io::Error>(answer)
            };
            let sent = Instant::now();
            let mut pause = RETRY_DELAY;
            let outcome = tokio::time::timeout(ATTEMPT_TIMEOUT, attempt).await;
            if backs_off {
                self.record(sent);
            }
            match outcome {
                Ok(Ok((status, retry_after, body))) if RETRIED.contains(&status) => {
                    self.error(problem_name(status, &body));
                    pause = retry_after.filter(|_| backs_off).unwrap_or(pause);
                }
                Ok(Ok((200, _, body))) if self.load.batch != Some(orders_of(&body).count() as u64) => {
                    self.error("batch_incomplete".to_owned());
                }
                Ok(Ok((status, _, body))) => return Some((status, body)),
                Ok(Err(error)) => self.error(format!("connection_{:?}", error.kind()).to_lowercase()),
                Err(_) => self.error("attempt_timed_out".to_owned()),
            }
            tokio::time::sleep(pause).await;
        }
        self.error("timed_out".to_owned());
        None
    }
}

/// Returns the paid orders in the response to a request of this `kind`.
///
/// # Errors
/// The name of a response that such a request should not get.
fn orders_in(kind: Kind, status: u16, body: &str) -> Result<Vec<[u8; ID_BYTES]>, String> {
    match (kind, status) {
        (Kind::TopUp, 202) => Ok(Vec::new()),
        (Kind::Mistyped, _) if code_of(body) == Some("wrong_password") => Ok(Vec::new()),
        (Kind::TopUp | Kind::Mistyped, _) | (_, 202..) => Err(problem_name(status, body)),
        (_, 201) if !is_paid(body) => Err(format!("order_{}", status_of(body))),
        _ => Ok(orders_of(body).collect()),
    }
}

fn code_of(problem: &str) -> Option<&str> {
    values_of(problem, "\"code\":\"").next()
}

fn problem_name(status: u16, problem: &str) -> String {
    format!("{status}_{}", code_of(problem).unwrap_or("unexpected"))
}

/// Reads every order with one connection per endpoint, and returns those that are not shown as paid, each with the name
/// of its response.
pub(super) async fn unconfirmed(
    endpoints: &[Endpoint],
    orders: &[[u8; ID_BYTES]],
) -> std::io::Result<Vec<([u8; ID_BYTES], String)>> {
    let share = orders.len().div_ceil(endpoints.len()).max(1);
    let lookups = orders.chunks(share).zip(endpoints).map(|(orders, endpoint)| async move {
        let mut connection = Connection::open(endpoint).await?;
        let mut unconfirmed = Vec::new();
        for order in orders {
            let request = endpoint.get(&format!("/v1/orders/{}", String::from_utf8_lossy(order)));
            let abandon = Instant::now() + ATTEMPTS_MAX;
            let found = loop {
                let response = tokio::time::timeout(ATTEMPT_TIMEOUT, connection.send(request.as_bytes())).await??;
                if !RETRIED.contains(&response.status) {
                    break check_order(order, response.status, response.body);
                }
                if Instant::now() >= abandon {
                    let name = problem_name(response.status, response.body);
                    return Err(std::io::Error::other(format!("{} keeps responding with {name}", endpoint.address)));
                }
                tokio::time::sleep(response.retry_after.unwrap_or(RETRY_DELAY)).await;
            };
            unconfirmed.extend(found.err().map(|name| (*order, name)));
        }
        Ok(unconfirmed)
    });
    Ok(futures::future::try_join_all(lookups).await?.concat())
}

/// Checks that a response shows `order` as paid.
///
/// # Errors
/// The name of any other response.
fn check_order(order: &[u8; ID_BYTES], status: u16, body: &str) -> Result<(), String> {
    if status != 200 || orders_of(body).next().as_ref() != Some(order) {
        return Err(problem_name(status, body));
    }
    if is_paid(body) { Ok(()) } else { Err(format!("order_{}", status_of(body))) }
}

fn status_of(order: &str) -> &str {
    values_of(order, "\"status\":\"").next().unwrap_or_default()
}

/// Returns `true` if the order has been paid. The benchmark reverses no orders.
fn is_paid(order: &str) -> bool {
    matches!(status_of(order), "paid" | "delivering" | "delivered" | "refunded")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_paid_order_counts_as_a_purchase() {
        let order = |status| format!(r#"{{"order_id":"O20260101120000000-44-00001","status":"{status}"}}"#);
        let refusal = r#"{"code":"wrong_password","order_id":"O20260101120000000-44-00001"}"#.to_owned();
        for (kind, status, body, expected) in [
            (Kind::Card, 201, order("delivering"), Ok(1)),
            (Kind::Card, 201, order("paying"), Err("order_paying")),
            (Kind::Wallet, 422, refusal.clone(), Err("422_wrong_password")),
            (Kind::Mistyped, 422, refusal, Ok(0)),
            (Kind::Mistyped, 201, order("delivering"), Err("201_unexpected")),
        ] {
            let orders = orders_in(kind, status, &body);
            assert_eq!(orders.map(|orders| orders.len()), expected.map_err(str::to_owned), "{kind:?} {body}");
        }
    }
}
