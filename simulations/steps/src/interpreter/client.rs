//! Sends requests until they have a definite response.

use std::fmt;
use std::time::Duration;

use mpss_client::{Request, Response};
use mpss_domain::{ProvinceId, Refusal};
use serde_json::Value;

use super::Interpreter;
use crate::script::step::{Outcome, Step};
use crate::test_bed::{ApiCall, Caller, TestBed};

/// The results of a payment that failed only because a province or a partner did not respond in time.
const TIMEOUTS: [Refusal; 3] = [Refusal::AlreadyReversed, Refusal::Unresolved, Refusal::RailUnavailable];

/// The time until which something is attempted.
pub(super) struct Deadline<'a> {
    bed: &'a dyn TestBed,
    until: Duration,
    pause: Duration,
}

impl Deadline<'_> {
    /// Pauses before the next attempt. Returns `false` if there is no time for one.
    pub(super) async fn pause(&self) -> bool {
        if self.bed.clock().monotonic() >= self.until || self.bed.is_interrupted() {
            return false;
        }
        self.bed.clock().sleep(self.pause).await;
        true
    }
}

/// The result of a request.
#[derive(Debug, Clone)]
pub(super) struct Actual {
    pub(super) outcome: Outcome,
    /// The JSON body; null if there is none.
    pub(super) body: Value,
    /// What the outcome does not say; may be empty.
    pub(super) detail: String,
}

impl Actual {
    pub(super) const fn new(outcome: Outcome, detail: String) -> Self {
        Self { outcome, body: Value::Null, detail }
    }

    fn of(response: Response) -> Self {
        let (outcome, detail) = if !response.is_success() {
            let code = if response.code().is_empty() { response.status.to_string() } else { response.code().into() };
            (Outcome::Refused(code), response.text("detail").to_owned())
        } else if response.text("status").is_empty() {
            (Outcome::Accepted, String::new())
        } else {
            (Outcome::Accepted, format!("status {}", response.text("status")))
        };
        Self { outcome, body: response.body, detail }
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.outcome == Outcome::Accepted
    }

    pub(super) fn is_refused(&self, refusal: Refusal) -> bool {
        matches!(&self.outcome, Outcome::Refused(code) if code == refusal.code())
    }

    /// Returns the result of a step whose attempt number `attempt` ended like this; `None` if the step must try again.
    pub(super) fn conclude(mut self, step: &Step, attempt: u32) -> Option<Self> {
        let has_timed_out = TIMEOUTS.into_iter().any(|refusal| self.is_refused(refusal));
        if has_timed_out && attempt < step.count("attempts").unwrap_or(1) {
            return None;
        }
        if attempt > 1 {
            self.detail = format!("{}, in attempt {attempt}", self.detail);
        }
        Some(self)
    }

    /// Returns a string field of the body; empty if there is none.
    pub(super) fn text(&self, field: &str) -> &str {
        self.body[field].as_str().unwrap_or_default()
    }
}

impl fmt::Display for Actual {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.outcome, self.detail.as_str()) {
            (outcome, "") => write!(f, "{outcome}"),
            (Outcome::Accepted, detail) => write!(f, "accepted, {detail}"),
            (outcome, detail) => write!(f, "{outcome}: {detail}"),
        }
    }
}

/// Returns `true` if a response decides nothing. That includes status 401: a node rejects a valid credential while its
/// clock is wrong or it has not applied a new key.
fn is_indefinite(response: &Response) -> bool {
    let refusal = response.body["number"].as_u64().and_then(|number| Refusal::from_number(number.try_into().ok()?));
    response.is_retryable() || response.status == 401 || refusal.is_some_and(Refusal::is_transient)
}

impl<'a> Interpreter<'a> {
    /// Returns a deadline after the timeout of `step`.
    pub(super) fn deadline(&self, step: &Step) -> Deadline<'a> {
        self.deadline_in(self.timeout_of(step))
    }

    pub(super) fn timeout_of(&self, step: &Step) -> Duration {
        step.duration("within").unwrap_or(self.bed.timing().step_timeout)
    }

    pub(super) fn deadline_in(&self, timeout: Duration) -> Deadline<'a> {
        let bed = self.bed;
        Deadline { bed, until: bed.clock().monotonic() + timeout, pause: bed.timing().poll_interval }
    }

    /// Returns the idempotency key of request number `part` of a step.
    pub(super) fn key(&self, step: &Step, part: u32) -> String {
        format!("{}-{}-{part}", self.run_id, step.line)
    }

    /// Sends a request of `step`. A request without an idempotency key gets the step's first.
    pub(super) async fn send(&self, step: &Step, province: ProvinceId, caller: Caller, request: Request) -> Actual {
        let request = if request.key.is_some() { request } else { request.with_key(self.key(step, 1)) };
        self.repeat(step, ApiCall { province, caller, request, is_check: false }).await
    }

    /// Repeats a call until its response is definite or is one that the step expects.
    pub(super) async fn repeat(&self, step: &Step, call: ApiCall) -> Actual {
        let (deadline, mut last) = (self.deadline(step), String::new());
        loop {
            if let Some(reply) = self.transmit(call.clone()).await {
                let response = Response::from(reply);
                let is_definite = !is_indefinite(&response);
                let actual = Actual::of(response);
                if is_definite || step.expected.contains(&actual.outcome) {
                    return actual;
                }
                last = format!("the last attempt was {actual}");
            }
            if !deadline.pause().await {
                return Actual::new(Outcome::Unknown, last);
            }
        }
    }

    /// Reads a resource in one attempt. The error describes the response.
    pub(super) async fn read(&self, province: ProvinceId, caller: Caller, request: Request) -> Result<Value, String> {
        let reply = self.bed.send(ApiCall { province, caller, request, is_check: true }).await;
        let actual = Actual::of(Response::from(reply.ok_or_else(|| format!("province {province} does not respond"))?));
        if actual.is_accepted() { Ok(actual.body) } else { Err(format!("the read was {actual}")) }
    }
}
