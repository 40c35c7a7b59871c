//! Recharge card rail: client of the recharge platform (充值卡平台), which tracks the value and status of every card.
//! The real wire format is not public, so this protocol is our own and is confined to this file.
//!
//! | request | response |
//! |---|---|
//! | `POST /recharge/v1/calls` `{"key","operation","msisdn","pin","of"}` | `{"result":"approved","reference","amount_fen"}`, `{"result":"declined","reason"}` |
//! | `GET /recharge/v1/calls/{key}` | the same, or `{"result":"never_seen"}` |
//!
//! Operations: `set_aside` reserves the card with the given `pin` and returns its face value; `use` redeems a reserved
//! card; `release` cancels a reservation (which also blocks one that has not arrived yet). `of` is the key of the
//! `set_aside`. `key` is the call id and an idempotency key: a repeated call is executed once and gets the same
//! response.
//!
//! `set_aside` is the only message in which the PIN leaves this node in plaintext, so the link must be confidential.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::rails::call::{CallResult, CallStep};
use mpss_domain::{Money, Refusal};
use mpss_runtime::BoxFuture;
use mpss_secrets::card_cipher::CardCipher;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use zeroize::Zeroizing;

use super::json_peer::JsonPeer;
use super::rail::{ExchangeError, RailGateway, RailRequest};
use crate::tls::ClientTls;

/// Operation on a recharge card.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RechargeOperation {
    /// Reserves a card.
    SetAside,
    /// Redeems the reserved card.
    Use,
    /// Cancels a reservation, or blocks it if it has not arrived.
    Release,
}

/// A plaintext card PIN. It is masked in `Debug` output and zeroized on drop.
#[derive(Clone, PartialEq, Eq)]
pub struct WirePin(Zeroizing<String>);

impl WirePin {
    /// Wraps a plaintext PIN.
    #[must_use]
    pub fn new(pin: &str) -> Self {
        Self(Zeroizing::new(pin.to_owned()))
    }

    /// Returns the plaintext PIN, for use by the recharge platform only.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl Serialize for WirePin {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for WirePin {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|pin| Self(Zeroizing::new(pin)))
    }
}

impl fmt::Debug for WirePin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WirePin(******)")
    }
}

/// Request body of `POST /recharge/v1/calls`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RechargeCall {
    /// Idempotency key; the same on every retry.
    pub key: String,
    /// The operation.
    pub operation: RechargeOperation,
    /// Number of the subscriber who is topped up.
    pub msisdn: String,
    /// The card's PIN; only in `set_aside`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pin: Option<WirePin>,
    /// Key of the referenced `set_aside`; only in `use` and `release`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
}

/// A request to the recharge platform.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RechargeRequest {
    /// Executes an operation.
    Call(RechargeCall),
    /// Queries the result of a call by its idempotency key.
    Query(String),
}

/// Why the platform declined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RechargeReason {
    /// No card has this PIN.
    UnknownPin,
    /// The card is already redeemed.
    Used,
    /// The card has expired.
    Expired,
    /// The card is reserved under another key.
    SetAside,
    /// The card is not activated, or is locked.
    NotActive,
    /// The referenced card is not reserved.
    NotSetAside,
    /// Any other reason.
    Refused,
}

/// The recharge platform's response to a call or a query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "result")]
pub enum RechargeResponse {
    /// The call was executed.
    Approved {
        /// The platform's reference.
        reference: String,
        /// Face value of the card, in fen; only in the response to `set_aside`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        amount_fen: Option<i64>,
    },
    /// Declined; never executed under this key.
    Declined {
        /// The reason.
        reason: RechargeReason,
    },
    /// The key is not known.
    NeverSeen,
}

/// Transport to the recharge platform: HTTP or the simulator.
pub trait RechargeLink: Send + Sync + 'static {
    /// Sends a request and waits up to `timeout` for its response.
    fn exchange(
        &self,
        request: RechargeRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<RechargeResponse, ExchangeError>>;
}

/// The rail gateway for recharge cards.
#[derive(Clone)]
pub struct RechargeRail {
    link: Arc<dyn RechargeLink>,
    cipher: CardCipher,
}

impl fmt::Debug for RechargeRail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RechargeRail")
    }
}

impl RechargeRail {
    /// Creates a rail that sends over `link` and decrypts PINs with `cipher`.
    #[must_use]
    pub fn new(link: Arc<dyn RechargeLink>, cipher: CardCipher) -> Self {
        Self { link, cipher }
    }

    /// Returns this rail with its link wrapped by `wrap`.
    #[must_use]
    pub fn map_link(&self, wrap: impl FnOnce(Arc<dyn RechargeLink>) -> Arc<dyn RechargeLink>) -> Self {
        Self::new(wrap(self.link.clone()), self.cipher.clone())
    }

    /// Converts a rail request to a platform call. Returns `None` if the PIN is missing or cannot be decrypted.
    fn call_of(&self, request: &RailRequest) -> Option<RechargeCall> {
        let call = &request.call;
        let (command, pin) = match call.step {
            CallStep::Hold | CallStep::Debit => {
                let encrypted = request.pin.as_ref()?;
                let pin = self.cipher.decrypt_recharge_pin(call.account, encrypted);
                let pin = pin.inspect_err(
                    |error| tracing::error!(call = %call.id, %error, "cannot build the request for a recharge card"),
                );
                (RechargeOperation::SetAside, Some(WirePin::new(pin.ok()?.reveal())))
            }
            CallStep::Capture | CallStep::Credit => (RechargeOperation::Use, None),
            CallStep::Release | CallStep::Undo | CallStep::Void | CallStep::Refund => {
                (RechargeOperation::Release, None)
            }
            CallStep::Mandate | CallStep::EndMandate => return None,
        };
        Some(RechargeCall {
            key: request.key(),
            operation: command,
            msisdn: call.msisdn.to_string(),
            pin,
            of: request.key_of_original(),
        })
    }

    async fn exchange(&self, request: RechargeRequest, timeout: Duration, step: CallStep) -> CallResult {
        match self.link.exchange(request, timeout).await {
            Ok(response) => interpret(response, step),
            Err(lost) => lost.into(),
        }
    }
}

pub(crate) fn interpret(response: RechargeResponse, step: CallStep) -> CallResult {
    match response {
        RechargeResponse::Approved { reference, amount_fen } => match amount_fen.and_then(Money::from_input) {
            Some(amount) if step == CallStep::Hold => CallResult::CardValue { reference, amount },
            // Without a usable face value, the outcome is treated as unknown.
            None if step == CallStep::Hold => CallResult::NoResponse,
            _ => CallResult::Approved { reference },
        },
        // There is no reservation to release, which counts as success.
        RechargeResponse::Declined { reason: RechargeReason::NotSetAside } if step.cancels_authorization() => {
            CallResult::Approved { reference: String::new() }
        }
        RechargeResponse::Declined { reason } => CallResult::Declined(match reason {
            RechargeReason::UnknownPin => Refusal::RechargeCardUnknown,
            RechargeReason::Used => Refusal::RechargeCardUsed,
            RechargeReason::Expired => Refusal::RechargeCardExpired,
            RechargeReason::SetAside => Refusal::RechargeCardInUse,
            RechargeReason::NotActive => Refusal::RechargeCardBlocked,
            RechargeReason::NotSetAside | RechargeReason::Refused => Refusal::DeclinedByProvider,
        }),
        RechargeResponse::NeverSeen => CallResult::NotFound,
    }
}

impl RailGateway for RechargeRail {
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(async move {
            let Some(call) = self.call_of(request) else { return CallResult::NotSent };
            self.exchange(RechargeRequest::Call(call), request.timeout(), request.call.step).await
        })
    }

    fn query<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(self.exchange(RechargeRequest::Query(request.key()), request.timeout(), request.call.step))
    }
}

/// HTTP transport to the recharge platform.
#[derive(Debug, Clone)]
pub struct HttpRecharge(JsonPeer);

impl HttpRecharge {
    /// Creates a client for the platform at `url`, such as `https://recharge.example:8080`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        JsonPeer::new(url, tls).map(Self)
    }

    async fn send(&self, request: RechargeRequest, timeout: Duration) -> Result<RechargeResponse, ExchangeError> {
        let Self(peer) = self;
        match request {
            RechargeRequest::Call(call) => peer.post("/recharge/v1/calls", &call, timeout).await,
            RechargeRequest::Query(key) => peer.get(&format!("/recharge/v1/calls/{key}"), timeout).await,
        }
    }
}

impl RechargeLink for HttpRecharge {
    fn exchange(
        &self,
        request: RechargeRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<RechargeResponse, ExchangeError>> {
        Box::pin(self.send(request, timeout))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_round_trips_and_debug_masks_pin() {
        let call = RechargeCall {
            key: "C1".into(),
            operation: RechargeOperation::SetAside,
            msisdn: "18900000001".into(),
            pin: Some(WirePin::new("730955118842907716")),
            of: None,
        };
        let text = r#"{"key":"C1","operation":"set_aside","msisdn":"18900000001","pin":"730955118842907716"}"#;
        assert_eq!(serde_json::to_string(&call).expect("JSON"), text);
        assert_eq!(serde_json::from_str::<RechargeCall>(text).expect("a call"), call);
        assert!(!format!("{call:?}").contains("730955"), "{call:?}");
        let responses = [
            (r#"{"result":"approved","reference":"R1","amount_fen":5000}"#, CallStep::Hold),
            (r#"{"result":"approved","reference":"R1"}"#, CallStep::Hold),
            (r#"{"result":"approved","reference":"R2"}"#, CallStep::Capture),
            (r#"{"result":"declined","reason":"unknown_pin"}"#, CallStep::Hold),
            (r#"{"result":"declined","reason":"not_set_aside"}"#, CallStep::Capture),
            (r#"{"result":"declined","reason":"not_set_aside"}"#, CallStep::Undo),
            (r#"{"result":"never_seen"}"#, CallStep::Hold),
        ];
        let read = |(text, step)| interpret(serde_json::from_str(text).expect(text), step);
        let approved = |reference: &str| CallResult::Approved { reference: reference.into() };
        assert_eq!(
            responses.map(read),
            [
                CallResult::CardValue { reference: "R1".into(), amount: Money::yuan(50) },
                CallResult::NoResponse,
                approved("R2"),
                CallResult::Declined(Refusal::RechargeCardUnknown),
                CallResult::Declined(Refusal::DeclinedByProvider),
                approved(""),
                CallResult::NotFound,
            ]
        );
    }
}
