//! Invariants of outbound SMS.

use std::collections::BTreeSet;

use crate::sms::{PartStatus, SmsStatus};
use crate::state::State;
use crate::state::effect::Effect;

/// Checks that an SMS's content is in the outbox exactly while it is being sent, that at most one part per number is in
/// flight, and that the indexes and totals match the rows.
///
/// A part may be missing from the message id index: if the SMSC reuses an id, the newer part takes over the entry and
/// may be pruned first.
pub(crate) fn check_sms(state: &State) -> Result<(), String> {
    let sms = &state.sms;
    let queued = state.outbox.effects.iter().filter(|(_, row)| matches!(row.effect, Effect::Sms { .. })).count();
    if queued != state.outbox.sms_count {
        return Err(format!("the outbox holds {queued} SMS, but its count is {}", state.outbox.sms_count));
    }
    let mut counted = [0_u64; 6];
    let mut requested = 0;
    let mut awaited = 0;
    let mut ends = 0;
    for (id, record) in sms.rows.iter() {
        counted[record.status as usize] += 1;
        let effect = state.outbox.effects.get(id).map(|row| &row.effect);
        let has_content = matches!(effect, Some(Effect::Sms { to, .. }) if *to == record.to);
        if has_content != (record.status == SmsStatus::Sending) {
            return Err(format!("SMS {} is {:?}, and its content is queued: {has_content}", id.0, record.status));
        }
        if sms.by_msisdn.get(&(record.to, *id)).is_none() {
            return Err(format!("SMS {} is not indexed by its number", id.0));
        }
        if record.final_at.is_some() != record.status.is_final() {
            return Err(format!("SMS {} is {:?} and became final at {:?}", id.0, record.status, record.final_at));
        }
        if let Some(end) = record.final_at {
            ends += 1;
            let listed = sms.by_final_time.get(&(end, *id)).or_else(|| sms.kept.get(&(end, *id)));
            listed.ok_or_else(|| format!("SMS {} would never be pruned", id.0))?;
        }
        for (at, part) in (0_u8..).zip(&record.parts) {
            match part.status {
                PartStatus::Submitted(_) => {
                    requested += 1;
                    if state.submitted_part(record.to) != Some((*id, at)) {
                        return Err(format!("part {at} of SMS {} is submitted but not indexed", id.0));
                    }
                }
                PartStatus::Accepted(since) => {
                    awaited += 1;
                    let listed = sms.awaited.get(&(since, *id, at)).is_some();
                    if !listed || part.message.is_none() {
                        return Err(format!("part {at} of SMS {} is not indexed as awaiting a receipt", id.0));
                    }
                }
                PartStatus::Delivered if part.message.is_none() => {
                    return Err(format!("part {at} of SMS {} was delivered without a message id", id.0));
                }
                _ => {}
            }
        }
    }
    if (requested, awaited, ends) != (sms.submitted.len(), sms.awaited.len(), sms.by_final_time.len() + sms.kept.len())
    {
        return Err("an index lists an SMS that does not exist".into());
    }
    let late: BTreeSet<_> = sms.late.iter().map(|(_, part)| part.id).collect();
    if let Some(id) = late.iter().find(|id| state.sms_record(**id).is_some()) {
        return Err(format!("SMS {} has both a record and a compact row", id.0));
    }
    counted[SmsStatus::Sent as usize] += late.len() as u64;
    let is = |status: SmsStatus| (counted[status as usize], sms.totals.of(status));
    let (sending, counted_sending) = is(SmsStatus::Sending);
    let too_few = SmsStatus::ALL.iter().any(|status| is(*status).0 > is(*status).1);
    if sending != counted_sending || too_few {
        return Err(format!("the SMS totals are {:?}, but the records give {counted:?}", sms.totals));
    }
    Ok(())
}
