//! The webhook for alarms: JSON over HTTP, signed like webhooks to SPs, and acknowledged by any 2xx response.

use std::time::Duration;

use crate::NoResponse;
use crate::tls::ClientTls;
use crate::webhook_signing::WebhookSigner;

/// The sender of alarms to one URL.
#[derive(Debug)]
pub struct AlarmWebhook {
    client: reqwest::Client,
    url: String,
    signer: WebhookSigner,
}

impl AlarmWebhook {
    /// Creates a sender for `url`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, signer: WebhookSigner, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self { client: tls.http(timeout).build()?, url: url.to_owned(), signer })
    }

    /// Posts `body`, without retrying.
    ///
    /// # Errors
    /// Returns [`NoResponse`] unless the response is 2xx.
    pub async fn send(&self, body: Vec<u8>) -> Result<(), NoResponse> {
        let url = crate::webhook_policy::parse_url(&self.url)?;
        let headers = self.signer.headers(&url, &body);
        let request = self.client.post(url).headers(headers).body(body);
        crate::retry_after::check_status(&request.send().await.map_err(NoResponse::Transport)?)
    }
}
