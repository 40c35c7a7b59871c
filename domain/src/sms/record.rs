//! Recording of submissions and delivery receipts.

use crate::base::ids::EffectId;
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
        match update {
            PartUpdate::Submitting { parts } => submit_part(state, *sms, *part, *parts),
            PartUpdate::Accepted { message } => sms::parts::part_accepted(state, *sms, *part, message),
            PartUpdate::NotAccepted => sms::parts::part_not_accepted(state, *sms, *part, PartStatus::Waiting, None),
            PartUpdate::Refused { reason } => {
                sms::parts::part_not_accepted(state, *sms, *part, PartStatus::Failed, Some(reason))
            }
            PartUpdate::Unknown => sms::parts::part_unknown(state, *sms, *part),
        }
    }
    for receipt in receipts {
        sms::receipt::apply_receipt(state, receipt);
    }
    Outcome::Done
}

/// Marks a part as submitted, creating the delivery record if needed. An SMS that expired before any part was sent is
/// superseded instead.
fn submit_part(state: &mut State, id: EffectId, at: u8, parts: u8) {
    let Some(row) = state.outbox.effects.get(&id) else { return };
    let Effect::Sms { to, content, .. } = &row.effect else { return };
    let (to, queued_at, expired) = (*to, row.at, content.valid_until().is_some_and(|until| until <= state.now));
    if state.sms_record(id).is_none() {
        if parts == 0 || parts > PARTS_MAX {
            return;
        }
        let part = Part { status: PartStatus::Waiting, message: None };
        let parts = vec![part; usize::from(parts)];
        let content = SmsRecord {
            id,
            to,
            at: queued_at,
            parts,
            status: SmsStatus::Sending,
            reason: None,
            final_at: None,
            attempts: 0,
            topic: content.topic(),
        };
        let sms = &mut state.sms;
        sms.rows.insert(id, content);
        sms.by_msisdn.insert((to, id), ());
        sms.totals.by_status[SmsStatus::Sending as usize] += 1;
    }
    let sms = &mut state.sms;
    let content = sms.rows.get_mut(&id).expect("the record exists or was just created");
    if expired
        && content.status == SmsStatus::Sending
        && content.parts.iter().all(|part| part.status == PartStatus::Waiting)
    {
        sms::parts::set_sms_status(state, id, SmsStatus::Superseded);
        return;
    }
    // At most one part per number is in flight, and parts are sent in order.
    let next = content.parts.iter().position(|part| part.status == PartStatus::Waiting);
    if content.status != SmsStatus::Sending || next != Some(usize::from(at)) || sms.submitted.get(&to).is_some() {
        return;
    }
    content.parts[usize::from(at)].status = PartStatus::Submitted(state.now);
    content.attempts = content.attempts.saturating_add(1);
    state.entry.digest.feed(&*content);
    sms.submitted.insert(to, (id, at));
}
