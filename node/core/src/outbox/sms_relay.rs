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
use mpss_domain::{Effect, EffectId, EffectRow, ProvinceId, State, Verb};
use mpss_gateways::smsc::{SmsGateway, Text};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::{Alarm, Report, Task};
use crate::actors::wakeup::Wakeup;
use crate::context::Context;

/// Time that an incomplete batch waits for more messages.
const LINGER: Duration = Duration::from_millis(20);

/// The actor that relays SMS to the gateway. Without a gateway, messages stay in the outbox.
pub(crate) struct SmsRelay;

/// Message to the relay.
pub(crate) enum SmsMessage {
    /// There may be new rows.
    Wakeup,
    /// The timer has fired.
    Alarm,
    /// A batch has completed.
    Sent {
        /// Messages to resend, because they were not accepted or not recorded.
        left: Vec<EffectId>,
        /// `true` if the SMSC accepted at least one message and that was recorded.
        answered: bool,
    },
}

/// State of the relay.
pub(crate) struct Relay {
    context: Context,
    gateway: Option<Arc<dyn SmsGateway>>,
    leadership: LeadershipTerm,
    wakeup: Option<Wakeup>,
    alarm: Alarm,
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
    type Msg = SmsMessage;
    type State = Relay;
    type Arguments = (Context, Option<Arc<dyn SmsGateway>>, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<SmsMessage>,
        (context, gateway, leadership): Self::Arguments,
    ) -> Result<Relay, ActorProcessingErr> {
        let effects = context.replica.effects();
        let wakeup =
            gateway.is_some().then(|| Wakeup::subscribe(&context.seams, effects, myself, || SmsMessage::Wakeup));
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.pause_min_ms),
            max: Duration::from_millis(outbox.pause_max_ms),
        };
        Ok(Relay {
            context,
            gateway,
            leadership,
            wakeup,
            alarm: Alarm::default(),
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
        myself: ActorRef<SmsMessage>,
        message: SmsMessage,
        relay: &mut Relay,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            SmsMessage::Wakeup => {
                if let Some(wakeup) = &relay.wakeup {
                    wakeup.answered();
                }
            }
            SmsMessage::Alarm => relay.alarm.rang(),
            SmsMessage::Sent { left, answered } => relay.on_sent(left, answered),
        }
        relay.pump(&myself);
        Ok(())
    }
}

impl Relay {
    fn on_sent(&mut self, left: Vec<EffectId>, answered: bool) {
        self.sending = None;
        if answered && left.is_empty() {
            self.failures = 0;
        } else {
            self.failures = self.failures.saturating_add(1);
            let pause = self.backoff.pause(self.failures, &*self.context.seams.random);
            self.paused_until = self.context.seams.clock.monotonic() + pause;
        }
        self.retries = left;
    }

    /// Sends a batch if one is due and none is in flight.
    fn pump(&mut self, myself: &ActorRef<SmsMessage>) {
        let seams = &self.context.seams;
        let now = seams.clock.monotonic();
        if self.sending.is_some() || self.gateway.is_none() {
            return;
        }
        if now < self.paused_until {
            self.alarm.set(seams, self.paused_until, myself, SmsMessage::Alarm);
            return;
        }
        let batch_max = self.context.settings.outbox.sms_batch_max.max(1);
        self.fill(batch_max);
        if self.batch.is_empty() {
            return;
        }
        let send_by = *self.send_by.get_or_insert(now + LINGER);
        if self.batch.len() < batch_max && now < send_by {
            self.alarm.set(&self.context.seams, send_by, myself, SmsMessage::Alarm);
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

    fn send(&mut self, myself: &ActorRef<SmsMessage>) {
        let Some(gateway) = self.gateway.clone() else { return };
        let rows = std::mem::take(&mut self.batch);
        let ids: Vec<_> = rows.iter().map(|row| row.id).collect();
        let report = Report::new(myself.clone(), SmsMessage::Sent { left: ids, answered: false });
        let (province, leadership) = (self.context.province, self.leadership.clone());
        let lag_ms = self.context.seams.clock.wall_ms().saturating_sub(rows.first().map_or(0, |row| row.at.0));
        metrics::histogram!("mpss_sms_lag_seconds").record(Duration::from_millis(lag_ms));
        let work = async move {
            let (left, answered) = send(&*gateway, &leadership, province, rows).await;
            report.say(SmsMessage::Sent { left, answered });
        };
        self.sending = Some(Task::start(&self.context.seams, "sms batch", Box::pin(work)));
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
    let texts: Vec<Text> = rows.iter().filter_map(|row| text(province, row)).collect();
    let ids: Vec<EffectId> = rows.iter().map(|row| row.id).collect();
    if !leadership.holds() {
        return (ids, false);
    }
    #[cfg(feature = "mutants")]
    if crate::mutant::Mutant::SmsDroppedOnCrash.is_planted()
        && leadership
            .record(Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects: ids.clone() }))
            .await
            .is_err()
    {
        return (ids, false);
    }
    let accepted = match gateway.send(texts).await {
        Ok(accepted) => accepted,
        Err(error) => {
            tracing::warn!(%error, texts = ids.len(), "cannot send SMS; retrying");
            metrics::counter!("mpss_sms_total", "result" => "no_answer").increment(ids.len() as u64);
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
        .record(Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects: accepted_ids.clone() }))
        .await
    {
        Ok(_) => (left, true),
        Err(error) => {
            // They are resent with the same message ids, and the SMSC drops the duplicates.
            tracing::warn!(%error, texts = accepted_ids.len(), "cannot record sent SMS; retrying");
            ([accepted_ids, left].concat(), false)
        }
    }
}

fn message_id(province: ProvinceId, id: EffectId) -> String {
    format!("{province}-{}", id.0)
}

fn text(province: ProvinceId, row: &EffectRow) -> Option<Text> {
    let Effect::Sms { to, language, text } = &row.effect else { return None };
    Some(Text {
        message_id: message_id(province, row.id),
        to: to.to_string(),
        text: text.render(*language),
        language: match language {
            Language::Chinese => "zh",
            Language::English => "en",
        },
    })
}
