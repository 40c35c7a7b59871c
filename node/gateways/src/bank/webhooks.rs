//! Webhooks to the bank, sent as `POST {url}`: binding status changes, `{"binding_id","status","msisdn"}`, and binding
//! requests, `{"binding_request_id","msisdn","bank","card_number"}`. They are signed like the bank's requests to us. Any 2xx
//! response is an acknowledgement.

use std::time::Duration;

use mpss_runtime::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::NoResponse;
use crate::signed_webhooks::SignedWebhookClient;
use crate::tls::ClientTls;

/// Status change of a card binding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BindingWebhook {
    /// Id of the binding.
    pub binding_id: String,
    /// `active`, `refused`, `expired` or `ended`.
    pub status: &'static str,
    /// The subscriber's number.
    pub msisdn: String,
}

/// A subscriber's request to bind a bank card.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BindingRequestWebhook {
    /// Id of the binding request, stable across retries. The bank quotes it in its reply.
    pub binding_request_id: String,
    /// The subscriber's number.
    pub msisdn: String,
    /// The bank's institution code, as entered by the subscriber.
    pub bank: String,
    /// The card number.
    pub card_number: String,
}

impl std::fmt::Debug for BindingRequestWebhook {
    /// Omits the card number, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BindingRequestWebhook")
            .field("binding_request_id", &self.binding_request_id)
            .field("bank", &self.bank)
            .finish_non_exhaustive()
    }
}

/// Sender of notifications to the bank.
pub trait BankWebhooks: Send + Sync + 'static {
    /// Sends a binding status change, without retrying.
    fn notify(&self, webhook: BindingWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>>;

    /// Sends a binding request, without retrying.
    fn notify_binding_request(
        &self,
        webhook: BindingRequestWebhook,
        at_ms: u64,
    ) -> BoxFuture<'_, Result<(), NoResponse>>;
}

/// Sends notifications to the bank as JSON over HTTP.
pub struct HttpBankWebhooks(SignedWebhookClient);

impl HttpBankWebhooks {
    /// Creates a client for the bank at `url` that signs requests with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        SignedWebhookClient::new(url, key, timeout, tls).map(Self)
    }
}

impl BankWebhooks for HttpBankWebhooks {
    fn notify(&self, webhook: BindingWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>> {
        Box::pin(async move { self.0.send(&webhook, at_ms).await })
    }

    fn notify_binding_request(
        &self,
        webhook: BindingRequestWebhook,
        at_ms: u64,
    ) -> BoxFuture<'_, Result<(), NoResponse>> {
        Box::pin(async move { self.0.send(&webhook, at_ms).await })
    }
}
