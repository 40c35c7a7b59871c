//! Recording of submissions and delivery receipts.

use crate::base::ids::EffectId;
use crate::sms;
use crate::sms::receipt::Receipt;
use crate::sms::{PARTS_MAX, Part, PartNews, PartStatus, SmsStatus, Text, TextNews};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Command to record SMS submission results and delivery receipts. Idempotent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordTexts {
    /// Status changes of parts.
    pub news: Vec<TextNews>,
    /// Delivery receipts.
    pub receipts: Vec<Receipt>,
}

/// Applies [`crate::Verb::RecordTexts`]. Skips changes that do not apply to a part's current status: they are
/// duplicates or come from a former leader.
pub(crate) fn record_texts(state: &mut State, RecordTexts { news, receipts }: &RecordTexts) -> Outcome {
    for TextNews { text, part, news } in news {
        match news {
            PartNews::Asks { parts } => submit_part(state, *text, *part, *parts),
            PartNews::Taken { message } => sms::parts::part_taken(state, *text, *part, message),
            PartNews::NotTaken => sms::parts::part_free(state, *text, *part, PartStatus::Waiting, None),
            PartNews::Refused { why } => sms::parts::part_free(state, *text, *part, PartStatus::Failed, Some(why)),
            PartNews::Unknown => sms::parts::part_unknown(state, *text, *part),
        }
    }
    for receipt in receipts {
        sms::receipt::take_receipt(state, receipt);
    }
    Outcome::Done
}

/// Marks a part as submitted, creating the delivery record if needed. An SMS that expired before any part was sent is
/// superseded instead.
fn submit_part(state: &mut State, id: EffectId, at: u8, parts: u8) {
    let Some(row) = state.outbox.effects.get(&id) else { return };
    let Effect::Sms { to, text, .. } = &row.effect else { return };
    let (to, queued_at, expired) = (*to, row.at, text.good_until().is_some_and(|until| until <= state.now));
    if state.text(id).is_none() {
        if parts == 0 || parts > PARTS_MAX {
            return;
        }
        let part = Part { status: PartStatus::Waiting, message: None };
        let parts = vec![part; usize::from(parts)];
        let text = Text { id, to, at: queued_at, parts, fate: SmsStatus::Sending, why: None, final_at: None, tries: 0 };
        let texts = &mut state.sms;
        texts.rows.insert(id, text);
        texts.of.insert((to, id), ());
        texts.totals.by_fate[SmsStatus::Sending as usize] += 1;
    }
    let texts = &mut state.sms;
    let text = texts.rows.get_mut(&id).expect("the record exists or was just created");
    if expired && text.fate == SmsStatus::Sending && text.parts.iter().all(|part| part.status == PartStatus::Waiting) {
        sms::parts::end_text(state, id, SmsStatus::Superseded);
        return;
    }
    // At most one part per number is in flight, and parts are sent in order.
    let next = text.parts.iter().position(|part| part.status == PartStatus::Waiting);
    if text.fate != SmsStatus::Sending || next != Some(usize::from(at)) || texts.asked.get(&to).is_some() {
        return;
    }
    text.parts[usize::from(at)].status = PartStatus::Asked(state.now);
    text.tries = text.tries.saturating_add(1);
    state.entry.digest.feed(&*text);
    texts.asked.insert(to, (id, at));
}
