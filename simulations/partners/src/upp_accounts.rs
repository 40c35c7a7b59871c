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
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::upp_account::{
    UppAccount, UppCall, UppCallResult, UppLink, UppOperation, UppReason, UppRequest, UppResponse,
};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::books::{Books, NewEntry};
use super::faults::{FaultInjector, RequestFaults};
use super::keys::{IdempotencyStore, KeySubjects};
use super::signed::{SharedKey, SignedRequest};
use super::{in_process, over_http};

/// One account.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VirtualAccount {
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
pub struct VirtualAccountBook {
    /// The reconciliation ledger.
    pub books: Books,
    accounts: BTreeMap<String, VirtualAccount>,
    keys: IdempotencyStore<UppCallResult>,
    holds: BTreeMap<String, HoldState>,
}

impl VirtualAccountBook {
    /// Processes a request. If `refused` is set, declines a new call with that reason.
    pub fn respond(&mut self, request: &UppRequest, refused: Option<UppReason>) -> UppResponse {
        self.keys.count();
        match request {
            UppRequest::Query(key) => UppResponse::Call(self.keys.query(key).unwrap_or(UppCallResult::NeverSeen)),
            UppRequest::Account(msisdn) => {
                let account = self.accounts.get(&msisdn.to_string());
                UppResponse::Account(
                    account.map_or(UppAccount::None, |account| UppAccount::Open { balance_fen: account.balance_fen }),
                )
            }
            UppRequest::Call(call) => {
                if let Some(known) = self.keys.known(&call.key) {
                    return UppResponse::Call(known);
                }
                let response = match refused.map_or_else(|| self.execute(call), Err) {
                    Ok(()) => UppCallResult::Approved { reference: self.approve(call) },
                    Err(reason) => UppCallResult::Declined { reason },
                };
                UppResponse::Call(self.keys.store(&call.key, response))
            }
        }
    }

    /// Books an executed call and returns its reference.
    fn approve(&mut self, call: &UppCall) -> String {
        let reference = self.keys.next_reference('U');
        let kind = match call.operation {
            UppOperation::Reserve | UppOperation::Release => return reference,
            UppOperation::Capture => "capture",
            UppOperation::Reverse => "void",
            UppOperation::Credit if call.of.is_some() => "refund",
            UppOperation::Credit => "credit",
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
        let account = self.accounts.get_mut(&call.msisdn).ok_or(UppReason::NoAccount)?;
        match call.operation {
            UppOperation::Reserve => {
                // The release arrived first.
                if self.holds.contains_key(&call.key) {
                    return Err(UppReason::NothingThere);
                }
                if account.balance_fen < amount {
                    return Err(UppReason::InsufficientFunds);
                }
                account.balance_fen -= amount;
                account.reserved_fen += amount;
                self.holds.insert(call.key.clone(), HoldState::Held(amount));
            }
            UppOperation::Capture => {
                let Some(HoldState::Held(held)) = self.holds.get(&of).copied() else {
                    return Err(UppReason::NothingThere);
                };
                if amount > held {
                    return Err(UppReason::LimitExceeded);
                }
                account.reserved_fen -= held;
                account.balance_fen += held - amount;
                self.holds.insert(of, HoldState::Closed);
                self.holds.insert(call.key.clone(), HoldState::Captured(amount));
            }
            UppOperation::Release => {
                let held = self.holds.insert(of.clone(), HoldState::Closed);
                match held {
                    Some(HoldState::Held(held)) => {
                        account.reserved_fen -= held;
                        account.balance_fen += held;
                    }
                    // A capture cannot be released, only reversed.
                    Some(HoldState::Captured(captured)) => {
                        self.holds.insert(of, HoldState::Captured(captured));
                        return Err(UppReason::Refused);
                    }
                    Some(HoldState::Closed) | None => {}
                }
            }
            UppOperation::Reverse => {
                let Some(HoldState::Captured(captured)) = self.holds.get(&of).copied() else {
                    return Err(UppReason::NothingThere);
                };
                if amount != captured {
                    return Err(UppReason::LimitExceeded);
                }
                account.balance_fen += captured;
                self.holds.insert(of, HoldState::Closed);
            }
            UppOperation::Credit => account.balance_fen += amount,
        }
        Ok(())
    }

    /// Returns the account of a number.
    #[must_use]
    pub fn account(&self, msisdn: Msisdn) -> Option<VirtualAccount> {
        self.accounts.get(&msisdn.to_string()).copied()
    }

    /// Creates or replaces an account.
    pub fn set_account(&mut self, msisdn: Msisdn, account: VirtualAccount) {
        self.accounts.insert(msisdn.to_string(), account);
    }

    /// Returns the highest number of status queries for any one key.
    #[must_use]
    pub fn max_queries(&self) -> u32 {
        self.keys.max_queries()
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
    pub book: Arc<Mutex<VirtualAccountBook>>,
    /// Simulated faults and latency.
    pub faults: Arc<FaultInjector>,
    owners: Arc<KeySubjects>,
    pub(super) key: Arc<SharedKey>,
}

impl UppAccounts {
    /// Creates a simulator without accounts. HTTP requests must be signed with one of `keys`.
    #[must_use]
    pub fn new(seed: u64, keys: Vec<Vec<u8>>) -> Self {
        let injector = Arc::new(FaultInjector::new(seed));
        Self { book: Arc::default(), faults: injector, owners: Arc::default(), key: Arc::new(SharedKey::new(keys)) }
    }

    /// Returns the account API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/upp/v1/calls", post(call))
            .route("/upp/v1/calls/{key}", get(query))
            .route("/upp/v1/accounts/{msisdn}", get(account))
            .route("/simulator/upp/accounts", get(get_status))
            .route("/simulator/upp/accounts/{msisdn}", put(set_account).get(get_account))
            .with_state(self.clone());
        self.faults
            .router("/simulator/upp/accounts")
            .merge(self.faults.router_for("/simulator/upp/accounts/{msisdn}/faults"))
            .merge(routes)
    }

    /// Draws the faults for a request.
    fn draw_faults(&self, request: &UppRequest) -> RequestFaults {
        match request {
            UppRequest::Call(call) => {
                self.owners.note(&call.key, &call.msisdn);
                self.faults.draw_for(&call.msisdn)
            }
            UppRequest::Query(key) => self.faults.draw_for(&self.owners.of(key)),
            UppRequest::Account(msisdn) => self.faults.draw_for(&msisdn.to_string()),
        }
    }

    async fn respond(&self, from: &SignedRequest, body: &[u8], request: UppRequest) -> Response {
        if !from.is_signed_by(&self.key, body) {
            return StatusCode::UNAUTHORIZED.into_response();
        }
        let response = |refused: Option<&str>| match self.book.lock().respond(&request, refused.map(reason_named)) {
            UppResponse::Call(response) => Json(response).into_response(),
            UppResponse::Account(account) => Json(account).into_response(),
        };
        over_http(self.draw_faults(&request), response).await
    }
}

async fn call(State(upp): State<UppAccounts>, signed: SignedRequest, body: Bytes) -> Response {
    match serde_json::from_slice(&body) {
        Ok(call) => upp.respond(&signed, &body, UppRequest::Call(call)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn query(State(upp): State<UppAccounts>, Path(key): Path<String>, signed: SignedRequest) -> Response {
    upp.respond(&signed, &[], UppRequest::Query(key)).await
}

async fn account(State(upp): State<UppAccounts>, Path(msisdn): Path<String>, signed: SignedRequest) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => upp.respond(&signed, &[], UppRequest::Account(msisdn)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn get_status(State(upp): State<UppAccounts>) -> Json<serde_json::Value> {
    let profile = upp.faults.profile();
    let book = upp.book.lock();
    Json(json!({
        "faults": profile, "accounts": book.accounts.len(), "requests": book.keys.requests(), "max_queries": book.max_queries(),
    }))
}

async fn set_account(
    State(upp): State<UppAccounts>,
    Path(msisdn): Path<String>,
    Json(account): Json<VirtualAccount>,
) -> Response {
    let Ok(msisdn) = msisdn.parse::<Msisdn>() else { return StatusCode::BAD_REQUEST.into_response() };
    upp.book.lock().set_account(msisdn, account);
    Json(account).into_response()
}

async fn get_account(State(upp): State<UppAccounts>, Path(msisdn): Path<String>) -> Response {
    let account = msisdn.parse::<Msisdn>().ok().and_then(|msisdn| upp.book.lock().account(msisdn));
    account.map_or_else(|| StatusCode::NOT_FOUND.into_response(), |account| Json(account).into_response())
}

impl UppLink for UppAccounts {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>> {
        in_process(&self.draw_faults(&request), timeout, |refused| {
            self.book.lock().respond(&request, refused.map(reason_named))
        })
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::TokioClock;

    use super::*;
    use crate::faults::{FaultProfile, ScriptedFault};
    use mpss_gateways::upp_account::HttpUppAccounts;

    fn subscriber() -> Msisdn {
        Msisdn::new(18_900_000_001).expect("a number")
    }

    fn call(key: &str, command: UppOperation, amount_fen: i64, of: Option<&str>) -> UppRequest {
        let of = of.map(str::to_owned);
        UppRequest::Call(UppCall {
            key: key.into(),
            operation: command,
            msisdn: subscriber().to_string(),
            amount_fen,
            of,
        })
    }

    fn approved(reply: &UppResponse) -> bool {
        matches!(reply, UppResponse::Call(UppCallResult::Approved { .. }))
    }

    #[test]
    fn reserve_capture_and_reverse_apply_once() {
        let mut book = VirtualAccountBook::default();
        let declined = |reason| UppResponse::Call(UppCallResult::Declined { reason });
        assert_eq!(book.respond(&call("a", UppOperation::Reserve, 60, None), None), declined(UppReason::NoAccount));
        book.set_account(subscriber(), VirtualAccount { balance_fen: 100, reserved_fen: 0 });
        let first = book.respond(&call("b", UppOperation::Reserve, 60, None), None);
        assert!(approved(&first));
        assert_eq!(
            book.respond(&call("b", UppOperation::Reserve, 60, None), None),
            first,
            "a duplicate key gets the same response"
        );
        assert_eq!(
            book.respond(&call("c", UppOperation::Reserve, 41, None), None),
            declined(UppReason::InsufficientFunds)
        );
        assert_eq!(
            book.respond(&call("d", UppOperation::Capture, 61, Some("b")), None),
            declined(UppReason::LimitExceeded)
        );
        assert!(approved(&book.respond(&call("e", UppOperation::Capture, 50, Some("b")), None)));
        assert_eq!(book.account(subscriber()), Some(VirtualAccount { balance_fen: 50, reserved_fen: 0 }));
        assert_eq!(
            book.respond(&call("f", UppOperation::Capture, 1, Some("b")), None),
            declined(UppReason::NothingThere)
        );
        assert_eq!(
            book.respond(&call("g", UppOperation::Reverse, 49, Some("e")), None),
            declined(UppReason::LimitExceeded)
        );
        assert!(approved(&book.respond(&call("h", UppOperation::Reverse, 50, Some("e")), None)));
        assert_eq!(
            book.respond(&call("i", UppOperation::Reverse, 50, Some("e")), None),
            declined(UppReason::NothingThere)
        );
        assert_eq!(book.account(subscriber()), Some(VirtualAccount { balance_fen: 100, reserved_fen: 0 }));
        // A reservation that arrives after its release is declined.
        assert!(approved(&book.respond(&call("j", UppOperation::Release, 10, Some("k")), None)));
        assert_eq!(book.respond(&call("k", UppOperation::Reserve, 10, None), None), declined(UppReason::NothingThere));
    }

    /// Runs the gateway against the simulator over a socket, with signatures and injected faults.
    #[tokio::test(start_paused = true)]
    async fn gateway_works_over_http_with_faults() {
        mpss_runtime::testing::advance_in_steps();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let (end, ended) = tokio::sync::watch::channel(false);
        let upp = UppAccounts::new(1, vec![vec![7; 32]]);
        let served = tokio::spawn(super::super::serve(listener, upp.router(), ended));
        let tester = reqwest::Client::new();
        let at = format!("{url}/simulator/upp/accounts/{}", subscriber());
        let made = tester.put(&at).json(&json!({"balance_fen": 100})).send().await.expect("a response");
        assert!(made.status().is_success());
        let link = |key: u8| {
            HttpUppAccounts::new(&url, vec![key; 32], Arc::new(TokioClock::new()), &Default::default())
                .expect("a client")
        };
        let (long, short) = (Duration::from_secs(20), Duration::from_millis(150));
        let reserve = call("a", UppOperation::Reserve, 60, None);
        assert_eq!(
            link(8).exchange(reserve.clone(), long).await,
            Err(ExchangeError::Unknown),
            "signed with the wrong key"
        );
        let link = link(7);
        let query = || UppRequest::Query("a".into());
        assert_eq!(link.exchange(query(), long).await, Ok(UppResponse::Call(UppCallResult::NeverSeen)));
        let account = link.exchange(UppRequest::Account(subscriber()), long).await;
        assert_eq!(account, Ok(UppResponse::Account(UppAccount::Open { balance_fen: 100 })));
        // The call is executed but its response is lost; a status query then finds it.
        upp.faults.set_profile(FaultProfile { next: vec![ScriptedFault::ResponseLost], ..FaultProfile::default() });
        assert_eq!(link.exchange(reserve.clone(), short).await, Err(ExchangeError::Unknown));
        let known = link.exchange(query(), long).await.expect("a response");
        assert!(approved(&known));
        assert_eq!(link.exchange(reserve, long).await, Ok(known));
        // This subscriber's calls and queries are lost, while others still get responses.
        let lost = tester.put(format!("{at}/faults")).json(&json!({"next": ["lost", "lost"]})).send().await;
        assert!(lost.expect("a response").status().is_success());
        let other = UppRequest::Account(Msisdn::new(18_900_000_002).expect("a number"));
        assert_eq!(link.exchange(other, long).await, Ok(UppResponse::Account(UppAccount::None)));
        assert_eq!(
            link.exchange(UppRequest::Query("z".into()), long).await,
            Ok(UppResponse::Call(UppCallResult::NeverSeen))
        );
        assert_eq!(link.exchange(query(), short).await, Err(ExchangeError::Unknown));
        assert_eq!(link.exchange(call("b", UppOperation::Reserve, 1, None), short).await, Err(ExchangeError::Unknown));
        let shown: VirtualAccount = tester.get(&at).send().await.expect("a response").json().await.expect("JSON");
        assert_eq!(shown, VirtualAccount { balance_fen: 40, reserved_fen: 60 });
        let _ = end.send(true);
        drop((link, tester));
        let _ = tokio::time::timeout(Duration::from_secs(5), served).await;
    }
}
