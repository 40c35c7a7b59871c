//! CDR files to the billing system (accounting 1.5): `PUT {url}/{name}`, signed as notices to the bank are. Any answer of 2xx
//! is its word that it has the file.

use std::time::Duration;

use reqwest::header::CONTENT_TYPE;

use crate::NoAnswer;

/// A billing system that takes files over HTTP.
pub struct CdrPush {
    client: reqwest::Client,
    url: String,
    key: Vec<u8>,
}

impl CdrPush {
    /// The one at `url`; requests are signed with `key`.
    ///
    /// # Errors
    /// When the machine can not make an HTTP client.
    pub fn new(url: &str, key: Vec<u8>, deadline: Duration) -> Result<Self, reqwest::Error> {
        Ok(Self { client: crate::client(deadline)?, url: url.trim_end_matches('/').to_owned(), key })
    }

    /// Sends a file once; `at_ms` is the time of the signature, in ms since 1970.
    ///
    /// # Errors
    /// Anything but an answer of 2xx.
    pub async fn put(&self, name: &str, bytes: Vec<u8>, at_ms: u64) -> Result<(), NoAnswer> {
        let url = format!("{}/{name}", self.url);
        let signature =
            mpss_secrets::shared_key_signature::signed(&self.key, at_ms, "PUT", &crate::target_of(&url), &bytes);
        let request = self.client.put(url).header(CONTENT_TYPE, "text/plain").header("mpss-signature", signature);
        let status = request.body(bytes).send().await.map_err(NoAnswer::Silent)?.status();
        if status.is_success() { Ok(()) } else { Err(NoAnswer::Status(status.as_u16())) }
    }
}

impl std::fmt::Debug for CdrPush {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CdrPush").field("url", &self.url).finish_non_exhaustive()
    }
}
