//! Original data elements (field 90), which identify the message that a reversal, void or advice refers to.
//!
//! ```text
//!  type 4 │ trace number 6 │ transmission time 10 │ acquirer 11 │ forwarder 11     42 digits
//! ```
//!
//! Institution codes are left-padded with zeros; an absent one is all zeros.

use std::fmt;

use super::codes::MessageType;
use super::fields::number;
use super::institution::Institution;
use super::message::Message;
use super::moment::MonthDayTime;
use super::stan::Stan;

/// The key of the original message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OriginalData {
    /// Message type of the original.
    pub kind: MessageType,
    /// Trace number of the original.
    pub stan: Stan,
    /// Transmission time of the original.
    pub transmission_time: MonthDayTime,
    acquirer: [u8; 11],
    forwarder: [u8; 11],
}

impl OriginalData {
    /// Returns the key of `message`, or `None` if it lacks a valid trace number or transmission time.
    #[must_use]
    pub fn of(message: &Message) -> Option<Self> {
        Some(Self {
            kind: message.kind(),
            stan: message.stan().ok()??,
            transmission_time: message.transmission_time().ok()??,
            acquirer: padded(message.get(number::ACQUIRER)),
            forwarder: padded(message.get(number::FORWARDER)),
        })
    }

    /// Returns `true` if `message` is the original. Institutions are compared in padded form, because their own leading
    /// zeros are indistinguishable from padding.
    #[must_use]
    pub fn is_of(&self, message: &Message) -> bool {
        Self::of(message).as_ref() == Some(self)
    }

    /// Returns the acquirer without leading zeros, or `None` if the original had none.
    #[must_use]
    pub fn acquirer(&self) -> Option<Institution> {
        unpadded(&self.acquirer)
    }

    /// Returns the forwarder without leading zeros, or `None` if the original had none.
    #[must_use]
    pub fn forwarder(&self) -> Option<Institution> {
        unpadded(&self.forwarder)
    }

    pub(super) fn parse(digits: &[u8]) -> Option<Self> {
        let digits: &[u8; 42] = digits.try_into().ok()?;
        digits.iter().all(u8::is_ascii_digit).then_some(())?;
        let text = std::str::from_utf8(digits).ok()?;
        Some(Self {
            kind: MessageType::from_digits(&digits[..4])?,
            stan: Stan::new(text[4..10].parse().ok()?)?,
            transmission_time: MonthDayTime::parse(&digits[10..20])?,
            acquirer: digits[20..31].try_into().ok()?,
            forwarder: digits[31..].try_into().ok()?,
        })
    }
}

impl fmt::Display for OriginalData {
    /// Formats the 42 digits of field 90.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.kind, self.stan, self.transmission_time)?;
        self.acquirer.iter().chain(&self.forwarder).try_for_each(|digit| write!(f, "{}", char::from(*digit)))
    }
}

fn padded(institution: Option<&[u8]>) -> [u8; 11] {
    let digits = institution.unwrap_or_default();
    let mut padded = [b'0'; 11];
    padded[11 - digits.len()..].copy_from_slice(digits);
    padded
}

fn unpadded(padded: &[u8; 11]) -> Option<Institution> {
    let digits = std::str::from_utf8(padded).ok()?.trim_start_matches('0');
    Institution::new(digits)
}

#[cfg(test)]
mod tests {
    use super::super::golden;
    use super::*;

    #[test]
    fn original_data_round_trips_as_42_digits() {
        let mut original = golden::purchase();
        let data = OriginalData::of(&original).expect("a key");
        assert_eq!(data.to_string(), "020000012307221015000000001000000000000000");
        assert_eq!(OriginalData::parse(data.to_string().as_bytes()), Some(data.clone()));
        assert!(data.is_of(&original));
        assert_eq!((data.acquirer(), data.forwarder()), (Institution::new("10000"), None));

        original.set_forwarder(&Institution::new("01020000").expect("valid"));
        assert!(!data.is_of(&original));
        original.remove(number::STAN);
        assert_eq!(OriginalData::of(&original), None);
    }

    #[test]
    fn invalid_original_data_is_rejected() {
        for digits in [
            "999900012307221015000000801000000000000000",
            "020000000007221015000000801000000000000000",
            "020000012313221015000000801000000000000000",
            "02000001230722101500000080100000000000000",
            "0200000123072210150000008010000000000000a0",
        ] {
            assert_eq!(OriginalData::parse(digits.as_bytes()), None, "{digits}");
        }
    }
}
