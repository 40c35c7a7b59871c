//! Fuzzing entry point for the Diameter decoder: no input from a peer may cause a panic.

use mpss_domain::Money;

use super::answer::{self, Purpose};
use super::codes::result;
use super::message::Message;

/// Decodes `bytes` as a stream of messages. Returns `true` if at least one message decoded.
///
/// # Panics
/// If a decoded message does not survive an encode and decode round trip.
#[must_use]
pub fn decodes(mut bytes: &[u8]) -> bool {
    let mut decoded = false;
    while let Ok(Some((message, length))) = Message::decode(bytes) {
        decoded = true;
        bytes = &bytes[length..];
        for purpose in [Purpose::Hold(Money::fen(1_230)), Purpose::Capture, Purpose::Release, Purpose::Credit] {
            drop(answer::of_first_attempt(&message, purpose));
            drop(answer::of_repeat(&message, purpose));
        }
        let _ = answer::is_in_service(&message);
        drop(message.answer(result::UNABLE_TO_COMPLY, "host", "realm").encode());
        let written = message.encode();
        assert_eq!(Message::decode(&written), Ok(Some((message, written.len()))), "a decoded message round-trips");
    }
    decoded
}
