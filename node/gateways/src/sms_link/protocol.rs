//! What a link needs from its protocol, and the framing that the protocols have in common.

use bytes::BytesMut;
use mpss_domain::LogTime;

use super::reassembly::Segment;
use crate::smsc_client::SmscEvent;

/// Maximum size of a received PDU, in bytes; far above that of a 254-byte message with all its fields.
pub const PDU_BYTES_MAX: usize = 8_192;

/// The bit of a command id that marks a response.
pub(crate) const RESPONSE_BIT: u32 = 0x8000_0000;

/// A PDU length out of range, after which the connection must be closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid PDU length: {0} bytes")]
pub struct BadLength(pub u32);

/// A received PDU: its header, and its body if decodable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame<Pdu> {
    /// The command id.
    pub command: u32,
    /// The sequence number.
    pub sequence: u32,
    /// The decoded PDU, or `None` if it is malformed.
    pub pdu: Option<Pdu>,
}

/// Removes the first complete PDU from `received`, and calls `decode` with its command id and all its bytes. Returns
/// `None` if more bytes are needed. A header begins with the length and the command id, and ends with the sequence
/// number.
pub(crate) fn split_frame<Pdu>(
    received: &mut BytesMut,
    header_bytes: usize,
    decode: impl FnOnce(u32, BytesMut) -> Option<Pdu>,
) -> Result<Option<Frame<Pdu>>, BadLength> {
    let Some(head) = received.first_chunk::<4>() else { return Ok(None) };
    let length = u32::from_be_bytes(*head);
    let bytes = usize::try_from(length).unwrap_or(usize::MAX);
    if !(header_bytes..=PDU_BYTES_MAX).contains(&bytes) {
        return Err(BadLength(length));
    }
    if received.len() < bytes {
        return Ok(None);
    }
    let frame = received.split_to(bytes);
    let number = |at: usize| u32::from_be_bytes(frame[at..at + 4].try_into().expect("the header is complete"));
    let (command, sequence) = (number(4), number(header_bytes - 4));
    Ok(Some(Frame { command, sequence, pdu: decode(command, frame) }))
}

/// A request from the SMSC.
pub(crate) enum Request<DeliveryId> {
    /// A keepalive, with the response to it.
    Keepalive(Vec<u8>),
    /// The end of the session, with the response to it.
    Logout(Vec<u8>),
    /// A receipt or an inbound SMS; `None` if its content is unusable.
    Delivery(DeliveryId, Option<SmscEvent>),
    /// A segment of a long inbound SMS.
    Segment(DeliveryId, Segment),
    /// A malformed or unsupported request, with the rejection if the protocol has one.
    Unusable(Option<Vec<u8>>),
}

/// The session PDUs of a protocol, and our credentials in it.
pub(crate) trait Protocol: Send + Sync + 'static {
    /// A decoded PDU.
    type Pdu: Send + Sync + 'static;
    /// What an acknowledgement repeats of its delivery, besides the sequence number.
    type DeliveryId: Send + 'static;

    /// Removes the first complete PDU from `received`. Returns `None` if more bytes are needed.
    fn parse_frame(received: &mut BytesMut) -> Result<Option<Frame<Self::Pdu>>, BadLength>;

    /// Encodes the first request of a session.
    fn login(&self, sequence: u32, now: LogTime) -> Vec<u8>;

    /// Checks the response to the login that was encoded at `sent_at`. The error is for the operator.
    fn check_login(&self, response: &Self::Pdu, sent_at: LogTime) -> Result<(), String>;

    /// Encodes a keepalive.
    fn keepalive(sequence: u32) -> Vec<u8>;

    /// Encodes the last request of a session.
    fn logout(sequence: u32) -> Vec<u8>;

    /// Returns `true` if a response shows that the SMSC has lost the session (for example after a restart behind a load
    /// balancer) or confuses it with another. Every further request would fail too, so the link reconnects.
    fn is_session_error(response: &Self::Pdu) -> bool;

    /// Interprets a request from the SMSC; `pdu` is `None` if it is malformed.
    fn request(&self, sequence: u32, pdu: Option<&Self::Pdu>) -> Request<Self::DeliveryId>;

    /// Encodes the response to a delivery. Unless it `is_recorded`, the response asks for a redelivery.
    fn acknowledgement(sequence: u32, id: Self::DeliveryId, is_recorded: bool) -> Vec<u8>;
}
