//! Simulator for any number of service providers (SPs), reached with JSON over HTTP, with SOAP, or in process.
//!
//! An SP is created by its first webhook and accepts orders by default. A duplicate webhook (same `webhook_id`) gets a
//! response but is executed only once; executions and requests are counted separately.
//!
//! After `PUT /simulator/platform-keys`, webhooks must be signed with one of those keys. An SP with its own key
//! (`PUT /simulator/sps/{name}/key`) sends signed requests to nodes on demand (`POST /simulator/sps/{name}/requests`).
//!
//! Every bill number that ends in digits exists at every SP. Its last six digits are the amount due in fen, so
//! `E-2026-10-008650` is 86.50 yuan; if they are all zero, the bill is unknown. A bill is paid from the acceptance of
//! an order for it until that order is cancelled. Its customer is the part of the number before the first `-`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_gateways::NoResponse;
use mpss_gateways::sp::{self as wire, BillQuery, BillResponse, BillStatus, SpGateway, WebhookKind};
use mpss_runtime::{BoxFuture, Clock};
use mpss_secrets::message_signature::Signer;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::fifo_map::FifoMap;
use super::silence;
use super::sp_signing::{OutboundRequest, OwnKey, PlatformKeys, WebhookVerifier, send_signed};

mod books;
mod isag;

pub use books::{EventFeed, EventPage, MoneyEvent, MoneyEventKind, SpBooks};

/// Number of trailing digits of a bill number that give the amount due in fen.
const BILL_DIGITS: usize = 6;
/// Maximum number of orders kept per SP.
const ORDERS_MAX: usize = 200_000;
/// Maximum number of webhook ids kept per SP.
const WEBHOOKS_MAX: usize = 400_000;
/// Maximum number of SPs per simulator.
const SPS_MAX: usize = 10_000;
/// Maximum delay in slow mode, in ms.
const DELAY_MS_MAX: u64 = 600_000;
/// Maximum size of a request body, in bytes.
const BODY_BYTES_MAX: usize = 8 << 20;
/// Response body in garbage mode.
const GARBAGE: &str = "{\"results\": [}\u{0}garbage";

/// Returns the amount due on bill `number` in fen, or `None` if there is no such bill.
#[must_use]
pub fn amount_due(number: &str) -> Option<u32> {
    let digits = number.len() - number.trim_end_matches(|c: char| c.is_ascii_digit()).len();
    number[number.len() - digits.min(BILL_DIGITS)..].parse().ok().filter(|fen| *fen > 0)
}

/// How an SP responds to a delivery webhook.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Accepts every order.
    #[default]
    Accepts,
    /// Refuses every order.
    Refuses,
    /// Receives the request and never responds.
    Silent,
    /// Accepts after `delay_ms`.
    Slow,
    /// Accepts, then lists an unknown order, then lists the order again as refused.
    Duplicates,
    /// Accepts every other order of a request and ignores the rest.
    Partial,
    /// Responds with 200 and a malformed body.
    Garbage,
}

/// Behaviour of a simulated SP, by product.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Behaviour {
    /// Mode for products not listed in `products`.
    pub mode: Mode,
    /// Latency of a slow SP, in ms.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub delay_ms: u64,
    /// Mode overrides by product id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub products: BTreeMap<String, Mode>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_zero(value: &u64) -> bool {
    *value == 0
}

impl From<Mode> for Behaviour {
    fn from(mode: Mode) -> Self {
        Self { mode, ..Self::default() }
    }
}

impl Behaviour {
    fn mode_for(&self, product: &str) -> Mode {
        self.products.get(product).copied().unwrap_or(self.mode)
    }
}

/// An SP's record of one order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderRecord {
    /// Number of delivery webhooks received, including duplicates.
    pub deliver_webhooks: u64,
    /// Number of cancellation webhooks received, including duplicates.
    pub cancel_webhooks: u64,
    /// Number of deliveries; more than one would be a double delivery.
    pub delivered: u64,
    /// `true` if the order was cancelled.
    pub cancelled: bool,
    /// The bill that the order pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill_number: Option<String>,
}

struct Sp {
    behaviour: Behaviour,
    requests: u64,
    webhooks: u64,
    repetitions: u64,
    delivered: u64,
    refused: u64,
    cancelled: u64,
    /// Number of requests rejected for a missing or invalid signature.
    not_signed: u64,
    /// Signs its requests to the platform.
    signer: Option<Arc<Signer>>,
    webhook_ids: FifoMap<()>,
    orders: FifoMap<OrderRecord>,
    /// Order that paid each bill.
    bills: FifoMap<Option<String>>,
}

impl Default for Sp {
    fn default() -> Self {
        Self {
            behaviour: Behaviour::default(),
            requests: 0,
            webhooks: 0,
            repetitions: 0,
            delivered: 0,
            refused: 0,
            cancelled: 0,
            not_signed: 0,
            signer: None,
            webhook_ids: FifoMap::new(WEBHOOKS_MAX),
            orders: FifoMap::new(ORDERS_MAX),
            bills: FifoMap::new(ORDERS_MAX),
        }
    }
}

/// All SPs of one simulator. Cheap to clone.
#[derive(Clone, Default)]
pub struct SpSimulator {
    /// The ledger of all SPs. If both locks are needed, lock `sps` first.
    pub book: Arc<Mutex<SpBooks>>,
    feed: Option<Arc<dyn EventFeed>>,
    sps: Arc<Mutex<BTreeMap<String, Sp>>>,
    /// Verifies webhooks once the platform's keys are set.
    checks: Arc<Mutex<Option<Arc<WebhookVerifier>>>>,
    /// Fixed responses to bill queries, by bill number, which override the rule for amounts due.
    pub bills: Arc<Mutex<BTreeMap<String, BillResponse>>>,
    /// The webhook requests received in process, oldest first.
    pub batches: Arc<Mutex<Vec<Vec<wire::Webhook>>>>,
}

impl std::fmt::Debug for SpSimulator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SpSimulator").field("sps", &self.sps.lock().len()).finish_non_exhaustive()
    }
}

impl SpSimulator {
    /// Creates a simulator without SPs.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Uses `clock` to date ledger entries.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> Self {
        self.book.lock().books.set_clock(clock);
        self
    }

    /// Makes the SPs read refunds and prizes from `feed`.
    #[must_use]
    pub fn with_feed(self, feed: Arc<dyn EventFeed>) -> Self {
        Self { feed: Some(feed), ..self }
    }

    /// Sets an SP's behaviour.
    pub fn behave(&self, sp: &str, behaviour: impl Into<Behaviour>) {
        self.with_sp(sp, |sp| sp.behaviour = behaviour.into());
    }

    /// Returns an SP's record of one order.
    #[must_use]
    pub fn order(&self, sp: &str, order: &str) -> Option<OrderRecord> {
        self.sps.lock().get(sp)?.orders.get(order).cloned()
    }

    /// Returns the order that has paid an SP's bill.
    #[must_use]
    pub fn bill_paid_by(&self, sp: &str, number: &str) -> Option<String> {
        self.sps.lock().get(sp)?.bills.get(number)?.clone()
    }

    /// Returns the number of webhooks that all SPs have received, and how many of them were duplicates.
    #[must_use]
    pub fn webhook_counts(&self) -> (u64, u64) {
        self.sps.lock().values().fold((0, 0), |(all, repeated), sp| (all + sp.webhooks, repeated + sp.repetitions))
    }

    /// Executes webhooks at `sp` and returns its results at once, ignoring its latency.
    pub fn execute(&self, sp: &str, webhooks: &[wire::Webhook]) -> Vec<wire::WebhookResult> {
        self.receive(sp, &Vec::from_iter(webhooks.iter().map(Webhook::from))).results()
    }

    /// Returns the status of a bill at `sp`, ignoring its mode.
    #[must_use]
    pub fn bill_status(&self, sp: &str, number: &str) -> BillResponse {
        if let Some(fixed) = self.bills.lock().get(number) {
            return fixed.clone();
        }
        let Some(fen) = amount_due(number) else { return BillResponse::UNKNOWN };
        let bill = BillResponse { customer: number.split('-').next().map(str::to_owned), ..BillResponse::UNKNOWN };
        if self.bill_paid_by(sp, number).is_some() {
            return BillResponse { status: BillStatus::Paid, ..bill };
        }
        let amount = Some(mpss_formats::amount::yuan(fen));
        BillResponse { status: BillStatus::Due, amount, payer: Some("李*".to_owned()), ..bill }
    }

    /// Returns the webhook endpoints and the test control endpoints.
    pub fn router(&self) -> Router {
        Router::new()
            .route("/sps/{name}/webhooks", post(receive_webhooks))
            .route("/sps/{name}/isag", post(isag::receive))
            .route(super::books::PATH, get(books::file))
            .route("/simulator/sps", get(list))
            .route("/simulator/platform-keys", put(set_platform_keys))
            .route("/simulator/sps/{name}/key", put(set_key))
            .route("/simulator/sps/{name}/requests", post(request_node))
            .route("/simulator/sps/{name}", put(set_behaviour).get(get_status))
            .route("/simulator/sps/{name}/orders/{order}", get(get_order))
            .layer(axum::extract::DefaultBodyLimit::max(BODY_BYTES_MAX))
            .with_state(self.clone())
    }

    fn receive(&self, name: &str, webhooks: &[Webhook]) -> Plan {
        self.with_sp(name, |sp| sp.receive(name, webhooks, &mut self.book.lock()))
    }

    fn mode(&self, name: &str, product: &str) -> Mode {
        self.with_sp(name, |sp| sp.behaviour.mode_for(product))
    }

    fn with_sp<R>(&self, name: &str, action: impl FnOnce(&mut Sp) -> R) -> R {
        let mut sps = self.sps.lock();
        if sps.len() >= SPS_MAX && !sps.contains_key(name) {
            // Tests choose the names, so evict the first in sort order to limit memory.
            sps.pop_first();
        }
        action(sps.entry(name.to_owned()).or_default())
    }
}

/// The in-process transport: the SP at `http://{name}` is the SP called `name`.
impl SpGateway for SpSimulator {
    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<wire::Webhook>,
    ) -> BoxFuture<'a, Result<Vec<wire::WebhookResult>, NoResponse>> {
        Box::pin(async move {
            let plan =
                self.receive(url.trim_start_matches("http://"), &Vec::from_iter(webhooks.iter().map(Webhook::from)));
            self.batches.lock().push(webhooks);
            if plan.garbage {
                return serde_json::from_str(GARBAGE).map_err(NoResponse::InvalidJson);
            }
            if plan.results.is_empty() {
                return std::future::pending().await;
            }
            plan.delay().await;
            Ok(plan.results())
        })
    }

    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>> {
        let name = url.trim_start_matches("http://");
        Box::pin(async move {
            match self.mode(name, &query.product_id) {
                Mode::Silent => std::future::pending().await,
                Mode::Garbage => serde_json::from_str(GARBAGE).map_err(NoResponse::InvalidJson),
                _ => Ok(self.bill_status(name, &query.bill_number)),
            }
        })
    }
}

/// Request body of `POST {webhook_url}`.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged)]
enum WebhookBody {
    Webhooks { webhooks: Vec<Webhook> },
    Bill { bill_query: BillQuery },
}

/// The fields of a webhook that an SP uses.
#[derive(Debug, Clone, Deserialize)]
struct Webhook {
    webhook_id: String,
    kind: WebhookKind,
    order_id: String,
    #[serde(default)]
    sp_id: String,
    /// Yuan with two decimal places.
    #[serde(default)]
    amount: String,
    #[serde(default)]
    product_id: String,
    #[serde(default)]
    bill_number: Option<String>,
}

impl From<&wire::Webhook> for Webhook {
    fn from(webhook: &wire::Webhook) -> Self {
        let wire::Webhook { webhook_id, kind, order_id, sp_id, amount, product_id, bill_number, .. } = webhook.clone();
        Self { webhook_id, kind, order_id, sp_id, amount, product_id, bill_number }
    }
}

#[derive(Debug, Clone, Serialize)]
struct OrderResult {
    order_id: String,
    result: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
}

/// Response to one request, computed under the lock and sent after releasing it.
#[derive(Default)]
struct Plan {
    results: Vec<OrderResult>,
    delay_ms: u64,
    garbage: bool,
}

impl Plan {
    fn results(self) -> Vec<wire::WebhookResult> {
        let result = |OrderResult { order_id, result, .. }| wire::WebhookResult { order_id, result: result.to_owned() };
        self.results.into_iter().map(result).collect()
    }

    async fn delay(&self) {
        if self.delay_ms > 0 {
            tokio::time::sleep(Duration::from_millis(self.delay_ms.min(DELAY_MS_MAX))).await;
        }
    }
}

impl Sp {
    /// Records the webhooks, executes each at most once, and plans the response.
    fn receive(&mut self, name: &str, webhooks: &[Webhook], books: &mut SpBooks) -> Plan {
        self.requests += 1;
        let mut plan = Plan::default();
        for (index, webhook) in webhooks.iter().enumerate() {
            self.webhooks += 1;
            books.learn_id(name, webhook);
            let first_time = self.webhook_ids.insert(&webhook.webhook_id);
            self.repetitions += u64::from(!first_time);
            let mode = self.behaviour.mode_for(&webhook.product_id);
            let record = self.orders.entry(&webhook.order_id, OrderRecord::default);
            match webhook.kind {
                WebhookKind::Deliver => record.deliver_webhooks += 1,
                WebhookKind::Cancel => record.cancel_webhooks += 1,
            }
            match mode {
                Mode::Silent => continue,
                Mode::Partial if index % 2 == 1 => continue,
                Mode::Garbage => {
                    plan.garbage = true;
                    continue;
                }
                Mode::Slow => plan.delay_ms = self.behaviour.delay_ms,
                Mode::Accepts | Mode::Refuses | Mode::Duplicates | Mode::Partial => {}
            }
            let payer = webhook.bill_number.as_ref().map(|number| self.bills.entry(number, || None));
            // A bill that another order has paid cannot be paid again.
            let already_paid =
                payer.as_ref().is_some_and(|payer| payer.as_ref().is_some_and(|by| *by != webhook.order_id));
            // A delivery webhook that arrives after the cancellation does not deliver the order.
            let refuses =
                (mode == Mode::Refuses || already_paid || record.cancelled) && webhook.kind == WebhookKind::Deliver;
            record.bill_number.clone_from(&webhook.bill_number);
            match webhook.kind {
                WebhookKind::Deliver if refuses => self.refused += u64::from(first_time),
                WebhookKind::Deliver if record.delivered == 0 => {
                    record.delivered += 1;
                    self.delivered += 1;
                    books.book(name, "sale", webhook);
                    if let Some(payer) = payer {
                        *payer = Some(webhook.order_id.clone());
                    }
                }
                WebhookKind::Deliver => {}
                WebhookKind::Cancel => {
                    if record.delivered > 0 && !record.cancelled {
                        books.book(name, "reversal", webhook);
                    }
                    self.cancelled += u64::from(!record.cancelled);
                    record.cancelled = true;
                    if let Some(payer) = payer.filter(|payer| payer.as_ref() == Some(&webhook.order_id)) {
                        *payer = None;
                    }
                }
            }
            let response = OrderResult {
                order_id: webhook.order_id.clone(),
                result: if refuses { "refused" } else { "accepted" },
                reason: refuses.then_some(if already_paid { "paid already" } else { "not available" }),
            };
            plan.results.push(response);
            if mode == Mode::Duplicates {
                let extra =
                    [("O20200101000000000-44-00000".to_owned(), "accepted"), (webhook.order_id.clone(), "refused")];
                plan.results.extend(extra.map(|(order_id, result)| OrderResult { order_id, result, reason: None }));
            }
        }
        plan
    }

    fn summary(&self, name: &str, orders_limit: usize) -> serde_json::Value {
        let orders: BTreeMap<_, _> = self.orders.newest(orders_limit).collect();
        json!({
            "name": name, "behaviour": self.behaviour, "requests": self.requests, "webhooks": self.webhooks,
            "repetitions": self.repetitions, "delivered": self.delivered, "refused": self.refused,
            "cancelled": self.cancelled, "not_signed": self.not_signed, "orders": orders,
        })
    }
}

async fn receive_webhooks(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let checks = simulator.checks.lock().clone();
    if let Some(fault) = checks.and_then(|checks| checks.check(&method, &uri, &headers, &body).err()) {
        simulator.with_sp(&name, |sp| sp.not_signed += 1);
        return (StatusCode::UNAUTHORIZED, fault.to_string()).into_response();
    }
    let Ok(webhook) = serde_json::from_slice::<WebhookBody>(&body) else {
        return StatusCode::UNPROCESSABLE_ENTITY.into_response();
    };
    let webhooks = match webhook {
        WebhookBody::Webhooks { webhooks } => webhooks,
        WebhookBody::Bill { bill_query } => {
            return match simulator.mode(&name, &bill_query.product_id) {
                Mode::Silent => silence().await,
                Mode::Garbage => garbage(),
                _ => Json(json!({ "bill": simulator.bill_status(&name, &bill_query.bill_number) })).into_response(),
            };
        }
    };
    let plan = simulator.receive(&name, &webhooks);
    if plan.garbage {
        return garbage();
    }
    respond(&plan, webhooks.len(), || Json(json!({ "results": plan.results })).into_response()).await
}

fn garbage() -> Response {
    ([(header::CONTENT_TYPE, "application/json")], GARBAGE).into_response()
}

/// Responds to a request with `webhooks` webhooks as planned: immediately, late or never.
async fn respond(plan: &Plan, webhooks: usize, response: impl FnOnce() -> Response) -> Response {
    if plan.results.is_empty() && webhooks > 0 && !plan.garbage {
        return silence().await;
    }
    plan.delay().await;
    response()
}

async fn set_behaviour(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    Json(behaviour): Json<Behaviour>,
) -> Json<Behaviour> {
    simulator.behave(&name, behaviour.clone());
    Json(behaviour)
}

/// Sets the platform keys that webhooks must be signed with. The body is a node's response to `GET /v1/keys`.
async fn set_platform_keys(State(simulator): State<SpSimulator>, Json(shown): Json<PlatformKeys>) -> StatusCode {
    let Some(checks) = WebhookVerifier::new(&shown) else { return StatusCode::UNPROCESSABLE_ENTITY };
    *simulator.checks.lock() = Some(Arc::new(checks));
    StatusCode::NO_CONTENT
}

/// Sets an SP's signing key.
async fn set_key(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    Json(key): Json<OwnKey>,
) -> StatusCode {
    let Some(signer) = key.signer() else { return StatusCode::UNPROCESSABLE_ENTITY };
    simulator.with_sp(&name, |sp| sp.signer = Some(Arc::new(signer)));
    StatusCode::NO_CONTENT
}

/// Makes an SP send a signed request to a node, and returns the node's response.
async fn request_node(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    Json(request): Json<OutboundRequest>,
) -> Response {
    let Some(signer) = simulator.with_sp(&name, |sp| sp.signer.clone()) else {
        return (StatusCode::CONFLICT, "this SP has no key").into_response();
    };
    match send_signed(&signer, &request).await {
        Ok(response) => Json(response).into_response(),
        Err(error) => (StatusCode::BAD_GATEWAY, error).into_response(),
    }
}

#[derive(Debug, Deserialize)]
struct ShowQuery {
    /// Number of orders to show, newest first.
    orders: Option<usize>,
}

async fn get_status(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    Query(query): Query<ShowQuery>,
) -> Response {
    const ORDERS_LISTED: usize = 100;
    match simulator.sps.lock().get(&name) {
        Some(sp) => Json(sp.summary(&name, query.orders.unwrap_or(ORDERS_LISTED))).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

async fn get_order(State(simulator): State<SpSimulator>, Path((name, order)): Path<(String, String)>) -> Response {
    match simulator.order(&name, &order) {
        Some(record) => Json(record).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

async fn list(State(simulator): State<SpSimulator>) -> Json<serde_json::Value> {
    let sps: Vec<_> = simulator.sps.lock().iter().map(|(name, sp)| sp.summary(name, 0)).collect();
    Json(json!({ "sps": sps }))
}

#[cfg(test)]
mod tests;
