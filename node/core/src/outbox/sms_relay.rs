//! SMS dispatcher for SMSCs without delivery receipts. Sends in log order, one batch at a time.
//!
//! ```text
//!  rows ─▶ batch (full, or linger time elapsed) ─▶ SMSC ─accepted─▶ AcknowledgeEffects
//!                                                    └─ not accepted, no response ─▶ retried with backoff
//! ```
//!
//! Sending one batch at a time preserves each subscriber's message order and leaves the CPU to purchases. Under load
//! batches are full, so the cost per message is negligible.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounts::Language;
use mpss_domain::command;
use mpss_domain::{Command, Effect, EffectId, EffectRow, ProvinceId, State};
use mpss_gateways::smsc::{OutboundSms, SmsGateway};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::{CompletionGuard, Task, Timer};
use crate::actors::wakeup::Wakeup;
use crate::context::Context;

/// Time that an incomplete batch waits for more messages.
const LINGER: Duration = Duration::from_millis(20);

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
        /// `true` if the SMSC accepted at least one message and that was recorded.
        has_progressed: bool,
    },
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
    /// Messages to resend, oldest first.
    retries: Vec<EffectId>,
    batch: Vec<EffectRow>,
    /// Time at which the batch is sent even if it is not full.
    send_by: Option<Duration>,
    sending: Option<Task>,
    backoff: Backoff,
    failures: u32,
    paused_until: Duration,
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
            retries: Vec::new(),
            batch: Vec::new(),
            send_by: None,
            sending: None,
            backoff,
            failures: 0,
            paused_until: Duration::ZERO,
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
            RelayMessage::Sent { unsent, has_progressed } => relay.on_sent(unsent, has_progressed),
        }
        relay.pump(&myself);
        Ok(())
    }
}

impl RelayState {
    fn on_sent(&mut self, left: Vec<EffectId>, responded: bool) {
        self.sending = None;
        if responded && left.is_empty() {
            self.failures = 0;
        } else {
            self.failures = self.failures.saturating_add(1);
            let delay = self.backoff.delay(self.failures, &*self.context.env.random);
            self.paused_until = self.context.env.clock.monotonic() + delay;
        }
        self.retries = left;
    }

    /// Sends a batch if one is due and none is in flight.
    fn pump(&mut self, myself: &ActorRef<RelayMessage>) {
        let env = &self.context.env;
        let now = env.clock.monotonic();
        if self.sending.is_some() || self.gateway.is_none() {
            return;
        }
        if now < self.paused_until {
            self.timer.set(env, self.paused_until, myself, RelayMessage::Timer);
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
        self.send(myself);
    }

    /// Adds rows to the batch: first retries, then new rows.
    fn fill(&mut self, batch_max: usize) {
        let retries = std::mem::take(&mut self.retries);
        let (replica, batch, cursor) = (&self.context.replica, &mut self.batch, &mut self.cursor);
        if !retries.is_empty() {
            replica.read(|state| batch.extend(retries.iter().filter_map(|id| state.effect(*id)).cloned()));
        }
        while batch.len() < batch_max && replica.read(|state| collect_sms(state, cursor, batch, batch_max)) {}
    }

    fn send(&mut self, myself: &ActorRef<RelayMessage>) {
        let Some(gateway) = self.gateway.clone() else { return };
        let rows = std::mem::take(&mut self.batch);
        let ids: Vec<_> = rows.iter().map(|row| row.id).collect();
        let report = CompletionGuard::new(myself.clone(), RelayMessage::Sent { unsent: ids, has_progressed: false });
        let (province, leadership) = (self.context.province, self.leadership.clone());
        let lag_ms = self.context.env.clock.wall_ms().saturating_sub(rows.first().map_or(0, |row| row.at.0));
        metrics::histogram!("mpss_sms_lag_seconds").record(Duration::from_millis(lag_ms));
        let work = async move {
            let (unsent, responded) = send(&*gateway, &leadership, province, rows).await;
            report.send(RelayMessage::Sent { unsent, has_progressed: responded });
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

/// Sends one batch and records the accepted messages. Returns the messages to resend, and whether any were recorded.
async fn send(
    gateway: &dyn SmsGateway,
    leadership: &LeadershipTerm,
    province: ProvinceId,
    rows: Vec<EffectRow>,
) -> (Vec<EffectId>, bool) {
    let messages: Vec<OutboundSms> = rows.iter().filter_map(|row| outbound_sms(province, row)).collect();
    let ids: Vec<EffectId> = rows.iter().map(|row| row.id).collect();
    if !leadership.is_current() {
        return (ids, false);
    }
    #[cfg(feature = "mutants")]
    if crate::mutant::Mutant::SmsDroppedOnCrash.is_enabled()
        && leadership
            .record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: ids.clone() }))
            .await
            .is_err()
    {
        return (ids, false);
    }
    let accepted = match gateway.send(messages).await {
        Ok(accepted) => accepted,
        Err(error) => {
            tracing::warn!(%error, messages = ids.len(), "cannot send SMS; retrying");
            metrics::counter!("mpss_sms_total", "result" => "no_response").increment(ids.len() as u64);
            return (ids, false);
        }
    };
    let mut accepted: Vec<&str> = accepted.iter().map(String::as_str).collect();
    accepted.sort_unstable();
    let (accepted_ids, left): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| accepted.binary_search(&message_id(province, *id).as_str()).is_ok());
    metrics::counter!("mpss_sms_total", "result" => "accepted").increment(accepted_ids.len() as u64);
    if accepted_ids.is_empty() {
        return (left, false);
    }
    match leadership
        .record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: accepted_ids.clone() }))
        .await
    {
        Ok(_) => (left, true),
        Err(error) => {
            // They are resent with the same message ids, and the SMSC drops the duplicates.
            tracing::warn!(%error, messages = accepted_ids.len(), "cannot record sent SMS; retrying");
            ([accepted_ids, left].concat(), false)
        }
    }
}

fn message_id(province: ProvinceId, id: EffectId) -> String {
    format!("{province}-{}", id.0)
}

fn outbound_sms(province: ProvinceId, row: &EffectRow) -> Option<OutboundSms> {
    let Effect::Sms { to, language, content } = &row.effect else { return None };
    Some(OutboundSms {
        message_id: message_id(province, row.id),
        to: to.to_string(),
        text: content.render(*language),
        language: match language {
            Language::Chinese => "zh",
            Language::English => "en",
        },
    })
}
