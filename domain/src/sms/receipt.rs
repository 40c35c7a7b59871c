//! Delivery receipts (状态报告). The SMSC resends them until they are acknowledged; they can arrive in any order, even
//! before the response to the submission.

use serde::{Deserialize, Serialize};

use crate::base::ids::{EffectId, Msisdn};
use crate::sms;
use crate::sms::{PartStatus, digest_of_message, reference_of};
use crate::state::State;

/// A delivery receipt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The recipient's number.
    pub to: Msisdn,
    /// Message id issued by the SMSC.
    pub message: String,
    /// The reference sent with the message ([`reference_of`]), if the SMSC echoes it.
    pub reference: Option<u16>,
    /// The status it reports.
    pub status: ReceiptStatus,
}

/// Status in a delivery receipt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReceiptStatus {
    /// Still at the SMSC.
    EnRoute,
    /// Delivered to the handset.
    Delivered,
    /// Delivery failed permanently.
    Failed {
        /// The SMSC's reason.
        reason: String,
    },
    /// Deleted at the SMSC. Only this system deletes messages, and learns the result from the response, so this status
    /// is ignored for an unknown message id.
    Deleted,
    /// The SMSC no longer knows the message or its status.
    Unknown,
}

impl State {
    /// Returns the message id under which the SMSC accepted the receipt's message, or `None` if the recipient has no
    /// such message.
    ///
    /// Many SMSCs use hexadecimal in the response and decimal in the receipt, or the reverse, or drop leading zeros.
    /// Such an id is matched if it is unambiguous among the recipient's messages.
    #[must_use]
    pub fn message_of_receipt(&self, receipt: &Receipt) -> Option<&str> {
        let exact = self.sms.messages.get(&digest_of_message(&receipt.message));
        // In the other notation, the id may equal that of another recipient's message.
        let exact = exact
            .and_then(|(id, at)| self.sms_record(*id).filter(|sms| sms.to == receipt.to)?.parts.get(usize::from(*at)));
        if let Some(part) = exact {
            return part.message.as_deref();
        }
        let parts = || self.sms_records_of(receipt.to).flat_map(|sms| &sms.parts);
        let only = |waits: bool| {
            let parts = parts().filter(|part| !waits || matches!(part.status, PartStatus::Accepted(_)));
            let mut candidates =
                parts.filter_map(|part| part.message.as_deref()).filter(|id| is_same_id(id, &receipt.message));
            let first = candidates.next()?;
            candidates.next().is_none().then_some(first)
        };
        // An SMSC that has reset its counter reuses ids; prefer the part that awaits a receipt.
        only(false).or_else(|| only(true))
    }
}

/// Minimum length, in characters, at which an id can match as the suffix of a longer one.
const TAIL_CHARS_MIN: usize = 8;

/// Returns `true` if two ids are equal ignoring case and `0x`, are the same number, or one is a long suffix of the
/// other.
fn is_same_id(one: &str, other: &str) -> bool {
    let bare = |id: &str| id.strip_prefix("0x").or_else(|| id.strip_prefix("0X")).unwrap_or(id).to_ascii_lowercase();
    let (one, other) = (bare(one), bare(other));
    let (long, short) = if one.len() < other.len() { (&other, &one) } else { (&one, &other) };
    one == other || is_same_number(&one, &other) || short.len() >= TAIL_CHARS_MIN && long.ends_with(short.as_str())
}

/// Returns `true` if two ids are the same number, each in hexadecimal or decimal.
fn is_same_number(one: &str, other: &str) -> bool {
    let hexadecimal = |id: &str| u128::from_str_radix(id, 16).ok();
    let decimal = |id: &str| id.parse::<u128>().ok();
    let (Some(one_hexadecimal), Some(other_hexadecimal)) = (hexadecimal(one), hexadecimal(other)) else { return false };
    one_hexadecimal == other_hexadecimal
        || decimal(one) == Some(other_hexadecimal)
        || decimal(other) == Some(one_hexadecimal)
}

/// Applies a receipt to its part. A message id that no record and no compact row has can only belong to a part whose
/// response was lost, and is matched if there is exactly one candidate.
pub(crate) fn apply_receipt(state: &mut State, receipt: &Receipt) {
    let known = state.sms.messages.get(&digest_of_message(&receipt.message)).copied();
    let find = |state: &State, (id, at): (EffectId, u8)| {
        state.sms.rows.find(&id).filter(|slot| state.sms.rows.at(*slot).to == receipt.to).map(|slot| (slot, at))
    };
    let mut found = known.and_then(|part| find(state, part));
    if found.is_none()
        && let Some(key) = sms::late::find(state, receipt.to, &receipt.message)
    {
        if receipt.status == ReceiptStatus::EnRoute || receipt.message.is_empty() {
            return;
        }
        let Some(id) = sms::late::end_wait(state, key, receipt.status == ReceiptStatus::Delivered) else { return };
        found = find(state, (id, 0));
    }
    if known.is_none() && found.is_none() {
        if receipt.status == ReceiptStatus::Deleted {
            return;
        }
        found = unconfirmed_part(state, receipt).and_then(|part| find(state, part));
    }
    let Some((slot, at)) = found else {
        state.sms.totals.unmatched += 1;
        state.entry.digest.feed(&state.sms.totals);
        return;
    };
    sms::parts::part_accepted(state, slot, at, &receipt.message);
    if !matches!(sms::parts::status_of_part(state, slot, at), Some(PartStatus::Accepted(_))) {
        // Duplicate receipt.
        return;
    }
    let status = match &receipt.status {
        ReceiptStatus::EnRoute => PartStatus::Accepted(state.now),
        ReceiptStatus::Delivered => PartStatus::Delivered,
        ReceiptStatus::Failed { reason } => {
            sms::parts::set_reason(state, slot, reason);
            PartStatus::Failed
        }
        ReceiptStatus::Deleted => {
            sms::parts::set_reason(state, slot, "DELETED");
            PartStatus::Failed
        }
        ReceiptStatus::Unknown => PartStatus::Unknown,
    };
    sms::parts::set_part(state, slot, at, status);
}

/// Returns the part that a receipt with an unknown message id refers to, if there is exactly one candidate.
fn unconfirmed_part(state: &State, receipt: &Receipt) -> Option<(EffectId, u8)> {
    let sms = &state.sms;
    let requested = sms.submitted.get(&receipt.to).copied();
    let doubtful = sms.doubtful.iter_from((receipt.to, EffectId(0), 0));
    let doubtful = doubtful.map(|(key, ())| *key).take_while(|(to, ..)| *to == receipt.to);
    let mut candidates = requested.into_iter().chain(doubtful.map(|(_, id, at)| (id, at))).filter(|(id, at)| {
        let attempts = state.sms_record(*id).map_or(0, |record| record.attempts);
        receipt.reference.is_none_or(|reference| reference == reference_of(*id, *at, attempts))
    });
    let first = candidates.next()?;
    candidates.next().is_none().then_some(first)
}

#[cfg(test)]
mod tests {
    use super::{is_same_id, is_same_number};

    #[test]
    fn ids_match_across_case_prefix_and_truncation() {
        let same = [
            ("4F1B-AB01-4c2d", "4f1b-ab01-4C2D"),
            ("G1000076", "g1000076"),
            ("0x0A000075", "0A000075"),
            ("20261223064200000017", "4200000017"),
        ];
        for (one, other) in same {
            assert!(is_same_id(one, other) && is_same_id(other, one), "{one} {other}");
        }
        for (one, other) in [("G1000076", "G1000077"), ("1000076", "76"), ("", "G1000076")] {
            assert!(!is_same_id(one, other), "{one} {other}");
        }
    }

    #[test]
    fn ids_match_across_hexadecimal_and_decimal() {
        let same = [("0A000001", "167772161"), ("167772161", "0A000001"), ("0A000001", "a000001"), ("007", "7")];
        for (one, other) in same {
            assert!(is_same_number(one, other), "{one} {other}");
        }
        for (one, other) in [("0A000001", "0A000002"), ("0A000001", "167772162"), ("m1", "m01"), ("", "0")] {
            assert!(!is_same_number(one, other), "{one} {other}");
        }
    }
}
