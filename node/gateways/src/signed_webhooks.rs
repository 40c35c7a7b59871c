//! Signed webhooks: JSON over HTTP, acknowledged by any 2xx response.

use std::time::Duration;

use reqwest::header::CONTENT_TYPE;
use serde::Serialize;

use super::NoResponse;
use crate::tls::ClientTls;

/// Sender of webhooks to one URL.
pub(super) struct SignedWebhookClient {
    client: reqwest::Client,
    url: String,
    key: Vec<u8>,
}

impl SignedWebhookClient {
    /// Creates a sender for `url` that signs with `key`, using [`mpss_secrets::shared_key_signature::signed`].
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub(super) fn new(url: &str, key: Vec<u8>, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self { client: tls.http(timeout).build()?, url: url.to_owned(), key })
    }

    /// Sends a webhook, without retrying. `at_ms` is the signature's timestamp, in ms since the Unix epoch.
    pub(super) async fn send(&self, webhook: &impl Serialize, at_ms: u64) -> Result<(), NoResponse> {
        let body = serde_json::to_vec(webhook).expect("the notification serialises to JSON");
        let signature =
            mpss_secrets::shared_key_signature::signed(&self.key, at_ms, "POST", &super::target_of(&self.url), &body);
        let request = self.client.post(&self.url).header(CONTENT_TYPE, "application/json");
        let request = request.header("mpss-signature", signature).body(body);
        crate::retry_after::check_status(&request.send().await.map_err(NoResponse::Transport)?)
    }
}
