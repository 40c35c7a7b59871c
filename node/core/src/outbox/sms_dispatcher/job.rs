//! Per-recipient SMS jobs. A job sends the parts of one SMS in order, and logs each part as sent before it is
//! submitted.

use std::time::Duration;

use mpss_domain::sms::{PartStatus, PartUpdate, SmsStatus, SmsUpdate, reference_of};
use mpss_domain::{Effect, EffectId, EffectRow, Msisdn, State};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::sms_link::segmentation::{Alphabet, Segments, segment};
use mpss_gateways::smsc_client::{ShortMessage, Submission, SubmissionFormat, SubmitResult, WholeSms, message_name};

use super::submitter::Response;
use super::{DOUBTS_MAX, DispatcherState, PendingReceipt};
use crate::actors::tasks::Task;
use crate::context::Context;

/// Maximum number of turns in one read of the state. A read blocks `apply`.
const TURNS_PER_READ_MAX: usize = 256;

/// Phase of a job.
#[derive(Debug)]
pub(super) enum Phase {
    /// Waiting for the recipient's turn.
    Waiting,
    /// The part is being logged as sent.
    Marking,
    /// The part is logged as sent, and waits for room in the window.
    Marked,
    /// Submitted to the SMSC and awaiting its response.
    Submitting {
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
    /// Receipts with an unknown id, which are examined again when the phase changes.
    pub(super) receipts: Vec<PendingReceipt>,
}

impl Job {
    /// Returns `true` while the SMSC's first response is not recorded. After a lost response, a receipt may be the only
    /// information that ever arrives.
    pub(super) const fn is_response_pending(&self) -> bool {
        !self.was_in_doubt
            && matches!(self.phase, Phase::Marking | Phase::Marked | Phase::Submitting { .. } | Phase::Recording)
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
    fn of(row: &EffectRow, format: SubmissionFormat, alphabet: Alphabet, context: &Context) -> Option<Self> {
        let Effect::Sms { to, language, content } = &row.effect else { return None };
        let text = content.render_signed(*language, &context.settings.outbox.sms_signature);
        Some(match format {
            SubmissionFormat::Segments => Self::Split(segment(&text, alphabet, row.id.0.to_le_bytes()[0])),
            SubmissionFormat::WholeSms { .. } => {
                Self::Whole(WholeSms { to: *to, text, name: message_name(context.province, row.at, row.id) })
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

    /// Changes the phase of a job.
    pub(super) fn set_phase(&mut self, to: Msisdn, phase: Phase) {
        let Some(job) = self.jobs.get_mut(&to) else { return };
        if let Phase::InDoubt(doubt) = &job.phase {
            self.doubts.remove(&(doubt.since, to));
        }
        if let Phase::InDoubt(doubt) = &phase {
            self.doubts.insert((doubt.since, to));
            job.was_in_doubt = true;
        }
        job.phase = phase;
        self.receipts.extend(job.receipts.drain(..));
    }

    /// Logs parts as sent until a second `window` is ready behind the one in flight, so that the SMSC never waits for
    /// the log. Marking more would gain nothing, and a crash leaves every marked part in doubt. Returns `true` if it
    /// stopped early.
    pub(super) fn mark_ahead(&mut self, state: &State, window: usize) -> bool {
        for _ in 0..TURNS_PER_READ_MAX {
            let in_hand = self.marking + self.marked.len() + self.submitter.in_flight();
            if in_hand >= 2 * window || self.doubts.len() >= DOUBTS_MAX {
                return false;
            }
            let Some(to) = self.backlog.next_recipient() else { return false };
            // A recipient with an active job is queued again when that job waits or finishes.
            let has_part = match self.jobs.get(&to) {
                Some(job) => matches!(job.phase, Phase::Waiting),
                None => self.create_job(state, to),
            };
            if has_part {
                self.mark_next_part(state, to);
            }
        }
        true
    }

    /// Creates a job for a recipient's next SMS. Returns `false` if there is none, or if it has left the outbox.
    fn create_job(&mut self, state: &State, to: Msisdn) -> bool {
        // A part that a previous leader has marked blocks all other SMS to the number.
        let marked = state.submitted_part(to).map(|(id, _)| id).filter(|id| state.effect(*id).is_some());
        let Some(sms) = marked.or_else(|| self.backlog.oldest(to)) else { return false };
        let row = state.effect(sms);
        let Some(parts) = row.and_then(|row| MessageParts::of(row, self.format, self.alphabet, &self.context)) else {
            self.backlog.remove(to, sms);
            if self.backlog.oldest(to).is_some() {
                self.backlog.queue_first(to);
            }
            return false;
        };
        let job = Job { sms, part: 0, parts, phase: Phase::Waiting, was_in_doubt: false, receipts: Vec::new() };
        self.jobs.insert(to, job);
        true
    }

    /// Queues the log record that marks a job's next part as sent, unless that part is already in doubt.
    fn mark_next_part(&mut self, state: &State, to: Msisdn) {
        let Some(job) = self.jobs.get_mut(&to) else { return };
        match job_status(state, job.sms) {
            JobStatus::Finished => self.finish(to),
            // A previous leader logged it as sent. Whether it was submitted is unknown.
            JobStatus::Marked(part) => {
                job.part = part;
                self.set_phase(to, Phase::InDoubt(Doubt::new(self.now())));
            }
            JobStatus::Next(part) => {
                (job.part, job.phase) = (part, Phase::Marking);
                let update = PartUpdate::Submitting { parts: job.parts.count() };
                self.updates.push_back((to, SmsUpdate { sms: job.sms, part, update }));
                self.marking += 1;
            }
        }
    }

    /// Synchronizes a job with the state, unless it has an update that is not yet recorded.
    pub(super) fn sync_job(&mut self, state: &State, to: Msisdn) {
        if self
            .jobs
            .get(&to)
            .is_some_and(|job| !matches!(job.phase, Phase::Waiting | Phase::Marking | Phase::Recording))
        {
            self.advance(state, to, self.now());
        }
    }

    /// Moves a job without unrecorded updates to the phase that the state implies.
    pub(super) fn advance(&mut self, state: &State, to: Msisdn, now: Duration) {
        let Some(job) = self.jobs.get(&to) else { return };
        match (&job.phase, job_status(state, job.sms)) {
            (_, JobStatus::Finished) => self.finish(to),
            (Phase::Marking, JobStatus::Marked(part)) if part == job.part => {
                self.set_phase(to, Phase::Marked);
                self.marked.push_back((to, now));
            }
            // Unchanged until a receipt arrives, which may precede or replace the response.
            (
                Phase::Marked | Phase::Submitting { .. } | Phase::InDoubt(_) | Phase::Cancelling(..),
                JobStatus::Marked(part),
            ) if part == job.part => {}
            // The SMSC may be unable to take messages for this recipient only, so the others go first.
            (_, JobStatus::Next(0)) if !job.was_in_doubt => {
                self.remove_job(to);
                self.backlog.queue_last(to);
            }
            _ => {
                self.set_phase(to, Phase::Waiting);
                self.backlog.queue_first(to);
            }
        }
    }

    /// Submits marked parts as far as `window` allows. Takes back the marks of those that cannot be submitted soon, so
    /// that a crash does not leave them in doubt.
    pub(super) fn submit_marked(&mut self, state: &State, window: usize) {
        // A successor resolves a mark after the whole wait, so a node that was suspended must not use an old one.
        let (now, age_max) = (self.now(), Duration::from_millis(self.context.settings.smpp.receipt_wait_ms / 2));
        while let Some(&(to, since)) = self.marked.front() {
            let is_fresh = now < since + age_max;
            let has_room = self.submitter.in_flight() < window;
            if is_fresh && !has_room && self.marked.len() <= window {
                return;
            }
            self.marked.pop_front();
            let Some(job) = self.jobs.get(&to).filter(|job| matches!(job.phase, Phase::Marked)) else { continue };
            if is_fresh && has_room {
                self.submit(state, to, false);
            } else {
                self.settle(to, (job.sms, job.part), PartUpdate::NotAccepted);
            }
        }
    }

    /// Submits a part that is logged as sent. `is_retry` is `true` if an earlier response was lost.
    pub(super) fn submit(&mut self, state: &State, to: Msisdn, is_retry: bool) {
        let Some(job) = self.jobs.get(&to) else { return };
        let (sms, part) = (job.sms, job.part);
        if state.submitted_part(to) != Some((sms, part)) {
            self.sync_job(state, to);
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
                reference: reference_of(sms, part, state.sms_record(sms).map_or(0, |record| record.attempts)),
            }),
        };
        self.submitter.submit((to, sms, part), submission);
        self.set_phase(to, Phase::Submitting { is_retry });
    }

    /// Handles the results of submissions.
    pub(super) fn submitted(&mut self, responses: Vec<Response>) {
        const LABELS: [&str; 5] = ["accepted", "busy", "refused", "not_sent", "no_response"];
        let (now, mut counts) = (self.now(), [0_u64; LABELS.len()]);
        for ((to, sms, part), result) in responses {
            let label = match &result {
                Ok(SubmitResult::Accepted(_)) => 0,
                Ok(SubmitResult::Busy) => 1,
                Ok(SubmitResult::Refused(_)) => 2,
                Err(ExchangeError::NotSent) => 3,
                Err(ExchangeError::Unknown) => 4,
            };
            counts[label] += 1;
            self.submitter.complete(&result);
            let Some(job) = self.jobs.get(&to).filter(|job| (job.sms, job.part) == (sms, part)) else { continue };
            let Phase::Submitting { is_retry } = job.phase else { continue };
            let update = match result {
                Ok(SubmitResult::Accepted(message)) => {
                    self.busy = 0;
                    PartUpdate::Accepted { message }
                }
                // A rejected resubmission says nothing about the earlier attempt.
                Ok(SubmitResult::Refused(reason)) if !is_retry => PartUpdate::Refused { reason },
                Ok(SubmitResult::Busy) | Err(ExchangeError::NotSent) if !is_retry => {
                    self.back_off(to, now);
                    PartUpdate::NotAccepted
                }
                _ => {
                    tracing::info!(?to, is_retry, result = LABELS[label], "the status of an SMS is unknown");
                    self.set_doubt(to, Doubt::new(now));
                    continue;
                }
            };
            self.settle(to, (sms, part), update);
        }
        for (label, count) in LABELS.into_iter().zip(counts).filter(|(_, count)| *count > 0) {
            metrics::counter!("mpss_sms_total", "result" => label).increment(count);
        }
    }

    /// Defers the recipient of a rejected SMS, and slows down the link if the SMSC may be throttling it.
    fn back_off(&mut self, to: Msisdn, now: Duration) {
        let random = &*self.context.env.random;
        let rejections = self.backlog.defer(to, |rejections| now + self.backoff.delay(rejections, random));
        // A repeated rejection concerns only its recipient, unless nothing has been accepted since the last pause.
        let is_throttled = rejections == 1 || self.busy > 0;
        // Concurrent failures count as one for the pause.
        if is_throttled && !self.submitter.narrow(self.offered_window()) && now >= self.paused_until {
            self.busy = self.busy.saturating_add(1);
            self.paused_until = now + self.backoff.delay(self.busy, random);
        }
    }

    /// Queues the record of a part's result.
    pub(super) fn settle(&mut self, to: Msisdn, (sms, part): (EffectId, u8), update: PartUpdate) {
        self.set_phase(to, Phase::Recording);
        self.updates.push_back((to, SmsUpdate { sms, part, update }));
    }

    fn remove_job(&mut self, to: Msisdn) -> Option<EffectId> {
        self.set_phase(to, Phase::Waiting);
        self.jobs.remove(&to).map(|job| job.sms)
    }

    /// Completes a job, so that the recipient's next SMS can be sent.
    fn finish(&mut self, to: Msisdn) {
        if let Some(sms) = self.remove_job(to) {
            self.backlog.remove(to, sms);
            self.backlog.queue_last(to);
        }
    }
}
