//! Tests of the public API against a real replica.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request, StatusCode};
use http_body_util::BodyExt;
use mpss_core::caller::{Caller, Proof, Who};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::serving::Serving;
use mpss_domain::{Money, Msisdn, ProvinceId, Scope};
use mpss_routing::peer::PeerDoor;
use mpss_routing::wire::{self, PeerAnswer, PeerResult, SealKeyMessage};
use mpss_routing::{Dispatch, DispatchOptions, PeerCall, PeerError, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;
use mpss_test_province::proposals::proposals;
use mpss_test_province::{RIGHT, Trial, local};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tower::ServiceExt;

use super::{Door, HttpOptions, api, development};

mod accounting_files;
mod awards;
mod bank_balance;
mod bank_top_ups;
mod batches;
mod bills;
mod binding_requests;
mod card_change;
mod cold_rows;
mod confirmations;
mod development_mode;
mod draws;
mod finance;
mod forwarding;
mod fuzz;
mod ivr;
mod national_products;
mod openapi;
mod overload;
mod payment_codes;
mod pin_cards;
mod product_files;
mod recharge;
mod refusals;
mod replay;
mod responses;
mod shipping;
mod sms;
mod sp;
mod sp_admission;
mod sp_batches;
mod tickets;
mod upp;

/// The API of a province with one replica, and the fake provinces to which it forwards.
struct Shop {
    trial: Trial,
    router: Router,
    /// The API for requests that other provinces forward.
    forwarded: Router,
    elsewhere: Arc<Elsewhere>,
}

/// A response: status and body.
#[derive(Debug, Clone)]
struct Told {
    status: StatusCode,
    headers: HeaderMap,
    bytes: bytes::Bytes,
}

impl Told {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.bytes)
            .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&self.bytes)))
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    /// Asserts the status.
    #[track_caller]
    fn is(self, status: u16) -> Self {
        assert_eq!(self.status.as_u16(), status, "{}", String::from_utf8_lossy(&self.bytes));
        self
    }

    /// Asserts a problem document with this status and code, and returns the field that it names.
    #[track_caller]
    fn problem(&self, status: u16, code: &str) -> Option<String> {
        assert_eq!(self.status.as_u16(), status, "{}", String::from_utf8_lossy(&self.bytes));
        assert_eq!(self.header("content-type"), Some("application/problem+json"));
        let body = self.json();
        assert_eq!(body["code"], code, "{body}");
        assert_eq!(body["status"], status, "{body}");
        for text in ["type", "title", "detail", "detail_zh"] {
            assert!(body[text].as_str().is_some_and(|text| !text.is_empty()), "{text}: {body}");
        }
        assert!(body["number"].as_u64().is_some_and(|number| number >= 100), "{body}");
        assert!(body["retryable"].is_boolean(), "{body}");
        body["field"].as_str().map(str::to_owned)
    }
}

/// A request under construction.
#[derive(Debug, Clone)]
struct Asking {
    method: &'static str,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Vec<u8>,
    /// The subscriber whose session the request has.
    subscriber: Option<Msisdn>,
}

impl Asking {
    fn get(path: impl Into<String>) -> Self {
        Self { method: "GET", path: path.into(), headers: Vec::new(), body: Vec::new(), subscriber: None }
    }

    fn change(method: &'static str, path: impl Into<String>, key: &str, body: &Value) -> Self {
        let headers = vec![("content-type", "application/json".to_owned()), ("idempotency-key", key.to_owned())];
        Self { method, path: path.into(), headers, body: serde_json::to_vec(body).unwrap(), subscriber: None }
    }

    fn post(path: impl Into<String>, key: &str, body: &Value) -> Self {
        Self::change("POST", path, key, body)
    }

    fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.retain(|(known, _)| *known != name);
        self.headers.push((name, value.into()));
        self
    }

    /// Sends the request with this bearer token, once, without an approval.
    fn token(self, token: &str) -> Self {
        self.header("authorization", format!("Bearer {token}"))
    }

    /// Sends the request without a valid credential.
    fn anonymous(self) -> Self {
        self.header("authorization", "none")
    }

    fn subscriber(self, msisdn: Msisdn) -> Self {
        Self { subscriber: Some(msisdn), ..self }
    }

    fn without(mut self, name: &str) -> Self {
        self.headers.retain(|(known, _)| *known != name);
        self
    }

    fn body(mut self, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into();
        self
    }
}

/// Sends a request as the built-in users, unless it names its caller.
async fn ask(router: &Router, asking: Asking) -> Told {
    let headers = asking.headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let call = PeerCall { method: asking.method.to_owned(), path: asking.path, headers, body: asking.body.into() };
    let reply = match asking.subscriber {
        Some(msisdn) => send_once(router, call, Some(Caller::new(Who::Subscriber(msisdn), Proof::Session))).await,
        None => {
            development::send(call, |call| async { Ok::<_, ()>(send_once(router, call, None).await) }).await.unwrap()
        }
    };
    let headers = reply.headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
    Told { status: StatusCode::from_u16(reply.status).unwrap(), headers, bytes: reply.body }
}

async fn send_once(router: &Router, call: PeerCall, caller: Option<Caller>) -> PeerReply {
    let mut request = Request::builder().method(call.method.as_str()).uri(call.path);
    for (name, value) in call.headers {
        request = request.header(name, value);
    }
    let mut request = request.body(Body::from(call.body)).unwrap();
    caller.map(|caller| request.extensions_mut().insert(caller));
    let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
    let headers = parts.headers.iter().map(|(name, value)| (name.to_string(), value.to_str().unwrap().to_owned()));
    PeerReply {
        status: parts.status.as_u16(),
        headers: headers.collect(),
        body: body.collect().await.unwrap().to_bytes(),
    }
}

impl Shop {
    async fn open() -> Self {
        Self::open_with(|_| {}).await
    }

    async fn open_with(change: impl FnOnce(&mut HttpOptions)) -> Self {
        Self::open_over(Trial::start().await, change)
    }

    fn open_over(trial: Trial, change: impl FnOnce(&mut HttpOptions)) -> Self {
        let elsewhere = Arc::new(Elsewhere::default());
        let mut context = trial.context.clone();
        let options = DispatchOptions {
            here: context.province,
            try_deadline: Duration::from_millis(500),
            payment_deadline: Duration::from_millis(700),
            pause_min: Duration::from_millis(10),
            pause_max: Duration::from_millis(50),
            circuit_failures: 1_000_000,
            circuit_open: Duration::from_millis(1),
        };
        let random = context.seams.random.fork("elsewhere");
        context.dispatch = Dispatch::new(elsewhere.clone(), context.seams.clock.clone(), random, options);
        let home = Home::new(context.clone());
        let serving = Serving::new(context.clone(), home.clone());
        let mut options = HttpOptions::new(&context.settings.door, Arc::new(|| "# metrics\n".to_owned()));
        options.subscriber_requests_per_second = 0;
        change(&mut options);
        let api = api(context, home, serving, options);
        Self { trial, router: api.door(Door::Development), forwarded: api.door(Door::Forwarded), elsewhere }
    }

    /// Returns the router of a second node over the same replica.
    fn beside(&self, change: impl FnOnce(&mut Context)) -> Router {
        let mut context = self.trial.context.clone();
        change(&mut context);
        let home = Home::new(context.clone());
        let serving = Serving::new(context.clone(), home.clone());
        let options = HttpOptions::new(&context.settings.door, Arc::new(|| "# metrics\n".to_owned()));
        api(context, home, serving, options).door(Door::Development)
    }

    /// Sends a request. Unless it names its caller, a subscriber's own data is requested by that subscriber, and
    /// everything else by the built-in users.
    async fn ask(&self, mut asking: Asking) -> Told {
        let has = |header| asking.headers.iter().any(|(name, _)| *name == header);
        let router = if has(mpss_routing::wire::FORWARDED_HEADER) { &self.forwarded } else { &self.router };
        if development::accepts_subscriber_session(asking.method, &asking.path) && !has("authorization") {
            asking.subscriber = asking.subscriber.or_else(|| self.owner(&asking)).or(Some(local(1)));
        }
        ask(router, asking).await
    }

    /// Returns the owner of the row in the path, or else the subscriber that the request names.
    fn owner(&self, asking: &Asking) -> Option<Msisdn> {
        let (state, words) = (self.trial.context.replica.view(), asking.path.split(['/', '?', '=', '&']));
        let of_word = |word: &str| {
            (word.parse().ok())
                .or_else(|| Some(state.account(word.parse().ok()?)?.msisdn))
                .or_else(|| Some(state.order(word.parse().ok()?)?.msisdn))
                .or_else(|| Some(state.transfer(word.parse().ok()?)?.payer))
                .or_else(|| Some(state.recharge(word.parse().ok()?)?.msisdn))
                .or_else(|| Some(state.bank_top_up(word.parse().ok()?)?.msisdn))
                .or_else(|| Some(state.binding_request(word.parse().ok()?)?.msisdn))
        };
        let body: Value = serde_json::from_slice(&asking.body).unwrap_or_default();
        words.chain(body["msisdn"].as_str()).find_map(of_word)
    }

    async fn post_as(&self, token: &str, path: &str, key: &str, body: Value) -> Told {
        self.ask(Asking::post(path, key, &body).token(token)).await
    }

    async fn get(&self, path: &str) -> Told {
        self.ask(Asking::get(path)).await
    }

    async fn post(&self, path: &str, key: &str, body: Value) -> Told {
        self.ask(Asking::post(path, key, &body)).await
    }

    /// Opens an account with a balance.
    async fn account(&self, last: u64, yuan: i64) -> String {
        self.trial.open(local(last), Money::yuan(yuan)).await.to_string()
    }

    /// Publishes a product for one yuan.
    async fn product(&self, scope: Scope) -> String {
        self.trial.product(scope).await.to_string()
    }
}

/// Returns the body of a purchase.
fn purchase(last: u64, product: &str) -> Value {
    json!({
        "msisdn": local(last).to_string(), "product_id": product, "quantity": 1, "account_kind": "virtual",
        "payment_password": RIGHT, "channel": "app",
    })
}

/// How the other provinces respond to forwarded requests.
#[derive(Debug, Clone)]
enum Reply {
    Answers(u16, Vec<(&'static str, &'static str)>, String),
    Fails(fn(ProvinceId) -> PeerError),
    Never,
}

/// Fake transport to the other provinces.
struct Elsewhere {
    reply: Mutex<Reply>,
    calls: Mutex<Vec<(ProvinceId, PeerDoor, PeerCall)>>,
}

impl Default for Elsewhere {
    fn default() -> Self {
        let problem = json!({"code": "elsewhere", "number": 1, "status": 404}).to_string();
        let reply = Reply::Answers(404, vec![("content-type", "application/problem+json")], problem);
        Self { reply: Mutex::new(reply), calls: Mutex::default() }
    }
}

impl Elsewhere {
    fn replies(&self, reply: Reply) {
        *self.reply.lock() = reply;
    }

    fn calls(&self) -> Vec<(ProvinceId, PeerDoor, PeerCall)> {
        self.calls.lock().clone()
    }
}

impl PeerTransport for Elsewhere {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerDoor,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        if call.path == "/peer/v1/seal-key" {
            let key = SealKeyMessage { version: 1, public_key: "09".repeat(32) };
            let body = wire::encode(&PeerAnswer { result: PeerResult::SealKey(key), log_index: 1 });
            return Box::pin(async move { Ok(PeerReply { status: 200, headers: Vec::new(), body }) });
        }
        self.calls.lock().push((province, api, call));
        let reply = self.reply.lock().clone();
        Box::pin(async move {
            match reply {
                Reply::Answers(status, headers, body) => {
                    let headers = headers.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
                    Ok(PeerReply { status, headers: headers.collect(), body: body.into() })
                }
                Reply::Fails(error) => Err(error(province)),
                Reply::Never => {
                    // Like a real link, the transport enforces the timeout.
                    let _ = tokio::time::timeout(deadline, std::future::pending::<()>()).await;
                    Err(PeerError::Unknown(province))
                }
            }
        })
    }
}

/// Stops the province and returns the contents of all its files.
async fn what_is_left_of(shop: Shop) -> Vec<u8> {
    let folder = shop.trial.stop().await;
    let mut bytes = Vec::new();
    let mut folders = vec![folder.path().to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() { folders.push(path) } else { bytes.extend(std::fs::read(path).unwrap()) }
        }
    }
    bytes
}
