//! Well-behaved HTTP clients. Each has an account, retries with the same idempotency key after a lost response or an
//! unknown outcome, and records its responses. Some give up early.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_client::{OpenAccountRequest, OrderResponse, PlaceOrderRequest, ProductRequest, Request, Response, endpoints};
use mpss_core::staff::built_in::CHANNEL;
use mpss_domain::products::Application;
use mpss_domain::{Money, ProvinceId};
use mpss_runtime::Random;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::clock::{ms, now};
use super::context::RunContext;
use super::http::Http;
use super::request_outcome::{self, RequestOutcome};
use crate::workload::{PASSWORD, SimProduct, SimSubscriber};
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
pub struct KnownOutcomes {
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
pub type OutcomeLog = Arc<Mutex<BTreeMap<String, (SimSubscriber, KnownOutcomes)>>>;

/// Outcome of a request, as its caller sees it.
#[derive(Debug)]
pub enum RequestResult {
    /// A final response arrived.
    Response(Response),
    /// The caller gave up.
    Abandoned {
        /// `true` if an attempt may have been applied.
        unknown: bool,
    },
}

/// Retry policy of a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetryPolicy {
    /// Retries until there is a final response.
    UntilFinal,
    /// Makes one attempt.
    SingleAttempt,
    /// Gives up on a response that says nothing was applied, unless an earlier outcome is unknown.
    UntilNotApplied,
}

/// A client on one simulated host. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Caller {
    /// Its HTTP client.
    pub http: Http,
    /// State shared by all hosts.
    pub context: RunContext,
    /// Its random generator.
    pub random: Arc<SeededRandom>,
}

impl Caller {
    /// Sends a request to a province and retries it according to the policy.
    pub async fn send<T>(
        &self,
        province: ProvinceId,
        key: &str,
        request: &Request<T>,
        policy: RetryPolicy,
    ) -> RequestResult {
        let request = request.clone().with_key(key);
        let (calm, start) = (self.context.fault_free_mark(now()), now());
        let (mut unknown, mut short_timeout) = (false, false);
        for attempts in 1_u32.. {
            let timeout = Duration::from_millis(*self.random.pick(&[250, 2_000, 20_000, 20_000]));
            short_timeout |= timeout < RESPONSE_TIME_MAX;
            let call = request.message(0);
            let request_outcome = match request_outcome::of(self.http.send(province, call, timeout).await) {
                Ok(request_outcome) => request_outcome,
                Err(what) => {
                    self.context.violated("unambiguous outcome", format!("{key}: {what}"));
                    return RequestResult::Abandoned { unknown: true };
                }
            };
            self.context.count("attempts");
            let backoff_min = match &request_outcome {
                RequestOutcome::Final(reply) => {
                    if attempts > 1 && unknown {
                        self.context.count("responses after an unknown outcome");
                    }
                    self.check_response_time(key, calm, start, short_timeout);
                    self.context.log(now(), &format!("{key}: {} after {attempts}", reply.status));
                    return RequestResult::Response(reply.clone());
                }
                RequestOutcome::NotApplied(seconds) => {
                    self.context.count("retryable rejections");
                    seconds * 1_000
                }
                RequestOutcome::Unknown => {
                    self.context.count("outcomes unknown");
                    unknown = true;
                    0
                }
            };
            let cancels_authorization = policy == RetryPolicy::UntilNotApplied
                && matches!(request_outcome, RequestOutcome::NotApplied(_))
                && !unknown;
            if cancels_authorization {
                self.context.count("clients that gave up after a rejection");
            }
            if cancels_authorization || policy == RetryPolicy::SingleAttempt {
                self.context.count("requests abandoned");
                self.context.log(now(), &format!("{key}: abandoned, outcome unknown: {unknown}"));
                return RequestResult::Abandoned { unknown };
            }
            if self.context.until().is_some_and(|until| now() > until + FINAL_RESPONSE_TIMEOUT) {
                self.context
                    .violated("eventual response", format!("{key}: no final response after {attempts} attempts"));
                return RequestResult::Abandoned { unknown: true };
            }
            let backoff = backoff_min + self.random.between(BACKOFF_MS.0, BACKOFF_MS.1);
            tokio::time::sleep(Duration::from_millis(backoff)).await;
        }
        unreachable!("the loop has no limit");
    }

    /// Checks the response time if no fault was active during the request. Misbehaving clients must not affect it.
    fn check_response_time(
        &self,
        key: &str,
        calm: Option<super::context::FaultFreeMark>,
        start: Duration,
        short_timeout: bool,
    ) {
        if short_timeout || !calm.is_some_and(|calm| self.context.is_fault_free_since(calm)) {
            return;
        }
        self.context.count("responses without faults");
        let took = now().saturating_sub(start);
        if took > RESPONSE_TIME_MAX {
            self.context.violated("prompt response", format!("{key}: response after {} ms", ms(took)));
        }
    }

    /// Sends a setup request and returns the response body.
    ///
    /// # Errors
    /// Fails unless the status is 2xx.
    pub async fn send_expecting_success<T>(
        &self,
        province: ProvinceId,
        key: &str,
        request: &Request<T>,
    ) -> Result<Value, String> {
        match self.send(province, key, request, RetryPolicy::UntilFinal).await {
            RequestResult::Response(reply) if reply.status < 300 => Ok(reply.body),
            ended => Err(format!("{province} {}: {ended:?}", request.path)),
        }
    }

    /// Admits an SP and publishes a product.
    ///
    /// # Errors
    /// Fails if a step is refused.
    pub async fn publish_product(&self, province: ProvinceId, scope: &'static str) -> Result<SimProduct, String> {
        let what = format!("{province}-{scope}");
        let admit = endpoints::admit_sp(&what, "http://sp");
        let sp = self.send_expecting_success(province, &format!("sp-{what}"), &admit).await?;
        let sp = sp["sp_id"].as_str().unwrap_or_default();
        let terms = ProductRequest::new(sp, &what, "lottery", scope, Money::fen(PRICE).to_string());
        let upload = endpoints::upload_product(&ProductRequest { delivery_deadline_ms: Some(10_000), ..terms });
        let product = self.send_expecting_success(province, &format!("up-{what}"), &upload).await?;
        let product = product["product_id"].as_str().unwrap_or_default().to_owned();
        self.send_expecting_success(province, &format!("r-{what}"), &endpoints::approve_product(&product)).await?;
        let publish = endpoints::publish_product(&product).json(json!({}));
        self.send_expecting_success(province, &format!("p-{what}"), &publish).await?;
        Ok(SimProduct {
            product,
            sp: sp.to_owned(),
            machine: None,
            province,
            scope,
            application: Application::Lottery,
            draws: false,
        })
    }

    /// Opens an account with a balance of [`ENDOWMENT`].
    ///
    /// # Errors
    /// Fails if a step is refused.
    pub async fn open_account(
        &self,
        home: ProvinceId,
        msisdn: &str,
        outcome_log: &OutcomeLog,
    ) -> Result<SimSubscriber, String> {
        let open = endpoints::open_account(&OpenAccountRequest::new(msisdn, "virtual", PASSWORD));
        let account = self.send_expecting_success(home, &format!("open-{msisdn}"), &open).await?;
        let account = account["account_id"].as_str().unwrap_or_default().to_owned();
        let top_up = endpoints::top_up_in_cash(&account, &Money::fen(ENDOWMENT).to_string());
        self.send_expecting_success(home, &format!("top-{msisdn}"), &top_up).await?;
        let subscriber = SimSubscriber { msisdn: msisdn.to_owned(), home, account };
        outcome_log.lock().insert(msisdn.to_owned(), (subscriber.clone(), KnownOutcomes::default()));
        Ok(subscriber)
    }

    /// Makes purchases, transfers and reversals until the workload ends.
    pub async fn run(
        self,
        subscriber: SimSubscriber,
        others: Arc<Vec<SimSubscriber>>,
        products: Arc<Vec<SimProduct>>,
        outcome_log: OutcomeLog,
    ) {
        let mut bought: Vec<(ProvinceId, String)> = Vec::new();
        for turn in 0_u32.. {
            tokio::time::sleep(Duration::from_millis(self.random.between(100, 2_500))).await;
            if self.context.until().is_some_and(|until| now() >= until) {
                return;
            }
            let key = format!("{}-{turn}", subscriber.msisdn);
            let policy = match self.random.below(100) {
                0..15 => RetryPolicy::SingleAttempt,
                15..45 => RetryPolicy::UntilNotApplied,
                _ => RetryPolicy::UntilFinal,
            };
            match self.random.below(100) {
                0..75 => {
                    let products = self.random.pick(&products).clone();
                    if let Some(order) = self.buy(&subscriber, &products, &key, policy, &outcome_log).await {
                        bought.push(order);
                    }
                }
                75..90 => self.transfer(&subscriber, self.random.pick(&others), &key, policy, &outcome_log).await,
                _ if !bought.is_empty() => {
                    let (province, order) = self.random.pick(&bought).clone();
                    let reversal = endpoints::reverse_order(&order, "requested by the buyer");
                    self.send(province, &key, &reversal, policy).await;
                    self.context.count("reversals requested");
                }
                _ => {}
            }
        }
    }

    /// Buys a product, sometimes repeating the request, and returns the serving province and the order id.
    pub async fn buy(
        &self,
        subscriber: &SimSubscriber,
        products: &SimProduct,
        key: &str,
        policy: RetryPolicy,
        outcome_log: &OutcomeLog,
    ) -> Option<(ProvinceId, String)> {
        let request = purchase(subscriber, products);
        // National products are ordered in the home province, all others in the province that sells them.
        let province = if products.scope == "national" { subscriber.home } else { products.province };
        let order = record_order(self.send(province, key, &request, policy).await, subscriber, outcome_log)?;
        self.context.count("orders placed");
        if self.random.chance(100_000) {
            let again = self.send(province, key, &request, RetryPolicy::UntilFinal).await;
            let again = record_order(again, subscriber, outcome_log);
            self.context.count("orders requested twice");
            if again.as_deref() != Some(order.as_str()) {
                self.context.violated("exactly once", format!("{key}: order {order}, then {again:?}"));
            }
        }
        Some((serving_of(&order)?, order))
    }

    async fn transfer(
        &self,
        subscriber: &SimSubscriber,
        payee: &SimSubscriber,
        key: &str,
        policy: RetryPolicy,
        outcome_log: &OutcomeLog,
    ) {
        if payee.msisdn == subscriber.msisdn {
            return;
        }
        let request = endpoints::make_transfer(&subscriber.msisdn, &payee.msisdn, "1.00", PASSWORD);
        let ended = self.send(subscriber.home, key, &request, policy).await;
        let mut outcome_log = outcome_log.lock();
        let Some((_, outcomes)) = outcome_log.get_mut(&subscriber.msisdn) else { return };
        match ended {
            RequestResult::Response(reply) => {
                if let Some(id) = reply.body["transfer_id"].as_str() {
                    outcomes.transfers.insert(id.to_owned());
                    self.context.count("transfers made");
                }
            }
            RequestResult::Abandoned { unknown } => outcomes.transfers_open += usize::from(unknown),
        }
    }
}

/// Returns the request for a purchase.
pub fn purchase(subscriber: &SimSubscriber, products: &SimProduct) -> Request<OrderResponse> {
    let mut body = PlaceOrderRequest::new(&subscriber.msisdn, &products.product, PASSWORD);
    body.price = Some(Money::fen(PRICE).to_string().into());
    let request = endpoints::place_order(&body).with_field("account_kind", "virtual");
    if products.scope != "roaming" {
        return request;
    }
    // These nodes have no ISMP, so a channel reports the location.
    request
        .with_field("location", products.province.to_string())
        .header("authorization", format!("Bearer {}", CHANNEL.token))
}

/// Records the outcome of a purchase and returns the order id, even if it was declined.
pub fn record_order(ended: RequestResult, subscriber: &SimSubscriber, outcome_log: &OutcomeLog) -> Option<String> {
    let mut outcome_log = outcome_log.lock();
    let (_, outcomes) = outcome_log.get_mut(&subscriber.msisdn)?;
    match ended {
        RequestResult::Response(reply) => {
            let order = reply.body["order_id"].as_str().map(str::to_owned)?;
            outcomes.orders.insert(order.clone());
            Some(order)
        }
        RequestResult::Abandoned { unknown } => {
            outcomes.orders_open += usize::from(unknown);
            None
        }
    }
}

/// Returns the serving province encoded in an order id.
fn serving_of(order: &str) -> Option<ProvinceId> {
    ProvinceId::new(order.split('-').nth(1)?.parse().ok()?)
}
