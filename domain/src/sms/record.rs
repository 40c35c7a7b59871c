//! Recording of submissions and delivery receipts.

use crate::base::ids::EffectId;
use crate::base::table::Slot;
use crate::sms;
use crate::sms::receipt::Receipt;
use crate::sms::{PARTS_MAX, Part, PartStatus, PartUpdate, SmsRecord, SmsStatus, SmsUpdate};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Command to record SMS submission results and delivery receipts. Idempotent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordSmsResults {
    /// Status changes of parts.
    pub updates: Vec<SmsUpdate>,
    /// Delivery receipts.
    pub receipts: Vec<Receipt>,
}

/// Applies [`crate::Command::RecordSmsResults`]. Skips changes that do not apply to a part's current status: they are
/// duplicates or come from a former leader.
pub(crate) fn record_sms_results(
    state: &mut State,
    RecordSmsResults { updates, receipts }: &RecordSmsResults,
) -> Outcome {
    for SmsUpdate { sms, part, update } in updates {
        match (update, state.sms.rows.find(sms)) {
            (PartUpdate::Submitting { parts }, slot) => submit_part(state, *sms, slot, *part, *parts),
            (_, None) => {}
            (PartUpdate::Accepted { message }, Some(slot)) => sms::parts::part_accepted(state, slot, *part, message),
            (PartUpdate::NotAccepted, Some(slot)) => {
                sms::parts::part_not_accepted(state, slot, *part, PartStatus::Waiting, None);
            }
            (PartUpdate::Refused { reason }, Some(slot)) => {
                sms::parts::part_not_accepted(state, slot, *part, PartStatus::Failed, Some(reason));
            }
            (PartUpdate::Unknown, Some(slot)) => sms::parts::part_unknown(state, slot, *part),
        }
    }
    for receipt in receipts {
        sms::receipt::apply_receipt(state, receipt);
    }
    sms::retention::prune_excess_sms(state, sms::retention::ROW_LIMITS);
    sms::backlog::queue_summaries(state, sms::backlog::QUEUED_MAX);
    Outcome::Done
}

/// Marks a part as submitted, creating the delivery record if `slot` is `None`. An SMS that expired before any part was
/// sent is superseded instead.
fn submit_part(state: &mut State, id: EffectId, slot: Option<Slot>, at: u8, parts: u8) {
    let Some(row) = state.outbox.effects.get(&id) else { return };
    let Effect::Sms { to, content, .. } = &row.effect else { return };
    let (to, expired) = (*to, content.valid_until().is_some_and(|until| until <= state.now));
    let slot = match slot {
        Some(slot) => slot,
        None if parts == 0 || parts > PARTS_MAX => return,
        None => {
            let record = SmsRecord {
                id,
                to,
                at: row.at,
                parts: vec![Part { status: PartStatus::Waiting, message: None }; usize::from(parts)],
                status: SmsStatus::Sending,
                reason: None,
                final_at: None,
                attempts: 0,
                topic: content.topic(),
            };
            state.sms.totals.by_status[SmsStatus::Sending as usize] += 1;
            sms::parts::insert_record(state, record)
        }
    };
    // The content is still queued, so the status is `Sending`.
    let record = state.sms.rows.at_mut(slot);
    if expired && record.parts.iter().all(|part| part.status == PartStatus::Waiting) {
        sms::parts::set_sms_status(state, slot, SmsStatus::Superseded);
        return;
    }
    // At most one part per number is in flight, and parts are sent in order.
    let next = record.parts.iter().position(|part| part.status == PartStatus::Waiting);
    if next == Some(usize::from(at)) && state.sms.submitted.get(&to).is_none() {
        record.attempts = record.attempts.saturating_add(1);
        let status = PartStatus::Submitted(state.now);
        sms::parts::set_part(state, slot, at, status);
    }
}
