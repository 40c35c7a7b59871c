//! Client workload of a chaos run: purchases, transfers, refunds, reversals, balance reads and repeated requests. Each
//! client runs one operation at a time and records every response.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_client::{Client, Request, Response, endpoints, yuan};
use mpss_harness::processes::harness::{Harness, Job, Kind, NewProduct, PASSWORD, purchase};
use mpss_harness::processes::number_table;
use mpss_harness::processes::seeded::SeededRng;
use mpss_harness::processes::test_cluster::{NATIONAL, TestCluster};
use serde_json::{Value, json};

use super::history::{Event, History, Outcome};
use crate::record::Violation;

/// Number of subscribers per province.
const SUBSCRIBERS_PER_PROVINCE: usize = 10;
/// Initial balance of each account, in fen. With prices of a few fen, no account reaches a limit.
const FIRST_BALANCE: i64 = 500_000;
/// Prices, in fen.
const LOCAL_PRICE: i64 = 3;
const REFUSED_PRICE: i64 = 4;
const NATIONAL_PRICE: i64 = 5;
const ROAMING_PRICE: i64 = 7;
/// Timeout of one attempt. It is shorter than the node's own timeout, so that clients retry at another node while the
/// first may still be working.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for all attempts of a request, after which the outcome is unknown.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);
/// Delay between two requests of one client, which leaves CPU time for the nodes.
const THINK_TIME: Duration = Duration::from_millis(15);
/// Number of requests that a client keeps in order to repeat them.
const PAST_REQUESTS_MAX: usize = 64;

/// Products on sale, and subscribers by province.
#[derive(Debug)]
pub struct Market {
    /// The provinces, without the national platform.
    pub provinces: Vec<String>,
    subscribers: BTreeMap<String, Vec<String>>,
    local: BTreeMap<String, String>,
    roaming: BTreeMap<String, String>,
    refused_by_sp: BTreeMap<String, String>,
    national: String,
}

/// Returns the id of the province's SP whose deliveries are checked after the run.
#[must_use]
pub fn sp_of(province: &str) -> String {
    format!("sp-{province}")
}

impl Market {
    /// Admits SPs, publishes products and opens accounts.
    ///
    /// # Panics
    /// If any request is refused, since no fault is active yet.
    pub async fn open(harness: Harness<'_>, provinces: &[String], seeded: &mut SeededRng) -> Self {
        let mut market = Self {
            provinces: provinces.to_vec(),
            subscribers: BTreeMap::new(),
            local: BTreeMap::new(),
            roaming: BTreeMap::new(),
            refused_by_sp: BTreeMap::new(),
            national: String::new(),
        };
        for province in provinces {
            let sp = harness.admit_sp(province, &sp_of(province)).await;
            let refusing = format!("refusing-{province}");
            harness.cluster.set_sp_behaviour(&refusing, json!({"mode": "refuses"})).await;
            let refusing = harness.admit_sp(province, &refusing).await;
            let publish = async |sp: &str, scope: &str, price: i64| {
                harness.publish(province, &NewProduct::new(sp, &format!("{scope} {price}"), scope, price)).await
            };
            market.local.insert(province.clone(), publish(&sp, "local", LOCAL_PRICE).await);
            market.roaming.insert(province.clone(), publish(&sp, "roaming", ROAMING_PRICE).await);
            market.refused_by_sp.insert(province.clone(), publish(&refusing, "local", REFUSED_PRICE).await);
            let numbers = number_table::subscribers_of(province, SUBSCRIBERS_PER_PROVINCE, seeded);
            for number in &numbers {
                harness.open_with(province, number, FIRST_BALANCE).await;
            }
            market.subscribers.insert(province.clone(), numbers);
        }
        let sp = harness.admit_sp(NATIONAL, &sp_of(NATIONAL)).await;
        market.national =
            harness.publish(NATIONAL, &NewProduct::new(&sp, "national", "national", NATIONAL_PRICE)).await;
        market
    }

    /// Returns the `turn`th of a series of purchases at `serving` that are valid at any time.
    pub fn plain_purchase(&self, serving: &str, key: &str, turn: usize) -> Request {
        let home = if serving == NATIONAL { &self.provinces[turn % self.provinces.len()] } else { serving };
        let product = if serving == NATIONAL { &self.national } else { &self.local[home] };
        let buyers = &self.subscribers[home];
        purchase(key, &buyers[turn % buyers.len()], product, None)
    }
}

/// One client of the workload.
#[derive(Debug)]
pub struct Worker<'a> {
    /// Business client, which records what is acknowledged.
    pub harness: Harness<'a>,
    /// Products on sale, and subscribers by province.
    pub market: &'a Market,
    /// Destination of all events.
    pub history: &'a History,
    /// Violations in which one request received two different responses.
    pub contradictions: &'a std::sync::Mutex<Vec<Violation>>,
    number: usize,
    seeded: SeededRng,
    past_requests: VecDeque<PastRequest>,
}

/// A request and its response, kept in order to repeat it.
#[derive(Debug, Clone)]
struct PastRequest {
    province: String,
    job: Job,
    response: Response,
    /// Whether the whole response must be identical on a repeat. Otherwise only the status, ids, amount and code must
    /// be.
    is_exact: bool,
}

/// Returns an HTTP client with the workload's short timeout per attempt.
#[must_use]
pub fn caller(cluster: &TestCluster) -> Client {
    cluster.new_client("workload").recording().with_attempt_timeout(ATTEMPT_TIMEOUT)
}

impl<'a> Worker<'a> {
    /// Creates the client with the given `number`.
    #[must_use]
    pub fn new(
        harness: Harness<'a>,
        market: &'a Market,
        history: &'a History,
        contradictions: &'a std::sync::Mutex<Vec<Violation>>,
        number: usize,
        seeded: SeededRng,
    ) -> Self {
        Self { harness, market, history, contradictions, number, seeded, past_requests: VecDeque::new() }
    }

    /// Runs random operations, one at a time, until `stop` is set.
    pub async fn run_until_stopped(mut self, stop: &AtomicBool) {
        for turn in 0_u64.. {
            if stop.load(Ordering::Relaxed) {
                return;
            }
            let key = format!("w{}-{turn}", self.number);
            self.run_random_operation(&key).await;
            tokio::time::sleep(THINK_TIME).await;
        }
    }

    async fn run_random_operation(&mut self, key: &str) {
        let market = self.market;
        let home = self.seeded.pick(&market.provinces).clone();
        let buyer = self.seeded.pick(&market.subscribers[&home]).clone();
        match self.seeded.below(28) {
            0..7 => self.buy(key, "local", &home, &buyer, &market.local[&home], None).await,
            7..10 => {
                let others: Vec<_> = market.provinces.iter().filter(|other| **other != home).cloned().collect();
                match others.is_empty() {
                    true => self.buy(key, "local", &home, &buyer, &market.local[&home], None).await,
                    false => {
                        let visited = self.seeded.pick(&others).clone();
                        let product = &market.roaming[&visited];
                        self.buy(key, "roaming", &visited, &buyer, product, Some(&visited)).await;
                    }
                }
            }
            10..13 => self.buy(key, "national", NATIONAL, &buyer, &market.national, None).await,
            13 => {
                let request = purchase(key, &buyer, &market.refused_by_sp[&home], None);
                let job = Job { request, kind: Kind::Purchase { sp_accepts: false } };
                self.run("refused by SP", &home, &buyer, job, true).await;
            }
            14..16 => self.transfer(key, &home, &buyer).await,
            16 => {
                if let Some((serving, order, amount)) = self.random_paid_order() {
                    let part = 1 + i64::try_from(self.seeded.below(amount.unsigned_abs())).expect("an amount");
                    let request = endpoints::refund_order(&order, &yuan(part), "buyer request").with_key(key);
                    let kind = Kind::Refund { order_id: order.clone(), amount: part };
                    self.run("refund", &serving, &order, Job { request, kind }, false).await;
                }
            }
            17 => {
                if let Some((serving, order, _)) = self.random_paid_order() {
                    let request = endpoints::reverse_order(&order, "buyer request").with_key(key);
                    let kind = Kind::Reversal { order_id: order.clone() };
                    self.run("reversal", &serving, &order, Job { request, kind }, false).await;
                }
            }
            18 => self.buy_at_all_nodes(key, &home, &buyer).await,
            19..21 => self.repeat_request().await,
            _ => self.read_balance(&home, &buyer).await,
        }
    }

    async fn buy(
        &mut self,
        key: &str,
        flow: &'static str,
        serving: &str,
        buyer: &str,
        product: &str,
        location: Option<&str>,
    ) {
        let job = Job { request: purchase(key, buyer, product, location), kind: Kind::Purchase { sp_accepts: true } };
        // Other purchases are paid by another province, so their first response may precede the payment.
        self.run(flow, serving, buyer, job, flow == "local").await;
    }

    async fn transfer(&mut self, key: &str, home: &str, payer: &str) {
        let to = self.seeded.pick(&self.market.provinces).clone();
        let payee = self.seeded.pick(&self.market.subscribers[&to]).clone();
        let amount = 1 + i64::try_from(self.seeded.below(50)).expect("small");
        let request = endpoints::make_transfer(payer, &payee, &yuan(amount), PASSWORD).with_key(key).cast();
        let kind = Kind::Transfer { payer: payer.into(), payee };
        let job = Job { request, kind };
        self.run("transfer", home, payer, job, false).await;
    }

    /// Sends the same purchase to all nodes of a province concurrently. It must create only one order.
    async fn buy_at_all_nodes(&mut self, key: &str, home: &str, buyer: &str) {
        let query = purchase(key, buyer, &self.market.local[home], None);
        let job = Job { request: query, kind: Kind::Purchase { sp_accepts: true } };
        let started = self.history.now();
        let (client, request) = (self.harness.client, &job.request);
        let sent =
            self.harness.cluster.urls(home).into_iter().map(|url| async move {
                client.send_within(&[url], request, ATTEMPT_TIMEOUT).await.map_err(String::from)
            });
        let responses: Vec<_> = futures::future::join_all(sent).await;
        for response in &responses {
            self.record_outcome("at all nodes", home, buyer, &job, started, response);
        }
        let done: Vec<&Response> = responses.iter().flatten().filter(|response| response.is_success()).collect();
        for pair in done.windows(2) {
            self.compare(&job, pair[0], pair[1], true);
        }
    }

    /// Repeats an earlier request at a random node. The response must be the same.
    async fn repeat_request(&mut self) {
        if self.past_requests.is_empty() {
            return;
        }
        let which = self.seeded.index(self.past_requests.len());
        let PastRequest { province, job, response, is_exact } = self.past_requests[which].clone();
        let started = self.history.now();
        let repeated = self.send(&province, &job.request).await;
        self.record(
            "repeated request",
            &province,
            "an earlier request",
            job.request.key.as_deref(),
            started,
            &repeated,
        );
        if let Ok(repeated) = repeated {
            self.compare(&job, &response, &repeated, is_exact);
        }
    }

    /// Reads a balance from a random node.
    async fn read_balance(&mut self, home: &str, msisdn: &str) {
        let account = self.harness.record.rows().wallets[msisdn].account_id.clone();
        let started = self.history.now();
        let response = self.send(home, &endpoints::account(&account).cast()).await;
        self.record("balance", home, &account, None, started, &response);
    }

    async fn run(&mut self, flow: &'static str, province: &str, about: &str, job: Job, is_exact: bool) {
        let started = self.history.now();
        let response = self.send(province, &job.request).await;
        self.record_outcome(flow, province, about, &job, started, &response);
        if let Ok(response) = response {
            if self.past_requests.len() == PAST_REQUESTS_MAX {
                self.past_requests.pop_front();
            }
            self.past_requests.push_back(PastRequest { province: province.into(), job, response, is_exact });
        }
    }

    /// Sends a request to the nodes of a province in turn, starting with a random one.
    async fn send(&mut self, province: &str, request: &Request) -> Result<Response, String> {
        let mut urls = self.harness.cluster.urls(province);
        let first = self.seeded.index(urls.len());
        urls.rotate_left(first);
        let response = self.harness.client.send_within(&urls, request, REQUEST_TIMEOUT).await?;
        // After a server error the outcome is unknown.
        if response.status >= 500 { Err(format!("{} {}", response.status, response.body)) } else { Ok(response) }
    }

    fn record_outcome(
        &self,
        flow: &'static str,
        province: &str,
        about: &str,
        job: &Job,
        started: Duration,
        response: &Result<Response, String>,
    ) {
        match response {
            Ok(response) => self.harness.record.add(province, &job.kind, response),
            Err(_) => self.harness.record.rows().unknown.push((province.into(), job.clone())),
        }
        self.record(flow, province, about, job.request.key.as_deref(), started, response);
    }

    fn record(
        &self,
        flow: &'static str,
        province: &str,
        about: &str,
        key: Option<&str>,
        started: Duration,
        response: &Result<Response, String>,
    ) {
        self.history.record(Event {
            caller: self.number,
            flow,
            target: province.into(),
            key: key.map(str::to_owned),
            about: about.into(),
            started,
            ended: self.history.now(),
            outcome: Outcome::of(response),
        });
    }

    fn compare(&self, job: &Job, first: &Response, repeated: &Response, is_exact: bool) {
        let Some(what) = contradiction(first, repeated, is_exact) else { return };
        let key = job.request.key.clone().unwrap_or_default();
        let at_ms = u64::try_from(self.history.now().as_millis()).unwrap_or(u64::MAX);
        let context = self.harness.client.attempts().about(&key);
        let context = context.lines().map(|what| crate::record::Line { at_ms, what: what.into() }).collect();
        self.contradictions.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push(Violation {
            property: "a repeated request gets the same response".into(),
            clause: "source §5.3: idempotency".into(),
            what: format!("request {key}: {what}"),
            at_ms,
            context,
        });
    }

    /// Picks a random order that is recorded as paid and accepted by its SP. Returns its serving province, id and
    /// amount.
    fn random_paid_order(&mut self) -> Option<(String, String, i64)> {
        let rows = self.harness.record.rows();
        let orders: Vec<_> = rows.orders.iter().filter(|(_, order)| order.paid && order.sp_accepts).collect();
        if orders.is_empty() {
            return None;
        }
        let (id, order) = orders[self.seeded.index(orders.len())];
        Some((order.serving.clone(), id.clone(), order.amount))
    }
}

/// Describes the difference between two responses to one request, if any.
fn contradiction(first: &Response, repeated: &Response, is_exact: bool) -> Option<String> {
    const NAMES: [&str; 6] = ["order_id", "payment_id", "refund_id", "transfer_id", "amount", "code"];
    let describe = |response: &Response| format!("{} {}", response.status, response.body);
    let differs = if is_exact {
        (first.status, &first.body) != (repeated.status, &repeated.body)
    } else {
        let part = |body: &Value, name: &str| body[name].clone();
        first.status != repeated.status
            || NAMES.iter().any(|name| part(&first.body, name) != part(&repeated.body, name))
    };
    differs.then(|| format!("first {}, then {}", describe(first), describe(repeated)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response(status: u16, body: Value) -> Response {
        mpss_routing::PeerReply { status, headers: Vec::new(), body: body.to_string().into() }.into()
    }

    #[test]
    fn differing_repeated_response_is_detected() {
        let first = response(201, json!({"order_id": "O1", "status": "paying", "log_index": 4}));
        let moved_on = response(201, json!({"order_id": "O1", "status": "paid", "log_index": 5}));
        let other = response(201, json!({"order_id": "O2", "status": "paying", "log_index": 4}));
        let refused = response(422, json!({"code": "insufficient_funds"}));
        assert_eq!(contradiction(&first, &first, true), None);
        assert_eq!(contradiction(&first, &moved_on, false), None, "only status, ids, amount and code are compared");
        assert!(contradiction(&first, &moved_on, true).is_some());
        assert!(contradiction(&first, &other, false).is_some_and(|what| what.contains("O2")));
        assert!(contradiction(&first, &refused, false).is_some());
        assert!(contradiction(&refused, &response(422, json!({"code": "wrong_password"})), false).is_some());
    }
}
