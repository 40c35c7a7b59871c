//! Invariants of text messages.

use crate::sms::{PartStatus, SmsStatus};
use crate::state::State;
use crate::state::effect::Effect;

/// A text's words are in the outbox exactly as long as some of it is to be sent; at most one part of a number is
/// asked; what is counted is there.
///
/// A part need not be in the index of message ids: a centre may give an id twice, the newer part takes the entry, and
/// may be forgotten first.
pub(crate) fn check_texts(state: &State) -> Result<(), String> {
    let texts = &state.sms;
    let mut counted = [0_u64; 6];
    let (mut asked, mut awaited, mut ends) = (0, 0, 0);
    for (id, text) in texts.rows.iter() {
        counted[text.fate as usize] += 1;
        let effect = state.outbox.effects.get(id).map(|row| &row.effect);
        let has_words = matches!(effect, Some(Effect::Sms { to, .. }) if *to == text.to);
        if has_words != (text.fate == SmsStatus::Sending) {
            return Err(format!("text {} is {:?}, and its words wait: {has_words}", id.0, text.fate));
        }
        if texts.of.get(&(text.to, *id)).is_none() {
            return Err(format!("text {} is not listed with its number", id.0));
        }
        if text.final_at.is_some() != text.fate.is_final() {
            return Err(format!("text {} is {:?} and ended {:?}", id.0, text.fate, text.final_at));
        }
        if let Some(end) = text.final_at {
            ends += 1;
            texts.ends.get(&(end, *id)).ok_or_else(|| format!("text {} is never forgotten", id.0))?;
        }
        for (at, part) in (0_u8..).zip(&text.parts) {
            match part.status {
                PartStatus::Asked(_) => {
                    asked += 1;
                    if state.asked_part(text.to) != Some((*id, at)) {
                        return Err(format!("part {at} of text {} is asked and not listed", id.0));
                    }
                }
                PartStatus::Taken(since) => {
                    awaited += 1;
                    let listed = texts.awaited.get(&(since, *id, at)).is_some();
                    if !listed || part.message.is_none() {
                        return Err(format!("part {at} of text {} waits for nothing", id.0));
                    }
                }
                PartStatus::Delivered if part.message.is_none() => {
                    return Err(format!("part {at} of text {} was delivered without a name", id.0));
                }
                _ => {}
            }
        }
    }
    if (asked, awaited, ends) != (texts.asked.len(), texts.awaited.len(), texts.ends.len()) {
        return Err("a text is listed that is not there".into());
    }
    let is = |fate: SmsStatus| (counted[fate as usize], texts.totals.of(fate));
    let (sending, counted_sending) = is(SmsStatus::Sending);
    let too_few = SmsStatus::ALL.iter().any(|fate| is(*fate).0 > is(*fate).1);
    if sending != counted_sending || too_few {
        return Err(format!("texts are counted as {:?} and are {counted:?}", texts.totals));
    }
    Ok(())
}
