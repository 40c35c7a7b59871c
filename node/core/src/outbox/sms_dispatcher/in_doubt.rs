//! Handling of submissions without a response. A message is resent only when the SMSC certainly does not have it
//! (`docs/decisions/0403-sms.md`).
//!
//! ```text
//!  no response ─wait─▶ cancel_sm ──cancelled─────────────────▶ the SMSC no longer has it: resend
//!      │                  ├──────not found──wait─────────────▶ a delivered one would have a receipt by now: resend
//!      │                  └──────no response, unsupported────▶ wait, then try again
//!      ├─ resubmitted under the same name, if the SMSC deduplicates by name ──▶ accepted
//!      ├─ a receipt arrives ──▶ accepted
//!      └─ `smpp.give_up_ms` or `smgp.give_up_ms` elapses ──▶ unknown
//! ```

use std::time::Duration;

use mpss_domain::sms::{PartStatus, PartUpdate, SmsUpdate};
use mpss_domain::{EffectId, LogTime, Msisdn, State};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::smsc_client::{CancelResult, SubmissionFormat};
use ractor::ActorRef;

use super::job::{Doubt, Phase};
use super::{DispatcherMessage, DispatcherState};
use crate::actors::tasks::{CompletionGuard, Task};

impl DispatcherState {
    /// Resolves the submissions that have been in doubt for `smpp.receipt_wait_ms`.
    pub(super) fn query_in_doubt(&mut self, myself: &ActorRef<DispatcherMessage>) {
        let smpp = &self.context.settings.smpp;
        let wait = Duration::from_millis(smpp.receipt_wait_ms);
        let (now, open_since) = (self.now(), self.open_since.unwrap_or_default());
        let mut next: Option<Duration> = None;
        let mut expired = Vec::new();
        for (to, job) in &self.jobs {
            let Phase::InDoubt(doubt) = &job.phase else { continue };
            // No receipt can arrive while disconnected, so that time does not count.
            let due = doubt.since.max(open_since) + wait;
            if due <= now {
                expired.push((*to, job.sms, job.part, *doubt));
            } else if next.is_none_or(|next| due < next) {
                next = Some(due);
            }
        }
        for (to, sms, part, doubt) in expired {
            self.resolve_doubt(to, (sms, part), doubt, myself);
        }
        if let Some(next) = next {
            self.timer.set(&self.context.env, next, myself, DispatcherMessage::Timer);
        }
    }

    fn resolve_doubt(
        &mut self,
        to: Msisdn,
        (sms, part): (EffectId, u8),
        doubt: Doubt,
        myself: &ActorRef<DispatcherMessage>,
    ) {
        if doubt.is_unknown_to_smsc {
            self.settle(to, (sms, part), PartUpdate::NotAccepted);
            return;
        }
        let source = self.source_of(sms, part);
        let (sent_at, alone) = self.context.replica.read(|state| {
            let sent_at = match state.sms_record(sms).and_then(|record| record.parts.get(usize::from(part))) {
                Some(part) => match part.status {
                    PartStatus::Submitted(at) => Some(at),
                    _ => None,
                },
                None => None,
            };
            (sent_at, self.is_alone(state, to, &source))
        });
        let renewed = Doubt { since: self.now(), ..doubt };
        let Some(sent_at) = sent_at else {
            // Its receipt arrived through another channel, so the recipient's next SMS can be sent.
            self.set_doubt(to, renewed);
            let _ = myself.send_message(DispatcherMessage::Timer);
            return;
        };
        let wall = LogTime(self.context.env.clock.wall_ms());
        if wall.ms_since(sent_at) >= self.give_up_ms {
            tracing::warn!(?to, "the status of an SMS cannot be determined");
            self.settle(to, (sms, part), PartUpdate::Unknown);
            return;
        }
        if self.format == (SubmissionFormat::WholeSms { deduplicates: true }) {
            self.set_doubt(to, renewed);
            self.submit(to, true, myself);
            self.schedule_doubt_check(myself);
            return;
        }
        if !alone || doubt.unsupported || self.format != SubmissionFormat::Segments {
            // Cancelling is unsupported, or would also cancel another message from the same sender number.
            self.set_doubt(to, renewed);
            self.schedule_doubt_check(myself);
            return;
        }
        let report = CompletionGuard::new(
            myself.clone(),
            DispatcherMessage::Cancelled(to, sms, part, Err(ExchangeError::Unknown)),
        );
        let smsc = self.smsc.clone();
        let work = async move {
            let result = smsc.cancel(source, to).await;
            report.send(DispatcherMessage::Cancelled(to, sms, part, result));
        };
        let task = Task::start(&self.context.env, "cancel_sm", Box::pin(work));
        if let Some(job) = self.jobs.get_mut(&to) {
            job.phase = Phase::Cancelling(task, renewed);
        }
    }

    /// Returns `true` if no other message from `source` to `to` is in flight.
    fn is_alone(&self, state: &State, to: Msisdn, source: &str) -> bool {
        if state.awaits_late_receipt(to) {
            return false;
        }
        state.sms_records_of(to).all(|record| {
            (0_u8..).zip(&record.parts).all(|(at, part)| {
                !matches!(part.status, PartStatus::Accepted(_)) || self.source_of(record.id, at) != source
            })
        })
    }

    /// Handles the result of a cancellation.
    pub(super) fn cancelled(
        &mut self,
        to: Msisdn,
        (sms, part): (EffectId, u8),
        result: Result<CancelResult, ExchangeError>,
    ) {
        let now = self.now();
        let Some(job) = self.jobs.get(&to).filter(|job| (job.sms, job.part) == (sms, part)) else { return };
        let Phase::Cancelling(_, doubt) = &job.phase else { return };
        let doubt = Doubt { since: now, ..*doubt };
        match result {
            Ok(CancelResult::Deleted) => self.settle(to, (sms, part), PartUpdate::NotAccepted),
            Ok(CancelResult::NotFound) => self.set_doubt(to, Doubt { is_unknown_to_smsc: true, ..doubt }),
            Ok(CancelResult::Unsupported) => self.set_doubt(to, Doubt { unsupported: true, ..doubt }),
            Err(_) => self.set_doubt(to, doubt),
        }
    }

    fn settle(&mut self, to: Msisdn, (sms, part): (EffectId, u8), update: PartUpdate) {
        if let Some(job) = self.jobs.get_mut(&to) {
            job.phase = Phase::Recording;
            self.updates.push(SmsUpdate { sms, part, update });
        }
    }

    fn set_doubt(&mut self, to: Msisdn, doubt: Doubt) {
        if let Some(job) = self.jobs.get_mut(&to) {
            job.doubt(doubt);
        }
        // A receipt may have come meanwhile.
        self.sync_job(to);
    }

    fn schedule_doubt_check(&mut self, myself: &ActorRef<DispatcherMessage>) {
        let wait = Duration::from_millis(self.context.settings.smpp.receipt_wait_ms);
        let at = self.now() + wait;
        self.timer.set(&self.context.env, at, myself, DispatcherMessage::Timer);
    }
}
