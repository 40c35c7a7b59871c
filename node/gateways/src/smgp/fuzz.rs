//! Fuzzing entry point for the SMGP decoder: no input from a gateway may cause a panic.

use std::time::Duration;

use bytes::BytesMut;

use super::deliver::interpret;
use super::wire::{Pdu, bytes_of, parse_frame};
use crate::sms_link::protocol::Request;
use crate::sms_link::reassembly::Reassembler;

/// Decodes `bytes` as a stream of PDUs. Returns `true` if at least one PDU decoded.
///
/// # Panics
/// If a decoded PDU does not survive an encode and decode round trip.
#[must_use]
pub fn decodes(bytes: &[u8]) -> bool {
    let (mut received, mut segments) = (BytesMut::from(bytes), Reassembler::default());
    let mut decoded = false;
    while let Ok(Some(frame)) = parse_frame(&mut received) {
        let Some(pdu) = &frame.pdu else { continue };
        decoded = true;
        if let Pdu::Deliver(deliver) = pdu
            && let Request::Segment(_, segment) = interpret(deliver)
        {
            drop(segments.add(segment, Duration::ZERO));
        }
        let again = parse_frame(&mut BytesMut::from(bytes_of(frame.sequence, pdu).as_slice()));
        assert_eq!(again, Ok(Some(frame)), "a decoded PDU round-trips");
    }
    decoded
}
