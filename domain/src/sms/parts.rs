//! Status changes of SMS parts, and the status of the whole SMS that is derived from them.
//!
//! A change looks its record up once and passes the slot on. No function that takes a slot inserts or removes a record.

use crate::base::ids::EffectId;
use crate::base::table::Slot;
use crate::sms::{MESSAGE_CHARS_MAX, PartStatus, SmsRecord, SmsStatus, digest_of_message};
use crate::state::State;

/// Returns the status of a part, or `None` if the record has no such part.
pub(crate) fn status_of_part(state: &State, slot: Slot, at: u8) -> Option<PartStatus> {
    state.sms.rows.at(slot).parts.get(usize::from(at)).map(|part| part.status)
}

/// Records that the SMSC accepted a part under the id `message`.
pub(crate) fn part_accepted(state: &mut State, slot: Slot, at: u8, message: &str) {
    let is_open = matches!(status_of_part(state, slot, at), Some(PartStatus::Submitted(_) | PartStatus::Unknown));
    if !is_open || message.is_empty() {
        return;
    }
    let message = truncated(message);
    let digest = digest_of_message(message);
    let record = state.sms.rows.at_mut(slot);
    record.parts[usize::from(at)].message = Some(message.to_owned());
    state.sms.messages.insert(digest, (record.id, at));
    state.entry.digest.feed(&digest);
    let status = PartStatus::Accepted(state.now);
    set_part(state, slot, at, status);
}

/// Records that the SMSC did not accept a submitted part. `status` is `Waiting` to retry, or `Failed`.
pub(crate) fn part_not_accepted(state: &mut State, slot: Slot, at: u8, status: PartStatus, reason: Option<&str>) {
    if matches!(status_of_part(state, slot, at), Some(PartStatus::Submitted(_))) {
        if let Some(reason) = reason {
            set_reason(state, slot, reason);
        }
        set_part(state, slot, at, status);
    }
}

/// Records that a part's delivery is unknown.
pub(crate) fn part_unknown(state: &mut State, slot: Slot, at: u8) {
    if matches!(status_of_part(state, slot, at), Some(PartStatus::Submitted(_) | PartStatus::Accepted(_))) {
        set_part(state, slot, at, PartStatus::Unknown);
    }
}

/// Sets the status of an existing part, and updates the indexes and the status of its SMS.
pub(crate) fn set_part(state: &mut State, slot: Slot, at: u8, status: PartStatus) {
    let sms = &mut state.sms;
    let record = sms.rows.at_mut(slot);
    let (id, to) = (record.id, record.to);
    let before = std::mem::replace(&mut record.parts[usize::from(at)].status, status);
    match before {
        PartStatus::Submitted(_) => _ = sms.submitted.remove(&to),
        PartStatus::Accepted(since) => _ = sms.awaited.remove(&(since, id, at)),
        PartStatus::Unknown => _ = sms.doubtful.remove(&(to, id, at)),
        _ => {}
    }
    match (before, status) {
        (_, PartStatus::Submitted(_)) => _ = sms.submitted.insert(to, (id, at)),
        (_, PartStatus::Accepted(since)) => _ = sms.awaited.insert((since, id, at), ()),
        (PartStatus::Submitted(_), PartStatus::Unknown) => _ = sms.doubtful.insert((to, id, at), ()),
        _ => {}
    }
    state.entry.digest.feed(&(id, at, status));
    let record = state.sms.rows.at(slot);
    let derived = derive_status(state, record);
    if derived != record.status {
        set_sms_status(state, slot, derived);
    }
}

/// Records the reason for a failure, unless the SMS has one.
pub(crate) fn set_reason(state: &mut State, slot: Slot, reason: &str) {
    let reason = state.sms.rows.at_mut(slot).reason.get_or_insert_with(|| truncated(reason).to_owned());
    state.entry.digest.feed(reason.as_str());
}

/// Returns at most the first [`MESSAGE_CHARS_MAX`] characters.
fn truncated(text: &str) -> &str {
    text.char_indices().nth(MESSAGE_CHARS_MAX).map_or(text, |(end, _)| &text[..end])
}

/// Derives the status of an SMS from its parts.
fn derive_status(state: &State, sms: &SmsRecord) -> SmsStatus {
    let any = |is: fn(&PartStatus) -> bool| sms.parts.iter().any(|part| is(&part.status));
    let waiting = any(|part| *part == PartStatus::Waiting);
    let (failed, unknown) = (any(|part| *part == PartStatus::Failed), any(|part| *part == PartStatus::Unknown));
    let open = any(|part| matches!(part, PartStatus::Submitted(_)));
    // Once one part is lost, the rest is not sent and the content is dropped. A late receipt for the lost part does not
    // restore it.
    if open || (waiting && !failed && !unknown && state.effect(sms.id).is_some()) {
        SmsStatus::Sending
    } else if any(|part| matches!(part, PartStatus::Accepted(_))) {
        SmsStatus::Sent
    } else if failed {
        SmsStatus::Failed
    } else if unknown {
        SmsStatus::Unknown
    } else if waiting {
        SmsStatus::Failed
    } else {
        SmsStatus::Delivered
    }
}

/// Changes the delivery status of an SMS, and removes its effect once nothing remains to be sent.
pub(crate) fn set_sms_status(state: &mut State, slot: Slot, status: SmsStatus) {
    let sms = &mut state.sms;
    let record = sms.rows.at_mut(slot);
    let (id, before) = (record.id, std::mem::replace(&mut record.status, status));
    sms.totals.by_status[before as usize] -= 1;
    sms.totals.by_status[status as usize] += 1;
    if let Some(end) = record.final_at.take() {
        sms.by_final_time.remove(&(end, id));
        sms.kept.remove(&(end, id));
    }
    if status.is_final() {
        record.final_at = Some(state.now);
        sms.by_final_time.insert((state.now, id), ());
    }
    state.entry.digest.feed(&(id, status));
    if before == SmsStatus::Sending {
        state.remove_effect(id);
    }
}

/// Counts an SMS accepted by an SMSC without receipts. Drops its delivery record, if sending began at an SMSC with
/// receipts.
pub(crate) fn sms_acknowledged(state: &mut State, id: EffectId) {
    if let Some(record) = remove_record(state, id) {
        state.sms.totals.by_status[record.status as usize] -= 1;
    }
    state.sms.totals.by_status[SmsStatus::Sent as usize] += 1;
}

/// Inserts a delivery record that has no part in flight, and returns its slot.
pub(crate) fn insert_record(state: &mut State, record: SmsRecord) -> Slot {
    let (id, sms) = (record.id, &mut state.sms);
    state.entry.digest.feed(&record);
    sms.by_msisdn.insert((record.to, id), ());
    sms.rows.insert(id, record);
    sms.rows.find(&id).expect("just inserted")
}

/// Removes a delivery record and its entries in all indexes except those by final time.
pub(crate) fn remove_record(state: &mut State, id: EffectId) -> Option<SmsRecord> {
    let sms = &mut state.sms;
    let record = sms.rows.remove(&id)?;
    sms.by_msisdn.remove(&(record.to, id));
    for (at, part) in (0_u8..).zip(&record.parts) {
        match part.status {
            PartStatus::Submitted(_) => _ = sms.submitted.remove(&record.to),
            PartStatus::Accepted(since) => _ = sms.awaited.remove(&(since, id, at)),
            PartStatus::Unknown => _ = sms.doubtful.remove(&(record.to, id, at)),
            _ => {}
        }
        // If the SMSC has reused the id, the entry belongs to a newer part.
        if let Some(digest) = part.message.as_deref().map(digest_of_message)
            && let Some(newer) = sms.messages.remove(&digest).filter(|owner| *owner != (id, at))
        {
            sms.messages.insert(digest, newer);
        }
    }
    Some(record)
}
