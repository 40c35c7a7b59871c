//! Fuzzing entry point for the SMPP decoder: no input from an SMSC may cause a panic.

use bytes::BytesMut;

use super::receipt::{parse_event, parse_segment};
use super::wire::{Delivery, bytes_of, parse_frame};

/// Decodes `bytes` as a stream of PDUs. Returns `true` if at least one PDU decoded.
///
/// # Panics
/// If a decoded PDU does not survive an encode and decode round trip.
#[must_use]
pub fn decodes(bytes: &[u8]) -> bool {
    let mut received = BytesMut::from(bytes);
    let mut decoded = false;
    while let Ok(Some(frame)) = parse_frame(&mut received) {
        let Some(pdu) = frame.pdu else { continue };
        decoded = true;
        if let Some(delivery) = pdu.pdu().and_then(Delivery::of) {
            drop(parse_event(&delivery));
            drop(parse_segment(&delivery));
        }
        let written = bytes_of(&pdu);
        let again = parse_frame(&mut BytesMut::from(written.as_slice()));
        let again = again.ok().flatten().and_then(|frame| frame.pdu);
        assert_eq!(again.map(|pdu| bytes_of(&pdu)), Some(written), "a decoded PDU round-trips");
    }
    decoded
}
