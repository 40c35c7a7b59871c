//! Status changes of SMS parts, and the status of the whole SMS that is derived from them.

use crate::base::ids::{EffectId, Msisdn};
use crate::sms;
use crate::sms::{MESSAGE_CHARS_MAX, Part, PartStatus, SmsStatus, digest_of_message};
use crate::state::State;

/// Records that the SMSC accepted a part under the id `message`.
pub(crate) fn part_taken(state: &mut State, id: EffectId, at: u8, message: &str) {
    let Some(part) = part_of(state, id, at) else { return };
    if !matches!(part.status, PartStatus::Asked(_) | PartStatus::Unknown) || message.is_empty() {
        return;
    }
    let message: String = message.chars().take(MESSAGE_CHARS_MAX).collect();
    free_number(state, id, at);
    let now = state.now;
    let texts = &mut state.sms;
    texts.messages.insert(digest_of_message(&message), (id, at));
    set_part(state, id, at, PartStatus::Taken(now), Some(message));
    settle(state, id);
}

/// Records that the SMSC did not accept a submitted part. `status` is `Waiting` to retry, or `Failed`.
pub(crate) fn part_free(state: &mut State, id: EffectId, at: u8, status: PartStatus, why: Option<&str>) {
    if !part_of(state, id, at).is_some_and(|part| matches!(part.status, PartStatus::Asked(_))) {
        return;
    }
    free_number(state, id, at);
    note_why(state, id, why);
    set_part(state, id, at, status, None);
    settle(state, id);
}

/// Records that a part's delivery is unknown.
pub(crate) fn part_unknown(state: &mut State, id: EffectId, at: u8) {
    let Some(part) = part_of(state, id, at) else { return };
    let in_flight = match part.status {
        PartStatus::Asked(_) => true,
        PartStatus::Taken(_) => false,
        _ => return,
    };
    free_number(state, id, at);
    if in_flight {
        let to = state.text(id).expect("it has this part").to;
        state.sms.doubtful.insert((to, id, at), ());
    }
    let message = part_of(state, id, at).and_then(|part| part.message.clone());
    set_part(state, id, at, PartStatus::Unknown, message);
    settle(state, id);
}

pub(crate) fn part_of(state: &State, id: EffectId, at: u8) -> Option<&Part> {
    state.text(id)?.parts.get(usize::from(at))
}

/// Updates an existing part and the index of parts that await a receipt.
pub(crate) fn set_part(state: &mut State, id: EffectId, at: u8, status: PartStatus, message: Option<String>) {
    let texts = &mut state.sms;
    let text = texts.rows.get_mut(&id).expect("the caller has found it");
    let part = &mut text.parts[usize::from(at)];
    if let PartStatus::Taken(since) = part.status {
        texts.awaited.remove(&(since, id, at));
    }
    if let PartStatus::Taken(since) = status {
        texts.awaited.insert((since, id, at), ());
    }
    *part = Part { status, message };
    state.entry.digest.feed(&*text);
}

/// Clears a part's in-flight and in-doubt entries, so that the next part can be sent to its number.
fn free_number(state: &mut State, id: EffectId, at: u8) {
    let to: Msisdn = state.text(id).expect("the caller has found it").to;
    let texts = &mut state.sms;
    if texts.asked.get(&to) == Some(&(id, at)) {
        texts.asked.remove(&to);
    }
    texts.doubtful.remove(&(to, id, at));
}

pub(crate) fn note_why(state: &mut State, id: EffectId, why: Option<&str>) {
    let text = state.sms.rows.get_mut(&id).expect("the caller has found it");
    if let (None, Some(why)) = (&text.why, why) {
        text.why = Some(why.chars().take(MESSAGE_CHARS_MAX).collect());
    }
}

/// Derives the status of an SMS from its parts.
pub(crate) fn settle(state: &mut State, id: EffectId) {
    let text = state.text(id).expect("the caller has found it");
    let any = |is: fn(&PartStatus) -> bool| text.parts.iter().any(|part| is(&part.status));
    let waiting = any(|part| *part == PartStatus::Waiting);
    let (failed, unknown) = (any(|part| *part == PartStatus::Failed), any(|part| *part == PartStatus::Unknown));
    let open = any(|part| matches!(part, PartStatus::Asked(_)));
    let taken = any(|part| matches!(part, PartStatus::Taken(_)));
    // Once one part is lost, the rest is not sent and the content is dropped. A late receipt for the lost part does not
    // restore it.
    let has_content = state.outbox.effects.get(&id).is_some();
    let fate = if open || (waiting && has_content && !failed && !unknown) {
        SmsStatus::Sending
    } else if taken {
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
    if fate != text.fate {
        end_text(state, id, fate);
    }
}

/// Sets the delivery status of an SMS, and removes its effect once nothing remains to be sent.
pub(crate) fn end_text(state: &mut State, id: EffectId, fate: SmsStatus) {
    let now = state.now;
    let texts = &mut state.sms;
    let text = texts.rows.get_mut(&id).expect("the caller has found it");
    texts.totals.by_fate[text.fate as usize] -= 1;
    texts.totals.by_fate[fate as usize] += 1;
    if let Some(before) = text.final_at.take() {
        texts.ends.remove(&(before, id));
    }
    text.fate = fate;
    if fate.is_final() {
        text.final_at = Some(now);
        texts.ends.insert((now, id), ());
    }
    state.entry.digest.feed(&*text);
    if fate != SmsStatus::Sending {
        state.end_effect(id);
    }
    sms::keep::forget_more_texts(state);
}

/// Counts an SMS accepted by an SMSC without receipts. Drops its delivery record, if sending began at an SMSC with
/// receipts.
pub(crate) fn text_acknowledged(state: &mut State, id: EffectId) {
    if let Some(text) = state.text(id).cloned() {
        for (at, _) in (0_u8..).zip(&text.parts) {
            free_number(state, id, at);
        }
        sms::keep::forget_text(state, &text);
        state.sms.totals.by_fate[text.fate as usize] -= 1;
    }
    state.sms.totals.by_fate[SmsStatus::Sent as usize] += 1;
}
