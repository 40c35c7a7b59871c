//! Webhooks to the bank, sent as `POST {url}`: binding status changes, `{"binding_id","status","msisdn"}`, and binding
//! requests, `{"wish_id","msisdn","bank","card_number"}`. They are signed like the bank's requests to us. Any 2xx
//! response is an acknowledgement.

use std::time::Duration;

use mpss_runtime::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::NoAnswer;
use crate::signed_notices::SignedNotices;

/// Status change of a card binding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BindingNotice {
    /// Id of the binding.
    pub binding_id: String,
    /// `active`, `refused`, `lapsed` or `ended`.
    pub status: &'static str,
    /// The subscriber's number.
    pub msisdn: String,
}

/// A subscriber's request to bind a bank card.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BindingRequestNotice {
    /// Id of the binding request, stable across retries. The bank quotes it in its reply.
    pub wish_id: String,
    /// The subscriber's number.
    pub msisdn: String,
    /// The bank's institution code, as entered by the subscriber.
    pub bank: String,
    /// The card number.
    pub card_number: String,
}

impl std::fmt::Debug for BindingRequestNotice {
    /// Omits the card number, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BindingRequestNotice")
            .field("wish_id", &self.wish_id)
            .field("bank", &self.bank)
            .finish_non_exhaustive()
    }
}

/// Sender of notifications to the bank.
pub trait BankNotices: Send + Sync + 'static {
    /// Sends a binding status change, without retrying.
    fn tell(&self, notice: BindingNotice, at_ms: u64) -> BoxFuture<'_, Result<(), NoAnswer>>;

    /// Sends a binding request, without retrying.
    fn tell_binding_request(&self, notice: BindingRequestNotice, at_ms: u64) -> BoxFuture<'_, Result<(), NoAnswer>>;
}

/// Sends notifications to the bank as JSON over HTTP.
pub struct HttpBankNotices(SignedNotices);

impl HttpBankNotices {
    /// Creates a client for the bank at `url` that signs requests with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>, timeout: Duration) -> Result<Self, reqwest::Error> {
        SignedNotices::new(url, key, timeout).map(Self)
    }
}

impl BankNotices for HttpBankNotices {
    fn tell(&self, notice: BindingNotice, at_ms: u64) -> BoxFuture<'_, Result<(), NoAnswer>> {
        Box::pin(async move { self.0.send(&notice, at_ms).await })
    }

    fn tell_binding_request(&self, notice: BindingRequestNotice, at_ms: u64) -> BoxFuture<'_, Result<(), NoAnswer>> {
        Box::pin(async move { self.0.send(&notice, at_ms).await })
    }
}
