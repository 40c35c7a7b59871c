//! Request history: every request with its start time, end time and outcome.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use mpss_client::Response;
use mpss_harness::processes::harness::province_of;
use serde_json::Value;

use crate::record::Line;

/// Maximum number of events shown around a violation.
const AROUND_MAX: usize = 30;

/// One client request, including all its attempts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Number of the client. Each client sends one request at a time.
    pub caller: usize,
    /// Kind of request: `local`, `roaming`, `balance`, …
    pub flow: &'static str,
    /// Province to which the request was sent.
    pub target: String,
    /// Idempotency key; `None` for a read.
    pub key: Option<String>,
    /// Subject of the request: a subscriber number, an account or an order.
    pub about: String,
    /// Time of the first attempt, since the start of the history.
    pub started: Duration,
    /// Time of the response, or of giving up.
    pub ended: Duration,
    /// Outcome of the request.
    pub outcome: Outcome,
}

/// Outcome of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The client received a success response.
    Done {
        /// Log position of the response: the province and the entry index.
        at: Option<(String, u64)>,
        /// Account balance in the response, if any.
        balance: Option<String>,
        /// Whether the response is a replay of an earlier response to the same request.
        replayed: bool,
    },
    /// The client received a refusal, with this error code.
    Refused(String),
    /// The client received no definite response, for this reason.
    Unknown(String),
}

impl Outcome {
    /// Classifies a response: done, refused, or unknown.
    #[must_use]
    pub fn of(response: &Result<Response, String>) -> Self {
        match response {
            Ok(response) if response.is_success() => Self::Done {
                at: position(&response.body),
                balance: response.body["balance"].as_str().map(str::to_owned),
                replayed: response.replayed,
            },
            Ok(response) => Self::Refused(response.code().to_owned()),
            Err(reason) => Self::Unknown(reason.clone()),
        }
    }
}

/// Returns the log position of a response. The province is taken from the id of the returned resource.
fn position(body: &Value) -> Option<(String, u64)> {
    let index = body["log_index"].as_u64()?;
    // A refund response has the order id in a nested object; a top-up response has the account id.
    let id = ["order_id", "transfer_id", "account_id"].iter().find_map(|name| body[*name].as_str());
    let id = id.or_else(|| body["order"]["order_id"].as_str())?;
    Some((province_of(id).to_owned(), index))
}

/// All requests of a run so far.
#[derive(Debug)]
pub struct History {
    started: Instant,
    events: Mutex<Vec<Event>>,
}

impl Default for History {
    fn default() -> Self {
        Self { started: Instant::now(), events: Mutex::default() }
    }
}

/// Outcomes of one kind of request.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct OutcomeCounts {
    /// Number of requests that succeeded.
    pub done: u64,
    /// Number of refusals, by error code.
    pub refused: BTreeMap<String, u64>,
    /// Number of requests without a definite response.
    pub unknown: u64,
}

impl History {
    /// Returns the time since the start of the history.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Appends an event.
    pub fn record(&self, event: Event) {
        self.lock().push(event);
    }

    /// Returns all events, in order of completion.
    #[must_use]
    pub fn events(&self) -> Vec<Event> {
        self.lock().clone()
    }

    /// Returns the number of requests.
    #[must_use]
    pub fn count(&self) -> usize {
        self.lock().len()
    }

    /// Returns the outcome counts by kind of request.
    #[must_use]
    pub fn outcome_counts(&self) -> BTreeMap<String, OutcomeCounts> {
        let mut endings: BTreeMap<String, OutcomeCounts> = BTreeMap::new();
        for event in &*self.lock() {
            let endings = endings.entry(event.flow.to_owned()).or_default();
            match &event.outcome {
                Outcome::Done { .. } => endings.done += 1,
                Outcome::Refused(code) => *endings.refused.entry(code.clone()).or_default() += 1,
                Outcome::Unknown(_) => endings.unknown += 1,
            }
        }
        endings
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Event>> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Formats the requests that were in flight between `from` and `to`, oldest first. If there are too many, keeps the
/// latest.
#[must_use]
pub fn around(events: &[Event], from: Duration, to: Duration) -> Vec<Line> {
    let mut near: Vec<&Event> = events.iter().filter(|event| event.ended >= from && event.started <= to).collect();
    near.sort_by_key(|event| (event.started, event.ended));
    let dropped = near.len().saturating_sub(AROUND_MAX);
    near[dropped..].iter().map(|event| line(event)).collect()
}

/// Formats one event as a log line.
#[must_use]
pub fn line(event: &Event) -> Line {
    let Event { caller, flow, target, key, about, started, ended, outcome } = event;
    let took = ended.saturating_sub(*started).as_millis();
    let key = key.as_deref().unwrap_or("-");
    let what = match outcome {
        Outcome::Done { at, balance, replayed } => {
            let at = at.as_ref().map(|(province, index)| format!(" at {province}/{index}")).unwrap_or_default();
            let balance = balance.as_ref().map(|balance| format!(", balance {balance}")).unwrap_or_default();
            format!("done{at}{balance}{}", if *replayed { ", replayed" } else { "" })
        }
        Outcome::Refused(code) => format!("refused {code}"),
        Outcome::Unknown(reason) => format!("unknown: {reason}"),
    };
    let at_ms = u64::try_from(started.as_millis()).unwrap_or(u64::MAX);
    Line { at_ms, what: format!("+{took} ms caller {caller} {flow} at {target}, {about}, key {key}: {what}") }
}
