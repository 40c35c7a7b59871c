//! Rail for virtual accounts held by the unified payment platform (统一支付平台, UPP; source §5.1), as
//! signed JSON over HTTP.
//!
//! | request | response |
//! |---|---|
//! | `POST /upp/v1/calls` `{"key","operation","msisdn","amount_fen","of"}` | `{"result":"approved","reference"}`, `{"result":"declined","reason"}` |
//! | `GET /upp/v1/calls/{key}` | the same, or `{"result":"never_seen"}` |
//! | `GET /upp/v1/accounts/{msisdn}` | `{"status":"open","balance_fen"}`, `{"status":"none"}` |
//!
//! Operations: `reserve` an amount, `capture` all or part of a reservation (releasing the rest), `release` a
//! reservation (which also blocks one that has not arrived yet), `reverse` a capture, and `credit` the account. `of` is
//! the key of the call referred to. `key` is the call id and an idempotency key: a repeated call is executed once and
//! gets the same response. Requests are signed with [`mpss_secrets::shared_key_signature::signed`].

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::rails::call::{CallResult, CallStep};
use mpss_domain::{Money, Msisdn, Refusal};
use mpss_runtime::{BoxFuture, Clock};
use serde::{Deserialize, Serialize};

use super::json_peer::JsonPeer;
use super::rail::{ExchangeError, RailGateway, RailRequest};
use crate::tls::ClientTls;

/// Operation on an account at the UPP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UppOperation {
    /// Reserves an amount.
    Reserve,
    /// Debits all or part of a reservation.
    Capture,
    /// Releases a reservation, or blocks it if it has not arrived.
    Release,
    /// Reverses a capture.
    Reverse,
    /// Credits the account.
    Credit,
}

/// Request body of `POST /upp/v1/calls`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UppCall {
    /// Idempotency key; the same on every retry.
    pub key: String,
    /// The operation.
    pub operation: UppOperation,
    /// Number of the account's owner.
    pub msisdn: String,
    /// Amount in fen.
    pub amount_fen: i64,
    /// Idempotency key of the call it refers to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
}

/// A request to the UPP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UppRequest {
    /// Executes an operation.
    Call(UppCall),
    /// Queries the result of a call by its idempotency key.
    Query(String),
    /// Queries the status and balance of a subscriber's account.
    Account(Msisdn),
}

/// Why the UPP declined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UppReason {
    /// The balance is insufficient.
    InsufficientFunds,
    /// The subscriber has no account at the UPP.
    NoAccount,
    /// The amount exceeds the amount reserved or captured.
    LimitExceeded,
    /// The referenced hold or capture was released, reversed, or is not known.
    NothingThere,
    /// Any other reason.
    Refused,
}

/// The UPP's response to a call or a query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "result")]
pub enum UppCallResult {
    /// The call was executed.
    Approved {
        /// The UPP's reference.
        reference: String,
    },
    /// Declined; never executed under this key.
    Declined {
        /// The reason.
        reason: UppReason,
    },
    /// The key is not known.
    NeverSeen,
}

/// Status of an account: the response to [`UppRequest::Account`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "status")]
pub enum UppAccount {
    /// The account is open.
    Open {
        /// Available balance, in fen.
        balance_fen: i64,
    },
    /// The subscriber has no account.
    None,
}

/// Any response of the UPP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UppResponse {
    /// Response to a call or a query.
    Call(UppCallResult),
    /// Response to an account status request.
    Account(UppAccount),
}

/// Transport to the UPP: HTTP or the simulator.
pub trait UppLink: Send + Sync + 'static {
    /// Sends a request and waits up to `timeout` for its response.
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>>;
}

/// The rail gateway for accounts at the UPP.
#[derive(Clone)]
pub struct UppRail {
    link: Arc<dyn UppLink>,
}

impl std::fmt::Debug for UppRail {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("UppRail")
    }
}

/// Timeout of an account status request.
const ACCOUNT_STATUS_TIMEOUT: Duration = Duration::from_secs(3);

impl UppRail {
    /// Creates a rail that sends over `link`.
    #[must_use]
    pub fn new(link: Arc<dyn UppLink>) -> Self {
        Self { link }
    }

    /// Returns this rail with its link wrapped by `wrap`.
    #[must_use]
    pub fn map_link(&self, wrap: impl FnOnce(Arc<dyn UppLink>) -> Arc<dyn UppLink>) -> Self {
        Self::new(wrap(self.link.clone()))
    }

    async fn exchange(&self, request: UppRequest, timeout: Duration, step: CallStep) -> CallResult {
        match self.link.exchange(request, timeout).await {
            Ok(UppResponse::Call(response)) => interpret(response, step),
            // The response type does not match the request.
            Ok(UppResponse::Account(_)) => CallResult::NoResponse,
            Err(lost) => lost.into(),
        }
    }

    /// Returns the available balance of the subscriber's account at the UPP, or `None` if there is no account.
    ///
    /// # Errors
    /// Returns [`ExchangeError`] if there is no usable response.
    pub async fn balance(&self, msisdn: Msisdn) -> Result<Option<Money>, ExchangeError> {
        match self.link.exchange(UppRequest::Account(msisdn), ACCOUNT_STATUS_TIMEOUT).await? {
            UppResponse::Account(UppAccount::Open { balance_fen }) => {
                Money::from_input(balance_fen).map(Some).ok_or(ExchangeError::Unknown)
            }
            UppResponse::Account(UppAccount::None) => Ok(None),
            UppResponse::Call(_) => Err(ExchangeError::Unknown),
        }
    }
}

/// Converts a rail request to a UPP call. Returns `None` for a step that only banks support.
fn call_of(request: &RailRequest) -> Option<UppCall> {
    let call = &request.call;
    let command = match call.step {
        // The UPP has no one-step debit.
        CallStep::Hold | CallStep::Debit => UppOperation::Reserve,
        CallStep::Capture => UppOperation::Capture,
        CallStep::Release | CallStep::Undo => UppOperation::Release,
        CallStep::Void => UppOperation::Reverse,
        CallStep::Refund | CallStep::Credit => UppOperation::Credit,
        CallStep::Mandate | CallStep::EndMandate => return None,
    };
    Some(UppCall {
        key: request.key(),
        operation: command,
        msisdn: call.msisdn.to_string(),
        amount_fen: call.amount.as_fen(),
        of: request.key_of_original(),
    })
}

pub(crate) fn interpret(response: UppCallResult, step: CallStep) -> CallResult {
    match response {
        UppCallResult::Approved { reference } => CallResult::Approved { reference },
        // There is no reservation to release, which counts as success.
        UppCallResult::Declined { reason: UppReason::NothingThere } if step.cancels_authorization() => {
            CallResult::Approved { reference: String::new() }
        }
        UppCallResult::Declined { reason } => CallResult::Declined(match reason {
            UppReason::InsufficientFunds => Refusal::InsufficientFunds,
            UppReason::NoAccount => Refusal::AccountNotFound,
            UppReason::LimitExceeded | UppReason::NothingThere | UppReason::Refused => Refusal::DeclinedByProvider,
        }),
        UppCallResult::NeverSeen => CallResult::NotFound,
    }
}

impl RailGateway for UppRail {
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        let Some(call) = call_of(request) else { return Box::pin(std::future::ready(CallResult::NotSent)) };
        Box::pin(self.exchange(UppRequest::Call(call), request.timeout(), request.call.step))
    }

    fn query<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(self.exchange(UppRequest::Query(request.key()), request.timeout(), request.call.step))
    }
}

/// HTTP transport to the UPP.
#[derive(Debug, Clone)]
pub struct HttpUppAccounts(JsonPeer);

impl HttpUppAccounts {
    /// Creates a client for the UPP at `url`, such as `https://upp.example:8080`, that signs requests with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>, clock: Arc<dyn Clock>, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self(JsonPeer::new(url, tls)?.signed_with(key, clock)))
    }

    async fn send(&self, request: UppRequest, timeout: Duration) -> Result<UppResponse, ExchangeError> {
        let Self(peer) = self;
        match request {
            UppRequest::Call(call) => peer.post("/upp/v1/calls", &call, timeout).await.map(UppResponse::Call),
            UppRequest::Query(key) => peer.get(&format!("/upp/v1/calls/{key}"), timeout).await.map(UppResponse::Call),
            UppRequest::Account(msisdn) => {
                peer.get(&format!("/upp/v1/accounts/{msisdn}"), timeout).await.map(UppResponse::Account)
            }
        }
    }
}

impl UppLink for HttpUppAccounts {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>> {
        Box::pin(self.send(request, timeout))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_round_trips_and_responses_map_to_results() {
        let call = UppCall {
            key: "C1".into(),
            operation: UppOperation::Capture,
            msisdn: "18900000001".into(),
            amount_fen: 120,
            of: Some("C0".into()),
        };
        let text = r#"{"key":"C1","operation":"capture","msisdn":"18900000001","amount_fen":120,"of":"C0"}"#;
        assert_eq!(serde_json::to_string(&call).expect("JSON"), text);
        assert_eq!(serde_json::from_str::<UppCall>(text).expect("a call"), call);
        let read = |(text, step)| interpret(serde_json::from_str(text).expect(text), step);
        let approved = |reference: &str| CallResult::Approved { reference: reference.into() };
        assert_eq!(
            [
                (r#"{"result":"approved","reference":"R1"}"#, CallStep::Hold),
                (r#"{"result":"declined","reason":"insufficient_funds"}"#, CallStep::Hold),
                (r#"{"result":"declined","reason":"no_account"}"#, CallStep::Hold),
                (r#"{"result":"declined","reason":"nothing_there"}"#, CallStep::Capture),
                (r#"{"result":"declined","reason":"nothing_there"}"#, CallStep::Undo),
                (r#"{"result":"never_seen"}"#, CallStep::Hold),
            ]
            .map(read),
            [
                approved("R1"),
                CallResult::Declined(Refusal::InsufficientFunds),
                CallResult::Declined(Refusal::AccountNotFound),
                CallResult::Declined(Refusal::DeclinedByProvider),
                approved(""),
                CallResult::NotFound,
            ]
        );
        let account: UppAccount = serde_json::from_str(r#"{"status":"open","balance_fen":7}"#).expect("an account");
        assert_eq!(account, UppAccount::Open { balance_fen: 7 });
    }
}
