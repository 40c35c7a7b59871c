//! Message signatures of a simulated SP. It verifies webhooks once the platform's keys are set, and signs its own
//! requests with a configured key.

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Uri};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_runtime::Clock;
use mpss_runtime::real::{OsRandom, TokioClock};
use mpss_secrets::message_signature::{
    CONTENT_DIGEST, Fault, Kind, Message, Nonces, ParsedSignature, SignKey, Signature, Signer, VerifyKey,
    content_digest,
};
use serde::Deserialize;
use serde_json::{Value, json};

/// Maximum number of nonces kept for replay detection.
const NONCES_MAX: usize = 100_000;
/// Timeout of a request to the node, in ms.
const TIMEOUT_MS: u64 = 70_000;

/// One key in the response of `GET /v1/keys`.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct PlatformKey {
    key_id: String,
    algorithm: String,
    public_key: String,
}

/// Response body of `GET /v1/keys`.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct PlatformKeys {
    keys: Vec<PlatformKey>,
}

/// Verifier for webhook signatures.
pub(super) struct WebhookVerifier {
    keys: Vec<(String, VerifyKey)>,
    nonces: Nonces,
}

impl WebhookVerifier {
    /// Creates a verifier that trusts these keys. Returns `None` if any is invalid.
    pub(super) fn new(shown: &PlatformKeys) -> Option<Self> {
        let keys = shown.keys.iter().map(|key| {
            let check = VerifyKey::new(algorithm(&key.algorithm)?, &hex::decode(&key.public_key).ok()?).ok()?;
            Some((key.key_id.clone(), check))
        });
        Some(Self { keys: keys.collect::<Option<_>>()?, nonces: Nonces::new(NONCES_MAX) })
    }

    /// Verifies that the request has a fresh platform signature and is not a replay.
    pub(super) fn check(&self, method: &Method, uri: &Uri, headers: &HeaderMap, body: &[u8]) -> Result<(), Fault> {
        let host = headers.get("host").and_then(|host| host.to_str().ok()).unwrap_or_default();
        let message = Message {
            method: method.as_str(),
            scheme: "http",
            authority: host,
            path: uri.path(),
            query: uri.query(),
            headers,
        };
        let now_s = TokioClock::new().wall_ms() / 1_000;
        let presented = ParsedSignature::read(&message, body, Kind::Webhook, now_s)?;
        let key = self.keys.iter().find(|(id, _)| *id == presented.key_id).map(|(_, key)| key);
        presented.check(key.ok_or(Fault::UnknownKey)?)?;
        let consumed = self.nonces.consume(&presented.key_id, &presented.nonce, presented.created_s, now_s);
        consumed.map_err(|_| Fault::Replayed)
    }
}

/// The key that a simulated SP signs with.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OwnKey {
    /// The `keyid`: `S…/…`.
    key_id: String,
    /// `hmac-sha256`, `ed25519` or `sm2-sm3`.
    algorithm: String,
    /// The secret, or the private key, in hex.
    secret: String,
}

/// A request that a simulated SP sends to a node.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OutboundRequest {
    /// `http://host:port`.
    node: String,
    method: String,
    /// Path and query.
    path: String,
    /// Idempotency key; ignored for `GET`.
    #[serde(default)]
    request_id: String,
    #[serde(default)]
    body: Value,
    /// Value of the `Prefer` header, such as `wait=N`.
    #[serde(default)]
    prefer: String,
}

impl OwnKey {
    /// Returns a signer, or `None` if the key is invalid.
    pub(super) fn signer(&self) -> Option<Signer> {
        let key = SignKey::new(algorithm(&self.algorithm)?, &hex::decode(&self.secret).ok()?).ok()?;
        Some(Signer { key_id: self.key_id.clone(), key })
    }
}

/// Sends a signed request to a node and returns the status and body of its response.
pub(super) async fn send_signed(signer: &Signer, request: &OutboundRequest) -> Result<Value, String> {
    let url = reqwest::Url::parse(&format!("{}{}", request.node, request.path)).map_err(|error| error.to_string())?;
    let method = Method::from_bytes(request.method.as_bytes()).map_err(|error| error.to_string())?;
    let changes = method != Method::GET;
    let body = if changes { Bytes::from(request.body.to_string()) } else { Bytes::new() };
    let mut headers = HeaderMap::new();
    let mut put = |name: &'static str, value: &str| {
        let value = HeaderValue::from_str(value).map_err(|error| error.to_string())?;
        headers.insert(HeaderName::from_static(name), value);
        Ok::<_, String>(())
    };
    if changes {
        put("content-type", "application/json")?;
        put(CONTENT_DIGEST, &content_digest(&body))?;
        put("idempotency-key", &request.request_id)?;
    }
    if !request.prefer.is_empty() {
        put("prefer", &request.prefer)?;
    }
    let host = url.host_str().unwrap_or_default();
    let authority = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
    let message = Message {
        method: method.as_str(),
        scheme: url.scheme(),
        authority: &authority,
        path: url.path(),
        query: url.query(),
        headers: &headers,
    };
    let covered: &[&str] = if changes {
        &["@method", "@target-uri", "content-type", CONTENT_DIGEST, "idempotency-key"]
    } else {
        &["@method", "@target-uri"]
    };
    let signed = signer.sign(&message, covered, &Signature::draw(TokioClock::new().wall_ms() / 1_000, &OsRandom));
    headers.extend(signed);
    let client = mpss_gateways::client(std::time::Duration::from_millis(TIMEOUT_MS)).map_err(|e| e.to_string())?;
    let response = client.request(method, url).headers(headers).body(body).send().await.map_err(|e| e.to_string())?;
    let status = response.status().as_u16();
    let text = response.text().await.map_err(|error| error.to_string())?;
    let body = serde_json::from_str(&text).unwrap_or(Value::String(text));
    Ok(json!({ "status": status, "body": body }))
}

fn algorithm(name: &str) -> Option<SpKeyAlgorithm> {
    SpKeyAlgorithm::ALL.into_iter().find(|known| known.name() == name)
}
