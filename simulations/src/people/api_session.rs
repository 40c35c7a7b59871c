//! The HTTP client of subscribers: any node of a province, with the same idempotency key on every attempt, until there
//! is a conclusive response.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_api::development;
use mpss_core::staff::built_in::USERS;
use mpss_domain::ProvinceId;
use mpss_routing::http::NoReply;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::Clock;
use mpss_secrets::message_signature::Signature;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::{Ack, Told, sp_signing};
use crate::country::{Country, name_of};
use crate::record::{Ending, Operation};
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;

/// Host name of subscribers' clients.
pub(crate) const STREET: &str = "street";
/// Timeout of a single attempt.
const TRY_MAX: Duration = Duration::from_secs(20);
/// Deadline for all attempts of a request; after it the outcome is unknown.
const PATIENCE: Duration = Duration::from_secs(90);

/// A request to a province.
#[derive(Debug, Clone)]
pub struct Question {
    /// The caller: a subscriber's number, a built-in user's name, or a label. Requests that this caller may not make are sent
    /// as a built-in user with the permission.
    pub who: String,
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

/// Body of a request.
#[derive(Debug, Clone)]
pub enum Body {
    /// No body.
    Nothing,
    /// JSON.
    Json(Value),
    /// JSON, signed with this shared key.
    Signed(&'static [u8], Value),
    /// JSON, signed by the SP with this id.
    FromSp(String, Value),
    /// Raw bytes, with their media type.
    Other(&'static str, Bytes),
}

/// A conclusive response.
#[derive(Debug, Clone)]
pub struct Answer {
    /// HTTP status.
    pub status: u16,
    /// The body.
    pub body: Value,
    /// The index in the province's log, if the response has one.
    pub index: Option<u64>,
    /// `true` if the response replays an earlier one.
    pub replayed: bool,
    /// Number of attempts.
    pub tries: u32,
    /// Time of the first attempt, in ms since the start of the run.
    pub sent_ms: u64,
    /// Time of the response.
    pub answered_ms: u64,
}

impl Answer {
    /// Returns `true` for a 2xx status.
    #[must_use]
    pub fn is_done(&self) -> bool {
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
    told: Arc<Mutex<Told>>,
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
            random: country.random().named(STREET),
            told: Arc::default(),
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
    pub fn look<R>(&self, look: impl FnOnce(&Told) -> R) -> R {
        look(&self.told.lock())
    }

    /// Updates the log of responses.
    pub(crate) fn note(&self, note: impl FnOnce(&mut Told)) {
        note(&mut self.told.lock());
    }

    /// Retries a request until it has a conclusive response. Returns `None` if the outcome is unknown.
    pub async fn ask(&self, question: &Question) -> Option<Answer> {
        self.ask_for(question, PATIENCE).await
    }

    /// Like [`Self::ask`], with a custom timeout.
    pub async fn ask_for(&self, question: &Question, patience: Duration) -> Option<Answer> {
        let clock = self.country.clock();
        let (sent_ms, until) = (clock.elapsed_ms(), clock.monotonic() + patience);
        let mut tries = 0;
        while clock.monotonic() < until {
            tries += 1;
            let node = name_of(question.province, self.random.between(1, self.country.plan().replicas));
            let pause = match self.try_once(&node, question).await {
                Ok(reply) if !matches!(reply.status, 429 | 503 | 504) => {
                    let answer = self.read(reply, tries, sent_ms);
                    self.write_down(question, tries, sent_ms, Some(&answer));
                    return Some(answer);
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
        self.write_down(question, tries, sent_ms, None);
        None
    }

    async fn try_once(&self, node: &str, question: &Question) -> Result<PeerReply, NoReply> {
        let (media, body) = match &question.body {
            Body::Nothing => ("application/json", Bytes::new()),
            Body::Json(value) | Body::Signed(_, value) | Body::FromSp(_, value) => {
                ("application/json", Bytes::from(value.to_string()))
            }
            Body::Other(media, bytes) => (*media, bytes.clone()),
        };
        let mut headers = vec![("content-type".to_owned(), media.to_owned())];
        if !question.key.is_empty() {
            headers.push(("idempotency-key".to_owned(), question.key.clone()));
        }
        if let Body::Signed(key, _) = question.body {
            let at = BEGIN_MS.unsigned_abs() + self.country.clock().elapsed_ms();
            let signature = mpss_secrets::shared_key_signature::signed(key, at, question.method, &question.path, &body);
            headers.push(("mpss-signature".to_owned(), signature));
        }
        let (method, path) = (question.method.to_owned(), question.path.clone());
        let user = USERS.iter().find(|user| user.name == question.who);
        headers.extend(user.map(|user| development::authorization(user.token)));
        let mut call = PeerCall { method, path, headers, body };
        if let Body::FromSp(sp, _) = &question.body {
            let signature = Signature::draw(self.country.clock().wall_ms() / 1_000, &*self.random);
            sp_signing::sign(&mut call, node, sp, &signature);
        }
        let (link, url) = (&self.country.network().link(STREET), &format!("http://{node}:80"));
        let transport = move |call| async move { link.ask(url, &call, TRY_MAX).await };
        let login = self.logins.lock().get(&question.who).map(|login| (login.password, login.session.clone()));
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
        let signed_in = transport(sign_in(&question.who, password)).await?;
        let body: Value = serde_json::from_slice(&signed_in.body).unwrap_or_default();
        let Some(session) = body["token"].as_str() else { return Ok(signed_in) };
        self.logins.lock().entry(question.who.clone()).or_default().session = Some(session.to_owned());
        with_session(session).await
    }

    fn read(&self, reply: PeerReply, tries: u32, sent_ms: u64) -> Answer {
        Answer {
            status: reply.status,
            body: serde_json::from_slice(&reply.body).unwrap_or(Value::Null),
            index: reply.header("mpss-log-index").and_then(|index| index.parse().ok()),
            replayed: reply.header("idempotent-replayed").is_some(),
            tries,
            sent_ms,
            answered_ms: self.country.clock().elapsed_ms(),
        }
    }

    /// Records a request and its outcome.
    pub(super) fn write_down(&self, question: &Question, tries: u32, sent_ms: u64, answer: Option<&Answer>) {
        let now = self.country.clock().elapsed_ms();
        let (result, code) = match answer {
            None => (Ending::Unknown, String::new()),
            Some(answer) if answer.is_done() => (Ending::Done, String::new()),
            Some(answer) => (Ending::Refused, answer.text("code")),
        };
        let flow = question.flow;
        let tally = self.country.tally();
        match result {
            Ending::Done => tally.count(&format!("done: {flow}")),
            Ending::Refused => tally.count(&format!("refused: {code}")),
            Ending::Unknown => tally.count("requests with unknown outcome"),
        }
        let mut told = self.told.lock();
        if let Some(answer) = answer.filter(|answer| answer.is_done())
            && let Some(index) = answer.index
        {
            let key = question.key.clone();
            // The index refers to the log of the serving province for an order, and of the home province otherwise.
            if let Some(province) = province_named(answer, question.province) {
                told.acks.push(Ack { province, key, index, at_ms: answer.answered_ms });
            }
        }
        told.operations.push(Operation {
            at_ms: sent_ms,
            took_ms: now - sent_ms,
            who: question.who.clone(),
            flow: flow.to_owned(),
            asked: question.province.to_string(),
            result,
            code,
            tries,
            order: answer.map(|answer| answer.text("order_id")).unwrap_or_default(),
        });
    }
}

/// The request that begins a subscriber's session.
fn sign_in(msisdn: &str, password: &str) -> PeerCall {
    let headers = [("content-type", "application/json"), ("idempotency-key", "sign-in")];
    PeerCall {
        method: "POST".to_owned(),
        path: "/v1/sessions".to_owned(),
        headers: headers.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec(),
        body: json!({ "msisdn": msisdn, "payment_password": password }).to_string().into(),
    }
}

/// Returns the province that issued the id in a response, or `asked` if there is no id.
fn province_named(answer: &Answer, asked: ProvinceId) -> Option<ProvinceId> {
    for name in ["order_id", "transfer_id", "account_id", "top_up_id", "binding_id", "payment_id"] {
        if let Some(id) = answer.body[name].as_str() {
            return id.split('-').nth(1)?.parse().ok();
        }
    }
    Some(asked)
}

impl std::fmt::Debug for ApiSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Street")
    }
}
