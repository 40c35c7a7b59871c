//! JSON-over-HTTP client for external systems. Each system's protocol is defined in its own module.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::Clock;
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::rail::ExchangeError;
use crate::tls::ClientTls;

/// A JSON client for one base URL.
#[derive(Clone)]
pub(super) struct JsonPeer {
    client: reqwest::Client,
    url: String,
    signer: Option<RequestSigner>,
}

/// HMAC key and clock for signing requests.
#[derive(Clone)]
struct RequestSigner {
    key: Vec<u8>,
    clock: Arc<dyn Clock>,
}

impl std::fmt::Debug for JsonPeer {
    /// Omits the key, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JsonPeer").field("url", &self.url).finish_non_exhaustive()
    }
}

impl JsonPeer {
    /// Creates a client for `url`, such as `https://ismp.example:8080`.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub(super) fn new(url: &str, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        // Each request overrides this timeout.
        let client = tls.http(Duration::from_secs(60)).build()?;
        Ok(Self { client, url: url.trim_end_matches('/').to_owned(), signer: None })
    }

    /// Signs all requests with `key`, using [`mpss_secrets::shared_key_signature::signed`].
    pub(super) fn signed_with(self, key: Vec<u8>, clock: Arc<dyn Clock>) -> Self {
        Self { signer: Some(RequestSigner { key, clock }), ..self }
    }

    /// Sends a `POST` and decodes the response.
    pub(super) async fn post<A: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<A, ExchangeError> {
        let body = serde_json::to_vec(body).expect("the request serialises to JSON");
        self.send(Method::POST, path, Some(body), timeout).await
    }

    /// Sends a `GET` and decodes the response.
    pub(super) async fn get<A: DeserializeOwned>(&self, path: &str, timeout: Duration) -> Result<A, ExchangeError> {
        self.send(Method::GET, path, None, timeout).await
    }

    async fn send<A: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<Vec<u8>>,
        timeout: Duration,
    ) -> Result<A, ExchangeError> {
        let url = format!("{}{path}", self.url);
        let signature = self.signer.as_ref().map(|signer| {
            let payload = body.as_deref().unwrap_or_default();
            mpss_secrets::shared_key_signature::signed(
                &signer.key,
                signer.clock.real_ms(),
                method.as_str(),
                &super::target_of(&url),
                payload,
            )
        });
        let mut request = self.client.request(method, url).timeout(timeout);
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").body(body);
        }
        if let Some(signature) = signature {
            request = request.header("mpss-signature", signature);
        }
        let bytes = super::exchange(request).await?;
        super::parse_json(&bytes).map_err(|_| ExchangeError::Unknown)
    }
}
