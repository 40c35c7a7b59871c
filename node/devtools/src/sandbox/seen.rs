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
const SEEN_MAX: usize = 2_000;
/// Maximum size of a recorded response body, in bytes.
const ANSWER_BYTES_MAX: usize = 64 << 10;

/// Direction of an exchange.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Direction {
    /// A request from the SP to the platform.
    Asked,
    /// A webhook from the platform to the SP.
    Told,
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
    pub(crate) notices: Vec<(String, String)>,
    /// Injected fault; empty without one.
    pub(crate) played: String,
    /// HTTP status of the response; 0 without one.
    pub(crate) status: u16,
    /// Response body; null if it is not JSON or is too long.
    pub(crate) answer: Value,
    /// Latency in ms.
    pub(crate) took_ms: u64,
}

impl Exchange {
    /// Returns `true` if the SP's response accepts `order`.
    pub(crate) fn accepts(&self, order: &str) -> bool {
        let answers = self.answer["answers"].as_array();
        let of_order = |answer: &&Value| answer["order_id"] == order;
        self.status == 200
            && answers.is_some_and(|answers| {
                let mut mine = answers.iter().filter(of_order).peekable();
                mine.peek().is_some() && mine.all(|answer| answer["result"] == "accepted")
            })
    }

    /// Returns `true` if the request carries a webhook of `kind` about `order`.
    pub(crate) fn tells(&self, kind: &str, order: &str) -> bool {
        let named = |(a, b): &(String, String)| a == kind && b == order;
        self.direction == Direction::Told && self.notices.iter().any(named)
    }
}

/// Parses a response body for the log.
pub(super) fn answer_of(bytes: &[u8]) -> Value {
    if bytes.len() > ANSWER_BYTES_MAX {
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
pub(super) struct Seen(Arc<Mutex<Inner>>);

impl Seen {
    pub(super) fn new() -> Self {
        Self::default()
    }

    /// Returns the number of the last exchange, or 0.
    pub(super) fn last(&self) -> u64 {
        self.0.lock().last
    }

    pub(super) fn note(&self, exchange: Exchange) {
        let mut inner = self.0.lock();
        inner.last += 1;
        if inner.exchanges.len() >= SEEN_MAX {
            inner.exchanges.pop_front();
        }
        let exchange = Exchange { number: inner.last, at_ms: TokioClock::new().wall_ms(), ..exchange };
        inner.exchanges.push_back(exchange);
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct After {
    #[serde(default)]
    after: u64,
}

/// Lists the exchanges numbered above `after`.
pub(super) async fn list(State(sandbox): State<Sandbox>, Query(After { after }): Query<After>) -> Json<Value> {
    let inner = sandbox.seen.0.lock();
    let newer: Vec<_> = inner.exchanges.iter().filter(|exchange| exchange.number > after).collect();
    Json(json!({ "exchanges": newer, "last": inner.last }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(order: &str, status: u16, answer: Value) -> Exchange {
        Exchange {
            number: 0,
            at_ms: 0,
            direction: Direction::Told,
            method: "POST".into(),
            target: "/notices".into(),
            request_id: String::new(),
            key_id: String::new(),
            nonce: String::new(),
            digest: String::new(),
            notices: vec![("deliver".into(), order.into())],
            played: String::new(),
            status,
            answer,
            took_ms: 0,
        }
    }

    #[tokio::test]
    async fn full_log_drops_oldest_exchange() {
        let seen = Seen::new();
        for number in 0..=SEEN_MAX as u64 {
            seen.note(told(&number.to_string(), 200, Value::Null));
        }
        assert_eq!(seen.last(), SEEN_MAX as u64 + 1);
        let inner = seen.0.lock();
        assert_eq!((inner.exchanges.len(), inner.exchanges[0].number), (SEEN_MAX, 2));
    }

    #[test]
    fn order_is_accepted_only_if_all_its_results_accept() {
        let answers = |results: &[(&str, &str)]| {
            let each = |(order, result): &(&str, &str)| json!({ "order_id": order, "result": result });
            json!({ "answers": results.iter().map(each).collect::<Vec<_>>() })
        };
        let good = told("O1", 200, answers(&[("O2", "refused"), ("O1", "accepted")]));
        assert!(good.accepts("O1") && !good.accepts("O2") && !good.accepts("O3"));
        assert!(good.tells("deliver", "O1") && !good.tells("cancel", "O1") && !good.tells("deliver", "O2"));
        for bad in [
            told("O1", 503, answers(&[("O1", "accepted")])),
            told("O1", 200, answers(&[("O1", "accepted"), ("O1", "refused")])),
            told("O1", 200, answers(&[])),
            told("O1", 200, Value::Null),
        ] {
            assert!(!bad.accepts("O1"), "{bad:?}");
        }
        assert_eq!(answer_of(&vec![b' '; ANSWER_BYTES_MAX + 1]), Value::Null);
        assert_eq!(answer_of(b"[1]"), json!([1]));
    }
}
