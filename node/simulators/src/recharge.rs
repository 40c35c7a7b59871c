//! Simulated recharge platform: its cards, and the result of each idempotency key.
//!
//! It starts without cards. Each key is executed once, even if requests are duplicated, late or reordered. A
//! reservation (`set_aside`) that arrives after its release is declined.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_gateways::rail::Lost;
use mpss_gateways::recharge::{
    RechargeAnswer, RechargeCall, RechargeLink, RechargeReason, RechargeRequest, RechargeVerb,
};
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::books::{self, Books, DayParam, NewEntry, ProvinceParam};
use super::keys::{KeySubjects, Keys};
use super::manner::{Fate, Temper};
use super::{in_process, over_http};

/// Status of a recharge card.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// The card can be used.
    #[default]
    Active,
    /// The card is not activated or is locked.
    NotActive,
    /// The card has expired.
    Expired,
    /// The card is reserved under a key.
    SetAside,
    /// The card was redeemed.
    Used,
}

/// One card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Card {
    /// Face value, in fen.
    pub worth_fen: i64,
    /// Status; `active` by default.
    #[serde(default)]
    pub state: Standing,
    /// Key of the call that reserved the card.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// State of a simulated recharge platform.
#[derive(Debug, Default)]
pub struct RechargeBook {
    /// The reconciliation ledger.
    pub books: Books,
    cards: BTreeMap<String, Card>,
    keys: Keys<RechargeAnswer>,
    blocked_keys: BTreeSet<String>,
    /// Number of calls executed successfully.
    moved: u64,
}

impl RechargeBook {
    /// Processes a request. If `refused` is set, declines a new call with that reason.
    pub fn answer(&mut self, request: &RechargeRequest, refused: Option<RechargeReason>) -> RechargeAnswer {
        self.keys.count();
        let call = match request {
            RechargeRequest::Query(key) => return self.keys.query(key).unwrap_or(RechargeAnswer::NeverSeen),
            RechargeRequest::Call(call) => call,
        };
        if let Some(known) = self.keys.known(&call.key) {
            return known;
        }
        let answer = match refused.map_or_else(|| self.execute(call), Err) {
            Ok(amount_fen) => {
                self.moved += 1;
                RechargeAnswer::Approved { reference: self.keys.next_reference('X'), amount_fen }
            }
            Err(reason) => RechargeAnswer::Declined { reason },
        };
        self.keys.keep(&call.key, answer)
    }

    fn execute(&mut self, call: &RechargeCall) -> Result<Option<i64>, RechargeReason> {
        if call.verb == RechargeVerb::SetAside {
            let pin = call.pin.as_ref().ok_or(RechargeReason::Refused)?;
            if self.blocked_keys.contains(&call.key) {
                return Err(RechargeReason::NotSetAside);
            }
            let card = self.cards.get_mut(pin.reveal()).ok_or(RechargeReason::UnknownPin)?;
            match card.state {
                Standing::Active => (card.state, card.key) = (Standing::SetAside, Some(call.key.clone())),
                Standing::NotActive => return Err(RechargeReason::NotActive),
                Standing::Expired => return Err(RechargeReason::Expired),
                Standing::SetAside => return Err(RechargeReason::SetAside),
                Standing::Used => return Err(RechargeReason::Used),
            }
            return Ok(Some(card.worth_fen));
        }
        let of = call.of.clone().ok_or(RechargeReason::Refused)?;
        let kept = |card: &&mut Card| card.state == Standing::SetAside && card.key.as_ref() == Some(&of);
        let card = self.cards.values_mut().find(kept);
        match (call.verb, card) {
            (RechargeVerb::Use, Some(card)) => {
                card.state = Standing::Used;
                self.books.book(NewEntry::of_call(
                    "capture",
                    &call.key,
                    &self.keys.next_reference('X'),
                    card.worth_fen,
                ));
            }
            (RechargeVerb::Use, None) => return Err(RechargeReason::NotSetAside),
            (_, card) => {
                self.blocked_keys.insert(of);
                if let Some(card) = card {
                    (card.state, card.key) = (Standing::Active, None);
                }
            }
        }
        Ok(None)
    }

    /// Returns the card with this PIN.
    #[must_use]
    pub fn card(&self, pin: &str) -> Option<&Card> {
        self.cards.get(pin)
    }

    /// Creates or replaces a card.
    pub fn set_card(&mut self, pin: &str, card: Card) {
        self.cards.insert(pin.to_owned(), card);
    }

    /// Returns the total face value of redeemed cards, in fen.
    #[must_use]
    pub fn used_fen(&self) -> i64 {
        let used = self.cards.values().filter(|card| card.state == Standing::Used);
        used.map(|card| card.worth_fen).sum()
    }

    /// Returns the number of reserved cards.
    #[must_use]
    pub fn set_aside(&self) -> usize {
        self.cards.values().filter(|card| card.state == Standing::SetAside).count()
    }

    /// Returns the highest number of status queries for any one key.
    #[must_use]
    pub fn most_asked(&self) -> u32 {
        self.keys.most_asked()
    }

    /// Returns the numbers of all requests and of calls executed successfully.
    #[must_use]
    pub const fn counts(&self) -> (u64, u64) {
        (self.keys.requests(), self.moved)
    }
}

/// Returns the decline reason called `name`, or the generic one.
#[must_use]
pub fn reason_named(name: &str) -> RechargeReason {
    match name {
        "unknown_pin" => RechargeReason::UnknownPin,
        "used" => RechargeReason::Used,
        "expired" => RechargeReason::Expired,
        "set_aside" => RechargeReason::SetAside,
        "not_active" => RechargeReason::NotActive,
        "not_set_aside" => RechargeReason::NotSetAside,
        _ => RechargeReason::Refused,
    }
}

/// A simulated recharge platform behind HTTP. Cheap to clone.
#[derive(Debug, Clone)]
pub struct RechargeSimulator {
    /// The simulated system's state.
    pub book: Arc<Mutex<RechargeBook>>,
    /// Simulated faults and latency.
    pub temper: Arc<Temper>,
    /// The PIN for each key; only a `set_aside` call carries it.
    pins: Arc<KeySubjects>,
}

impl RechargeSimulator {
    /// Creates a platform without cards.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { book: Arc::default(), temper: Arc::new(Temper::new(seed)), pins: Arc::default() }
    }

    /// Uses `clock` to date ledger entries.
    #[must_use]
    pub fn following(self, clock: Arc<dyn Clock>) -> Self {
        self.book.lock().books.follow(clock);
        self
    }

    /// Returns the platform's API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/recharge/v1/calls", post(call))
            .route("/recharge/v1/calls/{key}", get(query))
            .route(books::PATH, get(file))
            .route("/simulator/recharge", get(show))
            .route("/simulator/recharge/cards/{pin}", put(set_card).get(show_card))
            .with_state(self.clone());
        self.temper
            .router("/simulator/recharge")
            .merge(self.temper.router_to("/simulator/recharge/cards/{pin}/manner"))
            .merge(routes)
    }

    /// Draws the faults for a request.
    fn fate(&self, request: &RechargeRequest) -> Fate {
        let key = match request {
            RechargeRequest::Call(call) => {
                // A status query for a use or release carries only that call's key, so map it to the same card.
                match (&call.pin, &call.of) {
                    (Some(pin), _) => self.pins.note(&call.key, pin.reveal()),
                    (None, Some(of)) => self.pins.note(&call.key, &self.pins.of(of)),
                    (None, None) => {}
                }
                &call.key
            }
            RechargeRequest::Query(key) => key,
        };
        self.temper.fate_to(&self.pins.of(key))
    }

    async fn respond(&self, request: RechargeRequest) -> Response {
        let answer = |refused: Option<&str>| self.book.lock().answer(&request, refused.map(reason_named));
        over_http(self.fate(&request), |refused| Json(answer(refused)).into_response()).await
    }
}

async fn call(State(platform): State<RechargeSimulator>, Json(call): Json<RechargeCall>) -> Response {
    platform.respond(RechargeRequest::Call(call)).await
}

async fn query(State(platform): State<RechargeSimulator>, Path(key): Path<String>) -> Response {
    platform.respond(RechargeRequest::Query(key)).await
}

async fn file(
    State(platform): State<RechargeSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
) -> Response {
    platform.book.lock().books.served("recharge", &province.to_string(), day)
}

async fn show(State(platform): State<RechargeSimulator>) -> Json<serde_json::Value> {
    let manner = platform.temper.manner();
    let book = platform.book.lock();
    let (requests, moved) = book.counts();
    let (used_fen, most_asked) = (book.used_fen(), book.most_asked());
    Json(json!({
        "manner": manner, "requests": requests, "moved": moved, "used_fen": used_fen, "most_asked": most_asked,
    }))
}

async fn set_card(
    State(platform): State<RechargeSimulator>,
    Path(pin): Path<String>,
    Json(card): Json<Card>,
) -> Json<Card> {
    platform.book.lock().set_card(&pin, card.clone());
    Json(card)
}

async fn show_card(State(platform): State<RechargeSimulator>, Path(pin): Path<String>) -> Response {
    let card = platform.book.lock().card(&pin).cloned();
    card.map_or_else(|| StatusCode::NOT_FOUND.into_response(), |card| Json(card).into_response())
}

impl RechargeLink for RechargeSimulator {
    fn exchange(&self, request: RechargeRequest, timeout: Duration) -> BoxFuture<'_, Result<RechargeAnswer, Lost>> {
        in_process(&self.fate(&request), timeout, |refused| {
            self.book.lock().answer(&request, refused.map(reason_named))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_gateways::recharge::WirePin;

    fn call(key: &str, verb: RechargeVerb, pin: Option<&str>, of: Option<&str>) -> RechargeRequest {
        RechargeRequest::Call(RechargeCall {
            key: key.into(),
            verb,
            msisdn: "18900000001".into(),
            pin: pin.map(WirePin::new),
            of: of.map(str::to_owned),
        })
    }

    #[test]
    fn card_is_used_once_and_duplicate_key_gets_same_response() {
        let mut book = RechargeBook::default();
        let card: Card = serde_json::from_str(r#"{"worth_fen": 5000}"#).expect("a card");
        book.set_card("12345678", card);
        let set_aside = |key| call(key, RechargeVerb::SetAside, Some("12345678"), None);
        let first = book.answer(&set_aside("a"), None);
        assert!(matches!(first, RechargeAnswer::Approved { amount_fen: Some(5_000), .. }), "{first:?}");
        assert_eq!(book.answer(&set_aside("a"), None), first);
        assert_eq!(book.answer(&RechargeRequest::Query("a".into()), None), first);
        let declined = |reason| RechargeAnswer::Declined { reason };
        assert_eq!(book.answer(&set_aside("b"), None), declined(RechargeReason::SetAside));
        let used = |key| call(key, RechargeVerb::Use, None, Some("a"));
        assert!(matches!(book.answer(&used("u"), None), RechargeAnswer::Approved { amount_fen: None, .. }));
        assert_eq!(book.answer(&used("v"), None), declined(RechargeReason::NotSetAside));
        assert_eq!(book.answer(&set_aside("c"), None), declined(RechargeReason::Used));
        let unknown = call("d", RechargeVerb::SetAside, Some("99999999"), None);
        assert_eq!(book.answer(&unknown, None), declined(RechargeReason::UnknownPin));
        assert_eq!(book.used_fen(), 5_000);
    }

    #[test]
    fn reservation_after_its_release_is_declined() {
        let mut book = RechargeBook::default();
        book.set_card("12345678", Card { worth_fen: 100, state: Standing::Active, key: None });
        let release = call("r", RechargeVerb::Release, None, Some("a"));
        assert!(matches!(book.answer(&release, None), RechargeAnswer::Approved { .. }));
        let late = call("a", RechargeVerb::SetAside, Some("12345678"), None);
        let refused = RechargeAnswer::Declined { reason: RechargeReason::NotSetAside };
        assert_eq!(book.answer(&late, None), refused);
        assert_eq!(book.card("12345678").expect("made").state, Standing::Active);
    }

    /// Runs the gateway against the simulator over a socket, with injected faults.
    #[tokio::test(start_paused = true)]
    async fn gateway_works_over_http_with_faults() {
        mpss_runtime::testing::advance_in_steps();
        use mpss_gateways::recharge::HttpRecharge;

        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let (end, ended) = tokio::sync::watch::channel(false);
        let served = tokio::spawn(super::super::serve(listener, RechargeSimulator::new(1).router(), ended));
        let tester = reqwest::Client::new();
        let put = async |path: &str, body: serde_json::Value| {
            let answer = tester.put(format!("{url}{path}")).json(&body).send().await.expect("a response");
            assert!(answer.status().is_success(), "{path}: {}", answer.status());
        };
        let fetch = async |path: &str| {
            let answer = tester.get(format!("{url}{path}")).send().await.expect("a response");
            answer.json::<serde_json::Value>().await.expect("JSON")
        };
        put("/simulator/recharge/cards/12345678", json!({"worth_fen": 5_000})).await;
        let link = HttpRecharge::new(&url).expect("a client");
        let (long, short) = (Duration::from_secs(20), Duration::from_millis(150));
        let set_aside = call("a", RechargeVerb::SetAside, Some("12345678"), None);
        let query = || RechargeRequest::Query("a".into());
        assert_eq!(link.exchange(query(), long).await, Ok(RechargeAnswer::NeverSeen));

        // The call is executed but its response is lost; a status query then finds it.
        put("/simulator/recharge/cards/12345678/manner", json!({"next": ["answer_lost"]})).await;
        assert_eq!(link.exchange(set_aside.clone(), short).await, Err(Lost::Unknown));
        let worth = RechargeAnswer::Approved { reference: "X00000000001".into(), amount_fen: Some(5_000) };
        assert_eq!(link.exchange(query(), long).await, Ok(worth.clone()));
        assert_eq!(link.exchange(set_aside.clone(), long).await, Ok(worth), "a duplicate key gets the same response");
        assert_eq!(fetch("/simulator/recharge/cards/12345678").await["state"], "set_aside");

        // Refused, lost and late requests. A lost request is not executed.
        put("/simulator/recharge", json!({"next": ["refused"], "refusal": "expired"})).await;
        let other = call("b", RechargeVerb::SetAside, Some("87654321"), None);
        let expired = RechargeAnswer::Declined { reason: RechargeReason::Expired };
        assert_eq!(link.exchange(other, long).await, Ok(expired));
        put("/simulator/recharge/cards/12345678/manner", json!({"next": ["lost"], "latency_ms": 1})).await;
        let used = call("u", RechargeVerb::Use, None, Some("a"));
        assert_eq!(link.exchange(used.clone(), short).await, Err(Lost::Unknown));
        assert_eq!(fetch("/simulator/recharge").await["used_fen"], 0);
        put("/simulator/recharge/cards/12345678/manner", json!({"next": ["late"], "late_ms": 5_000})).await;
        assert_eq!(link.exchange(used.clone(), short).await, Err(Lost::Unknown));
        let state = fetch("/simulator/recharge").await;
        assert_eq!((&state["used_fen"], &state["most_asked"]), (&json!(5_000), &json!(2)), "{state}");
        assert!(matches!(link.exchange(used, long).await, Ok(RechargeAnswer::Approved { amount_fen: None, .. })));
        assert_eq!(fetch("/simulator/recharge/cards/12345678").await["key"], "a");

        let _ = end.send(true);
        drop((link, tester));
        let _ = tokio::time::timeout(Duration::from_secs(5), served).await;
        let gone = HttpRecharge::new("http://127.0.0.1:1").expect("a client");
        assert_eq!(gone.exchange(query(), short).await, Err(Lost::NotSent), "no listener");
    }
}
