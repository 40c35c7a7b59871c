//! Per-recipient SMS jobs. A job sends the parts of one SMS in order, and logs each part as sent before it is
//! submitted.

use std::ops::Bound;
use std::time::Duration;

use mpss_domain::sms::{PartStatus, PartUpdate, SmsStatus, SmsUpdate, reference_of};
use mpss_domain::{Effect, EffectId, EffectRow, Msisdn, ProvinceId, State};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::sms_link::segmentation::{Alphabet, Segments, segment};
use mpss_gateways::smsc_client::{ShortMessage, Submission, SubmissionFormat, SubmitResult, WholeSms, message_name};
use ractor::ActorRef;

use super::{DispatcherMessage, DispatcherState, JOBS_MAX};
use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::actors::tasks::{CompletionGuard, Task};

/// Maximum number of recipients examined in one pass.
const SCAN_MAX: usize = 4_096;

/// Phase of a job.
#[derive(Debug)]
pub(super) enum Phase {
    /// Waiting until the SMSC is connected and not busy.
    Waiting,
    /// The part is being logged as sent.
    Marking,
    /// Submitted to the SMSC and awaiting its response.
    Submitting {
        #[expect(dead_code, reason = "the task ends with its job")]
        task: Task,
        /// `true` for a resubmission after an attempt with an unknown outcome.
        is_retry: bool,
    },
    /// The SMSC did not respond.
    InDoubt(Doubt),
    /// The message is being cancelled.
    Cancelling(#[expect(dead_code, reason = "the task ends with its job")] Task, Doubt),
    /// The SMSC's response is being recorded.
    Recording,
}

/// State of a submission whose response was lost.
#[derive(Debug, Clone, Copy)]
pub(super) struct Doubt {
    /// Start of the wait for its delivery receipt.
    pub(super) since: Duration,
    /// The SMSC has reported that it has no such message.
    pub(super) is_unknown_to_smsc: bool,
    /// The SMSC does not support cancellation.
    pub(super) unsupported: bool,
}

impl Doubt {
    pub(super) const fn new(since: Duration) -> Self {
        Self { since, is_unknown_to_smsc: false, unsupported: false }
    }
}

/// An SMS being sent.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) sms: EffectId,
    pub(super) part: u8,
    pub(super) parts: MessageParts,
    pub(super) phase: Phase,
    /// `true` if the response for any of its parts was lost at least once.
    pub(super) was_in_doubt: bool,
}

impl Job {
    pub(super) fn doubt(&mut self, doubt: Doubt) {
        self.phase = Phase::InDoubt(doubt);
        self.was_in_doubt = true;
    }
}

/// An SMS in the form that the SMSC accepts.
#[derive(Debug)]
pub(super) enum MessageParts {
    /// Split into short messages.
    Split(Segments),
    /// Unsplit.
    Whole(WholeSms),
}

impl MessageParts {
    fn of(row: &EffectRow, format: SubmissionFormat, alphabet: Alphabet, province: ProvinceId) -> Option<Self> {
        let Effect::Sms { to, language, content } = &row.effect else { return None };
        let text = content.render(*language);
        Some(match format {
            SubmissionFormat::Segments => Self::Split(segment(&text, alphabet, row.id.0.to_le_bytes()[0])),
            SubmissionFormat::WholeSms { .. } => {
                Self::Whole(WholeSms { to: *to, text, name: message_name(province, row.at, row.id) })
            }
        })
    }

    /// Returns the number of submissions that the SMS needs.
    fn count(&self) -> u8 {
        match self {
            Self::Split(segments) => u8::try_from(segments.messages.len()).expect("bounded"),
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
    Marked(u8),
}

fn job_status(state: &State, id: EffectId) -> JobStatus {
    if state.effect(id).is_none() {
        return JobStatus::Finished;
    }
    let Some(record) = state.sms_record(id) else { return JobStatus::Next(0) };
    if record.status != SmsStatus::Sending {
        return JobStatus::Finished;
    }
    let at = |is: fn(&PartStatus) -> bool| {
        let index = record.parts.iter().position(|part| is(&part.status));
        index.map(|index| u8::try_from(index).expect("bounded"))
    };
    at(|part| matches!(part, PartStatus::Submitted(_)))
        .map(JobStatus::Marked)
        .or_else(|| at(|part| *part == PartStatus::Waiting).map(JobStatus::Next))
        .unwrap_or(JobStatus::Finished)
}

impl DispatcherState {
    /// Returns the sender number of a part.
    pub(super) fn source_of(&self, sms: EffectId, part: u8) -> String {
        let smpp = &self.context.settings.smpp;
        let digits = usize::from(smpp.source_extension_digits);
        if digits == 0 {
            return smpp.source.clone();
        }
        let extension = (sms.0 + u64::from(part)) % 10_u64.pow(u32::from(smpp.source_extension_digits));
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
            self.jobs.values().filter(|job| !matches!(job.phase, Phase::InDoubt(_) | Phase::Cancelling(..))).count();
        let mut capacity =
            window.saturating_mul(2).saturating_sub(active).min(JOBS_MAX.saturating_sub(self.jobs.len()));
        for _ in 0..SCAN_MAX {
            if capacity == 0 {
                break;
            }
            // Round robin, so that low numbers cannot starve the others.
            let after = self.ready.range((Bound::Excluded(self.cursor), Bound::Unbounded)).next();
            let Some(to) = after.or_else(|| self.ready.first()).copied() else { break };
            self.ready.remove(&to);
            self.cursor = to;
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
            let Some(id) = self.queues.take_batch(to, 1).pop() else {
                if self.queues.behind(to).is_none() {
                    self.queues.remove_if_empty(to);
                    return false;
                }
                continue;
            };
            let found = self.context.replica.read(|state| state.effect(id).cloned());
            let parts = found.and_then(|row| MessageParts::of(&row, self.format, self.alphabet, self.context.province));
            let Some(parts) = parts else {
                self.queues.done(to, [id]);
                continue;
            };
            self.jobs.insert(to, Job { sms: id, part: 0, parts, phase: Phase::Waiting, was_in_doubt: false });
            return true;
        }
    }

    /// Resumes held jobs, and submits the parts that have been logged as sent.
    pub(super) fn resume(&mut self, myself: &ActorRef<DispatcherMessage>) {
        let held = self.jobs.iter().filter(|(_, job)| matches!(job.phase, Phase::Waiting)).map(|(to, _)| *to);
        for to in held.collect::<Vec<_>>() {
            self.mark_next_part(to);
        }
        let marking = self.jobs.iter().filter(|(_, job)| matches!(job.phase, Phase::Marking)).map(|(to, _)| *to);
        for to in marking.collect::<Vec<_>>() {
            self.submit_if_marked(to, myself);
        }
    }

    /// Queues the log record that marks a job's next part as sent, unless that part is already in doubt.
    fn mark_next_part(&mut self, to: Msisdn) {
        let now = self.now();
        let Some(job) = self.jobs.get_mut(&to) else { return };
        match self.context.replica.read(|state| job_status(state, job.sms)) {
            JobStatus::Finished => self.finish(to),
            // A previous leader logged it as sent. Whether it was submitted is unknown.
            JobStatus::Marked(part) => {
                job.part = part;
                job.doubt(Doubt::new(now));
            }
            JobStatus::Next(part) => {
                job.part = part;
                job.phase = Phase::Marking;
                let parts = job.parts.count();
                self.updates.push(SmsUpdate { sms: job.sms, part, update: PartUpdate::Submitting { parts } });
            }
        }
    }

    /// Synchronizes a job with the state after a log write.
    pub(super) fn sync_job(&mut self, to: Msisdn) {
        let Some(job) = self.jobs.get_mut(&to) else { return };
        // Wait until the job's queued updates are recorded.
        if self.updates.iter().any(|update| update.sms == job.sms) {
            return;
        }
        let status = self.context.replica.read(|state| job_status(state, job.sms));
        match (&job.phase, status) {
            (Phase::Waiting, _) => {}
            (_, JobStatus::Finished) => self.finish(to),
            // Unchanged until a receipt arrives, which may precede or replace the response.
            (
                Phase::Marking | Phase::Submitting { .. } | Phase::InDoubt(_) | Phase::Cancelling(..),
                JobStatus::Marked(part),
            ) if part == job.part => {}
            _ => job.phase = Phase::Waiting,
        }
    }

    /// Submits a part once its log record is written.
    fn submit_if_marked(&mut self, to: Msisdn, myself: &ActorRef<DispatcherMessage>) {
        let Some(job) = self.jobs.get(&to) else { return };
        if !self.is_being_recorded(job.sms) {
            self.submit(to, false, myself);
        }
    }

    /// Submits a part that is logged as sent. `is_retry` is `true` if an earlier response was lost.
    pub(super) fn submit(&mut self, to: Msisdn, is_retry: bool, myself: &ActorRef<DispatcherMessage>) {
        let Some(job) = self.jobs.get(&to) else { return };
        let (sms, part) = (job.sms, job.part);
        let (marked, attempts) = self
            .context
            .replica
            .read(|state| (state.submitted_part(to), state.sms_record(sms).map_or(0, |record| record.attempts)));
        if marked != Some((sms, part)) || !self.leadership.is_current() {
            return;
        }
        let submission = match &job.parts {
            MessageParts::Whole(whole) => Submission::WholeSms(whole.clone()),
            MessageParts::Split(segments) => Submission::Message(ShortMessage {
                source: self.source_of(sms, part),
                to,
                coding: segments.coding,
                bytes: segments.messages.get(usize::from(part)).cloned().unwrap_or_default(),
                is_part: segments.is_concatenated(),
                reference: reference_of(sms, part, attempts),
            }),
        };
        let report = CompletionGuard::new(
            myself.clone(),
            DispatcherMessage::Submitted(to, sms, part, Err(ExchangeError::Unknown)),
        );
        let smsc = self.smsc.clone();
        let work = async move {
            let result = smsc.submit(submission).await;
            report.send(DispatcherMessage::Submitted(to, sms, part, result));
        };
        let task = Task::start(&self.context.env, "SMS submission", Box::pin(work));
        if let Some(job) = self.jobs.get_mut(&to) {
            job.phase = Phase::Submitting { task, is_retry };
        }
    }

    /// Returns `true` if an update of this SMS is queued or being written to the log, so that its status may change.
    fn is_being_recorded(&self, sms: EffectId) -> bool {
        self.updates.iter().chain(&self.in_record.0).any(|update| update.sms == sms)
    }

    /// Handles the result of a submission.
    pub(super) fn submitted(
        &mut self,
        to: Msisdn,
        (sms, part): (EffectId, u8),
        result: Result<SubmitResult, ExchangeError>,
    ) {
        let now = self.now();
        let label = match &result {
            Ok(SubmitResult::Accepted(_)) => "accepted",
            Ok(SubmitResult::Busy) => "busy",
            Ok(SubmitResult::Refused(_)) => "refused",
            Err(ExchangeError::NotSent) => "not_sent",
            Err(ExchangeError::Unknown) => "no_response",
        };
        metrics::counter!("mpss_sms_total", "result" => label).increment(1);
        let Some(job) = self.jobs.get_mut(&to).filter(|job| (job.sms, job.part) == (sms, part)) else { return };
        let Phase::Submitting { is_retry, .. } = job.phase else { return };
        // A rejected resubmission says nothing about the earlier attempt.
        let is_open = is_retry && !matches!(result, Ok(SubmitResult::Accepted(_)));
        if is_open || matches!(result, Err(ExchangeError::Unknown)) {
            tracing::info!(?to, is_retry, result = label, "the status of an SMS is unknown");
            job.doubt(Doubt::new(now));
            self.sync_job(to);
            return;
        }
        job.phase = Phase::Recording;
        let update = match result {
            Ok(SubmitResult::Accepted(message)) => {
                self.busy = 0;
                PartUpdate::Accepted { message }
            }
            Ok(SubmitResult::Refused(reason)) => PartUpdate::Refused { reason },
            Ok(SubmitResult::Busy) | Err(_) => {
                // Concurrent failures count as one for the backoff.
                if now >= self.paused_until {
                    self.busy = self.busy.saturating_add(1);
                    self.paused_until = now + self.backoff.delay(self.busy, &*self.context.env.random);
                }
                PartUpdate::NotAccepted
            }
        };
        self.updates.push(SmsUpdate { sms, part, update });
    }

    /// Completes a job, so that the recipient's next SMS can be sent.
    pub(super) fn finish(&mut self, to: Msisdn) {
        if let Some(job) = self.jobs.remove(&to) {
            self.queues.done(to, [job.sms]);
            self.ready.insert(to);
        }
    }
}
