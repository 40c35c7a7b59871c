//! Encoding and decoding of SMPP PDUs. Framing is done here, so that an undecodable PDU does not affect the next one;
//! `rusmpp` does the rest.

use std::str::FromStr;

use bytes::BytesMut;
use rusmpp::pdus::{BindTransceiver, CancelSm, QuerySm, SubmitSm};
use rusmpp::tlvs::{MessageSubmissionRequestTlvValue, Tlv, TlvValue};
use rusmpp::tokio_codec::CommandCodec;
use rusmpp::types::{COctetString, EmptyOrFullCOctetString, OctetString};
use rusmpp::values::{
    DataCoding, EsmClass, InterfaceVersion, Npi, RegisteredDelivery, ServiceType, Ton, UserMessageReference,
};
use rusmpp::{Command, CommandStatus, Pdu};
use tokio_util::codec::{Decoder, Encoder};

use crate::sms_link::protocol::{BadLength, Frame, split_frame};
use crate::sms_link::reassembly::{Position, split_header};
use crate::smsc_client::ShortMessage;

const HEADER_BYTES: usize = 16;

/// Command ids.
const DELIVER_SM: u32 = 0x0005;
const DATA_SM: u32 = 0x0103;

/// Removes the first complete PDU from `received`. Returns `None` if more bytes are needed.
///
/// # Errors
/// [`BadLength`] if the length field is out of range.
pub fn parse_frame(received: &mut BytesMut) -> Result<Option<Frame<Command>>, BadLength> {
    split_frame(received, HEADER_BYTES, |_, mut frame| {
        let bytes = frame.clone();
        decoded(&mut frame).or_else(|| decoded(&mut repaired(&bytes)?))
    })
}

fn decoded(frame: &mut BytesMut) -> Option<Command> {
    CommandCodec::new().decode(frame).ok().flatten()
}

/// Repairs known encoding errors of SMSCs, so that one malformed field neither loses an inbound SMS nor fails the
/// session. Returns `None` if no repair applies.
fn repaired(frame: &[u8]) -> Option<BytesMut> {
    let (head, body) = frame.split_at_checked(HEADER_BYTES)?;
    match u32::from_be_bytes(*head[4..].first_chunk()?) {
        // bind_transceiver_resp: drop the SMSC's system_id, which is unused.
        0x8000_0009 => Some(framed(head, &[0])),
        // submit_sm_resp: add the message id's missing NUL terminator.
        0x8000_0004 if !body.is_empty() && !body.contains(&0) => Some(framed(head, &[body, &[0]].concat())),
        // Keep only the optional parameters that decode.
        command @ (DELIVER_SM | DATA_SM) => {
            let (mandatory, parameters) = body.split_at_checked(mandatory_bytes(command, body)?)?;
            let readable = |with: &[u8]| decoded(&mut framed(head, &[mandatory, with].concat())).is_some();
            let mut stored = Vec::new();
            for parameter in parameters_of(parameters).filter(|parameter| readable(parameter)) {
                stored.extend_from_slice(parameter);
            }
            Some(framed(head, &[mandatory, &stored].concat()))
        }
        _ => None,
    }
}

/// Builds a frame from a header and a new body, adjusting the length.
fn framed(head: &[u8], body: &[u8]) -> BytesMut {
    let length = u32::try_from(HEADER_BYTES + body.len()).expect("no longer than what was received, and a byte");
    BytesMut::from(&[&length.to_be_bytes(), &head[4..], body].concat()[..])
}

/// Returns the length of the mandatory fields of a `deliver_sm` or a `data_sm`.
fn mandatory_bytes(command: u32, body: &[u8]) -> Option<usize> {
    let mut at = 0;
    let text = |at: &mut usize| {
        *at += body.get(*at..)?.iter().position(|byte| *byte == 0)? + 1;
        Some(())
    };
    text(&mut at)?; // service_type
    for _ in 0..2 {
        at += 2; // type of number, numbering plan
        text(&mut at)?; // address
    }
    if command == DATA_SM {
        return Some(at + 3); // esm_class, registered_delivery, data_coding
    }
    at += 3; // esm_class, protocol_id, priority_flag
    text(&mut at)?; // schedule_delivery_time
    text(&mut at)?; // validity_period
    at += 4; // registered_delivery, replace_if_present_flag, data_coding, sm_default_msg_id
    Some(at + 1 + usize::from(*body.get(at)?))
}

/// Iterates over optional parameters (TLVs), ignoring a truncated last one.
fn parameters_of(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let length = u16::from_be_bytes(*bytes.get(2..)?.first_chunk()?);
        let (parameter, rest) = bytes.split_at_checked(4 + usize::from(length))?;
        bytes = rest;
        Some(parameter)
    })
}

/// Encodes a PDU.
#[must_use]
pub fn bytes_of(command: &Command) -> Vec<u8> {
    let mut bytes = BytesMut::new();
    CommandCodec::new().encode(command, &mut bytes).expect("encoding into memory cannot fail");
    bytes.to_vec()
}

/// Wraps a PDU with a sequence number and the status `ESME_ROK`.
#[must_use]
pub fn command(sequence: u32, pdu: Pdu) -> Command {
    Command::new(CommandStatus::EsmeRok, sequence, pdu)
}

/// Our credentials and addressing parameters at an SMSC.
#[derive(Clone)]
pub struct Identity {
    /// The `system_id` to bind with.
    pub system_id: String,
    /// The `password` to bind with.
    pub password: zeroize::Zeroizing<String>,
    /// The `system_type` to bind with.
    pub system_type: String,
    /// `service_type` of every message.
    pub service_type: String,
    /// Type of number (TON) and numbering plan (NPI) of our own numbers.
    pub source: (u8, u8),
    /// TON and NPI of subscribers' numbers.
    pub destination: (u8, u8),
    /// Prefix for subscribers' numbers, such as the country code.
    pub prefix: String,
    /// Validity period of a message, in seconds.
    pub validity_s: u64,
}

impl std::fmt::Debug for Identity {
    /// Omits the password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").field("system_id", &self.system_id).finish_non_exhaustive()
    }
}

/// Builds a C-octet string of at most `MAX` bytes including the NUL. Longer settings are rejected on loading.
fn field<const MAX: usize>(text: &str) -> COctetString<1, MAX> {
    COctetString::from_str(text).unwrap_or_else(|_| COctetString::null())
}

impl Identity {
    /// Builds a `bind_transceiver`.
    #[must_use]
    pub fn bind(&self) -> Pdu {
        let bind = BindTransceiver::builder()
            .system_id(field(&self.system_id))
            .password(field(&self.password))
            .system_type(field(&self.system_type))
            .interface_version(InterfaceVersion::Smpp3_4)
            .build();
        bind.into()
    }

    /// Builds a `submit_sm` that requests a delivery receipt on both success and failure.
    #[must_use]
    pub fn submit(&self, message: &ShortMessage) -> Pdu {
        let esm_class = EsmClass::from(if message.is_part { 0x40 } else { 0 });
        let reference =
            MessageSubmissionRequestTlvValue::UserMessageReference(UserMessageReference::new(message.reference));
        let submit = SubmitSm::builder()
            .service_type(self.service())
            .source_addr_ton(Ton::from(self.source.0))
            .source_addr_npi(Npi::from(self.source.1))
            .source_addr(field(&message.source))
            .dest_addr_ton(Ton::from(self.destination.0))
            .dest_addr_npi(Npi::from(self.destination.1))
            .destination_addr(field(&format!("{}{}", self.prefix, message.to)))
            .esm_class(esm_class)
            .validity_period(validity(self.validity_s))
            .registered_delivery(RegisteredDelivery::from(1))
            .data_coding(DataCoding::from(message.coding))
            .short_message(OctetString::from_slice(&message.bytes).unwrap_or_else(|_| OctetString::null()))
            .tlvs(vec![reference])
            .build();
        submit.into()
    }

    /// Builds a `cancel_sm` for all messages from `source` to `to`, because the SMSC's message id is unknown.
    #[must_use]
    pub fn cancel(&self, source: &str, to: mpss_domain::Msisdn) -> Pdu {
        let cancel = CancelSm::builder()
            .service_type(self.service())
            .source_addr_ton(Ton::from(self.source.0))
            .source_addr_npi(Npi::from(self.source.1))
            .source_addr(field(source))
            .dest_addr_ton(Ton::from(self.destination.0))
            .dest_addr_npi(Npi::from(self.destination.1))
            .destination_addr(field(&format!("{}{to}", self.prefix)))
            .build();
        cancel.into()
    }

    /// Builds a `query_sm`.
    #[must_use]
    pub fn query(&self, source: &str, message: &str) -> Pdu {
        let query = QuerySm::builder()
            .message_id(field(message))
            .source_addr_ton(Ton::from(self.source.0))
            .source_addr_npi(Npi::from(self.source.1))
            .source_addr(field(source))
            .build();
        query.into()
    }

    fn service(&self) -> ServiceType {
        ServiceType::new(field(&self.service_type))
    }
}

/// Formats a relative time as `YYMMDDhhmmsstnnR`, with days capped at 30. Zero gives an empty string.
pub(crate) fn relative_time(seconds: u64) -> String {
    if seconds == 0 {
        return String::new();
    }
    let (days, rest) = (seconds / 86_400, seconds % 86_400);
    let digit = |number: u64| char::from(b'0' + (number % 10) as u8);
    let mut text = String::with_capacity(16);
    for number in [0, 0, days.min(30), rest / 3_600, rest / 60 % 60, rest % 60] {
        text.push(digit(number / 10));
        text.push(digit(number));
    }
    text.push_str("000R");
    text
}

fn validity(seconds: u64) -> EmptyOrFullCOctetString<17> {
    if seconds == 0 {
        return EmptyOrFullCOctetString::empty();
    }
    EmptyOrFullCOctetString::from_str(&relative_time(seconds)).expect("15 digits and a letter")
}

/// The fields of a `deliver_sm` or a `data_sm`. An SMSC may use either for receipts and inbound SMS.
pub(super) struct Delivery<'a> {
    pub(super) source: &'a str,
    pub(super) destination: &'a str,
    pub(super) esm_class: u8,
    pub(super) coding: u8,
    short_message: &'a [u8],
    pub(super) tlvs: &'a [Tlv],
}

impl<'a> Delivery<'a> {
    /// Returns `None` for any other PDU.
    pub(super) fn of(pdu: &'a Pdu) -> Option<Self> {
        match pdu {
            Pdu::DeliverSm(deliver) => Some(Self {
                source: deliver.source_addr.as_str(),
                destination: deliver.destination_addr.as_str(),
                esm_class: deliver.esm_class.into(),
                coding: deliver.data_coding.into(),
                short_message: deliver.short_message().as_ref(),
                tlvs: deliver.tlvs(),
            }),
            Pdu::DataSm(data) => Some(Self {
                source: data.source_addr.as_str(),
                destination: data.destination_addr.as_str(),
                esm_class: data.esm_class.into(),
                coding: data.data_coding.into(),
                short_message: &[],
                tlvs: data.tlvs(),
            }),
            _ => None,
        }
    }

    /// Returns the position that the header gives, and the user data without that header, from `short_message` or else
    /// `message_payload`.
    pub(super) fn message(&self) -> (Option<Position>, Vec<u8>) {
        let payload = self.tlvs.iter().find_map(|tlv| match tlv.value() {
            Some(TlvValue::MessagePayload(payload)) => Some(payload.value.as_ref()),
            _ => None,
        });
        let bytes = payload.filter(|_| self.short_message.is_empty()).unwrap_or(self.short_message);
        let (position, text) = if self.esm_class & 0x40 == 0 { (None, bytes) } else { split_header(bytes) };
        (position, text.to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_time_has_two_digits_per_unit_and_at_most_30_days() {
        let times = [0, 12 * 86_400 + 13 * 3_600 + 4 * 60 + 56, 99 * 86_400].map(relative_time);
        assert_eq!(times, ["", "000012130456000R", "000030000000000R"]);
    }
}
