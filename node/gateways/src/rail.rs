//! Payment rails: one interface to the external systems that hold subscribers' money.
//!
//! ```text
//!  Call (replicated) ──RailRequest──▶ RailGateway ──▶ the peer's protocol ──▶ CallResult
//!                                      bank::rail     ISO 8583
//!                                      diameter::rail Diameter credit control
//!                                      ismp           JSON over HTTP
//!                                      recharge       JSON over HTTP
//!                                      upp_account    signed JSON over HTTP
//! ```
//!
//! A gateway sends a call once, identified by its replicated keys, and reports the result. The state machine decides
//! when to send, retry, query or reverse.

use std::time::Duration;

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::corporate::customers::Mandate;
use mpss_domain::rails::call::{Call, CallReport, CallResult};
use mpss_domain::{Money, ProductId, ProvinceId, SpId};
use mpss_runtime::BoxFuture;
use mpss_secrets::card_cipher::CardCipher;

/// A call, with the data needed to send it.
#[derive(Debug, Clone)]
pub struct RailRequest {
    /// The call as recorded in the replicated state.
    pub call: Call,
    /// The encrypted PIN, if the call reserves a recharge card.
    pub pin: Option<EncryptedPin>,
    /// The corporate bank account, if the call is for one.
    pub corporate: Option<Box<CorporateAccount>>,
    /// The company's part of a phone bill after this call, in fen, if the call changes that part.
    pub covered: Option<Money>,
    /// What was sold, if the call belongs to a payment at the OCS.
    pub sale: Option<Sale>,
}

/// What the payer's home province knows about a sale.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sale {
    /// The order is stored in this province.
    Here {
        /// The seller.
        sp: SpId,
        /// The product.
        product: ProductId,
    },
    /// The order is stored in another province, or at the UPP.
    Elsewhere {
        /// The province that requested the payment.
        serving: ProvinceId,
        /// The product's title.
        title: String,
    },
}

/// A corporate customer's bank account. Its number stays encrypted until the gateway builds a message.
#[derive(Debug, Clone)]
pub struct CorporateAccount {
    /// The customer's registered name.
    pub holder: String,
    /// The mandate, which contains the account.
    pub mandate: Mandate,
    /// The cipher for the account number; `None` on a node without `vault.key`.
    pub cipher: Option<CardCipher>,
}

impl RailRequest {
    /// Returns the idempotency key, which is stable across retries.
    #[must_use]
    pub fn key(&self) -> String {
        self.call.id.to_string()
    }

    /// Returns the idempotency key of the call that this one refers to.
    #[must_use]
    pub fn key_of_original(&self) -> Option<String> {
        self.call.original.as_ref().map(|original| original.call.to_string())
    }

    /// Returns `true` if the call may have been sent before.
    #[must_use]
    pub const fn is_repeat(&self) -> bool {
        self.call.sent > 1
    }

    /// Returns the timeout of the request.
    #[must_use]
    pub const fn timeout(&self) -> Duration {
        // Slightly shorter than the state machine's timeout, so that the result is recorded first.
        let response_timeout_ms = self.call.rail.profile().response_timeout_ms;
        Duration::from_millis(response_timeout_ms - response_timeout_ms / 10)
    }
}

/// Why there is no response: the request was not sent, or its outcome is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ExchangeError {
    /// The request certainly did not reach the peer.
    #[error("the request was not sent")]
    NotSent,
    /// The request may have reached the peer.
    #[error("the outcome of the request is unknown")]
    Unknown,
}

impl From<ExchangeError> for CallResult {
    fn from(lost: ExchangeError) -> Self {
        match lost {
            ExchangeError::NotSent => Self::NotSent,
            ExchangeError::Unknown => Self::NoResponse,
        }
    }
}

/// Client of the system that holds the funds for one kind of account.
pub trait RailGateway: Send + Sync + 'static {
    /// Sends a call once. Completes within the request's timeout.
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult>;

    /// Queries the result of an earlier call, without retrying.
    fn query<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult>;

    /// Waits for the next response to a call that has timed out. The default never completes, because an HTTP request
    /// that timed out cannot receive a response.
    fn late(&self) -> BoxFuture<'_, CallReport> {
        Box::pin(std::future::pending())
    }
}
