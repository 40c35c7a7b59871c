//! Ticket codes, authenticated with the province's key so that they cannot be forged.
//!
//! ```text
//!  order, index ─▶ signed ─▶ 8QW3-0A41-…-ZK7M ─▶ printed, sent, shown ─▶ a gate ─▶ order, index
//! ```
//!
//! A code is 20 bytes in 32 Base32 characters: the order id (8), the ticket's index in the order (2), and the first 10
//! bytes of an HMAC-SHA256 over both. A guess succeeds with probability 2⁻⁸⁰ and can only be tested online. The
//! alphabet omits easily confused letters, and decoding maps them to the digits they resemble.

use std::fmt;

use data_encoding::{Encoding, Specification};
use hmac::{Hmac, KeyInit, Mac};
use mpss_config::{Settings, VersionedKey};
use mpss_domain::OrderId;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::tickets::TicketId;
use sha2::Sha256;
use zeroize::Zeroizing;

/// Domain separation label for ticket signatures.
const PURPOSE: &[u8] = b"mpss-ticket-v1";
/// Size of the order id and the index, in bytes.
const PAYLOAD_BYTES: usize = 10;
/// Size of the truncated HMAC, in bytes.
const TAG_BYTES: usize = 10;
/// Number of characters in a code, without hyphens.
const CODE_CHARS: usize = (PAYLOAD_BYTES + TAG_BYTES) * 8 / 5;
/// Number of characters between hyphens.
const GROUP: usize = 4;

/// Signs and verifies ticket codes.
#[derive(Clone)]
pub struct TicketSigner {
    key: Zeroizing<Vec<u8>>,
    /// Other versions of the key, accepted for verification.
    others: Vec<Zeroizing<Vec<u8>>>,
    encoding: Encoding,
}

impl fmt::Debug for TicketSigner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TicketSigner")
    }
}

impl TicketSigner {
    /// Creates a signer with a single key.
    ///
    /// # Panics
    /// Never: the alphabet is a valid constant.
    #[must_use]
    pub fn new(key: &[u8]) -> Self {
        let mut encoding = Specification::new();
        // Crockford's alphabet: no I, L, O, U.
        encoding.symbols.push_str("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
        encoding.translate.from.push_str("abcdefghjkmnpqrstvwxyzOoIiLl");
        encoding.translate.to.push_str("ABCDEFGHJKMNPQRSTVWXYZ001111");
        encoding.ignore.push_str("- ");
        let encoding = encoding.encoding().expect("32 letters, none twice");
        Self { key: Zeroizing::new(key.to_vec()), others: Vec::new(), encoding }
    }

    /// Creates a signer with all configured key versions. Returns `None` if no ticket key is set.
    #[must_use]
    pub fn of(settings: &Settings) -> Option<Self> {
        Some(Self { others: settings.other_keys(VersionedKey::Tickets), ..Self::new(&settings.tickets.key_bytes()?) })
    }

    /// Returns the code of a ticket, in groups of four characters.
    ///
    /// # Panics
    /// If the ticket's index exceeds 65 535, which no order reaches.
    #[must_use]
    pub fn sign(&self, ticket: TicketId) -> String {
        let place = u16::try_from(ticket.position).expect("no order has this many tickets");
        let mut bytes = ticket.order.bits().to_be_bytes().to_vec();
        bytes.extend(place.to_be_bytes());
        let tag = Self::signature(&self.key, &bytes).finalize().into_bytes();
        bytes.extend(&tag[..TAG_BYTES]);
        let plain = self.encoding.encode(&bytes);
        let groups: Vec<_> = plain.as_bytes().chunks(GROUP).map(String::from_utf8_lossy).collect();
        groups.join("-")
    }

    /// Verifies a code and returns its ticket, or `None` if it is invalid. Hyphens, spaces and case are ignored.
    #[must_use]
    pub fn read(&self, code: &str) -> Option<TicketId> {
        // Limit the work spent on oversized input.
        if code.len() > 2 * CODE_CHARS {
            return None;
        }
        let bytes = self.encoding.decode(code.as_bytes()).ok()?;
        let (payload, tag) = bytes.split_at_checked(PAYLOAD_BYTES)?;
        if tag.len() != TAG_BYTES {
            return None;
        }
        self.others
            .iter()
            .chain([&self.key])
            .find(|key| Self::signature(key, payload).verify_truncated_left(tag).is_ok())?;
        let (order, position) = parse_payload(payload)?;
        Some(TicketId { order, position })
    }

    fn signature(key: &[u8], payload: &[u8]) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
        mac.update(PURPOSE);
        mac.update(payload);
        mac
    }

    /// Returns the order id in a code without verifying it, so that the request can be forwarded to the issuing
    /// province.
    #[must_use]
    pub fn order_named(code: &str) -> Option<OrderId> {
        if code.len() > 2 * CODE_CHARS {
            return None;
        }
        let bytes = Self::new(&[]).encoding.decode(code.as_bytes()).ok()?;
        (bytes.len() == PAYLOAD_BYTES + TAG_BYTES)
            .then(|| parse_payload(&bytes[..PAYLOAD_BYTES]))?
            .map(|(order, _)| order)
    }
}

fn parse_payload(bytes: &[u8]) -> Option<(OrderId, u32)> {
    let (order, place) = bytes.split_first_chunk::<8>()?;
    let place = u16::from_be_bytes(place.try_into().ok()?);
    Some((OrderId::from_bits(u64::from_be_bytes(*order)), u32::from(place)))
}

#[cfg(test)]
mod tests {
    use mpss_domain::{LogTime, ProvinceId};

    use super::*;

    fn ticket(serial: u16, position: u32) -> TicketId {
        let province = ProvinceId::new(44).expect("Guangdong");
        TicketId { order: OrderId::issue(LogTime(1_795_399_200_000), province, serial), position }
    }

    #[test]
    fn ticket_code_round_trips_despite_typing_variants() {
        let signer = TicketSigner::new(&[7; 32]);
        for ticket in [ticket(1, 1), ticket(1, 2), ticket(u16::MAX, 1_000)] {
            let code = signer.sign(ticket);
            assert_eq!((code.len(), code.matches('-').count()), (39, 7), "{code}");
            assert_eq!(signer.read(&code), Some(ticket));
            let typed = code.to_lowercase().replace('-', " ").replace('0', "o").replace('1', "l");
            assert_eq!(signer.read(&typed), Some(ticket), "{typed}");
            assert_eq!(TicketSigner::order_named(&typed), Some(ticket.order));
        }
    }

    #[test]
    fn ticket_code_format_is_frozen() {
        let code = TicketSigner::new(&[7; 32]).sign(ticket(1, 1));
        assert_eq!(code, "359X-TRM0-5G00-2001-0WNJ-QJAX-DC9E-9DMF");
    }

    #[test]
    fn forged_ticket_code_is_rejected() {
        let (signer, other) = (TicketSigner::new(&[7; 32]), TicketSigner::new(&[8; 32]));
        let code = signer.sign(ticket(1, 1));
        assert_eq!(other.read(&code), None, "another key");
        let plain = code.replace('-', "");
        for at in 0..plain.len() {
            let mut letters = plain.clone().into_bytes();
            letters[at] = if letters[at] == b'7' { b'8' } else { b'7' };
            let forged = String::from_utf8(letters).expect("ASCII");
            assert_eq!(signer.read(&forged), None, "character {at} is modified");
        }
        for wrong in ["", "7", &plain[..31], &format!("{plain}7"), &"-".repeat(64), &"7".repeat(10_000), "票号"] {
            assert_eq!(signer.read(wrong), None, "{wrong}");
        }
        assert_eq!(TicketSigner::order_named("票号"), None);
    }
}
