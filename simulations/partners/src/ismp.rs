//! Simulated ISMP: phone accounts, their holds, and the result of each idempotency key.
//!
//! Every number has an account with default credit. Each key is executed once, even if requests are duplicated, late or
//! reordered. A reservation that arrives after its cancellation is declined. A corporate credit goes to one month's bill
//! and leaves the account's credit unchanged.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::{Money, Msisdn, ProvinceId};
use mpss_gateways::ismp::{
    FAMILY_PLAN_QUERY_MAX, IsmpBilling, IsmpCall, IsmpCallResult, IsmpLine, IsmpLink, IsmpLocation, IsmpNumbers,
    IsmpOperation, IsmpReason, IsmpRequest, IsmpResponse,
};
use mpss_gateways::rail::ExchangeError;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::books::{self, Books, DayParam, NewEntry, ProvinceParam};
use super::faults::{FaultInjector, RequestFaults};
use super::keys::{IdempotencyStore, KeySubjects};
use super::{in_process, over_http};

mod line_changes;
#[cfg(test)]
mod tests;

pub use line_changes::LineChangeSimulator;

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
    locations: BTreeMap<Msisdn, ProvinceId>,
    family_plans: BTreeSet<String>,
    /// The company's part of each bill and the reference of its latest change, by number and period.
    bill_credits: BTreeMap<(String, String), (Money, String)>,
    keys: IdempotencyStore<IsmpCallResult>,
    reservations: BTreeMap<String, Reservation>,
    /// Number of calls executed successfully.
    moved: u64,
}

impl IsmpBook {
    /// Processes a request. If `refused` is set, declines a new call with that reason.
    pub fn respond(&mut self, request: &IsmpRequest, refused: Option<IsmpReason>) -> IsmpResponse {
        self.keys.count();
        match request {
            IsmpRequest::Query(key) => IsmpResponse::Call(self.keys.query(key).unwrap_or(IsmpCallResult::NeverSeen)),
            IsmpRequest::Location(msisdn) => {
                IsmpResponse::Location(IsmpLocation { province: self.locations.get(msisdn).map(ToString::to_string) })
            }
            IsmpRequest::FamilyPlans(IsmpNumbers { msisdns }) => {
                let msisdns = msisdns.iter().filter(|number| self.family_plans.contains(*number)).cloned().collect();
                IsmpResponse::FamilyPlans(IsmpNumbers { msisdns })
            }
            IsmpRequest::Line(msisdn) => {
                let line = self.line(*msisdn);
                IsmpResponse::Line(if line.in_service {
                    IsmpLine::InService { billing: line.billing }
                } else {
                    IsmpLine::NotInService
                })
            }
            IsmpRequest::Call(call) => {
                if let Some(known) = self.keys.known(&call.key) {
                    return IsmpResponse::Call(known);
                }
                let response = match refused.map_or_else(|| self.execute(call), Err) {
                    Ok(()) => IsmpCallResult::Approved { reference: self.approve(call) },
                    Err(reason) => IsmpCallResult::Declined { reason },
                };
                IsmpResponse::Call(self.keys.store(&call.key, response))
            }
        }
    }

    /// Books an executed call and returns its reference.
    fn approve(&mut self, call: &IsmpCall) -> String {
        let reference = self.keys.next_reference('R');
        if let (Some(period), Some(covered)) = (&call.period, call.covered_fen.map(Money::fen)) {
            let bill = (call.msisdn.clone(), period.clone());
            if let Some((_, latest)) = self.bill_credits.get(&bill).filter(|(part, _)| *part == covered) {
                return latest.clone();
            }
            self.bill_credits.insert(bill, (covered, reference.clone()));
        }
        let kind = match call.operation {
            IsmpOperation::Reserve | IsmpOperation::Cancel => return reference,
            IsmpOperation::Confirm | IsmpOperation::CorporateDebit => "capture",
            IsmpOperation::Credit if call.of.is_some() => "refund",
            IsmpOperation::Credit | IsmpOperation::CorporateCredit => "credit",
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
        match call.operation {
            IsmpOperation::Reserve => {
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
            IsmpOperation::Confirm => {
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
            IsmpOperation::Cancel => match self.reservations.insert(of, Reservation::Closed) {
                Some(Reservation::Held(held)) => {
                    let line = self.lines.entry(call.msisdn.clone()).or_default();
                    line.reserved_fen -= held;
                    line.credit_fen += held;
                }
                // Nothing is held; the entry just inserted blocks a late reservation.
                None | Some(Reservation::Closed) => {}
            },
            IsmpOperation::Credit => {
                self.lines.entry(call.msisdn.clone()).or_default().credit_fen += amount;
            }
            IsmpOperation::CorporateCredit | IsmpOperation::CorporateDebit => {
                let (period, covered) = call.period.as_deref().zip(call.covered_fen).ok_or(IsmpReason::Refused)?;
                let part = self.bill_credit(&call.msisdn, period).map(Money::as_fen);
                if part == Some(covered) {
                    return Ok(());
                }
                let change = if call.operation == IsmpOperation::CorporateCredit { amount } else { -amount };
                if covered < 0 || part.unwrap_or(0).checked_add(change) != Some(covered) {
                    return Err(IsmpReason::Refused);
                }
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

    /// Moves a phone to `province`. Its location is unknown until the first move.
    pub fn set_location(&mut self, msisdn: Msisdn, province: ProvinceId) {
        self.locations.insert(msisdn, province);
    }

    /// Adds a number to a family plan, or removes it.
    pub fn set_family_plan(&mut self, msisdn: Msisdn, is_member: bool) {
        if is_member {
            self.family_plans.insert(msisdn.to_string());
        } else {
            self.family_plans.remove(&msisdn.to_string());
        }
    }

    /// Returns the amount that a company has paid of a number's bill for `period`, such as `2026-11`.
    #[must_use]
    pub fn bill_credit(&self, number: &str, period: &str) -> Option<Money> {
        self.bill_credits.get(&(number.to_owned(), period.to_owned())).map(|(amount, _)| *amount)
    }

    /// Returns the number, the period and the company's part of every credited bill.
    pub fn bill_credits(&self) -> impl Iterator<Item = (&str, &str, Money)> {
        self.bill_credits.iter().map(|((number, period), (amount, _))| (number.as_str(), period.as_str(), *amount))
    }

    /// Returns the highest number of status queries for any one key.
    #[must_use]
    pub fn max_queries(&self) -> u32 {
        self.keys.max_queries()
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
    pub faults: Arc<FaultInjector>,
    lines: Arc<KeySubjects>,
}

impl IsmpSimulator {
    /// Creates an ISMP in which every number is in service.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { book: Arc::default(), faults: Arc::new(FaultInjector::new(seed)), lines: Arc::default() }
    }

    /// Uses `clock` to date ledger entries.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> Self {
        self.book.lock().books.set_clock(clock);
        self
    }

    /// Adds a number to a family plan, or removes it.
    pub fn set_family_plan(&self, msisdn: Msisdn, is_member: bool) {
        self.book.lock().set_family_plan(msisdn, is_member);
    }

    /// Returns the ISMP's API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/ismp/v1/calls", post(call))
            .route("/ismp/v1/calls/{key}", get(query))
            .route("/ismp/v1/lines/{msisdn}", get(line))
            .route("/ismp/v1/lines/{msisdn}/location", get(location))
            .route("/ismp/v1/family-plan-queries", post(family_plans))
            .route(books::PATH, get(file))
            .route("/simulator/ismp", get(get_status))
            .route("/simulator/ismp/lines/{msisdn}", put(set_line).get(get_line))
            .route("/simulator/ismp/lines/{msisdn}/location", put(set_location))
            .route("/simulator/ismp/lines/{msisdn}/family-plan", put(set_family_plan))
            .route("/simulator/ismp/lines/{msisdn}/bill-credits", get(get_bill_credits))
            .with_state(self.clone());
        self.faults
            .router("/simulator/ismp")
            .merge(self.faults.router_for("/simulator/ismp/lines/{msisdn}/faults"))
            .merge(routes)
    }

    /// Draws the faults for a request.
    fn draw_faults(&self, request: &IsmpRequest) -> RequestFaults {
        match request {
            IsmpRequest::Call(call) => {
                self.lines.note(&call.key, &call.msisdn);
                self.faults.draw_for(&call.msisdn)
            }
            IsmpRequest::Query(key) => self.faults.draw_for(&self.lines.of(key)),
            IsmpRequest::Line(msisdn) | IsmpRequest::Location(msisdn) => self.faults.draw_for(&msisdn.to_string()),
            IsmpRequest::FamilyPlans(_) => self.faults.draw(),
        }
    }

    async fn respond(&self, request: IsmpRequest) -> Response {
        let response = |refused: Option<&str>| match self.book.lock().respond(&request, refused.map(reason_named)) {
            IsmpResponse::Call(response) => Json(response).into_response(),
            IsmpResponse::Line(line) => Json(line).into_response(),
            IsmpResponse::Location(location) => Json(location).into_response(),
            IsmpResponse::FamilyPlans(numbers) => Json(numbers).into_response(),
        };
        over_http(self.draw_faults(&request), response).await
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

async fn location(State(ismp): State<IsmpSimulator>, Path(msisdn): Path<String>) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => ismp.respond(IsmpRequest::Location(msisdn)).await,
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

async fn set_location(
    State(ismp): State<IsmpSimulator>,
    Path(msisdn): Path<String>,
    Json(location): Json<IsmpLocation>,
) -> Response {
    let (Ok(msisdn), Some(Ok(province))) = (msisdn.parse(), location.province.as_deref().map(str::parse)) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    ismp.book.lock().set_location(msisdn, province);
    Json(location).into_response()
}

async fn family_plans(State(ismp): State<IsmpSimulator>, Json(numbers): Json<IsmpNumbers>) -> Response {
    if numbers.msisdns.len() > FAMILY_PLAN_QUERY_MAX {
        return StatusCode::BAD_REQUEST.into_response();
    }
    ismp.respond(IsmpRequest::FamilyPlans(numbers)).await
}

/// A number's membership of a family plan in the test control API.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FamilyPlan {
    is_member: bool,
}

async fn set_family_plan(
    State(ismp): State<IsmpSimulator>,
    Path(msisdn): Path<String>,
    Json(plan): Json<FamilyPlan>,
) -> Response {
    let Ok(msisdn) = msisdn.parse() else { return StatusCode::BAD_REQUEST.into_response() };
    ismp.set_family_plan(msisdn, plan.is_member);
    Json(plan).into_response()
}

/// Responds with a number's corporate credits in fen, by period.
async fn get_bill_credits(State(ismp): State<IsmpSimulator>, Path(number): Path<String>) -> Response {
    let book = ismp.book.lock();
    let credits = book.bill_credits().filter(|(credited, ..)| *credited == number);
    let by_period: BTreeMap<_, _> = credits.map(|(_, period, amount)| (period, amount.as_fen())).collect();
    Json(by_period).into_response()
}

async fn file(
    State(ismp): State<IsmpSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
) -> Response {
    ismp.book.lock().books.served("ismp", &province.to_string(), day)
}

async fn get_status(State(ismp): State<IsmpSimulator>) -> Json<serde_json::Value> {
    let (requests, moved) = ismp.book.lock().counts();
    let max_queries = ismp.book.lock().max_queries();
    Json(json!({ "faults": ismp.faults.profile(), "requests": requests, "moved": moved, "max_queries": max_queries }))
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

async fn get_line(State(ismp): State<IsmpSimulator>, Path(msisdn): Path<String>) -> Response {
    match msisdn.parse() {
        Ok(msisdn) => Json(ismp.book.lock().line(msisdn)).into_response(),
        Err(_) => StatusCode::BAD_REQUEST.into_response(),
    }
}

impl IsmpLink for IsmpSimulator {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        in_process(&self.draw_faults(&request), timeout, |refused| {
            self.book.lock().respond(&request, refused.map(reason_named))
        })
    }
}
