//! Retention of delivery statuses: longer than a centre goes on repeating a receipt, and no more than
//! memory has room for.

use crate::base::time::LogTime;
use crate::sms;
use crate::sms::{PartStatus, Text, digest_of_message};
use crate::state::State;

/// Time for which a text is remembered after its end, in ms of log time.
const KEPT_MS: u64 = 3 * 86_400_000;

/// Most ended texts that are remembered; the oldest go first.
const KEPT_MAX: usize = 100_000;

/// Log time at which [`State::prune_texts`] has something to do next; `None` for never.
pub(crate) fn prune_texts_due(state: &State) -> Option<LogTime> {
    let text = state.sms.ends.first().map(|((end, _), ())| end.plus_ms(KEPT_MS));
    [text, sms::inbound::heard_due(state)].into_iter().flatten().min()
}

/// Forgets texts whose end is long past, and words heard a while ago.
pub(crate) fn prune_texts(state: &mut State, rows_max: usize) {
    for _ in 0..rows_max {
        let first = state.sms.ends.first().map(|((end, _), ())| *end);
        if first.is_none_or(|end| end.plus_ms(KEPT_MS) >= state.now) {
            break;
        }
        forget_oldest_text(state);
    }
    sms::inbound::forget_heard(state, rows_max);
}

/// Forgets the oldest ended texts when there are more than are remembered.
pub(crate) fn forget_more_texts(state: &mut State) {
    while state.sms.ends.len() > KEPT_MAX {
        forget_oldest_text(state);
    }
}

fn forget_oldest_text(state: &mut State) {
    let texts = &mut state.sms;
    let Some((&(end, id), ())) = texts.ends.first() else { return };
    texts.ends.remove(&(end, id));
    if let Some(text) = texts.rows.get(&id).cloned() {
        forget_text(state, &text);
    }
}

/// Takes out a text's row, and whatever leads to it.
pub(crate) fn forget_text(state: &mut State, text: &Text) {
    let (id, texts) = (text.id, &mut state.sms);
    texts.rows.remove(&id);
    texts.of.remove(&(text.to, id));
    for (at, part) in (0_u8..).zip(&text.parts) {
        texts.doubtful.remove(&(text.to, id, at));
        if let PartStatus::Taken(since) = part.status {
            texts.awaited.remove(&(since, id, at));
        }
        if let Some(message) = &part.message {
            let digest = digest_of_message(message);
            if texts.messages.get(&digest) == Some(&(id, at)) {
                texts.messages.remove(&digest);
            }
        }
    }
}
