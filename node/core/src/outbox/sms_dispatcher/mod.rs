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
use mpss_domain::sms::TextNews;
use mpss_domain::sms::receipt::Receipt;
use mpss_domain::{EffectId, Msisdn, Verb};
use mpss_gateways::message_centre::{
    Acknowledge, Came, Cancelled, Inbound, Manner, MessageCentre, OpenCentre, Submitted,
};
use mpss_gateways::rail::Lost;
use mpss_gateways::smpp::cut::Alphabet;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::KeyedQueues;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::{Alarm, Report, Task};
use crate::actors::wakeup::Wakeup;
use crate::caller::{Caller, CallerRequest, Proof, Who};
use crate::context::Context;
use crate::sms::Words;

mod job;
mod overdue;
mod unanswered;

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
pub(crate) enum DeskMessage {
    /// There may be new rows.
    Wakeup,
    /// The timer has fired.
    Alarm,
    /// The connection was established at this time, or is down (`None`).
    Line(Option<Duration>),
    /// Result of writing to the log.
    Recorded(bool),
    /// The SMSC's response to a submission.
    Submitted(Msisdn, EffectId, u8, Result<Submitted, Lost>),
    /// The SMSC's response to a cancellation.
    Cancelled(Msisdn, EffectId, u8, Result<Cancelled, Lost>),
    /// Results of status queries for messages without a receipt.
    Queried(Vec<Receipt>),
    /// The SMSC has delivered a receipt or an inbound SMS.
    Came(Inbound),
    /// An inbound SMS has been processed.
    WordsDone(u64),
}

/// State of the SMS dispatcher.
pub(crate) struct Desk {
    context: Context,
    leadership: LeadershipTerm,
    centre: Arc<dyn MessageCentre>,
    words: Arc<Words>,
    wakeup: Wakeup,
    alarm: Alarm,
    queues: KeyedQueues<Msisdn>,
    /// Recipients that may have a pending message.
    ready: BTreeSet<Msisdn>,
    /// The recipient that was served last.
    turn: Msisdn,
    jobs: BTreeMap<Msisdn, Job>,
    news: Vec<TextNews>,
    receipts: Vec<(Receipt, Option<Acknowledge>)>,
    /// Status updates and receipts being written to the log.
    in_record: (Vec<TextNews>, Vec<(Receipt, Option<Acknowledge>)>),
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
    manner: Manner,
    _listening: [Task; 2],
}

impl Actor for SmsDispatcher {
    type Msg = DeskMessage;
    type State = Desk;
    type Arguments = (Context, OpenCentre, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<DeskMessage>,
        (context, open, leadership): Self::Arguments,
    ) -> Result<Desk, ActorProcessingErr> {
        let centre = open(&context.seams);
        let wakeup =
            Wakeup::subscribe(&context.seams, context.replica.effects(), myself.clone(), || DeskMessage::Wakeup);
        let listening = listen(&context, &centre, &myself);
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.pause_min_ms),
            max: Duration::from_millis(outbox.pause_max_ms),
        };
        let alphabet = if context.settings.smpp.alphabet == "ucs2" { Alphabet::Ucs2 } else { Alphabet::Gsm };
        Ok(Desk {
            words: Arc::new(Words::new(context.clone())),
            manner: centre.manner(),
            leadership,
            centre,
            wakeup,
            alarm: Alarm::default(),
            queues: KeyedQueues::new(),
            ready: BTreeSet::new(),
            turn: Msisdn::new(10_000_000_000).expect("the lowest number"),
            jobs: BTreeMap::new(),
            news: Vec::new(),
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
            _listening: listening,
            context,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<DeskMessage>,
        message: DeskMessage,
        dispatcher: &mut Desk,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DeskMessage::Wakeup => dispatcher.wakeup.answered(),
            DeskMessage::Alarm => dispatcher.alarm.rang(),
            DeskMessage::Line(since) => dispatcher.open_since = since,
            DeskMessage::Recorded(recorded) => dispatcher.recorded(recorded),
            DeskMessage::Submitted(to, text, part, result) => dispatcher.submitted(to, (text, part), result),
            DeskMessage::Cancelled(to, text, part, result) => dispatcher.cancelled(to, (text, part), result),
            DeskMessage::Queried(found) => {
                dispatcher.querying = None;
                dispatcher.receipts.extend(found.into_iter().map(|receipt| (receipt, None)));
            }
            DeskMessage::Came(inbound) => dispatcher.on_inbound(inbound, &myself),
            DeskMessage::WordsDone(number) => drop(dispatcher.inbound_tasks.remove(&number)),
        }
        dispatcher.pump(&myself);
        Ok(())
    }
}

/// Spawns tasks that forward inbound traffic and connection status changes to the actor.
fn listen(context: &Context, centre: &Arc<dyn MessageCentre>, myself: &ActorRef<DeskMessage>) -> [Task; 2] {
    let (inbound, to) = (centre.clone(), myself.clone());
    let inbound = async move { while to.send_message(DeskMessage::Came(inbound.next().await)).is_ok() {} };
    let (mut open, to) = (centre.open_since(), myself.clone());
    let connection = async move {
        loop {
            let since = *open.borrow_and_update();
            if to.send_message(DeskMessage::Line(since)).is_err() || open.changed().await.is_err() {
                return;
            }
        }
    };
    let start = |name, work| Task::start(&context.seams, name, work);
    [start("smpp inbound", Box::pin(inbound)), start("smpp connection watcher", Box::pin(connection))]
}

impl Desk {
    fn now(&self) -> Duration {
        self.context.seams.clock.monotonic()
    }

    /// Performs all work that is currently possible.
    fn pump(&mut self, myself: &ActorRef<DeskMessage>) {
        let now = self.now();
        if self.open_since.is_some() {
            if now >= self.paused_until {
                self.resume(myself);
                self.begin();
            } else {
                self.alarm.set(&self.context.seams, self.paused_until, myself, DeskMessage::Alarm);
            }
            self.ask_about_doubts(myself);
            self.ask_about_overdue(myself);
        }
        self.record(myself);
    }

    /// Writes pending updates and receipts to the log, one batch at a time.
    fn record(&mut self, myself: &ActorRef<DeskMessage>) {
        if self.recording.is_some() || (self.news.is_empty() && self.receipts.is_empty()) {
            return;
        }
        if self.now() < self.record_from {
            self.alarm.set(&self.context.seams, self.record_from, myself, DeskMessage::Alarm);
            return;
        }
        let news: Vec<_> = self.news.drain(..self.news.len().min(RECORD_MAX)).collect();
        let receipts = self.receipts_to_record();
        if news.is_empty() && receipts.is_empty() {
            return;
        }
        let to_record = receipts.iter().map(|(receipt, _)| receipt.clone()).collect();
        let record = Verb::RecordTexts(command::RecordTexts { news: news.clone(), receipts: to_record });
        self.in_record = (news, receipts);
        let report = Report::new(myself.clone(), DeskMessage::Recorded(false));
        let leadership = self.leadership.clone();
        let work = async move {
            let recorded = leadership.record(record).await.map(drop);
            if let Err(error) = &recorded {
                tracing::warn!(%error, "cannot record SMS statuses; retrying");
            }
            report.say(DeskMessage::Recorded(recorded.is_ok()));
        };
        self.recording = Some(Task::start(&self.context.seams, "SMS status recording", Box::pin(work)));
    }

    /// Removes and returns the receipts that can be recorded, each with the message id from the SMSC's response.
    ///
    /// The state attributes a receipt with an unknown id to the part whose response was lost. Such a receipt is held
    /// back while that response may still arrive, because the response is authoritative and may be a rejection.
    fn receipts_to_record(&mut self) -> Vec<(Receipt, Option<Acknowledge>)> {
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
            !job.was_in_doubt && matches!(job.phase, Phase::Asking | Phase::Submitting { .. } | Phase::Settling)
        })
    }

    /// Handles the result of a log write: processes the recorded items, or queues them for a retry.
    fn recorded(&mut self, recorded: bool) {
        self.recording = None;
        let (mut news, mut receipts) = std::mem::take(&mut self.in_record);
        if !recorded {
            self.record_failures = self.record_failures.saturating_add(1);
            self.record_from = self.now() + self.backoff.pause(self.record_failures, &*self.context.seams.random);
            news.append(&mut self.news);
            receipts.append(&mut self.receipts);
            (self.news, self.receipts) = (news, receipts);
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
            self.look(to);
        }
    }

    /// Handles a receipt or an inbound SMS.
    fn on_inbound(&mut self, Inbound { what, acknowledge }: Inbound, myself: &ActorRef<DeskMessage>) {
        match what {
            Came::Receipt(receipt) => self.receipts.push((receipt, Some(acknowledge))),
            Came::Words { .. } if self.inbound_tasks.len() >= INBOUND_MAX => acknowledge.later(),
            Came::Words { from, words } => {
                self.last_inbound_id += 1;
                let number = self.last_inbound_id;
                let report = Report::new(myself.clone(), DeskMessage::WordsDone(number));
                // This node authenticated itself when it connected. The SMSC has presented no credential.
                let by_smpp = CallerRequest::without_id(Caller::new(Who::SmsCentre, Proof::Nothing));
                let processor = self.words.clone();
                let work = async move {
                    if processor.hear(by_smpp, from, &words).await.is_ok() {
                        acknowledge.done();
                    } else {
                        acknowledge.later();
                    }
                    report.say(DeskMessage::WordsDone(number));
                };
                let task = Task::start(&self.context.seams, "inbound SMS", Box::pin(work));
                self.inbound_tasks.insert(number, task);
            }
        }
    }
}

#[cfg(test)]
mod tests;
