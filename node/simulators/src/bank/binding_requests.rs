//! Simulated card issuer for binding requests (绑卡申请). It receives the webhook and responds according to its
//! scenario.
//!
//! ```text
//!  node ─▶ POST /bank/v1/notices ─▶ recorded, deduplicated by request id
//!                 └─ once ─▶ binds ─signed─▶ POST /v1/bank/bindings
//!                            refuses ──────▶ POST /v1/bank/wishes/{id}/refusal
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
use mpss_gateways::bank::notices::BindingRequestNotice;
use mpss_secrets::pan::Pan;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::nodes::{Heard, Nodes};
use crate::signed::Signed;

/// Maximum attempts to deliver a decision, and the interval between them.
const ATTEMPTS_MAX: u32 = 20;
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The bank's decision on a binding request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BindingRequestAnswer {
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
    pub answer: BindingRequestAnswer,
    /// Reason given with a refusal.
    pub reason: String,
    /// Payment mode of a bound card.
    pub mode: String,
    /// Delay between the webhook and the decision, in ms.
    pub after_ms: u64,
    /// If `true`, webhooks are rejected with 503.
    pub deaf: bool,
}

impl Default for BindingRequestScenario {
    fn default() -> Self {
        let (reason, mode) = ("not_said".into(), "real_time".into());
        Self { answer: BindingRequestAnswer::Binds, reason, mode, after_ms: 0, deaf: false }
    }
}

/// The bank's record of a binding request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct HeardBindingRequest {
    /// The subscriber's number.
    pub msisdn: String,
    /// Masked card number.
    pub card: String,
    /// Number of webhooks received.
    pub notices: u32,
    /// The node's response to the bank's decision.
    pub answered: Option<Heard>,
}

/// The bank's records of binding requests and bindings.
#[derive(Debug, Default)]
pub(super) struct BindingRequestBook {
    binding_requests: BTreeMap<String, HeardBindingRequest>,
    scenario: BindingRequestScenario,
    /// Last status notified, by binding.
    bindings: BTreeMap<String, String>,
}

/// The bank's handler for binding requests. Cheap to clone.
#[derive(Debug, Clone)]
pub struct BindingRequestDesk {
    book: Arc<Mutex<BindingRequestBook>>,
    nodes: Arc<Nodes>,
}

impl BindingRequestDesk {
    /// Creates a handler that sends its decisions to the node at `url`, signed with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>) -> Result<Self, reqwest::Error> {
        Ok(Self { book: Arc::default(), nodes: Arc::new(Nodes::new(&[url.to_owned()], key)?) })
    }

    /// Uses `clock` instead of the system clock to create and verify signatures.
    #[must_use]
    pub fn following(self, clock: Arc<dyn mpss_runtime::Clock>) -> Self {
        self.nodes.key().follow(clock);
        self
    }

    /// Sets the scenario for binding requests.
    pub fn play(&self, scenario: BindingRequestScenario) {
        self.book.lock().scenario = scenario;
    }

    /// Returns the record of a binding request.
    #[must_use]
    pub fn binding_request(&self, id: &str) -> Option<HeardBindingRequest> {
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
            .route("/bank/v1/notices", post(notice))
            .route("/simulator/bank/wishes", put(play))
            .route("/simulator/bank/wishes/{id}", get(show))
            .with_state(self.clone())
    }

    /// Records a binding request. Returns `true` if it is new.
    fn record(&self, notice: &BindingRequestNotice, card: &Pan) -> bool {
        let mut book = self.book.lock();
        let binding_request = book.binding_requests.entry(notice.wish_id.clone()).or_default();
        (binding_request.msisdn, binding_request.card) = (notice.msisdn.clone(), card.to_string());
        binding_request.notices += 1;
        binding_request.notices == 1
    }

    async fn send_decision(self, notice: BindingRequestNotice, scenario: BindingRequestScenario) {
        if scenario.after_ms > 0 {
            tokio::time::sleep(Duration::from_millis(scenario.after_ms)).await;
        }
        let (target, body) = match scenario.answer {
            BindingRequestAnswer::Silent => return,
            BindingRequestAnswer::Refuses => {
                (format!("/v1/bank/wishes/{}/refusal", notice.wish_id), json!({"reason": scenario.reason}))
            }
            BindingRequestAnswer::Binds => (
                "/v1/bank/bindings".to_owned(),
                json!({
                    "msisdn": notice.msisdn, "bank": notice.bank, "card_token": token_of(&notice.card_number),
                    "card_last_four": notice.card_number[notice.card_number.len() - 4..], "mode": scenario.mode,
                    "holder_checked": true, "wish_id": notice.wish_id,
                }),
            ),
        };
        let body = serde_json::to_vec(&body).expect("a value is JSON");
        let key = format!("answer-{}", notice.wish_id);
        for _ in 0..ATTEMPTS_MAX {
            let response = self.nodes.request("POST", &target, &key, &body).await;
            let retryable = response.status == 0 || response.status == 429 || response.status >= 500;
            if let Some(binding_request) = self.book.lock().binding_requests.get_mut(&notice.wish_id) {
                binding_request.answered = Some(response);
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

async fn notice(State(handler): State<BindingRequestDesk>, signed: Signed, body: Bytes) -> Response {
    if !signed.is_signed_by(handler.nodes.key(), &body) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let scenario = handler.book.lock().scenario.clone();
    if scenario.deaf {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    if let Ok(notice) = serde_json::from_slice::<BindingRequestNotice>(&body) {
        let Some(card) = Pan::new(&notice.card_number) else { return StatusCode::BAD_REQUEST.into_response() };
        if handler.record(&notice, &card) {
            tokio::spawn(handler.clone().send_decision(notice, scenario));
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

async fn play(
    State(handler): State<BindingRequestDesk>,
    Json(scenario): Json<BindingRequestScenario>,
) -> Json<BindingRequestScenario> {
    handler.play(scenario.clone());
    Json(scenario)
}

async fn show(State(handler): State<BindingRequestDesk>, Path(id): Path<String>) -> Response {
    handler
        .binding_request(&id)
        .map_or_else(|| StatusCode::NOT_FOUND.into_response(), |binding_request| Json(binding_request).into_response())
}
