//! HTTP load generator. Each connection has one request in flight. A purchase without a response, or with a refusal
//! for overload, is retried with the same idempotency key, and its latency runs from the first attempt. Every other
//! response is counted by name.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use mpss_domain::Msisdn;

use super::http1::{Connection, Endpoint, ID_BYTES, PurchaseRequest, orders_of};
use super::latency::{Latency, Second, new_histogram};
use super::proposer::{PASSWORD, RunResult, micros, millis, scattered};
use crate::command_line::Failure;

/// Backoff before a retry that ignores `Retry-After`.
const RETRY_DELAY: Duration = Duration::from_millis(5);
/// Timeout of a single attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout for all attempts of a purchase, after which its outcome is unknown.
const ATTEMPTS_MAX: Duration = Duration::from_secs(240);
/// Number of connections that are opened concurrently.
const CONCURRENT_HANDSHAKES: usize = 32;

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

/// The subscribers who buy.
#[derive(Debug, Default)]
pub(super) struct Buyers {
    pub(super) local: Vec<Msisdn>,
    /// Subscribers of another province.
    pub(super) visitors: Vec<Msisdn>,
    /// The visitors' share of the purchases.
    pub(super) roaming_percent: u64,
}

impl Buyers {
    /// Returns `true` if a visitor makes the purchase with this key. Such purchases are evenly spaced.
    const fn is_roaming(&self, key: u64) -> bool {
        key * self.roaming_percent % 100 < self.roaming_percent
    }

    /// Returns the buyer of the purchase with this key.
    fn of(&self, key: u64) -> Msisdn {
        let buyers = if self.is_roaming(key) { &self.visitors } else { &self.local };
        buyers[usize::try_from(scattered(key)).unwrap_or_default() % buyers.len()]
    }
}

/// Connections to the public API. One that fails is reopened.
pub(super) struct Pool(Vec<(Endpoint, Option<Connection>)>);

impl Pool {
    /// Opens one connection to each endpoint, so that no handshake falls into a measurement.
    pub(super) async fn open(endpoints: Vec<Endpoint>) -> Result<Self, Failure> {
        let opened = futures::stream::iter(endpoints).map(|endpoint| async move {
            let mut connection = Connection::open(&endpoint).await?;
            // A node closes a new connection that sends no request.
            connection.send(endpoint.get("/healthz").as_bytes()).await?;
            Ok((endpoint, Some(connection)))
        });
        let opened: std::io::Result<_> = opened.buffer_unordered(CONCURRENT_HANDSHAKES).try_collect().await;
        opened
            .map(Self)
            .map_err(|error| Failure::check(format!("a connection was not opened (see ulimit -n): {error}")))
    }

    /// Returns the number of connections to `address`.
    pub(super) fn count(&self, address: std::net::SocketAddr) -> usize {
        self.0.iter().filter(|(endpoint, _)| endpoint.address == address).count()
    }
}

/// A purchase workload.
pub(super) struct HttpLoad<'a> {
    pub(super) buyers: &'a Buyers,
    /// Products, chosen round-robin.
    pub(super) products: &'a [[u8; ID_BYTES]],
    pub(super) roaming_products: &'a [[u8; ID_BYTES]],
    /// Number of purchases per batch request; `None` for single purchases.
    pub(super) batch: Option<usize>,
    pub(super) pace: Pace,
    pub(super) warm_up: Duration,
    pub(super) run: Duration,
    /// Number of purchases after which the run ends early.
    pub(super) purchases_max: u64,
    /// The first idempotency key; each purchase uses the next.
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
}

struct Tally {
    sent: u64,
    counted: u64,
    latency: Histogram<u64>,
    /// The latencies of each second, in µs.
    seconds: Vec<Vec<u64>>,
    errors: BTreeMap<String, u64>,
    orders: Vec<[u8; ID_BYTES]>,
}

/// Runs a workload and returns when every purchase has ended.
pub(super) async fn buy(pool: &mut Pool, load: &HttpLoad<'_>) -> HttpLoadResult {
    let (seconds, errors, orders) = Default::default();
    let tally = RefCell::new(Tally { sent: 0, counted: 0, latency: new_histogram(), seconds, errors, orders });
    let counts_from = Instant::now() + load.warm_up;
    let run = Run { load, counts_from, ends: counts_from + load.run, tally };
    // One thread, so that no memory is shared between cores.
    futures::future::join_all(pool.0.iter_mut().map(|(endpoint, open)| run.connection(endpoint, open))).await;
    let Tally { counted, latency, seconds, errors, orders, .. } = run.tally.into_inner();
    let done = RunResult {
        acknowledged: orders.len() as u64,
        counted,
        counted_ms: millis(load.run),
        latency: Latency::of(&latency),
        errors,
        orders: Vec::new(),
    };
    HttpLoadResult { done, orders, seconds: seconds.into_iter().map(Second::of).collect() }
}

impl Run<'_> {
    async fn connection(&self, endpoint: &Endpoint, open: &mut Option<Connection>) {
        let load = self.load;
        let mut request = PurchaseRequest::new(endpoint, PASSWORD, load.batch);
        let (purchases, started) = (request.purchases(), self.counts_from - load.warm_up);
        loop {
            let (before, now) = (self.tally.borrow().sent, Instant::now());
            let due = match load.pace {
                Pace::Open(rate) | Pace::Flood(rate) => {
                    started + Duration::from_micros(before * 1_000_000 / rate.max(1))
                }
                Pace::Closed | Pace::BackingOff => now,
            };
            let is_cut_off = matches!(load.pace, Pace::Flood(_)) && now >= self.ends;
            if due >= self.ends || is_cut_off || before >= load.purchases_max {
                return;
            }
            self.tally.borrow_mut().sent += purchases as u64;
            if due > now {
                tokio::time::sleep_until(due.into()).await;
            }
            let bytes = request.patched(load.first_key + before, |key| {
                let products = if load.buyers.is_roaming(key) { load.roaming_products } else { load.products };
                let product = &products[usize::try_from(key).unwrap_or_default() % products.len()];
                (load.buyers.of(key).number(), product)
            });
            let Some(orders) = self.send_with_retries(endpoint, open, bytes, purchases).await else { continue };
            (load.each)(due, due.elapsed());
            if load.pace != Pace::BackingOff {
                self.record(due);
            }
            let mut tally = self.tally.borrow_mut();
            tally.orders.extend(orders);
            if (self.counts_from..=self.ends).contains(&Instant::now()) {
                tally.counted += purchases as u64;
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

    /// Retries a request until all its purchases are acknowledged. Returns `None` if it is rejected or times out.
    async fn send_with_retries(
        &self,
        endpoint: &Endpoint,
        open: &mut Option<Connection>,
        request: &[u8],
        purchases: usize,
    ) -> Option<Vec<[u8; ID_BYTES]>> {
        let (abandon, backs_off) = (Instant::now() + ATTEMPTS_MAX, self.load.pace == Pace::BackingOff);
        while Instant::now() < abandon {
            let attempt = async {
                let mut connection = match open.take() {
                    Some(connection) => connection,
                    None => Connection::open(endpoint).await?,
                };
                let response = connection.send(request).await?;
                let orders: Vec<_> = orders_of(response.body).take(purchases).collect();
                let answer = (response.status, response.retry_after, orders);
                *open = Some(connection);
                Ok::<_, std::io::Error>(answer)
            };
            let (sent, mut pause) = (Instant::now(), RETRY_DELAY);
            let outcome = tokio::time::timeout(ATTEMPT_TIMEOUT, attempt).await;
            if backs_off {
                self.record(sent);
            }
            match outcome {
                Ok(Ok((200 | 201, _, orders))) if orders.len() == purchases => return Some(orders),
                Ok(Ok((200, ..))) => self.error("batch_incomplete".to_owned()),
                Ok(Ok((status, retry_after, _))) => {
                    self.error(format!("http_{status}"));
                    if !matches!(status, 429 | 503 | 504) {
                        return None;
                    }
                    pause = retry_after.filter(|_| backs_off).unwrap_or(pause);
                }
                Ok(Err(error)) => self.error(format!("connection_{:?}", error.kind()).to_lowercase()),
                Err(_) => self.error("attempt_timed_out".to_owned()),
            }
            tokio::time::sleep(pause).await;
        }
        self.error("timed_out".to_owned());
        None
    }
}

/// Reads every order with one connection per endpoint, and returns the number that are missing or not paid.
pub(super) async fn missing(endpoints: &[Endpoint], orders: &[[u8; ID_BYTES]]) -> std::io::Result<u64> {
    let share = orders.len().div_ceil(endpoints.len()).max(1);
    let lookups = orders.chunks(share).zip(endpoints).map(|(orders, endpoint)| async move {
        let mut connection = Connection::open(endpoint).await?;
        let mut missing = 0;
        for order in orders {
            let request = endpoint.get(&format!("/v1/orders/{}", String::from_utf8_lossy(order)));
            let response = connection.send(request.as_bytes()).await?;
            let is_there = response.status == 200
                && orders_of(response.body).next().as_ref() == Some(order)
                && is_paid(response.body);
            missing += u64::from(!is_there);
        }
        Ok::<u64, std::io::Error>(missing)
    });
    let counts = futures::future::try_join_all(lookups).await?;
    Ok(counts.into_iter().sum())
}

/// Returns `true` if the order is paid. The benchmark reverses no orders.
fn is_paid(body: &[u8]) -> bool {
    [&b"\"status\":\"paid\""[..], b"\"status\":\"delivering\"", b"\"status\":\"delivered\""]
        .iter()
        .any(|status| body.windows(status.len()).any(|window| window == *status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn visitors_make_their_share_of_the_purchases() {
        let [local, visitor] = ["18912345678", "18987654321"].map(|number| number.parse().expect("a number"));
        for roaming_percent in [0, 10, 37, 100] {
            let buyers = Buyers { local: vec![local], visitors: vec![visitor], roaming_percent };
            assert_eq!((0..100).filter(|key| buyers.of(*key) == visitor).count() as u64, roaming_percent);
        }
    }
}
