//! SMS dispatcher with delivery receipts: submits texts to a centre, and records their delivery status.
//!
//! ```text
//!  rows ─▶ one job for each number ─▶ Asks recorded ─▶ submit ─▶ taken, busy, refused ─▶ recorded ─▶ next
//!                                                        └─ no answer: doubtful ─▶ receipt │ taken back │ unknown
//!                                                                      └─ or asked again, by the same name ─▶ taken
//!  centre ─▶ receipts ─▶ recorded ─▶ acknowledged        words ─▶ sms ─▶ acknowledged
//! ```
//!
//! What is in doubt is a row of the state, not of this actor: the next leader finds it and goes on by the same rules
//! (`docs/decisions/0403-sms.md`, `docs/decisions/0411-isag-sms.md`). Only who leads holds the line: it is opened with
//! this actor and ends with it.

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

/// Things recorded at once at most.
const RECORD_MAX: usize = 512;

/// Numbers with a text in hand at most, those in doubt included; without room nothing new is begun.
const JOBS_MAX: usize = 8_192;

/// Messages of subscribers worked on at once; more are to come again.
const WORDS_MAX: usize = 128;

/// The desk.
pub(crate) struct SmsDispatcher;

/// Message to the SMS dispatcher.
pub(crate) enum DeskMessage {
    /// There may be new rows.
    Wakeup,
    /// A moment that was waited for has come.
    Alarm,
    /// The line was opened or is down.
    Line(Option<Duration>),
    /// Result of writing to the log.
    Recorded(bool),
    /// The centre's response to a submission.
    Submitted(Msisdn, EffectId, u8, Result<Submitted, Lost>),
    /// The centre's response to cancelling a message.
    Cancelled(Msisdn, EffectId, u8, Result<Cancelled, Lost>),
    /// Results of status queries for messages without a receipt.
    Queried(Vec<Receipt>),
    /// Something has come by itself.
    Came(Inbound),
    /// Words of a subscriber are dealt with.
    WordsDone(u64),
}

/// State of the SMS dispatcher.
pub(crate) struct Desk {
    context: Context,
    leadership: LeadershipTerm,
    centre: Arc<dyn MessageCentre>,
    words: Arc<Words>,
    bell: Wakeup,
    alarm: Alarm,
    lines: KeyedQueues<Msisdn>,
    /// Numbers that may have something to send.
    ready: BTreeSet<Msisdn>,
    /// The number whose turn was last.
    turn: Msisdn,
    jobs: BTreeMap<Msisdn, Job>,
    news: Vec<TextNews>,
    receipts: Vec<(Receipt, Option<Acknowledge>)>,
    /// News and receipts being written to the log.
    in_record: (Vec<TextNews>, Vec<(Receipt, Option<Acknowledge>)>),
    recording: Option<Task>,
    /// Nothing is recorded before this: it has just failed.
    record_from: Duration,
    record_failures: u32,
    /// When the line was bound; `None` while it is down.
    open_since: Option<Duration>,
    backoff: Backoff,
    busy: u32,
    paused_until: Duration,
    words_in_hand: BTreeMap<u64, Task>,
    words_last: u64,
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
        let bell = Wakeup::subscribe(&context.seams, context.replica.effects(), myself.clone(), || DeskMessage::Wakeup);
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
            bell,
            alarm: Alarm::default(),
            lines: KeyedQueues::new(),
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
            words_in_hand: BTreeMap::new(),
            words_last: 0,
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
        desk: &mut Desk,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DeskMessage::Wakeup => desk.bell.answered(),
            DeskMessage::Alarm => desk.alarm.rang(),
            DeskMessage::Line(since) => desk.open_since = since,
            DeskMessage::Recorded(recorded) => desk.recorded(recorded),
            DeskMessage::Submitted(to, text, part, result) => desk.submitted(to, (text, part), result),
            DeskMessage::Cancelled(to, text, part, result) => desk.cancelled(to, (text, part), result),
            DeskMessage::Queried(found) => {
                desk.querying = None;
                desk.receipts.extend(found.into_iter().map(|receipt| (receipt, None)));
            }
            DeskMessage::Came(inbound) => desk.came(inbound, &myself),
            DeskMessage::WordsDone(number) => drop(desk.words_in_hand.remove(&number)),
        }
        desk.pump(&myself);
        Ok(())
    }
}

/// Listens to the line: what comes by itself, and whether it is open.
fn listen(context: &Context, centre: &Arc<dyn MessageCentre>, myself: &ActorRef<DeskMessage>) -> [Task; 2] {
    let (inbound, to) = (centre.clone(), myself.clone());
    let inbound = async move { while to.send_message(DeskMessage::Came(inbound.next().await)).is_ok() {} };
    let (mut open, to) = (centre.open_since(), myself.clone());
    let line = async move {
        loop {
            let since = *open.borrow_and_update();
            if to.send_message(DeskMessage::Line(since)).is_err() || open.changed().await.is_err() {
                return;
            }
        }
    };
    let start = |name, work| Task::start(&context.seams, name, work);
    [start("smpp inbound", Box::pin(inbound)), start("smpp line watch", Box::pin(line))]
}

impl Desk {
    fn now(&self) -> Duration {
        self.context.seams.clock.monotonic()
    }

    /// Does whatever can be done now.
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

    /// Records what there is, one batch at a time.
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
        let said = receipts.iter().map(|(receipt, _)| receipt.clone()).collect();
        let verb = Verb::RecordTexts(command::RecordTexts { news: news.clone(), receipts: said });
        self.in_record = (news, receipts);
        let report = Report::new(myself.clone(), DeskMessage::Recorded(false));
        let leadership = self.leadership.clone();
        let work = async move {
            let recorded = leadership.record(verb).await.map(drop);
            if let Err(error) = &recorded {
                tracing::warn!(%error, "what became of texts is not recorded yet");
            }
            report.say(DeskMessage::Recorded(recorded.is_ok()));
        };
        self.recording = Some(Task::start(&self.context.seams, "texts recorded", Box::pin(work)));
    }

    /// Takes out the receipts that can be recorded, each with the id that the centre has answered with.
    ///
    /// The state takes a receipt of an unknown message for the part whose answer was lost. While that answer may still come the
    /// receipt stays here: the answer is stronger than a guess, and may be that the centre has not accepted the message.
    fn receipts_to_record(&mut self) -> Vec<(Receipt, Option<Acknowledge>)> {
        let (mut to_record, mut later) = (Vec::new(), Vec::new());
        let mut waiting = std::mem::take(&mut self.receipts).into_iter();
        while to_record.len() < RECORD_MAX
            && let Some((mut receipt, acknowledge)) = waiting.next()
        {
            let known = self.context.replica.read(|state| state.message_of_receipt(&receipt).map(str::to_owned));
            if known.is_none() && self.is_answer_due(receipt.to) {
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

    /// True while the centre's first answer about the message in hand for a number is not recorded. Once an answer was lost, a
    /// receipt may be all that is ever heard of the message.
    fn is_answer_due(&self, to: Msisdn) -> bool {
        self.jobs.get(&to).is_some_and(|job| {
            !job.was_in_doubt && matches!(job.phase, Phase::Asking | Phase::Submitting { .. } | Phase::Settling)
        })
    }

    /// What was to be recorded is, and may be acted upon; or it is not, and is recorded again.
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

    /// Something came by itself.
    fn came(&mut self, Inbound { what, acknowledge }: Inbound, myself: &ActorRef<DeskMessage>) {
        match what {
            Came::Receipt(receipt) => self.receipts.push((receipt, Some(acknowledge))),
            Came::Words { .. } if self.words_in_hand.len() >= WORDS_MAX => acknowledge.later(),
            Came::Words { from, words } => {
                self.words_last += 1;
                let number = self.words_last;
                let report = Report::new(myself.clone(), DeskMessage::WordsDone(number));
                // This node has opened the line, with its own password: the centre has proved nothing.
                let by_smpp = CallerRequest::without_id(Caller::new(Who::SmsCentre, Proof::Nothing));
                let heard = self.words.clone();
                let work = async move {
                    if heard.hear(by_smpp, from, &words).await.is_ok() {
                        acknowledge.done();
                    } else {
                        acknowledge.later();
                    }
                    report.say(DeskMessage::WordsDone(number));
                };
                let task = Task::start(&self.context.seams, "words heard", Box::pin(work));
                self.words_in_hand.insert(number, task);
            }
        }
    }
}

#[cfg(test)]
mod tests;
