//! Virtual accounts of the simulated UPP, and the result of each idempotency key.
//!
//! It starts without accounts. Each key is executed once, even if requests are duplicated, late or reordered. A
//! reservation that arrives after its release is declined.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::Msisdn;
use mpss_gateways::rail::Lost;
use mpss_gateways::upp_account::{UppAccount, UppAnswer, UppCall, UppLink, UppReason, UppReply, UppRequest, UppVerb};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::books::{Books, NewEntry};
use super::keys::{KeySubjects, Keys};
use super::manner::{Fate, Temper};
use super::signed::{SharedKey, Signed};
use super::{in_process, over_http};

/// One account.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Purse {
    /// Available balance, in fen.
    pub balance_fen: i64,
    /// Amount on hold, in fen.
    #[serde(default)]
    pub reserved_fen: i64,
}

/// Status of a hold or a capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HoldState {
    /// On hold, in fen.
    Held(i64),
    /// Captured, in fen.
    Captured(i64),
    /// A hold that was captured or released, or a capture that was reversed.
    Closed,
}

/// Accounts of a simulated UPP.
#[derive(Debug, Default)]
pub struct Purses {
    /// The reconciliation ledger.
    pub books: Books,
    accounts: BTreeMap<String, Purse>,
    keys: Keys<UppAnswer>,
    holds: BTreeMap<String, HoldState>,
}

impl Purses {
    /// Processes a request. If `refused` is set, declines a new call with that reason.
    pub fn answer(&mut self, request: &UppRequest, refused: Option<UppReason>) -> UppReply {
        self.keys.count();
        match request {
            UppRequest::Query(key) => UppReply::Call(self.keys.query(key).unwrap_or(UppAnswer::NeverSeen)),
            UppRequest::Account(msisdn) => {
                let purse = self.accounts.get(&msisdn.to_string());
                UppReply::Account(
                    purse.map_or(UppAccount::None, |purse| UppAccount::Open { balance_fen: purse.balance_fen }),
                )
            }
            UppRequest::Call(call) => {
                if let Some(known) = self.keys.known(&call.key) {
                    return UppReply::Call(known);
                }
                let answer = match refused.map_or_else(|| self.execute(call), Err) {
                    Ok(()) => UppAnswer::Approved { reference: self.approve(call) },
                    Err(reason) => UppAnswer::Declined { reason },
                };
                UppReply::Call(self.keys.keep(&call.key, answer))
            }
        }
    }

    /// Books an executed call and returns its reference.
    fn approve(&mut self, call: &UppCall) -> String {
        let reference = self.keys.next_reference('U');
        let kind = match call.verb {
            UppVerb::Reserve | UppVerb::Release => return reference,
            UppVerb::Capture => "capture",
            UppVerb::Reverse => "void",
            UppVerb::Credit if call.of.is_some() => "refund",
            UppVerb::Credit => "credit",
        };
        self.books.book(NewEntry::of_call(kind, &call.key, &reference, call.amount_fen));
        reference
    }

    fn execute(&mut self, call: &UppCall) -> Result<(), UppReason> {
        let amount = call.amount_fen;
        if amount <= 0 {
            return Err(UppReason::Refused);
        }
        let of = call.of.clone().unwrap_or_default();
        let purse = self.accounts.get_mut(&call.msisdn).ok_or(UppReason::NoAccount)?;
        match call.verb {
            UppVerb::Reserve => {
                // The release arrived first.
                if self.holds.contains_key(&call.key) {
                    return Err(UppReason::NothingThere);
                }
                if purse.balance_fen < amount {
                    return Err(UppReason::InsufficientFunds);
                }
                purse.balance_fen -= amount;
                purse.reserved_fen += amount;
                self.holds.insert(call.key.clone(), HoldState::Held(amount));
            }
            UppVerb::Capture => {
                let Some(HoldState::Held(held)) = self.holds.get(&of).copied() else {
                    return Err(UppReason::NothingThere);
                };
                if amount > held {
                    return Err(UppReason::LimitExceeded);
                }
                purse.reserved_fen -= held;
                purse.balance_fen += held - amount;
                self.holds.insert(of, HoldState::Closed);
                self.holds.insert(call.key.clone(), HoldState::Captured(amount));
            }
            UppVerb::Release => {
                let held = self.holds.insert(of.clone(), HoldState::Closed);
                match held {
                    Some(HoldState::Held(held)) => {
                        purse.reserved_fen -= held;
                        purse.balance_fen += held;
                    }
                    // A capture cannot be released, only reversed.
                    Some(HoldState::Captured(captured)) => {
                        self.holds.insert(of, HoldState::Captured(captured));
                        return Err(UppReason::Refused);
                    }
                    Some(HoldState::Closed) | None => {}
                }
            }
            UppVerb::Reverse => {
                let Some(HoldState::Captured(captured)) = self.holds.get(&of).copied() else {
                    return Err(UppReason::NothingThere);
                };
                if amount != captured {
                    return Err(UppReason::LimitExceeded);
                }
                purse.balance_fen += captured;
                self.holds.insert(of, HoldState::Closed);
            }
            UppVerb::Credit => purse.balance_fen += amount,
        }
        Ok(())
    }

    /// Returns the account of a number.
    #[must_use]
    pub fn purse(&self, msisdn: Msisdn) -> Option<Purse> {
        self.accounts.get(&msisdn.to_string()).copied()
    }

    /// Creates or replaces an account.
    pub fn set_purse(&mut self, msisdn: Msisdn, purse: Purse) {
        self.accounts.insert(msisdn.to_string(), purse);
    }

    /// Returns the highest number of status queries for any one key.
    #[must_use]
    pub fn most_asked(&self) -> u32 {
        self.keys.most_asked()
    }
}

/// Returns the decline reason called `name`, or the generic one.
#[must_use]
pub fn reason_named(name: &str) -> UppReason {
    match name {
        "insufficient_funds" => UppReason::InsufficientFunds,
        "no_account" => UppReason::NoAccount,
        "limit_exceeded" => UppReason::LimitExceeded,
        "nothing_there" => UppReason::NothingThere,
        _ => UppReason::Refused,
    }
}

/// The accounts of a simulated UPP. Cheap to clone.
#[derive(Debug, Clone)]
pub struct UppAccounts {
    /// The simulated system's state.
    pub book: Arc<Mutex<Purses>>,
    /// Simulated faults and latency.
    pub temper: Arc<Temper>,
    owners: Arc<KeySubjects>,
    pub(super) key: Arc<SharedKey>,
}

impl UppAccounts {
    /// Creates a simulator without accounts. HTTP requests must be signed with `key`.
    #[must_use]
    pub fn new(seed: u64, key: Vec<u8>) -> Self {
        let temper = Arc::new(Temper::new(seed));
        Self { book: Arc::default(), temper, owners: Arc::default(), key: Arc::new(SharedKey::new(key)) }
    }

    /// Returns the account API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/upp/v1/calls", post(call))
            .route("/upp/v1/calls/{key}", get(query))
            .route("/upp/v1/accounts/{msisdn}", get(account))
            .route("/simulator/upp/accounts", get(show))
            .route("/simulator/upp/accounts/{msisdn}", put(set_purse).get(show_purse))
            .with_state(self.clone());
        self.temper
            .router("/simulator/upp/accounts")
            .merge(self.temper.router_to("/simulator/upp/accounts/{msisdn}/manner"))
            .merge(routes)
    }

    /// Draws the faults for a request.
    fn fate(&self, request: &UppRequest) -> Fate {
        match request {
            UppRequest::Call(call) => {
                self.owners.note(&call.key, &call.msisdn);
                self.temper.fate_to(&call.msisdn)
            }
            UppRequest::Query(key) => self.temper.fate_to(&self.owners.of(key)),
            UppRequest::Account(msisdn) => self.temper.fate_to(&msisdn.to_string()),
        }
    }

    async fn respond(&self, from: &Signed, body: &[u8], request: UppRequest) -> Response {
        if !from.is_signed_by(&self.key, body) {
            return StatusCode::UNAUTHORIZED.into_response();
        }
        let answer = |refused: Option<&str>| match self.book.lock().answer(&request, refused.map(reason_named)) {
            UppReply::Call(answer) => Json(answer).into_response(),
            UppReply::Account(account) => Json(account).into_response(),
        };
        over_http(self.fate(&request), answer).await
    }
}

async fn call(State(upp): State<UppAccounts>, signed: Signed, body: Bytes) -> Response {
    match serde_json::from_slice(&body) {
        Ok(call) => upp.respond(&signed, &body, UppRequest::Call(call)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn query(State(upp): State<UppAccounts>, Path(key): Path<String>, signed: Signed) -> Response {
    upp.respond(&signed, &[], UppRequest::Query(key)).await
}

async fn account(State(upp): State<UppAccounts>, Path(msisdn): Path<String>, signed: Signed) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => upp.respond(&signed, &[], UppRequest::Account(msisdn)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn show(State(upp): State<UppAccounts>) -> Json<serde_json::Value> {
    let manner = upp.temper.manner();
    let book = upp.book.lock();
    Json(json!({
        "manner": manner, "accounts": book.accounts.len(), "requests": book.keys.requests(), "most_asked": book.most_asked(),
    }))
}

async fn set_purse(State(upp): State<UppAccounts>, Path(msisdn): Path<String>, Json(purse): Json<Purse>) -> Response {
    let Ok(msisdn) = msisdn.parse::<Msisdn>() else { return StatusCode::BAD_REQUEST.into_response() };
    upp.book.lock().set_purse(msisdn, purse);
    Json(purse).into_response()
}

async fn show_purse(State(upp): State<UppAccounts>, Path(msisdn): Path<String>) -> Response {
    let purse = msisdn.parse::<Msisdn>().ok().and_then(|msisdn| upp.book.lock().purse(msisdn));
    purse.map_or_else(|| StatusCode::NOT_FOUND.into_response(), |purse| Json(purse).into_response())
}

impl UppLink for UppAccounts {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppReply, Lost>> {
        in_process(&self.fate(&request), timeout, |refused| {
            self.book.lock().answer(&request, refused.map(reason_named))
        })
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::TokioClock;

    use super::*;
    use crate::manner::{Manner, Trouble};
    use mpss_gateways::upp_account::HttpUppAccounts;

    fn subscriber() -> Msisdn {
        Msisdn::new(18_900_000_001).expect("a number")
    }

    fn call(key: &str, verb: UppVerb, amount_fen: i64, of: Option<&str>) -> UppRequest {
        let of = of.map(str::to_owned);
        UppRequest::Call(UppCall { key: key.into(), verb, msisdn: subscriber().to_string(), amount_fen, of })
    }

    fn approved(reply: &UppReply) -> bool {
        matches!(reply, UppReply::Call(UppAnswer::Approved { .. }))
    }

    #[test]
    fn reserve_capture_and_reverse_apply_once() {
        let mut book = Purses::default();
        let declined = |reason| UppReply::Call(UppAnswer::Declined { reason });
        assert_eq!(book.answer(&call("a", UppVerb::Reserve, 60, None), None), declined(UppReason::NoAccount));
        book.set_purse(subscriber(), Purse { balance_fen: 100, reserved_fen: 0 });
        let first = book.answer(&call("b", UppVerb::Reserve, 60, None), None);
        assert!(approved(&first));
        assert_eq!(
            book.answer(&call("b", UppVerb::Reserve, 60, None), None),
            first,
            "a duplicate key gets the same response"
        );
        assert_eq!(book.answer(&call("c", UppVerb::Reserve, 41, None), None), declined(UppReason::InsufficientFunds));
        assert_eq!(book.answer(&call("d", UppVerb::Capture, 61, Some("b")), None), declined(UppReason::LimitExceeded));
        assert!(approved(&book.answer(&call("e", UppVerb::Capture, 50, Some("b")), None)));
        assert_eq!(book.purse(subscriber()), Some(Purse { balance_fen: 50, reserved_fen: 0 }));
        assert_eq!(book.answer(&call("f", UppVerb::Capture, 1, Some("b")), None), declined(UppReason::NothingThere));
        assert_eq!(book.answer(&call("g", UppVerb::Reverse, 49, Some("e")), None), declined(UppReason::LimitExceeded));
        assert!(approved(&book.answer(&call("h", UppVerb::Reverse, 50, Some("e")), None)));
        assert_eq!(book.answer(&call("i", UppVerb::Reverse, 50, Some("e")), None), declined(UppReason::NothingThere));
        assert_eq!(book.purse(subscriber()), Some(Purse { balance_fen: 100, reserved_fen: 0 }));
        // A reservation that arrives after its release is declined.
        assert!(approved(&book.answer(&call("j", UppVerb::Release, 10, Some("k")), None)));
        assert_eq!(book.answer(&call("k", UppVerb::Reserve, 10, None), None), declined(UppReason::NothingThere));
    }

    /// Runs the gateway against the simulator over a socket, with signatures and injected faults.
    #[tokio::test(start_paused = true)]
    async fn gateway_works_over_http_with_faults() {
        mpss_runtime::testing::advance_in_steps();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let (end, ended) = tokio::sync::watch::channel(false);
        let upp = UppAccounts::new(1, vec![7; 32]);
        let served = tokio::spawn(super::super::serve(listener, upp.router(), ended));
        let tester = reqwest::Client::new();
        let at = format!("{url}/simulator/upp/accounts/{}", subscriber());
        let made = tester.put(&at).json(&json!({"balance_fen": 100})).send().await.expect("a response");
        assert!(made.status().is_success());
        let link = |key: u8| HttpUppAccounts::new(&url, vec![key; 32], Arc::new(TokioClock::new())).expect("a client");
        let (long, short) = (Duration::from_secs(20), Duration::from_millis(150));
        let reserve = call("a", UppVerb::Reserve, 60, None);
        assert_eq!(link(8).exchange(reserve.clone(), long).await, Err(Lost::Unknown), "signed with the wrong key");
        let link = link(7);
        let query = || UppRequest::Query("a".into());
        assert_eq!(link.exchange(query(), long).await, Ok(UppReply::Call(UppAnswer::NeverSeen)));
        let account = link.exchange(UppRequest::Account(subscriber()), long).await;
        assert_eq!(account, Ok(UppReply::Account(UppAccount::Open { balance_fen: 100 })));
        // The call is executed but its response is lost; a status query then finds it.
        upp.temper.behave(Manner { next: vec![Trouble::AnswerLost], ..Manner::default() });
        assert_eq!(link.exchange(reserve.clone(), short).await, Err(Lost::Unknown));
        let known = link.exchange(query(), long).await.expect("a response");
        assert!(approved(&known));
        assert_eq!(link.exchange(reserve, long).await, Ok(known));
        // This subscriber's calls and queries are lost, while others still get responses.
        let lost = tester.put(format!("{at}/manner")).json(&json!({"next": ["lost", "lost"]})).send().await;
        assert!(lost.expect("a response").status().is_success());
        let other = UppRequest::Account(Msisdn::new(18_900_000_002).expect("a number"));
        assert_eq!(link.exchange(other, long).await, Ok(UppReply::Account(UppAccount::None)));
        assert_eq!(link.exchange(UppRequest::Query("z".into()), long).await, Ok(UppReply::Call(UppAnswer::NeverSeen)));
        assert_eq!(link.exchange(query(), short).await, Err(Lost::Unknown));
        assert_eq!(link.exchange(call("b", UppVerb::Reserve, 1, None), short).await, Err(Lost::Unknown));
        let shown: Purse = tester.get(&at).send().await.expect("a response").json().await.expect("JSON");
        assert_eq!(shown, Purse { balance_fen: 40, reserved_fen: 60 });
        let _ = end.send(true);
        drop((link, tester));
        let _ = tokio::time::timeout(Duration::from_secs(5), served).await;
    }
}
