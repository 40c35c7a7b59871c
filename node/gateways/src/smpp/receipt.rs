//! Parsing of `deliver_sm`: delivery receipts and inbound SMS.

use mpss_domain::Msisdn;
use mpss_domain::sms::MESSAGE_CHARS_MAX;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use rusmpp::pdus::DeliverSm;
use rusmpp::tlvs::TlvValue;
use zeroize::Zeroizing;

use super::wire::message_of;
use crate::sms_link::alphabet::{coding, read, without_class};
use crate::sms_link::inbound_text;
use crate::sms_link::reassembly::{Position, Segment};
use crate::smsc_client::SmscEvent;

/// Message type bits of `esm_class`.
const KIND: u8 = 0b0011_1100;
/// Message type: delivery receipt.
const RECEIPT: u8 = 0b0000_0100;
/// Message type: intermediate delivery notification.
const INTERMEDIATE: u8 = 0b0010_0000;

/// Parses a `deliver_sm`. Returns `None` if it is unusable: an unsupported type, no subscriber number, or a receipt
/// without a message id or status.
#[must_use]
pub fn parse_event(deliver: &DeliverSm, prefix: &str) -> Option<SmscEvent> {
    let from = number(deliver.source_addr.as_str(), prefix);
    let message = Zeroizing::new(message_of(deliver).1);
    let coding = u8::from(deliver.data_coding);
    match u8::from(deliver.esm_class) & KIND {
        0 if !has_receipt_tlvs(deliver) => {
            Some(SmscEvent::InboundSms { from: from?, text: inbound_text::decode(coding, &message) })
        }
        0 | RECEIPT | INTERMEDIATE => {
            // Some SMSCs do not swap the original's source and destination in the receipt.
            let to = from.or_else(|| number(deliver.destination_addr.as_str(), prefix))?;
            // Some keep the original's coding but send ASCII.
            let is_ascii = without_class(coding) == coding::UCS2 && message.iter().all(|byte| (1..0x80).contains(byte));
            // Some send undeclared UCS2, recognisable by every other byte being zero.
            let is_ucs2 = message.len() > 1 && message.iter().step_by(2).all(|byte| *byte == 0);
            let coding = if is_ascii { coding::ASCII } else { coding };
            let text = Zeroizing::new(read(if is_ucs2 { coding::UCS2 } else { coding }, &message));
            receipt(deliver, to, &text).map(SmscEvent::Receipt)
        }
        _ => None,
    }
}

/// Parses a `deliver_sm` that is a segment of a subscriber's SMS, by its header or its `sar_*` parameters.
pub(super) fn parse_segment(deliver: &DeliverSm, prefix: &str) -> Option<Segment> {
    if u8::from(deliver.esm_class) & KIND != 0 || has_receipt_tlvs(deliver) {
        return None;
    }
    let mut reference = 0;
    let mut total = 0;
    let mut place = 0;
    for tlv in deliver.tlvs() {
        match tlv.value() {
            Some(TlvValue::SarMsgRefNum(value)) => reference = *value,
            Some(TlvValue::SarTotalSegments(value)) => total = *value,
            Some(TlvValue::SarSegmentSeqnum(value)) => place = *value,
            _ => {}
        }
    }
    let (position, bytes) = message_of(deliver);
    let bytes = Zeroizing::new(bytes);
    let position = position.or_else(|| Position::new(reference, total, place))?;
    let from = number(deliver.source_addr.as_str(), prefix)?;
    Some(Segment { from, position, coding: u8::from(deliver.data_coding), bytes })
}

/// Returns `true` if the optional parameters mark the PDU as a receipt, regardless of its `esm_class`.
fn has_receipt_tlvs(deliver: &DeliverSm) -> bool {
    let has = |wanted: fn(&TlvValue) -> bool| deliver.tlvs().iter().filter_map(|tlv| tlv.value()).any(wanted);
    has(|value| matches!(value, TlvValue::ReceiptedMessageId(_)))
        && has(|value| matches!(value, TlvValue::MessageState(_)))
}

/// Parses a subscriber number, with or without the international prefix.
pub(crate) fn number(text: &str, prefix: &str) -> Option<Msisdn> {
    let national = text.strip_prefix("00").or_else(|| text.strip_prefix('+')).unwrap_or(text);
    let bare = national.strip_prefix(prefix).filter(|rest| rest.len() == 11).unwrap_or(text);
    bare.parse().ok()
}

/// Parses a receipt from its optional parameters, falling back to its text:
/// `id:… sub:001 dlvrd:001 submit date:… done date:… stat:DELIVRD err:000 text:…`.
fn receipt(deliver: &DeliverSm, to: Msisdn, text: &str) -> Option<Receipt> {
    let mut message = None;
    let mut state = None;
    let mut reference = None;
    for tlv in deliver.tlvs() {
        match tlv.value() {
            Some(TlvValue::ReceiptedMessageId(id)) => message = Some(id.as_str().trim_end_matches('\0').to_owned()),
            Some(TlvValue::MessageState(known)) => state = Some(u8::from(*known)),
            Some(TlvValue::UserMessageReference(known)) => reference = Some(known.value),
            _ => {}
        }
    }
    let message = message.filter(|id| !id.is_empty()).or_else(|| text_field(text, "id:").map(str::to_owned))?;
    if message.is_empty() || message.len() > MESSAGE_CHARS_MAX {
        return None;
    }
    let status = match state {
        Some(state) => status_of_state(state, text_field(text, "err:").unwrap_or_default()),
        None => status_of_text(text)?,
    };
    Some(Receipt { to, message, reference, status })
}

/// Returns the status in the fields `stat` and `err` of a receipt's text.
pub(crate) fn status_of_text(text: &str) -> Option<ReceiptStatus> {
    Some(status_of_stat(text_field(text, "stat:")?, text_field(text, "err:").unwrap_or_default()))
}

/// Returns a field of the receipt text, up to the next whitespace, comma or semicolon. Names are case-insensitive.
fn text_field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let separates = |character: char| character.is_whitespace() || matches!(character, ',' | ';');
    // One name may be a suffix of another.
    let begins = |at: &usize| text[..*at].chars().next_back().is_none_or(separates);
    let plain = text.to_ascii_lowercase();
    let at = plain.match_indices(name).map(|(at, _)| at).find(begins)?;
    text[at + name.len()..].split(separates).find(|value| !value.is_empty())
}

/// Maps an SMPP `message_state` to a delivery status.
#[must_use]
pub fn status_of_state(state: u8, error: &str) -> ReceiptStatus {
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

fn status_of_stat(stat: &str, error: &str) -> ReceiptStatus {
    match stat.to_ascii_uppercase().as_str() {
        "DELIVRD" | "DELIVERED" => ReceiptStatus::Delivered,
        "ACCEPTD" | "ENROUTE" | "BUFFRED" | "BUFFERED" => ReceiptStatus::EnRoute,
        "DELETED" => ReceiptStatus::Deleted,
        label @ ("EXPIRED" | "UNDELIV" | "REJECTD") => failed(label, error),
        "UNDELIVERABLE" | "UNDELIVERED" => failed("UNDELIV", error),
        "REJECTED" => failed("REJECTD", error),
        _ => ReceiptStatus::Unknown,
    }
}

fn failed(label: &str, error: &str) -> ReceiptStatus {
    let has_error_code = error.len() <= 8 && error.bytes().any(|byte| byte != b'0');
    ReceiptStatus::Failed { reason: if has_error_code { format!("{label} {error}") } else { label.to_owned() } }
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use rusmpp::tlvs::MessageDeliveryRequestTlvValue;
    use rusmpp::types::{COctetString, OctetString};
    use rusmpp::values::{DataCoding, EsmClass, MessageState};

    use super::*;

    fn deliver(from: &str, esm_class: u8, text: &str) -> DeliverSm {
        DeliverSm::builder()
            .source_addr(COctetString::from_str(from).expect("short"))
            .esm_class(EsmClass::from(esm_class))
            .data_coding(DataCoding::Ia5)
            .short_message(OctetString::from_slice(text.as_bytes()).expect("short"))
            .build()
    }

    #[test]
    fn receipts_are_distinguished_from_inbound_sms() {
        let text = "id:a1 sub:001 dlvrd:001 submit date:2611271200 done date:2611271201 stat:DELIVRD err:000 text:x";
        for (stat, err, faults) in [
            ("DELIVRD", "000", ReceiptStatus::Delivered),
            ("delivrd", "000", ReceiptStatus::Delivered),
            ("ACCEPTD", "000", ReceiptStatus::EnRoute),
            ("BUFFRED", "000", ReceiptStatus::EnRoute),
            ("EXPIRED", "000", ReceiptStatus::Failed { reason: "EXPIRED".into() }),
            ("UNDELIV", "069", ReceiptStatus::Failed { reason: "UNDELIV 069".into() }),
            ("UNKNOWN", "000", ReceiptStatus::Unknown),
        ] {
            let text = text.replace("DELIVRD", stat).replace("err:000", &format!("err:{err}"));
            match parse_event(&deliver("8618900000001", 4, &text), "86") {
                Some(SmscEvent::Receipt(receipt)) => {
                    assert_eq!((receipt.message.as_str(), receipt.to.number()), ("a1", 18_900_000_001));
                    assert_eq!(receipt.status, faults, "{stat}");
                }
                other => panic!("{stat}: {other:?}"),
            }
        }
        match parse_event(&deliver("18900000001", 0, text), "") {
            Some(SmscEvent::InboundSms { text: inbound, .. }) => {
                assert_eq!(inbound.as_str(), text, "an SMS that looks like a receipt")
            }
            other => panic!("{other:?}"),
        }
        assert!(parse_event(&deliver("10086", 0, "YE"), "").is_none(), "from no subscriber");
        assert!(parse_event(&deliver("18900000001", 4, "stat:DELIVRD"), "").is_none(), "no message id");
        assert!(parse_event(&deliver("18900000001", 4, "id:a1 substat:DELIVRD"), "").is_none(), "no status");
    }

    #[test]
    fn receipt_is_parsed_in_all_vendor_variants() {
        let text = "id:a1 sub:001 stat:DELIVRD err:000 text:x";
        let mut coded = deliver("8618900000001", 4, text);
        coded.data_coding = DataCoding::Ucs2;
        let mut swapped = deliver("11888", 4, text);
        swapped.destination_addr = COctetString::from_str("8618900000001").expect("short");
        let mut by_parameters = deliver("8618900000001", 0, "");
        by_parameters.set_tlvs(vec![
            MessageDeliveryRequestTlvValue::ReceiptedMessageId(COctetString::from_str("a1").expect("short")),
            MessageDeliveryRequestTlvValue::MessageState(MessageState::Delivered),
        ]);
        let mut ucs2 = deliver("8618900000001", 4, "");
        let units: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        ucs2.set_short_message(OctetString::from_slice(&units).expect("short"));
        for (case, deliver) in [
            ("the coding of the message", coded),
            ("a space after the colon", deliver("8618900000001", 4, &text.replace(':', ": "))),
            ("line breaks", deliver("8618900000001", 4, &text.replace(' ', "\r\n"))),
            ("an international number", deliver("008618900000001", 4, text)),
            ("sender and recipient of the message", swapped),
            ("parameters alone", by_parameters),
            ("capitals", deliver("8618900000001", 4, "ID:a1 SUB:001 STAT:DELIVRD ERR:000")),
            ("commas", deliver("8618900000001", 4, "id:a1,sub:001,Stat:Delivered,err:000")),
            ("undeclared UCS2", ucs2),
        ] {
            match parse_event(&deliver, "86") {
                Some(SmscEvent::Receipt(receipt)) => {
                    let expected = ("a1", 18_900_000_001, ReceiptStatus::Delivered);
                    assert_eq!((receipt.message.as_str(), receipt.to.number(), receipt.status), expected, "{case}");
                }
                other => panic!("{case}: {other:?}"),
            }
        }
    }

    #[test]
    fn message_states_follow_smpp() {
        let label = |state| match status_of_state(state, "") {
            ReceiptStatus::Failed { reason } => reason,
            faults => format!("{faults:?}"),
        };
        let text: Vec<_> = (0..10).map(label).collect();
        let expected = [
            "EnRoute",
            "EnRoute",
            "Delivered",
            "EXPIRED",
            "Deleted",
            "UNDELIV",
            "EnRoute",
            "Unknown",
            "REJECTD",
            "Unknown",
        ];
        assert_eq!(text, expected);
    }
}
