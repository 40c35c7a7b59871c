//! Reverse proxy that forwards the SP's requests to a node and injects faults. Requests to other APIs are forwarded
//! unchanged.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::message_signature::SIGNATURE_INPUT;
use sha2::{Digest, Sha256};

use super::Sandbox;
use super::traffic::{Direction, Exchange, body_as_json};
use crate::command_line::Failure;

/// Maximum request size in bytes. Nodes enforce lower limits.
const BODY_BYTES_MAX: usize = 64 << 20;
/// Timeout of a forwarded request, longer than any `Prefer: wait`.
const TIMEOUT: Duration = Duration::from_secs(90);
/// Path prefix of the endpoints where faults are injected.
const SP_API_PREFIX: &str = "/v1/sp/";
/// Hop-by-hop headers, which are not forwarded.
const HOP_BY_HOP: [HeaderName; 5] = [
    header::CONNECTION,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    header::TE,
    // Recomputed for the forwarded message.
    header::CONTENT_LENGTH,
];

/// The upstream nodes.
pub(super) struct Nodes {
    client: reqwest::Client,
    urls: Vec<String>,
    /// Index of the node that responded last.
    last: AtomicUsize,
}

/// A buffered response.
struct BufferedResponse {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
}

impl Nodes {
    pub(super) fn new(urls: &[String]) -> Result<Self, Failure> {
        let client = mpss_gateways::client(TIMEOUT).map_err(|error| Failure::start(error.to_string()))?;
        Ok(Self { client, urls: urls.to_vec(), last: AtomicUsize::new(0) })
    }

    /// Sends a request to the node that responded last, and fails over if the connection is refused.
    async fn send(&self, parts: &Parts, body: &Bytes) -> Result<BufferedResponse, Problem> {
        let target = match parts.uri.path_and_query().map_or("/", |target| target.as_str()) {
            // The sandbox stands for the SP listener, but a node in development mode describes all listeners.
            "/openapi.json" => "/openapi.json?audience=merchant",
            target => target,
        };
        let headers = forwarded_headers(&parts.headers);
        for _ in 0..self.urls.len() {
            let index = self.last.load(Ordering::Relaxed) % self.urls.len();
            let url = format!("{}{target}", self.urls[index]);
            let request = self.client.request(parts.method.clone(), url).headers(headers.clone()).body(body.clone());
            let unknown = |_| Problem::new(ErrorCode::OutcomeUnknown);
            match request.send().await {
                Ok(response) => {
                    let (status, headers) = (response.status(), forwarded_headers(response.headers()));
                    let body = response.bytes().await.map_err(unknown)?;
                    return Ok(BufferedResponse { status, headers, body });
                }
                Err(error) if error.is_connect() => {
                    self.last.store(index + 1, Ordering::Relaxed);
                }
                Err(error) => {
                    self.last.store(index + 1, Ordering::Relaxed);
                    return Err(unknown(error));
                }
            }
        }
        Err(Problem::new(ErrorCode::Unavailable))
    }
}

fn forwarded_headers(headers: &HeaderMap) -> HeaderMap {
    let mut headers = headers.clone();
    for name in HOP_BY_HOP {
        headers.remove(name);
    }
    headers
}

impl BufferedResponse {
    fn into_http(self) -> Response {
        let mut response = Response::new(Body::from(self.body));
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers;
        response
    }
}

/// Handles every path that is not a sandbox endpoint.
pub(super) async fn forward(State(sandbox): State<Sandbox>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let Ok(body) = axum::body::to_bytes(body, BODY_BYTES_MAX).await else {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    };
    if !parts.uri.path().starts_with(SP_API_PREFIX) {
        return sandbox
            .nodes
            .send(&parts, &body)
            .await
            .map_or_else(IntoResponse::into_response, BufferedResponse::into_http);
    }
    let started = Instant::now();
    let (buffered, fault) = sandbox.forward_with_faults(&parts, &body).await;
    let buffered = match buffered {
        Ok(buffered) => buffered,
        Err(problem) => buffer(problem.into_response()).await,
    };
    sandbox.traffic.record(Exchange {
        number: 0,
        at_ms: 0,
        direction: Direction::Request,
        method: parts.method.to_string(),
        target: parts.uri.to_string(),
        request_id: text(&parts.headers, "idempotency-key"),
        key_id: parameter(&parts.headers, "keyid"),
        nonce: parameter(&parts.headers, "nonce"),
        digest: hex::encode(Sha256::digest(&body)),
        webhooks: Vec::new(),
        fault: fault.to_owned(),
        status: buffered.status.as_u16(),
        response: body_as_json(&buffered.body),
        took_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
    });
    buffered.into_http()
}

impl Sandbox {
    /// Forwards an SP's request and returns the response and the name of the injected fault. Faults produce the same
    /// problem documents as a node would.
    async fn forward_with_faults(
        &self,
        parts: &Parts,
        body: &Bytes,
    ) -> (Result<BufferedResponse, Problem>, &'static str) {
        let faults = self.request_faults.draw();
        if faults.lost {
            return (Err(Problem::detailed(ErrorCode::Unavailable, "sandbox fault: request lost")), "lost");
        }
        if faults.refused.is_some() {
            return (Err(Problem::detailed(ErrorCode::TooManyRequests, "sandbox fault: request refused")), "refused");
        }
        let buffered = self.nodes.send(parts, body).await;
        if faults.after_ms > 0 {
            tokio::time::sleep(Duration::from_millis(faults.after_ms)).await;
        }
        if faults.crash {
            // The receiver is gone only when the sandbox ends.
            let _ = self.crash.send(());
        }
        match faults {
            _ if faults.crash => {
                (Err(Problem::detailed(ErrorCode::OutcomeUnknown, "sandbox fault: node crash")), "crash")
            }
            _ if faults.response_lost => {
                (Err(Problem::detailed(ErrorCode::OutcomeUnknown, "sandbox fault: response lost")), "response_lost")
            }
            _ if faults.after_ms > 0 => (buffered, "late"),
            _ => (buffered, ""),
        }
    }
}

async fn buffer(response: Response) -> BufferedResponse {
    let (parts, body) = response.into_parts();
    let body = axum::body::to_bytes(body, usize::MAX).await.unwrap_or_default();
    BufferedResponse { status: parts.status, headers: forwarded_headers(&parts.headers), body }
}

fn text(headers: &HeaderMap, name: &str) -> String {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
}

/// Returns a parameter of the `Signature-Input` header without verifying the signature.
fn parameter(headers: &HeaderMap, name: &str) -> String {
    let input = text(headers, SIGNATURE_INPUT);
    let behind = input.split_once(&format!(";{name}=\"")).map(|(_, behind)| behind);
    behind.and_then(|behind| behind.split('"').next()).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn signature_parameters_are_extracted() {
        let mut headers = HeaderMap::new();
        assert_eq!(parameter(&headers, "nonce"), "");
        let input = r#"sig=("@method" "@path");created=1;keyid="S1/a";alg="ed25519";nonce="n-1""#;
        headers.insert(SIGNATURE_INPUT, HeaderValue::from_static(input));
        assert_eq!((parameter(&headers, "keyid").as_str(), parameter(&headers, "nonce").as_str()), ("S1/a", "n-1"));
        assert_eq!(parameter(&headers, "tag"), "");
    }

    #[test]
    fn hop_by_hop_headers_are_removed() {
        let mut headers = HeaderMap::new();
        for name in [header::CONNECTION, header::CONTENT_LENGTH, header::HOST] {
            headers.insert(name, HeaderValue::from_static("1"));
        }
        assert_eq!(
            forwarded_headers(&headers).into_iter().collect::<Vec<_>>(),
            [(Some(header::HOST), HeaderValue::from_static("1"))]
        );
    }
}
