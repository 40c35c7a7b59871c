//! Upload of CDR files to the billing system (accounting 1.5): `PUT {url}/{name}`, signed like webhooks to the bank.
//! Any 2xx response acknowledges the file.

use std::time::Duration;

use reqwest::header::CONTENT_TYPE;

use crate::NoResponse;
use crate::tls::ClientTls;

/// HTTP client that uploads CDR files to the billing system.
pub struct CdrPush {
    client: reqwest::Client,
    url: String,
    key: Vec<u8>,
}

impl CdrPush {
    /// Creates a client for the billing system at `url` that signs requests with `key`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, key: Vec<u8>, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self { client: tls.http(timeout).build()?, url: url.trim_end_matches('/').to_owned(), key })
    }

    /// Uploads a file, without retrying. `at_ms` is the signature's timestamp, in ms since the Unix epoch.
    ///
    /// # Errors
    /// Returns [`NoResponse`] unless the response is 2xx.
    pub async fn put(&self, name: &str, bytes: Vec<u8>, at_ms: u64) -> Result<(), NoResponse> {
        let url = format!("{}/{name}", self.url);
        let signature =
            mpss_secrets::shared_key_signature::signed(&self.key, at_ms, "PUT", &crate::target_of(&url), &bytes);
        let request = self.client.put(url).header(CONTENT_TYPE, "text/plain").header("mpss-signature", signature);
        crate::retry_after::check_status(&request.body(bytes).send().await.map_err(NoResponse::Transport)?)
    }
}

impl std::fmt::Debug for CdrPush {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CdrPush").field("url", &self.url).finish_non_exhaustive()
    }
}
