//! The two forms of customer codes (客户识别编码).

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::ids::{CustomerCode, ProvinceId};
use crate::base::time::IdError;

impl FromStr for CustomerCode {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let parse = || {
            let (province, serial) = (text.get(..2)?.parse::<ProvinceId>().ok()?, text.get(2..12)?.parse().ok()?);
            Some(Self::issue(province, serial)).filter(|code| code.to_string() == text)
        };
        parse().ok_or(IdError("a customer code has 13 digits: the province, a serial number and a check digit"))
    }
}

/// The customer code of a verified person in all provinces: 22 digits from a keyed digest of the ID number, and two check
/// digits (ISO 7064 MOD 97-10). Among a billion persons, any two share a code with a probability of 1 in 20 000.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NationalCode([u8; 10]);

impl NationalCode {
    const BODIES: u128 = 10_u128.pow(22);

    /// Returns the code for the digest of an ID number.
    #[must_use]
    pub fn of_digest(digest: u128) -> Self {
        let [_, _, _, _, _, _, bytes @ ..] = (digest % Self::BODIES).to_be_bytes();
        Self(bytes)
    }
}

impl fmt::Display for NationalCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = self.0.iter().fold(0_u128, |body, byte| body << 8 | u128::from(*byte));
        write!(f, "{body:022}{:02}", 98 - body * 100 % 97)
    }
}

/// A customer code as staff and subscribers see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PublicCode {
    /// The code of an unverified subscriber, or of any customer in a province that is on its own.
    Provincial(CustomerCode),
    /// The code of a verified person.
    National(NationalCode),
}

impl fmt::Display for PublicCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Provincial(code) => code.fmt(f),
            Self::National(code) => code.fmt(f),
        }
    }
}

impl FromStr for PublicCode {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let national = text.parse().ok().map(|number: u128| Self::National(NationalCode::of_digest(number / 100)));
        let code = text.parse().ok().map(Self::Provincial).or(national.filter(|code| code.to_string() == text));
        code.ok_or(IdError("a customer code has 13 or 24 digits, including its check digits"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn customer_code_with_a_wrong_digit_or_length_is_rejected() {
        assert_eq!("4400000000016".parse().map(CustomerCode::number), Ok(4_400_000_000_016));
        for wrong in ["4400000000017", "4400000000026", "440000000001", "44000000000160", "44+0000000016", ""] {
            assert!(wrong.parse::<CustomerCode>().is_err(), "{wrong}");
        }
    }
}
