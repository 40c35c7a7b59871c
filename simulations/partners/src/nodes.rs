//! Signed requests from a simulated external system to nodes, sent with the API [`Client`].

use std::sync::atomic::{AtomicUsize, Ordering};

use mpss_client::{Client, Request};
use mpss_secrets::shared_key_signature::{signed_by_all, with_request_id};
use serde::Serialize;
use serde_json::Value;

use super::signed::SharedKey;

/// A node's response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NodeResponse {
    /// HTTP status; 0 if there was no response.
    pub status: u16,
    /// Response body; without a response, `error` has the cause.
    pub body: Value,
}

impl NodeResponse {
    /// Returns `true` for a final response, as opposed to none, a retryable one (429, 503) or an unknown outcome (504).
    #[must_use]
    pub const fn is_final(&self) -> bool {
        !matches!(self.status, 0 | 429 | 503 | 504)
    }
}

/// A set of interchangeable nodes.
#[derive(Debug)]
pub(super) struct Nodes {
    client: Client,
    urls: Vec<String>,
    /// Index of the node that last gave a final response.
    last: AtomicUsize,
    key: SharedKey,
}

impl Nodes {
    /// Creates a client for the nodes at `urls` that signs requests with `key`.
    pub(super) fn new(urls: &[String], key: Vec<u8>) -> Self {
        Self::with_http(reqwest::Client::builder().tls_certs_only([]), urls, vec![key])
    }

    /// Like [`Nodes::new`], with the TLS settings of `http` and the keys of several provinces.
    pub(super) fn with_http(http: reqwest::ClientBuilder, urls: &[String], keys: Vec<Vec<u8>>) -> Self {
        let client = Client::with_http("simulator", http.no_proxy().tcp_nodelay(true));
        Self { client, urls: urls.to_vec(), last: AtomicUsize::new(0), key: SharedKey::new(keys) }
    }

    /// Returns the HMAC key of its requests.
    pub(super) fn key(&self) -> &SharedKey {
        &self.key
    }

    /// Tries the nodes in turn, starting with the last successful one, until one gives a final response. Otherwise
    /// returns the last result.
    pub(super) async fn request(&self, method: &'static str, target: &str, key: &str, body: &[u8]) -> NodeResponse {
        let (from, count) = (self.last.load(Ordering::Relaxed), self.urls.len());
        let mut result = NodeResponse { status: 0, body: Value::Null };
        for index in (from..from + count).map(|index| index % count) {
            result = self.send_to(&self.urls[index], method, target, key, body.to_vec()).await;
            if result.is_final() {
                self.last.store(index, Ordering::Relaxed);
                break;
            }
        }
        result
    }

    async fn send_to(&self, url: &str, method: &'static str, target: &str, key: &str, body: Vec<u8>) -> NodeResponse {
        let covered = with_request_id(target, (method != "GET").then_some(key));
        // `Request::signed` would use the machine's clock.
        let signature = signed_by_all(&self.key.keys, self.key.now_ms(), method, &covered, &body);
        let mut request = Request::new(method, target).header("mpss-signature", signature);
        if method != "GET" {
            request = request.with_key(key).body("application/json", body);
        }
        match self.client.send_once(url, &request).await {
            Ok(response) => NodeResponse { status: response.status, body: response.body },
            Err(error) => NodeResponse { status: 0, body: serde_json::json!({ "error": error.to_string() }) },
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::http::StatusCode;
    use axum::routing::get;

    use super::*;

    /// Starts a node that responds with `status`.
    fn node(status: StatusCode, end: &tokio::sync::watch::Receiver<bool>) -> String {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("bound"));
        let router = Router::new().route("/status", get(move || async move { status }));
        tokio::spawn(super::super::serve(listener, router, end.clone()));
        url
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn failover_skips_unavailable_nodes_and_remembers_working_one() {
        let (end, ended) = tokio::sync::watch::channel(false);
        let (unavailable, last) =
            (node(StatusCode::SERVICE_UNAVAILABLE, &ended), node(StatusCode::IM_A_TEAPOT, &ended));
        let dead = "http://127.0.0.1:1".to_owned();
        let nodes = Nodes::new(&[dead.clone(), unavailable.clone(), last], vec![7; 32]);
        let result = nodes.request("GET", "/status", "", &[]).await;
        assert_eq!((result.status, nodes.last.load(Ordering::Relaxed)), (418, 2), "the third node responds");
        assert_eq!(nodes.request("GET", "/status", "", &[]).await.status, 418);
        let none = Nodes::new(&[dead, unavailable], vec![7; 32]);
        assert_eq!(none.request("GET", "/status", "", &[]).await.status, 503, "the last node's response");
        let _ = end.send(true);
    }
}
