//! Phone bill rail: client of the ISMP (Integrated Service Management Platform). The real wire format is not public, so
//! this protocol is our own and is confined to this file.
//!
//! | request | response |
//! |---|---|
//! | `POST /ismp/v1/calls` `{"key","operation","msisdn","amount_fen","of","period","covered_fen"}` | `{"result":"approved","reference"}`, `{"result":"declined","reason"}` |
//! | `GET /ismp/v1/calls/{key}` | the same, or `{"result":"never_seen"}` |
//! | `GET /ismp/v1/lines/{msisdn}` | `{"status":"in_service","billing"}`, `{"status":"not_in_service"}` |
//! | `GET /ismp/v1/lines/{msisdn}/location` | `{"province":"44"}`; `null` if the phone is abroad or not attached |
//! | `POST /ismp/v1/family-plan-queries` `{"msisdns":[…]}` | `{"msisdns":[…]}`: those in a family plan |
//!
//! Operations: `reserve` an amount, `confirm` all or part of a reservation, `cancel` a reservation (which also blocks
//! one that has not arrived yet), and `credit` the bill. `of` is the key of the call referred to. `key` is the call id
//! and an idempotency key: a repeated call is executed once and gets the same response.
//!
//! `corporate_credit` raises a company's part of the bill for `period`, and `corporate_debit` lowers it. Their key is the
//! call id too, because the ISMP's daily file is matched by it. A node that was restored from a backup may send such a
//! call again under a new key, so the ISMP executes it only if the resulting part is `covered_fen`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::rails::call::{CallResult, CallStep, Subject};
use mpss_domain::rails::funding::Billing;
use mpss_domain::{Money, Msisdn, ProvinceId, Refusal};
use mpss_runtime::BoxFuture;
use serde::{Deserialize, Serialize};

use super::json_peer::JsonPeer;
use super::rail::{ExchangeError, RailGateway, RailRequest};
use crate::tls::ClientTls;

/// Operation on a phone bill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IsmpOperation {
    /// Reserves an amount.
    Reserve,
    /// Charges all or part of a reservation.
    Confirm,
    /// Cancels a reservation, or blocks it if it has not arrived.
    Cancel,
    /// Credits the phone bill.
    Credit,
    /// Pays a company's part of one month's bill. The subscriber cannot spend or withdraw the amount.
    CorporateCredit,
    /// Takes back some of a company's part of one month's bill.
    CorporateDebit,
}

/// Request body of `POST /ismp/v1/calls`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IsmpCall {
    /// Idempotency key; the same on every retry.
    pub key: String,
    /// The operation.
    pub operation: IsmpOperation,
    /// The subscriber's number or, in a corporate credit, the number of a corporate product.
    pub msisdn: String,
    /// Amount in fen.
    pub amount_fen: i64,
    /// Idempotency key of the call it refers to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// The month of the bill that a corporate credit or debit changes, such as `2026-11`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<String>,
    /// The company's part of that bill after the call, in fen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub covered_fen: Option<i64>,
}

/// Maximum number of numbers in one family-plan query.
pub const FAMILY_PLAN_QUERY_MAX: usize = 1_000;

/// Request and response body of `POST /ismp/v1/family-plan-queries`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IsmpNumbers {
    /// The numbers to look up; in the response, those that are in a family plan.
    pub msisdns: Vec<String>,
}

/// A request to the ISMP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IsmpRequest {
    /// Executes an operation.
    Call(IsmpCall),
    /// Queries the result of a call by its idempotency key.
    Query(String),
    /// Queries the status of a subscriber's line.
    Line(Msisdn),
    /// Queries the province in which a phone is attached to the network.
    Location(Msisdn),
    /// Queries which of these numbers are in a family plan.
    FamilyPlans(IsmpNumbers),
}

/// Why the ISMP declined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IsmpReason {
    /// The subscriber has insufficient credit.
    InsufficientFunds,
    /// The number is suspended or unknown.
    NotInService,
    /// The amount exceeds the subscriber's spending limit.
    LimitExceeded,
    /// The referenced reservation is cancelled or unknown.
    NoSuchReservation,
    /// Any other reason.
    Refused,
}

/// The ISMP's response to a call or a query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "result")]
pub enum IsmpCallResult {
    /// The call was executed.
    Approved {
        /// The ISMP's reference.
        reference: String,
    },
    /// Declined; never executed under this key.
    Declined {
        /// The reason.
        reason: IsmpReason,
    },
    /// The key is not known.
    NeverSeen,
}

/// Status of a subscriber's line: the response to [`IsmpRequest::Line`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "status")]
pub enum IsmpLine {
    /// In service.
    InService {
        /// `prepaid` or `postpaid`.
        billing: IsmpBilling,
    },
    /// Suspended, or not known.
    NotInService,
}

/// Billing mode of a line: prepaid or postpaid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IsmpBilling {
    /// Prepaid (预付费).
    Prepaid,
    /// Postpaid (后付费).
    Postpaid,
}

/// Location of a phone: the response to [`IsmpRequest::Location`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IsmpLocation {
    /// Province code of two digits; `None` if the network does not know the location.
    pub province: Option<String>,
}

/// Any response of the ISMP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IsmpResponse {
    /// Response to a call or a query.
    Call(IsmpCallResult),
    /// Response to a line status request.
    Line(IsmpLine),
    /// Response to a location request.
    Location(IsmpLocation),
    /// Response to a family-plan query.
    FamilyPlans(IsmpNumbers),
}

/// Transport to the ISMP: HTTP or the simulator.
pub trait IsmpLink: Send + Sync + 'static {
    /// Sends a request and waits up to `timeout` for its response.
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>>;
}

/// The rail gateway for phone bills.
#[derive(Clone)]
pub struct IsmpRail {
    link: Arc<dyn IsmpLink>,
}

impl std::fmt::Debug for IsmpRail {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("IsmpRail")
    }
}

impl IsmpRail {
    /// Creates a rail that sends over `link`.
    #[must_use]
    pub fn new(link: Arc<dyn IsmpLink>) -> Self {
        Self { link }
    }

    /// Returns this rail with its link wrapped by `wrap`.
    #[must_use]
    pub fn map_link(&self, wrap: impl FnOnce(Arc<dyn IsmpLink>) -> Arc<dyn IsmpLink>) -> Self {
        Self::new(wrap(self.link.clone()))
    }

    async fn exchange(&self, request: IsmpRequest, timeout: Duration, step: CallStep) -> CallResult {
        match self.link.exchange(request, timeout).await {
            Ok(IsmpResponse::Call(response)) => interpret(response, step),
            // The response type does not match the request.
            Ok(_) => CallResult::NoResponse,
            Err(lost) => lost.into(),
        }
    }
}

/// Converts a rail request to an ISMP call. Returns `None` for a step that only banks support.
fn call_of(request: &RailRequest) -> Option<IsmpCall> {
    let call = &request.call;
    let bill = if let Subject::BillCredit(bill) = call.subject { Some(bill) } else { None };
    let command = match call.step {
        CallStep::Credit if bill.is_some() => IsmpOperation::CorporateCredit,
        CallStep::Capture if bill.is_some() => IsmpOperation::CorporateDebit,
        // The ISMP has no one-step debit.
        CallStep::Hold | CallStep::Debit => IsmpOperation::Reserve,
        CallStep::Capture => IsmpOperation::Confirm,
        CallStep::Release | CallStep::Undo => IsmpOperation::Cancel,
        CallStep::Void | CallStep::Refund | CallStep::Credit => IsmpOperation::Credit,
        CallStep::Mandate | CallStep::EndMandate => return None,
    };
    Some(IsmpCall {
        key: request.key(),
        operation: command,
        msisdn: bill.map_or_else(|| call.msisdn.to_string(), |(_, number)| number.to_string()),
        amount_fen: call.amount.as_fen(),
        of: request.key_of_original(),
        period: bill.map(|(period, _)| period.to_string()),
        covered_fen: request.covered.map(Money::as_fen),
    })
}

pub(crate) fn interpret(response: IsmpCallResult, step: CallStep) -> CallResult {
    match response {
        IsmpCallResult::Approved { reference } => CallResult::Approved { reference },
        // There is no reservation to cancel, which counts as success.
        IsmpCallResult::Declined { reason: IsmpReason::NoSuchReservation } if step.cancels_authorization() => {
            CallResult::Approved { reference: String::new() }
        }
        IsmpCallResult::Declined { reason } => CallResult::Declined(match reason {
            IsmpReason::InsufficientFunds => Refusal::InsufficientFunds,
            IsmpReason::NotInService => Refusal::LineNotInService,
            IsmpReason::LimitExceeded | IsmpReason::NoSuchReservation | IsmpReason::Refused => {
                Refusal::DeclinedByProvider
            }
        }),
        IsmpCallResult::NeverSeen => CallResult::NotFound,
    }
}

impl RailGateway for IsmpRail {
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        let Some(call) = call_of(request) else { return Box::pin(std::future::ready(CallResult::NotSent)) };
        Box::pin(self.exchange(IsmpRequest::Call(call), request.timeout(), request.call.step))
    }

    fn query<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(self.exchange(IsmpRequest::Query(request.key()), request.timeout(), request.call.step))
    }
}

/// Timeout of a line status, location or family-plan request.
const LINE_STATUS_TIMEOUT: Duration = Duration::from_secs(3);

impl IsmpRail {
    /// Returns the billing mode of a number, or `None` if it is not in service.
    ///
    /// # Errors
    /// Returns [`ExchangeError`] if there is no usable response.
    pub async fn billing_of(&self, msisdn: Msisdn) -> Result<Option<Billing>, ExchangeError> {
        match self.link.exchange(IsmpRequest::Line(msisdn), LINE_STATUS_TIMEOUT).await? {
            IsmpResponse::Line(IsmpLine::InService { billing }) => Ok(Some(match billing {
                IsmpBilling::Prepaid => Billing::Prepaid,
                IsmpBilling::Postpaid => Billing::Postpaid,
            })),
            IsmpResponse::Line(IsmpLine::NotInService) => Ok(None),
            _ => Err(ExchangeError::Unknown),
        }
    }

    /// Returns the province in which a phone is now, or `None` if the network does not know it.
    ///
    /// # Errors
    /// Returns [`ExchangeError`] if there is no usable response.
    pub async fn location_of(&self, msisdn: Msisdn) -> Result<Option<ProvinceId>, ExchangeError> {
        match self.link.exchange(IsmpRequest::Location(msisdn), LINE_STATUS_TIMEOUT).await? {
            IsmpResponse::Location(IsmpLocation { province }) => {
                province.map(|code| code.parse().map_err(|_| ExchangeError::Unknown)).transpose()
            }
            _ => Err(ExchangeError::Unknown),
        }
    }

    /// Returns those of `numbers` that are in a family plan, with one request for each [`FAMILY_PLAN_QUERY_MAX`].
    ///
    /// # Errors
    /// Returns [`ExchangeError`] if a request has no usable response.
    pub async fn in_family_plans(&self, numbers: &[Msisdn]) -> Result<BTreeSet<Msisdn>, ExchangeError> {
        let mut found = BTreeSet::new();
        for batch in numbers.chunks(FAMILY_PLAN_QUERY_MAX) {
            let msisdns = batch.iter().map(ToString::to_string).collect();
            let response = self.link.exchange(IsmpRequest::FamilyPlans(IsmpNumbers { msisdns }), LINE_STATUS_TIMEOUT);
            let IsmpResponse::FamilyPlans(response) = response.await? else { return Err(ExchangeError::Unknown) };
            for number in response.msisdns {
                found.insert(Msisdn::parse_lenient(&number).ok_or(ExchangeError::Unknown)?);
            }
        }
        Ok(found)
    }
}

/// HTTP transport to the ISMP.
#[derive(Debug, Clone)]
pub struct HttpIsmp(JsonPeer);

impl HttpIsmp {
    /// Creates a client for the ISMP at `url`, such as `https://ismp.example:8080`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        JsonPeer::new(url, tls).map(Self)
    }

    async fn send(&self, request: IsmpRequest, timeout: Duration) -> Result<IsmpResponse, ExchangeError> {
        let Self(peer) = self;
        match request {
            IsmpRequest::Call(call) => peer.post("/ismp/v1/calls", &call, timeout).await.map(IsmpResponse::Call),
            IsmpRequest::Query(key) => {
                peer.get(&format!("/ismp/v1/calls/{key}"), timeout).await.map(IsmpResponse::Call)
            }
            IsmpRequest::Line(msisdn) => {
                peer.get(&format!("/ismp/v1/lines/{msisdn}"), timeout).await.map(IsmpResponse::Line)
            }
            IsmpRequest::Location(msisdn) => {
                peer.get(&format!("/ismp/v1/lines/{msisdn}/location"), timeout).await.map(IsmpResponse::Location)
            }
            IsmpRequest::FamilyPlans(numbers) => {
                peer.post("/ismp/v1/family-plan-queries", &numbers, timeout).await.map(IsmpResponse::FamilyPlans)
            }
        }
    }
}

impl IsmpLink for HttpIsmp {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        Box::pin(self.send(request, timeout))
    }
}
