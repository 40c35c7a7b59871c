//! Invariants of outbound SMS.

use crate::sms::{PartStatus, SmsStatus};
use crate::state::State;
use crate::state::effect::Effect;

/// Checks that an SMS's content is in the outbox exactly while it is being sent, that at most one part per number is in
/// flight, and that the indexes and totals match the rows.
///
/// A part may be missing from the message id index: if the SMSC reuses an id, the newer part takes over the entry and
/// may be pruned first.
pub(crate) fn check_texts(state: &State) -> Result<(), String> {
    let texts = &state.sms;
    let mut counted = [0_u64; 6];
    let (mut asked, mut awaited, mut ends) = (0, 0, 0);
    for (id, text) in texts.rows.iter() {
        counted[text.fate as usize] += 1;
        let effect = state.outbox.effects.get(id).map(|row| &row.effect);
        let has_content = matches!(effect, Some(Effect::Sms { to, .. }) if *to == text.to);
        if has_content != (text.fate == SmsStatus::Sending) {
            return Err(format!("SMS {} is {:?}, and its content is queued: {has_content}", id.0, text.fate));
        }
        if texts.of.get(&(text.to, *id)).is_none() {
            return Err(format!("SMS {} is not indexed by its number", id.0));
        }
        if text.final_at.is_some() != text.fate.is_final() {
            return Err(format!("SMS {} is {:?} and became final at {:?}", id.0, text.fate, text.final_at));
        }
        if let Some(end) = text.final_at {
            ends += 1;
            texts.ends.get(&(end, *id)).ok_or_else(|| format!("SMS {} would never be pruned", id.0))?;
        }
        for (at, part) in (0_u8..).zip(&text.parts) {
            match part.status {
                PartStatus::Asked(_) => {
                    asked += 1;
                    if state.asked_part(text.to) != Some((*id, at)) {
                        return Err(format!("part {at} of SMS {} is submitted but not indexed", id.0));
                    }
                }
                PartStatus::Taken(since) => {
                    awaited += 1;
                    let listed = texts.awaited.get(&(since, *id, at)).is_some();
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
    if (asked, awaited, ends) != (texts.asked.len(), texts.awaited.len(), texts.ends.len()) {
        return Err("an index lists an SMS that does not exist".into());
    }
    let is = |fate: SmsStatus| (counted[fate as usize], texts.totals.of(fate));
    let (sending, counted_sending) = is(SmsStatus::Sending);
    let too_few = SmsStatus::ALL.iter().any(|fate| is(*fate).0 > is(*fate).1);
    if sending != counted_sending || too_few {
        return Err(format!("the SMS totals are {:?}, but the records give {counted:?}", texts.totals));
    }
    Ok(())
}
