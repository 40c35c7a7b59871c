//! Encoding and decoding of SMGP PDUs, for both ends of a connection. Integers are big-endian, and text is padded with
//! zero bytes to the width of its field.

use std::fmt;

use bytes::BytesMut;
use md5::{Digest, Md5};
use zeroize::Zeroizing;

use crate::sms_link::protocol::{BadLength, Frame, RESPONSE_BIT, split_frame};

const HEADER_BYTES: usize = 12;

/// Version 3.0, as written in `Login` and its response.
const VERSION: u8 = 0x30;

/// Width of a phone number, in bytes.
const NUMBER_BYTES: usize = 21;

/// `RequestID` values.
mod request {
    pub(super) const LOGIN: u32 = 1;
    pub(super) const SUBMIT: u32 = 2;
    pub(super) const DELIVER: u32 = 3;
    pub(super) const ACTIVE_TEST: u32 = 4;
    pub(super) const EXIT: u32 = 6;
}

/// Tags of optional parameters.
mod tag {
    pub(super) const TP_UDHI: u16 = 2;
    pub(super) const PK_TOTAL: u16 = 9;
    pub(super) const PK_NUMBER: u16 = 0x0a;
    pub(super) const MSG_SRC: u16 = 0x10;
}

/// Values of `Status` that either end sends.
pub mod status {
    /// Success.
    pub const OK: u32 = 0;
    /// The receiver is busy; the request may be repeated.
    pub const BUSY: u32 = 1;
    /// The authenticator is wrong.
    pub const AUTHENTICATION: u32 = 21;
}

/// A `MsgID`: the gateway's code, the time and a sequence number, as 20 BCD digits.
pub type MessageId = [u8; 10];

/// An MD5 digest that proves knowledge of the shared secret.
pub type Authenticator = [u8; 16];

/// Returns `AuthenticatorClient`. `timestamp` is the decimal number `MMDDhhmmss`.
#[must_use]
pub fn client_authenticator(client_id: &str, secret: &str, timestamp: u32) -> Authenticator {
    let digest = Md5::new().chain_update(client_id).chain_update([0_u8; 7]).chain_update(secret);
    digest.chain_update(format!("{timestamp:010}")).finalize().into()
}

/// Returns the `AuthenticatorServer` of a successful login.
#[must_use]
pub fn server_authenticator(client: &Authenticator, secret: &str) -> Authenticator {
    Md5::new().chain_update(status::OK.to_be_bytes()).chain_update(client).chain_update(secret).finalize().into()
}

/// The user data of a `Submit` or `Deliver`, with the optional parameters that describe it.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Content {
    /// `MsgFormat`: 0 for ASCII, 8 for UCS2, 15 for GB18030.
    pub format: u8,
    /// `MsgContent`; at most 255 bytes are encoded.
    pub bytes: Zeroizing<Vec<u8>>,
    /// `TP_udhi`: whether `bytes` begins with a user data header.
    pub has_header: bool,
    /// `PkTotal`: the number of segments; 0 if absent.
    pub total: u8,
    /// `PkNumber`: the number of this segment, from 1; 0 if absent.
    pub number: u8,
    /// `MsgSrc`: the sender's enterprise code; empty if absent.
    pub enterprise_code: String,
}

impl fmt::Debug for Content {
    /// Omits the text, which may contain a password or a one-time code.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Content")
            .field("format", &self.format)
            .field("bytes", &self.bytes.len())
            .finish_non_exhaustive()
    }
}

/// A free message of normal priority to one subscriber, to be sent at once and with a report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Submit {
    /// `ServiceID`.
    pub service_id: String,
    /// `ValidTime`, in SMPP's format; empty for the gateway's default.
    pub valid_time: String,
    /// `SrcTermID`: one of our numbers.
    pub source: String,
    /// `DestTermID`: the subscriber's number.
    pub destination: String,
    /// The text.
    pub content: Content,
}

/// A subscriber's message, or a report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deliver {
    /// The id of this delivery. That of a reported message is in the content.
    pub id: MessageId,
    /// `IsReport`.
    pub is_report: bool,
    /// `RecvTime`, as `YYYYMMDDhhmmss`.
    pub received_at: String,
    /// `SrcTermID`.
    pub source: String,
    /// `DestTermID`.
    pub destination: String,
    /// The text or the report.
    pub content: Content,
}

/// A PDU between an SP and the gateway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Pdu {
    /// `Login`, for sending and receiving.
    Login {
        /// The account at the gateway.
        client_id: String,
        /// See [`client_authenticator`].
        authenticator: Authenticator,
        /// The decimal number `MMDDhhmmss`.
        timestamp: u32,
    },
    /// `Login_Resp`, with its status and [`server_authenticator`].
    LoginResponse(u32, Authenticator),
    /// `Submit`.
    Submit(Submit),
    /// `Submit_Resp`, with the gateway's id for the message and the status.
    SubmitResponse(MessageId, u32),
    /// `Deliver`.
    Deliver(Deliver),
    /// `Deliver_Resp`, with the id of the delivery and the status.
    DeliverResponse(MessageId, u32),
    /// `Active_Test`.
    ActiveTest,
    /// `Active_Test_Resp`.
    ActiveTestResponse,
    /// `Exit`.
    Exit,
    /// `Exit_Resp`.
    ExitResponse,
}

/// Removes the first complete PDU from `received`. Returns `None` if more bytes are needed.
///
/// # Errors
/// [`BadLength`] if the length field is out of range.
pub fn parse_frame(received: &mut BytesMut) -> Result<Option<Frame<Pdu>>, BadLength> {
    split_frame(received, HEADER_BYTES, |command, frame| Reader(&frame[HEADER_BYTES..]).pdu(command))
}

/// The unread part of a PDU's body.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (field, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(field)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn byte(&mut self) -> Option<u8> {
        self.array().map(u8::from_be_bytes)
    }

    fn integer(&mut self) -> Option<u32> {
        self.array().map(u32::from_be_bytes)
    }

    fn text(&mut self, width: usize) -> Option<String> {
        self.take(width).map(text_of)
    }

    fn pdu(&mut self, command: u32) -> Option<Pdu> {
        let is_response = command & RESPONSE_BIT != 0;
        Some(match (command & !RESPONSE_BIT, is_response) {
            (request::LOGIN, false) => {
                let (client_id, authenticator) = (self.text(8)?, self.array()?);
                self.take(1)?; // LoginMode
                Pdu::Login { client_id, authenticator, timestamp: self.integer()? }
            }
            // A rejection may end after its status.
            (request::LOGIN, true) => Pdu::LoginResponse(self.integer()?, self.array().unwrap_or([0; 16])),
            (request::SUBMIT, false) => Pdu::Submit(self.submit()?),
            (request::SUBMIT, true) => Pdu::SubmitResponse(self.array()?, self.integer()?),
            (request::DELIVER, false) => Pdu::Deliver(self.deliver()?),
            (request::DELIVER, true) => Pdu::DeliverResponse(self.array()?, self.integer()?),
            (request::ACTIVE_TEST, false) => Pdu::ActiveTest,
            (request::ACTIVE_TEST, true) => Pdu::ActiveTestResponse,
            (request::EXIT, false) => Pdu::Exit,
            (request::EXIT, true) => Pdu::ExitResponse,
            _ => return None,
        })
    }

    fn submit(&mut self) -> Option<Submit> {
        self.take(3)?; // MsgType, NeedReport, Priority
        let service_id = self.text(10)?;
        self.take(14)?; // FeeType, FeeCode, FixedFee
        let (format, valid_time) = (self.byte()?, self.text(17)?);
        self.take(17)?; // AtTime
        let source = self.text(NUMBER_BYTES)?;
        self.take(NUMBER_BYTES)?; // ChargeTermID
        if self.byte()? != 1 {
            return None;
        }
        let destination = self.text(NUMBER_BYTES)?;
        Some(Submit { service_id, valid_time, source, destination, content: self.content(format)? })
    }

    fn deliver(&mut self) -> Option<Deliver> {
        let id = self.array()?;
        let is_report = self.byte()? != 0;
        let format = self.byte()?;
        let received_at = self.text(14)?;
        let source = self.text(NUMBER_BYTES)?;
        let destination = self.text(NUMBER_BYTES)?;
        Some(Deliver { id, is_report, received_at, source, destination, content: self.content(format)? })
    }

    /// Reads from `MsgLength` to the end. Damage after `MsgContent` is ignored, so that it loses no message.
    fn content(&mut self, format: u8) -> Option<Content> {
        let length = self.byte()?;
        let bytes = Zeroizing::new(self.take(usize::from(length))?.to_vec());
        let mut content = Content { format, bytes, ..Content::default() };
        self.0 = self.0.get(8..).unwrap_or_default(); // Reserve
        while let Some(parameter) = self.parameter() {
            match parameter {
                (tag::TP_UDHI, &[flag]) => content.has_header = flag != 0,
                (tag::PK_TOTAL, &[total]) => content.total = total,
                (tag::PK_NUMBER, &[number]) => content.number = number,
                (tag::MSG_SRC, code) => content.enterprise_code = text_of(&code[..code.len().min(8)]),
                _ => {}
            }
        }
        Some(content)
    }

    fn parameter(&mut self) -> Option<(u16, &'a [u8])> {
        let (tag, length) = (u16::from_be_bytes(self.array()?), u16::from_be_bytes(self.array()?));
        Some((tag, self.take(usize::from(length))?))
    }
}

/// Decodes a text field up to its padding. A byte outside ASCII becomes `?`.
fn text_of(field: &[u8]) -> String {
    let bytes = field.iter().take_while(|byte| **byte != 0);
    bytes.map(|byte| if byte.is_ascii() { char::from(*byte) } else { '?' }).collect()
}

/// Encodes a PDU. Text is cut to the width of its field; longer settings are rejected on loading.
#[must_use]
pub fn bytes_of(sequence: u32, pdu: &Pdu) -> Vec<u8> {
    let mut out = Vec::with_capacity(320);
    out.resize(HEADER_BYTES, 0_u8);
    let command = match pdu {
        Pdu::Login { client_id, authenticator, timestamp } => {
            put_text(&mut out, client_id, 8);
            out.extend_from_slice(authenticator);
            out.push(2); // LoginMode: send and receive
            out.extend_from_slice(&timestamp.to_be_bytes());
            out.push(VERSION);
            request::LOGIN
        }
        Pdu::LoginResponse(status, authenticator) => {
            out.extend_from_slice(&status.to_be_bytes());
            out.extend_from_slice(authenticator);
            out.push(VERSION);
            request::LOGIN | RESPONSE_BIT
        }
        Pdu::Submit(submit) => {
            out.extend_from_slice(&[6, 1, 1]); // MsgType: to a subscriber; NeedReport; Priority: normal
            put_text(&mut out, &submit.service_id, 10);
            out.extend_from_slice(&[b'0'; 14]); // FeeType: free; FeeCode; FixedFee
            out.push(submit.content.format);
            put_text(&mut out, &submit.valid_time, 17);
            put_text(&mut out, "", 17); // AtTime
            put_text(&mut out, &submit.source, NUMBER_BYTES);
            put_text(&mut out, "", NUMBER_BYTES); // ChargeTermID
            out.push(1); // DestTermIDCount
            put_text(&mut out, &submit.destination, NUMBER_BYTES);
            put_content(&mut out, &submit.content);
            request::SUBMIT
        }
        Pdu::Deliver(deliver) => {
            out.extend_from_slice(&deliver.id);
            out.extend_from_slice(&[u8::from(deliver.is_report), deliver.content.format]);
            put_text(&mut out, &deliver.received_at, 14);
            put_text(&mut out, &deliver.source, NUMBER_BYTES);
            put_text(&mut out, &deliver.destination, NUMBER_BYTES);
            put_content(&mut out, &deliver.content);
            request::DELIVER
        }
        Pdu::SubmitResponse(id, status) | Pdu::DeliverResponse(id, status) => {
            out.extend_from_slice(id);
            out.extend_from_slice(&status.to_be_bytes());
            RESPONSE_BIT | if matches!(pdu, Pdu::SubmitResponse(..)) { request::SUBMIT } else { request::DELIVER }
        }
        Pdu::ActiveTest => request::ACTIVE_TEST,
        Pdu::ActiveTestResponse => request::ACTIVE_TEST | RESPONSE_BIT,
        Pdu::Exit => request::EXIT,
        Pdu::ExitResponse => request::EXIT | RESPONSE_BIT,
    };
    let length = u32::try_from(out.len()).expect("every field is bounded");
    out[..HEADER_BYTES].copy_from_slice([length, command, sequence].map(u32::to_be_bytes).as_flattened());
    out
}

fn put_text(out: &mut Vec<u8>, text: &str, width: usize) {
    out.extend(text.bytes().chain(std::iter::repeat(0)).take(width));
}

fn put_content(out: &mut Vec<u8>, content: &Content) {
    let length = u8::try_from(content.bytes.len()).unwrap_or(u8::MAX);
    out.push(length);
    out.extend_from_slice(&content.bytes[..usize::from(length)]);
    put_text(out, "", 8); // Reserve
    let flag = u8::from(content.has_header);
    for (tag, value) in [(tag::TP_UDHI, flag), (tag::PK_TOTAL, content.total), (tag::PK_NUMBER, content.number)] {
        if value != 0 {
            out.extend_from_slice(&tag.to_be_bytes());
            out.extend_from_slice(&[0, 1, value]);
        }
    }
    if !content.enterprise_code.is_empty() {
        out.extend_from_slice(&tag::MSG_SRC.to_be_bytes());
        out.extend_from_slice(&[0, 8]);
        put_text(out, &content.enterprise_code, 8);
    }
}
