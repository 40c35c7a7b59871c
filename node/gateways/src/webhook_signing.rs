//! Signing of webhooks to SPs. Each attempt gets a fresh signature with the platform's key
//! ([`mpss_secrets::platform_keys`]).

use std::sync::Arc;

use http::{HeaderMap, HeaderValue};
use mpss_runtime::Env;
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, Signature, Signer, content_digest};
use reqwest::Url;

/// Components that the signature covers (RFC 9421).
const COVERED: [&str; 4] = ["@method", "@target-uri", "content-type", CONTENT_DIGEST];

/// Signer of requests to SPs.
#[derive(Clone)]
pub struct WebhookSigner {
    signer: Arc<Signer>,
    env: Env,
}

impl std::fmt::Debug for WebhookSigner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WebhookSigner").field("key_id", &self.signer.key_id).finish_non_exhaustive()
    }
}

impl WebhookSigner {
    /// Creates a signer that takes timestamps and nonces from `env`.
    #[must_use]
    pub fn new(signer: Signer, env: Env) -> Self {
        Self { signer: Arc::new(signer), env }
    }

    /// Returns the headers of a signed JSON `POST` to `url`.
    pub(super) fn headers(&self, url: &Url, body: &[u8]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        headers.insert("content-type", HeaderValue::from_static("application/json"));
        let digest = HeaderValue::from_str(&content_digest(body)).expect("a digest is written in ASCII");
        headers.insert(CONTENT_DIGEST, digest);
        let host = url.host_str().unwrap_or_default();
        // As in the `Host` header: without the scheme's default port.
        let authority = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let message = Message {
            method: "POST",
            scheme: url.scheme(),
            authority: &authority,
            path: url.path(),
            query: url.query(),
            headers: &headers,
        };
        let signature = Signature::draw(self.env.clock.real_ms() / 1_000, &*self.env.random);
        let signed = self.signer.sign(&message, &COVERED, &signature);
        headers.extend(signed);
        headers
    }
}
