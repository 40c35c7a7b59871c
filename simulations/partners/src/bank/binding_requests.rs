//! Simulated card issuer for binding requests (绑卡申请). It receives the webhook and responds according to its
//! scenario.
//!
//! ```text
//!  node ─▶ POST /bank/v1/webhooks ─▶ recorded, deduplicated by request id
//!                 └─ once ─▶ binds ─signed─▶ POST /v1/bank/bindings
//!                            refuses ──────▶ POST /v1/bank/binding-requests/{id}/refusal
//!                            silent: no response; the request expires
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_gateways::bank::webhooks::BindingRequestWebhook;
use mpss_secrets::pan::Pan;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::nodes::{NodeResponse, Nodes};
use crate::signed::SignedRequest;

/// Maximum attempts to deliver a decision, and the interval between them.
const ATTEMPTS_MAX: u32 = 20;
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The bank's decision on a binding request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BindingDecision {
    /// Binds the card.
    #[default]
    Binds,
    /// Refuses the request.
    Refuses,
    /// Never responds.
    Silent,
}

/// Scenario for binding requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BindingRequestScenario {
    /// The decision.
    pub decision: BindingDecision,
    /// Reason given with a refusal.
    pub reason: String,
    /// Payment mode of a bound card.
    pub mode: String,
    /// Delay between the webhook and the decision, in ms.
    pub after_ms: u64,
    /// If `true`, webhooks are rejected with 503.
    pub unavailable: bool,
}

impl Default for BindingRequestScenario {
    fn default() -> Self {
        let (reason, mode) = ("unspecified".into(), "real_time".into());
        Self { decision: BindingDecision::Binds, reason, mode, after_ms: 0, unavailable: false }
    }
}

/// The bank's record of a binding request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ReceivedBindingRequest {
    /// The subscriber's number.
    pub msisdn: String,
    /// Masked card number.
    pub card: String,
    /// Number of webhooks received.
    pub webhooks: u32,
    /// The node's response to the bank's decision.
    pub response: Option<NodeResponse>,
}

/// The bank's records of binding requests and bindings.
#[derive(Debug, Default)]
pub(super) struct BindingRequestState {
    binding_requests: BTreeMap<String, ReceivedBindingRequest>,
    scenario: BindingRequestScenario,
    /// Last status notified, by binding.
    bindings: BTreeMap<String, String>,
}

/// The bank's handler for binding requests. Cheap to clone.
#[derive(Debug, Clone)]
pub struct BindingRequestSimulator {
    book: Arc<Mutex<BindingRequestState>>,
    nodes: Arc<Nodes>,
}

impl BindingRequestSimulator {
    /// Creates a handler that sends its decisions to the node at `url`, signed with `key`.
    #[must_use]
    pub fn new(url: &str, key: Vec<u8>) -> Self {
        Self { book: Arc::default(), nodes: Arc::new(Nodes::new(&[url.to_owned()], key)) }
    }

    /// Like [`BindingRequestSimulator::new`], for several nodes of one province and with the TLS settings of `http`.
    #[must_use]
    pub fn with_http(http: reqwest::ClientBuilder, urls: &[String], key: Vec<u8>) -> Self {
        Self { book: Arc::default(), nodes: Arc::new(Nodes::with_http(http, urls, vec![key])) }
    }

    /// Uses `clock` instead of the system clock to create and verify signatures.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn mpss_runtime::Clock>) -> Self {
        self.nodes.key().set_clock(clock);
        self
    }

    /// Sets the scenario for binding requests.
    pub fn set_scenario(&self, scenario: BindingRequestScenario) {
        self.book.lock().scenario = scenario;
    }

    /// Returns the record of a binding request.
    #[must_use]
    pub fn binding_request(&self, id: &str) -> Option<ReceivedBindingRequest> {
        self.book.lock().binding_requests.get(id).cloned()
    }

    /// Returns the last status of a binding that the bank was notified of.
    #[must_use]
    pub fn binding(&self, id: &str) -> Option<String> {
        self.book.lock().bindings.get(id).cloned()
    }

    /// Returns the webhook endpoint and the test control endpoints.
    pub fn router(&self) -> Router {
        Router::new()
            .route("/bank/v1/webhooks", post(receive_webhook))
            .route("/simulator/bank/binding-requests", put(set_scenario))
            .route("/simulator/bank/binding-requests/{id}", get(get_status))
            .with_state(self.clone())
    }

    /// Returns only the webhook endpoint, at `path`, so that the handlers of several provinces can share a listener.
    pub fn webhook_router(&self, path: &str) -> Router {
        Router::new().route(path, post(receive_webhook)).with_state(self.clone())
    }

    /// Records a binding request. Returns `true` if it is new.
    fn record(&self, webhook: &BindingRequestWebhook, card: &Pan) -> bool {
        let mut book = self.book.lock();
        let binding_request = book.binding_requests.entry(webhook.binding_request_id.clone()).or_default();
        (binding_request.msisdn, binding_request.card) = (webhook.msisdn.clone(), card.to_string());
        binding_request.webhooks += 1;
        binding_request.webhooks == 1
    }

    async fn send_decision(self, webhook: BindingRequestWebhook, scenario: BindingRequestScenario) {
        if scenario.after_ms > 0 {
            tokio::time::sleep(Duration::from_millis(scenario.after_ms)).await;
        }
        let (target, body) = match scenario.decision {
            BindingDecision::Silent => return,
            BindingDecision::Refuses => (
                format!("/v1/bank/binding-requests/{}/refusal", webhook.binding_request_id),
                json!({"reason": scenario.reason}),
            ),
            BindingDecision::Binds => (
                "/v1/bank/bindings".to_owned(),
                json!({
                    "msisdn": webhook.msisdn, "bank": webhook.bank, "card_token": token_of(&webhook.card_number),
                    "card_last_four": webhook.card_number[webhook.card_number.len() - 4..], "mode": scenario.mode,
                    "holder_checked": true, "binding_request_id": webhook.binding_request_id,
                }),
            ),
        };
        let body = serde_json::to_vec(&body).expect("a value is JSON");
        let key = format!("answer-{}", webhook.binding_request_id);
        for _ in 0..ATTEMPTS_MAX {
            let response = self.nodes.request("POST", &target, &key, &body).await;
            let retryable = response.status == 0 || response.status == 429 || response.status >= 500;
            if let Some(binding_request) = self.book.lock().binding_requests.get_mut(&webhook.binding_request_id) {
                binding_request.response = Some(response);
            }
            if !retryable {
                return;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Returns the token that replaces a card's number between the bank and a province.
#[must_use]
pub fn token_of(card_number: &str) -> String {
    let mixed = card_number
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    format!("62{:017}", mixed % 100_000_000_000_000_000)
}

async fn receive_webhook(
    State(handler): State<BindingRequestSimulator>,
    signed: SignedRequest,
    body: Bytes,
) -> Response {
    if !signed.is_signed_by(handler.nodes.key(), &body) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let scenario = handler.book.lock().scenario.clone();
    if scenario.unavailable {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    if let Ok(webhook) = serde_json::from_slice::<BindingRequestWebhook>(&body) {
        let Some(card) = Pan::new(&webhook.card_number) else { return StatusCode::BAD_REQUEST.into_response() };
        if handler.record(&webhook, &card) {
            tokio::spawn(handler.clone().send_decision(webhook, scenario));
        }
        return StatusCode::NO_CONTENT.into_response();
    }
    let update: Option<Value> = serde_json::from_slice(&body).ok();
    let update = update
        .and_then(|update| Some((update["binding_id"].as_str()?.to_owned(), update["status"].as_str()?.to_owned())));
    let Some((binding, status)) = update else { return StatusCode::BAD_REQUEST.into_response() };
    handler.book.lock().bindings.insert(binding, status);
    StatusCode::NO_CONTENT.into_response()
}

async fn set_scenario(
    State(handler): State<BindingRequestSimulator>,
    Json(scenario): Json<BindingRequestScenario>,
) -> Json<BindingRequestScenario> {
    handler.set_scenario(scenario.clone());
    Json(scenario)
}

async fn get_status(State(handler): State<BindingRequestSimulator>, Path(id): Path<String>) -> Response {
    handler
        .binding_request(&id)
        .map_or_else(|| StatusCode::NOT_FOUND.into_response(), |binding_request| Json(binding_request).into_response())
}
