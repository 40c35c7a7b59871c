//! Simulated ISMP: phone accounts, their holds, and the result of each idempotency key.
//!
//! Every number has an account with default credit. Each key is executed once, even if requests are duplicated, late or
//! reordered. A reservation that arrives after its cancellation is declined.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::Msisdn;
use mpss_gateways::ismp::{
    IsmpAnswer, IsmpBilling, IsmpCall, IsmpLine, IsmpLink, IsmpReason, IsmpReply, IsmpRequest, IsmpVerb,
};
use mpss_gateways::rail::Lost;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::books::{self, Books, DayParam, NewEntry, ProvinceParam};
use super::keys::{KeySubjects, Keys};
use super::manner::{Fate, Temper};
use super::{in_process, over_http};

/// Default credit of an account, in fen: a thousand yuan.
const CREDIT_FEN: i64 = 100_000;

/// The account of one phone number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// `true` if the number is in service.
    pub in_service: bool,
    /// Billing mode: prepaid or postpaid.
    pub billing: IsmpBilling,
    /// Credit left, in fen.
    pub credit_fen: i64,
    /// Amount on hold, in fen.
    #[serde(default)]
    pub reserved_fen: i64,
}

impl Default for Line {
    fn default() -> Self {
        Self { in_service: true, billing: IsmpBilling::Prepaid, credit_fen: CREDIT_FEN, reserved_fen: 0 }
    }
}

/// A reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reservation {
    Held(i64),
    /// Confirmed or cancelled.
    Closed,
}

/// State of a simulated ISMP.
#[derive(Debug, Default)]
pub struct IsmpBook {
    /// The reconciliation ledger.
    pub books: Books,
    lines: BTreeMap<String, Line>,
    keys: Keys<IsmpAnswer>,
    reservations: BTreeMap<String, Reservation>,
    /// Number of calls executed successfully.
    moved: u64,
}

impl IsmpBook {
    /// Processes a request. If `refused` is set, declines a new call with that reason.
    pub fn answer(&mut self, request: &IsmpRequest, refused: Option<IsmpReason>) -> IsmpReply {
        self.keys.count();
        match request {
            IsmpRequest::Query(key) => IsmpReply::Call(self.keys.query(key).unwrap_or(IsmpAnswer::NeverSeen)),
            IsmpRequest::Line(msisdn) => {
                let line = self.line(*msisdn);
                IsmpReply::Line(if line.in_service {
                    IsmpLine::InService { billing: line.billing }
                } else {
                    IsmpLine::NotInService
                })
            }
            IsmpRequest::Call(call) => {
                if let Some(known) = self.keys.known(&call.key) {
                    return IsmpReply::Call(known);
                }
                let answer = match refused.map_or_else(|| self.execute(call), Err) {
                    Ok(()) => IsmpAnswer::Approved { reference: self.approve(call) },
                    Err(reason) => IsmpAnswer::Declined { reason },
                };
                IsmpReply::Call(self.keys.keep(&call.key, answer))
            }
        }
    }

    /// Books an executed call and returns its reference.
    fn approve(&mut self, call: &IsmpCall) -> String {
        let reference = self.keys.next_reference('R');
        let kind = match call.verb {
            IsmpVerb::Reserve | IsmpVerb::Cancel => return reference,
            IsmpVerb::Confirm => "capture",
            IsmpVerb::Credit if call.of.is_some() => "refund",
            IsmpVerb::Credit => "credit",
        };
        self.books.book(NewEntry::of_call(kind, &call.key, &reference, call.amount_fen));
        reference
    }

    fn execute(&mut self, call: &IsmpCall) -> Result<(), IsmpReason> {
        let amount = call.amount_fen;
        if amount <= 0 {
            return Err(IsmpReason::Refused);
        }
        let of = call.of.clone().unwrap_or_default();
        match call.verb {
            IsmpVerb::Reserve => {
                // The cancellation arrived first.
                if self.reservations.contains_key(&call.key) {
                    return Err(IsmpReason::NoSuchReservation);
                }
                let line = self.lines.entry(call.msisdn.clone()).or_default();
                if !line.in_service {
                    return Err(IsmpReason::NotInService);
                }
                if line.credit_fen < amount {
                    return Err(IsmpReason::InsufficientFunds);
                }
                line.credit_fen -= amount;
                line.reserved_fen += amount;
                self.reservations.insert(call.key.clone(), Reservation::Held(amount));
            }
            IsmpVerb::Confirm => {
                let Some(Reservation::Held(held)) = self.reservations.get(&of).copied() else {
                    return Err(IsmpReason::NoSuchReservation);
                };
                if amount > held {
                    return Err(IsmpReason::LimitExceeded);
                }
                let line = self.lines.entry(call.msisdn.clone()).or_default();
                line.reserved_fen -= held;
                line.credit_fen += held - amount;
                self.reservations.insert(of, Reservation::Closed);
            }
            IsmpVerb::Cancel => match self.reservations.insert(of, Reservation::Closed) {
                Some(Reservation::Held(held)) => {
                    let line = self.lines.entry(call.msisdn.clone()).or_default();
                    line.reserved_fen -= held;
                    line.credit_fen += held;
                }
                // Nothing is held; the entry just inserted blocks a late reservation.
                None | Some(Reservation::Closed) => {}
            },
            IsmpVerb::Credit => {
                self.lines.entry(call.msisdn.clone()).or_default().credit_fen += amount;
            }
        }
        self.moved += 1;
        Ok(())
    }

    /// Returns the current account of a number.
    #[must_use]
    pub fn line(&self, msisdn: Msisdn) -> Line {
        self.lines.get(&msisdn.to_string()).copied().unwrap_or_default()
    }

    /// Sets the account of a number.
    pub fn set_line(&mut self, msisdn: Msisdn, line: Line) {
        self.lines.insert(msisdn.to_string(), line);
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
pub fn reason_named(name: &str) -> IsmpReason {
    match name {
        "insufficient_funds" => IsmpReason::InsufficientFunds,
        "not_in_service" => IsmpReason::NotInService,
        "limit_exceeded" => IsmpReason::LimitExceeded,
        "no_such_reservation" => IsmpReason::NoSuchReservation,
        _ => IsmpReason::Refused,
    }
}

/// A simulated ISMP behind HTTP. Cheap to clone.
#[derive(Debug, Clone)]
pub struct IsmpSimulator {
    /// The simulated system's state.
    pub book: Arc<Mutex<IsmpBook>>,
    /// Simulated faults and latency.
    pub temper: Arc<Temper>,
    lines: Arc<KeySubjects>,
}

impl IsmpSimulator {
    /// Creates an ISMP in which every number is in service.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { book: Arc::default(), temper: Arc::new(Temper::new(seed)), lines: Arc::default() }
    }

    /// Uses `clock` to date ledger entries.
    #[must_use]
    pub fn following(self, clock: Arc<dyn Clock>) -> Self {
        self.book.lock().books.follow(clock);
        self
    }

    /// Returns the ISMP's API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/ismp/v1/calls", post(call))
            .route("/ismp/v1/calls/{key}", get(query))
            .route("/ismp/v1/lines/{msisdn}", get(line))
            .route(books::PATH, get(file))
            .route("/simulator/ismp", get(show))
            .route("/simulator/ismp/lines/{msisdn}", put(set_line).get(show_line))
            .with_state(self.clone());
        self.temper
            .router("/simulator/ismp")
            .merge(self.temper.router_to("/simulator/ismp/lines/{msisdn}/manner"))
            .merge(routes)
    }

    /// Draws the faults for a request.
    fn fate(&self, request: &IsmpRequest) -> Fate {
        match request {
            IsmpRequest::Call(call) => {
                self.lines.note(&call.key, &call.msisdn);
                self.temper.fate_to(&call.msisdn)
            }
            IsmpRequest::Query(key) => self.temper.fate_to(&self.lines.of(key)),
            IsmpRequest::Line(msisdn) => self.temper.fate_to(&msisdn.to_string()),
        }
    }

    async fn respond(&self, request: IsmpRequest) -> Response {
        let answer = |refused: Option<&str>| match self.book.lock().answer(&request, refused.map(reason_named)) {
            IsmpReply::Call(answer) => Json(answer).into_response(),
            IsmpReply::Line(line) => Json(line).into_response(),
        };
        over_http(self.fate(&request), answer).await
    }
}

async fn call(State(ismp): State<IsmpSimulator>, Json(call): Json<IsmpCall>) -> Response {
    ismp.respond(IsmpRequest::Call(call)).await
}

async fn query(State(ismp): State<IsmpSimulator>, Path(key): Path<String>) -> Response {
    ismp.respond(IsmpRequest::Query(key)).await
}

async fn line(State(ismp): State<IsmpSimulator>, Path(msisdn): Path<String>) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => ismp.respond(IsmpRequest::Line(msisdn)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn file(
    State(ismp): State<IsmpSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
) -> Response {
    ismp.book.lock().books.served("ismp", &province.to_string(), day)
}

async fn show(State(ismp): State<IsmpSimulator>) -> Json<serde_json::Value> {
    let (requests, moved) = ismp.book.lock().counts();
    let most_asked = ismp.book.lock().most_asked();
    Json(json!({ "manner": ismp.temper.manner(), "requests": requests, "moved": moved, "most_asked": most_asked }))
}

async fn set_line(State(ismp): State<IsmpSimulator>, Path(msisdn): Path<String>, Json(line): Json<Line>) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => {
            ismp.book.lock().set_line(msisdn, line);
            Json(line).into_response()
        }
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn show_line(State(ismp): State<IsmpSimulator>, Path(msisdn): Path<String>) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => Json(ismp.book.lock().line(msisdn)).into_response(),
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

impl IsmpLink for IsmpSimulator {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpReply, Lost>> {
        in_process(&self.fate(&request), timeout, |refused| {
            self.book.lock().answer(&request, refused.map(reason_named))
        })
    }
}
