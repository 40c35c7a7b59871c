//! Interpretation of `Deliver`: reports and inbound SMS.

use mpss_domain::Msisdn;
use mpss_domain::sms::receipt::Receipt;
use zeroize::Zeroizing;

use super::wire::{Deliver, MessageId};
use crate::smpp::receipt::{number, status_of_text};
use crate::sms_link::alphabet::coding;
use crate::sms_link::inbound_text;
use crate::sms_link::protocol::Request;
use crate::sms_link::reassembly::{Position, Segment, split_header};
use crate::smsc_client::SmscEvent;

/// Length of a `MsgID`, in bytes.
const ID_BYTES: usize = size_of::<MessageId>();

/// Interprets a `Deliver`. It is unusable without a subscriber's number, and as a report without an id or a status.
pub(super) fn interpret(deliver: &Deliver) -> Request<MessageId> {
    let (id, content) = (deliver.id, &deliver.content);
    if deliver.is_report {
        return Request::Delivery(id, report(deliver).map(SmscEvent::Receipt));
    }
    let Some(from) = subscriber(&deliver.source) else { return Request::Delivery(id, None) };
    let bytes = content.bytes.as_slice();
    let (position, text) = if content.has_header { split_header(bytes) } else { (None, bytes) };
    // Only these two values mean the same in SMPP.
    let coding = if matches!(content.format, coding::UCS2 | coding::GBK) { content.format } else { coding::ASCII };
    // PkTotal and PkNumber come without a reference.
    match position.or_else(|| Position::new(0, content.total, content.number)) {
        Some(position) => {
            Request::Segment(id, Segment { from, position, coding, bytes: Zeroizing::new(text.to_vec()) })
        }
        None => Request::Delivery(id, Some(SmscEvent::InboundSms { from, text: inbound_text::decode(coding, text) })),
    }
}

fn subscriber(field: &str) -> Option<Msisdn> {
    number(field.trim(), "86")
}

/// Parses a report: an SMPP receipt whose id is ten bytes of any value, including spaces and zeros.
fn report(deliver: &Deliver) -> Option<Receipt> {
    // Some gateways do not swap the original's source and destination.
    let to = subscriber(&deliver.source).or_else(|| subscriber(&deliver.destination))?;
    let (label, rest) = deliver.content.bytes.split_at_checked(3)?;
    if !label.eq_ignore_ascii_case(b"id:") {
        return None;
    }
    let (message, rest) = match rest.split_at_checked(2 * ID_BYTES) {
        // Some write the id's 20 digits as text. A binary id cannot be mistaken for that, because a space follows it.
        Some((digits, rest)) if digits.iter().all(u8::is_ascii_hexdigit) => {
            (String::from_utf8_lossy(digits).to_ascii_lowercase(), rest)
        }
        _ => rest.split_at_checked(ID_BYTES).map(|(id, rest)| (hex::encode(id), rest))?,
    };
    let printable = |byte: &u8| if byte.is_ascii_graphic() { char::from(byte.to_ascii_lowercase()) } else { ' ' };
    let text: Zeroizing<String> = Zeroizing::new(rest.iter().map(printable).collect());
    // The last field quotes the message. If `err:` is blank, that quotation must not become the reason.
    let fields = text.split("text:").next()?;
    Some(Receipt { to, message, reference: None, status: status_of_text(fields)? })
}
