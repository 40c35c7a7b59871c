//! Relays webhooks to the SP. The nodes sign them for the sandbox's URL, so the relay signs them again for the SP's
//! URL. On request it sends invalid signatures.

use std::time::{Duration, Instant};

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use mpss_config::Partner;
use mpss_gateways::tls::ClientTls;
use mpss_partners::fifo_map::FifoMap;
use mpss_runtime::real::{OsRandom, TokioClock};
use mpss_runtime::{Clock, Random};
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, WINDOW_S, content_digest};
use parking_lot::Mutex;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::Sandbox;
use super::traffic::{Direction, Exchange, TrafficLog, body_as_json};
use crate::command_line::{Failure, error_chain};

/// Number of orders whose last webhook is stored.
const WEBHOOKS_MAX: usize = 10_000;
/// Webhook timeout, equal to the nodes' default.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Components that the signature covers (RFC 9421).
const COVERED: [&str; 4] = ["@method", "@target-uri", "content-type", CONTENT_DIGEST];
/// A different target URL, used only in signatures.
const OTHER_URL: &str = "https://elsewhere.example/webhooks";
/// A key that the platform does not have.
const UNKNOWN_KEY: &str = "mpss-0000000000000000";

/// Variant in which a webhook is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum WebhookVariant {
    /// Unchanged, with a new signature.
    Again,
    /// With an additional, unknown JSON member.
    MoreMembers,
    /// Signed with the published key that is not active yet.
    NextKey,
    /// Not signed.
    Unsigned,
    /// The body differs from the signed one.
    OtherBody,
    /// Signed with a foreign key under the platform's key id.
    OtherKey,
    /// Signed with a foreign key under an unknown key id.
    UnknownKey,
    /// The signature has expired.
    Old,
    /// Signed for a different URL.
    OtherTarget,
    /// The signature does not cover the digest.
    DigestNotCovered,
    /// The digest is missing.
    NoDigest,
    /// The identical request is sent twice; the second response is reported.
    Replayed,
}

/// The SP's response.
struct SpResponse {
    status: u16,
    body: Bytes,
}

/// Signs webhooks and posts them to the SP.
pub(super) struct WebhookRelay {
    client: reqwest::Client,
    webhook_url: Mutex<String>,
    active: Signer,
    published: Signer,
    traffic: TrafficLog,
    /// The last webhook of each order.
    webhooks: Mutex<FifoMap<Value>>,
}

impl WebhookRelay {
    pub(super) fn new(
        webhook_url: &str,
        [active, published]: [Signer; 2],
        exchanges: TrafficLog,
    ) -> Result<Self, Failure> {
        let refused = |reason: String| Failure::usage(format!("--webhook-url {webhook_url}: {reason}"));
        let url = Url::parse(webhook_url).map_err(|error| refused(error.to_string()))?;
        if !matches!(url.scheme(), "http" | "https") || url.host_str().is_none() {
            return Err(refused("expected an http or https URL".to_owned()));
        }
        let tls = ClientTls::from(mpss_tls::partner_config(None, Partner::Sp)?);
        let client = tls.http(TIMEOUT).build().map_err(|error| Failure::start(error.to_string()))?;
        let webhooks = Mutex::new(FifoMap::new(WEBHOOKS_MAX));
        Ok(Self {
            client,
            webhook_url: Mutex::new(webhook_url.to_owned()),
            active,
            published,
            traffic: exchanges,
            webhooks,
        })
    }

    /// Sets the SP's webhook URL.
    pub(super) fn set_url(&self, webhook_url: &str) {
        webhook_url.clone_into(&mut self.webhook_url.lock());
    }

    /// Posts `body` to the SP and records the exchange.
    async fn send(&self, body: &Bytes, variant: WebhookVariant, fault: &str) -> SpResponse {
        let url = self.webhook_url.lock().clone();
        let Ok(parsed) = Url::parse(&url) else {
            return SpResponse { status: 0, body: Bytes::from_static(b"webhook_url is invalid") };
        };
        let (headers, sent) = self.encode(&parsed, body, variant);
        let mut response = self.post(&parsed, &headers, &sent, fault).await;
        if variant == WebhookVariant::Replayed {
            response = self.post(&parsed, &headers, &sent, "replayed").await;
        }
        response
    }

    async fn post(&self, url: &Url, headers: &HeaderMap, body: &Bytes, fault: &str) -> SpResponse {
        let started = Instant::now();
        let request = self.client.post(url.clone()).headers(headers.clone()).body(body.clone());
        let response = match request.send().await {
            Ok(reply) => {
                let status = reply.status().as_u16();
                let body = reply.bytes().await;
                body.map_or_else(|error| no_response(&error), |body| SpResponse { status, body })
            }
            Err(error) => no_response(&error),
        };
        self.traffic.record(Exchange {
            number: 0,
            at_ms: 0,
            direction: Direction::Webhook,
            method: "POST".to_owned(),
            target: url.to_string(),
            request_id: String::new(),
            key_id: String::new(),
            nonce: String::new(),
            digest: hex::encode(Sha256::digest(body)),
            webhooks: webhooks_in(body),
            fault: fault.to_owned(),
            status: response.status,
            response: body_as_json(&response.body),
            took_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
        });
        response
    }

    /// Returns the headers and the body of a webhook in the given variant.
    fn encode(&self, url: &Url, body: &Bytes, variant: WebhookVariant) -> (HeaderMap, Bytes) {
        let now_s = TokioClock::new().wall_ms() / 1_000;
        let mut signature = Signature::draw(now_s, &OsRandom);
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if variant != WebhookVariant::NoDigest {
            let digest = HeaderValue::from_str(&content_digest(body)).expect("a digest is written in ASCII");
            headers.insert(CONTENT_DIGEST, digest);
        }
        if variant == WebhookVariant::Unsigned {
            return (headers, body.clone());
        }
        if variant == WebhookVariant::Old {
            signature.created_s = now_s - 2 * WINDOW_S;
        }
        let elsewhere = Url::parse(OTHER_URL).expect("an address");
        let target = if variant == WebhookVariant::OtherTarget { &elsewhere } else { url };
        let host = target.host_str().unwrap_or_default();
        let authority = target.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let message = Message {
            method: "POST",
            scheme: target.scheme(),
            authority: &authority,
            path: target.path(),
            query: target.query(),
            headers: &headers,
        };
        let covered: &[&str] = match variant {
            WebhookVariant::DigestNotCovered | WebhookVariant::NoDigest => &COVERED[..3],
            _ => &COVERED,
        };
        let signed = match variant {
            WebhookVariant::NextKey => self.published.sign(&message, covered, &signature),
            WebhookVariant::OtherKey => foreign_signer(&self.active.key_id).sign(&message, covered, &signature),
            WebhookVariant::UnknownKey => foreign_signer(UNKNOWN_KEY).sign(&message, covered, &signature),
            _ => self.active.sign(&message, covered, &signature),
        };
        headers.extend(signed);
        let mut sent = body.to_vec();
        if variant == WebhookVariant::OtherBody {
            // The JSON value is unchanged; only the bytes differ.
            sent.push(b' ');
        }
        (headers, Bytes::from(sent))
    }
}

fn no_response(error: &reqwest::Error) -> SpResponse {
    let reason = json!({ "no_response": error_chain(error) });
    SpResponse { status: 0, body: Bytes::from(reason.to_string()) }
}

/// Returns a signer with a random key.
fn foreign_signer(key_id: &str) -> Signer {
    let mut bytes = [0; 32];
    OsRandom.fill(&mut bytes);
    let key = SignKey::new(mpss_domain::sps::keys::SpKeyAlgorithm::Ed25519, &bytes);
    Signer { key_id: key_id.to_owned(), key: key.expect("any 32 bytes are a key of Ed25519") }
}

/// Returns the kind and order id of each webhook in `body`.
fn webhooks_in(body: &[u8]) -> Vec<(String, String)> {
    let parsed: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let webhooks = parsed["webhooks"].as_array().cloned().unwrap_or_default();
    webhooks.iter().map(|webhook| (text(&webhook["kind"]), text(&webhook["order_id"]))).collect()
}

/// Receives webhooks from the nodes, relays them, and returns the SP's response.
pub(super) async fn receive(State(sandbox): State<Sandbox>, body: Bytes) -> Response {
    let faults = sandbox.webhook_faults.draw();
    if faults.lost || faults.refused.is_some() {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    let relay = &sandbox.relay;
    let parsed: Value = serde_json::from_slice(&body).unwrap_or_default();
    for webhook in parsed["webhooks"].as_array().into_iter().flatten() {
        let order = webhook["order_id"].as_str().unwrap_or_default();
        *relay.webhooks.lock().entry(order, || Value::Null) = webhook.clone();
    }
    let no_response = faults.response_lost || faults.crash;
    let fault = if no_response {
        "response_lost"
    } else if faults.times > 1 {
        "twice"
    } else {
        ""
    };
    let mut response = relay.send(&body, WebhookVariant::Again, fault).await;
    for _ in 1..faults.times {
        response = relay.send(&body, WebhookVariant::Again, fault).await;
    }
    if faults.crash {
        let _ = sandbox.crash.send(());
    }
    if faults.after_ms > 0 {
        tokio::time::sleep(Duration::from_millis(faults.after_ms)).await;
    }
    let status = StatusCode::from_u16(response.status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
    if no_response {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    (status, [(header::CONTENT_TYPE, "application/json")], response.body).into_response()
}

/// Request to resend webhooks.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ResendRequest {
    orders: Vec<String>,
    #[serde(rename = "as")]
    variant: WebhookVariant,
}

/// Resends the last webhook of each order in the given variant and returns the SP's response.
pub(super) async fn resend(State(sandbox): State<Sandbox>, Json(request): Json<ResendRequest>) -> Response {
    let relay = &sandbox.relay;
    let mut webhooks = Vec::new();
    for order in &request.orders {
        let Some(mut webhook) = relay.webhooks.lock().get(order).cloned() else {
            return (StatusCode::NOT_FOUND, format!("no webhook was sent for {order}")).into_response();
        };
        if request.variant == WebhookVariant::MoreMembers {
            webhook["future_member"] = json!({ "values": ["a", "b", 1] });
        }
        webhooks.push(webhook);
    }
    let body = Bytes::from(json!({ "webhooks": webhooks }).to_string());
    let fault = serde_json::to_value(request.variant).unwrap_or_default();
    let response = relay.send(&body, request.variant, fault.as_str().unwrap_or_default()).await;
    Json(json!({ "status": response.status, "response": body_as_json(&response.body) })).into_response()
}

#[cfg(test)]
mod tests;
