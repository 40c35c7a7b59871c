//! PIN cards and their life cycle.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::encrypted::EncryptedPin;
use crate::base::ids::{BatchId, OrderId, ProductId};
use crate::base::named_enum::named_enum;
use crate::base::time::{BusinessDay, IdError};

/// The number printed on a card: 8 to 24 digits. It is not secret, but is masked wherever it is not needed in full.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CardNumber(
    /// The digits with a 1 prepended, to preserve leading zeros.
    u128,
);

impl CardNumber {
    /// Returns the number with all but its last four digits hidden.
    #[must_use]
    pub fn masked(self) -> String {
        format!("****{:04}", self.0 % 10_000)
    }
}

impl FromStr for CardNumber {
    type Err = IdError;
    fn from_str(text: &str) -> Result<Self, IdError> {
        if !(8..=24).contains(&text.len()) || !text.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(IdError("a card number has 8 to 24 digits"));
        }
        Ok(Self(text.bytes().fold(1, |number, byte| number * 10 + u128::from(byte - b'0'))))
    }
}

impl fmt::Display for CardNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.to_string().get(1..).unwrap_or_default())
    }
}

impl fmt::Debug for CardNumber {
    /// Prints the masked number, because debug output may be logged.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.masked())
    }
}

/// A card as supplied by the SP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewCard {
    /// Card number; unique in its SP's stock.
    pub number: CardNumber,
    /// The PIN, encrypted for this product and card number.
    pub pin: EncryptedPin,
    /// Last day on which it is valid, in China time.
    pub expires: BusinessDay,
}

/// Serial number of a card, in the order of loading.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CardSerial(pub(crate) u64);

/// Life cycle of a card, which belongs to at most one order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CardState {
    /// For sale.
    InStock,
    /// Reserved for an order that is not paid yet.
    Reserved(OrderId),
    /// Sold with a paid order.
    Sold(OrderId),
    /// Revealed to the order's buyer; it can never return to stock.
    Revealed(OrderId),
    /// Expired before it was sold.
    Expired,
}

/// A card in the vault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinCard {
    /// The product it is sold as.
    pub product: ProductId,
    /// Card number; issued by the SP.
    pub number: CardNumber,
    /// The PIN, encrypted for this product and card number.
    pub pin: EncryptedPin,
    /// Last day on which it is valid, in China time.
    pub expires: BusinessDay,
    /// The batch that loaded it.
    pub batch: BatchId,
    /// Current status.
    pub state: CardState,
}

/// One parsed line of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CardLine {
    /// A well-formed card.
    Card(NewCard),
    /// A malformed line. Its content is discarded, because it may contain a PIN.
    Malformed,
}

named_enum! {
    /// Result of loading one line.
    CardResult {
        /// The card is in stock.
        Loaded "loaded",
        /// The SP already has a card with this number, in any product or status.
        Duplicate "duplicate",
        /// The card has expired.
        Expired "expired",
        /// The line is not a valid card.
        Malformed "malformed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn card_numbers_keep_leading_zeros_and_are_masked_in_debug() {
        for text in ["00000000", "12345678", "000000000000000000000000", "999999999999999999999999"] {
            let number: CardNumber = text.parse().expect("a number");
            assert_eq!(number.to_string(), text);
        }
        for text in ["", "1234567", "1234567890123456789012345", "12345678a", "１２３４５６７８", "-12345678"] {
            assert!(text.parse::<CardNumber>().is_err(), "{text}");
        }
        let number: CardNumber = "0001230045".parse().expect("a number");
        assert_eq!(format!("{number:?} {}", number.masked()), "****0045 ****0045");
    }

    #[test]
    fn batch_ids_round_trip_and_reject_invalid_input() {
        for text in ["b", "2026-11-23/001", "12345678901234567890123456789012"] {
            assert_eq!(text.parse::<BatchId>().map(|id| id.to_string()), Ok(text.to_owned()));
        }
        for text in ["", "with space", "批", "123456789012345678901234567890123"] {
            assert!(text.parse::<BatchId>().is_err(), "{text}");
        }
    }
}
