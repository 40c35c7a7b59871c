//! HTTP load generator. In a closed loop each connection has one request in flight and sends the next when it gets the
//! response. A purchase without a response is retried with the same idempotency key, and its latency runs from the
//! first attempt. Every other response is counted by name.
//!
//! In an open loop purchases are due at a fixed rate, and each latency runs from the due time. A stall then counts
//! against every purchase that would have arrived during it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use mpss_domain::Msisdn;

use super::http1::{Connection, ID_BYTES, PurchaseRequest, RequestStyle, orders_of};
use super::latency::{Latency, new_histogram};
use super::proposer::{PASSWORD, RunResult, micros, millis, scattered};

/// Backoff before a retry.
const RETRY_DELAY: Duration = Duration::from_millis(5);
/// Timeout of a single attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for all attempts of a purchase, after which its outcome is unknown.
const ATTEMPTS_MAX: Duration = Duration::from_secs(60);

/// Subscribers of another province, and the roaming products that they buy.
pub(super) type RoamingBuyers<'a> = (&'a [Msisdn], &'a [[u8; ID_BYTES]]);

/// A purchase workload: products, buyers, connections.
pub(super) struct HttpLoad<'a> {
    /// Addresses of the public API, assigned to connections round-robin.
    pub(super) urls: &'a [SocketAddr],
    pub(super) connections: u32,
    /// Buyers' numbers.
    pub(super) buyers: &'a [Msisdn],
    /// Products, chosen round-robin.
    pub(super) products: &'a [[u8; ID_BYTES]],
    /// Buyers and products of every third purchase, if that is to be a roaming purchase.
    pub(super) roaming_buyers: Option<RoamingBuyers<'a>>,
    pub(super) request_style: RequestStyle,
    /// Purchases per second of an open loop; `None` for a closed loop.
    pub(super) rate: Option<u64>,
    pub(super) warm_up: Duration,
    pub(super) run: Duration,
    /// Number of purchases after which the run ends early.
    pub(super) purchases_max: u64,
    /// The first idempotency key; each purchase uses the next.
    pub(super) first_key: u64,
    /// Called with the send time and the latency of each acknowledged purchase.
    pub(super) each: &'a dyn Fn(Instant, Duration),
}

impl<'a> HttpLoad<'a> {
    /// Returns a closed loop of single purchases that runs for an hour.
    pub(super) fn new(
        urls: &'a [SocketAddr],
        connections: u32,
        buyers: &'a [Msisdn],
        products: &'a [[u8; ID_BYTES]],
    ) -> Self {
        Self {
            urls,
            connections,
            buyers,
            products,
            roaming_buyers: None,
            request_style: RequestStyle::Single,
            rate: None,
            warm_up: Duration::ZERO,
            run: Duration::from_secs(3_600),
            purchases_max: u64::MAX,
            first_key: 1,
            each: &|_, _| {},
        }
    }

    /// Returns the buyer and the product of the purchase with this key.
    fn purchase(&self, key: u64) -> (u64, &'a [u8; ID_BYTES]) {
        let (buyers, products) =
            self.roaming_buyers.filter(|_| key.is_multiple_of(3)).unwrap_or((self.buyers, self.products));
        let buyer = buyers[usize::try_from(scattered(key)).unwrap_or_default() % buyers.len()];
        (buyer.number(), &products[usize::try_from(key).unwrap_or_default() % products.len()])
    }
}

/// Result of a purchase workload.
pub(super) struct HttpLoadResult {
    pub(super) done: RunResult,
    /// Every acknowledged order.
    pub(super) orders: Vec<[u8; ID_BYTES]>,
    /// The next unused idempotency key.
    pub(super) next_key: u64,
}

/// State shared by the connections, which all run on one thread.
struct Tally {
    next_key: u64,
    counted: u64,
    latency: Histogram<u64>,
    errors: BTreeMap<String, u64>,
    orders: Vec<[u8; ID_BYTES]>,
}

impl Tally {
    fn error(&mut self, name: String) {
        *self.errors.entry(name).or_default() += 1;
    }
}

/// Runs a workload and returns when every purchase has ended.
pub(super) async fn buy(request: &HttpLoad<'_>) -> HttpLoadResult {
    let ledger = Rc::new(RefCell::new(Tally {
        next_key: request.first_key,
        counted: 0,
        latency: new_histogram(),
        errors: BTreeMap::new(),
        orders: Vec::new(),
    }));
    let counts_from = Instant::now() + request.warm_up;
    let ends = counts_from + request.run;
    let connections = (0..request.connections).map(|number| {
        let url = request.urls[number as usize % request.urls.len()];
        connection(request, url, ledger.clone(), counts_from, ends)
    });
    // One thread, so that no memory is shared between cores.
    futures::future::join_all(connections).await;
    let ledger =
        Rc::try_unwrap(ledger).map_or_else(|_| unreachable!("every connection has ended"), RefCell::into_inner);
    let done = RunResult {
        acknowledged: ledger.orders.len() as u64,
        counted: ledger.counted,
        counted_ms: millis(request.run),
        latency: Latency::of(&ledger.latency),
        errors: ledger.errors,
        orders: Vec::new(),
    };
    HttpLoadResult { done, orders: ledger.orders, next_key: ledger.next_key }
}

async fn connection(
    load: &HttpLoad<'_>,
    url: SocketAddr,
    ledger: Rc<RefCell<Tally>>,
    counts_from: Instant,
    ends: Instant,
) {
    let mut request = PurchaseRequest::new(url, PASSWORD, load.request_style);
    let (mut open, purchases, started) = (None, request.purchases(), counts_from - load.warm_up);
    loop {
        let key = ledger.borrow().next_key;
        let before = key - load.first_key;
        let sent =
            load.rate.map_or_else(Instant::now, |rate| started + Duration::from_micros(before * 1_000_000 / rate));
        if sent >= ends || before >= load.purchases_max {
            return;
        }
        ledger.borrow_mut().next_key += purchases as u64;
        if load.rate.is_some() {
            tokio::time::sleep_until(sent.into()).await;
        }
        let bytes = request.patched(key, |key| load.purchase(key));
        let Some(orders) = send_with_retries(&mut open, url, (bytes, purchases), &ledger).await else { continue };
        let now = Instant::now();
        let mut ledger = ledger.borrow_mut();
        ledger.orders.extend(orders);
        (load.each)(sent, now - sent);
        if sent >= counts_from && (now <= ends || load.rate.is_some()) {
            ledger.counted += purchases as u64;
            ledger.latency.saturating_record(micros(now - sent));
        }
    }
}

/// Retries a request until all its purchases are acknowledged. Returns `None` if it is rejected or times out.
async fn send_with_retries(
    open: &mut Option<Connection>,
    url: SocketAddr,
    (request, purchases): (&[u8], usize),
    ledger: &Rc<RefCell<Tally>>,
) -> Option<Vec<[u8; ID_BYTES]>> {
    let abandon = Instant::now() + ATTEMPTS_MAX;
    loop {
        let error = match tokio::time::timeout(ATTEMPT_TIMEOUT, send_once(open, url, request, purchases)).await {
            Ok(Ok((200 | 201, orders))) if orders.len() == purchases => return Some(orders),
            Ok(Ok((200, _))) => Some("batch_incomplete".to_owned()),
            Ok(Ok((status, _))) => {
                ledger.borrow_mut().error(format!("http_{status}"));
                if !matches!(status, 429 | 503 | 504) {
                    return None;
                }
                None
            }
            Ok(Err(error)) => Some(format!("connection_{:?}", error.kind()).to_lowercase()),
            Err(_) => Some("attempt_timed_out".to_owned()),
        };
        if let Some(error) = error {
            *open = None;
            ledger.borrow_mut().error(error);
        }
        if Instant::now() > abandon {
            ledger.borrow_mut().error("timed_out".to_owned());
            return None;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

async fn send_once(
    open: &mut Option<Connection>,
    url: SocketAddr,
    request: &[u8],
    purchases: usize,
) -> std::io::Result<(u16, Vec<[u8; ID_BYTES]>)> {
    let connection = match open {
        Some(connection) => connection,
        None => open.insert(Connection::open(url).await?),
    };
    let response = connection.send(request).await?;
    Ok((response.status, orders_of(response.body).take(purchases).collect()))
}

/// Reads every order as an auditor and returns the number that are missing or not paid.
pub(super) async fn missing(urls: &[SocketAddr], connections: u32, orders: &[[u8; ID_BYTES]]) -> std::io::Result<u64> {
    let share = orders.len().div_ceil(connections as usize).max(1);
    let lookups = orders.chunks(share).enumerate().map(|(number, orders)| async move {
        let url = urls[number % urls.len()];
        let mut connection = Connection::open(url).await?;
        let mut missing = 0;
        for order in orders {
            let id = std::str::from_utf8(order).unwrap_or_default();
            let request =
                format!("GET /v1/orders/{id} HTTP/1.1\r\nhost: {url}\r\nauthorization: Bearer dev-auditor\r\n\r\n");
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
