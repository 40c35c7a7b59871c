//! Unified social credit codes (统一社会信用代码, GB 32100-2015), which identify organizations in China.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::notation::without_grouping;
use crate::base::time::IdError;

/// The characters of a code, in the order of their values.
const ALPHABET: &[u8; 31] = b"0123456789ABCDEFGHJKLMNPQRTUWXY";
/// The weights of the first 17 characters: the powers of 3 modulo 31.
const WEIGHTS: [usize; 17] = [1, 3, 9, 27, 19, 26, 16, 17, 20, 29, 25, 13, 8, 24, 10, 30, 28];

/// A unified social credit code: 18 characters, of which the last is a check character.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CreditCode([u8; 18]);

impl CreditCode {
    /// Returns the code that starts with these 17 characters, or `None` if no code does.
    #[must_use]
    pub fn with_check_character(body: &str) -> Option<Self> {
        let body = body.as_bytes();
        // The third to eighth characters are the code of an administrative division.
        if body.len() != WEIGHTS.len() || !body[2..8].iter().all(u8::is_ascii_digit) {
            return None;
        }
        let mut sum = 0;
        for (byte, weight) in body.iter().zip(WEIGHTS) {
            sum += weight * ALPHABET.iter().position(|known| known == byte)?;
        }
        let check = ALPHABET[(ALPHABET.len() - sum % ALPHABET.len()) % ALPHABET.len()];
        Some(Self(std::array::from_fn(|index| body.get(index).copied().unwrap_or(check))))
    }

    /// Returns the code as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default()
    }
}

impl FromStr for CreditCode {
    type Err = IdError;

    /// Parses a code, which may be grouped, in lower case or in full-width characters.
    fn from_str(text: &str) -> Result<Self, IdError> {
        let text = without_grouping(text).to_ascii_uppercase();
        let body = text.get(..WEIGHTS.len()).filter(|_| text.len() == WEIGHTS.len() + 1);
        match body.and_then(Self::with_check_character) {
            Some(code) if code.as_str() == text => Ok(code),
            Some(_) => Err(IdError("the check character does not match: compare the code with the licence")),
            None => Err(IdError("a unified social credit code has 18 digits and letters, without I, O, S, V and Z")),
        }
    }
}

impl fmt::Display for CreditCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for CreditCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of GB 32100-2015.
    const EXAMPLE: &str = "91350100M000100Y43";

    #[test]
    fn code_copied_from_a_licence_is_normalized() {
        for text in [EXAMPLE, "91350100m000100y43", "9135 0100 M000 100Y 43", "９１350100Ｍ000100Y43"] {
            assert_eq!(text.parse::<CreditCode>().expect("a valid code").as_str(), EXAMPLE);
        }
    }

    #[test]
    fn code_with_one_wrong_character_is_rejected() {
        for at in 0..EXAMPLE.len() {
            for other in ('0'..='9').chain('A'..='Z').filter(|other| !EXAMPLE[at..].starts_with(*other)) {
                let wrong = format!("{}{other}{}", &EXAMPLE[..at], &EXAMPLE[at + 1..]);
                assert!(wrong.parse::<CreditCode>().is_err(), "{wrong}");
            }
        }
        for text in ["", "91350100M000100Y4", "91350100M000100Y433", "91350100M000100码"] {
            assert!(text.parse::<CreditCode>().is_err(), "{text}");
        }
    }
}
