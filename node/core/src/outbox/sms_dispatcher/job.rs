//! Per-recipient SMS jobs. A job sends the parts of one SMS in order, and logs each part as sent before it is
//! submitted.

use std::ops::Bound;
use std::time::Duration;

use mpss_domain::sms::{PartNews, PartStatus, SmsStatus, TextNews, reference_of};
use mpss_domain::{Effect, EffectId, EffectRow, Msisdn, ProvinceId, State};
use mpss_gateways::message_centre::{Handed, Manner, ShortMessage, Submitted, WholeText, name_of};
use mpss_gateways::rail::Lost;
use mpss_gateways::smpp::cut::{Alphabet, Cut, cut};
use ractor::ActorRef;

use super::{Desk, DeskMessage, JOBS_MAX};
use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::actors::tasks::{Report, Task};

/// Maximum number of recipients examined in one pass.
const SCAN_MAX: usize = 4_096;

/// Phase of a job.
#[derive(Debug)]
pub(super) enum Phase {
    /// Waiting until the SMSC is connected and not busy.
    Held,
    /// The part is being logged as sent.
    Asking,
    /// Submitted to the SMSC and awaiting its response.
    Submitting {
        #[expect(dead_code, reason = "the task ends with its job")]
        task: Task,
        /// `true` for a resubmission after an attempt with an unknown outcome.
        again: bool,
    },
    /// The SMSC did not respond.
    Doubtful(Doubt),
    /// The message is being cancelled.
    Cancelling(#[expect(dead_code, reason = "the task ends with its job")] Task, Doubt),
    /// The SMSC's response is being recorded.
    Settling,
}

/// State of a submission whose response was lost.
#[derive(Debug, Clone, Copy)]
pub(super) struct Doubt {
    /// Start of the wait for its delivery receipt.
    pub(super) since: Duration,
    /// The SMSC has reported that it has no such message.
    pub(super) is_nowhere: bool,
    /// The SMSC does not support cancellation.
    pub(super) unsupported: bool,
}

impl Doubt {
    pub(super) const fn new(since: Duration) -> Self {
        Self { since, is_nowhere: false, unsupported: false }
    }
}

/// An SMS being sent.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) text: EffectId,
    pub(super) part: u8,
    pub(super) pieces: Pieces,
    pub(super) phase: Phase,
    /// `true` if the response for any of its parts was lost at least once.
    pub(super) was_in_doubt: bool,
}

impl Job {
    pub(super) fn doubt(&mut self, doubt: Doubt) {
        self.phase = Phase::Doubtful(doubt);
        self.was_in_doubt = true;
    }
}

/// An SMS in the form that the SMSC accepts.
#[derive(Debug)]
pub(super) enum Pieces {
    /// Split into short messages.
    Cut(Cut),
    /// Unsplit.
    Whole(WholeText),
}

impl Pieces {
    fn of(row: &EffectRow, manner: Manner, alphabet: Alphabet, province: ProvinceId) -> Option<Self> {
        let Effect::Sms { to, language, text } = &row.effect else { return None };
        let words = text.render(*language);
        Some(match manner {
            Manner::Messages => Self::Cut(cut(&words, alphabet, row.id.0.to_le_bytes()[0])),
            Manner::Texts { .. } => Self::Whole(WholeText { to: *to, words, name: name_of(province, row.at, row.id) }),
        })
    }

    /// Returns the number of submissions that the SMS needs.
    fn count(&self) -> u8 {
        match self {
            Self::Cut(cut) => u8::try_from(cut.messages.len()).expect("bounded"),
            Self::Whole(_) => 1,
        }
    }
}

/// Status of a job in the replicated state.
enum JobStatus {
    /// No part remains to be sent.
    Finished,
    /// This part is the next to send.
    Next(u8),
    /// This part is logged as sent.
    Asked(u8),
}

fn job_status(state: &State, id: EffectId) -> JobStatus {
    if state.effect(id).is_none() {
        return JobStatus::Finished;
    }
    let Some(text) = state.text(id) else { return JobStatus::Next(0) };
    if text.fate != SmsStatus::Sending {
        return JobStatus::Finished;
    }
    let at = |is: fn(&PartStatus) -> bool| {
        let index = text.parts.iter().position(|part| is(&part.status));
        index.map(|index| u8::try_from(index).expect("bounded"))
    };
    at(|part| matches!(part, PartStatus::Asked(_)))
        .map(JobStatus::Asked)
        .or_else(|| at(|part| *part == PartStatus::Waiting).map(JobStatus::Next))
        .unwrap_or(JobStatus::Finished)
}

impl Desk {
    /// Returns the sender number of a part.
    pub(super) fn source_of(&self, text: EffectId, part: u8) -> String {
        let smpp = &self.context.settings.smpp;
        let digits = usize::from(smpp.source_extension_digits);
        if digits == 0 {
            return smpp.source.clone();
        }
        let extension = (text.0 + u64::from(part)) % 10_u64.pow(u32::from(smpp.source_extension_digits));
        format!("{}{extension:0digits$}", smpp.source)
    }

    /// Starts jobs for recipients with pending messages, as far as the SMPP window allows.
    pub(super) fn begin(&mut self) {
        while self.context.replica.read(|state| {
            let rows = state.effects_from(self.queues.cursor()).take(ROWS_PER_READ_MAX);
            let rows = rows.map(|row| match row.effect {
                Effect::Sms { to, .. } => (row.id, Some(to)),
                _ => (row.id, None),
            });
            let ready = &mut self.ready;
            self.queues.read(rows.inspect(|(_, to)| ready.extend(*to)))
        }) {}
        let window = self.context.settings.smpp.window;
        let active =
            self.jobs.values().filter(|job| !matches!(job.phase, Phase::Doubtful(_) | Phase::Cancelling(..))).count();
        let mut capacity =
            window.saturating_mul(2).saturating_sub(active).min(JOBS_MAX.saturating_sub(self.jobs.len()));
        for _ in 0..SCAN_MAX {
            if capacity == 0 {
                break;
            }
            // Round robin, so that low numbers cannot starve the others.
            let after = self.ready.range((Bound::Excluded(self.turn), Bound::Unbounded)).next();
            let Some(to) = after.or_else(|| self.ready.first()).copied() else { break };
            self.ready.remove(&to);
            self.turn = to;
            // A recipient with an active job becomes ready again when that job finishes.
            if !self.jobs.contains_key(&to) && self.create_job(to) {
                capacity -= 1;
                self.mark_next_part(to);
            }
        }
    }

    /// Creates a job for a recipient's oldest SMS. Returns `false` if there is none.
    fn create_job(&mut self, to: Msisdn) -> bool {
        loop {
            if let Some(from) = self.queues.behind(to) {
                let queues = &mut self.queues;
                self.context.replica.read(|state| {
                    queues.catch_up(
                        to,
                        state.effects_from(from).map(|row| match row.effect {
                            Effect::Sms { to, .. } => (row.id, Some(to)),
                            _ => (row.id, None),
                        }),
                    );
                });
            }
            let Some(id) = self.queues.hand_out(to, 1).pop() else {
                if self.queues.behind(to).is_none() {
                    self.queues.forget(to);
                    return false;
                }
                continue;
            };
            let found = self.context.replica.read(|state| state.effect(id).cloned());
            let pieces = found.and_then(|row| Pieces::of(&row, self.manner, self.alphabet, self.context.province));
            let Some(pieces) = pieces else {
                self.queues.done(to, [id]);
                continue;
            };
            self.jobs.insert(to, Job { text: id, part: 0, pieces, phase: Phase::Held, was_in_doubt: false });
            return true;
        }
    }

    /// Resumes held jobs, and submits the parts that have been logged as sent.
    pub(super) fn resume(&mut self, myself: &ActorRef<DeskMessage>) {
        let held = self.jobs.iter().filter(|(_, job)| matches!(job.phase, Phase::Held)).map(|(to, _)| *to);
        for to in held.collect::<Vec<_>>() {
            self.mark_next_part(to);
        }
        let asked = self.jobs.iter().filter(|(_, job)| matches!(job.phase, Phase::Asking)).map(|(to, _)| *to);
        for to in asked.collect::<Vec<_>>() {
            self.submit_if_marked(to, myself);
        }
    }

    /// Queues the log record that marks a job's next part as sent, unless that part is already in doubt.
    fn mark_next_part(&mut self, to: Msisdn) {
        let now = self.now();
        let Some(job) = self.jobs.get_mut(&to) else { return };
        match self.context.replica.read(|state| job_status(state, job.text)) {
            JobStatus::Finished => self.finish(to),
            // A previous leader logged it as sent. Whether it was submitted is unknown.
            JobStatus::Asked(part) => {
                job.part = part;
                job.doubt(Doubt::new(now));
            }
            JobStatus::Next(part) => {
                job.part = part;
                job.phase = Phase::Asking;
                let parts = job.pieces.count();
                self.news.push(TextNews { text: job.text, part, news: PartNews::Asks { parts } });
            }
        }
    }

    /// Synchronizes a job with the state after a log write.
    pub(super) fn look(&mut self, to: Msisdn) {
        let Some(job) = self.jobs.get_mut(&to) else { return };
        // Wait until the job's queued updates are recorded.
        if self.news.iter().any(|news| news.text == job.text) {
            return;
        }
        let status = self.context.replica.read(|state| job_status(state, job.text));
        match (&job.phase, status) {
            (Phase::Held, _) => {}
            (_, JobStatus::Finished) => self.finish(to),
            // Unchanged until a receipt arrives, which may precede or replace the response.
            (
                Phase::Asking | Phase::Submitting { .. } | Phase::Doubtful(_) | Phase::Cancelling(..),
                JobStatus::Asked(part),
            ) if part == job.part => {}
            _ => job.phase = Phase::Held,
        }
    }

    /// Submits a part once its log record is written.
    fn submit_if_marked(&mut self, to: Msisdn, myself: &ActorRef<DeskMessage>) {
        let Some(job) = self.jobs.get(&to) else { return };
        if !self.is_being_recorded(job.text) {
            self.submit(to, false, myself);
        }
    }

    /// Submits a part that is logged as sent. `again` is `true` if an earlier response was lost.
    pub(super) fn submit(&mut self, to: Msisdn, again: bool, myself: &ActorRef<DeskMessage>) {
        let Some(job) = self.jobs.get(&to) else { return };
        let (text, part) = (job.text, job.part);
        let (asked, tries) =
            self.context.replica.read(|state| (state.asked_part(to), state.text(text).map_or(0, |text| text.tries)));
        if asked != Some((text, part)) || !self.leadership.holds() {
            return;
        }
        let handed = match &job.pieces {
            Pieces::Whole(whole) => Handed::Text(whole.clone()),
            Pieces::Cut(cut) => Handed::Message(ShortMessage {
                source: self.source_of(text, part),
                to,
                coding: cut.coding,
                bytes: cut.messages.get(usize::from(part)).cloned().unwrap_or_default(),
                is_part: cut.is_in_parts(),
                reference: reference_of(text, part, tries),
            }),
        };
        let report = Report::new(myself.clone(), DeskMessage::Submitted(to, text, part, Err(Lost::Unknown)));
        let centre = self.centre.clone();
        let work = async move {
            let result = centre.submit(handed).await;
            report.say(DeskMessage::Submitted(to, text, part, result));
        };
        let task = Task::start(&self.context.seams, "SMS submission", Box::pin(work));
        if let Some(job) = self.jobs.get_mut(&to) {
            job.phase = Phase::Submitting { task, again };
        }
    }

    /// Returns `true` if an update of this SMS is being written to the log, so that its status is not yet known.
    fn is_being_recorded(&self, text: EffectId) -> bool {
        self.recording.is_some() && self.in_record.0.iter().any(|news| news.text == text)
    }

    /// Handles the result of a submission.
    pub(super) fn submitted(&mut self, to: Msisdn, (text, part): (EffectId, u8), result: Result<Submitted, Lost>) {
        let now = self.now();
        let label = match &result {
            Ok(Submitted::Taken(_)) => "accepted",
            Ok(Submitted::Busy) => "busy",
            Ok(Submitted::Refused(_)) => "refused",
            Err(Lost::NotSent) => "not_sent",
            Err(Lost::Unknown) => "no_answer",
        };
        metrics::counter!("mpss_sms_total", "result" => label).increment(1);
        let Some(job) = self.jobs.get_mut(&to).filter(|job| (job.text, job.part) == (text, part)) else { return };
        let Phase::Submitting { again, .. } = job.phase else { return };
        // A rejected resubmission says nothing about the earlier attempt.
        let is_open = again && !matches!(result, Ok(Submitted::Taken(_)));
        if is_open || matches!(result, Err(Lost::Unknown)) {
            tracing::info!(?to, again, result = label, "the status of an SMS is unknown");
            job.doubt(Doubt::new(now));
            self.look(to);
            return;
        }
        job.phase = Phase::Settling;
        let news = match result {
            Ok(Submitted::Taken(message)) => {
                self.busy = 0;
                PartNews::Taken { message }
            }
            Ok(Submitted::Refused(why)) => PartNews::Refused { why },
            Ok(Submitted::Busy) | Err(_) => {
                // Concurrent failures count as one for the backoff.
                if now >= self.paused_until {
                    self.busy = self.busy.saturating_add(1);
                    self.paused_until = now + self.backoff.pause(self.busy, &*self.context.seams.random);
                }
                PartNews::NotTaken
            }
        };
        self.news.push(TextNews { text, part, news });
    }

    /// Completes a job, so that the recipient's next SMS can be sent.
    pub(super) fn finish(&mut self, to: Msisdn) {
        if let Some(job) = self.jobs.remove(&to) {
            self.queues.done(to, [job.text]);
            self.ready.insert(to);
        }
    }
}
