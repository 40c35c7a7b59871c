//! Status changes of SMS parts, and the status of the whole SMS that is derived from them.

use crate::base::ids::{EffectId, Msisdn};
use crate::sms;
use crate::sms::{MESSAGE_CHARS_MAX, Part, PartStatus, SmsStatus, digest_of_message};
use crate::state::State;

/// Records that the SMSC accepted a part under the id `message`.
pub(crate) fn part_accepted(state: &mut State, id: EffectId, at: u8, message: &str) {
    let Some(part) = part_of(state, id, at) else { return };
    if !matches!(part.status, PartStatus::Submitted(_) | PartStatus::Unknown) || message.is_empty() {
        return;
    }
    let message: String = message.chars().take(MESSAGE_CHARS_MAX).collect();
    free_number(state, id, at);
    let now = state.now;
    let sms = &mut state.sms;
    sms.messages.insert(digest_of_message(&message), (id, at));
    set_part(state, id, at, PartStatus::Accepted(now), Some(message));
    settle(state, id);
}

/// Records that the SMSC did not accept a submitted part. `status` is `Waiting` to retry, or `Failed`.
pub(crate) fn part_not_accepted(state: &mut State, id: EffectId, at: u8, status: PartStatus, reason: Option<&str>) {
    if !part_of(state, id, at).is_some_and(|part| matches!(part.status, PartStatus::Submitted(_))) {
        return;
    }
    free_number(state, id, at);
    set_reason(state, id, reason);
    set_part(state, id, at, status, None);
    settle(state, id);
}

/// Records that a part's delivery is unknown.
pub(crate) fn part_unknown(state: &mut State, id: EffectId, at: u8) {
    let Some(part) = part_of(state, id, at) else { return };
    let in_flight = match part.status {
        PartStatus::Submitted(_) => true,
        PartStatus::Accepted(_) => false,
        _ => return,
    };
    free_number(state, id, at);
    if in_flight {
        let to = state.sms_record(id).expect("it has this part").to;
        state.sms.doubtful.insert((to, id, at), ());
    }
    let message = part_of(state, id, at).and_then(|part| part.message.clone());
    set_part(state, id, at, PartStatus::Unknown, message);
    settle(state, id);
}

pub(crate) fn part_of(state: &State, id: EffectId, at: u8) -> Option<&Part> {
    state.sms_record(id)?.parts.get(usize::from(at))
}

/// Updates an existing part and the index of parts that await a receipt.
pub(crate) fn set_part(state: &mut State, id: EffectId, at: u8, status: PartStatus, message: Option<String>) {
    let sms = &mut state.sms;
    let record = sms.rows.get_mut(&id).expect("the caller has found it");
    let part = &mut record.parts[usize::from(at)];
    if let PartStatus::Accepted(since) = part.status {
        sms.awaited.remove(&(since, id, at));
    }
    if let PartStatus::Accepted(since) = status {
        sms.awaited.insert((since, id, at), ());
    }
    *part = Part { status, message };
    state.entry.digest.feed(&*record);
}

/// Clears a part's in-flight and in-doubt entries, so that the next part can be sent to its number.
fn free_number(state: &mut State, id: EffectId, at: u8) {
    let to: Msisdn = state.sms_record(id).expect("the caller has found it").to;
    let sms = &mut state.sms;
    if sms.submitted.get(&to) == Some(&(id, at)) {
        sms.submitted.remove(&to);
    }
    sms.doubtful.remove(&(to, id, at));
}

pub(crate) fn set_reason(state: &mut State, id: EffectId, reason: Option<&str>) {
    let sms = state.sms.rows.get_mut(&id).expect("the caller has found it");
    if let (None, Some(reason)) = (&sms.reason, reason) {
        sms.reason = Some(reason.chars().take(MESSAGE_CHARS_MAX).collect());
    }
}

/// Derives the status of an SMS from its parts.
pub(crate) fn settle(state: &mut State, id: EffectId) {
    let sms = state.sms_record(id).expect("the caller has found it");
    let any = |is: fn(&PartStatus) -> bool| sms.parts.iter().any(|part| is(&part.status));
    let waiting = any(|part| *part == PartStatus::Waiting);
    let (failed, unknown) = (any(|part| *part == PartStatus::Failed), any(|part| *part == PartStatus::Unknown));
    let open = any(|part| matches!(part, PartStatus::Submitted(_)));
    let any_accepted = any(|part| matches!(part, PartStatus::Accepted(_)));
    // Once one part is lost, the rest is not sent and the content is dropped. A late receipt for the lost part does not
    // restore it.
    let has_content = state.outbox.effects.get(&id).is_some();
    let status = if open || (waiting && has_content && !failed && !unknown) {
        SmsStatus::Sending
    } else if any_accepted {
        SmsStatus::Sent
    } else if failed {
        SmsStatus::Failed
    } else if unknown {
        SmsStatus::Unknown
    } else if waiting {
        SmsStatus::Failed
    } else {
        SmsStatus::Delivered
    };
    if status != sms.status {
        set_sms_status(state, id, status);
    }
}

/// Sets the delivery status of an SMS, and removes its effect once nothing remains to be sent.
pub(crate) fn set_sms_status(state: &mut State, id: EffectId, status: SmsStatus) {
    let now = state.now;
    let sms = &mut state.sms;
    let record = sms.rows.get_mut(&id).expect("the caller has found it");
    sms.totals.by_status[record.status as usize] -= 1;
    sms.totals.by_status[status as usize] += 1;
    if let Some(before) = record.final_at.take() {
        sms.by_final_time.remove(&(before, id));
    }
    record.status = status;
    if status.is_final() {
        record.final_at = Some(now);
        sms.by_final_time.insert((now, id), ());
    }
    state.entry.digest.feed(&*record);
    if status != SmsStatus::Sending {
        state.remove_effect(id);
    }
    sms::retention::prune_excess_sms(state);
}

/// Counts an SMS accepted by an SMSC without receipts. Drops its delivery record, if sending began at an SMSC with
/// receipts.
pub(crate) fn sms_acknowledged(state: &mut State, id: EffectId) {
    if let Some(sms) = state.sms_record(id).cloned() {
        for (at, _) in (0_u8..).zip(&sms.parts) {
            free_number(state, id, at);
        }
        sms::retention::remove_sms_record(state, &sms);
        state.sms.totals.by_status[sms.status as usize] -= 1;
    }
    state.sms.totals.by_status[SmsStatus::Sent as usize] += 1;
}
