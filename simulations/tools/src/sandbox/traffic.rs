//! Traffic log of the sandbox: the most recent exchanges with the SP.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Sandbox;

/// Capacity of the log.
const EXCHANGES_MAX: usize = 2_000;
/// Maximum size of a recorded response body, in bytes.
const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Direction of an exchange.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Direction {
    /// A request from the SP to the platform.
    Request,
    /// A webhook from the platform to the SP.
    Webhook,
}

/// A request and its response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Exchange {
    /// Sequence number, from 1, in order of completion.
    #[serde(default)]
    pub(crate) number: u64,
    /// Time of the response, in ms since 1970.
    #[serde(default)]
    pub(crate) at_ms: u64,
    pub(crate) direction: Direction,
    pub(crate) method: String,
    /// Path and query.
    pub(crate) target: String,
    /// `Idempotency-Key`; empty without one.
    pub(crate) request_id: String,
    /// The signature's `keyid` parameter; empty without one.
    pub(crate) key_id: String,
    /// The signature's `nonce` parameter; empty without one.
    pub(crate) nonce: String,
    /// SHA-256 of the body, hex.
    pub(crate) digest: String,
    /// Kind and order id of each webhook in the request.
    #[serde(default)]
    pub(crate) webhooks: Vec<(String, String)>,
    /// Injected fault; empty without one.
    pub(crate) fault: String,
    /// HTTP status of the response; 0 without one.
    pub(crate) status: u16,
    /// Response body; null if it is not JSON or is too long.
    pub(crate) response: Value,
    /// Latency in ms.
    pub(crate) took_ms: u64,
}

impl Exchange {
    /// Returns `true` if the SP's response accepts `order`.
    pub(crate) fn accepts(&self, order: &str) -> bool {
        let responses = self.response["results"].as_array();
        let of_order = |response: &&Value| response["order_id"] == order;
        self.status == 200
            && responses.is_some_and(|responses| {
                let mut mine = responses.iter().filter(of_order).peekable();
                mine.peek().is_some() && mine.all(|response| response["result"] == "accepted")
            })
    }

    /// Returns `true` if the request carries a webhook of `kind` about `order`.
    pub(crate) fn has_webhook(&self, kind: &str, order: &str) -> bool {
        let named = |(a, b): &(String, String)| a == kind && b == order;
        self.direction == Direction::Webhook && self.webhooks.iter().any(named)
    }
}

/// Parses a response body for the log.
pub(super) fn body_as_json(bytes: &[u8]) -> Value {
    if bytes.len() > RESPONSE_BYTES_MAX {
        return Value::Null;
    }
    serde_json::from_slice(bytes).unwrap_or(Value::Null)
}

#[derive(Default)]
struct Inner {
    last: u64,
    exchanges: VecDeque<Exchange>,
}

/// The traffic log. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct TrafficLog(Arc<Mutex<Inner>>);

impl TrafficLog {
    pub(super) fn new() -> Self {
        Self::default()
    }

    /// Returns the number of the last exchange, or 0.
    pub(super) fn last(&self) -> u64 {
        self.0.lock().last
    }

    pub(super) fn record(&self, exchange: Exchange) {
        let mut inner = self.0.lock();
        inner.last += 1;
        if inner.exchanges.len() >= EXCHANGES_MAX {
            inner.exchanges.pop_front();
        }
        let exchange = Exchange { number: inner.last, at_ms: TokioClock::new().wall_ms(), ..exchange };
        inner.exchanges.push_back(exchange);
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TrafficQuery {
    #[serde(default)]
    after: u64,
}

/// Lists the exchanges numbered above `after`.
pub(super) async fn list(
    State(sandbox): State<Sandbox>,
    Query(TrafficQuery { after }): Query<TrafficQuery>,
) -> Json<Value> {
    let inner = sandbox.traffic.0.lock();
    let newer: Vec<_> = inner.exchanges.iter().filter(|exchange| exchange.number > after).collect();
    Json(json!({ "exchanges": newer, "last": inner.last }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn webhook_exchange(order: &str, status: u16, response: Value) -> Exchange {
        Exchange {
            number: 0,
            at_ms: 0,
            direction: Direction::Webhook,
            method: "POST".into(),
            target: "/webhooks".into(),
            request_id: String::new(),
            key_id: String::new(),
            nonce: String::new(),
            digest: String::new(),
            webhooks: vec![("deliver".into(), order.into())],
            fault: String::new(),
            status,
            response,
            took_ms: 0,
        }
    }

    #[tokio::test]
    async fn full_log_drops_oldest_exchange() {
        let exchanges = TrafficLog::new();
        for number in 0..=EXCHANGES_MAX as u64 {
            exchanges.record(webhook_exchange(&number.to_string(), 200, Value::Null));
        }
        assert_eq!(exchanges.last(), EXCHANGES_MAX as u64 + 1);
        let inner = exchanges.0.lock();
        assert_eq!((inner.exchanges.len(), inner.exchanges[0].number), (EXCHANGES_MAX, 2));
    }

    #[test]
    fn order_is_accepted_only_if_all_its_results_accept() {
        let responses = |results: &[(&str, &str)]| {
            let each = |(order, result): &(&str, &str)| json!({ "order_id": order, "result": result });
            json!({ "results": results.iter().map(each).collect::<Vec<_>>() })
        };
        let mixed = webhook_exchange("O1", 200, responses(&[("O2", "refused"), ("O1", "accepted")]));
        assert!(mixed.accepts("O1") && !mixed.accepts("O2") && !mixed.accepts("O3"));
        assert!(
            mixed.has_webhook("deliver", "O1")
                && !mixed.has_webhook("cancel", "O1")
                && !mixed.has_webhook("deliver", "O2")
        );
        for bad in [
            webhook_exchange("O1", 503, responses(&[("O1", "accepted")])),
            webhook_exchange("O1", 200, responses(&[("O1", "accepted"), ("O1", "refused")])),
            webhook_exchange("O1", 200, responses(&[])),
            webhook_exchange("O1", 200, Value::Null),
        ] {
            assert!(!bad.accepts("O1"), "{bad:?}");
        }
        assert_eq!(body_as_json(&vec![b' '; RESPONSE_BYTES_MAX + 1]), Value::Null);
        assert_eq!(body_as_json(b"[1]"), json!([1]));
    }
}
