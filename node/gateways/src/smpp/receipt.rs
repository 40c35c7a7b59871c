//! Parsing of `deliver_sm` and `data_sm`: delivery receipts and inbound SMS.

use mpss_domain::Msisdn;
use mpss_domain::sms::MESSAGE_CHARS_MAX;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use rusmpp::tlvs::TlvValue;
use zeroize::Zeroizing;

use super::wire::Delivery;
use crate::sms_link::alphabet::{coding, read, without_class};
use crate::sms_link::inbound_text;
use crate::sms_link::reassembly::{Position, Segment};
use crate::sms_link::receipt_text::{ReceiptText, status_of_state};
use crate::smsc_client::{InboundOrigin, SmscEvent};

/// Message type bits of `esm_class`.
const KIND: u8 = 0b0011_1100;
/// Message type: delivery receipt.
const RECEIPT: u8 = 0b0000_0100;
/// Message type: intermediate delivery notification.
const INTERMEDIATE: u8 = 0b0010_0000;

/// Parses a delivery. Returns `None` if it is unusable: an unsupported type, no subscriber number, or a receipt
/// without a message id or status.
pub(super) fn parse_event(deliver: &Delivery<'_>) -> Option<SmscEvent> {
    let from = Msisdn::parse_lenient(deliver.source);
    let message = Zeroizing::new(deliver.message().1);
    let coding = deliver.coding;
    match deliver.esm_class & KIND {
        0 if !has_receipt_tlvs(deliver) => {
            let text = inbound_text::decode(coding, &message);
            Some(SmscEvent::InboundSms { from: from?, text, origin: InboundOrigin::default() })
        }
        0 | RECEIPT | INTERMEDIATE => {
            // Some SMSCs do not swap the original's source and destination in the receipt.
            let to = from.or_else(|| Msisdn::parse_lenient(deliver.destination))?;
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

/// Parses a delivery that is a segment of a subscriber's SMS, by its header or its `sar_*` parameters.
pub(super) fn parse_segment(deliver: &Delivery<'_>) -> Option<Segment> {
    if deliver.esm_class & KIND != 0 || has_receipt_tlvs(deliver) {
        return None;
    }
    let mut reference = 0;
    let mut total = 0;
    let mut place = 0;
    for tlv in deliver.tlvs {
        match tlv.value() {
            Some(TlvValue::SarMsgRefNum(value)) => reference = *value,
            Some(TlvValue::SarTotalSegments(value)) => total = *value,
            Some(TlvValue::SarSegmentSeqnum(value)) => place = *value,
            _ => {}
        }
    }
    let (position, bytes) = deliver.message();
    let bytes = Zeroizing::new(bytes);
    let position = position.or_else(|| Position::new(reference, total, place))?;
    let from = Msisdn::parse_lenient(deliver.source)?;
    Some(Segment { from, position, coding: deliver.coding, bytes, origin: InboundOrigin::default() })
}

/// Returns `true` if the optional parameters mark the PDU as a receipt, regardless of its `esm_class`.
fn has_receipt_tlvs(deliver: &Delivery<'_>) -> bool {
    let has = |wanted: fn(&TlvValue) -> bool| deliver.tlvs.iter().filter_map(|tlv| tlv.value()).any(wanted);
    has(|value| matches!(value, TlvValue::ReceiptedMessageId(_)))
        && has(|value| matches!(value, TlvValue::MessageState(_)))
}

/// Parses a receipt from its optional parameters, falling back to its text:
/// `id:… sub:001 dlvrd:001 submit date:… done date:… stat:DELIVRD err:000 text:…`.
fn receipt(deliver: &Delivery<'_>, to: Msisdn, text: &str) -> Option<Receipt> {
    let mut message = None;
    let mut state = None;
    let mut reference = None;
    for tlv in deliver.tlvs {
        match tlv.value() {
            Some(TlvValue::ReceiptedMessageId(id)) => message = Some(id.as_str().trim_end_matches('\0').to_owned()),
            Some(TlvValue::MessageState(known)) => state = Some(u8::from(*known)),
            Some(TlvValue::UserMessageReference(known)) => reference = Some(known.value),
            _ => {}
        }
    }
    let text = ReceiptText::parse(text);
    let message = message.filter(|id| !id.is_empty()).unwrap_or_else(|| text.id.to_owned());
    if message.is_empty() || message.len() > MESSAGE_CHARS_MAX {
        return None;
    }
    let status = match state.map(|state| status_of_state(state, text.error)) {
        // An SMSC sends this state for a word of its own.
        Some(ReceiptStatus::Unknown) => text.status().unwrap_or(ReceiptStatus::Unknown),
        Some(status) => status,
        None => text.status()?,
    };
    Some(Receipt { to, message, reference, status })
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use rusmpp::pdus::DeliverSm;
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

    fn parse(deliver: &DeliverSm) -> Option<SmscEvent> {
        parse_event(&Delivery::of(&deliver.clone().into()).expect("a delivery"))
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
            ("FAILED", "000", ReceiptStatus::Failed { reason: "FAILED".into() }),
            ("UNKNOWN", "000", ReceiptStatus::Unknown),
        ] {
            let text = text.replace("DELIVRD", stat).replace("err:000", &format!("err:{err}"));
            match parse(&deliver("8618900000001", 4, &text)) {
                Some(SmscEvent::Receipt(receipt)) => {
                    assert_eq!((receipt.message.as_str(), receipt.to.number()), ("a1", 18_900_000_001));
                    assert_eq!(receipt.status, faults, "{stat}");
                }
                other => panic!("{stat}: {other:?}"),
            }
        }
        match parse(&deliver("18900000001", 0, text)) {
            Some(SmscEvent::InboundSms { text: inbound, .. }) => {
                assert_eq!(inbound.as_str(), text, "an SMS that looks like a receipt")
            }
            other => panic!("{other:?}"),
        }
        assert!(parse(&deliver("10086", 0, "YE")).is_none(), "from no subscriber");
        assert!(parse(&deliver("18900000001", 4, "stat:DELIVRD")).is_none(), "no message id");
        assert!(parse(&deliver("18900000001", 4, "id:a1 substat:DELIVRD")).is_none(), "no status");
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
            match parse(&deliver) {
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
