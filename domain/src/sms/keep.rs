//! Retention of SMS delivery records: long enough to outlast the SMSC's receipt retries, and limited in number to cap
//! memory use.

use crate::base::time::LogTime;
use crate::sms;
use crate::sms::{PartStatus, Text, digest_of_message};
use crate::state::State;

/// Retention of a delivery record after it becomes final, in ms of log time.
const RETENTION_MS: u64 = 3 * 86_400_000;

/// Maximum number of final delivery records; the oldest are pruned first.
const KEPT_MAX: usize = 100_000;

/// Returns the log time at which [`prune_texts`] next has work, if any.
pub(crate) fn prune_texts_due(state: &State) -> Option<LogTime> {
    let text = state.sms.ends.first().map(|((end, _), ())| end.plus_ms(RETENTION_MS));
    [text, sms::inbound::heard_due(state)].into_iter().flatten().min()
}

/// Removes expired delivery records and inbound records; up to `rows_max` of each.
pub(crate) fn prune_texts(state: &mut State, rows_max: usize) {
    for _ in 0..rows_max {
        let first = state.sms.ends.first().map(|((end, _), ())| *end);
        if first.is_none_or(|end| end.plus_ms(RETENTION_MS) >= state.now) {
            break;
        }
        remove_oldest_record(state);
    }
    sms::inbound::forget_heard(state, rows_max);
}

/// Removes the oldest final delivery records in excess of [`KEPT_MAX`].
pub(crate) fn forget_more_texts(state: &mut State) {
    while state.sms.ends.len() > KEPT_MAX {
        remove_oldest_record(state);
    }
}

fn remove_oldest_record(state: &mut State) {
    let texts = &mut state.sms;
    let Some((&(end, id), ())) = texts.ends.first() else { return };
    texts.ends.remove(&(end, id));
    if let Some(text) = texts.rows.get(&id).cloned() {
        forget_text(state, &text);
    }
}

/// Removes a delivery record and its entries in the indexes by number, message id and pending receipt.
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
