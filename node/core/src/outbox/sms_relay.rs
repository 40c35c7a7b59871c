//! SMS dispatcher for SMSCs without delivery receipts. Sends in log order, one batch at a time.
//!
//! ```text
//!  rows ─▶ batch (full, or linger time elapsed) ─▶ SMSC ─accepted─▶ AcknowledgeEffects
//!                                                    └─ not accepted, no response ─▶ retried with backoff
//! ```
//!
//! Sending one batch at a time preserves each subscriber's message order and leaves the CPU to purchases. Under load
//! batches are full, so the cost per message is negligible.
//!
//! One message may be the cause of a failure, so a failed batch is retried in halves, still in order. Messages that
//! keep failing are deferred: later ones overtake them, and they are retried with a backoff of their own.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounts::Language;
use mpss_domain::{Command, Effect, EffectId, EffectRow, ProvinceId, State, command};
use mpss_gateways::NoResponse;
use mpss_gateways::smsc::{OutboundSms, SmsGateway};
use mpss_mutants::{Mutant, is_planted};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::{CompletionGuard, Task, Timer};
use crate::actors::wakeup::Wakeup;
use crate::alarms::sampler::SMSC;
use crate::alarms::shared::Alarms;
use crate::context::Context;

/// Time that an incomplete batch waits for more messages.
const LINGER: Duration = Duration::from_millis(20);

/// Number of consecutive failures after which the failing messages are deferred.
const DEFER_AFTER: u32 = 3;

/// Number after which whole batches are deferred. A new leader meets all deferred messages in a row.
const DEFER_BATCH_AFTER: u32 = 5;

/// The actor that relays SMS to the gateway. Without a gateway, messages stay in the outbox.
pub(crate) struct SmsRelay;

/// Message to the relay.
pub(crate) enum RelayMessage {
    /// There may be new rows.
    Wakeup,
    /// The timer has fired.
    Timer,
    /// A batch has completed.
    Sent {
        /// Messages to resend, because they were not accepted or not recorded.
        unsent: Vec<EffectId>,
        attempt: Attempt,
    },
}

/// The result of one request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// The SMSC accepted at least one message, and that was recorded.
    Accepted,
    /// It responded and accepted none.
    Rejected,
    /// It gave no usable response, possibly because of one message.
    Failed,
    /// The failure is unrelated to the messages. The SMSC asked for this pause, which may be zero.
    Unavailable(Duration),
}

/// Batches to resend, and their backoff.
#[derive(Default)]
struct RetryQueue {
    batches: VecDeque<Vec<EffectId>>,
    /// Number of consecutive failures.
    failures: u32,
    due_at: Duration,
}

impl RetryQueue {
    /// Removes the first batch that still has rows, and returns them.
    fn take(&mut self, context: &Context) -> Option<Vec<EffectRow>> {
        loop {
            let ids = self.batches.pop_front()?;
            let rows: Vec<EffectRow> =
                context.replica.read(|state| ids.iter().filter_map(|id| state.effect(*id)).cloned().collect());
            if !rows.is_empty() {
                return Some(rows);
            }
        }
    }
}

/// State of the relay.
pub(crate) struct RelayState {
    context: Context,
    gateway: Option<Arc<dyn SmsGateway>>,
    leadership: LeadershipTerm,
    wakeup: Option<Wakeup>,
    timer: Timer,
    /// Rows before this one are sent or in flight.
    cursor: EffectId,
    /// Messages that new ones wait for, oldest first.
    retries: RetryQueue,
    deferred: RetryQueue,
    batch: Vec<EffectRow>,
    /// Time at which the batch is sent even if it is not full.
    send_by: Option<Duration>,
    sending: Option<Task>,
    /// `true` if the current or last request carries deferred messages.
    is_sending_deferred: bool,
    backoff: Backoff,
}

impl Actor for SmsRelay {
    type Msg = RelayMessage;
    type State = RelayState;
    type Arguments = (Context, Option<Arc<dyn SmsGateway>>, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<RelayMessage>,
        (context, gateway, leadership): Self::Arguments,
    ) -> Result<RelayState, ActorProcessingErr> {
        let effects = context.replica.effects();
        let wakeup =
            gateway.is_some().then(|| Wakeup::subscribe(&context.env, effects, myself, || RelayMessage::Wakeup));
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.backoff_min_ms),
            max: Duration::from_millis(outbox.backoff_max_ms),
        };
        Ok(RelayState {
            context,
            gateway,
            leadership,
            wakeup,
            timer: Timer::default(),
            cursor: EffectId(0),
            retries: RetryQueue::default(),
            deferred: RetryQueue::default(),
            batch: Vec::new(),
            send_by: None,
            sending: None,
            is_sending_deferred: false,
            backoff,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<RelayMessage>,
        message: RelayMessage,
        relay: &mut RelayState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RelayMessage::Wakeup => {
                if let Some(wakeup) = &relay.wakeup {
                    wakeup.acknowledge();
                }
            }
            RelayMessage::Timer => relay.timer.clear(),
            RelayMessage::Sent { unsent, attempt } => relay.on_sent(unsent, attempt),
        }
        relay.pump(&myself);
        Ok(())
    }
}

impl RelayState {
    fn on_sent(&mut self, mut unsent: Vec<EffectId>, attempt: Attempt) {
        self.sending = None;
        let (now, random) = (self.context.env.clock.monotonic(), &*self.context.env.random);
        let is_deferred = self.is_sending_deferred;
        let queue = if is_deferred { &mut self.deferred } else { &mut self.retries };
        if attempt == Attempt::Accepted {
            queue.failures = 0;
        }
        if unsent.is_empty() {
            return;
        }
        let is_split = attempt == Attempt::Failed && unsent.len() > 1;
        let second = is_split.then(|| unsent.split_off(unsent.len() / 2));
        // All new messages wait for the search, so its steps do not lengthen the backoff.
        let is_searching = is_split && !is_deferred && queue.failures < DEFER_BATCH_AFTER;
        queue.failures = queue.failures.saturating_add(u32::from(!is_searching));
        queue.due_at = now + self.backoff.delay(if is_searching { 1 } else { queue.failures }, random);
        let parts = std::iter::once(unsent).chain(second);
        if is_deferred {
            queue.batches.extend(parts);
        } else {
            parts.rev().for_each(|part| queue.batches.push_front(part));
        }
        if let Attempt::Unavailable(pause) = attempt {
            for queue in [&mut self.retries, &mut self.deferred] {
                queue.due_at = queue.due_at.max(now + pause);
            }
        } else if !is_deferred && !is_searching && self.retries.failures >= DEFER_AFTER {
            let count = if self.retries.failures < DEFER_BATCH_AFTER { 1 } else { self.retries.batches.len() };
            let first = message_id(self.context.province, self.retries.batches[0][0]);
            tracing::warn!(%first, "the SMSC keeps failing on some messages; sending later ones first");
            self.deferred.batches.extend(self.retries.batches.drain(..count));
        }
    }

    /// Sends a batch if one is due and none is in flight.
    fn pump(&mut self, myself: &ActorRef<RelayMessage>) {
        let now = self.context.env.clock.monotonic();
        if self.sending.is_some() || self.gateway.is_none() {
            return;
        }
        // After a deferred batch the others go first, so that neither kind starves.
        if self.is_sending_deferred {
            self.send_in_order(myself, now);
        }
        if self.sending.is_none() && !self.deferred.batches.is_empty() {
            if now < self.deferred.due_at {
                self.timer.set(&self.context.env, self.deferred.due_at, myself, RelayMessage::Timer);
            } else if let Some(rows) = self.deferred.take(&self.context) {
                self.send(myself, rows, true);
            }
        }
        if self.sending.is_none() {
            self.send_in_order(myself, now);
        }
    }

    /// Sends the oldest retries or else new messages, if they are due.
    fn send_in_order(&mut self, myself: &ActorRef<RelayMessage>, now: Duration) {
        if now < self.retries.due_at {
            self.timer.set(&self.context.env, self.retries.due_at, myself, RelayMessage::Timer);
            return;
        }
        if let Some(rows) = self.retries.take(&self.context) {
            self.send(myself, rows, false);
            return;
        }
        let batch_max = self.context.settings.outbox.sms_batch_max.max(1);
        self.fill(batch_max);
        if self.batch.is_empty() {
            return;
        }
        let send_by = *self.send_by.get_or_insert(now + LINGER);
        if self.batch.len() < batch_max && now < send_by {
            self.timer.set(&self.context.env, send_by, myself, RelayMessage::Timer);
            return;
        }
        self.send_by = None;
        let rows = std::mem::take(&mut self.batch);
        self.send(myself, rows, false);
    }

    /// Adds new rows to the batch.
    fn fill(&mut self, batch_max: usize) {
        let replica = &self.context.replica;
        let batch = &mut self.batch;
        let cursor = &mut self.cursor;
        while batch.len() < batch_max && replica.read(|state| collect_sms(state, cursor, batch, batch_max)) {}
    }

    fn send(&mut self, myself: &ActorRef<RelayMessage>, rows: Vec<EffectRow>, is_deferred: bool) {
        let Some(gateway) = self.gateway.clone() else { return };
        let alarms = self.context.alarms.clone();
        self.is_sending_deferred = is_deferred;
        let ids: Vec<_> = rows.iter().map(|row| row.id).collect();
        let report = CompletionGuard::new(myself.clone(), RelayMessage::Sent { unsent: ids, attempt: Attempt::Failed });
        let (province, leadership) = (self.context.province, self.leadership.clone());
        let lag_ms = self.context.env.clock.wall_ms().saturating_sub(rows.first().map_or(0, |row| row.at.0));
        metrics::histogram!("mpss_sms_lag_seconds").record(Duration::from_millis(lag_ms));
        let now_ms = self.context.env.clock.real_ms();
        let settings = self.context.settings.clone();
        let work = async move {
            let signature = &settings.outbox.sms_signature;
            let (unsent, attempt) = send(&*gateway, &leadership, &alarms, province, signature, rows, now_ms).await;
            report.send(RelayMessage::Sent { unsent, attempt });
        };
        self.sending = Some(Task::start(&self.context.env, "sms batch", Box::pin(work)));
    }
}

/// Adds SMS rows from the cursor until the batch is full. Returns `true` if the scan should continue.
fn collect_sms(state: &State, cursor: &mut EffectId, batch: &mut Vec<EffectRow>, batch_max: usize) -> bool {
    let mut read = 0;
    for row in state.effects_from(*cursor).take(ROWS_PER_READ_MAX) {
        if batch.len() == batch_max {
            return false;
        }
        read += 1;
        *cursor = EffectId(row.id.0 + 1);
        if matches!(row.effect, Effect::Sms { .. }) {
            batch.push(row.clone());
        }
    }
    read == ROWS_PER_READ_MAX
}

/// Sends one batch and records the accepted messages. Returns the messages to resend.
async fn send(
    gateway: &dyn SmsGateway,
    leadership: &LeadershipTerm,
    alarms: &Alarms,
    province: ProvinceId,
    signature: &str,
    rows: Vec<EffectRow>,
    now_ms: u64,
) -> (Vec<EffectId>, Attempt) {
    let messages: Vec<OutboundSms> = rows.iter().filter_map(|row| outbound_sms(province, signature, row)).collect();
    let ids: Vec<EffectId> = rows.iter().map(|row| row.id).collect();
    if !leadership.is_current() || is_planted(Mutant::SmsDroppedOnCrash) && !mutant_acknowledge(leadership, &ids).await
    {
        return (ids, Attempt::Unavailable(Duration::ZERO));
    }
    let accepted = gateway.send(messages).await;
    if alarms.set_link(SMSC, accepted.is_ok()) {
        match &accepted {
            Ok(_) => tracing::info!("the SMSC responds again"),
            Err(error) => tracing::warn!(%error, "cannot send SMS; retrying"),
        }
    }
    let accepted = match accepted {
        Ok(accepted) => accepted,
        Err(error) => {
            metrics::counter!("mpss_sms_total", "result" => "no_response").increment(ids.len() as u64);
            let is_unavailable = matches!(error, NoResponse::Throttled(..) | NoResponse::Status(429 | 503))
                || matches!(&error, NoResponse::Transport(cause) if cause.is_connect());
            let pause = error.requested_pause(now_ms);
            return (ids, if is_unavailable { Attempt::Unavailable(pause) } else { Attempt::Failed });
        }
    };
    let mut accepted: Vec<&str> = accepted.iter().map(String::as_str).collect();
    accepted.sort_unstable();
    let (accepted_ids, left): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| accepted.binary_search(&message_id(province, *id).as_str()).is_ok());
    metrics::counter!("mpss_sms_total", "result" => "accepted").increment(accepted_ids.len() as u64);
    if accepted_ids.is_empty() {
        return (left, Attempt::Rejected);
    }
    match leadership
        .record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: accepted_ids.clone() }))
        .await
    {
        Ok(_) => (left, Attempt::Accepted),
        Err(error) => {
            // They are resent with the same message ids, and the SMSC drops the duplicates.
            tracing::warn!(%error, messages = accepted_ids.len(), "cannot record sent SMS; retrying");
            ([accepted_ids, left].concat(), Attempt::Unavailable(Duration::ZERO))
        }
    }
}

fn message_id(province: ProvinceId, id: EffectId) -> String {
    format!("{province}-{}", id.0)
}

fn outbound_sms(province: ProvinceId, signature: &str, row: &EffectRow) -> Option<OutboundSms> {
    let Effect::Sms { to, language, content } = &row.effect else { return None };
    Some(OutboundSms {
        message_id: message_id(province, row.id),
        to: to.to_string(),
        text: content.render_signed(*language, signature),
        language: match language {
            Language::Chinese => "zh",
            Language::English => "en",
        },
    })
}

async fn mutant_acknowledge(leadership: &LeadershipTerm, ids: &[EffectId]) -> bool {
    leadership.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: ids.to_vec() })).await.is_ok()
}
