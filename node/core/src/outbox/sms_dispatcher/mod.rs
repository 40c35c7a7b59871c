//! SMS dispatcher with delivery receipts: submits messages to an SMSC and records their delivery status.
//!
//! ```text
//!  rows ─▶ one job per recipient ─▶ logged as sent ─▶ submit ─▶ accepted, busy, refused ─▶ recorded ─▶ next
//!                                                       └─ no response: in doubt ─▶ receipt │ cancelled │ unknown
//!                                                                  └─ or resubmitted under the same name ─▶ accepted
//!  SMSC ─▶ receipts ─▶ recorded ─▶ acknowledged        inbound SMS ─▶ sms ─▶ acknowledged
//! ```
//!
//! In-doubt submissions are stored in the replicated state, so a new leader continues them by the same rules
//! (`docs/decisions/0403-sms.md`, `docs/decisions/0411-isag-sms.md`). Only the leader connects to the SMSC: the
//! connection opens and closes with this actor.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::command;
use mpss_domain::sms::SmsUpdate;
use mpss_domain::sms::receipt::Receipt;
use mpss_domain::{Command, EffectId, Msisdn};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::sms_link::segmentation::Alphabet;
use mpss_gateways::smsc_client::{
    AckHandle, CancelResult, InboundEvent, SmscClient, SmscConnector, SmscEvent, SubmissionFormat, SubmitResult,
};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::KeyedQueues;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::{CompletionGuard, Task, Timer};
use crate::actors::wakeup::Wakeup;
use crate::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use crate::context::Context;
use crate::sms::SmsCommands;

mod in_doubt;
mod job;
mod overdue;

use job::{Job, Phase};

/// Maximum number of status updates, and of receipts, in one command.
const RECORD_MAX: usize = 512;

/// Maximum number of jobs, including those in doubt. No new job starts at the limit.
const JOBS_MAX: usize = 8_192;

/// Maximum number of inbound messages processed concurrently. The SMSC must redeliver any excess.
const INBOUND_MAX: usize = 128;

/// The actor that sends and receives SMS through an SMSC.
pub(crate) struct SmsDispatcher;

/// Message to the SMS dispatcher.
pub(crate) enum DispatcherMessage {
    /// There may be new rows.
    Wakeup,
    /// The timer has fired.
    Timer,
    /// The connection was established at this time, or is down (`None`).
    Connection(Option<Duration>),
    /// Result of writing to the log.
    Recorded(bool),
    /// The SMSC's response to a submission.
    Submitted(Msisdn, EffectId, u8, Result<SubmitResult, ExchangeError>),
    /// The SMSC's response to a cancellation.
    Cancelled(Msisdn, EffectId, u8, Result<CancelResult, ExchangeError>),
    /// Results of status queries for messages without a receipt.
    Queried(Vec<Receipt>),
    /// The SMSC has delivered a receipt or an inbound SMS.
    Received(InboundEvent),
    /// An inbound SMS has been processed.
    InboundDone(u64),
}

/// State of the SMS dispatcher.
pub(crate) struct DispatcherState {
    context: Context,
    leadership: LeadershipTerm,
    smsc: Arc<dyn SmscClient>,
    inbound_handler: Arc<SmsCommands>,
    wakeup: Wakeup,
    timer: Timer,
    queues: KeyedQueues<Msisdn>,
    /// Recipients that may have a pending message.
    ready: BTreeSet<Msisdn>,
    /// The recipient that was served last.
    cursor: Msisdn,
    jobs: BTreeMap<Msisdn, Job>,
    updates: Vec<SmsUpdate>,
    receipts: Vec<(Receipt, Option<AckHandle>)>,
    /// Status updates and receipts being written to the log.
    in_record: (Vec<SmsUpdate>, Vec<(Receipt, Option<AckHandle>)>),
    recording: Option<Task>,
    /// End of the backoff after a failed log write.
    record_from: Duration,
    record_failures: u32,
    /// Time at which the connection was bound. `None` while it is down.
    open_since: Option<Duration>,
    backoff: Backoff,
    busy: u32,
    paused_until: Duration,
    inbound_tasks: BTreeMap<u64, Task>,
    last_inbound_id: u64,
    querying: Option<Task>,
    query_from: Duration,
    alphabet: Alphabet,
    /// Time after which a submission in doubt is recorded as unknown.
    give_up_ms: u64,
    format: SubmissionFormat,
    _listening: [Task; 2],
}

impl Actor for SmsDispatcher {
    type Msg = DispatcherMessage;
    type State = DispatcherState;
    type Arguments = (Context, SmscConnector, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<DispatcherMessage>,
        (context, open, leadership): Self::Arguments,
    ) -> Result<DispatcherState, ActorProcessingErr> {
        let smsc = open(&context.env);
        let wakeup =
            Wakeup::subscribe(&context.env, context.replica.effects(), myself.clone(), || DispatcherMessage::Wakeup);
        let listening = listen(&context, &smsc, &myself);
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.backoff_min_ms),
            max: Duration::from_millis(outbox.backoff_max_ms),
        };
        let (smpp, smgp) = (&context.settings.smpp, &context.settings.smgp);
        let (alphabet, give_up_ms) =
            if smgp.is_used() { (&smgp.alphabet, smgp.give_up_ms) } else { (&smpp.alphabet, smpp.give_up_ms) };
        let alphabet = match alphabet.as_str() {
            "ucs2" => Alphabet::Ucs2,
            "gb18030" => Alphabet::Gb18030,
            _ => Alphabet::Gsm,
        };
        Ok(DispatcherState {
            inbound_handler: Arc::new(SmsCommands::new(context.clone())),
            format: smsc.format(),
            leadership,
            smsc,
            wakeup,
            timer: Timer::default(),
            queues: KeyedQueues::new(),
            ready: BTreeSet::new(),
            cursor: Msisdn::new(10_000_000_000).expect("the lowest number"),
            jobs: BTreeMap::new(),
            updates: Vec::new(),
            receipts: Vec::new(),
            in_record: (Vec::new(), Vec::new()),
            recording: None,
            record_from: Duration::ZERO,
            record_failures: 0,
            open_since: None,
            backoff,
            busy: 0,
            paused_until: Duration::ZERO,
            inbound_tasks: BTreeMap::new(),
            last_inbound_id: 0,
            querying: None,
            query_from: Duration::ZERO,
            alphabet,
            give_up_ms,
            _listening: listening,
            context,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<DispatcherMessage>,
        message: DispatcherMessage,
        dispatcher: &mut DispatcherState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DispatcherMessage::Wakeup => dispatcher.wakeup.acknowledge(),
            DispatcherMessage::Timer => dispatcher.timer.clear(),
            DispatcherMessage::Connection(since) => {
                dispatcher.context.alarms.set_link(crate::alarms::sampler::SMSC, since.is_some());
                dispatcher.open_since = since;
            }
            DispatcherMessage::Recorded(recorded) => dispatcher.recorded(recorded),
            DispatcherMessage::Submitted(to, sms, part, result) => dispatcher.submitted(to, (sms, part), result),
            DispatcherMessage::Cancelled(to, sms, part, result) => dispatcher.cancelled(to, (sms, part), result),
            DispatcherMessage::Queried(found) => {
                dispatcher.querying = None;
                dispatcher.receipts.extend(found.into_iter().map(|receipt| (receipt, None)));
            }
            DispatcherMessage::Received(inbound) => dispatcher.on_inbound(inbound, &myself),
            DispatcherMessage::InboundDone(number) => drop(dispatcher.inbound_tasks.remove(&number)),
        }
        dispatcher.pump(&myself);
        Ok(())
    }
}

/// Spawns tasks that forward inbound traffic and connection status changes to the actor.
fn listen(context: &Context, smsc: &Arc<dyn SmscClient>, myself: &ActorRef<DispatcherMessage>) -> [Task; 2] {
    let (inbound, to) = (smsc.clone(), myself.clone());
    let inbound = async move { while to.send_message(DispatcherMessage::Received(inbound.next().await)).is_ok() {} };
    let (mut open, to) = (smsc.connected_since(), myself.clone());
    let connection = async move {
        loop {
            let since = *open.borrow_and_update();
            if to.send_message(DispatcherMessage::Connection(since)).is_err() || open.changed().await.is_err() {
                return;
            }
        }
    };
    let start = |name, work| Task::start(&context.env, name, work);
    [start("smpp inbound", Box::pin(inbound)), start("smpp connection watcher", Box::pin(connection))]
}

impl DispatcherState {
    fn now(&self) -> Duration {
        self.context.env.clock.monotonic()
    }

    /// Performs all work that is currently possible.
    fn pump(&mut self, myself: &ActorRef<DispatcherMessage>) {
        let now = self.now();
        if self.open_since.is_some() {
            if now >= self.paused_until {
                self.resume(myself);
                self.begin();
            } else {
                self.timer.set(&self.context.env, self.paused_until, myself, DispatcherMessage::Timer);
            }
            self.query_in_doubt(myself);
            self.query_overdue(myself);
        }
        self.record(myself);
    }

    /// Writes pending updates and receipts to the log, one batch at a time.
    fn record(&mut self, myself: &ActorRef<DispatcherMessage>) {
        if self.recording.is_some() || (self.updates.is_empty() && self.receipts.is_empty()) {
            return;
        }
        if self.now() < self.record_from {
            self.timer.set(&self.context.env, self.record_from, myself, DispatcherMessage::Timer);
            return;
        }
        let updates: Vec<_> = self.updates.drain(..self.updates.len().min(RECORD_MAX)).collect();
        let receipts = self.receipts_to_record();
        if updates.is_empty() && receipts.is_empty() {
            return;
        }
        let to_record = receipts.iter().map(|(receipt, _)| receipt.clone()).collect();
        let record =
            Command::RecordSmsResults(command::RecordSmsResults { updates: updates.clone(), receipts: to_record });
        self.in_record = (updates, receipts);
        let report = CompletionGuard::new(myself.clone(), DispatcherMessage::Recorded(false));
        let leadership = self.leadership.clone();
        let work = async move {
            let recorded = leadership.record(record).await.map(drop);
            if let Err(error) = &recorded {
                tracing::warn!(%error, "cannot record SMS statuses; retrying");
            }
            report.send(DispatcherMessage::Recorded(recorded.is_ok()));
        };
        self.recording = Some(Task::start(&self.context.env, "SMS status recording", Box::pin(work)));
    }

    /// Removes and returns the receipts that can be recorded, each with the message id from the SMSC's response.
    ///
    /// The state attributes a receipt with an unknown id to the part whose response was lost. Such a receipt is held
    /// back while that response may still arrive, because the response is authoritative and may be a rejection.
    fn receipts_to_record(&mut self) -> Vec<(Receipt, Option<AckHandle>)> {
        let (mut to_record, mut later) = (Vec::new(), Vec::new());
        let mut waiting = std::mem::take(&mut self.receipts).into_iter();
        while to_record.len() < RECORD_MAX
            && let Some((mut receipt, acknowledge)) = waiting.next()
        {
            let known = self.context.replica.read(|state| state.message_of_receipt(&receipt).map(str::to_owned));
            if known.is_none() && self.is_response_pending(receipt.to) {
                later.push((receipt, acknowledge));
                continue;
            }
            receipt.message = known.unwrap_or(receipt.message);
            to_record.push((receipt, acknowledge));
        }
        self.receipts = later;
        self.receipts.extend(waiting);
        to_record
    }

    /// Returns `true` while the SMSC's first response for the recipient's current message is not recorded. After a lost
    /// response, a receipt may be the only information that ever arrives.
    fn is_response_pending(&self, to: Msisdn) -> bool {
        self.jobs.get(&to).is_some_and(|job| {
            !job.was_in_doubt && matches!(job.phase, Phase::Marking | Phase::Submitting { .. } | Phase::Recording)
        })
    }

    /// Handles the result of a log write: processes the recorded items, or queues them for a retry.
    fn recorded(&mut self, recorded: bool) {
        self.recording = None;
        let (mut updates, mut receipts) = std::mem::take(&mut self.in_record);
        if !recorded {
            self.record_failures = self.record_failures.saturating_add(1);
            self.record_from = self.now() + self.backoff.delay(self.record_failures, &*self.context.env.random);
            updates.append(&mut self.updates);
            receipts.append(&mut self.receipts);
            (self.updates, self.receipts) = (updates, receipts);
            return;
        }
        self.record_failures = 0;
        metrics::counter!("mpss_sms_receipts_total").increment(receipts.len() as u64);
        for (_, acknowledge) in receipts {
            if let Some(acknowledge) = acknowledge {
                acknowledge.done();
            }
        }
        let numbers: Vec<Msisdn> = self.jobs.keys().copied().collect();
        for to in numbers {
            self.sync_job(to);
        }
    }

    /// Handles a receipt or an inbound SMS.
    fn on_inbound(&mut self, InboundEvent { event, acknowledge }: InboundEvent, myself: &ActorRef<DispatcherMessage>) {
        match event {
            SmscEvent::Receipt(receipt) => self.receipts.push((receipt, Some(acknowledge))),
            SmscEvent::InboundSms { .. } if self.inbound_tasks.len() >= INBOUND_MAX => acknowledge.later(),
            SmscEvent::InboundSms { from, text } => {
                self.last_inbound_id += 1;
                let number = self.last_inbound_id;
                let report = CompletionGuard::new(myself.clone(), DispatcherMessage::InboundDone(number));
                // This node authenticated itself when it connected. The SMSC presents no credential for a message.
                let by_smpp = CallerRequest::without_id(Caller::new(CallerIdentity::Smsc, AuthMethod::Unauthenticated));
                let handler = self.inbound_handler.clone();
                let work = async move {
                    if handler.receive(by_smpp, from, &text).await.is_ok() {
                        acknowledge.done();
                    } else {
                        acknowledge.later();
                    }
                    report.send(DispatcherMessage::InboundDone(number));
                };
                let task = Task::start(&self.context.env, "inbound SMS", Box::pin(work));
                self.inbound_tasks.insert(number, task);
            }
        }
    }
}

#[cfg(test)]
mod tests;
