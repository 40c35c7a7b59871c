//! Interpretation of `Deliver`: reports and inbound SMS.

use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::{LogTime, Msisdn};
use zeroize::Zeroizing;

use super::wire::{Deliver, MessageId};
use crate::sms_link::alphabet::coding;
use crate::sms_link::inbound_text;
use crate::sms_link::protocol::Request;
use crate::sms_link::reassembly::{Position, Segment, split_header};
use crate::sms_link::receipt_text::ReceiptText;
use crate::smsc_client::{InboundOrigin, SmscEvent};

/// Length of a `MsgID`, in bytes.
const ID_BYTES: usize = size_of::<MessageId>();

/// Interprets a `Deliver`. It is unusable without a subscriber's number, and as a report without an id or a status.
pub(super) fn interpret(deliver: &Deliver) -> Request<MessageId> {
    let (id, content) = (deliver.id, &deliver.content);
    if deliver.is_report {
        return Request::Delivery(id, report(deliver).map(SmscEvent::Receipt));
    }
    let Some(from) = Msisdn::parse_lenient(&deliver.source) else { return Request::Delivery(id, None) };
    let bytes = content.bytes.as_slice();
    let (position, text) = if content.has_header { split_header(bytes) } else { (None, bytes) };
    // Only these two values mean the same in SMPP.
    let coding = if matches!(content.format, coding::UCS2 | coding::GBK) { content.format } else { coding::ASCII };
    let origin = InboundOrigin {
        // A gateway that assigns no ids fills the field with one value.
        id: id.iter().any(|byte| *byte != id[0]).then(|| hex::encode(id)),
        received_at: deliver.received_at.parse().ok().and_then(LogTime::from_digits_in_china),
    };
    // PkTotal and PkNumber come without a reference.
    match position.or_else(|| Position::new(0, content.total, content.number)) {
        Some(position) => {
            Request::Segment(id, Segment { from, position, coding, bytes: Zeroizing::new(text.to_vec()), origin })
        }
        None => Request::Delivery(
            id,
            Some(SmscEvent::InboundSms { from, text: inbound_text::decode(coding, text), origin }),
        ),
    }
}

/// Parses a report: an SMPP receipt whose id is ten bytes of any value, including spaces and zeros.
fn report(deliver: &Deliver) -> Option<Receipt> {
    // Some gateways do not swap the original's source and destination.
    let to = Msisdn::parse_lenient(&deliver.source).or_else(|| Msisdn::parse_lenient(&deliver.destination))?;
    let bytes = deliver.content.bytes.as_slice();
    let labelled = bytes.split_at_checked(3).filter(|(label, _)| label.eq_ignore_ascii_case(b"id:"));
    let bytes = labelled.map_or(bytes, |(_, rest)| rest);
    let (message, rest) = match bytes.split_at_checked(2 * ID_BYTES) {
        // Some write the id's 20 digits as text. A binary id begins with an area code, which is no digit in ASCII.
        Some((digits, rest)) if digits.iter().all(u8::is_ascii_hexdigit) => {
            (String::from_utf8_lossy(digits).to_ascii_lowercase(), rest)
        }
        _ => bytes.split_at_checked(ID_BYTES).map(|(id, rest)| (hex::encode(id), rest))?,
    };
    let printable = |byte: &u8| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' };
    let text: Zeroizing<String> = Zeroizing::new(rest.iter().map(printable).collect());
    let status = match ReceiptText::parse(&text).status().or_else(|| by_offsets(&text)?.status())? {
        // MPSS cannot cancel a message over SMGP, so the gateway has deleted it.
        ReceiptStatus::Deleted => ReceiptStatus::Failed { reason: "DELETED".into() },
        status => status,
    };
    Some(Receipt { to, message, reference: None, status })
}

/// Reads the fields that follow a report's id by their position, for a gateway with other labels or none.
fn by_offsets(text: &str) -> Option<ReceiptText<'_>> {
    // The offsets of the two dates, the state and the error: in the specification's layout, and without labels.
    [[31, 52, 68, 80], [6, 16, 26, 33]].into_iter().find_map(|[submitted, done, state, error]| {
        let field = |at: usize, width: usize| text.get(at..at + width);
        let is_date = |at| field(at, 10).is_some_and(|date| date.bytes().all(|byte| byte.is_ascii_digit()));
        let fields = ReceiptText { id: "", state: field(state, 7)?.trim(), error: field(error, 3)?.trim() };
        (is_date(submitted) && is_date(done)).then_some(fields)
    })
}
