//! The HTTP client of subscribers: any node of a province, with the same idempotency key on every attempt, until there
//! is a conclusive response.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_api::Listener;
use mpss_client::{Request, endpoints};
use mpss_core::staff::Session;
use mpss_core::staff::built_in::USERS;
use mpss_domain::ProvinceId;
use mpss_routing::http::NoReply;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::Clock;
use mpss_secrets::message_signature::Signature;
use mpss_server::development;
use mpss_steps::sp_signing;
use parking_lot::Mutex;
use serde_json::Value;

use super::{Ack, ClientLog};
use crate::access;
use crate::country::{Country, name_of};
use crate::record::{Operation, RequestOutcome};
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;

/// Host name of subscribers' clients.
pub(crate) const CLIENT_HOST: &str = "clients";
/// Timeout of a single attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// Deadline for all attempts of a request; after it the outcome is unknown.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(90);

/// A request to a province.
#[derive(Debug, Clone)]
pub struct ClientRequest {
    /// The caller: a subscriber's number, a built-in user's name, or a label. Requests that this caller may not make are sent
    /// as a built-in user with the permission.
    pub caller: String,
    /// The flow under which the request is recorded.
    pub flow: &'static str,
    /// The province to which the request is sent.
    pub province: ProvinceId,
    /// `GET`, `POST`, …
    pub method: &'static str,
    /// Path and query.
    pub path: String,
    /// The idempotency key; empty for reads.
    pub key: String,
    /// The body.
    pub body: Body,
}

impl ClientRequest {
    /// Takes the method, the path, the body and the signing key, if any, from `request`.
    pub(crate) fn new<T>(
        caller: &str,
        flow: &'static str,
        province: ProvinceId,
        key: &str,
        request: &Request<T>,
    ) -> Self {
        let message = request.message(0);
        let body = match (message.header("content-type"), message.header("mpss-signature")) {
            (None, None) => Body::Empty,
            (Some("application/json"), None) => {
                serde_json::from_slice(&message.body).map_or_else(|_| Body::Prepared(request.cast()), Body::Json)
            }
            _ => Body::Prepared(request.cast()),
        };
        let path = message.path;
        Self { caller: caller.to_owned(), flow, province, method: request.method, path, key: key.to_owned(), body }
    }

    /// Has the SP with this id sign the request, which must have a JSON body.
    pub(super) fn signed_by_sp(mut self, sp: &str) -> Self {
        let Body::Json(body) = self.body else { panic!("{} has no JSON body", self.path) };
        self.body = Body::FromSp(sp.to_owned(), body);
        self
    }
}

/// Body of a request.
#[derive(Debug, Clone)]
pub enum Body {
    /// No body.
    Empty,
    /// JSON.
    Json(Value),
    /// A request that is sent as it is, because it is signed with a shared key or its body is not JSON.
    Prepared(Request),
    /// JSON, signed by the SP with this id.
    FromSp(String, Value),
    /// Raw bytes, with their media type.
    Other(&'static str, Bytes),
}

/// A conclusive response.
#[derive(Debug, Clone)]
pub struct ClientResponse {
    /// HTTP status.
    pub status: u16,
    /// The body.
    pub body: Value,
    /// The body as it was received.
    pub bytes: Bytes,
    /// The index in the province's log, if the response has one.
    pub index: Option<u64>,
    /// `true` if the response replays an earlier one.
    pub replayed: bool,
    /// Number of attempts.
    pub attempts: u32,
    /// Time of the first attempt, in ms since the start of the run.
    pub sent_ms: u64,
    /// Time of the response.
    pub responded_ms: u64,
}

impl ClientResponse {
    /// Returns `true` for a 2xx status.
    #[must_use]
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Returns a string field of the body, or an empty string.
    #[must_use]
    pub fn text(&self, name: &str) -> String {
        self.body[name].as_str().unwrap_or_default().to_owned()
    }
}

/// The HTTP client of subscribers. Cheap to clone.
#[derive(Clone)]
pub struct ApiSession {
    country: Country,
    random: Arc<SeededRandom>,
    log: Arc<Mutex<ClientLog>>,
    logins: Arc<Mutex<BTreeMap<String, Login>>>,
}

/// The credentials of one subscriber.
#[derive(Default)]
struct Login {
    password: &'static str,
    session: Option<String>,
}

impl ApiSession {
    /// Creates a client for `country`.
    #[must_use]
    pub fn new(country: &Country) -> Self {
        Self {
            country: country.clone(),
            random: country.random().named(CLIENT_HOST),
            log: Arc::default(),
            logins: Arc::default(),
        }
    }

    /// Sets the password with which a subscriber signs in when a request needs a session.
    pub(super) fn set_password(&self, msisdn: &str, password: &'static str) {
        self.logins.lock().entry(msisdn.to_owned()).or_default().password = password;
    }

    /// The country.
    #[must_use]
    pub fn country(&self) -> &Country {
        &self.country
    }

    /// Reads the log of responses.
    pub fn read_log<R>(&self, read: impl FnOnce(&ClientLog) -> R) -> R {
        read(&self.log.lock())
    }

    /// Updates the log of responses.
    pub(crate) fn update_log(&self, note: impl FnOnce(&mut ClientLog)) {
        note(&mut self.log.lock());
    }

    /// Retries a request until it has a conclusive response. Returns `None` if the outcome is unknown.
    pub async fn send(&self, request: &ClientRequest) -> Option<ClientResponse> {
        self.send_with_timeout(request, TOTAL_TIMEOUT).await
    }

    /// Like [`Self::send`], with a custom timeout.
    pub async fn send_with_timeout(&self, request: &ClientRequest, timeout: Duration) -> Option<ClientResponse> {
        let clock = self.country.clock();
        let (sent_ms, until) = (clock.elapsed_ms(), clock.monotonic() + timeout);
        let mut attempts = 0;
        while clock.monotonic() < until {
            attempts += 1;
            let node = name_of(request.province, self.random.between(1, self.country.plan().replicas));
            let was_ahead = self.expires_all_sessions(&node);
            let pause = match self.attempt(&node, request).await {
                Ok(reply) if reply.status == 401 && (was_ahead || self.expires_all_sessions(&node)) => {
                    self.country.tally().count("sessions refused by a node with a wrong clock");
                    200
                }
                Ok(reply) if !matches!(reply.status, 429 | 503 | 504) => {
                    let response = self.read(reply, attempts, sent_ms);
                    if response.body["code"] == "record_lost" {
                        if self.country.oracles().has_excused_records() {
                            // The lost record may be the reply to an earlier attempt, so the outcome is unknown.
                            self.country.tally().count("requests that needed a lost record");
                            break;
                        }
                        let what = format!("{} returned record_lost, but no record is lost", request.path);
                        self.update_log(|reported| reported.contradictions.push(what));
                    }
                    self.record_operation(request, attempts, sent_ms, Some(&response));
                    return Some(response);
                }
                Ok(reply) => {
                    self.country.tally().count(&format!("retried after status: {}", reply.status));
                    200
                }
                Err(NoReply::NotSent) => 50,
                Err(NoReply::Unknown) => 10,
            };
            clock.sleep(Duration::from_millis(self.random.between(pause / 2, pause))).await;
        }
        self.record_operation(request, attempts, sent_ms, None);
        None
    }

    /// Sends a request to one node, without retries. Returns any response, also with status 429 or 5xx.
    pub(super) async fn send_once(&self, node: &str, request: ClientRequest) -> Option<ClientResponse> {
        let sent_ms = self.country.clock().elapsed_ms();
        let reply = self.attempt(node, &request).await.ok()?;
        Some(self.read(reply, 1, sent_ms))
    }

    /// Returns whether the clock of `node` is so far ahead that a new session of any other node has expired there. Its
    /// status 401 then says nothing about the request or about earlier attempts.
    fn expires_all_sessions(&self, node: &str) -> bool {
        self.country.clock_of(node).real_ms() > self.country.clock().real_ms() + Session::IDLE_MS
    }

    async fn attempt(&self, node: &str, request: &ClientRequest) -> Result<PeerReply, NoReply> {
        let bare = Request::new(request.method, &request.path);
        let mut prepared = match &request.body {
            Body::Empty => bare.body("application/json", Bytes::new()),
            Body::Json(value) | Body::FromSp(_, value) => bare.json(value),
            Body::Other(media, bytes) => bare.body(media, bytes.clone()),
            Body::Prepared(prepared) => prepared.clone(),
        };
        prepared.key = (!request.key.is_empty()).then(|| request.key.clone());
        let mut call = prepared.message(BEGIN_MS.unsigned_abs() + self.country.clock().elapsed_ms());
        let user = USERS.iter().find(|user| user.name == request.caller);
        call.headers.extend(user.map(|user| development::authorization(user.token)));
        if let Body::FromSp(sp, _) = &request.body {
            let signature = Signature::draw(self.country.clock().wall_ms() / 1_000, &*self.random);
            sp_signing::sign(&mut call, node, sp, &signature);
        }
        let link = &self.country.network().client_link(CLIENT_HOST, &request.caller);
        let transport = move |mut call: PeerCall| async move {
            let now_ms = self.country.clock().real_ms();
            let listener = access::issuer(request.province, now_ms, &*self.random).authenticate(&mut call);
            // A sign-in has no credential yet that would select its listener.
            let listener = if call.path == "/v1/staff-sessions" { Listener::Operator } else { listener };
            link.send(&access::url(node, listener), &call, ATTEMPT_TIMEOUT).await
        };
        let login = self.logins.lock().get(&request.caller).map(|login| (login.password, login.session.clone()));
        let Some((password, session)) =
            login.filter(|_| development::accepts_subscriber_session(&call.method, &call.path))
        else {
            return development::send(call, transport).await;
        };
        let with_session = |session: &str| {
            let mut call = call.clone();
            call.headers.push(development::authorization(session));
            transport(call)
        };
        if let Some(session) = session {
            let reply = with_session(&session).await?;
            // A session expires with time, and when the password changes.
            if reply.status != 401 {
                return Ok(reply);
            }
        }
        let sign_in = endpoints::create_session(&request.caller, password).with_key("sign-in");
        let signed_in = transport(sign_in.message(0)).await?;
        let body: Value = serde_json::from_slice(&signed_in.body).unwrap_or_default();
        let Some(session) = body["token"].as_str() else { return Ok(signed_in) };
        self.logins.lock().entry(request.caller.clone()).or_default().session = Some(session.to_owned());
        with_session(session).await
    }

    fn read(&self, reply: PeerReply, attempts: u32, sent_ms: u64) -> ClientResponse {
        ClientResponse {
            status: reply.status,
            body: serde_json::from_slice(&reply.body).unwrap_or(Value::Null),
            bytes: reply.body.clone(),
            index: reply.header("mpss-log-index").and_then(|index| index.parse().ok()),
            replayed: reply.header("idempotent-replayed").is_some(),
            attempts,
            sent_ms,
            responded_ms: self.country.clock().elapsed_ms(),
        }
    }

    /// Records the conclusive response to a request that was sent without this client.
    pub(crate) fn record_reply(&self, request: &ClientRequest, reply: PeerReply, sent_ms: u64) -> ClientResponse {
        let response = self.read(reply, 1, sent_ms);
        self.record_operation(request, 1, sent_ms, Some(&response));
        response
    }

    /// Records a request and its outcome.
    pub(super) fn record_operation(
        &self,
        request: &ClientRequest,
        attempts: u32,
        sent_ms: u64,
        response: Option<&ClientResponse>,
    ) {
        let now = self.country.clock().elapsed_ms();
        let (result, code) = match response {
            None => (RequestOutcome::Unknown, String::new()),
            Some(response) if response.is_success() => (RequestOutcome::Done, String::new()),
            Some(response) => (RequestOutcome::Refused, response.text("code")),
        };
        let flow = request.flow;
        let tally = self.country.tally();
        match result {
            RequestOutcome::Done => tally.count(&format!("done: {flow}")),
            RequestOutcome::Refused => tally.count(&format!("refused: {code}")),
            RequestOutcome::Unknown => tally.count("requests with unknown outcome"),
        }
        let mut reported = self.log.lock();
        if let Some(response) = response.filter(|response| response.is_success())
            && let Some(index) = response.index
        {
            let key = request.key.clone();
            // The index refers to the log of the serving province for an order, and of the home province otherwise.
            if let Some(province) = province_named(response, request) {
                reported.acks.push(Ack { province, key, index, at_ms: response.responded_ms });
            }
        }
        reported.operations.push(Operation {
            at_ms: sent_ms,
            took_ms: now - sent_ms,
            client: request.caller.clone(),
            flow: flow.to_owned(),
            province: request.province.to_string(),
            result,
            code,
            attempts,
            order: response.map(|response| response.text("order_id")).unwrap_or_default(),
        });
    }
}

/// Returns the province that issued the id in a response, or the one that got the request if there is no id.
fn province_named(response: &ClientResponse, request: &ClientRequest) -> Option<ProvinceId> {
    // The index of a confirmation is that of the home province, which the response does not name.
    if request.path == "/v1/confirmations" {
        return None;
    }
    let names =
        ["order_id", "transfer_id", "account_id", "top_up_id", "binding_id", "payment_id", "dispute_id", "approval_id"];
    // The responses to these requests have no id, or that of another province's record.
    let prefixes = ["/v1/approvals/", "/v1/disputes/", "/v1/work-orders/"];
    let in_path = prefixes.into_iter().find_map(|prefix| request.path.strip_prefix(prefix));
    match in_path.or_else(|| names.into_iter().find_map(|name| response.body[name].as_str())) {
        Some(id) => id.split('-').nth(1)?.parse().ok(),
        None => Some(request.province),
    }
}

impl std::fmt::Debug for ApiSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ApiSession")
    }
}
