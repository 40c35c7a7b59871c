//! The text of a delivery receipt, which SMPP and SMGP share. Neither standard fixes its spelling:
//!
//! ```text
//! id:0A01 sub:001 dlvrd:001 submit date:2611271200 done date:2611271201 stat:DELIVRD err:000 text:…
//! id:0A01sSub:001sDlvrd:001sSubmit_Date:2611271200sDone_Date:2611271201sStat:DELIVRDsErr:000sText:…
//! ```

use mpss_domain::sms::receipt::ReceiptStatus;
use zeroize::Zeroizing;

/// Maximum length of a state or an error code in a reason, in characters.
const WORD_CHARS_MAX: usize = 24;

/// The fields of a receipt's text that are used; empty if absent.
#[derive(Debug, Default)]
pub(crate) struct ReceiptText<'a> {
    pub(crate) id: &'a str,
    pub(crate) state: &'a str,
    pub(crate) error: &'a str,
}

impl<'a> ReceiptText<'a> {
    /// Finds the fields by their labels, in any case and order.
    pub(crate) fn parse(text: &'a str) -> Self {
        const LABELS: [&str; 8] = ["id:", "sub:", "dlvrd:", "stat:", "state:", "status:", "err:", "error:"];
        let lower = Zeroizing::new(text.to_ascii_lowercase());
        // The last field quotes the message, which must become neither a state nor a reason.
        let end = ["text:", "txt:"].iter().filter_map(|label| lower.find(label)).min().unwrap_or(lower.len());
        let lower = &lower[..end];
        // Some gateways write the letter `s` for the space between two fields.
        let is_s_separated = lower.contains("sstat:");
        let value = |labels: &[&str]| {
            let mut found = labels.iter().flat_map(|label| lower.match_indices(*label));
            // A label may be the end of a longer one. Without separators, only `err:` follows a letter.
            let (at, label) = found.find(|(at, label)| {
                let before = lower[..*at].strip_suffix('s').filter(|_| is_s_separated);
                before.is_some() || *label == "err:" || !lower[..*at].ends_with(|last: char| last.is_ascii_alphabetic())
            })?;
            let start = at + label.len();
            let next = LABELS.iter().filter_map(|label| lower[start..].find(label)).min();
            let value = &text[start..next.map_or(end, |length| start + length)];
            let value = value.strip_suffix('s').filter(|_| is_s_separated).unwrap_or(value);
            value.split(is_separator).find(|word| !word.is_empty())
        };
        Self {
            id: value(&["id:"]).unwrap_or_default(),
            state: value(&["stat:", "state:", "status:"]).unwrap_or_default(),
            error: value(&["err:", "error:"]).unwrap_or_default(),
        }
    }

    /// Returns the status, or `None` without a state. Gateways have many words for a failure, such as `MK:0001`, so a
    /// word that is not known to mean something else is one.
    pub(crate) fn status(&self) -> Option<ReceiptStatus> {
        if self.state.is_empty() {
            return None;
        }
        if let Ok(state @ 0..=9) = self.state.parse() {
            // 0 is success at some gateways, and a scheduled message in SMPP.
            return Some(if state == 0 { ReceiptStatus::Unknown } else { status_of_state(state, self.error) });
        }
        Some(match self.state.to_ascii_uppercase().as_str() {
            "DELIVRD" | "DELIVERED" | "DELIVERD" | "DELIVER" | "SUCCESS" | "OK" => ReceiptStatus::Delivered,
            "ACCEPTD" | "ACCEPTED" | "ACKED" | "BUFFRED" | "BUFFERED" | "ENROUTE" | "PENDING" | "QUEUED"
            | "SCHEDULED" | "SENT" | "SUBMITTED" => ReceiptStatus::EnRoute,
            "DELETED" => ReceiptStatus::Deleted,
            "UNKNOWN" | "UNKNOW" => ReceiptStatus::Unknown,
            "UNDELIVERABLE" | "UNDELIVERED" => failed("UNDELIV", self.error),
            "REJECTED" => failed("REJECTD", self.error),
            word if is_word(word) => failed(word, self.error),
            _ => ReceiptStatus::Unknown,
        })
    }
}

/// Maps an SMPP `message_state` to a delivery status.
pub(crate) fn status_of_state(state: u8, error: &str) -> ReceiptStatus {
    let label = match state {
        0 | 1 | 6 => return ReceiptStatus::EnRoute,
        2 => return ReceiptStatus::Delivered,
        4 => return ReceiptStatus::Deleted,
        3 => "EXPIRED",
        5 => "UNDELIV",
        8 => "REJECTD",
        _ => return ReceiptStatus::Unknown,
    };
    failed(label, error)
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || character.is_control() || matches!(character, ',' | ';' | '|' | '&')
}

fn is_word(text: &str) -> bool {
    text.len() <= WORD_CHARS_MAX && text.bytes().all(|byte| byte.is_ascii_graphic())
}

fn failed(label: &str, error: &str) -> ReceiptStatus {
    let has_error_code = is_word(error) && error.bytes().any(|byte| byte != b'0');
    ReceiptStatus::Failed { reason: if has_error_code { format!("{label} {error}") } else { label.to_owned() } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_with_any_separator() {
        let fields = ["id:a1", "Sub:001", "Submit_Date:2611231200", "Stat:MK:0001", "Err:006", "Text:stat:DELIVRD"];
        for separator in [" ", "s", "", ",", "|", "\0", "\r\n"] {
            let text = fields.join(separator);
            let found = ReceiptText::parse(&text);
            assert_eq!([found.id, found.state, found.error], ["a1", "MK:0001", "006"], "{text}");
        }
    }

    #[test]
    fn unfamiliar_state_is_a_failure_with_that_reason() {
        let failed = |reason: &str| Some(ReceiptStatus::Failed { reason: reason.into() });
        for (text, status) in [
            ("stat:FAILED err:000", failed("FAILED")),
            ("stat:MK:0001 err:001", failed("MK:0001 001")),
            ("err:5 status:DTBLACK", failed("DTBLACK 5")),
            ("stat:REJECTD err: text:123456", failed("REJECTD")),
            ("stat:5", failed("UNDELIV")),
            ("stat:2", Some(ReceiptStatus::Delivered)),
            ("sStat:SUCCESSsErr:000", Some(ReceiptStatus::Delivered)),
            ("stat:ACCEPTED", Some(ReceiptStatus::EnRoute)),
            ("stat:DELETED", Some(ReceiptStatus::Deleted)),
            ("stat:000", Some(ReceiptStatus::Unknown)),
            ("stat:UNKNOWN", Some(ReceiptStatus::Unknown)),
            ("stat: err:000", None),
            ("text: stat:DELIVRD", None),
        ] {
            assert_eq!(ReceiptText::parse(text).status(), status, "{text}");
        }
    }
}
