//! Well-behaved HTTP clients. Each has an account, retries with the same idempotency key after a lost response or an
//! unknown outcome, and records its responses. Some give up early.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_api_types::Response;
use mpss_domain::products::Application;
use mpss_domain::{Money, ProvinceId};
use mpss_routing::PeerCall;
use mpss_runtime::Random;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::clock::{ms, now};
use super::http::Http;
use super::machine::{PUBLIC_PORT, name_of};
use super::request_outcome::{self, RequestOutcome};
use super::scene::Scene;
use crate::people::{Goods, PASSWORD, Person};
use crate::world::SeededRandom;

/// Price of every product, in fen.
const PRICE: i64 = 200;
/// Opening balance of every subscriber, in fen.
pub const ENDOWMENT: i64 = 1_000_000;
/// Time after the end of the workload within which every request must get a final response.
const FINAL_RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum response time while no fault is active.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(2);
/// Range of the backoff between attempts, in ms.
const BACKOFF_MS: (u64, u64) = (20, 400);

/// The outcomes that one subscriber has received.
#[derive(Debug, Clone, Default)]
pub struct Knows {
    /// Ids of orders with a final response, including declined ones.
    pub orders: BTreeSet<String>,
    /// Number of purchases abandoned with an unknown outcome.
    pub orders_open: usize,
    /// Ids of transfers with a final response.
    pub transfers: BTreeSet<String>,
    /// Number of transfers abandoned with an unknown outcome.
    pub transfers_open: usize,
}

/// The outcomes that all subscribers have received, by number.
pub type Book = Arc<Mutex<BTreeMap<String, (Person, Knows)>>>;

/// Outcome of a request, as its caller sees it.
#[derive(Debug)]
pub enum Ended {
    /// A final response arrived.
    Answered(Response),
    /// The caller gave up.
    Gone {
        /// `true` if an attempt may have been applied.
        unknown: bool,
    },
}

/// Retry policy of a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Patience {
    /// Retries until there is a final response.
    Endless,
    /// Makes one attempt.
    OneTry,
    /// Gives up on a response that says nothing was applied, unless an earlier outcome is unknown.
    Believing,
}

/// A client on one simulated host. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Caller {
    /// Its HTTP client.
    pub http: Http,
    /// State shared by all hosts.
    pub scene: Scene,
    /// Its random generator.
    pub random: Arc<SeededRandom>,
}

impl Caller {
    /// Sends a `POST` request to a province and retries it according to the policy.
    pub async fn ask(&self, province: ProvinceId, path: &str, key: &str, body: &Value, policy: Patience) -> Ended {
        let url = format!("http://{}:{PUBLIC_PORT}", name_of(province));
        let headers = [("content-type", "application/json"), ("idempotency-key", key)];
        let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let (calm, start) = (self.scene.calm(now()), now());
        let (mut unknown, mut short_timeout) = (false, false);
        for attempts in 1_u32.. {
            let timeout = Duration::from_millis(*self.random.pick(&[250, 2_000, 20_000, 20_000]));
            short_timeout |= timeout < RESPONSE_TIME_MAX;
            let (method, body) = ("POST".to_owned(), Bytes::from(body.to_string()));
            let call = PeerCall { method, path: path.to_owned(), headers: headers.to_vec(), body };
            let request_outcome = match request_outcome::of(self.http.send(&url, call, timeout).await) {
                Ok(request_outcome) => request_outcome,
                Err(what) => {
                    self.scene.violated("unambiguous outcome", format!("{key}: {what}"));
                    return Ended::Gone { unknown: true };
                }
            };
            self.scene.count("attempts");
            let backoff_min = match &request_outcome {
                RequestOutcome::Answer(reply) => {
                    if attempts > 1 && unknown {
                        self.scene.count("responses after an unknown outcome");
                    }
                    self.check_response_time(key, calm, start, short_timeout);
                    self.scene.tell(now(), &format!("{key}: {} after {attempts}", reply.status));
                    return Ended::Answered(reply.clone());
                }
                RequestOutcome::Refused(seconds) => {
                    self.scene.count("retryable rejections");
                    seconds * 1_000
                }
                RequestOutcome::Unknown => {
                    self.scene.count("outcomes unknown");
                    unknown = true;
                    0
                }
            };
            let gives_up =
                policy == Patience::Believing && matches!(request_outcome, RequestOutcome::Refused(_)) && !unknown;
            if gives_up {
                self.scene.count("clients that gave up after a rejection");
            }
            if gives_up || policy == Patience::OneTry {
                self.scene.count("requests abandoned");
                self.scene.tell(now(), &format!("{key}: abandoned, outcome unknown: {unknown}"));
                return Ended::Gone { unknown };
            }
            if self.scene.until().is_some_and(|until| now() > until + FINAL_RESPONSE_TIMEOUT) {
                self.scene.violated("eventual response", format!("{key}: no final response after {attempts} attempts"));
                return Ended::Gone { unknown: true };
            }
            let backoff = backoff_min + self.random.between(BACKOFF_MS.0, BACKOFF_MS.1);
            tokio::time::sleep(Duration::from_millis(backoff)).await;
        }
        unreachable!("the loop has no limit");
    }

    /// Checks the response time if no fault was active during the request. Misbehaving clients must not affect it.
    fn check_response_time(&self, key: &str, calm: Option<super::scene::Calm>, start: Duration, short_timeout: bool) {
        if short_timeout || !calm.is_some_and(|calm| self.scene.still(calm)) {
            return;
        }
        self.scene.count("responses without faults");
        let took = now().saturating_sub(start);
        if took > RESPONSE_TIME_MAX {
            self.scene.violated("prompt response", format!("{key}: response after {} ms", ms(took)));
        }
    }

    /// Sends a setup request and returns the response body.
    ///
    /// # Errors
    /// Fails unless the status is 2xx.
    pub async fn must(&self, province: ProvinceId, path: &str, key: &str, body: Value) -> Result<Value, String> {
        match self.ask(province, path, key, &body, Patience::Endless).await {
            Ended::Answered(reply) if reply.status < 300 => Ok(reply.body),
            ended => Err(format!("{province} {path}: {ended:?}")),
        }
    }

    /// Admits an SP and publishes a product.
    ///
    /// # Errors
    /// Fails if a step is refused.
    pub async fn set_out(&self, province: ProvinceId, scope: &'static str) -> Result<Goods, String> {
        let what = format!("{province}-{scope}");
        let sp = json!({ "name": what, "notice_url": "http://sp" });
        let sp = self.must(province, "/v1/sps", &format!("sp-{what}"), sp).await?;
        let terms = json!({
            "sp_id": sp["sp_id"], "title": what, "application": "lottery", "scope": scope,
            "price": Money::fen(PRICE).to_string(), "delivery_deadline_ms": 10_000,
        });
        let product = self.must(province, "/v1/products", &format!("up-{what}"), terms).await?;
        let product = product["product_id"].as_str().unwrap_or_default().to_owned();
        let review = json!({ "decision": "approve" });
        self.must(province, &format!("/v1/products/{product}/review"), &format!("r-{what}"), review).await?;
        self.must(province, &format!("/v1/products/{product}/publish"), &format!("p-{what}"), json!({})).await?;
        Ok(Goods { product, province, scope, application: Application::Lottery, draws: false })
    }

    /// Opens an account with a balance of [`ENDOWMENT`].
    ///
    /// # Errors
    /// Fails if a step is refused.
    pub async fn move_in(&self, home: ProvinceId, msisdn: &str, book: &Book) -> Result<Person, String> {
        let open = json!({ "msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD });
        let account = self.must(home, "/v1/accounts", &format!("open-{msisdn}"), open).await?;
        let account = account["account_id"].as_str().unwrap_or_default().to_owned();
        let amount = Money::fen(ENDOWMENT).to_string();
        let top_up = json!({ "method": "cash", "amount": amount });
        self.must(home, &format!("/v1/accounts/{account}/top-ups"), &format!("top-{msisdn}"), top_up).await?;
        let person = Person { msisdn: msisdn.to_owned(), home, account };
        book.lock().insert(msisdn.to_owned(), (person.clone(), Knows::default()));
        Ok(person)
    }

    /// Makes purchases, transfers and reversals until the workload ends.
    pub async fn live(self, subscriber: Person, others: Arc<Vec<Person>>, goods: Arc<Vec<Goods>>, book: Book) {
        let mut bought: Vec<(ProvinceId, String)> = Vec::new();
        for turn in 0_u32.. {
            tokio::time::sleep(Duration::from_millis(self.random.between(100, 2_500))).await;
            if self.scene.until().is_some_and(|until| now() >= until) {
                return;
            }
            let key = format!("{}-{turn}", subscriber.msisdn);
            let policy = match self.random.below(100) {
                0..15 => Patience::OneTry,
                15..45 => Patience::Believing,
                _ => Patience::Endless,
            };
            match self.random.below(100) {
                0..75 => {
                    let goods = self.random.pick(&goods).clone();
                    if let Some(order) = self.buy(&subscriber, &goods, &key, policy, &book).await {
                        bought.push(order);
                    }
                }
                75..90 => self.transfer(&subscriber, self.random.pick(&others), &key, policy, &book).await,
                _ if !bought.is_empty() => {
                    let (province, order) = self.random.pick(&bought).clone();
                    let path = format!("/v1/orders/{order}/reversal");
                    self.ask(province, &path, &key, &json!({ "reason": "requested by the buyer" }), policy).await;
                    self.scene.count("reversals requested");
                }
                _ => {}
            }
        }
    }

    /// Buys a product, sometimes repeating the request, and returns the serving province and the order id.
    pub async fn buy(
        &self,
        subscriber: &Person,
        goods: &Goods,
        key: &str,
        policy: Patience,
        book: &Book,
    ) -> Option<(ProvinceId, String)> {
        let body = purchase(subscriber, goods);
        // National products are ordered in the home province, all others in the province that sells them.
        let province = if goods.scope == "national" { subscriber.home } else { goods.province };
        let order = note_order(self.ask(province, "/v1/orders", key, &body, policy).await, subscriber, book)?;
        self.scene.count("orders placed");
        if self.random.happens(100_000) {
            let again = self.ask(province, "/v1/orders", key, &body, Patience::Endless).await;
            let again = note_order(again, subscriber, book);
            self.scene.count("orders requested twice");
            if again.as_deref() != Some(order.as_str()) {
                self.scene.violated("exactly once", format!("{key}: order {order}, then {again:?}"));
            }
        }
        Some((serving_of(&order)?, order))
    }

    async fn transfer(&self, subscriber: &Person, payee: &Person, key: &str, policy: Patience, book: &Book) {
        if payee.msisdn == subscriber.msisdn {
            return;
        }
        let body = json!({
            "payer_msisdn": subscriber.msisdn, "payee_msisdn": payee.msisdn, "amount": "1.00",
            "payment_password": PASSWORD,
        });
        let ended = self.ask(subscriber.home, "/v1/transfers", key, &body, policy).await;
        let mut book = book.lock();
        let Some((_, outcomes)) = book.get_mut(&subscriber.msisdn) else { return };
        match ended {
            Ended::Answered(reply) => {
                if let Some(id) = reply.body["transfer_id"].as_str() {
                    outcomes.transfers.insert(id.to_owned());
                    self.scene.count("transfers made");
                }
            }
            Ended::Gone { unknown } => outcomes.transfers_open += usize::from(unknown),
        }
    }
}

/// Returns the request body of a purchase.
#[must_use]
pub fn purchase(subscriber: &Person, goods: &Goods) -> Value {
    json!({
        "msisdn": subscriber.msisdn, "product_id": goods.product, "quantity": 1, "account_kind": "virtual",
        "payment_password": PASSWORD, "channel": "app",
    })
}

/// Records the outcome of a purchase and returns the order id, even if it was declined.
pub fn note_order(ended: Ended, subscriber: &Person, book: &Book) -> Option<String> {
    let mut book = book.lock();
    let (_, outcomes) = book.get_mut(&subscriber.msisdn)?;
    match ended {
        Ended::Answered(reply) => {
            let order = reply.body["order_id"].as_str().map(str::to_owned)?;
            outcomes.orders.insert(order.clone());
            Some(order)
        }
        Ended::Gone { unknown } => {
            outcomes.orders_open += usize::from(unknown);
            None
        }
    }
}

/// Returns the serving province encoded in an order id.
fn serving_of(order: &str) -> Option<ProvinceId> {
    ProvinceId::new(order.split('-').nth(1)?.parse().ok()?)
}
