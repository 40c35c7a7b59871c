//! Product codes: the digits by which a subscriber names a product in an SMS or a voice call (source §5.4).

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::ids::{ProvinceId, luhn_check_digit};
use crate::base::time::IdError;

/// A nationally unique product code: the selling province, a serial number of at least four digits, and a Luhn check
/// digit, so that one wrong key never names another product.
///
/// # Examples
///
/// ```
/// use mpss_domain::ProductCode;
///
/// let code: ProductCode = "4400016".parse().unwrap();
/// assert_eq!(code.province().code(), 44);
/// assert!("4400026".parse::<ProductCode>().is_err());
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProductCode {
    province: ProvinceId,
    pub(crate) serial: u64,
}

impl ProductCode {
    /// Minimum number of digits. It exceeds that of a payment password, so that neither is taken for the other.
    pub const DIGITS_MIN: usize = 7;
    /// Maximum number of digits.
    pub const DIGITS_MAX: usize = 13;

    /// Returns the code with this serial number, which has at most ten digits.
    #[must_use]
    pub const fn new(province: ProvinceId, serial: u64) -> Self {
        Self { province, serial }
    }

    /// Returns the province that sells the product.
    #[must_use]
    pub const fn province(self) -> ProvinceId {
        self.province
    }
}

impl fmt::Display for ProductCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = format!("{}{:04}", self.province, self.serial);
        write!(f, "{body}{}", luhn_check_digit(body.parse().unwrap_or_default()))
    }
}

impl FromStr for ProductCode {
    type Err = IdError;
    fn from_str(text: &str) -> Result<Self, IdError> {
        const WHAT: IdError = IdError("a product code has 7 to 13 digits, of which the last is a check digit");
        if !(Self::DIGITS_MIN..=Self::DIGITS_MAX).contains(&text.len())
            || !text.bytes().all(|byte| byte.is_ascii_digit())
        {
            return Err(WHAT);
        }
        let serial = text[2..text.len() - 1].parse().map_err(|_| WHAT)?;
        let code = Self { province: text[..2].parse()?, serial };
        if code.to_string() == text { Ok(code) } else { Err(WHAT) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_with_one_wrong_digit_is_rejected() {
        for (province, serial) in [(44, 1), (0, 1), (51, 9_999), (65, 10_000), (11, 9_999_999_999)] {
            let code = ProductCode::new(ProvinceId::new(province).expect("a province"), serial);
            let text = code.to_string();
            assert_eq!(text.parse(), Ok(code));
            for at in 0..text.len() {
                for digit in ('0'..='9').filter(|digit| !text[at..].starts_with(*digit)) {
                    let wrong = format!("{}{digit}{}", &text[..at], &text[at + 1..]);
                    assert!(wrong.parse::<ProductCode>().is_err(), "{wrong}");
                }
            }
        }
        for text in ["", "739164", "44000016", "４４０００１６", "+400016"] {
            assert!(text.parse::<ProductCode>().is_err(), "{text}");
        }
    }
}
