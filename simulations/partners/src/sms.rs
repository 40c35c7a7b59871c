//! Simulated SMSC. [`SmsSimulator`] is its batch interface, over HTTP or in process: it stores SMS by recipient,
//! deduplicates them by `message_id`, and can refuse, delay or lose its responses. If configured with a node, it also
//! delivers signed inbound SMS (`POST /simulator/sms/{msisdn}/inbound`), optionally with duplicates. [`SmscAccount`] is
//! its interface with delivery receipts.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::LOCATION;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use mpss_gateways::NoResponse;
use mpss_gateways::smsc::{self, SmsGateway};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::{Notify, mpsc};

use super::fifo_map::FifoMap;
use super::nodes::{NodeResponse, Nodes};
use super::recorder::{Party, Recorder};

mod account;
mod server;
mod smgp;
mod smpp;

pub use account::{AccountState, Message, SmscAccount, SubmitFault};
pub use smgp::serve_smgp;
pub use smpp::serve_smpp;

/// Maximum number of message ids kept for deduplication.
const MESSAGES_MAX: usize = 1_000_000;
/// Maximum number of recipients kept.
const NUMBERS_MAX: usize = 100_000;
/// Maximum number of SMS kept per recipient; the oldest are dropped first.
const INBOX_MAX: usize = 100;
/// Maximum delay in slow mode, in ms.
const DELAY_MS_MAX: u64 = 600_000;
/// Maximum number of deliveries of one inbound SMS.
const TIMES_MAX: u8 = 20;
/// Maximum time that the handset page waits for a reply SMS.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum size of a request body, in bytes.
const BODY_BYTES_MAX: usize = 8 << 20;

/// Number of digits in a confirmation code.
const CODE_DIGITS: usize = 6;
/// The prompt that precedes the code in a purchase confirmation, in each language.
const PROMPTS: [&str; 2] = ["请回复Y", "Reply Y"];

/// Extracts the code from an SMS that requests a purchase confirmation.
#[must_use]
pub fn code_in(text: &str) -> Option<&str> {
    let rest = PROMPTS.iter().find_map(|prompt| Some(text.split_once(prompt)?.1))?;
    rest.get(..CODE_DIGITS).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()))
}

/// How the SMSC responds to submissions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Accepts every SMS.
    #[default]
    Accepts,
    /// Rejects every SMS with 503.
    Refuses,
    /// Accepts every SMS but responds with 500, so that the sender assumes failure.
    LosesResponses,
    /// Accepts every SMS and responds after `delay_ms`.
    Slow,
    /// Accepts every other SMS of a request.
    Partial,
    /// Panics, which closes the connection or, in process, ends the caller's task.
    Crashes,
}

/// Behaviour of a simulated SMSC.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Behaviour {
    /// Response to submissions.
    pub mode: Mode,
    /// Latency in slow mode, in ms.
    #[serde(default)]
    pub delay_ms: u64,
}

/// An SMS as submitted to the SMSC.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedSms {
    /// The sender's message id; the same for a duplicate.
    pub message_id: String,
    /// Recipient's number.
    pub to: String,
    /// Text of the message.
    pub text: String,
    /// Language: `zh` or `en`.
    #[serde(default)]
    pub language: String,
}

impl From<smsc::OutboundSms> for ReceivedSms {
    fn from(smsc::OutboundSms { message_id, to, text, language }: smsc::OutboundSms) -> Self {
        Self { message_id, to, text, language: language.to_owned() }
    }
}

/// The SMS sent to one number.
#[derive(Debug, Clone, Default)]
struct Inbox {
    received: u64,
    messages: std::collections::VecDeque<ReceivedSms>,
}

/// Counters of the SMSC.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// Number of submission requests.
    pub requests: u64,
    /// Number of distinct SMS accepted.
    pub accepted: u64,
    /// Number of duplicate SMS.
    pub repetitions: u64,
    /// Number of SMS rejected.
    pub refused: u64,
    /// Number of inbound SMS sent to nodes, including duplicates.
    #[serde(default)]
    pub inbound: u64,
}

/// An inbound SMS to simulate.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InboundSms {
    /// Text of the message.
    pub text: String,
    /// Number of deliveries; more than one simulates a lost acknowledgement.
    #[serde(default = "once")]
    pub times: u8,
}

const fn once() -> u8 {
    1
}

struct Smsc {
    behaviour: Behaviour,
    totals: Totals,
    message_ids: FifoMap<()>,
    inboxes: FifoMap<Inbox>,
    /// Receives each distinct SMS once.
    listener: Option<mpsc::UnboundedSender<ReceivedSms>>,
}

/// A simulated SMSC. Cheap to clone.
#[derive(Clone)]
pub struct SmsSimulator {
    /// Records submissions over SMPP or SMGP, and deliveries to subscribers.
    pub recorder: Recorder,
    smsc: Arc<Mutex<Smsc>>,
    /// Notified whenever SMS arrive.
    arrived: Arc<Notify>,
    pending_receipts: Arc<AtomicU64>,
    /// Nodes that receive inbound SMS.
    nodes: Option<Arc<Nodes>>,
}

impl std::fmt::Debug for SmsSimulator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SmsSimulator").field("totals", &self.totals()).finish()
    }
}

impl Default for SmsSimulator {
    fn default() -> Self {
        Self {
            smsc: Arc::new(Mutex::new(Smsc {
                behaviour: Behaviour::default(),
                totals: Totals::default(),
                message_ids: FifoMap::new(MESSAGES_MAX),
                inboxes: FifoMap::new(NUMBERS_MAX),
                listener: None,
            })),
            arrived: Arc::default(),
            pending_receipts: Arc::default(),
            recorder: Recorder::default(),
            nodes: None,
        }
    }
}

impl SmsSimulator {
    /// Creates an empty SMSC.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Delivers inbound SMS to the nodes at `urls`, signed with `key` and with the TLS settings of `http`.
    #[must_use]
    pub fn with_nodes_over(mut self, http: reqwest::ClientBuilder, urls: &[String], key: Vec<u8>) -> Self {
        self.nodes = Some(Arc::new(Nodes::with_http(http, urls, vec![key])));
        self
    }

    /// Returns a receiver of each distinct SMS from now on. It replaces any earlier receiver.
    #[must_use]
    pub fn listen(&self) -> mpsc::UnboundedReceiver<ReceivedSms> {
        let (listener, messages) = mpsc::unbounded_channel();
        self.smsc.lock().listener = Some(listener);
        messages
    }

    /// Delivers an inbound SMS and returns the node's last response, or `None` if no node is configured.
    pub async fn send_inbound(&self, from: &str, text: &InboundSms) -> Option<NodeResponse> {
        let nodes = self.nodes.as_ref()?;
        let body = json!({ "from": from, "text": text.text });
        let body = serde_json::to_vec(&body).expect("two strings serialize as JSON");
        let mut response = None;
        for _ in 0..text.times.clamp(1, TIMES_MAX) {
            let key = format!("sms-{}-{}", nodes.key().now_ms(), self.next_key());
            response = Some(nodes.request("POST", "/v1/sms/inbound", &key, &body).await);
        }
        response
    }

    /// Returns a new request id for each delivery, because the node detects duplicates by their text.
    fn next_key(&self) -> u64 {
        let mut smsc = self.smsc.lock();
        smsc.totals.inbound += 1;
        smsc.totals.inbound
    }

    /// Sets the SMSC's behaviour.
    pub fn behave(&self, behaviour: Behaviour) {
        self.smsc.lock().behaviour = behaviour;
    }

    /// Returns the delay of a response.
    fn delay(&self) -> Duration {
        let Behaviour { mode, delay_ms } = self.smsc.lock().behaviour;
        Duration::from_millis(if mode == Mode::Slow { delay_ms.min(DELAY_MS_MAX) } else { 0 })
    }

    /// Returns the number of receipts over SMPP or SMGP that no node has recorded yet.
    #[must_use]
    pub fn pending_receipts(&self) -> u64 {
        self.pending_receipts.load(Ordering::Relaxed)
    }

    /// Returns the counters.
    #[must_use]
    pub fn totals(&self) -> Totals {
        self.smsc.lock().totals
    }

    /// Returns `true` if an SMS with this id was accepted.
    #[must_use]
    pub fn has(&self, message_id: &str) -> bool {
        self.smsc.lock().message_ids.get(message_id).is_some()
    }

    /// Returns the texts of the latest SMS to `msisdn`, oldest first.
    #[must_use]
    pub fn messages_to(&self, msisdn: &str) -> Vec<String> {
        let smsc = self.smsc.lock();
        smsc.inboxes.get(msisdn).into_iter().flat_map(|inbox| &inbox.messages).map(|sms| sms.text.clone()).collect()
    }

    /// Accepts `messages` regardless of the mode and returns their ids.
    pub fn accept(&self, messages: Vec<ReceivedSms>) -> Vec<String> {
        let ids = messages.iter().map(|message| message.message_id.clone()).collect();
        for message in &messages {
            self.recorder.message(Party::Smsc, Party::Subscriber, &message.text);
        }
        self.smsc.lock().accept(messages);
        self.arrived.notify_waiters();
        ids
    }

    /// Handles a submission according to the mode. Returns the accepted ids or an error status.
    async fn submit(&self, messages: Vec<ReceivedSms>) -> Result<Vec<String>, StatusCode> {
        let mode = {
            let mut smsc = self.smsc.lock();
            smsc.totals.requests += 1;
            smsc.behaviour.mode
        };
        match mode {
            Mode::Accepts => Ok(self.accept(messages)),
            Mode::Partial => Ok(self.accept(messages.into_iter().step_by(2).collect())),
            Mode::Slow => {
                let ids = self.accept(messages);
                tokio::time::sleep(self.delay()).await;
                Ok(ids)
            }
            Mode::LosesResponses => {
                self.accept(messages);
                Err(StatusCode::INTERNAL_SERVER_ERROR)
            }
            Mode::Refuses => {
                self.smsc.lock().totals.refused += messages.len() as u64;
                Err(StatusCode::SERVICE_UNAVAILABLE)
            }
            Mode::Crashes => panic!("injected crash of the SMSC"),
        }
    }

    /// Returns the submission endpoint and the test control endpoints.
    pub fn router(&self) -> Router {
        Router::new()
            .route("/messages", post(submit))
            .route("/simulator/sms", get(get_totals).put(set_behaviour))
            .route("/simulator/sms/{msisdn}", get(get_inbox))
            .route("/simulator/sms/{msisdn}/inbound", post(deliver_inbound))
            .route("/simulator/sms/{msisdn}/handset", get(get_handset).post(send_from_handset))
            .layer(axum::extract::DefaultBodyLimit::max(BODY_BYTES_MAX))
            .with_state(self.clone())
    }
}

impl SmsGateway for SmsSimulator {
    fn send(&self, texts: Vec<smsc::OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>> {
        let messages = texts.into_iter().map(ReceivedSms::from).collect();
        Box::pin(async move { self.submit(messages).await.map_err(|status| NoResponse::Status(status.as_u16())) })
    }
}

/// Request body of a submission.
#[derive(Debug, Deserialize)]
struct Messages {
    messages: Vec<ReceivedSms>,
}

impl Smsc {
    fn accept(&mut self, messages: Vec<ReceivedSms>) {
        for message in messages {
            if !self.message_ids.insert(&message.message_id) {
                self.totals.repetitions += 1;
                continue;
            }
            self.totals.accepted += 1;
            if let Some(listener) = &self.listener {
                // The receiver may have been dropped.
                let _ = listener.send(message.clone());
            }
            let inbox = self.inboxes.entry(&message.to, Inbox::default);
            inbox.received += 1;
            if inbox.messages.len() >= INBOX_MAX {
                inbox.messages.pop_front();
            }
            inbox.messages.push_back(message);
        }
    }
}

async fn submit(State(simulator): State<SmsSimulator>, Json(request): Json<Messages>) -> Response {
    simulator.submit(request.messages).await.map(|ids| Json(json!({ "accepted": ids }))).into_response()
}

async fn set_behaviour(State(simulator): State<SmsSimulator>, Json(behaviour): Json<Behaviour>) -> Json<Behaviour> {
    simulator.behave(behaviour);
    Json(behaviour)
}

async fn get_totals(State(simulator): State<SmsSimulator>) -> Json<serde_json::Value> {
    let smsc = simulator.smsc.lock();
    Json(json!({ "behaviour": smsc.behaviour, "totals": smsc.totals }))
}

async fn deliver_inbound(
    State(simulator): State<SmsSimulator>,
    Path(msisdn): Path<String>,
    Json(text): Json<InboundSms>,
) -> Response {
    match simulator.send_inbound(&msisdn, &text).await {
        Some(response) => Json(response).into_response(),
        None => (StatusCode::CONFLICT, "start the simulator with --node-url and --config to send inbound SMS")
            .into_response(),
    }
}

async fn get_inbox(State(simulator): State<SmsSimulator>, Path(msisdn): Path<String>) -> Json<serde_json::Value> {
    let smsc = simulator.smsc.lock();
    let inbox = smsc.inboxes.get(&msisdn).cloned().unwrap_or_default();
    Json(json!({ "msisdn": msisdn, "received": inbox.received, "sms": inbox.messages }))
}

/// HTML page that shows a subscriber's phone screen.
#[derive(askama::Template)]
#[template(path = "simulator/handset.html")]
struct Handset {
    msisdn: String,
    received: u64,
    /// The SMS received, newest first.
    messages: Vec<ReceivedSms>,
    /// `true` if a node is configured to receive inbound SMS.
    sends: bool,
}

/// Form data for an SMS typed on the handset page.
#[derive(Deserialize)]
struct HandsetForm {
    text: String,
}

async fn get_handset(State(simulator): State<SmsSimulator>, Path(msisdn): Path<String>) -> Response {
    let Inbox { received, messages } = simulator.smsc.lock().inboxes.get(&msisdn).cloned().unwrap_or_default();
    let handset =
        Handset { msisdn, received, messages: messages.into_iter().rev().collect(), sends: simulator.nodes.is_some() };
    match handset.render() {
        Ok(page) => Html(page).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// Sends the typed SMS, waits briefly for a reply, and redirects to the handset page.
async fn send_from_handset(
    State(simulator): State<SmsSimulator>,
    Path(msisdn): Path<String>,
    Form(form): Form<HandsetForm>,
) -> Response {
    let received =
        |simulator: &SmsSimulator| simulator.smsc.lock().inboxes.get(&msisdn).map_or(0, |inbox| inbox.received);
    let before = received(&simulator);
    if simulator.send_inbound(&msisdn, &InboundSms { text: form.text, times: 1 }).await.is_none() {
        return (StatusCode::CONFLICT, "start the simulator with --node-url and --config to send inbound SMS")
            .into_response();
    }
    let replied = async {
        loop {
            let arrived = simulator.arrived.notified();
            if received(&simulator) > before {
                return;
            }
            arrived.await;
        }
    };
    // On timeout the page is shown without a reply.
    let _ = tokio::time::timeout(REPLY_TIMEOUT, replied).await;
    (StatusCode::SEE_OTHER, [(LOCATION, format!("/simulator/sms/{msisdn}/handset"))]).into_response()
}

#[cfg(test)]
mod tests;
