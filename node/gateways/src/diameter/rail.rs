//! The phone bill rail of an online charging system (OCS).
//!
//! | call | Credit-Control-Request |
//! |---|---|
//! | hold | `INITIAL`, with a Requested-Service-Unit |
//! | capture | `TERMINATION`, with a Used-Service-Unit |
//! | release, undo | `TERMINATION`, with 0 used |
//! | refund, credit | `EVENT` with `REFUND_ACCOUNT`, in a session of its own |
//! | line status | `EVENT` with `CHECK_BALANCE` |
//!
//! An OCS need not detect duplicates, so a credit is sent once, and stays in doubt without an answer. The rail therefore
//! sends one only while the OCS is known to answer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_domain::rails::call::{CallReport, CallResult};
use mpss_domain::rails::funding::Billing;
use mpss_domain::{CallId, LogTime, Msisdn};
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::answer::{self, Purpose};
use super::codes::{avp, command, result};
use super::message::Message;
use super::request::Dialect;
use crate::connection::within;
use crate::rail::{ExchangeError, RailGateway, RailRequest};

/// Time for which an answer shows that the OCS is reachable.
const ANSWER_FRESHNESS: Duration = Duration::from_secs(1);

/// Timeout of a balance check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of concurrent queries of a line's status. Anonymous callers cause them, and they share the link's
/// window with payments.
const LINE_QUERIES_MAX: usize = 16;

/// Maximum number of calls that are remembered for matching late answers.
const UNANSWERED_MAX: usize = 16_384;

/// Transport to the OCS: TCP connections or the simulator. It never sends a request twice.
pub trait DiameterLink: Send + Sync + 'static {
    /// Sends a request and waits up to `timeout` for its answer.
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>>;

    /// Waits for the next answer whose request has timed out.
    fn late(&self) -> BoxFuture<'_, Message>;

    /// Returns `false` while a transport that needs a connection has none.
    fn is_open(&self) -> bool {
        true
    }

    /// Disconnects from all peers for good.
    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }
}

/// Configuration of an [`OcsRail`].
#[derive(Clone)]
pub struct OcsOptions {
    /// The identities and the form of requests.
    pub dialect: Dialect,
    /// The node's clock.
    pub clock: Arc<dyn Clock>,
}

/// The rail gateway for phone bills at an OCS.
pub struct OcsRail {
    link: Arc<dyn DiameterLink>,
    dialect: Dialect,
    clock: Arc<dyn Clock>,
    /// Calls in flight or timed out, by End-to-End Identifier.
    unanswered: Mutex<BTreeMap<u32, SentCall>>,
    /// Monotonic time of the OCS's latest answer; `None` if a request has failed since.
    answered_at: Mutex<Option<Duration>>,
    /// Monotonic time at which the latest probe failed. It is locked during a probe, so that credits share one.
    probe_failed_at: tokio::sync::Mutex<Option<Duration>>,
    line_queries: Semaphore,
    next_check: AtomicU64,
}

struct SentCall {
    call: CallId,
    purpose: Purpose,
    key: RequestKey,
}

/// The AVPs of a request that its answer repeats.
#[derive(Clone)]
struct RequestKey {
    session: String,
    request_type: Option<u32>,
}

impl RequestKey {
    fn of(request: &Message) -> Self {
        let session = request.avps.text(avp::SESSION_ID).unwrap_or_default().to_owned();
        Self { session, request_type: request.avps.u32(avp::CC_REQUEST_TYPE) }
    }

    /// Returns `true` if `answer` belongs to the request. An error need not repeat its type.
    fn matches(&self, answer: &Message) -> bool {
        answer.command == command::CREDIT_CONTROL
            && answer.avps.text(avp::SESSION_ID) == Some(&self.session)
            && (!answer.avps.has(avp::CC_REQUEST_TYPE) || answer.avps.u32(avp::CC_REQUEST_TYPE) == self.request_type)
    }
}

impl std::fmt::Debug for OcsRail {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OcsRail").field("dialect", &self.dialect).finish_non_exhaustive()
    }
}

impl OcsRail {
    /// Creates a rail that sends over `link`.
    #[must_use]
    pub fn new(link: Arc<dyn DiameterLink>, options: OcsOptions) -> Self {
        let OcsOptions { dialect, clock } = options;
        Self {
            link,
            dialect,
            unanswered: Mutex::default(),
            answered_at: Mutex::default(),
            probe_failed_at: tokio::sync::Mutex::default(),
            line_queries: Semaphore::new(LINE_QUERIES_MAX),
            // The time keeps the serial numbers apart from those of the node's previous run.
            next_check: AtomicU64::new(clock.real_ms() << 20),
            clock,
        }
    }

    /// Returns `false` while no peer is connected.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.link.is_open()
    }

    /// Disconnects from all peers for good.
    pub async fn close(&self) {
        self.link.close().await;
    }

    /// Returns the billing mode of a number, or `None` if the OCS would not charge it. Credit control does not report
    /// the mode, so a line that is charged online counts as prepaid.
    ///
    /// # Errors
    /// Returns [`ExchangeError`] if there is no usable answer.
    pub async fn billing_of(&self, msisdn: Msisdn) -> Result<Option<Billing>, ExchangeError> {
        let deadline = self.clock.monotonic() + CHECK_TIMEOUT;
        let permit = within(&*self.clock, CHECK_TIMEOUT / 2, self.line_queries.acquire()).await;
        let _permit = permit.ok_or(ExchangeError::NotSent)?;
        let answer = self.check_balance(msisdn, deadline).await?;
        Ok(answer::is_in_service(&answer).ok_or(ExchangeError::Unknown)?.then_some(Billing::Prepaid))
    }

    async fn send_call(&self, request: &RailRequest) -> CallResult {
        let call = request.call.id;
        let deadline = self.clock.monotonic() + request.timeout();
        let Some((message, purpose)) = self.dialect.request_for(request) else {
            tracing::error!(%call, step = request.call.step.name(), "an OCS cannot execute this call");
            return CallResult::NotSent;
        };
        if purpose == Purpose::Credit && !self.is_answering(request.call.msisdn).await {
            return CallResult::NotSent;
        }
        let id = message.end_to_end;
        let is_repeat = message.is_retransmitted;
        {
            let mut unanswered = self.unanswered.lock();
            if unanswered.len() == UNANSWERED_MAX {
                unanswered.pop_first();
            }
            unanswered.insert(id, SentCall { call, purpose, key: RequestKey::of(&message) });
        }
        let result = match self.exchange(message, deadline).await {
            Ok(answer) if is_repeat => answer::of_repeat(&answer, purpose),
            Ok(answer) => answer::of_first_attempt(&answer, purpose),
            Err(lost) => lost.into(),
        };
        if result != CallResult::NoResponse {
            self.unanswered.lock().remove(&id);
        }
        result
    }

    /// Returns `true` if the OCS has just answered a request, or answers a probe now.
    async fn is_answering(&self, msisdn: Msisdn) -> bool {
        let is_fresh = || self.answered_at.lock().is_some_and(|at| self.clock.monotonic() < at + ANSWER_FRESHNESS);
        if is_fresh() {
            return true;
        }
        let start = self.clock.monotonic();
        // The lock is fair, and each earlier probe has an earlier deadline.
        let mut failed_at = self.probe_failed_at.lock().await;
        if is_fresh() {
            return true;
        }
        if failed_at.is_some_and(|at| at > start) {
            return false;
        }
        let is_answered = self.check_balance(msisdn, start + CHECK_TIMEOUT).await.is_ok();
        *failed_at = (!is_answered).then(|| self.clock.monotonic());
        is_answered
    }

    async fn check_balance(&self, msisdn: Msisdn, deadline: Duration) -> Result<Message, ExchangeError> {
        let serial = self.next_check.fetch_add(1, Ordering::Relaxed);
        self.exchange(self.dialect.balance_check(msisdn, serial, LogTime(self.clock.wall_ms())), deadline).await
    }

    /// Returns the OCS's own answer to a request. An agent's error leaves the outcome unknown, because the agent may
    /// have lost the OCS after it forwarded the request.
    async fn exchange(&self, request: Message, deadline: Duration) -> Result<Message, ExchangeError> {
        let key = RequestKey::of(&request);
        let timeout = deadline.saturating_sub(self.clock.monotonic());
        let answer = self.link.exchange(request, timeout).await.and_then(|answer| {
            count(&answer);
            if answer.is_protocol_error() {
                return Err(ExchangeError::Unknown);
            }
            if !key.matches(&answer) {
                tracing::error!(session = key.session, "the OCS's answer does not match the request");
                return Err(ExchangeError::Unknown);
            }
            Ok(answer)
        });
        *self.answered_at.lock() = answer.is_ok().then(|| self.clock.monotonic());
        answer
    }

    async fn next_late(&self) -> CallReport {
        loop {
            let answer = self.link.late().await;
            count(&answer);
            let mut unanswered = self.unanswered.lock();
            let Some(sent) = unanswered.get(&answer.end_to_end).filter(|sent| sent.key.matches(&answer)) else {
                continue;
            };
            // The call may have been repeated meanwhile, so an error proves nothing.
            let report = CallReport { call: sent.call, result: answer::of_repeat(&answer, sent.purpose) };
            if !matches!(report.result, CallResult::NoResponse | CallResult::Inconclusive) {
                unanswered.remove(&answer.end_to_end);
                return report;
            }
        }
    }
}

/// Counts an answer by its result. Vendors' codes are counted by class, so that a peer cannot create many series.
fn count(answer: &Message) {
    let label = match answer::result_code(answer) {
        Some(code @ (result::SUCCESS | 3001..=3010 | 4010..=4012 | 5001..=5017 | 5030 | 5031)) => code.to_string(),
        Some(code @ 1000..6000) => format!("{}xxx", code / 1_000),
        _ => "other".to_owned(),
    };
    metrics::counter!("mpss_ocs_answers_total", "result_code" => label).increment(1);
}

impl RailGateway for OcsRail {
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(self.send_call(request))
    }

    fn query<'a>(&'a self, _request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        // Credit control has no status query.
        Box::pin(std::future::ready(CallResult::NoResponse))
    }

    fn late(&self) -> BoxFuture<'_, CallReport> {
        Box::pin(self.next_late())
    }
}
